import WarrenManagementModel

/// One entry of a log that tells of a refused client.
struct LoggedRefusal {
    /// The entries that name the connection, and give the reason on their second line.
    private static let headings = [
        "Channel error on connection", "Error on AMQP connection", "Error on AMQP 1.0 connection",
        "closing AMQP connection",
    ]
    /// The reasons for which a connection ends without being refused. A port probe times out in the handshake.
    private static let harmlessEnds = [
        "{inet_error", "{writer,", "{handshake_timeout,handshake}", "{ssl_upgrade_error", "client unexpectedly",
        "connection_closed", "shutdown", "{shutdown",
    ]
    /// The beginnings of the entries that have no heading: those of the plugins, and those of LavinMQ.
    private static let sentences = [
        "MQTT connection failed", "MQTT resource access refused", "MQTT topic access refused", "MQTT login failed",
        "STOMP login failed", "Authentication failure for user", "Access denied for user", "VHost \"",
        "Max connections (", "Heartbeat timeout (",
    ]
    /// A user who is logged in, and only lacks a tag for some request, is not refused as a client.
    private static let httpReasons = ["invalid credentials", "only log in via localhost", "Not management user"]

    /// Seconds since 1970.
    let time: Double
    var client = LoggedClient()
    /// The AMQP method that failed, such as "queue.declare".
    private(set) var operation: String?
    /// Why it was refused, in the broker's words.
    private(set) var reason: Bytes
    /// The lines of the entry, the first with its time stamp.
    private(set) var lines: [String]
    /// The queue of a consumer that has timed out, which an entry of its own names.
    var timedOutQueue: String?

    /// Nil unless the entry is a refusal. `message` has all its lines.
    init?(_ line: LogLine, message: Bytes) {
        time = line.time
        let heading = Self.headings.lazy.compactMap(message.after).first
        if let heading {
            guard line.level == .error, let (description, rest) = heading.cut(at: ":\n") else { return nil }
            let sentence = rest.drop { $0 == UInt8(ascii: " ") }.before("\n").withoutBinaries
            client = LoggedClient(description: description)
            lines = ["\(line.stamp.text) \(message.before(":\n").text):", sentence.text]
            reason = sentence
            guard readException() else { return nil }
        } else {
            let sentence = message.before("\n").withoutBinaries
            guard let text = Self.reason(inSentence: sentence, level: line.level) else { return nil }
            lines = ["\(line.stamp.text) \(sentence.text)"]
            reason = text
        }
        reason = Bytes(reason.prefix(Bytes.maxTextCount))
    }

    /// Takes the user and the vhost from the reason, unless they are known.
    mutating func readClientFromReason() {
        client.user = client.user ?? quoted(after: "user ") ?? quoted(after: "User ")
        client.vhost = client.vhost ?? quoted(after: "vhost ") ?? quoted(after: "VHost ")
        if client.vhost == nil, let rest = reason.after("vhost ") { client.vhost = rest.before(" not found").text }
    }

    /// Warren provokes some refusals to find out what a user may do.
    var isWarrensOwn: Bool {
        client.name?.hasPrefix("warren") == true || reason.cut(at: "'" + OwnObjects.prefix) != nil
    }

    /// A declaration fails for a missing object only if it is passive.
    var isPassiveDeclare: Bool { operation?.hasSuffix(".declare") == true && reason.after("no ") != nil }

    /// The operation and the reason without the words that have a digit, so that generated names and counts look alike.
    /// Tests for many names are no repetition, so those keep their words.
    var signature: String {
        guard !isPassiveDeclare else { return reason.text }
        var masked = Array((operation ?? "").utf8) + [UInt8(ascii: " ")]
        var rest = reason.before("amq.gen-")
        while let first = rest.first {
            let word = rest.prefix { $0.isLetter || $0.isDigit }
            if word.contains(where: \.isDigit) {
                masked.append(UInt8(ascii: "#"))
            } else if word.isEmpty {
                masked.append(first)
            } else {
                masked += word
            }
            rest = rest.dropFirst(max(1, word.count))
        }
        return masked[...].text
    }

    /// Splits "operation METHOD caused a … exception CODE: REASON". Returns false if the client was not at fault.
    private mutating func readException() -> Bool {
        guard let (method, rest) = reason.after("operation ")?.cut(at: " caused a "),
            let (code, explanation) = rest.cut(at: " exception ")?.after.cut(at: ": ")
        else { return !Self.harmlessEnds.contains { reason.after($0) != nil } }
        operation = method.text
        // The reason for closing a whole connection is in quotes.
        reason = explanation.after("\"").map { $0.last == UInt8(ascii: "\"") ? $0.dropLast() : $0 } ?? explanation
        return code.text != "connection_forced"
    }

    private static func reason(inSentence sentence: Bytes, level: LogLine.Level) -> Bytes? {
        if sentences.contains(where: { sentence.after($0) != nil }) { return sentence }
        if sentence.isFailedAuthentication { return sentence }
        if sentence.after("HTTP access denied") != nil {
            return httpReasons.contains { sentence.cut(at: $0) != nil } ? sentence : nil
        }
        if sentence.after("TLS server: ") != nil { return sentence.cut(at: " ALERT: Fatal") == nil ? nil : sentence }
        // LavinMQ writes `Not found channel=1 reason="…"`, but for a passive declare only as routine.
        guard level == .warning, let rest = sentence.cut(at: " channel=")?.after else { return nil }
        return rest.cut(at: " reason=\"")?.after.dropLast()
    }

    private func quoted(after label: String) -> String? {
        (reason.between(label + "'", and: "'") ?? reason.between(label + "\"", and: "\""))?.text
    }
}

extension Bytes {
    /// RabbitMQ 4 writes this for every protocol. All but AMQP 1.0 add an entry of their own, which says more.
    var isFailedAuthentication: Bool { after("User '")?.cut(at: "' failed to authenticate: ") != nil }

    /// An Erlang term is cut at its first binary, because a crash in the handshake prints the password as one. The text
    /// of an AMQP 1.0 error and the first bytes of another protocol are kept.
    fileprivate var withoutBinaries: Bytes {
        if after("{bad_header,") != nil { return self }
        return after("{'v1_0.error'")?.between("{utf8,<<\"", and: "\">>") ?? before("<<")
    }
}
