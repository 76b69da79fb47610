import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

private func waiting(_ name: String, _ type: QueueType = "classic", _ arguments: [String: JSONValue] = [:]) -> QueueInfo
{
    var queue = Fixture.queue(name, type, ready: 18, unacked: 0, rates: (0, 0, 0), consumers: 0)
    queue.arguments = arguments
    queue.effectivePolicyDefinition = [:]
    return queue
}

private func words(_ queue: QueueInfo) throws -> RowDescription {
    RowDescription(QueueRow(queue, QueueContext(try Fixture.console(monitor: Fixture.monitor(queues: [queue])))))
}

private func texts(_ lines: [ObjectDetail.Line]) -> [String] {
    lines.compactMap { if case .row(let text, _, _) = $0 { text } else { nil } }
}

@Suite("queues of plugins, and figures that do not mean what they say")
struct PluginQueueTests {
    @Test("the session of an MQTT client that sleeps is no problem, and a QoS 0 queue does not wait for statistics")
    func mqtt() throws {
        let session = try words(waiting("mqtt-subscription-sensor-7qos1", "classic", ["x-expires": 86_400_000]))
        #expect(session.role == .text)
        #expect(
            session.text.hasSuffix(
                ": MQTT client sensor-7 is not connected; its session keeps 18 messages. Its session ends after 24h "
                    + "offline."))
        var passing = Fixture.stub("mqtt-subscription-sensor-7qos0")
        passing.type = .mqttQoS0
        #expect(
            try words(passing).text.hasSuffix("passes QoS 0 messages on to MQTT client sensor-7; it has no counts."))
    }

    @Test("the count of a stream on RabbitMQ is an upper bound")
    func stream() throws {
        var stream = waiting("events", "stream")
        stream.members = ["rabbit@mq-1"]
        #expect(try words(stream).text == "events: up to 18 messages in the stream, no consumer.")
    }

    @Test("a single active consumer that is stuck is found and named, although another one waits")
    func singleActive() throws {
        var queue = Fixture.stalled(ready: 20)
        var other = ConsumerInfo(consumerTag: "pay-3")
        other.prefetchCount = 10
        other.ackRequired = true
        other.active = false
        other.channelDetails = ChannelDetails(number: 1, user: "pay", peerHost: "10.0.4.18", peerPort: 50_113)
        queue.consumerDetails?.append(other)
        queue.consumers = 2
        #expect(try words(queue).text.hasPrefix("payments: no ack for 4m from 10.0.4.17:50112, which holds 10"))
    }

    private static let flaws:
        [(type: QueueType, arguments: [String: JSONValue], policy: [String: JSONValue], flaw: String?)] = [
            ("classic", ["x-max-length": 10], ["max-length": 500], "the argument's 10 takes precedence"),
            ("classic", ["x-message-ttl": 9_000], ["message-ttl": 500], "the policy's 500 takes precedence"),
            ("classic", ["x-max-length": 10], ["max-length": 10], nil),
            ("quorum", ["x-delivery-limit": -1], ["delivery-limit": 5], "the policy's 5 takes precedence"),
            (
                "classic", ["x-dead-letter-exchange": "a"], ["dead-letter-exchange": "b"],
                "the argument's a takes precedence"
            ),
            (
                "classic", ["x-max-length": 1, "x-overflow": "drop-head"], ["overflow": "reject-publish"],
                "the argument's drop-head takes precedence"
            ),
            (
                "quorum", ["x-max-length": 1, "x-overflow": "reject-publish"], ["overflow": "drop-head"],
                "the policy's drop-head takes precedence"
            ),
            (
                "quorum", ["x-max-length": 1, "x-overflow": "reject-publish-dlx"], [:],
                "a quorum queue drops its oldest messages instead"
            ),
            ("classic", [:], ["overflow": "reject-publish"], "the queue has no length limit"),
            ("classic", [:], ["dead-letter-routing-key": "k"], "the queue has no dead-letter exchange"),
            (
                "quorum", ["x-dead-letter-exchange": "a", "x-dead-letter-strategy": "at-least-once"], [:],
                "it requires overflow=reject-publish"
            ),
            (
                "quorum", ["x-dead-letter-exchange": "a", "x-dead-letter-strategy": "at-least-once"],
                ["overflow": "reject-publish"], nil
            ),
            ("classic", ["x-target-group-size": 3], [:], "a classic queue ignores it"),
            ("classic", ["max-length": 3], [:], "the argument is called x-max-length"),
        ]

    @Test("a setting that loses against another, or that the queue ignores, says why", arguments: flaws.indices)
    func settings(index: Int) {
        let (type, arguments, policy, flaw) = Self.flaws[index]
        var queue = waiting("q", type, arguments)
        queue.effectivePolicyDefinition = policy
        let remarks = texts(SettingsInForce(queue, [], on: .unknown).lines).filter { $0.contains("!") }
        #expect(remarks == (flaw.map { ["  ! no effect: \($0)"] } ?? []))
    }

    @Test("a policy that matches a queue and does not apply is named with the reason, at the queue and at the policy")
    func policies() throws {
        let policies = [
            ("all", ".", -1, ["expires": 9]), ("chosen", "^q", 0, ["max-length": 1]),
            ("other", "^x", 0, ["expires": 9]),
            ("retry", "^q", 9, ["delivery-limit": 3, "max-length": 5]), ("twin", "q$", 0, ["message-ttl": 1]),
        ].map { (name: String, pattern: String, priority: Int, definition: [String: JSONValue]) in
            PolicyInfo(vhost: "/", name: name, pattern: pattern, priority: priority, definition: definition)
        }
        var queue = waiting("q")
        queue.policy = "chosen"
        #expect(
            texts(SettingsInForce(queue, policies, on: .unknown).lines) == [
                "policy all matches, but chosen has a higher priority",
                "! policy retry matches, but none of it applies: a classic queue does not support delivery-limit",
                "! policy twin matches, but chosen has the same priority and was picked arbitrarily",
            ])
        let monitor = Fixture.monitor {
            $0.policies = Sample(value: policies)
            $0.everyQueue = Sample(value: Page(whole: [queue]))
        }
        var state = try Fixture.console(monitor: monitor, panel: .policies)
        _ = state.press(["!"])
        #expect(state.list.rows.map(\.ref.name) == ["retry", "twin"])
        _ = state.press(["G", .enter])
        #expect(state.flowingText.contains("MATCHES, BUT DOES NOT APPLY q: chosen has the same priority"))
    }

    @Test("a pattern that reaches the limit of matching is named at the queue and at the policy")
    func limitOfMatching() throws {
        let policies = [PolicyInfo(vhost: "/", name: "p", pattern: "^(a+)+$", definition: ["max-length": 1])]
        let queue = waiting(String(repeating: "a", count: 30) + "!")
        let words = "p: the pattern '^(a+)+$' reached the limit of matching on '\(queue.name)'"
        #expect(texts(SettingsInForce(queue, policies, on: .unknown).lines) == ["! policy " + words])
        let monitor = Fixture.monitor {
            $0.policies = Sample(value: policies)
            $0.everyQueue = Sample(value: Page(whole: [queue]))
        }
        let row = try Fixture.console(monitor: monitor, panel: .policies).list.rows.first
        #expect(row?.words == words + "." && row?.role == .warning)
    }
}
