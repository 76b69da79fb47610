import WarrenPattern

/// The policies that a broker lists: which of them apply to an object, and the settings that result.
///
/// Pass in queues that were listed without statistics. A list with statistics keeps showing a queue's former policy for
/// several seconds on RabbitMQ (docs/findings/queue-reports-its-old-policy.sh).
package final class PolicyIndex {
    /// Identifies the policies that compete with each other: a vhost's ordinary policies, or its operator policies.
    private struct Group: Hashable {
        @ExactName var vhost: String
        let isOperator: Bool
    }

    /// The policies of each vhost, without operator policies.
    package let ordinary: [ExactName: [PolicyInfo]]
    /// The highest priority in each vhost, without operator policies.
    package let topPriority: [ExactName: Int]
    /// The policies that the index ignores, because Warren cannot compile their patterns or matching exceeded its step
    /// limit. Lookups can add to this list, so read it after the last lookup.
    package private(set) var ignoredPolicies: [(policy: PolicyInfo, cause: String)] = []
    private let byName: [ObjectID: PolicyInfo]
    private var rankings: [Group: PolicyRanking<PolicyInfo>] = [:]
    private var budget = Pattern.Budget()

    /// Creates an index of a list that has both policies and operator policies.
    package init(_ policies: [PolicyInfo], on broker: EndpointCapabilities) {
        let ordinaryPolicies = policies.filter { !$0.isOperator }
        ordinary = Dictionary(grouping: ordinaryPolicies, by: \.vhost.exact)
        byName = Dictionary(ordinaryPolicies.map { ($0.id, $0) }) { _, last in last }
        topPriority = ordinary.mapValues { $0.map(\.priority).max() ?? 0 }

        let emptyRanking = PolicyRanking<PolicyInfo>(PolicyTable(broker), skipsByPrefix: true)
        // Insert the highest priority first, so that each insertion is a cheap append to the ranking.
        let highestFirst = policies.sorted { left, right in
            if left.priority != right.priority { return left.priority > right.priority }
            return left.name < right.name
        }
        for policy in highestFirst {
            let group = Group(vhost: policy.vhost, isOperator: policy.isOperator)
            let patternError = rankings[group, default: emptyRanking].insert(policy, as: policy)
            if let patternError {
                ignore(policy, cause: "the pattern '\(policy.pattern)' cannot be read: \(patternError)")
            }
        }
    }

    /// Adds a policy to ``ignoredPolicies``, and excludes it from later matching.
    private func ignore(_ policy: PolicyInfo, cause: String) {
        ignoredPolicies.append((policy, cause))
        rankings[Group(vhost: policy.vhost, isOperator: policy.isOperator)]?.remove(policy.name)
    }

    /// The policy that the broker would choose for an object; nil if none matches, or if `subject` is nil.
    ///
    /// `subject` is the kind of object. With `isOperator`, the choice is among the operator policies. A policy whose
    /// pattern cannot be evaluated for this name is added to ``ignoredPolicies``.
    package func matching(_ id: ObjectID, _ subject: PolicySubject?, isOperator: Bool = false) -> PolicyInfo? {
        guard let subject, let ranking = rankings[Group(vhost: id.vhost, isOperator: isOperator)] else { return nil }
        let (winner, undecided) = ranking.choose(for: id.name, subject, budget: &budget)
        for (policy, cause) in undecided { ignore(policy, cause: "\(cause)") }
        return winner
    }

    /// The settings of the policy with this name; empty if `policy` is nil or unknown.
    package func definition(_ policy: String?, in vhost: String) -> [String: JSONValue] {
        guard let policy else { return [:] }
        return byName[ObjectID(vhost: vhost, name: policy)]?.definition ?? [:]
    }

    /// The settings of a queue's policy and operator policy together. They are computed from the index if the broker
    /// did not report them. RabbitMQ 3.10 leaves them out of a list without statistics.
    package func definition(of queue: QueueInfo) -> [String: JSONValue] {
        queue.effectivePolicyDefinition ?? definition(of: queue, whosePolicyIs: queue.policy)
    }

    /// The settings of a queue's policies in the worst case. Operator policies whose patterns could not be evaluated
    /// (``ignoredPolicies``) are assumed to apply to the queue too.
    package func strictestDefinition(of queue: QueueInfo) -> [String: JSONValue] {
        let knownSettings = definition(of: queue)
        let isReportedByBroker = queue.effectivePolicyDefinition != nil
        if isReportedByBroker { return knownSettings }
        let possibleOperatorPolicies = ignoredPolicies.map(\.policy).filter {
            $0.isOperator && $0.vhost.exact == queue.vhost.exact && $0.targets(queue.type ?? .classic)
        }
        return possibleOperatorPolicies.reduce(knownSettings) { settings, policy in
            OperatorPolicy.merge(policy.definition, into: settings)
        }
    }

    /// The policy that a broker with these policies would choose for a queue, and the settings that would then apply.
    package func choice(for queue: QueueInfo) -> (policy: String?, definition: [String: JSONValue]) {
        let policy = matching(queue.id, PolicySubject(queueType: queue.type))?.name
        return (policy, definition(of: queue, whosePolicyIs: policy))
    }

    /// The policy and the operator policy that match a queue, as far as there are any.
    package func policies(of queue: QueueInfo) -> [PolicyInfo] {
        [false, true].compactMap { matching(queue.id, PolicySubject(queueType: queue.type), isOperator: $0) }
    }

    /// The alternate exchange from the exchange's arguments, or else from its policy.
    package func alternate(of exchange: ExchangeInfo) -> String? {
        exchange.alternateExchange ?? definition(exchange.policy, in: exchange.vhost)["alternate-exchange"]?.stringValue
    }

    /// The settings of the policy named `policy`, merged with those of the operator policy that matches the queue.
    private func definition(of queue: QueueInfo, whosePolicyIs policy: String?) -> [String: JSONValue] {
        let operatorPolicy = matching(queue.id, PolicySubject(queueType: queue.type), isOperator: true)
        return OperatorPolicy.merge(operatorPolicy?.definition ?? [:], into: definition(policy, in: queue.vhost))
    }
}
