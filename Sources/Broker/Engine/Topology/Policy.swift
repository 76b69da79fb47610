internal import WarrenAMQP
internal import WarrenManagementModel
internal import WarrenPattern

/// Settings for all queues or exchanges of a vhost whose names match a pattern (RabbitMQ, "Policies").
struct Policy: Hashable, Sendable {
    /// The objects that a policy applies to.
    enum Target: String, Hashable, Sendable, CaseIterable {
        case queues, exchanges, all
        // Since RabbitMQ 3.13. Warren has no streams: a policy for them is kept, and applies to nothing.
        case classicQueues = "classic_queues"
        case quorumQueues = "quorum_queues"
        case streams
    }

    /// Unique in its vhost.
    @ExactName var name: String
    /// The pattern that names must match, in PCRE syntax. It is checked when the policy is set.
    @ExactName var pattern: String
    var appliesTo = Target.all
    /// Of several policies that match, only the one with the highest priority applies.
    var priority: Int64 = 0
    /// The policy's settings, sorted by name.
    var definition = FieldTable()
    /// The name of the operator policy that is merged into this one. If a queue has only an operator policy, `name` is
    /// empty.
    var operatorName: String?
    /// A warning that names another policy whose pattern could not be evaluated, and why. That policy might have
    /// applied instead of this one. Nil if there is no such policy.
    var doubt: String?

    var rank: PolicyRank { PolicyRank(name: name, priority: Int(priority)) }

    /// The settings that remove messages or queues automatically.
    private static let lossySettings = ["message-ttl", "expires", "delivery-limit"]
    /// The groups of settings that protect messages from being lost. The first setting of a group turns the group on.
    private static let protectiveGroups = [
        ["ha-mode", "ha-params", "ha-sync-mode"], ["alternate-exchange"],
        ["dead-letter-exchange", "dead-letter-routing-key", "dead-letter-strategy"],
    ]

    /// The version of this policy that is least likely to lose messages. It is used when `others` have a higher
    /// priority but their patterns could not be evaluated.
    ///
    /// The result omits the `lossySettings`. If this policy lacks one of the `protectiveGroups`, the result takes that
    /// group from the first of `others` that has it.
    func safestVersion(undecided others: [Policy]) -> Policy {
        var pairs = definition.pairs.filter { !Self.lossySettings.contains($0.name) }
        for group in Self.protectiveGroups {
            let enablingSetting = group[0]
            guard definition[enablingSetting] == nil else { continue }
            guard let donor = others.first(where: { $0.definition[enablingSetting] != nil }) else { continue }
            pairs.removeAll { group.contains($0.name) }
            pairs += donor.definition.pairs.filter { group.contains($0.name) }
        }
        var policy = self
        policy.definition = FieldTable(pairs.sorted { $0.name < $1.name })
        return policy
    }

    /// Merges this operator policy into a queue's own policy, which may be nil. Where both have a setting,
    /// `OperatorPolicy.overrides` decides which value applies.
    func limiting(_ queuePolicy: Policy?) -> Policy {
        var merged = queuePolicy ?? Policy(name: "", pattern: pattern)
        let overridingPairs = definition.pairs.filter { pair in
            let queueValue: Int? = merged.definition[pair.name]?.integer.map(Int.init(clamping:))
            let operatorValue: Int? = pair.value.integer.map(Int.init(clamping:))
            return OperatorPolicy.overrides(pair.name, own: queueValue, with: operatorValue)
        }
        let overriddenNames = overridingPairs.map(\.name)
        let remainingPairs = merged.definition.pairs.filter { !overriddenNames.contains($0.name) }
        merged.definition = FieldTable((overridingPairs + remainingPairs).sorted { $0.name < $1.name })
        // This operator policy has no name if it only stands in for ones whose patterns could not be evaluated. The
        // queue then reports no operator policy.
        merged.operatorName = name.isEmpty ? nil : name
        return merged
    }
}

