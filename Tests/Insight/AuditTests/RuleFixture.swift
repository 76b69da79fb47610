import WarrenAudit
import WarrenDrillModel
import WarrenManagementModel

/// For one rule, a topology with the weakness and its twin without.
struct RuleFixture: Sendable {
    let rule: Rule
    /// Tells several fixtures of one rule apart.
    var variant = ""
    /// The rules that find something in both, such as `single-copy` in every classic queue.
    var besides: Set<Rule> = []
    /// The notes that state the price of its fix.
    var afterFix: Set<Rule> = []
    /// Whether a key closes the path, on a broker.
    var hasFix: @Sendable (EndpointCapabilities) -> Bool = { _ in false }
    let plant: @Sendable (TestVhost, _ isWeak: Bool) async throws -> Void

    var needsMirrors: Bool { rule.drill == .mirrored }

    private static let always: @Sendable (EndpointCapabilities) -> Bool = { _ in true }
    private static let growing: @Sendable (EndpointCapabilities) -> Bool = { $0.has(.memberChanges) }

    static let all = publishing + queues + deadLetters + nodes

    private static let publishing = [
        RuleFixture(rule: .noConfirms) { plot, isWeak in
            try await plot.quorum("q")
            try await plot.publish(confirms: !isWeak)
        },
        RuleFixture(rule: .unroutableDropped) { plot, isWeak in
            try await plot.quorum("q")
            try await plot.publish(key: isWeak ? "typo" : "q", mandatory: false)
        },
        RuleFixture(rule: .unroutableReturned) { plot, isWeak in
            try await plot.quorum("q")
            try await plot.publish(key: isWeak ? "typo" : "q")
        },
        RuleFixture(rule: .publishesRefused) { plot, isWeak in
            try await plot.quorum("q", ["x-max-length": isWeak ? 1 : 100, "x-overflow": "reject-publish"])
            try await plot.publish()
        },
        RuleFixture(rule: .unboundExchange, hasFix: always) { plot, isWeak in
            try await plot.exchange("x", to: isWeak ? nil : "q")
        },
        RuleFixture(rule: .brokenAlternate, hasFix: always) { plot, isWeak in
            try await plot.exchange(
                "x", ExchangeSettings(type: "direct", arguments: ["alternate-exchange": "rest"]), to: "q")
            if !isWeak { try await plot.exchange("rest", ExchangeSettings(type: "fanout"), to: "rest") }
        },
        RuleFixture(rule: .transientExchange) { plot, isWeak in
            try await plot.exchange("x", ExchangeSettings(type: "direct", durable: !isWeak), to: "q")
        },
        RuleFixture(rule: .autoAck) { plot, isWeak in
            try await plot.quorum("q")
            try await plot.consume(acks: !isWeak, prefetch: 10)
        },
        RuleFixture(rule: .autoAck, variant: "polling") { plot, isWeak in
            try await plot.quorum("q")
            try await plot.publish()
            try await plot.poll(acks: !isWeak)
        },
        RuleFixture(rule: .noPrefetch) { plot, isWeak in
            try await plot.quorum("q")
            try await plot.consume(acks: true, prefetch: isWeak ? 0 : 10)
        },
    ]

    private static let queues = [
        RuleFixture(rule: .transientQueue) { plot, isWeak in
            if isWeak { try await plot.declare("q", QueueSettings(durable: false)) } else { try await plot.quorum("q") }
        },
        RuleFixture(rule: .transientMessages, besides: [.singleCopy]) { plot, isWeak in
            try await plot.declare("q")
            try await plot.publish()
            try await plot.publish(isPersistent: !isWeak)
        },
        RuleFixture(rule: .autoDeleteQueue) { plot, isWeak in
            if isWeak {
                try await plot.declare("q", QueueSettings(autoDelete: true))
            } else {
                try await plot.quorum("q")
            }
        },
        RuleFixture(rule: .readingPolicy) { plot, isWeak in
            try await plot.quorum("q")
            let name = isWeak ? "warren.reading.1f" : "unlimited"
            try await plot.policy(["delivery-limit": 1_000_000_000], named: name)
        },
        RuleFixture(rule: .driftedPolicy) { plot, isWeak in
            try await plot.quorum("q")
            let copied: [String: JSONValue] = ["overflow": "reject-publish", "max-length-bytes": 1_000_000]
            try await plot.policy(isWeak ? copied.merging(["max-length-bytes": 2_000_000]) { $1 } : copied)
            let definition = copied.merging(["max-length": 500]) { $1 }
            try await plot.endpoint.setPolicy(
                PolicyInfo(
                    vhost: plot.vhost, name: "q", pattern: "^q$(?#copy except max-length)", appliesTo: "queues",
                    priority: 1, definition: definition))
        },
        RuleFixture(rule: .queueExpiry) { plot, isWeak in
            try await plot.quorum("q", isWeak ? ["x-expires": 3_600_000] : [:])
        },
        RuleFixture(rule: .dropHead, afterFix: [.deadLetterUnsafe, .deadLetterAtMostOnce], hasFix: always) {
            plot, isWeak in
            try await plot.quorum("q", isWeak ? [:] : ["x-overflow": "reject-publish"])
            try await plot.policy(["max-length": 100])
        },
        RuleFixture(rule: .messageExpiry, hasFix: always) { plot, isWeak in
            try await plot.lossy(["x-message-ttl": 60_000], isWeak)
        },
        RuleFixture(rule: .deliveryLimit, hasFix: always) { plot, isWeak in
            try await plot.lossy(["x-delivery-limit": 5], isWeak)
        },
    ]

