import WarrenManagementModel

extension PolicyIndex {
    /// A step that adds settings to one queue or exchange without affecting other objects. It sets a policy that
    /// matches only this object, has the highest priority, and repeats the settings of the `old` policy.
    func adding(
        _ settings: [String: JSONValue], to id: ObjectID, among kind: String, whosePolicyIs old: String?
    ) -> FixStep {
        let name = "audit.\(kind == "queues" ? "queue" : "exchange").\(id.name)"
        let top = topPriority[id.vhost.exact] ?? 0
        let policy = PolicyInfo(
            vhost: id.vhost, name: name, pattern: PolicyInfo.pattern(only: id.name), appliesTo: kind,
            priority: top == .max ? top : top + 1, definition: definition(old, in: id.vhost).merging(settings) { $1 })
        return .setPolicy(policy, seen: ordinary[id.vhost.exact] ?? [])
    }
}
