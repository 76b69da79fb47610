import WarrenBasics
import WarrenManagementModel

/// A queue has lost all its consumers, or its steady traffic, since an event that concerned it. ``RecoveryWatch`` finds
/// these absences, and this rule decides when they have lasted too long.
struct NotRecovered: ProblemRule {
    static let kind = Problem.Kind.notRecovered
    static let layer = Layer.symptom(.stopped)
    static let explains: Set<Problem.Kind> = [.noConsumer, .lostBinding, .silentPublisher]

    /// How long publishers may take to return. Consumers get the patience, because their absence is seen directly.
    private static let publisherGrace: Seconds = 90
    /// After this time the problem is only a note, because the clients may have been retired.
    private static let warningTime: Seconds = 3_600

    let event: Disruption.Event
    let lacksConsumers, lacksTraffic: Bool
    let isStream: Bool
    /// The time since the event; nil if it happened while Warren was not watching.
    let age: Seconds?
    /// The former consumers and publishers that are still connected.
    let clients: [Client]
    /// Those of the ``clients`` that were consumers.
    let idleConsumers: [Client]

    static func find(in facts: Facts) -> [Detection] {
        facts.absences.sorted { $0.key < $1.key }.compactMap { id, absences in
            guard let queue = facts.queue(id) else { return nil }
            let overdue = absences.filter { isOverdue($0, queue) }
            guard let disruption = overdue.map(\.disruption).max(by: { $0.ended < $1.ended }) else { return nil }
            let missing = overdue.filter { $0.disruption.event == disruption.event }
            func connectedClients(of absences: [Absence]) -> [Client] {
                let clients = absences.flatMap(\.clients).uniqued(on: \.connection)
                return clients.filter { facts.observed.clients.connections[$0.connection] != nil }
            }
            let consumers = missing.filter { $0.kind == .consumers }
            let cause = Self(
                event: disruption.event, lacksConsumers: !consumers.isEmpty,
                lacksTraffic: missing.contains { $0.kind == .traffic }, isStream: queue.record.type == .stream,
                age: disruption.isTimeKnown ? facts.now - disruption.ended : nil,
                clients: connectedClients(of: missing), idleConsumers: connectedClients(of: consumers))
            let isOld = facts.now - disruption.ended >= warningTime
            var detection = cause.detection(
                isOld ? .info : .warning, queue.object, lasted: facts.now - disruption.ended)
            detection.isBeginKnown = disruption.isTimeKnown
            return detection
        }
    }

    /// Whether the clients have had enough time to return, and no other rule has a better explanation.
    private static func isOverdue(_ absence: Absence, _ queue: QueueFacts) -> Bool {
        let facts = queue.facts
        let missingFor = queue.record.consumerCounts.end - max(absence.stoppedAt, absence.disruption.recoveryStart)
        let reported = facts.problem(kind, of: queue.object)?.cause as? Self
        switch absence.kind {
        case .consumers:
            // A worker may come and go between two readings, or may poll the queue now.
            let isWorkFinished = queue.settled.change(over: facts.periods.recent) > 0
            return reported?.lacksConsumers == true || (missingFor >= facts.patience && !isWorkFinished)
        case .traffic:
            let isBindingMissed = facts.problem(.lostBinding, of: queue.object)?.severity ?? .info > .info
            guard !isBindingMissed, !facts.reportsUnbinding(of: queue.id) else { return false }
            return reported?.lacksTraffic == true || missingFor >= facts.scaled(publisherGrace)
        }
    }

    private var consumerNoun: String { isStream ? "reader" : "consumer" }

    /// The event, in words that can follow "since".
    private var eventText: String {
        let text =
            switch event {
            case .unbinding: "it was unbound"
            case .closedConnection(let client): "the connection of \(client) was closed"
            case .deletion: "it was deleted and declared again"
            case .nodeFailure(let node): "\(node) went down"
            case .conversion(.stream): "it was converted to a stream"
            case .conversion(let type): "it was converted to a \(type) queue"
            }
        return text + (age.map { " \($0.asAge) ago" } ?? "")
    }

    var summary: String {
        if event == .deletion, !idleConsumers.isEmpty {
            let names = idleConsumers.map(\.name).distinctNames.listed
            return idleConsumers.count == 1
                ? "its \(consumerNoun) \(names) was cancelled when the queue was deleted; restart it"
                : "its \(consumerNoun)s \(names) were cancelled when the queue was deleted; restart them"
        }
        guard lacksConsumers else { return "nothing has been published to it since \(eventText)" }
        return "its \(consumerNoun)s\(lacksTraffic ? " and its traffic" : "") have not returned since \(eventText)"
    }

    var figure: String {
        (lacksConsumers ? "no \(consumerNoun)" : "no publish") + (age.map { " for \($0.asAge)" } ?? "")
    }

    var evidence: [String] {
        let before = [lacksConsumers ? "\(consumerNoun)s" : nil, lacksTraffic ? "steady traffic" : nil]
        var sentences = ["It had \(before.compactMap { $0 }.listed) before \(eventText). That is the likely cause."]
        if age == nil { sentences.append("That happened while Warren was not watching.") }
        if !clients.isEmpty {
            sentences.append("Still connected, but no longer using it: \(clients.map(\.name).distinctNames.listed).")
        }
        return sentences
    }

    var remedies: [Remedy] {
        let restart =
            clients.isEmpty
            ? Remedy("Start its clients again; their logs may say why they have not returned.")
            : Remedy("Restart \(clients.map(\.name).distinctNames.listed).")
        switch event {
        case .unbinding:
            return [Remedy(.bind, "Bind it again. If it is being retired, delete it or mute this problem.")]
        case .conversion(let type):
            return [
                Remedy(
                    "Make its clients declare it with x-queue-type \(type). "
                        + "The broker refuses another type with 406 PRECONDITION_FAILED."), restart,
            ]
        case .deletion:
            return [restart, Remedy("Make consumers subscribe again when the broker cancels them.")]
        case .nodeFailure, .closedConnection:
            return [
                restart, Remedy("Make the clients reconnect, and then subscribe and publish again, by themselves."),
            ]
        }
    }
}
