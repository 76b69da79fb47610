import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages

@Suite("AMQP must reach the broker that management shows")
struct BrokerProofTests {
    private static let order = MoveOrder(from: QueueID(vhost: "/", name: "old"), to: .queue("new"), count: 3)

    /// Two brokers with the same queues and three messages each.
    private func withTwins(
        otherName: String = "warren1@localhost", _ body: (ConnectedBroker, ConnectedBroker) async throws -> Void
    )
        async throws
    {
        try await withConnectedBroker { shown in
            try await withConnectedBroker(name: otherName) { other in
                for broker in [shown, other] {
                    for queue in ["old", "new"] { try await broker.declare(queue) }
                    try await broker.publish(3, to: "old")
                }
                try await body(shown, other)
            }
        }
    }

    @Test(
        "another broker of the same name gets no move, tail or drill, and keeps no queue of the proof",
        arguments: [MessageMover.Origin.listeners, .user])
    func sameName(origin: MessageMover.Origin) async throws {
        try await withTwins { shown, other throws in
            let mover = MessageMover(origin: origin) { [uri = other.uri] () throws(EndpointError) in [uri] }
            let reason =
                "AMQP at \(other.uri) is not the same broker as \(shown.endpoint.address); "
                + "specify the right address with --amqp"
            await #expect(throws: EndpointError.notBegun("the move", reason: reason)) {
                try await mover.move(Self.order, at: shown.endpoint) { _ in }
            }
            let tail = TailOrder(exchange: ObjectID(vhost: "/", name: "amq.fanout"), takesUnroutable: true)
            await #expect(throws: EndpointError.notBegun("the tail", reason: reason)) {
                try await mover.begin(.tail(tail), at: shown.endpoint)
            }
            await #expect(throws: EndpointError.notBegun("the login", reason: reason)) {
                try await mover.provenAddresses(in: nil, at: shown.endpoint)
            }
            #expect(try await other.ready("old") == 3)
            #expect(try await other.endpoint.reader.queues(in: nil).map(\.name).sorted() == ["new", "old"])
        }
    }

    @Test("another cluster name stops the login before the password is sent")
    func otherName() async throws {
        try await withTwins(otherName: "laptop@localhost") { shown, other in
            var uri = other.uri
            // A login would end with 403.
            uri.password = "wrong"
            let reason = "AMQP at \(uri) is another broker, laptop@localhost; specify the right address with --amqp"
            await #expect(throws: EndpointError.notBegun("the move", reason: reason)) {
                try await MessageMover { [uri] () throws(EndpointError) in [uri] }
                    .move(Self.order, at: shown.endpoint) { _ in }
            }
        }
    }

    @Test("where no queue can be declared, the connection itself is the proof")
    func withoutQueue() async throws {
        try await withTwins { shown, _ in
            try await shown.endpoint.set([.vhostLimit(LimitInfo(owner: "/", name: LimitInfo.queues, value: 2))])
            let mover = MessageMover { [uri = shown.uri] () throws(EndpointError) in [uri] }
            #expect(try await mover.move(Self.order, at: shown.endpoint) { _ in }.moved == 3)
        }
    }

    @Test("where no proof is possible, only an address that the user has named is used")
    func noProof() async throws {
        try await withConnectedBroker { broker in
            try await BrokerProof(.user, at: SilentEndpoint(), onlyReads: false).open(broker.uri).close()
            let refusal = await #expect(throws: BrokerProof.Unproven.self) {
                try await BrokerProof(.listeners, at: SilentEndpoint(), onlyReads: false).open(broker.uri)
            }
            #expect(refusal?.reason.hasPrefix("AMQP at \(broker.uri) may be another broker") == true)
        }
    }

    @Test("a proof that is stopped lets no address pass, not even a named one")
    func stopped() async throws {
        try await withTwins { shown, other in
            let proof = await BrokerProof(.user, at: shown.endpoint, onlyReads: false)
            let opening = Task { [uri = other.uri] in
                withUnsafeCurrentTask { $0?.cancel() }
                return try await proof.open(uri)
            }
            await #expect(throws: EndpointError.cancelled) { try await opening.value }
        }
    }

    @Test(
        "the nodes of a RabbitMQ cluster without a name announce different names",
        arguments: [
            ("rabbit@mq1.example", "rabbit@mq1.example", true), ("rabbit@mq1.example", "rabbit@mq2.example", true),
            ("rabbit@mq1.example", "rabbit@laptop", false), ("production", "rabbit@mq2.example", false),
            ("rabbit@mq1.example", "production", false),
        ])
    func clusterNames(shown: String, announced: String, isAccepted: Bool) throws {
        let json = """
            {"node": "rabbit@mq1", "cluster_name": "\(shown)", "listeners": [{"node": "rabbit@mq1"}, {"node": "rabbit@mq2"}]}
            """
        #expect(try JSONDecoder().decode(Overview.self, from: Data(json.utf8)).mayBeCluster(announced) == isAccepted)
    }
}
