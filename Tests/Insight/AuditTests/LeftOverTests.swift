import Testing
import WarrenManagementModel

@testable import WarrenAudit

@Test("a few transient messages in idle queues are one note, and a transient backlog is critical")
func leftOverMessages() {
    var snapshot = BrokerSnapshot(
        source: "test", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))
    snapshot.queues = (0...8).map { number in
        var queue = QueueInfo(vhost: "/", name: "q\(number)")
        queue.type = .classic
        queue.durable = true
        queue.messages = number == 0 ? 100 : 1
        queue.messageBytes = 500
        queue.messageBytesPersistent = 0
        return queue
    }
    let findings = AuditReport(snapshot).findings.filter { $0.rule == .transientMessages }
    #expect(findings.map(\.severity) == [.critical, .note] && findings.map(\.queues.count) == [1, 8])
}
