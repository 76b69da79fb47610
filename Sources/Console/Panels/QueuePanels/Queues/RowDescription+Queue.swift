import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTopology

extension RowDescription {
    static let mirrorsAdvice = "RabbitMQ 4 has no mirrored queues. :convert makes it a quorum queue."

    /// Describes a queue by its problems, or else by a harmless reason why its messages wait, or else by its figures.
    /// `replicas` are the Raft states that its members report.
    init(_ row: QueueRow, replicas: [ReplicaStatus] = []) {
        guard !row.isPurgePending else {
            self.init(text: "\(row.id.name): purged; the broker has not reported the new count yet.", role: .text)
            return
        }
        let lags = MemberLag.all(replicas)
        let lagSentence = lags.isEmpty ? nil : MemberLag.sentence(lags, members: replicas.count)
        let mainSentence = row.problems.first.map { $0.summary + "." } ?? Self.harmlessReasonForBacklog(row)
        let secondProblem = row.problems.dropFirst().first.map { $0.summary.capitalizedFirst + "." }
        let isHealthyWorkQueue = row.purpose == .work && mainSentence == nil
        // Only the first of these that applies is shown, so they are listed by importance.
        let extraSentences = [
            secondProblem, lagSentence,
            row.problems.first?.cause.outlook, Self.uncountedTrafficNote(row),
            isHealthyWorkQueue ? Self.trend(row) : nil,
            row.queue.mirrors?.isEmpty == false ? Self.mirrorsAdvice : nil,
        ]
        let role: ThemeRole =
            if row.isProblem {
                row.severity.role
            } else if lagSentence != nil {
                .warning
            } else if mainSentence != nil {
                .text
            } else {
                .dim
            }
        self.init(
            text: "\(row.id.name): \(mainSentence ?? Self.figures(row))", more: extraSentences.compactMap { $0 }.first,
            role: role)
    }

    /// Why messages wait although nothing is wrong; nil if there is no such reason.
    private static func harmlessReasonForBacklog(_ row: QueueRow) -> String? {
        let queue = row.queue
        let rules = QueueRules(row.queue, on: .unknown)
        switch row.purpose {
        case .delay:
            let time = rules.messageTTL.map { Figures.age(.milliseconds($0)) } ?? "until they expire"
            return "a delay queue, no consumer needed: messages wait \(time), then go to \(queue.deadLetterTarget)."
        case .session:
            let expiryNote =
                rules.expires.map { " Its session ends after \(Figures.age(.milliseconds($0))) offline." } ?? ""
            let messages = queue.messagesReady.map { Figures.messages($0) } ?? "its messages"
            return "MQTT client \(queue.mqttClient ?? "") is not connected; its session keeps \(messages).\(expiryNote)"
        case .buffer: return "a buffer, no consumer needed: it keeps the latest messages and drops older ones."
        case .work, .deadLetters:
            guard let delayedCount = queue.messagesDelayed, delayedCount > 0 else { return nil }
            return
                "\(Figures.messages(delayedCount)) \(queue.delayAdjective); no consumer gets them until they are due."
        }
    }

    /// Warns that the in or out rate is incomplete, because the broker does not count some traffic; nil if both are
    /// complete.
    private static func uncountedTrafficNote(_ row: QueueRow) -> String? {
        let rates = [(name: "in", rate: row.uncounted?.incoming), (name: "out", rate: row.uncounted?.outgoing)]
        // A rate of uncounted traffic that could be measured has already been added to the broker's rate.
        let directions = rates.filter { $0.rate == .unknown }.map(\.name)
        // The row does not say which traffic is missing, so the likely kinds are inferred from the queue's use.
        let isUsedByClients = row.purpose == .work || row.queue.isStream
        let uncountedTraffic =
            isUsedByClients ? "dead letters, or the traffic of other protocols than AMQP 0-9-1" : "dead letters"
        guard !directions.isEmpty else { return nil }
        let names = directions.joined(separator: " and ")
        let subjectAndVerb = directions.count == 1 ? "rate does" : "rates do"
        return "The \(names) \(subjectAndVerb) not include \(uncountedTraffic)."
    }

    /// The minimum rate, in messages per second, at which a backlog is described as growing or draining.
    private static let minTrendRate = 0.5

    /// Describes a backlog that grows or drains steadily; nil for any other.
    private static func trend(_ row: QueueRow) -> String? {
        let outlook = row.outlook
        guard outlook.isSteady, let net = outlook.netRate, abs(net) >= minTrendRate else { return nil }
        let growthPerMinute = net.asGrowth
        return "\(net > 0 ? "Growing" : "Draining") (\(growthPerMinute)/min)"
            + (outlook.text.isEmpty ? "." : "; \(outlook.text).")
    }

    /// Describes a queue by its messages and consumers, as the text that follows its name.
    private static func figures(_ row: QueueRow) -> String {
        let queue = row.queue
        if queue.type == .mqttQoS0 {
            return
                "passes QoS 0 messages on to MQTT client \(queue.mqttClient ?? Figures.notProvided); it has no counts."
        }
        guard let ready = queue.messagesReady, let unacked = queue.messagesUnacknowledged else {
            return "no statistics from the broker yet."
        }
        let consumers = consumersText(queue)
        if queue.isStream, ready > 0 { return "\(queue.streamCount(ready)) in the stream, \(consumers)." }
        if ready == 0, unacked == 0, queue.heldBack > 0 {
            return "nothing ready; \(Figures.messages(queue.heldBack)) delayed or kept as dead letters, \(consumers)."
        }
        if let time = row.unusedFor {
            return "unused: empty, no consumer, and no traffic in the \(Figures.wholeAge(time)) that Warren can see."
        }
        if ready == 0, unacked == 0 { return emptyText(queue) }
        if unacked == 0 { return "\(ready.grouped) ready, nothing unacknowledged, \(consumers)." }
        return
            "\(ready.grouped) ready, \(unacked.grouped) delivered and not yet acknowledged, \(consumers)."
    }

    private static func consumersText(_ queue: QueueInfo) -> String {
        switch queue.consumers {
        case nil: "an unknown number of consumers"
        case 0: "no consumer"
        case 1: "1 consumer"
        case let count?: "\(count.grouped) consumers"
        }
    }

    private static func emptyText(_ queue: QueueInfo) -> String {
        switch queue.consumers {
        case nil: "empty."
        case 0: "empty, no consumer."
        case 1: "empty; 1 consumer waits for messages."
        default: "empty; \(consumersText(queue)) wait for messages."
        }
    }
}
