/// What a log has said about one connection.
struct LoggedClient: Hashable {
    /// "CLIENT:PORT -> SERVER:PORT", which identifies the connection among those of all nodes.
    var addresses: String?
    var name, user, vhost: String?

    /// The client's address without its port.
    var host: String? { addresses.flatMap { Bytes($0.utf8).before(" -> ").cut(at: ":", isLast: true)?.before.text } }

    mutating func complete(with other: LoggedClient?) {
        name = name ?? other?.name
        user = user ?? other?.user
        vhost = vhost ?? other?.vhost
    }
}

extension LoggedClient {
    /// Reads "[<PID>] [(]ADDRESSES[ - NAME][, vhost: 'V'][, user: 'U'][, state: S][, duration: 'D'][)…]". The client
    /// chooses its name, so the other fields are taken from the end.
    init(description: Bytes) {
        var rest = description.drop { $0 == UInt8(ascii: " ") }
        if rest.first == UInt8(ascii: "<") { rest = rest.cut(at: "> ")?.after ?? [] }
        if let inner = rest.after("(") { rest = inner.cut(at: ")", isLast: true)?.before ?? inner }
        func takeField(_ opening: String, isQuoted: Bool = true) -> String? {
            guard let (before, value) = rest.cut(at: opening, isLast: true) else { return nil }
            rest = before
            return (isQuoted ? value.dropLast() : value).text
        }
        _ = takeField(", duration: '") ?? takeField(" (duration: '")
        _ = takeField(", state: ", isQuoted: false)
        user = takeField(", user: '")
        vhost = takeField(", vhost: '")
        let (ends, given) = rest.cut(at: " - ") ?? (rest, [])
        addresses = ends.cut(at: " -> ") == nil ? nil : ends.text
        name = given.isEmpty ? nil : given.text
    }
}

/// The open connections, from the log's routine lines. An error often lacks the name or the user that these have given.
struct ConnectionTable {
    /// The table keeps between this many connections and twice as many.
    static let generationSize = 10_000

    private var current: [String: LoggedClient] = [:]
    private var older: [String: LoggedClient] = [:]

    var count: Int { current.count + older.count }

    subscript(addresses: String?) -> LoggedClient? { addresses.flatMap { current[$0] ?? older[$0] } }

    mutating func record(_ message: Bytes) {
        if let description = message.after("closing AMQP connection") ?? message.after("accepting AMQP connection") {
            guard let addresses = LoggedClient(description: description).addresses else { return }
            current[addresses] = nil
            older[addresses] = nil
        } else if let rest = message.after("connection ") {
            if let client = Self.client(in: rest) { store(client) }
        }
    }

    private static func client(in message: Bytes) -> LoggedClient? {
        if let (description, name) = message.cut(at: " has a client-provided name: ") {
            var client = LoggedClient(description: description)
            client.name = name.text
            return client
        }
        guard let (login, vhost) = message.cut(at: "' authenticated and granted access to vhost '", isLast: true),
            let (description, user) = login.cut(at: ": user '", isLast: true)
        else { return nil }
        var client = LoggedClient(description: description)
        client.user = user.text
        client.vhost = vhost.dropLast().text
        return client
    }

    private mutating func store(_ client: LoggedClient) {
        guard let addresses = client.addresses else { return }
        if current.count >= Self.generationSize {
            older = current
            current = [:]
        }
        current[addresses] = client
    }
}
