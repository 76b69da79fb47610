import Foundation
import Testing
import WarrenAudit
import WarrenManagementModel

@Test(
    "a delivery limit of -1 is a critical finding before RabbitMQ 4.0", arguments: [("3.13.7", true), ("4.0.5", false)])
func negativeDeliveryLimit(version: String, losesMessages: Bool) throws {
    let file = """
        {"rabbit_version": "\(version)", "queues": [{"vhost": "/", "name": "q", "durable": true,
        "arguments": {"x-queue-type": "quorum", "x-delivery-limit": -1}}]}
        """
    let definitions = try JSONDecoder().decode(BrokerDefinitions.self, from: Data(file.utf8))
    let findings = AuditReport(BrokerSnapshot(definitions, file: "f")).findings.filter { $0.rule == .deliveryLimit }
    #expect(findings.map(\.severity) == (losesMessages ? [.critical] : []))
}
