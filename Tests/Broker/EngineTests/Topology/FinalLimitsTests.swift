import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("No message is dropped under limits that are not final")
struct FinalLimitsTests {
    private static let toDead: FieldTable = [
        "dead-letter-exchange": .string(""), "dead-letter-routing-key": .string("dead"),
    ]

    private func policy(_ definition: FieldTable, name: String = "p") -> TopologyChange {
        .setPolicy(virtualHost: "/", Policy(name: name, pattern: "^m$", definition: definition))
    }

    /// A node with slices of one queue. The queue "m" comes after twenty others, and has three messages.
    private func start(
        _ disk: CrashingDisk, type: String, first: FieldTable? = nil, then: FieldTable? = nil, expiration: String? = nil
    ) throws -> WireClient {
        let client = try WireClient(try disk.start { $0.maxSlice = 1 }.node, opening: [1])
        if let first { client.node.change(policy(first)) { _ in } }
        for name in (1...20).map({ "other\($0)" }) + ["dead", "m"] {
            let arguments: FieldTable = name == "m" ? ["x-queue-type": .string(type)] : [:]
            client.send(QueueDeclare(queue: name, durable: true, arguments: arguments), 1)
            client.settle(disk)
        }
        if let then { client.node.change(policy(then)) { _ in } }
        client.settle(disk)
        for number in 0..<3 {
            client.publish("m\(number)", key: "m", BasicProperties(deliveryMode: 2, expiration: expiration), 1)
        }
        client.settle(disk)
        return client
    }

    /// Ready messages of "m" and of "dead".
    private func counts(_ client: WireClient, _ disk: CrashingDisk) -> [UInt32?] {
        for _ in 0..<20 { client.settle(disk) }
        return ["m", "dead"].map { name in
            client.forgetFrames()
            client.send(QueueDeclare(queue: name, passive: true), 1)
            client.settle(disk)
            return client.declared?.messageCount
        }
    }

    private func restart(_ disk: CrashingDisk) throws -> (WireClient, CrashingDisk) {
        let disk = disk.afterCrash()
        let (node, _) = try disk.start {
            $0.maxSlice = 1
            $0.clockOffset = 3_600_000_000_000
        }
        return (try WireClient(node, opening: [1]), disk)
    }

    @Test(
        "messages that expire while the node is down meet the policy's dead-letter exchange",
        arguments: ["classic", "quorum"])
    func expiredMeanwhile(type: String) throws {
        let disk = CrashingDisk()
        _ = try start(disk, type: type, then: Self.toDead, expiration: "60000")
        let (client, again) = try restart(disk)
        #expect(counts(client, again) == [0, 3])
    }

    @Test("a limit that was raised does not act with its old value after a restart", arguments: ["classic", "quorum"])
    func raisedLimit(type: String) throws {
        let disk = CrashingDisk()
        _ = try start(disk, type: type, first: ["max-length": .int64(1)], then: ["max-length": .int64(100)])
        let (client, again) = try restart(disk)
        #expect(counts(client, again) == [3, 0])
    }

    @Test("a policy is answered when every queue of every node has it")
    func answer() throws {
        let cluster = try TestCluster(maxSlice: 1)
        let client = try cluster.client(1)
        for name in (1...40).map({ "other\($0)" }) + ["m"] {
            #expect(cluster.ask(client, QueueDeclare(queue: name, durable: true)) == "queue.declare-ok")
        }
        let queues = try cluster.numbers.map { try cluster.queue("m", on: $0) }
        var limits: [Int?]?
        try cluster.node(1).change(policy(["max-length": .int64(7)])) { _ in limits = queues.map(\.limits.maxLength) }
        #expect(cluster.run { limits != nil })
        #expect(limits == [7, 7, 7])
    }

    @Test("a node in a minority keeps expired messages until it knows the policies", arguments: ["classic", "quorum"])
    func minority(type: String) throws {
        let cluster = try TestCluster()
        let client = try cluster.client(1)
        let other = try cluster.client(2)
        var arguments: FieldTable = ["x-queue-type": .string(type), "x-message-ttl": .int32(8_000)]
        if type == "quorum" { arguments["x-quorum-initial-group-size"] = .int32(1) }
        #expect(
            cluster.ask(client, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.ask(other, QueueDeclare(queue: "dead", durable: true)) == "queue.declare-ok")
        client.publish(3)
        cluster.run(100)
        cluster.isolate(1)
        cluster.run(3_000)
        try cluster.change(2, policy(Self.toDead))
        cluster.run(8_000)
        cluster.heal()
        #expect(cluster.settle())
        cluster.run(1_000)
        #expect(cluster.drain(other, "dead") == ["m0", "m1", "m2"])
    }

