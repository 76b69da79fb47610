/// Which policy settings each queue type supports, in one release of RabbitMQ.
///
/// If a policy has a setting that a queue type does not support, the whole policy is ignored for queues of that type
/// (RabbitMQ, `rabbit_queue_type:is_policy_applicable`).
package enum PolicyTable: Sendable {
    /// As observed on RabbitMQ 3.10. Warren's engine follows this table.
    case rabbitMQ3
    /// As observed on RabbitMQ 4.0 and 4.3.
    case rabbitMQ4

    /// The table that a broker follows.
    package init(_ broker: EndpointCapabilities) { self = broker.has(.revisedPolicyTable) ? .rabbitMQ4 : .rabbitMQ3 }

    /// Whether queues of this type do not support a policy setting. An unknown setting counts as supported.
    package func type(_ type: QueueType, lacks setting: String) -> Bool {
        guard let supportingTypes = types(supporting: setting) else { return false }
        return !supportingTypes.contains(type)
    }

    /// The queue types that support a setting; nil if all do.
    private func types(supporting setting: String) -> [QueueType]? {
        switch setting {
        case "ha-mode", "ha-params", "ha-sync-mode", "ha-promote-on-failure", "ha-promote-on-shutdown", "queue-mode",
            "max-priority", "queue-master-locator":
            [.classic]
        case "delivery-limit", "dead-letter-strategy", "target-group-size": [.quorum]
        case "max-age", "stream-max-segment-size-bytes", "initial-cluster-size": [.stream]
        case "expires", "message-ttl", "dead-letter-exchange", "dead-letter-routing-key", "max-length", "overflow":
            [.classic, .quorum]
        case "max-in-memory-length", "max-in-memory-bytes": self == .rabbitMQ3 ? [.classic, .quorum] : [.quorum]
        case "queue-leader-locator": self == .rabbitMQ3 ? [.quorum, .stream] : nil
        default: nil
        }
    }
}

/// The kinds of objects that policies apply to.
package enum PolicySubject: CaseIterable, Sendable {
    case exchange, classicQueue, quorumQueue, stream

    /// Returns nil for a queue type that a plugin provides. A queue without a type counts as classic.
    package init?(queueType: QueueType?) {
        let type: QueueType = queueType ?? .classic
        guard let subject = Self.allCases.first(where: { $0.queueType == type }) else { return nil }
        self = subject
    }

    var queueType: QueueType? {
        switch self {
        case .exchange: nil
        case .classicQueue: .classic
        case .quorumQueue: .quorum
        case .stream: .stream
        }
    }
}

extension PolicyInfo {
    /// Whether `apply-to` includes queues of a type. Pass nil to ask about exchanges.
    package func targets(_ queueType: QueueType?) -> Bool {
        guard let queueType else { return ["all", "exchanges"].contains(appliesTo) }
        // The values for a single type are "classic_queues", "quorum_queues" and "streams".
        return ["all", "queues", "\(queueType)_queues", "\(queueType)s"].contains(appliesTo)
    }

    /// The settings that prevent this policy from applying to queues of a type, sorted by name.
    package func settings(lackedBy queueType: QueueType, in table: PolicyTable) -> [String] {
        definition.keys.filter { table.type(queueType, lacks: $0) }.sorted()
    }
}