/// The policies of a vhost, and which of them applies to a name.
struct Policies {
    /// Incremented on every change. A cached `PolicyChoice` is valid for one version.
    private(set) var version: UInt64 = 0
    /// The policies, sorted by name.
    private(set) var sorted: [Policy] = []
    /// Logs the ``Policy/doubt`` of an exchange's policy. It is called during the lookup, because exchanges look up
    /// their policies lazily.
    var reportDoubt: (_ exchange: String, _ cause: String) -> Void = { _, _ in }
    /// The vhost name for the policies that are passed to a ranking, which ignores it.
    private static let anyVhost = ""
    private var ranking = PolicyRanking<Policy>(.rabbitMQ3)
    private var operatorRanking = PolicyRanking<Policy>(.rabbitMQ3)

    subscript(name: String) -> Policy? { sorted.first { $0.name.exact == name.exact } }

    /// Sets a policy, in place of one of the same name; returns whether that changes anything.
    mutating func set(_ policy: Policy) -> Bool {
        guard self[policy.name] != policy else { return false }
        _ = clear(policy.name)
        sorted.append(policy)
        sorted.sort { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        ranking.insert(policy, as: PolicyInfo(policy, in: Self.anyVhost))
        version += 1
        return true
    }

    /// Removes a policy; returns whether there was one.
    mutating func clear(_ name: String) -> Bool {
        guard let index = sorted.firstIndex(where: { $0.name.exact == name.exact }) else { return false }
        sorted.remove(at: index)
        ranking.remove(name)
        version += 1
        return true
    }

    /// Sets an operator policy, or removes it for nil; returns whether that changes anything.
    mutating func setOperator(_ policy: Policy?, named name: String) -> Bool {
        guard operatorRanking[name] != policy else { return false }
        operatorRanking.remove(name)
        if let policy { operatorRanking.insert(policy, as: PolicyInfo(policy, in: Self.anyVhost)) }
        version += 1
        return true
    }

    /// The policy that applies to an object, or nil if none does. A queue's policy is merged with its operator policy.
    /// `steps` is the number of pattern-matching steps that were spent.
    ///
    /// A policy whose pattern cannot be evaluated is skipped, as in RabbitMQ, and is reported in the result's
    /// ``Policy/doubt``. All nodes reach the same result, because the matching limit counts steps rather than time, and
    /// the nodes share one process and so one release of PCRE2.
    func effective(for name: String, _ subject: PolicySubject) -> (policy: Policy?, steps: Int) {
        var steps = 0
        var doubt: String?
        // Besides choosing a policy, this adds its work to `steps` and records the first `doubt`.
        func bestPolicy(of ranking: PolicyRanking<Policy>) -> Policy? {
            // Operator policies have a budget of their own, which other policies cannot use up.
            var budget = Pattern.Budget(steps: Limits.policyStepsPerName)
            let (winner, undecided) = ranking.choose(for: name, subject, budget: &budget)
            // Each policy counts as one step, on top of the steps that matching its pattern took.
            steps += ranking.count + budget.spent
            guard let (policy, cause) = undecided.first else { return winner }
            doubt = doubt ?? "policy '\(policy.name)': \(cause)"
            // A policy that could not be evaluated might have won, so use the safest version of the winner. If there is
            // no winner, use the safest version of an empty policy.
            return (winner ?? Policy(name: "", pattern: "")).safestVersion(undecided: undecided.map(\.policy))
        }
        var policy = bestPolicy(of: ranking)
        if subject != .exchange, let operatorPolicy = bestPolicy(of: operatorRanking) {
            policy = operatorPolicy.limiting(policy)
        }
        policy?.doubt = doubt
        return (policy, steps)
    }
}

/// The policy of one object, cached until policies change.
struct PolicyChoice {
    /// The last result, and the version of the policies that it is valid for.
    private var cachedResult: (version: UInt64, policy: Policy?)?
    /// The number of pattern-matching steps that the last lookup took.
    private(set) var steps = 0

    func isCurrent(in policies: Policies) -> Bool { cachedResult?.version == policies.version }

    /// The policy that applies to the named object. It is looked up again only if the policies have changed.
    mutating func current(in policies: Policies, for name: String, _ subject: PolicySubject) -> Policy? {
        if let cachedResult, cachedResult.version == policies.version { return cachedResult.policy }
        let (policy, steps) = policies.effective(for: name, subject)
        cachedResult = (policies.version, policy)
        self.steps = steps
        // Log a pattern that could not be evaluated. A queue does that itself, when it applies its policy.
        if subject == .exchange, let doubt = policy?.doubt { policies.reportDoubt(name, doubt) }
        return policy
    }
}
