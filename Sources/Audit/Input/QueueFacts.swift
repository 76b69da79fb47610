import Management

/// A queue with the settings that are in force: its arguments, its policies and the broker's defaults together.
final class QueueFacts {
    /// The types of queues that the audit knows.
    enum Kind: String { case classic, quorum, stream }

    /// RabbitMQ 4, "Quorum Queues": poison message handling.
    static let defaultDeliveryLimit = 20

    let info: QueueInfo
    let kind: Kind
    /// The settings of its policies.
    let policy: [String: JSONValue]
    /// Milliseconds that a message may wait, and that the queue may be unused.
    private(set) var messageTTL: Int?
    private(set) var expires: Int?
    private(set) var maxLength: Int?
    private(set) var maxBytes: Int?
    /// Nil unless an argument or a policy names it.
    private(set) var overflow: String?
    private(set) var deadLetterExchange: String?
    private(set) var deadLetterKey: String?
    /// Nil for no limit.
    private(set) var deliveryLimit: Int?

    var id: QueueID { info.id }
    var name: String { info.name }
    var isDurable: Bool { info.durable != false }
    /// Whether it is declared to end with its consumers. Its author does not expect messages to stay.
    var isTemporary: Bool { !isDurable && (info.autoDelete == true || expires != nil) }
    var limitsLength: Bool { maxLength != nil || maxBytes != nil }
    /// A quorum queue takes `reject-publish-dlx` for `drop-head`.
    var refusesWhenFull: Bool { overflow == "reject-publish" || overflow == "reject-publish-dlx" && kind == .classic }
    var dropsHead: Bool { limitsLength && !refusesWhenFull }
    var wantsAtLeastOnce: Bool { kind == .quorum && text("dead-letter-strategy") == "at-least-once" }
    /// Whether it keeps dead letters until their queues confirm them (RabbitMQ, "Quorum Queues": dead lettering).
    var keepsDeadLetters: Bool { wantsAtLeastOnce && refusesWhenFull }

    /// Nil for a queue that is not audited: an exclusive one, which ends with its connection anyway, or one of a plugin's
    /// type.
    init?(_ info: QueueInfo, _ policies: PolicyBook, on broker: EndpointCapabilities) {
        // LavinMQ accepts the type quorum and makes a classic queue.
        let type = broker.product == .lavinMQ && info.type == "quorum" ? nil : info.type
        guard info.exclusive != true, let kind = Kind(rawValue: type ?? "classic") else { return nil }
        (self.info, self.kind, policy) = (info, kind, policies.definition(of: info))
        guard kind != .stream else { return }
        (messageTTL, expires) = (number("message-ttl"), number("expires"))
        (maxLength, maxBytes) = (number("max-length"), number("max-length-bytes"))
        // Only here the policy wins over the argument (RabbitMQ, `rabbit_quorum_queue`).
        overflow = (kind == .quorum ? policy["overflow"]?.stringValue : nil) ?? text("overflow")
        (deadLetterExchange, deadLetterKey) = (text("dead-letter-exchange"), text("dead-letter-routing-key"))
        guard kind == .quorum || broker.product == .lavinMQ else { return }
        let limits = numbers("delivery-limit")
        // A negative number means no limit.
        deliveryLimit =
            limits.filter { $0 >= 0 }.min() ?? (limits.isEmpty && broker.isRabbitMQ4 ? Self.defaultDeliveryLimit : nil)
    }

    /// Whether the declaration has a setting, so that no policy can change it.
    func declares(_ setting: String) -> Bool { info.arguments["x-" + setting] != nil }

    /// Whether an argument or a policy has a setting.
    func has(_ setting: String) -> Bool { declares(setting) || policy[setting] != nil }

    private func numbers(_ setting: String) -> [Int] {
        [info.arguments["x-" + setting]?.integerValue, policy[setting]?.integerValue].compactMap { $0 }
    }

    /// Of argument and policy the smaller number counts (RabbitMQ, "Policies").
    private func number(_ setting: String) -> Int? { numbers(setting).min() }

    private func text(_ setting: String) -> String? { (info.arguments["x-" + setting] ?? policy[setting])?.stringValue }
}

extension EndpointCapabilities {
    /// Whether it is RabbitMQ 4.0 or later.
    var isRabbitMQ4: Bool { product == .rabbitMQ && isAtLeast(4, 0) }
}
