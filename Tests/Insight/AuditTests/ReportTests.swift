import Foundation
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenAudit

private func survey(_ json: String) throws -> BrokerSnapshot {
    BrokerSnapshot(try JSONDecoder().decode(BrokerDefinitions.self, from: Data(json.utf8)), file: "definitions.json")
}

private func found(_ json: String) throws -> [String] {
    AuditReport(try survey(json)).findings.map { "\($0.severity) \($0.rule.rawValue) \($0.subject.id.name)" }
}

@Suite("the audit of a file, and its reports")
struct ReportTests {
    private static let shop = """
        {"rabbit_version": "3.13.7", "exchanges": [{"name": "orders", "type": "topic"}],
         "queues": [{"name": "safe"}, {"name": "cache", "arguments": {"x-message-ttl": 90000}},
                    {"name": "[eu]|*", "durable": false}],
         "bindings": [{"source": "orders", "destination": "cache", "destination_type": "queue", "routing_key": "*.eu"}]}
        """

    @Test("a finding has a severity, a path, a loss, a change and a drill; the weakest path gives the grade")
    func text() throws {
        let lines = AuditReport(try survey(Self.shop)).text
        let note = [
            "NOTE  message-expiry  cache", "    exchange orders ─(*.eu)→ × queue cache",
            "    A message that waits longer than 90 seconds is dropped.",
            "    Change: Add a dead-letter exchange, unless old messages are worthless.",
            "    See it: warren drill run durability", "", "Queues", "    F  [eu]|*", "    B  cache", "    A  safe",
        ]
        #expect(lines.firstRange(of: note) != nil, "\(lines)")
        #expect(lines.last == "Grade F: 1 critical, 0 warnings, 1 note.")
    }

    private func report(pattern: String, queue: String) throws -> AuditReport {
        let json = """
            {"queues": [{"vhost": "/", "name": "\(queue)"}, {"vhost": "other", "name": "q"}],
             "policies": [{"vhost": "/", "name": "p", "pattern": "\(pattern)", "definition": {"max-length": 9}}]}
            """
        return AuditReport(try survey(json))
    }

    @Test("a policy with a lookbehind counts")
    func lookbehind() throws {
        #expect(try report(pattern: #"(?<!\\.dlq)$"#, queue: "jobs").grade == .c)
        #expect(try report(pattern: #"(?<!\\.dlq)$"#, queue: "jobs.dlq").grade == .a)
    }

    @Test(
        "where a policy is left out, neither the broker nor the queues of that vhost get a grade",
        arguments: [("(", "cannot be read"), ("^(a+)+$", "reached the limit")])
    func leftOut(pattern: String, cause: String) throws {
        let report = try report(pattern: pattern, queue: String(repeating: "a", count: 30) + "!")
        #expect(report.grade == nil && report.grades == [QueueID(vhost: "other", name: "q"): .a])
        #expect(
            report.remarks.count { $0.hasPrefix("The policy p was left out: the pattern '\(pattern)' \(cause)") } == 1)
        #expect(report.text.last == "No grade, because the audit is incomplete: 0 critical, 0 warnings, 0 notes.")
        if case .object(let fields) = report.json { #expect(fields["grade"] == .null) } else { Issue.record() }
    }

