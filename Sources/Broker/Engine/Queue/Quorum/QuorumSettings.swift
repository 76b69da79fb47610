internal import WarrenAMQP
internal import WarrenRaft

/// The settings in the declaration of a quorum queue (RabbitMQ, "Quorum Queues").
struct QuorumSettings {
    /// The nodes of the queue's initial members, in ascending order.
    var members: [UInt32]
    /// The initial membership of the queue's Raft group, in which all of `members` are voters.
    var beginning: Membership
    /// The limits in the declaration.
    let limits: QuorumLimits
    /// The limits with which the queue starts to apply its Raft log. They equal `limits`, except that a negative
    /// delivery limit counts as 0. Earlier versions read it that way, and their logs must still replay to the same
    /// state. The leader then corrects the limits through the log.
    let firstLimits: QuorumLimits

    static let type = "quorum"
    static let groupSize = "x-quorum-initial-group-size"
    static let deliveryLimit = "x-delivery-limit"
    static let leaderLocator = "x-queue-leader-locator"
    static let deadLetterStrategy = "x-dead-letter-strategy"
    static let atLeastOnce = "at-least-once"
    /// The number of members if the declaration does not specify it (RabbitMQ: `quorum_cluster_size`).
    static let defaultGroupSize = 3

    init(_ definition: QueueDefinition, _ limits: QueueLimits, deadLetters: DeadLetterTarget?) {
        // A definition that names no members gets node 1 as its only member.
        members = definition.members.isEmpty ? [1] : definition.members
        beginning = Membership(voters: members.map { MemberID(node: $0) })
        self.limits = QuorumLimits(definition, limits, policy: nil, deadLetters: deadLetters)
        // A negative delivery limit starts as 0, so that old logs replay unchanged; see `firstLimits`.
        var initialLimits = self.limits
        if let declaredLimit = definition.arguments[Self.deliveryLimit]?.integer, declaredLimit < 0 {
            initialLimits.deliveryLimit = 0
        }
        firstLimits = initialLimits
    }

    /// How many members a declaration asks for.
    static func groupSize(_ arguments: FieldTable) -> Int {
        arguments[groupSize]?.integer.map { Int(clamping: $0) } ?? defaultGroupSize
    }

    /// Validates the arguments that only quorum queues have.
    ///
    /// - Throws: `PRECONDITION_FAILED`, with RabbitMQ's text, if the group size, the leader locator or the dead-letter
    ///   strategy is invalid.
    static func check(_ reader: ArgumentReader) throws(ProtocolException) {
        if try reader.count(groupSize) == 0 { throw reader.invalid(groupSize, "{value_zero,0}") }
        if let locator = reader.arguments[leaderLocator], !["client-local", "balanced"].contains(locator.text ?? "") {
            throw reader.invalid(leaderLocator, "invalid_queue_locator_arg")
        }
        if let strategy = try reader.text(deadLetterStrategy), strategy != "at-most-once", strategy != atLeastOnce {
            throw reader.invalid(deadLetterStrategy, "invalid_dlx_strategy")
        }
    }

    /// Validates the properties of a quorum queue.
    ///
    /// - Throws: `PRECONDITION_FAILED`, with RabbitMQ's text, if the queue is exclusive, non-durable or auto-delete.
    static func check(_ definition: QueueDefinition, queue: String, virtualHost: String) throws(ProtocolException) {
        let forbiddenProperties = [
            ("exclusive-owner", definition.exclusiveOwner != nil), ("non-durable", !definition.isDurable),
            ("auto-delete", definition.isAutoDelete),
        ]
        for (property, isSet) in forbiddenProperties where isSet {
            throw ProtocolException(
                .preconditionFailed, "invalid property '\(property)' for queue '\(queue)' in vhost '\(virtualHost)'")
        }
    }
}

extension QuorumLimits {
    /// Combines a queue's declaration and its policy. If both set a delivery limit, the lower one applies. Their length
    /// limits and TTLs have already been merged into `limits`.
    init(_ definition: QueueDefinition, _ limits: QueueLimits, policy: Policy?, deadLetters: DeadLetterTarget?) {
        // A negative number means no limit (RabbitMQ 4, "Quorum Queues": poison message handling).
        let declaredNumber = definition.arguments[QuorumSettings.deliveryLimit]?.integer
        let declaredLimit = declaredNumber.flatMap { $0 < 0 ? nil : $0 }
        // If it is uncertain which policy applies (`Policy.doubt`), the declared limit is ignored, so that the queue
        // does not drop messages because of its arguments alone.
        let argumentLimit = policy?.doubt == nil ? declaredLimit : nil
        let policyLimit = policy?.number("delivery-limit")
        let deliveryLimit = [argumentLimit, policyLimit].compactMap { $0 }.min()
        self.init(
            maxLength: limits.maxLength, maxBytes: limits.maxBytes,
            // RabbitMQ's quorum queues cannot dead-letter refused publishes. They drop their oldest messages instead.
            rejectsPublishes: limits.rejectsPublishes && !limits.deadLettersRefused, messageTTL: limits.messageTTL,
            deliveryLimit: deliveryLimit.map { UInt32(clamping: $0) }, deadLetters: deadLetters != nil,
            hasSingleActiveConsumer: definition.hasSingleActiveConsumer)
        // At-least-once requires `reject-publish`, because nothing else bounds the number of dead letters that the
        // queue keeps (RabbitMQ, "Quorum Queues": activating at-least-once dead-lettering).
        let strategy =
            definition.arguments[QuorumSettings.deadLetterStrategy] ?? policy?.definition["dead-letter-strategy"]
        keepsDeadLetters = self.deadLetters && rejectsPublishes && strategy?.text == QuorumSettings.atLeastOnce
    }
}
