import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

/// Changes of policies and imports in the simulated cluster, for the queues whose names end in "-ruled".
///
/// Under each policy that ever counts for a message, all that leaves these queues reaches "quorum-dead". But there are
/// traps, policies that drop everything: the first one, which is replaced before clients come, and one in each import,
/// which another policy of the same file overrides. A node that acts on an earlier or a half-made state loses messages.
extension ClusterWorld {
    private static let pattern = "-ruled$"
    private static let target = "quorum-dead"
    private static let trap: [String: JSONValue] = ["max-length": 0]
    private static let byName: [String: JSONValue] = [
        "dead-letter-exchange": "", "dead-letter-routing-key": .string(target),
    ]

    /// Sets a policy through the first node, and waits for the answer.
    func set(_ policy: Policy) throws(SimulationFailure) {
        var isDone = false
        nodes[0].node?.change(.setPolicy(virtualHost: "/", policy)) { _ in isDone = true }
        nodes[0].planTick()
        guard try run(Self.recoveryMilliseconds, until: { isDone }) else {
            throw ended("policy '\(policy.name)' is not set")
        }
    }

    func setFirstPolicy() throws(SimulationFailure) { try setBase(Self.trap) }

    func replaceFirstPolicy() throws(SimulationFailure) { try setBase(Self.byName) }

    private func setBase(_ definition: [String: JSONValue]) throws(SimulationFailure) {
        guard topology.features.contains(.policies) else { return }
        guard let policy = try? Policy(checking: info("base", priority: 0, definition)) else {
            throw ended("the first policy is refused")
        }
        try set(policy)
    }

    private func info(_ name: String, priority: Int, _ definition: [String: JSONValue]) -> PolicyInfo {
        PolicyInfo(vhost: "/", name: name, pattern: Self.pattern, priority: priority, definition: definition)
    }

    /// Limits at random, with a way for dead letters.
    private func limits(_ deadLetters: [String: JSONValue]) -> [String: JSONValue] {
        var definition = deadLetters
        if random.chance(70) { definition["max-length"] = random.pick([0, 1, 3, 1000]) }
        definition["overflow"] = random.pick(["drop-head", "reject-publish", "reject-publish-dlx"])
        return definition
    }

    /// Changes policies through a node, without waiting for the answer.
    func changePolicies(through home: ClusterNode) {
        guard let node = home.node else { return }
        defer { home.planTick() }
        do throws(EndpointError) {
            if random.chance(40) { return try importDefinitions(into: node) }
            let change: TopologyChange =
                switch random.below(4) {
                case 0: .clearPolicy(virtualHost: "/", name: "top")
                case 1: .setSetting(.operatorPolicy(info("cap", priority: 0, ["max-length": random.pick([2, 1000])])))
                default:
                    .setPolicy(
                        virtualHost: "/", try Policy(checking: info("top", priority: 1_000_000, limits(Self.byName))))
                }
            trace.say { "\(clock) node \(home.number) is asked to \(change.purpose)" }
            node.change(change) { [unowned self] in if case .done = $0 { statistics.policies += 1 } }
        } catch {
            fail("a change of policies is refused: \(error)")
        }
    }

    /// Imports a policy with a new dead-letter exchange, and a trap below it. The file has them in the worst order.
    private func importDefinitions(into node: Node) throws(EndpointError) {
        guard let host = node.topology.virtualHosts["/"], node.isServing else { return }
        let number = nextNumber()
        let exchange = "dead-\(number)"
        var definitions = BrokerDefinitions()
        definitions.policies = [
            info("trap-\(number)", priority: 2 * number, Self.trap),
            info("rule-\(number)", priority: 2 * number + 1, limits(["dead-letter-exchange": .string(exchange)])),
        ].map(BrokerDefinitions.Policy.init)
        definitions.exchanges = [
            BrokerDefinitions.Declaration(
                vhost: "/", name: exchange, type: "fanout", durable: true, autoDelete: false, internal: false,
                arguments: [:])
        ]
        let binding = BindingInfo(
            vhost: "/", source: exchange, destination: Self.target, destinationType: .queue, routingKey: "",
            arguments: [:])
        definitions.bindings = [BrokerDefinitions.Binding(binding, vhost: "/")]
        let plan = try DefinitionsImport(
            definitions, into: "/", settings: SettingsCopy(of: node),
            queues: node.topology.queues.all.map { QueueInfo(vhost: "/", name: $0.name) },
            exchanges: host.sortedExchanges.map { node.info(of: $0, in: host) })
        trace.say { "\(clock) node \(node.number) is asked for import \(number)" }
        ChangeSequence.run(plan.stages, isImport: true, in: node) { [unowned self] in
            if case .done = $0 { statistics.imports += 1 }
        }
    }
}