    private static let deadLetters = [
        RuleFixture(rule: .deadLetterMissing, hasFix: always) { plot, isWeak in
            try await plot.deadLettering("q", to: "dead")
            if !isWeak { try await plot.exchange("dead", to: "dead", key: "q") }
        },
        RuleFixture(rule: .deadLetterUnroutable, hasFix: always) { plot, isWeak in
            try await plot.exchange(
                "dead", ExchangeSettings(type: "topic"), to: "dead", key: isWeak ? "eu.*" : "*.orders")
            // The fix adds a third quorum queue, and three leaders on one node would be a finding too.
            try await plot.deadLettering("q", to: "dead", ["x-dead-letter-routing-key": "us.orders"], on: 1)
        },
        RuleFixture(rule: .deadLetterCycle) { plot, isWeak in
            // The twin is the usual retry loop: the work queue has no TTL.
            let expiring: [String: JSONValue] = isWeak ? ["x-message-ttl": 60_000] : [:]
            try await plot.deadLettering("q", to: "", expiring.merging(["x-dead-letter-routing-key": "wait"]) { $1 })
            try await plot.deadLettering("wait", to: "", ["x-dead-letter-routing-key": "q", "x-message-ttl": 5000])
        },
        RuleFixture(rule: .deadLetterUnsafe, besides: [.singleCopy]) { plot, isWeak in
            try await plot.declare("classic")
            try await plot.quorum("quorum")
            try await plot.deadLettering("q", to: "", ["x-dead-letter-routing-key": isWeak ? "classic" : "quorum"])
        },
        RuleFixture(rule: .deadLetterAtMostOnce, hasFix: always) { plot, isWeak in
            try await plot.exchange("dead", to: "dead", key: "q")
            try await plot.deadLettering("q", to: "dead", isWeak ? ["x-overflow": "drop-head"] : [:])
        },
    ]

    private static let nodes = [
        // The test crashes the third node for this rule.
        RuleFixture(rule: .queueDown, besides: [.singleCopy]) { plot, isWeak in
            try await plot.declare("other")
            try await plot.declare("q", on: isWeak ? 2 : 0)
        },
        RuleFixture(rule: .singleCopy) { plot, isWeak in
            if isWeak { try await plot.declare("q") } else { try await plot.quorum("q") }
        },
        RuleFixture(rule: .oneMember, hasFix: growing) { plot, isWeak in
            try await plot.quorum("q", ["x-quorum-initial-group-size": isWeak ? 1 : 3])
        },
        RuleFixture(rule: .majorityAtRisk, hasFix: growing) { plot, isWeak in
            try await plot.quorum("q", ["x-quorum-initial-group-size": isWeak ? 2 : 3])
        },
        RuleFixture(rule: .leadersOnOneNode, hasFix: always) { plot, isWeak in
            for number in 0..<3 { try await plot.quorum("q\(number)", on: isWeak ? 0 : number) }
        },
        RuleFixture(rule: .mirrorOutOfSync, besides: [.mirroredQueue], hasFix: always) { plot, isWeak in
            try await plot.declare("q")
            if isWeak { try await plot.publish() }
            try await plot.policy(["ha-mode": "all", "ha-promote-on-failure": "when-synced"])
        },
        RuleFixture(rule: .mirrorManualSync, besides: [.mirroredQueue], hasFix: always) { plot, isWeak in
            try await plot.policy([
                "ha-mode": "all", "ha-promote-on-failure": "always", "ha-sync-mode": isWeak ? "manual" : "automatic",
            ])
            try await plot.declare("q")
        },
        RuleFixture(rule: .mirroredQueue) { plot, isWeak in
            try await plot.policy(["ha-mode": "all", "ha-sync-mode": "automatic"])
            if isWeak { try await plot.declare("q") } else { try await plot.quorum("q") }
        },
    ]
}

extension TestVhost {
    /// The queue `q` with a limit; unless it is weak, with a dead-letter queue.
    fileprivate func lossy(_ limit: [String: JSONValue], _ isWeak: Bool) async throws {
        guard !isWeak else { return try await quorum("q", limit) }
        try await exchange("dead", to: "dead", key: "q")
        try await deadLettering("q", to: "dead", limit)
    }
}