    @Test("a quorum queue ignores limits from a leader whose metadata is older")
    func laggingLeader() {
        let queue = TestQuorumQueue(QuorumLimits(maxLength: 100, metadataIndex: 9))
        queue.send { $0.enqueue("a", "b", "c") }
        var batch = QuorumBatch.ofLeader()
        batch.limit(QuorumLimits(maxLength: 1, metadataIndex: 8))
        #expect(queue.machine.apply(batch.finish(), effects: &queue.effects))
        #expect(queue.readyCount == 3)
    }

    @Test("suspended limits drop nothing, and give no room to dead letters that wait for it")
    func suspended() {
        let queue = TestQuorumQueue(QuorumLimits(maxLength: 1, isSuspended: true))
        queue.send { $0.enqueue("a", "b") }
        #expect(queue.readyCount == 2)
        let isRefused = queue.machine.refuses(bodyBytes: 1, needsRoom: true)
        #expect(isRefused)
    }

    // MARK: Imports

    private func plan(_ policies: [PolicyInfo], for node: Node) throws -> DefinitionsImport {
        var definitions = BrokerDefinitions()
        definitions.policies = policies.map(BrokerDefinitions.Policy.init)
        definitions.exchanges = [
            BrokerDefinitions.Declaration(
                vhost: "/", name: "grave", type: "fanout", durable: true, autoDelete: false, internal: false,
                arguments: [:])
        ]
        let binding = BindingInfo(
            vhost: "/", source: "grave", destination: "dead", destinationType: .queue, routingKey: "", arguments: [:])
        definitions.bindings = [BrokerDefinitions.Binding(binding, vhost: "/")]
        let host = try #require(node.topology.virtualHosts["/"])
        return try DefinitionsImport(
            definitions, into: nil, settings: SettingsCopy(of: node),
            queues: node.topology.queues.all.map { QueueInfo(vhost: "/", name: $0.name) },
            exchanges: host.sortedExchanges.map { node.info(of: $0, in: host) })
    }

    @Test("an import that is cut short after any stage has lost no message", arguments: ["classic", "quorum"], 1...6)
    func cutImport(type: String, stages: Int) throws {
        let disk = CrashingDisk()
        let client = try start(disk, type: type)
        let plan = try plan(
            [
                PolicyInfo(vhost: "/", name: "all", pattern: "^m", definition: ["max-length": 0]),
                PolicyInfo(
                    vhost: "/", name: "own", pattern: "^m$", priority: 1,
                    definition: ["max-length": 1, "dead-letter-exchange": "grave"]),
            ], for: client.node)
        ChangeSequence.run(Array(plan.stages.prefix(stages)), in: client.node) { _ in }
        #expect(counts(client, disk) == (stages < 4 ? [3, 0] : [1, 2]))
    }

    @Test("during an import an expired message holds up no consumer, and neither it nor a rejected one is dropped")
    func deliveriesGoOn() throws {
        let disk = CrashingDisk()
        let client = try start(disk, type: "classic", expiration: "1000")
        let id = ImportID(node: 1, request: 1)
        client.node.change(.importing(id, isOver: false)) { _ in }
        client.publish(1, as: "live")
        client.settle(disk)
        client.tick(at: client.node.now.advanced(milliseconds: 2000).nanoseconds)
        client.forgetFrames()
        client.send(BasicConsume(queue: "m", consumerTag: "c"), 1)
        // The request waits a second for the expired messages to go.
        for _ in 0..<200 where client.bodies.isEmpty { client.settle(disk) }
        #expect(client.bodies == ["live0"])
        client.send(BasicReject(deliveryTag: 1, requeue: false), 1)
        client.node.change(policy(Self.toDead)) { _ in }
        client.node.change(.importing(id, isOver: true)) { _ in }
        #expect(counts(client, disk) == [0, 4])
    }

    @Test("a queue drops nothing until an import is over, or has not been heard of for long", arguments: [true, false])
    func duringImport(isEnded: Bool) throws {
        for type in ["classic", "quorum"] {
            let disk = CrashingDisk()
            let client = try start(disk, type: type, then: ["max-length": .int64(3)])
            let id = ImportID(node: 1, request: 1)
            client.node.change(.importing(id, isOver: false)) { _ in }
            client.settle(disk)
            client.publish(2)
            client.settle(disk)
            client.node.change(policy(FieldTable(Self.toDead.pairs + [.init(name: "max-length", value: .int64(3))]))) {
                _ in
            }
            if isEnded { client.node.change(.importing(id, isOver: true)) { _ in } }
            client.settle(disk)
            client.tick(
                at: client.node.now.advanced(milliseconds: isEnded ? 100 : Limits.importMilliseconds).nanoseconds)
            #expect(counts(client, disk) == [3, 2], "\(type)")
        }
    }
}
