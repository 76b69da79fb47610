package import WarrenManagementModel

/// A conversion that keeps the type of a queue and changes its arguments.
package struct Rebuild: Hashable, Sendable, Codable {
    package let type: QueueType
    package let oldArguments: [String: JSONValue]
    package let newArguments: [String: JSONValue]
    /// The part of the same edit that a policy makes. It is made while the queue is empty, so that no message meets a
    /// mixture of old and new settings.
    package let policyChange: PolicyChange?

    package init(of queue: QueueInfo, newArguments: [String: JSONValue], policyChange: PolicyChange?) {
        type = queue.type ?? .classic
        oldArguments = queue.arguments
        self.newArguments = newArguments
        self.policyChange = policyChange
    }

    /// Whether a queue has the new arguments. Only the changed ones count, because a broker may add others.
    func isResult(_ queue: QueueInfo) -> Bool {
        let changedKeys = Set(oldArguments.keys).union(newArguments.keys).filter {
            oldArguments[$0] != newArguments[$0]
        }
        return (queue.type ?? .classic) == type && changedKeys.allSatisfy { queue.arguments[$0] == newArguments[$0] }
    }
}

/// A policy that is added, replaced or cleared.
package struct PolicyChange: Hashable, Sendable, Codable {
    package let id: ObjectID
    /// Nil if the policy is added.
    package let old: PolicyInfo?
    /// Nil if the policy is cleared.
    package let new: PolicyInfo?

    package init(setting policy: PolicyInfo, replacing old: PolicyInfo? = nil) {
        id = policy.id
        self.old = old
        new = policy
    }

    package init(clearing policy: PolicyInfo) {
        id = policy.id
        old = policy
        new = nil
    }

    /// The policy of this name in a list that may have operator policies too.
    package func current(in policies: [PolicyInfo]) -> PolicyInfo? { policies.first { $0.id == id && !$0.isOperator } }

    package func applied(to policies: [PolicyInfo]) -> [PolicyInfo] {
        policies.filter { $0.id != id || $0.isOperator } + [new].compactMap { $0 }
    }
}
