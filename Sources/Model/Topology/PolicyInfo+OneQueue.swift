package import WarrenManagementModel

extension PolicyInfo {
    /// A policy for one queue alone, with the keys of the policy that applies to it now. It outranks that policy, and a
    /// queue obeys only one, so the keys must be carried over.
    package init(named name: String, onlyFor queue: QueueInfo, outranking policies: PolicyIndex) {
        let current = policies.matching(queue.id, PolicySubject(queueType: queue.type))
        let priority = current?.priority ?? 0
        self.init(
            vhost: queue.vhost, name: name, pattern: Self.pattern(only: queue.name), appliesTo: "queues",
            priority: priority == .max ? priority : priority + 1,
            definition: (current?.definition ?? [:]).filter { $0.key != "alternate-exchange" })
    }
}
