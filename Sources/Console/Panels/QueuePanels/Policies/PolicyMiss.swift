import WarrenChanges
import WarrenManagementModel
import WarrenPattern

/// Why a policy does not apply to a queue whose name it matches. Only one policy and one operator policy apply to a
/// queue, and the broker reports no other.
enum PolicyMiss: Hashable {
    /// Queues of this type do not support one of the policy's settings, so the whole policy is not applied.
    case unsupported(setting: String, type: QueueType)
    /// Another policy has the same priority. RabbitMQ does not define which of them wins.
    case tied(with: String)
    /// Another policy has a higher priority.
    case outranked(by: String)

    /// Finds the reason for a policy whose pattern matches the queue. Returns nil if the policy applies, or the reason
    /// is unknown.
    fileprivate init?(_ policy: PolicyInfo, _ queue: QueueInfo, among policies: [PolicyInfo]) {
        let type = queue.type ?? .classic
        guard !policy.applies(to: queue) else { return nil }
        // The table of unsupported settings is RabbitMQ's, so skip it for LavinMQ, whose queues have no type.
        if queue.type != nil, let setting = policy.settings(lackedBy: type, in: .rabbitMQ4).first {
            self = .unsupported(setting: setting, type: type)
            return
        }
        guard let winner = policies.first(where: { $0.isOperator == policy.isOperator && $0.applies(to: queue) }),
            winner.priority >= policy.priority
        else { return nil }
        self = winner.priority == policy.priority ? .tied(with: winner.name) : .outranked(by: winner.name)
    }

    /// Whether the miss is probably a mistake. Only losing to a policy of higher priority counts as intended.
    var isSurprising: Bool { if case .outranked = self { false } else { true } }

    var words: String {
        switch self {
        case .unsupported(let setting, let type): "none of it applies: a \(type) queue does not support \(setting)"
        case .tied(let other): "\(other) has the same priority and was picked arbitrarily"
        case .outranked(let other): "\(other) has a higher priority"
        }
    }
}

extension PolicyInfo {
    /// The queues that the policy matches but does not apply to, sorted by name. Empty if the pattern cannot be parsed.
    ///
    /// - Throws: If matching uses up `budget`, which limits the work spent on regular expressions.
    func misses(
        in queues: [QueueInfo], among policies: [PolicyInfo], budget: inout Pattern.Budget
    ) throws(Pattern.LimitReached) -> [(queue: QueueID, why: PolicyMiss)] {
        guard let pattern = try? Pattern(pattern) else { return [] }
        var misses: [(queue: QueueID, why: PolicyMiss)] = []
        for queue in queues where queue.vhost.exact == vhost.exact && targets(queue.type ?? .classic) {
            guard try pattern.matches(queue.name, budget: &budget) else { continue }
            if let why = PolicyMiss(self, queue, among: policies) { misses.append((queue.id, why)) }
        }
        return misses.sorted { $0.queue < $1.queue }
    }
}
