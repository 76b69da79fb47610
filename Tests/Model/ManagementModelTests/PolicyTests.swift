import Testing
import WarrenManagementModel

/// The expected values are the answers of RabbitMQ 3.10.8 and 4.3.6.
@Suite struct PolicyTests {
    private static let old = EndpointCapabilities(product: .rabbitMQ, version: "3.10.8")
    private static let new = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")

    private func policy(
        _ name: String, _ definition: [String: JSONValue], priority: Int = 0, isOperator: Bool = false
    ) -> PolicyInfo {
        var policy = PolicyInfo(vhost: "/", name: name, pattern: "", priority: priority, definition: definition)
        policy.isOperator = isOperator
        return policy
    }

    private func queue(_ type: String) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: "q")
        queue.type = QueueType(rawValue: type)
        return queue
    }

    @Test(
        "a policy applies only to the types of queues that have its setting",
        arguments: [
            ("queue-leader-locator", "quorum stream", "classic quorum stream"),
            ("max-in-memory-length", "classic quorum", "quorum"), ("max-in-memory-bytes", "classic quorum", "quorum"),
            ("max-length", "classic quorum", "classic quorum"), ("queue-mode", "classic", "classic"),
            ("max-length-bytes", "classic quorum stream", "classic quorum stream"),
            ("delivery-limit", "quorum", "quorum"), ("initial-cluster-size", "stream", "stream"),
        ])
    func table(setting: String, onOld: String, onNew: String) {
        let warren = EndpointCapabilities(product: .warren, version: "0.1.0")
        for (broker, expected) in [(Self.old, onOld), (warren, onOld), (Self.new, onNew)] {
            let index = PolicyIndex([policy("p", [setting: 1])], on: broker)
            let types = ["classic", "quorum", "stream"].filter { index.choice(for: queue($0)).policy == "p" }
            #expect(types.joined(separator: " ") == expected, "\(broker.productTitle)")
        }
    }

    @Test(
        "of a policy's number and an operator policy's, the broker's choice holds",
        arguments: [
            ("max-length", 5, 9, 5), ("max-length", 9, 5, 5), ("delivery-limit", -1, 5, 5),
            ("delivery-limit", 5, -1, 5),
            ("target-group-size", 3, 1, 3), ("target-group-size", 1, 3, 3), ("queue-version", 1, 2, 2),
            ("queue-version", 2, 1, 1), ("ha-params", 3, 2, 3), ("ha-params", 2, 3, 3),
            ("delayed-retry-min", 500, 100, 500), ("delayed-retry-min", 100, 500, 500),
        ])
    func merging(setting: String, own: Int, limit: Int, holds: Int) {
        let policies = [
            policy("p", [setting: .integer(own)]), policy("o", [setting: .integer(limit)], isOperator: true),
        ]
        let isOfMirrors = setting == "ha-params"
        let choice = PolicyIndex(policies, on: isOfMirrors ? Self.old : Self.new).choice(
            for: queue(isOfMirrors ? "classic" : "quorum"))
        #expect(choice.definition == [setting: .integer(holds)])
    }

    @Test(
        "up to 3.13, a policy's expiry beats the shorter one of a quorum queue's argument",
        arguments: [("3.13.7", 9_000), ("4.0.5", 1_000)])
    func quorumExpiry(version: String, holds: Int) {
        let broker = BrokerTraits(.rabbitMQ, version: version)
        #expect(
            QueueRules(type: .quorum, arguments: ["x-expires": 1_000], policy: ["expires": 9_000], on: broker).expires
                == holds)
    }

    @Test("only the highest operator policy that fits the queue holds, and one that cannot be read may hold too")
    func operators() {
        var policies = [
            policy("low", ["max-length": 5], priority: 1, isOperator: true),
            policy("high", ["max-length": 9], priority: 2, isOperator: true),
            policy("unfit", ["max-length": 7, "delivery-limit": 3], priority: 3, isOperator: true),
        ]
        #expect(PolicyIndex(policies, on: Self.new).strictestDefinition(of: queue("classic")) == ["max-length": 9])
        policies[0].pattern = "("
        let index = PolicyIndex(policies, on: Self.new)
        #expect(index.definition(of: queue("classic")) == ["max-length": 9])
        #expect(index.strictestDefinition(of: queue("classic")) == ["max-length": 5])
    }
}
