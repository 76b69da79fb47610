/// What a queue does with a message, from its arguments, its policies and its broker's traits. The audit, the diagnosis
/// and the dialogs all ask this type.
///
/// A setting is named as in a policy: `max-length` stands for the argument `x-max-length` too.
///
/// ```swift
/// let rules = QueueRules(queue, on: broker.traits)
/// if rules.dropsHead, rules.deadLetterExchange == nil { print("beyond its limit, messages are lost") }
/// ```
package struct QueueRules: Hashable, Sendable {
    /// Where a setting comes from.
    package enum Source: Hashable, Sendable { case argument, policy }

    /// The delivery limit of a quorum queue that sets none (RabbitMQ 4, "Quorum Queues": poison message handling).
    package static let defaultDeliveryLimit = 20
    /// A delivery limit so high that it means "no limit" on every release, which -1 does not.
    package static let unreachableDeliveryLimit = 1_000_000_000

    /// The settings for which the smaller value wins.
    private static let limits: Set<String> = [
        "max-length", "max-length-bytes", "message-ttl", "expires", "delivery-limit",
    ]

    /// The type that the queue really has, which may not be the one that it was declared with.
    package let type: QueueType
    private let broker: BrokerTraits
    /// The delivery limit in the queue's statistics; negative for none.
    private var reportedDeliveryLimit: Int?
    private let arguments: [String: JSONValue]
    private let policy: [String: JSONValue]
    /// If this is false, all limits and dead-letter settings are reported as nil without a lookup. It is false for a
    /// stream, whose limits remove whole segments instead of messages. To save time, it is also false for a queue
    /// without any settings.
    private let hasQueueSettings: Bool

    /// The rules of a queue, with the settings of its policies as the broker reports them.
    package init(_ queue: QueueInfo, on broker: BrokerTraits) {
        self.init(
            type: queue.type, arguments: queue.arguments, policy: queue.effectivePolicyDefinition ?? [:], on: broker)
        reportedDeliveryLimit = queue.deliveryLimit
    }

    /// Creates the rules of a queue. `policy` must have the merged settings of its policy and its operator policy.
    package init(type: QueueType?, arguments: [String: JSONValue], policy: [String: JSONValue], on broker: BrokerTraits)
    {
        let isQuorumInNameOnly = type == .quorum && !broker.has(.quorumQueues)
        self.type = isQuorumInNameOnly ? .classic : type ?? .classic
        self.broker = broker
        self.arguments = arguments
        self.policy = policy
        let hasNoSettings = policy.isEmpty && arguments.keys.allSatisfy { $0 == "x-queue-type" }
        hasQueueSettings = type != "stream" && !hasNoSettings
    }

    /// Where the effective value of a setting comes from; nil if the queue does not have the setting.
    ///
    /// If both an argument and a policy have the setting, the argument normally wins. For a limit, the smaller value
    /// wins, and a negative value means no limit.
    package func source(of setting: String) -> Source? {
        let argumentName = "x-" + setting
        guard let policyValue = policy[setting] else { return arguments[argumentName] == nil ? nil : .argument }
        guard let argumentValue = arguments[argumentName] else { return .policy }
        if type == .stream, broker.has(.policyOverridesRetention) { return .policy }
        // In a queue, only these settings of a policy can win over a stricter argument (RabbitMQ, `rabbit_quorum_queue`).
        if setting == "expires", type == .quorum, broker.has(.policyOverridesExpiry) { return .policy }
        if setting == "overflow", type == .quorum || broker.has(.policyOverridesOverflow) { return .policy }
        guard Self.limits.contains(setting) else { return .argument }
        if setting == "delivery-limit", broker.has(.negativeLimitIsZero) {
            // A negative value is simply the smaller one there.
            return (argumentValue.integerValue ?? .max) <= (policyValue.integerValue ?? .max) ? .argument : .policy
        }
        guard let policyLimit = policyValue.integerValue, policyLimit >= 0 else { return .argument }
        guard let argumentLimit = argumentValue.integerValue, argumentLimit >= 0 else { return .policy }
        return argumentLimit <= policyLimit ? .argument : .policy
    }

    /// The effective value of a setting.
    package subscript(setting: String) -> JSONValue? {
        guard let origin = source(of: setting) else { return nil }
        return origin == .policy ? policy[setting] : arguments["x-" + setting]
    }

    /// The maximum number of ready messages.
    package var maxLength: Int? { limit("max-length") }
    /// The maximum total size of the ready messages, in bytes.
    package var maxBytes: Int? { limit("max-length-bytes") }
    /// How long a message may wait, milliseconds.
    package var messageTTL: Int? { limit("message-ttl") }
    /// How long the queue may be unused, milliseconds.
    package var expires: Int? { limit("expires") }
    /// The overflow behaviour; nil unless an argument or a policy sets it.
    package var overflow: String? { text("overflow") }
    /// The name of the dead-letter exchange, which is empty for the default exchange.
    package var deadLetterExchange: String? { text("dead-letter-exchange") }
    /// The routing key of dead letters; nil if they keep their own.
    package var deadLetterKey: String? { text("dead-letter-routing-key") }

    /// How often a message may be put back before it is dropped or dead-lettered; nil for no limit.
    package var deliveryLimit: Int? { deliveryLimit(withMembers: []) }

    /// The strictest ``deliveryLimit`` that may apply during an upgrade, while the queue's members have these traits.
    package func deliveryLimit(withMembers members: [BrokerTraits]) -> Int? {
        guard supportsDeliveryLimit else { return nil }
        func mayHave(_ trait: BrokerTrait) -> Bool { broker.has(trait) || members.contains { $0.has(trait) } }
        if hasNegativeDeliveryLimit, mayHave(.negativeLimitIsZero) { return 0 }
        // Assume the default only if the statistics do not report the effective limit.
        let assumesDefault = reportedDeliveryLimit == nil && mayHave(.defaultDeliveryLimit)
        let defaultLimit: Int? = assumesDefault ? Self.defaultDeliveryLimit : nil
        let limits = [self["delivery-limit"]?.integerValue ?? defaultLimit, reportedDeliveryLimit].compactMap { $0 }
        return limits.filter { (0..<Self.unreachableDeliveryLimit).contains($0) }.min()
    }

    /// Whether the delivery limit is set to a value such as -1, which is meant as "no limit".
    package var hasNegativeDeliveryLimit: Bool { (self["delivery-limit"]?.integerValue ?? 0) < 0 }

    private var supportsDeliveryLimit: Bool { type == .classic ? broker.has(.classicDeliveryLimit) : type == .quorum }

    /// Whether the queue has a limit on the number or the total size of its messages.
    package var limitsLength: Bool { maxLength != nil || maxBytes != nil }
    /// Whether the full queue rejects new messages. A quorum queue treats `reject-publish-dlx` as `drop-head`.
    package var refusesWhenFull: Bool {
        switch overflow {
        case "reject-publish": true
        case "reject-publish-dlx": type != .quorum && broker.has(.rejectPublishDLX)
        default: false
        }
    }
    /// Whether a new message pushes the oldest one out of the full queue.
    package var dropsHead: Bool { limitsLength && !refusesWhenFull }
    /// Whether the queue is set to at-least-once dead-lettering, which keeps dead letters until their target queues
    /// confirm them.
    package var wantsAtLeastOnce: Bool { type == .quorum && text("dead-letter-strategy") == "at-least-once" }

    /// Whether at-least-once dead-lettering is in force, which also requires `reject-publish` and an exchange.
    package var keepsDeadLetters: Bool { wantsAtLeastOnce && refusesWhenFull && deadLetterExchange != nil }

    /// The value of a numeric setting; nil if it is missing or negative, which means no limit.
    private func limit(_ setting: String) -> Int? {
        guard hasQueueSettings, let value = self[setting]?.integerValue, value >= 0 else { return nil }
        return value
    }

    /// The value of a text setting; nil if it is missing, or if the queue is a stream.
    private func text(_ setting: String) -> String? { hasQueueSettings ? self[setting]?.stringValue : nil }
}
