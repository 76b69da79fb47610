/// The settings that hold for a queue, from its arguments and its policies together (RabbitMQ, "Policies").
///
/// A setting is named as in a policy: `max-length` stands for the argument `x-max-length` too.
///
/// ```swift
/// let rules = QueueRules(queue)
/// if rules.dropsHead, rules.deadLetterExchange == nil { print("beyond its limit, messages are lost") }
/// ```
package struct QueueRules: Hashable, Sendable {
    /// Where a setting comes from.
    package enum Source: Hashable, Sendable { case argument, policy }

    /// The delivery limit of a quorum queue that sets none (RabbitMQ 4, "Quorum Queues": poison message handling).
    private static let defaultDeliveryLimit = 20

    /// Settings of which the smaller value holds.
    private static let limits: Set<String> = [
        "max-length", "max-length-bytes", "message-ttl", "expires", "delivery-limit",
    ]

    private let type: QueueType?
    private let arguments: [String: JSONValue]
    private let policy: [String: JSONValue]
    /// False for a stream, whose limits are its retention and remove segments, not messages. Also false for the many
    /// queues that have no settings, which saves the look-ups.
    private let hasQueueSettings: Bool

    /// The rules of a queue, with the settings of its policies as the broker reports them.
    package init(_ queue: QueueInfo) {
        self.init(type: queue.type, arguments: queue.arguments, policy: queue.effectivePolicyDefinition ?? [:])
    }

    /// `policy` has the settings of the policy and the operator policy together.
    package init(type: QueueType?, arguments: [String: JSONValue], policy: [String: JSONValue]) {
        self.type = type
        self.arguments = arguments
        self.policy = policy
        hasQueueSettings = type != "stream" && !(policy.isEmpty && arguments.keys.allSatisfy { $0 == "x-queue-type" })
    }

    /// Whose value of a setting holds; nil if the queue has none.
    package func source(of setting: String) -> Source? {
        guard let wanted = policy[setting] else { return arguments["x-" + setting] == nil ? nil : .argument }
        guard let declared = arguments["x-" + setting] else { return .policy }
        // Only here the policy wins over the argument (RabbitMQ, `rabbit_quorum_queue`).
        if setting == "overflow", type == .quorum { return .policy }
        guard Self.limits.contains(setting), let wanted = wanted.integerValue, wanted >= 0 else { return .argument }
        // A negative number means no limit.
        return declared.integerValue.map { (0...wanted).contains($0) } == true ? .argument : .policy
    }

    /// The value of a setting that holds.
    package subscript(setting: String) -> JSONValue? {
        source(of: setting).flatMap { $0 == .policy ? policy[setting] : arguments["x-" + setting] }
    }

    /// The most ready messages.
    package var maxLength: Int? { limit("max-length") }
    /// The largest size of the ready messages together, bytes.
    package var maxBytes: Int? { limit("max-length-bytes") }
    /// How long a message may wait, milliseconds.
    package var messageTTL: Int? { limit("message-ttl") }
    /// How long the queue may be unused, milliseconds.
    package var expires: Int? { limit("expires") }
    /// Nil unless an argument or a policy names it.
    package var overflow: String? { text("overflow") }
    /// Empty for the default exchange.
    package var deadLetterExchange: String? { text("dead-letter-exchange") }
    /// Nil if a dead letter keeps its own routing key.
    package var deadLetterKey: String? { text("dead-letter-routing-key") }

    /// How often a message may be delivered; nil for no limit. Without a broker, only arguments and policies count.
    package func deliveryLimit(on broker: EndpointCapabilities?) -> Int? {
        guard self["delivery-limit"] == nil else { return limit("delivery-limit") }
        return type == .quorum && broker?.isRabbitMQ4 == true ? Self.defaultDeliveryLimit : nil
    }

    /// Whether the queue can be full.
    package var limitsLength: Bool { maxLength != nil || maxBytes != nil }
    /// A quorum queue takes `reject-publish-dlx` for `drop-head`.
    package var refusesWhenFull: Bool {
        overflow == "reject-publish" || overflow == "reject-publish-dlx" && type != .quorum
    }
    /// Whether a new message pushes the oldest one out of the full queue.
    package var dropsHead: Bool { limitsLength && !refusesWhenFull }
    /// Whether it asks to keep dead letters until their queues confirm them.
    package var wantsAtLeastOnce: Bool { type == .quorum && text("dead-letter-strategy") == "at-least-once" }

    private func limit(_ setting: String) -> Int? {
        hasQueueSettings ? self[setting]?.integerValue.flatMap { $0 < 0 ? nil : $0 } : nil
    }

    private func text(_ setting: String) -> String? { hasQueueSettings ? self[setting]?.stringValue : nil }
}
