import WarrenManagementModel

extension PolicyIndex {
    /// A step that adds settings to one queue or exchange without affecting other objects. It sets a policy that
    /// matches only this object, has the highest priority, and repeats the settings of the policy named `oldPolicy`.
    /// `kind` is the new policy's `apply-to`: "queues" or "exchanges".
    func adding(
        _ settings: [String: JSONValue], to id: ObjectID, among kind: String, whosePolicyIs oldPolicy: String?
    ) -> FixStep {
        let name = "audit.\(kind == "queues" ? "queue" : "exchange").\(id.name)"
        let highestPriority = topPriority[id.vhost.exact] ?? 0
        // Outrank every other policy, unless adding 1 would overflow.
        let priority = highestPriority == .max ? highestPriority : highestPriority + 1
        let mergedSettings = definition(oldPolicy, in: id.vhost).merging(settings) { _, new in new }
        let policy = PolicyInfo(
            vhost: id.vhost, name: name, pattern: PolicyInfo.pattern(only: id.name), appliesTo: kind,
            priority: priority, definition: mergedSettings)
        let policiesAtAudit = ordinary[id.vhost.exact] ?? []
        return .setPolicy(policy, seen: policiesAtAudit)
    }
}
