import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenAudit

private func decoded<Value: Decodable>(_ json: String) throws -> Value {
    try JSONDecoder().decode(Value.self, from: Data(json.utf8))
}

private func survey(_ versions: [String], queues: String = "[]", policies: [PolicyInfo] = []) throws -> BrokerSnapshot {
    var survey = BrokerSnapshot(
        source: "http://mq:15672",
        broker: EndpointCapabilities(product: .rabbitMQ, version: versions[0], hasPolicies: true))
    survey.nodes = versions.enumerated().map { place, version in
        var node = NodeInfo(name: "rabbit@\(place)")
        node.version = version
        return node
    }
    survey.queues = try decoded(queues)
    survey.policies = policies
    return survey
}

private func checklist(_ survey: BrokerSnapshot, to goal: String, flags: String = "[]") throws -> UpgradeChecklist {
    var snapshot = try UpgradeSnapshot(survey)
    snapshot.flags = try decoded(flags)
    return try UpgradeChecklist(snapshot, goal: try #require(Version(goal)))
}

extension UpgradeChecklist {
    fileprivate var found: [String] {
        items.map { "\($0.rule.rawValue) \($0.id.name)\($0.fix == nil ? "" : " (fix)")" }
    }
}

@Suite("the upgrade checklist")
struct UpgradeTests {
    private let cluster = ["3.13.7", "3.13.7", "3.13.7"]

    @Test(
        "the steps are the fewest that RabbitMQ supports",
        arguments: [
            ("3.10.8", "4.3", "3.11 3.12 3.13 4.2 4.3"), ("3.13.7", "4.1", "4.1"), ("4.0.5", "4.3", "4.2 4.3"),
            ("4.3.6", "4.3", ""), ("4.2.5", "4.4", "4.4"), ("3.13.7", "4.4", "4.2 4.4"),
        ])
    func steps(from: String, to: String, steps: String) throws {
        #expect(try checklist(survey([from]), to: to).steps.map(\.description).joined(separator: " ") == steps)
    }

    @Test("a downgrade, and a release that is older than the table, are refused", arguments: ["4.3.6", "3.8.2"])
    func noPath(from: String) { #expect(throws: EndpointError.self) { try checklist(survey([from]), to: "4.2") } }

    @Test("what will block a later step is named with that step", arguments: ["4.3", "4.4"])
    func laterSteps(goal: String) throws {
        let broker = try survey(cluster, queues: #"[{"vhost":"/","name":"replies","durable":false}]"#)
        let list = try checklist(broker, to: goal)
        #expect(list.items.map(\.words) == ["queue replies in vhost / (before \(goal))"])
        #expect(list.verdict == "no blocker found for 4.2; 1 to fix before \(goal)")
        #expect(try checklist(broker, to: "4.2").verdict == "no blocker found")
    }

    @Test("a deprecated feature that the broker finds in use is listed, unless its uses already are")
    func deprecatedFeatures() throws {
        var snapshot = try UpgradeSnapshot(
            survey(["4.3.6"], queues: #"[{"vhost":"/","name":"replies","durable":false}]"#))
        snapshot.deprecatedFeatures = try decoded(#"[{"name":"transient_nonexcl_queues"},{"name":"amqp_address_v1"}]"#)
        let list = try UpgradeChecklist(snapshot, goal: Version(4, 4))
        #expect(list.found == ["transient-queue replies", "deprecated-feature amqp_address_v1"])
    }

    private func withExchange(_ type: String, feeding queue: String, on versions: [String]) throws -> BrokerSnapshot {
        var broker = try survey(
            versions, queues: #"[{"vhost":"/","name":"\#(queue)","durable":true,"node":"rabbit@0"}]"#)
        broker.exchanges = try decoded(#"[{"vhost":"/","name":"orders","type":"\#(type)","durable":true}]"#)
        var binding = BindingInfo(vhost: "/", source: "orders", destination: queue)
        if type == "x-jms-topic" { binding.arguments = ["rjms_erlang_selector": "true."] }
        broker.bindings = [binding]
        return broker
    }

    /// Measured on RabbitMQ 4.3.6: docs/findings/jms-selector-lost-on-restart.sh.
    @Test("a selector of a JMS topic exchange is a finding with Khepri, and comes before the advice to enable that")
    func selectors() throws {
        func severity(on version: String) throws -> Severity? {
            let report = AuditReport(try withExchange("x-jms-topic", feeding: "eu", on: [version]))
            return report.findings.first { $0.rule == .selectorLost }?.severity
        }
        #expect(try ["3.13.7", "4.2.5", "4.3.6"].map(severity) == [nil, .warning, .critical])
        let flags = #"[{"name":"khepri_db","state":"disabled","stability":"stable"}]"#
        let list = try checklist(withExchange("x-jms-topic", feeding: "eu", on: ["4.1.3"]), to: "4.2", flags: flags)
        #expect(list.found == ["jms-selector orders", "stable-flag khepri_db (fix)"])
    }

    @Test(
        "a single copy is to be converted only if a conversion would accept it",
        arguments: [
            ("direct", "mail", "warren messages convert"),
            ("topic", "mqtt-subscription-7qos1", "mqtt.durable_queue_type"),
            ("x-modulus-hash", "sharding: orders - rabbit@0 - 0", "Shards are always classic"),
            ("x-consistent-hash", "mail", "Move its clients to a new quorum queue"),
        ])
    func singleCopy(exchangeType: String, queue: String, advice: String) throws {
        let report = AuditReport(try withExchange(exchangeType, feeding: queue, on: cluster))
        #expect(report.findings.first { $0.rule == .singleCopy }?.remedy.contains(advice) == true)
    }

    // Seen with RabbitMQ 4.2.5: a node does not join while any policy has ha-mode.
    @Test(
        "a policy with ha-mode is a blocker even if it matches nothing, and its key waits for the conversion of its queues"
    )
    func mirroring() throws {
        let policies = [
            PolicyInfo(vhost: "/", name: "ha", pattern: "^jobs", definition: ["ha-mode": "all"]),
            PolicyInfo(vhost: "/", name: "old", pattern: "^it's$", definition: ["ha-mode": "all", "max-length": 5]),
        ]
        let queues =
            #"[{"vhost":"/","name":"jobs","policy":"ha"},{"vhost":"/","name":"jobs.tmp","policy":"ha","auto_delete":true,"durable":false}]"#
        let list = try checklist(survey(cluster, queues: queues, policies: policies), to: "4.2")
        #expect(list.found == ["mirrored-queue jobs (fix)", "mirroring-policy ha", "mirroring-policy old (fix)"])
        #expect(
            list.items[2].command(at: "")
                == #"rabbitmqctl set_policy --vhost / --priority 0 --apply-to all -- old '^it'\''s$' '{"max-length":5}'"#
        )
        #expect(try checklist(survey(["3.13.7"], queues: queues, policies: policies), to: "4.2").severity == .note)
        let earlier = try checklist(survey(["3.12.14"], queues: queues, policies: policies), to: "4.2")
        #expect(Set(earlier.items.map(\.laterStep)) == [Version(4, 2)])
    }

    @Test("an unfinished conversion comes first, and no policy of its vhost may lose ha-mode until it is over")
    func unfinishedConversion() throws {
        func list(_ more: String, on nodes: [String]? = nil) throws -> UpgradeChecklist {
            let temporary =
                #"{"vhost":"/","name":"warren.convert.jobs","type":"quorum","arguments":{"x-delivery-limit":9}}"#
            let policies = ["/", "other"].map {
                PolicyInfo(vhost: $0, name: "ha", pattern: ".*", definition: ["ha-mode": "all", "message-ttl": 5])
            }
            return try checklist(
                survey(nodes ?? cluster, queues: "[\(temporary)\(more)]", policies: policies), to: "4.2")
        }
        let policies = ["mirroring-policy ha", "mirroring-policy ha (fix)"]
        #expect(try list("").found == ["unfinished-conversion jobs (fix)"] + policies)
        for nodes in [cluster, ["3.13.7"]] {
            let held = try list("", on: nodes)
            let remedy = "First finish the conversion of jobs."
            #expect(held.items[1].remedy == remedy && held.text.contains { $0.hasSuffix(remedy) })
        }
        #expect(try list(#",{"vhost":"/","name":"jobs","policy":"ha"}"#).found == list("").found)
        let lock = #",{"vhost":"/","name":"warren.converting.jobs","exclusive":true}"#
        #expect(try list(lock).found == ["unfinished-conversion jobs"] + policies)
        #expect(try list(lock).items[0].remedy == "Wait until its conversion has finished.")
    }

    @Test("a policy that will still not apply to quorum queues says why, and one with an unreadable pattern has no key")
    func remainingKeys() throws {
        let policies = [
            PolicyInfo(vhost: "/", name: "a", pattern: "a", definition: ["ha-mode": "all", "queue-mode": "lazy"]),
            PolicyInfo(
                vhost: "/", name: "b", pattern: "b", appliesTo: "classic_queues",
                definition: ["ha-mode": "all", "max-length": 5]),
            PolicyInfo(vhost: "/", name: "c", pattern: "c", definition: ["ha-mode": "all", "max-length": 5]),
            PolicyInfo(vhost: "/", name: "d", pattern: "(", definition: ["ha-mode": "all"]),
        ]
        let items = try checklist(survey(cluster, policies: policies), to: "4.2").items
        let still = "it will still not apply to quorum queues, because of "
        #expect(items.prefix(3).map(\.detail) == [still + "queue-mode", still + "apply-to classic_queues", ""])
        #expect(items.map { $0.fix != nil } == [true, true, true, false])
    }

    @Test("a dead-letter exchange that is missing or leads to no queue does not make the new delivery limit look safe")
    func deadEnd() throws {
        let queues = ["bound", "missing", "unbound"].map {
            #"{"vhost":"/","name":"\#($0)","type":"quorum","arguments":{"x-dead-letter-exchange":"\#($0)"}}"#
        }
        var broker = try survey(cluster, queues: #"[\#(queues.joined(separator: ",")),{"vhost":"/","name":"dead"}]"#)
        broker.exchanges = try ["bound", "unbound"].map {
            try decoded(#"{"vhost":"/","name":"\#($0)","type":"fanout"}"#)
        }
        broker.bindings = [BindingInfo(vhost: "/", source: "bound", destination: "dead", routingKey: "")]
        let list = try checklist(broker, to: "4.2")
        #expect(list.found == ["delivery-limit bound", "delivery-limit missing (fix)", "delivery-limit unbound (fix)"])
        #expect(
            list.items.map(\.ownRemedy) == [
                nil,
                "Rejected messages are dropped: the exchange missing does not exist. Declare the exchange and bind a queue to it.",
                "Rejected messages are dropped: unbound has no binding to a queue. Bind a queue to unbound.",
            ])
    }

    @Test("a file is checked only if it names its release")
    func file() throws {
        func list(_ fields: String) throws -> UpgradeChecklist {
            let json = #"{\#(fields) "queues": [{"name": "q", "durable": false}]}"#
            return try checklist(BrokerSnapshot(try decoded(json), file: "definitions.json"), to: "4.3")
        }
        let refusal = #expect(throws: EndpointError.self) { try list("") }
        #expect(refusal?.reason.contains("rabbit_version") == true)
        #expect(try list(#""rabbit_version": "4.2.5","#).found == ["transient-queue q"])
        #expect(
            try list(#""rabbit_version": "4.3.6","#).path == "The file is from 4.3, so there is no upgrade to check.")
    }

    @Test("a file with only a vhost and a mirroring policy gets the checklist", arguments: [true, false])
    func fileWithOnlyPolicy(namesRelease: Bool) throws {
        let json = """
            {\(namesRelease ? #""rabbit_version": "3.13.7","# : "") "vhosts": [{"name": "/"}],
             "policies": [{"vhost": "/", "name": "ha", "pattern": "", "definition": {"ha-mode": "all"}}]}
            """
        let list = try checklist(BrokerSnapshot(try decoded(json), file: "definitions.json"), to: "4.3")
        #expect(list.found == ["\(UpgradeRule.mirroringPolicy.rawValue) ha"])
        #expect(list.gaps.contains { $0.contains("does not name its release") } != namesRelease)
    }

    @Test("an experimental flag is never offered, and an enabled khepri_db on 3.13 is a blocker")
    func flags() throws {
        func found(_ versions: [String], to goal: String, khepri: String, stability: String = "experimental") throws
            -> [String]
        {
            try checklist(
                survey(versions), to: goal,
                flags: """
                    [{"name":"khepri_db","state":"\(khepri)","stability":"\(stability)"},
                     {"name":"detailed_queues_endpoint","state":"disabled","stability":"stable"}]
                    """
            ).found
        }
        let stable = "stable-flag detailed_queues_endpoint (fix)"
        #expect(try found(cluster, to: "4.2", khepri: "disabled") == [stable])
        #expect(try found(cluster, to: "4.2", khepri: "enabled") == ["experimental-khepri khepri_db", stable])
        #expect(try found(["4.0.5"], to: "4.2", khepri: "enabled") == [stable])
        #expect(
            try found(["4.2.5"], to: "4.3", khepri: "disabled", stability: "stable").last
                == "required-flag khepri_db (fix)")
        #expect(try found(["4.2.5", "3.13.7"], to: "4.2", khepri: "disabled").isEmpty)
    }

    @Test("a node that is down makes the verdict unknown")
    func gap() throws {
        var broker = try survey(cluster)
        #expect(try checklist(broker, to: "4.2").verdict == "no blocker found")
        broker.nodes[2].running = false
        #expect(try checklist(broker, to: "4.2").verdict == "unknown: the check is incomplete")
    }

    @Test("transient queues block 4.3 and no earlier release, unless they are exclusive")
    func transient() throws {
        let queues =
            #"[{"vhost":"/","name":"a","durable":false},{"vhost":"/","name":"b","durable":false,"exclusive":true}]"#
        #expect(try checklist(survey(["4.2.5"], queues: queues), to: "4.3").found == ["transient-queue a"])
        #expect(try checklist(survey(cluster, queues: queues), to: "4.2").items.isEmpty)
    }

    // Seen with RabbitMQ 4.3.6, which refuses such a binding with 406; 4.2.5 accepts it.
    @Test("a topic exchange that is bound with three # is named before 4.3")
    func wildcards() throws {
        var broker = try survey(["4.2.5"])
        for (name, type, key) in [("a", "topic", "#.eu.#.paid.#"), ("b", "topic", "#.eu.#"), ("c", "direct", "#.#.#")] {
            broker.exchanges.append(try decoded(#"{"vhost":"/","name":"\#(name)","type":"\#(type)"}"#))
            broker.bindings.append(BindingInfo(vhost: "/", source: name, destination: "q", routingKey: key))
        }
        #expect(try checklist(broker, to: "4.3").found == ["topic-wildcards a"])
    }

    @Test("on 4.3 the audit names a retry that cannot happen, and the priority of what a full quorum queue drops")
    func settingsAgainstEachOther() throws {
        func loss(_ rule: Rule, _ arguments: String, on version: String = "4.3.6") throws -> String? {
            let queues = #"[{"vhost":"/","name":"q","type":"quorum","arguments":{\#(arguments)}}]"#
            return AuditReport(try survey([version], queues: queues)).findings.first { $0.rule == rule }?.loss
        }
        let retries = #""x-delayed-retry-type":"all","x-delayed-retry-min":30000,"x-message-ttl":"#
        #expect(try loss(.retryOutlivesMessage, retries + "10000")?.hasPrefix("No retry can happen") == true)
        #expect(try loss(.retryOutlivesMessage, retries + "90000") == nil)
        #expect(try loss(.dropHead, #""x-max-length":3"#)?.contains("the most urgent") == true)
        #expect(try loss(.dropHead, #""x-max-length":3"#, on: "4.2.5")?.contains("the most urgent") == false)
    }

    @Test("where a losing policy sets a dead-letter exchange, the audit and the checklist name the conflict")
    func conflict() throws {
        let policies = [
            PolicyInfo(vhost: "/", name: "dlx", pattern: ".*", definition: ["dead-letter-exchange": "dead"]),
            PolicyInfo(vhost: "/", name: "ttl", pattern: "^q$", priority: 1, definition: ["message-ttl": 1_000]),
        ]
        let broker = try survey(
            cluster, queues: #"[{"vhost":"/","name":"q","type":"quorum","policy":"ttl"}]"#, policies: policies)
        let conflict =
            "The policy dlx sets a dead-letter exchange, but only one policy applies to a queue, and ttl wins."
        #expect(AuditReport(broker).findings.first { $0.rule == .messageExpiry }?.remedy.hasPrefix(conflict) == true)
        #expect(try checklist(broker, to: "4.2").items.first?.remedy.hasPrefix(conflict) == true)
    }
}
