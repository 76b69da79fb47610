import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Confirms before the disk has the message")
struct EarlyConfirmTests {
    /// How a message leaves its last queue.
    enum Ending: CaseIterable {
        case acknowledged, taken, committed, moved, rejected, deadLettered, purged, expired, overLength, deleted

        /// Whether the confirm may come before the disk has the message, because a crash then loses nothing.
        var isSettled: Bool { self == .acknowledged || self == .taken }
        var isTransactional: Bool { self == .committed || self == .moved }

        /// The arguments of the queue that the message leaves.
        var arguments: FieldTable {
            switch self {
            case .expired: ["x-message-ttl": .int32(1)]
            case .overLength: ["x-max-length": .int32(0)]
            case .deadLettered: ["x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("target")]
            default: [:]
            }
        }

        /// Sends on channel 2 what makes the message leave the queue. `tag` is that of the channel's next delivery;
        /// `wait` lets the broker work for more than a millisecond.
        func bringAbout(in queue: String, by client: WireClient, tag: UInt64, wait: () -> Void) {
            switch self {
            case .taken: client.send(BasicGet(queue: queue, noAck: true), 2)
            case .purged: client.send(QueuePurge(queue: queue), 2)
            case .deleted: client.send(QueueDelete(queue: queue), 2)
            case .expired, .overLength: break
            case .acknowledged, .rejected, .deadLettered, .committed, .moved:
                client.send(BasicGet(queue: queue), 2)
                wait()
                if self == .moved { client.publish("m", to: "", key: "target", persistent: true, 2) }
                if self == .rejected || self == .deadLettered {
                    client.send(BasicReject(deliveryTag: tag, requeue: false), 2)
                } else {
                    client.send(BasicAck(deliveryTag: tag), 2)
                }
                if isTransactional { client.send(TxCommit(), 2) }
            }
            wait()
        }
    }

    @Test("only what clients have acknowledged is confirmed before the disk has it", arguments: Ending.allCases)
    func confirmedEarly(_ ending: Ending) throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(ExchangeDeclare(exchange: "f", type: "fanout", durable: true), 1)
        for (name, arguments) in [("q", ending.arguments), ("r", [:])] {
            client.send(QueueDeclare(queue: name, durable: true, arguments: arguments), 1)
            client.send(QueueBind(queue: name, exchange: "f"), 1)
        }
        client.send(QueueDeclare(queue: "target", durable: true), 1)
        client.settle(disk)
        client.send(ConfirmSelect(), 1)
        if ending.isTransactional { client.send(TxSelect(), 2) }
        client.tick()
        client.forgetFrames()
        client.publish("m", to: "f", key: "", persistent: true, 1)
        client.send(BasicGet(queue: "r", noAck: true), 2)
        client.tick()
        #expect(client.confirmed.acks == [], "it is still in the other queue")
        ending.bringAbout(in: "q", by: client, tag: 2) { client.tick(at: node.now.nanoseconds + 2_000_000) }
        let left = node.topology.virtualHosts["/"]?.queuesByName["q"].map { $0.readyCount + $0.unackedCount }
        #expect(left == (ending == .deleted ? nil : 0))
        #expect(client.confirmed.acks == (ending.isSettled ? [1] : []))
        client.settle(disk)
        #expect(client.confirmed.acks == [1], "and once")
    }

    @Test(
        "mirrored and quorum queues confirm nothing before the disks have it, however the message leaves",
        arguments: Ending.allCases, ["mirrored", "quorum"])
    func replicated(_ ending: Ending, _ type: String) throws {
        let cluster = try TestCluster()
        var arguments = ending.arguments
        if type == "quorum" {
            arguments["x-queue-type"] = .string("quorum")
        } else {
            try cluster.mirror(["ha-mode": .string("all")])
        }
        let client = try WireClient(cluster.node(1), opening: [1, 2])
        #expect(
            cluster.ask(client, QueueDeclare(queue: "m", durable: true, arguments: arguments)) == "queue.declare-ok")
        #expect(cluster.ask(client, QueueDeclare(queue: "target", durable: true)) == "queue.declare-ok")
        #expect(cluster.ask(client, ConfirmSelect()) == "confirm.select-ok")
        if ending.isTransactional { client.send(TxSelect(), 2) }
        #expect(cluster.settle())
        cluster.run(100)
        client.forgetFrames()
        cluster.isSyncDue = { false }
        client.publish(1)
        cluster.run(10)
        ending.bringAbout(in: "m", by: client, tag: 1) { cluster.run(10) }
        let node = try cluster.node(1)
        func hasLeft() -> Bool {
            node.topology.virtualHosts["/"]?.queuesByName["m"].map { node.figures(of: $0).messages == 0 } ?? true
        }
        if type == "quorum" {
            #expect(
                client.bodies == [], "a quorum queue does nothing with a message that is not on a majority of disks")
        } else if ending != .deleted, ending != .deadLettered {
            // A deletion and a dead letter wait for the disks themselves.
            #expect(hasLeft())
        }
        #expect(client.confirmed.acks == [])
        cluster.isSyncDue = { true }
        cluster.run(200)
        #expect(hasLeft() && client.closing == nil)
        // A queue that is deleted first may refuse the message.
        let isRefusedByDeletion = { ending == .deleted && client.confirmed.nacks == [1] }
        #expect(cluster.run { client.confirmed.acks == [1] || isRefusedByDeletion() })
    }

    @Test("a message that clients have acknowledged in every queue is confirmed before the disk has it, once")
    func acknowledgedEverywhere() throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1, 2])
        client.send(ExchangeDeclare(exchange: "f", type: "fanout", durable: true), 1)
        for name in ["q", "r"] {
            client.send(QueueDeclare(queue: name, durable: true), 1)
            client.send(QueueBind(queue: name, exchange: "f"), 1)
        }
        client.settle(disk)
        client.send(ConfirmSelect(), 1)
        client.send(BasicConsume(queue: "q", consumerTag: "c"), 2)
        client.tick()
        func acks() -> [UInt64] {
            client.frames.compactMap { if case .method(1, .basicAck(let ack)) = $0 { ack.deliveryTag } else { nil } }
        }
        client.publish("one", to: "", key: "q", persistent: true, 1)
        client.publish("both", to: "f", key: "", persistent: true, 1)
        client.tick()
        #expect(acks() == [])
        client.send(BasicAck(deliveryTag: 2, multiple: true), 2)
        client.tick()
        #expect(acks() == [1], "the second is still in the other queue")
        client.send(BasicGet(queue: "r", noAck: true), 2)
        client.tick()
        #expect(acks() == [1, 2])
        client.settle(disk)
        #expect(acks() == [1, 2], "and never again")
    }
}