    @Test("a running broker gets no grade if a list could not be read, or a policy could not be matched")
    func liveGaps() {
        var whole = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3"))
        whole.queues = [QueueInfo(vhost: "/", name: String(repeating: "a", count: 30) + "!")]
        var refused = whole
        var limited = whole
        refused.gaps = ["Consumers were not checked."]
        limited.policies = [PolicyInfo(vhost: "/", name: "o", pattern: "^(a+)+$", definition: ["max-length": 9])]
        var operated = limited
        var exchanging = limited
        operated.policies[0].isOperator = true
        exchanging.queues = []
        exchanging.exchanges = [ExchangeInfo(vhost: "/", name: whole.queues[0].name)]

        let unknown = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .other("MQ"), version: "4.3"))
        #expect(AuditReport(whole).grade != nil)
        #expect([refused, limited, operated, exchanging, unknown].compactMap { AuditReport($0).grade }.isEmpty)
    }

    @Test("the limit of a queue that collects the broker's log, and the expiry of an MQTT session, are no findings")
    func brokersOwnQueues() throws {
        let json = """
            {"queues": [{"name": "log", "arguments": {"x-max-length": 9}}, {"name": "q", "arguments": {"x-max-length": 9}},
                        {"name": "mqtt-subscription-aqos1", "arguments": {"x-expires": 86400000}}],
             "bindings": [{"source": "amq.rabbitmq.log", "destination": "log", "destination_type": "queue",
                           "routing_key": "#"}]}
            """
        #expect(try found(json) == ["warning drop-head q"])
    }

    @Test("a name is no markup in Markdown and no link in SARIF")
    func escaping() throws {
        let report = AuditReport(try survey(Self.shop))
        #expect(report.markdown.contains { $0.hasPrefix(#"| critical | transient-queue | \[eu\]\|\* |"#) })
        let sarif = "\(report.sarif(version: "1", uri: "definitions.json"))"
        #expect(sarif.contains("level: error") && sarif.contains(#"text: queue \[eu\]|* in vhost /"#))
    }

    @Test(
        "an ignore file hides findings by rule, name and vhost",
        arguments: [
            ("# nothing\n", 0), ("transient-queue", 1), ("* c*h*", 1), ("*-expiry cache in /", 1),
            ("* in /\r\n", 2),
            ("* * in staging", 0), ("* cach", 0), ("* cache*e", 0),
        ])
    func ignoring(text: String, count: Int) throws {
        let report = AuditReport(try survey(Self.shop), ignoring: try IgnoreList(text))
        #expect(report.ignored == count && report.findings.count == 2 - count)
        #expect(
            report.remarks.contains("Line 1 of the ignore file matches no finding.")
                == (count == 0 && text.first != "#"))
    }

    @Test("an ignore file with an unknown rule is refused, with its line")
    func unknownRule() {
        #expect(throws: IgnoreList.Problem(description: "line 2: there is no rule 'ttl'; see --list-rules")) {
            try IgnoreList("\nttl cache")
        }
    }

    @Test("a quorum queue has a delivery limit by default since RabbitMQ 4, also by its vhost's default type")
    func defaultLimit() throws {
        func file(_ version: String) -> String {
            """
            {"rabbit_version": "\(version)", "queues": [{"name": "q", "vhost": "v"}],
             "vhosts": [{"name": "v", "metadata": {"default_queue_type": "quorum"}}]}
            """
        }
        #expect(try found(file("3.13.7")) == [])
        #expect(try found(file("4.0.5")) == ["warning delivery-limit q"])
    }

    @Test(
        "since RabbitMQ 4.3, a poison message arrives in a quorum dead-letter queue over its limit, and one look drops it",
        arguments: [("4.3.6", 20, true), ("4.3.6", 19, false), ("4.3.6", -1, false), ("4.2.5", 20, false)])
    func deadLetterOverLimit(version: String, sourceLimit: Int, isOverLimit: Bool) throws {
        let file = """
            {"rabbit_version": "\(version)", "queues": [
              {"name": "jobs", "arguments": {"x-queue-type": "quorum", "x-delivery-limit": \(sourceLimit),
                                             "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}},
              {"name": "dead", "arguments": {"x-queue-type": "quorum"}}]}
            """
        let finding = try #require(AuditReport(try survey(file)).findings.first { $0.rule == .deliveryLimit })
        #expect(finding.subject.id.name == "dead")
        #expect(finding.severity == (isOverLimit ? .warning : .note))
        #expect(finding.loss.contains("exceeded the delivery limit of jobs") == isOverLimit)
    }

    @Test("only the policy of the highest priority that fits the queue's type counts, beside the operator's")
    func policies() throws {
        let file = """
            {"queues": [{"name": "a"}, {"name": "b"}], "policies": [
              {"name": "low", "pattern": "", "definition": {"message-ttl": 5}},
              {"name": "high", "pattern": "a", "priority": 1, "definition": {"overflow": "reject-publish"}},
              {"name": "quorum", "pattern": "", "priority": 2, "definition": {"delivery-limit": 3}}],
             "parameters": [{"component": "operator_policy", "name": "o", "value":
              {"pattern": "", "apply-to": "queues", "definition": {"max-length": 9}}}]}
            """
        #expect(try found(file) == ["warning drop-head b", "note message-expiry b"])
    }

    @Test("dead letters without a key of their own keep the keys with which they came")
    func keptKeys() throws {
        func file(_ type: String, _ key: String) -> String {
            """
            {"exchanges": [{"name": "in", "type": "\(type)"}, {"name": "dlx", "type": "direct"}],
             "queues": [{"name": "q", "arguments": {"x-dead-letter-exchange": "dlx"}}, {"name": "dead"}],
             "bindings": [{"source": "in", "destination": "q", "destination_type": "queue", "routing_key": "\(key)"},
                          {"source": "dlx", "destination": "dead", "destination_type": "queue", "routing_key": "eu"}]}
            """
        }
        #expect(try found(file("direct", "eu")) == [])
        #expect(try found(file("direct", "us")) == ["warning dead-letter-unroutable q"])
        #expect(try found(file("topic", "*")) == [])
        #expect(try found(file("fanout", "us")) == [])
    }

    @Test(
        "what else is lost behind a dead-letter exchange",
        arguments: [
            (#""x-expires": 60000"#, ["warning dead-letter-target-unsafe q", "note queue-expiry dead"]),
            (
                #""x-queue-type": "quorum", "x-delivery-limit": 1, "x-dead-letter-exchange": """#,
                ["warning dead-letter-cycle dead"]
            ),
            (#""x-queue-type": "stream", "x-initial-cluster-size": 9223372036854775807"#, []),
        ])
    func behind(arguments: String, expected: [String]) throws {
        let file = """
            {"queues": [{"name": "q", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}},
                        {"name": "dead", "arguments": {\(arguments)}}]}
            """
        #expect(try found(file) == expected)
    }

    @Test("a delayed exchange routes by the type in its argument, and an exchange of an unknown type needs no binding")
    func plugins() throws {
        let file = """
            {"exchanges": [{"name": "x", "type": "x-delayed-message", "arguments": {"x-delayed-type": "direct"}},
                           {"name": "y", "type": "x-management"}],
             "queues": [{"name": "q", "arguments": {"x-dead-letter-exchange": "x", "x-dead-letter-routing-key": "b"}}],
             "bindings": [{"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "a"}]}
            """
        #expect(try found(file) == ["warning dead-letter-unroutable q"])
    }

    @Test("a file that binds queues and exchanges which it does not declare fails, with one finding for each of them")
    func brokenBindings() throws {
        func binding(_ source: String, _ destination: String, _ type: String = "queue", in vhost: String = "/")
            -> String
        {
            """
            {"vhost": "\(vhost)", "source": "\(source)", "destination": "\(destination)", "destination_type": "\(type)"}
            """
        }
        func file(_ bindings: String...) -> String {
            """
            {"queues": [{"name": "q"}], "exchanges": [{"name": "x", "type": "fanout"}],
             "bindings": [\((bindings + [binding("x", "q")]).joined(separator: ","))]}
            """
        }
        #expect(try found(file(binding("amq.topic", "q"), binding("amq.rabbitmq.trace", "x", "exchange"))).isEmpty)
        let broken = file(binding("x", "gone"), binding("amq.topic", "gone"), binding("typo", "q"))
        #expect(try found(broken) == ["critical broken-binding gone", "critical broken-binding typo"])
        #expect(AuditReport(try survey(broken)).grade == .f)
        #expect(try found(file(binding("x", "q", "exchange"))) == ["critical broken-binding q"])
        #expect(try found(file(binding("amq.topic", "q", in: "other"))) == ["critical broken-binding q"])
    }

    @Test(
        "neither node of a cluster of two may stop, and quorum queues are advised only with a third", arguments: 1...3)
    func twoNodes(count: Int) throws {
        var snapshot = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))
        snapshot.nodes = (1...count).map { NodeInfo(name: "rabbit@\($0)") }
        snapshot.queues = [QueueInfo(vhost: "/", name: "orders")]
        let findings = AuditReport(snapshot).findings
        #expect(findings.contains { $0.rule == .twoNodes && $0.severity == .warning } == (count == 2))
        #expect(findings.contains { $0.rule == .singleCopy && $0.remedy.hasPrefix("Add a third node") } == (count == 2))
    }

    @Test("polling with automatic acks is critical, but messages that a person may have removed are only a note")
    func pollingWithAutomaticAcks() throws {
        var snapshot = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"))
        var findings: [String] { AuditReport(snapshot).findings.map { "\($0.severity) \($0.subject.id.name)" } }
        snapshot.queues = ["orders", "cleaned", "acked"].map { QueueInfo(vhost: "/", name: $0) }
        snapshot.autoAckGets = [
            snapshot.queues[0].id: Measured(40, rate: 2), snapshot.queues[1].id: Measured(1, rate: 0),
        ]
        #expect(findings == ["note cleaned", "note orders"])
        let channel = #"{"name": "c", "vhost": "/", "message_stats": {"get_no_ack": 40}}"#
        snapshot.channels = [try JSONDecoder().decode(ChannelInfo.self, from: Data(channel.utf8))]
        #expect(findings == ["critical orders", "note cleaned"])
        // A client that polls rarely is found too, if no other queue can be its source.
        snapshot.autoAckGets[snapshot.queues[0].id] = nil
        #expect(findings == ["critical cleaned"])
    }

    @Test("an exchange that only a shovel reads is not unbound")
    func shovel() throws {
        let file = """
            {"exchanges": [{"name": "out", "type": "topic"}],
             "parameters": [{"component": "shovel", "name": "s", "value": {"src-exchange": "out"}}]}
            """
        #expect(try found(file) == [])
    }

    @Test(
        "topic keys match as in AMQP",
        arguments: [
            ("#", "", true), ("*", "", false), ("", "", true), ("a.#", "a", true), ("a.*", "a", false),
            ("#.b.#", "a.b", true), ("#.#.c", "a.b.c", true), ("a.#.c", "a.c.d", false), ("*.*", "a.", true),
            ("a.b", "a.*", false),
        ])
    func topics(pattern: String, key: String, matches: Bool) throws {
        let file = """
            {"exchanges": [{"name": "x", "type": "topic"}],
             "bindings": [{"source": "x", "destination": "q", "destination_type": "queue", "routing_key": "\(pattern)"}]}
            """
        let auditor = Auditor(try survey(file))
        #expect(auditor.reachableQueues(from: ObjectID(vhost: "/", name: "x"), key: key) == (matches ? ["q"] : []))
    }

    @Test("ten times the queues and bindings take about ten times as long, also behind one dead-letter exchange", .long)
    func scales() {
        func time(_ count: Int) -> Duration {
            var survey = BrokerSnapshot(source: "", broker: EndpointCapabilities(product: .rabbitMQ, version: "4.3"))
            survey.exchanges = [ExchangeInfo(vhost: "/", name: "x")]
            survey.exchanges[0].type = "topic"
            for number in 0..<count {
                var queue = QueueInfo(vhost: "/", name: "q\(number)")
                queue.arguments = ["x-dead-letter-exchange": "x", "x-message-ttl": 5]
                survey.queues.append(queue)
                survey.bindings += ["#", "a.\(number)", "*.\(number)", "b.\(number)", "\(number).#"].map {
                    BindingInfo(vhost: "/", source: "x", destination: queue.name, routingKey: $0)
                }
            }
            return (0..<3).map { _ in processorTime { #expect(AuditReport(survey).grades.count == count) } }
                .min() ?? .zero
        }
        #expect(time(2000) < time(200) * 50)
    }
}
