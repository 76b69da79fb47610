import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenAudit

/// `test_publishers.py` checks the same rules with real applications.
struct RefusalTests {
    /// A RabbitMQ 4.3 with a limited quorum queue, and one channel that has published 100 messages.
    private func snapshot(product: String, mode: String = "confirm", confirmed: Int = 100) throws -> BrokerSnapshot {
        var snapshot = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))
        var queue = QueueInfo(vhost: "/", name: "orders")
        queue.type = .quorum
        queue.arguments = ["x-max-length": 10, "x-overflow": "reject-publish", "x-delivery-limit": -1]
        let json = """
            {"name": "c", "vhost": "/", "\(mode)": true, "messages_unconfirmed": 0, "connection_details": {"name": "c"},
             "message_stats": {"publish": 100, "confirm": \(confirmed)}}
            """
        var channel = try JSONDecoder().decode(ChannelInfo.self, from: Data(json.utf8))
        channel.connectionDetails?.client = ClientName(given: "shop", product: product)
        snapshot.queues = [queue]
        snapshot.channels = [channel]
        return snapshot
    }

    @Test(
        "a refusal is a warning, or a note if the library raises an error, and the advice is for that library",
        arguments: [
            ("AMQPLib", Grade.c, "set_nack_handler"), ("amqplib", .c, "createConfirmChannel"),
            ("aiorabbit/1.0.3", .c, "1.0.3"), ("aiormq", .b, "DeliveryError"), ("home-made", .c, "handle nacks"),
        ])
    func refusals(product: String, grade: Grade, advice: String) throws {
        var snapshot = try snapshot(product: product, confirmed: 10)
        snapshot.balances.fullQueues = [snapshot.queues[0].id]
        snapshot.answers.refusedChannels = ["c"]
        let report = AuditReport(snapshot)
        let finding = try #require(report.findings.first)
        #expect(Array(report.grades.values) == [grade] && finding.loss.contains("messages from shop"))
        #expect(finding.remedy.contains(advice) && finding.remedy.contains("cannot see the application's code"))
    }

    @Test("returns are judged in the same way", arguments: [("aiormq", Grade.c), ("Pika Python Client Library", .b)])
    func returns(product: String, grade: Grade) throws {
        var snapshot = try snapshot(product: product)
        #expect(AuditReport(snapshot).grade == .a)
        snapshot.answers.returnsByChannel = ["c": 100]
        #expect(AuditReport(snapshot).grade == grade)
    }

    @Test("messages that keep leaving without an ack cost the A")
    func discards() throws {
        var snapshot = try snapshot(product: "Bunny")
        snapshot.balances.losses = [snapshot.queues[0].id: (count: 50, sources: [snapshot.queues[0].id])]
        #expect(AuditReport(snapshot).grade == .c)
    }

    /// Measured on 3.10, 3.13 and 4.3: docs/findings/commit-succeeds-on-full-quorum-queue.sh.
    @Test("transactions are unsafe beside a limited quorum queue, but not beside a classic one")
    func transactions() throws {
        var snapshot = try snapshot(product: "Bunny", mode: "transactional", confirmed: 0)
        #expect(AuditReport(snapshot).findings.map(\.rule) == [.commitHidesRefusal])
        snapshot.queues[0].type = .classic
        #expect(AuditReport(snapshot).findings.isEmpty)
    }
}
