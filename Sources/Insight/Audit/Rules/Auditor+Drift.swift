import WarrenManagementModel
import WarrenTopology

extension Auditor {
    /// A finding if the queue was detached from a shared policy, and the two now differ in a key that was only copied.
    func driftFindings(for queue: AuditedQueue) -> [Finding] {
        let subject = PolicySubject(queueType: queue.info.type)
        guard let sharedPolicies, let copy = policies.matching(queue.id, subject) else { return [] }
        let shared = sharedPolicies.matching(queue.id, subject)
        let keys = copy.driftedKeys(from: shared)
        // The shared policy may be one whose pattern cannot be evaluated.
        guard !keys.isEmpty, sharedPolicies.ignoredPolicies.isEmpty else { return [] }

        func values(in policy: PolicyInfo) -> String {
            keys.map { key in policy.definition[key].map { [key: $0].pairs } ?? "no \(key)" }.joined(separator: ", ")
        }
        let original =
            shared.map { "\($0.name) now has \(values(in: $0))" } ?? "no shared policy matches the queue any more"
        return [
            finding(
                .driftedPolicy, .warning, queue,
                loss:
                    "The policy \(copy.name) is a copy of a shared policy. It has \(values(in: copy)), but \(original).",
                remedy:
                    "Change those keys in \(copy.name) too, or clear it so that the queue follows the shared policy again."
            )
        ]
    }
}
