extension RowDescription {
    static let mirrorsAdvice = "Mirrored classic queues are deprecated: use a quorum queue."

    /// The fewest and the most samples for a trend, and the smallest change per second that is one.
    private static let trendSamples = 4...30
    private static let leastTrend = 0.5

    /// The explanation of a queue: its problems, or else what it is for, or else its figures. `replicas` are its members.
    init(_ row: QueueRow, replicas: [ReplicaStatus] = []) {
        let lags = MemberLag.all(replicas)
        let lag = lags.isEmpty ? nil : MemberLag.sentence(lags, members: replicas.count)
        let first = row.problems.first.map { $0.cause.summary + "." } ?? Self.purpose(row)
        let more = [
            row.problems.dropFirst().first.map { $0.cause.summary.capitalizedFirst + "." }, lag, Self.uncounted(row),
            row.problems.first?.cause.outlook, row.purpose == .work && first == nil ? Self.trend(row) : nil,
            row.queue.mirrors?.isEmpty == false ? Self.mirrorsAdvice : nil,
        ]
        self.init(
            text: "\(row.id.name): \(first ?? Self.figures(row))", more: more.compactMap { $0 }.first,
            role: row.isProblem ? row.severity.role : lag != nil ? .warning : first != nil ? .text : .dim)
    }

    /// Why messages wait although nothing is wrong; nil if there is no such reason.
    private static func purpose(_ row: QueueRow) -> String? {
        let (queue, rules) = (row.queue, QueueRules(row.queue))
        switch row.purpose {
        case .delay:
            let time = rules.messageTTL.map { Figures.age(.milliseconds($0)) } ?? "until they expire"
            return "a delay queue, no consumer needed: messages wait \(time), then go to \(queue.deadLetterTarget)."
        case .session:
            let end =
                rules.expires.map { " Its session ends after \(Figures.age(.milliseconds($0))) without it." } ?? ""
            return
                "MQTT client \(queue.mqttClient ?? "") is not connected; its session keeps \(Figures.messages(queue.messagesReady ?? 0)).\(end)"
        case .buffer: return "a buffer, no consumer needed: it keeps the latest messages and drops older ones."
        case .work, .deadLetters:
            return queue.messagesDelayed.flatMap {
                $0 > 0 ? "\(Figures.messages($0)) delayed for a retry; no consumer gets them before their time." : nil
            }
        }
    }

    private static func uncounted(_ row: QueueRow) -> String? {
        let parts = [("in", row.uncounted?.incoming), ("out", row.uncounted?.outgoing)].filter { $0.1 == .unknown }.map(
            \.0)
        let which =
            row.purpose == .work || row.queue.isStream
            ? "dead letters, or those of AMQP 1.0, MQTT and stream clients" : "dead letters"
        return parts.isEmpty ? nil : "Messages \(parts.joined(separator: " and ")): not counted (\(which))."
    }

    /// Whether the ready messages have been rising or falling throughout the last samples.
    private static func trend(_ row: QueueRow) -> String? {
        // The samples that LavinMQ keeps of a queue have rates, but no counts.
        let recent = row.points.suffix(trendSamples.upperBound).compactMap { both($0.ready, $0.time) }
        // A stream keeps what was read, and delayed messages come back. A change that has stopped is no trend.
        guard !row.queue.isStream, row.queue.heldBack == 0, recent.count >= trendSamples.lowerBound,
            let (first, last) = both(recent.first, recent.last), last.1 > first.1, recent[recent.count - 3].0 != last.0
        else { return nil }
        let perSecond = (last.0 - first.0) / ((last.1 - first.1) / .seconds(1))
        guard abs(perSecond) >= leastTrend,
            zip(recent, recent.dropFirst()).allSatisfy({ ($1.0 - $0.0) * perSecond >= 0 })
        else { return nil }
        return perSecond > 0
            ? "Growing by \(Figures.rate(perSecond))/s."
            : "Draining by \(Figures.rate(-perSecond))/s; empty in about \(Figures.age(.seconds(last.0 / -perSecond)))."
    }

    private static func figures(_ row: QueueRow) -> String {
        let queue = row.queue
        if queue.type == .mqttQoS0 {
            return
                "passes QoS 0 messages on to MQTT client \(queue.mqttClient ?? Figures.notProvided); it has no counts."
        }
        guard let ready = queue.messagesReady, let unacked = queue.messagesUnacknowledged else {
            return "no statistics from the broker yet."
        }
        let consumers =
            switch queue.consumers {
            case nil: "an unknown number of consumers"
            case 0: "no consumer"
            case 1: "1 consumer"
            case let count?: "\(count.grouped) consumers"
            }
        if queue.isStream, ready > 0 { return "\(queue.streamCount(ready)) in the stream, \(consumers)." }
        if ready == 0, unacked == 0, queue.heldBack > 0 {
            return "nothing ready; \(Figures.messages(queue.heldBack)) delayed or kept as dead letters, \(consumers)."
        }
        if ready == 0, unacked == 0 {
            if queue.consumers == 0 { return "empty, no consumer." }
            if queue.consumers == nil { return "empty." }
            return queue.consumers == 1
                ? "empty; 1 consumer waits for messages." : "empty; \(consumers) wait for messages."
        }
        if unacked == 0 { return "\(ready.grouped) ready, nothing unacknowledged, \(consumers)." }
        return
            "\(ready.grouped) ready, \(unacked.grouped) delivered and not yet acknowledged, \(consumers)."
    }
}
