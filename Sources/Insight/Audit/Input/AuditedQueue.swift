import WarrenManagementModel
import WarrenTopology

/// A queue with the settings that are in force: its arguments, its policies and the broker's defaults together.
final class AuditedQueue {
    enum Kind: String { case classic, quorum, stream }

    let info: QueueInfo
    let kind: Kind
    /// The merged definitions of the queue's policy and its operator policy.
    let policy: [String: JSONValue]
    let rules: QueueRules
    /// The effective delivery limit; nil if there is none.
    let deliveryLimit: Int?

    var id: QueueID { info.id }
    var name: String { info.name }
    var isDurable: Bool { info.durable != false }
    /// Whether the queue is transient and also auto-deletes or expires, which shows that its messages are not meant to
    /// last.
    var isTemporary: Bool {
        let deletesItself = info.autoDelete == true || expires != nil
        return !isDurable && deletesItself
    }
    var messageTTL: Int? { rules.messageTTL }
    var expires: Int? { rules.expires }
    var maxLength: Int? { rules.maxLength }
    var maxBytes: Int? { rules.maxBytes }
    var overflow: String? { rules.overflow }
    var deadLetterExchange: String? { rules.deadLetterExchange }
    var deadLetterKey: String? { rules.deadLetterKey }
    var limitsLength: Bool { rules.limitsLength }
    var refusesWhenFull: Bool { rules.refusesWhenFull }
    var hasNegativeDeliveryLimit: Bool { rules.hasNegativeDeliveryLimit }
    /// Its length limits, such as "100 messages or 5,000 bytes".
    var limitWords: String {
        [maxLength?.counting("message"), maxBytes?.counting("byte")].compactMap { $0 }.joined(separator: " or ")
    }
    var dropsHead: Bool { rules.dropsHead }
    var wantsAtLeastOnce: Bool { rules.wantsAtLeastOnce }
    /// The shortest delay before a redelivery, in milliseconds; nil unless the queue uses RabbitMQ 4.3's delayed retry.
    var minRetryDelay: Int? {
        guard kind == .quorum, let type = rules["delayed-retry-type"]?.stringValue, type != "disabled" else {
            return nil
        }
        return rules["delayed-retry-min"]?.integerValue
    }
    /// Whether the queue keeps each dead letter until the target queues confirm it (RabbitMQ, "Quorum Queues": dead
    /// lettering).
    var keepsDeadLetters: Bool { rules.keepsDeadLetters }

    /// Nil for a queue that is not audited: an exclusive one, which ends with its connection anyway, one that belongs
    /// to a delayed exchange, or one of a plugin's type.
    init?(_ info: QueueInfo, _ policies: PolicyIndex, on broker: EndpointCapabilities, nodes: [NodeInfo]) {
        let policy = policies.definition(of: info)
        let rules = QueueRules(type: info.type, arguments: info.arguments, policy: policy, on: broker.traits)
        guard info.exclusive != true, !info.id.isInternalDelayQueue, let kind = Kind(rawValue: rules.type.rawValue)
        else { return nil }
        self.info = info
        self.kind = kind
        self.policy = policy
        self.rules = rules
        let members = nodes.filter { info.members?.contains($0.name) == true }
        deliveryLimit = rules.deliveryLimit(withMembers: members.compactMap(broker.traits(of:)))
    }

    /// Whether the setting is an `x-` argument of the queue's declaration, which no policy can change.
    func hasArgument(_ setting: String) -> Bool { info.arguments["x-" + setting] != nil }

    /// Whether the setting is given explicitly, either as an argument or by a policy.
    func hasSetting(_ setting: String) -> Bool { hasArgument(setting) || policy[setting] != nil }
}
