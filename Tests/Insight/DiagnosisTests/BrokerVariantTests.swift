import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

/// Releases and settings that make a broker answer differently.
struct BrokerVariantTests {
    @Test("a certificate without a file name is named by its listener")
    func certificate() throws {
        let watch = try Watch(minutes: 1) {
            $0.readings = [
                .certificates([ExpiringCertificate(node: "mq-1", port: 5_671, file: "", expiresAt: 2.5 * 86_400)])
            ]
        }
        #expect(
            watch.verdict.alarms.first?.problem.cause.evidence.first?.hasPrefix(
                "A certificate of the listener on port 5671 expires") == true)
    }

    @Test(
        "LavinMQ's queues with store errors are critical, and one that an operator has paused is a warning",
        arguments: [
            ("failed", "", "critical", "its messages cannot be read"),
            ("paused", "store_error", "critical", "an error of its message store"),
            ("paused", "operator", "warning", "delivers none"),
        ])
    func storeErrors(state: String, reason: String, severity: String, words: String) throws {
        let watch = try Watch(minutes: 1) {
            $0.queue("jobs", more: ["state": .string(state), "paused_reason": .string(reason)])
        }
        #expect(watch.alarms == ["\(severity) queue-down jobs"] && watch.summary.hasSuffix(words))
    }

    @Test("a backlog that is reported once a minute while its acks are counted at once has not vanished")
    func slowStatistics() throws {
        var broker = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")
        broker.statisticsInterval = .seconds(60)
        let watch = try Watch(minutes: 6) { scene in
            let acked = min(400, 2 * scene.time)
            let reportedReady = 400 - min(400, 2 * (scene.time / 60 * 60))
            scene.readings = [.broker(BrokerProfile(broker))]
            scene.queue(
                "scan", ready: reportedReady,
                more: [
                    "message_stats": .object(["publish": 400, "deliver_get": .integer(acked), "ack": .integer(acked)])
                ])
            scene.consumer("worker", of: "scan", acked: acked)
        }
        #expect(watch.raised.isEmpty && watch.diagnosis.log.changes.isEmpty)
    }
}
