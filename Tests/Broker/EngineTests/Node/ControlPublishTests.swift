import Testing
import WarrenAMQP
import WarrenJournal
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Publishing by the control plane")
struct ControlPublishTests {
    @Test("a message that a full queue refuses is reported as RabbitMQ does, not as routed", arguments: [false, true])
    func refused(isQuorum: Bool) throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        var arguments: FieldTable = ["x-max-length": .int64(1), "x-overflow": .string("reject-publish")]
        if isQuorum { arguments["x-queue-type"] = .string("quorum") }
        client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
        client.settle(disk)
        let message = try EncodedMessage(
            OutgoingMessage(routingKey: "q", payload: [1]), exchange: "", about: "the exchange")
        var results: [Result<Bool, EndpointError>] = []
        for _ in 0..<2 {
            node.publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append($0) }
            client.settle(disk)
        }
        let refusal = EndpointError.refused(
            "the exchange", reason: "rejected Unable to publish message. Check queue limits.")
        #expect(results == [.success(true), .failure(refusal)])
    }

    private let persistent = OutgoingMessage(routingKey: "m", payload: [1], properties: ["delivery_mode": 2])

    @Test("a persistent message is answered when the disk has it, or with the disk's error", arguments: [false, true])
    func waitsForDisk(fails: Bool) throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "m", durable: true), 1)
        client.settle(disk)
        var results: [Bool?] = []
        let message = try EncodedMessage(persistent, exchange: "", about: "the exchange")
        node.publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append(try? $0.get()) }
        client.tick()
        #expect(results.isEmpty)
        if fails { disk.failure = StorageError("no space") }
        client.settle(disk)
        #expect(results == [fails ? nil : true])
    }

    @Test("a message for a mirrored queue is answered when the mirrors have it")
    func waitsForMirrors() throws {
        let cluster = try TestCluster.mirroring()
        #expect(cluster.run { (try? cluster.inSync("m", on: 1))?.count == 2 })
        cluster.delay(1, to: 3, 300)
        var results: [Result<Bool, EndpointError>] = []
        let message = try EncodedMessage(persistent, exchange: "", about: "the exchange")
        try cluster.node(1).publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append($0) }
        #expect(cluster.run { results == [.success(true)] })
        #expect(try cluster.sequences("m", on: 3).count == 1)
    }

    @Test("properties that fill a frame reach a client of another node, and one more byte is refused")
    func largeProperties() throws {
        let cluster = try TestCluster.mirroring()
        func encoded(_ padding: Int) throws -> EncodedMessage {
            let text = JSONValue.string(String(repeating: "x", count: 255))
            let properties: [String: JSONValue] = [
                "headers": ["padding": .string(String(repeating: "x", count: padding))], "type": text, "app_id": text,
                "reply_to": text, "message_id": text, "content_type": text,
            ]
            return try EncodedMessage(
                OutgoingMessage(routingKey: "m", payload: [49], properties: properties), exchange: "", about: "it")
        }
        let room = Limits.headerBytes - (try encoded(0).header.count)
        var results: [Bool?] = []
        for message in [try encoded(room + 1), try encoded(room)] {
            try cluster.node(1).publish(message, vhost: "/", exchange: "", about: "it") {
                results.append(try? $0.get())
            }
        }
        #expect(cluster.run { results == [nil, true] })
        #expect(cluster.drain(try cluster.client(2), "m") == ["1"])
    }

    @Test("a message that a full queue on another node refuses is not reported as routed")
    func refusedElsewhere() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        let arguments: FieldTable = ["x-max-length": .int64(1), "x-overflow": .string("reject-publish")]
        client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
        let far = try cluster.node(3)
        #expect(cluster.run { far.topology.virtualHosts["/"]?.queuesByName["q"]?.relayed != nil })
        let message = try EncodedMessage(
            OutgoingMessage(routingKey: "q", payload: [1]), exchange: "", about: "the exchange")
        var results: [Result<Bool, EndpointError>] = []
        for _ in 0..<2 { far.publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append($0) } }
        cluster.run { results.count == 2 }
        let refusal = EndpointError.refused("the exchange", reason: ProtocolException.queueIsFull.explanation)
        #expect(results.count == 2 && results.contains(.success(true)) && results.contains(.failure(refusal)))
    }

    @Test("a message that the leader of its queue has not got when it crashes is not reported as routed")
    func lostWithLeader() throws {
        let cluster = try TestCluster.mirroring()
        cluster.delay(3, to: 1, 300)
        let message = try EncodedMessage(
            OutgoingMessage(routingKey: "m", payload: [1]), exchange: "", about: "the exchange")
        var results: [Result<Bool, EndpointError>] = []
        try cluster.node(3).publish(message, vhost: "/", exchange: "", about: "the exchange") { results.append($0) }
        cluster.run(10)
        cluster.crash(1)
        cluster.run { !results.isEmpty }
        let reason =
            "NOT_FOUND - home node 'warren1@localhost' of durable queue 'm' in vhost '/' is down or inaccessible"
        #expect(results == [.failure(.refused("the exchange", reason: reason))])
    }
}
