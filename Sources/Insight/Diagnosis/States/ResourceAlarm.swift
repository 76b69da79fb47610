import WarrenBasics
import WarrenManagementModel

/// A node is short of memory or disk space, so every node blocks publishers (RabbitMQ, "Memory and Disk Alarms").
struct ResourceAlarm: ProblemRule {
    static let kind = Problem.Kind.alarm
    static let layer = Layer.state
    static let explains: Set<Problem.Kind> = [
        .memoryLow, .diskLow, .publisherHeldBack, .workWaits, .unconfirmed, .notRecovered, .silentPublisher,
        .shovelStopped,
        .connectionLeak, .stuckConsumer,
    ]

    private static let maxNamedClients = 8

    let resources: [String]
    /// The names of the clients that have tried to publish.
    let blocked: [String]
    /// These remedies only say how to change the limits. Other remedies depend on what uses the memory or disk space,
    /// and come from the problems that this alarm explains.
    let remedies: [Remedy]
    /// Whether the broker closes the channels of publishers, instead of letting them wait.
    let refusesPublishes: Bool

    static func find(in facts: Facts) -> [Detection] {
        // `alarmed` stands in for the list of nodes if the user may not read their alarms from it.
        (facts.observed.nodes + facts.observed.alarmed).compactMap { node in
            // The health check knows of an alarm up to 12 s before the list of nodes does.
            let alarms = facts.observed.health.alarms[node.name] ?? node.alarms ?? []
            guard !alarms.isEmpty, node.state.isServing else { return nil }
            let blocked = facts.observed.clients.connections.values.map(\.info).filter { $0.state == "blocked" }
            let remedies = alarms.map { ByteUse.limitRemedy(for: $0 == "memory" ? .memory : .disk, facts) }
            return Self(
                resources: alarms, blocked: blocked.map(\.title).sorted(), remedies: remedies,
                refusesPublishes: facts.observed.traits.has(.lowDiskRefusesPublishes)
            ).detection(
                .critical, BrokerObject(.node, node.name), lasted: 0)
        }
    }

    var summary: String { "\(resources.listed) alarm: all publishers are \(refusesPublishes ? "refused" : "blocked")" }

    var figure: String { "\(resources.listed) alarm" }
    /// A mute ends when the size of its problem grows. So that a second alarm always ends a mute, the size is then the
    /// largest possible.
    var size: Double { resources.count > 1 ? .greatestFiniteMagnitude : 0 }

    var evidence: [String] {
        if refusesPublishes { return ["Its connections are in the state \"flow\", which is how it shows a low disk."] }
        guard !blocked.isEmpty else { return ["The node reports the alarm."] }
        let clientNames = blocked.distinctNames.prefix(Self.maxNamedClients).joined(separator: ", ")
        let rest = blocked.distinctNames.count > Self.maxNamedClients ? " and others" : ""
        return [
            "The node reports the alarm.", "It blocks \(blocked.count.counting("connection")): \(clientNames)\(rest).",
        ]
    }

    var outlook: String? {
        if refusesPublishes {
            return "Each publish closes its channel with 406 until there is space. Consumers continue."
        }
        return
            "Publishers wait until the alarm clears. Consumers continue, unless they share a connection with a publisher."
    }
}
