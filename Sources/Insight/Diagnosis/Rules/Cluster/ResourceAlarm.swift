import WarrenBasics
import WarrenManagementModel

/// A node is short of memory or disk space, so every node blocks publishers (RabbitMQ, "Memory and Disk Alarms").
struct ResourceAlarm: Rule {
    static let kind = Problem.Kind.alarm
    static let explains: Set<Problem.Kind> = [
        .unconfirmed, .silentPublisher, .shovelStopped, .connectionLeak, .stuckConsumer,
    ]

    let resources: [String]
    let blockedConnections: Int

    static func find(in facts: Facts) -> [Finding] {
        (facts.observed.nodes + facts.observed.alarmed).compactMap { node in
            guard let alarms = node.alarms, !alarms.isEmpty, node.state.isServing else { return nil }
            let blocked = facts.observed.connections.values.count { $0.info.state == "blocked" }
            return Self(resources: alarms, blockedConnections: blocked).finding(
                .critical, BrokerObject(.node, node.name), lasted: 0)
        }
    }

    var summary: String { "\(resources.listed) alarm: all publishers are blocked" }
    var size: Double { resources.count > 1 ? .greatestFiniteMagnitude : 0 }

    var evidence: [String] {
        ["The node reports the alarm."]
            + (blockedConnections > 0 ? ["Blocked now: \(blockedConnections.counting("connection"))."] : [])
    }

    var outlook: String? {
        "Publishers wait until the alarm clears. Consumers continue, unless they share a connection with a publisher."
    }
    var remedies: [Remedy] {
        [Remedy("Consume or purge the largest queues, or give the node more \(resources.listed).")]
    }
}
