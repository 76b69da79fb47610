import WarrenManagementModel

extension PolicyIndex {
    /// The change that gives one queue or exchange more settings, and leaves all others as they are.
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
