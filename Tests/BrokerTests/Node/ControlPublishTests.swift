import AMQP
import Management
import Testing

@testable import Broker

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

    @Test("a message that a full queue on another node refuses is not reported as routed")
    func refusedElsewhere() throws {
        let cluster = try TestCluster.mirroring()
        let client = try cluster.client(1)
        let arguments: FieldTable = ["x-max-length": .int64(1), "x-overflow": .string("reject-publish")]
        client.send(QueueDeclare(queue: "q", durable: true, arguments: arguments), 1)
        let far = try cluster.node(3)
        #expect(cluster.run { far.virtualHosts["/"]?.queuesByName["q"]?.relayed != nil })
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
