internal import WarrenAMQP
internal import WarrenManagementModel

/// Merges a queue's arguments with its policy (RabbitMQ, "Policies"). If both set a number, the smaller one applies.
/// For other settings the argument takes precedence.
extension QueueLimits {
    /// Returns these limits, which were read from `arguments`, combined with those of a policy.
    func merged(with policy: Policy?, arguments: FieldTable) -> QueueLimits {
        guard let policy else { return self }
        var merged = self
        merged.maxLength = Self.smaller(maxLength, policy.number("max-length"))
        merged.maxBytes = Self.smaller(maxBytes, policy.number("max-length-bytes"))
        merged.messageTTL = Self.shorter(messageTTL, policy.number("message-ttl"))
        merged.expires = Self.shorter(expires, policy.number("expires"))
        // For a quorum queue the policy's `overflow` overrides the argument (RabbitMQ 3.10, `rabbit_quorum_queue`).
        let isQuorum = arguments[QueueArguments.type]?.text == QuorumSettings.type
        let policyDecidesOverflow = arguments["x-overflow"] == nil || isQuorum
        if policyDecidesOverflow, let overflow = policy.definition["overflow"]?.text {
            merged.rejectsPublishes = overflow != "drop-head"
            merged.deadLettersRefused = overflow == "reject-publish-dlx"
        }
        if policy.doubt != nil {
            // It is unknown which policy applies, and the correct one might keep or dead-letter messages. To lose
            // nothing, the queue refuses publishes when it is full, and ignores its TTL and `expires` arguments. The
            // length limit and an operator policy's TTLs still apply, because a client could otherwise evade them by
            // choosing a queue name that causes this doubt.
            merged.rejectsPublishes = true
            merged.deadLettersRefused = false
            // `Policy.safestVersion` has already removed the TTLs of the policy that is in doubt.
            let ignoredArgument: UInt64? = nil
            merged.messageTTL = Self.shorter(ignoredArgument, policy.number("message-ttl"))
            merged.expires = Self.shorter(ignoredArgument, policy.number("expires"))
        }
        return merged
    }

    /// The smaller of an argument's number and the policy's; nil if neither is set.
    private static func smaller(_ argument: Int?, _ policyValue: Int64?) -> Int? {
        guard let policyValue else { return argument }
        return min(argument ?? .max, Int(clamping: policyValue))
    }

    /// The shorter of an argument's time and the policy's, in milliseconds; nil if neither is set. The policy's time is
    /// capped at 100 years, because a longer one could overflow the clock.
    private static func shorter(_ argument: UInt64?, _ policyValue: Int64?) -> UInt64? {
        guard let policyValue else { return argument }
        return min(argument ?? .max, UInt64(clamping: min(policyValue, Expiration.maxMilliseconds)))
    }
}

extension DeadLetterTarget {
    /// Takes each setting from the arguments, or else from the policy; nil without an exchange.
    init?(_ arguments: FieldTable, policy: Policy?) {
        func value(argument: String, setting: String) -> [UInt8]? {
            guard case .bytes(let bytes) = arguments[argument] ?? policy?.definition[setting] else { return nil }
            return bytes
        }
        guard let exchange = value(argument: Self.exchangeArgument, setting: "dead-letter-exchange") else { return nil }
        self.exchange = exchange
        routingKey = value(argument: Self.routingKeyArgument, setting: "dead-letter-routing-key")
    }
}

extension Policy {
    /// The value of a setting; nil if it is missing, negative or not an integer.
    func number(_ setting: String) -> Int64? {
        guard let number = definition[setting]?.integer, number >= 0 else { return nil }
        return number
    }
}

extension Queue {
    /// The queue's effective policy, merged with its operator policy; nil if it has neither.
    var policy: Policy? {
        policyChoice.current(in: virtualHost.policies, for: name, settings.isQuorum ? .quorumQueue : .classicQueue)
    }

    /// Applies the policy if it has changed. Messages in the queue keep their expiry time, as in RabbitMQ.
    func applyPolicy() {
        let policy = policy
        guard policy != appliedPolicy else { return }
        appliedPolicy = policy
        if let doubt = policy?.doubt {
            node.report(.policyInDoubt("queue '\(name)' in vhost '\(virtualHost.name)'", cause: doubt))
        }
        // The new policy may ask for other mirrors.
        node.cluster?.mirrors.scheduleReview()
        let arguments = settings.arguments
        let declaredLimits = try? QueueLimits(arguments, queue: name, virtualHost: virtualHost.name)
        limits = (declaredLimits ?? .none).merged(with: policy, arguments: arguments)
        // Cached routes remember whether a queue may refuse messages.
        node.topology.invalidateRoutes()
        let target = DeadLetterTarget(arguments, policy: policy)
        if let quorum {
            quorum.setLimits(QuorumLimits(settings, limits, policy: policy, deadLetters: target), deadLetters: target)
        } else {
            deadLetterTarget = target
        }
        guard let classic else { return }
        // Act on the new limits: restart the `expires` countdown, dead-letter the rejected messages that were waiting,
        // and check the length.
        classic.lifetimeChanged()
        classic.deadLetterRejected()
        classic.checkLengthLimit()
    }
}
