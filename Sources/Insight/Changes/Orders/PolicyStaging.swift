import WarrenManagementModel

/// Keeps a policy with a limit and `reject-publish` from dropping messages. RabbitMQ gives a classic queue the limit
/// before the overflow mode, so the queue would drop its excess once (docs/findings/policy-drops-before-it-refuses.sh).
struct PolicyStaging {
    private static let limitKeys = ["max-length", "max-length-bytes"]
    /// A queue reports its policy with its statistics, which take up to two intervals.
    private static let patienceInIntervals = 4
    private static let pollInterval: Duration = .milliseconds(500)

    let endpoint: any Inspecting & Administering

    /// Sets a policy. If necessary, it first sets the policy without its limits.
    func set(_ policy: PolicyInfo) async throws(EndpointError) {
        try await setOverflowMode(of: policy)
        try await send(policy)
    }

    /// The first step, for a caller that sends the whole policy itself.
    /// - Throws: If a queue does not show the new mode in time. The policy then stays without its limits.
    func setOverflowMode(of policy: PolicyInfo) async throws(EndpointError) {
        guard policy.limitsAndRefuses, try await endpoint.capabilities().has(.dropsBeforeRefusing) else { return }
        let queues = try await droppingQueues(under: policy)
        guard !queues.isEmpty else { return }
        var firstStep = policy
        for key in Self.limitKeys { firstStep.definition[key] = nil }
        try await send(firstStep)

        // A queue that is far from the limit can lose nothing, even if it sees both steps at once.
        let safeLength =
            policy.definition["max-length-bytes"] == nil ? (policy.definition["max-length"]?.integerValue ?? 0) / 2 : 0
        let longQueues = Set(queues.filter { $0.messages ?? .max > safeLength }.map(\.id))
        try await SharedReads.use(nil) { () throws(EndpointError) in
            try await waitUntilRefusing(longQueues, under: policy)
        }
    }

    private func send(_ policy: PolicyInfo) async throws(EndpointError) {
        guard policy.isOperator else { return try await endpoint.setPolicy(policy) }
        try await endpoint.configuring.set([.operatorPolicy(policy)])
    }

    /// The classic queues that would get the policy, and that do not refuse publishes yet.
    private func droppingQueues(under policy: PolicyInfo) async throws(EndpointError) -> [QueueInfo] {
        let broker = try await endpoint.capabilities()
        let (policies, queues) = try await concurrently { () throws(EndpointError) in
            try await endpoint.reader.policies(in: policy.vhost)
        } and: { () throws(EndpointError) in
            guard let queue = policy.onlyQueue else { return try await endpoint.reader.queues(in: policy.vhost) }
            return try await endpoint.reader.queues([queue], with: .counts)
        }
        let before = PolicyIndex(policies, on: broker)
        let others = policies.filter { $0.id != policy.id || $0.isOperator != policy.isOperator }
        let after = PolicyIndex(others + [policy], on: broker)
        func refuses(_ queue: QueueInfo, under index: PolicyIndex) -> Bool {
            let definition = index.choice(for: queue).definition
            return QueueRules(type: queue.type, arguments: queue.arguments, policy: definition, on: broker.traits)
                .refusesWhenFull
        }
        return queues.filter { queue in
            let isClassic = queue.type == nil || queue.type == .classic
            guard isClassic, after.policies(of: queue).contains(policy) else { return false }
            return !refuses(queue, under: before) && refuses(queue, under: after)
        }
    }

    /// Only the statistics come from the queue itself, and so prove that it has the mode.
    private func waitUntilRefusing(_ ids: Set<QueueID>, under policy: PolicyInfo) async throws(EndpointError) {
        // Listing the nodes makes the endpoint observe the interval of the statistics.
        if try await endpoint.capabilities().user?.has(.monitoring) != false { _ = try? await endpoint.nodes() }
        let broker = try await endpoint.capabilities()
        let deadline = ContinuousClock.now + broker.statisticsInterval * Self.patienceInIntervals
        var waiting = ids.sorted()
        while !waiting.isEmpty {
            guard .now < deadline else {
                throw .refused(
                    "the limit",
                    reason:
                        "\(waiting[0].name) does not show the overflow mode yet, so \(policy.name) is set without its limit; set it again"
                )
            }
            do { try await Task.sleep(for: Self.pollInterval) } catch { throw .cancelled }
            let queues = try await PlanSource(endpoint).queues(waiting)
            waiting = queues.filter { !QueueRules($0, on: broker.traits).refusesWhenFull }.map(\.id)
        }
    }
}

extension PolicyInfo {
    /// Whether it has both a length limit and an overflow mode that refuses publishes.
    var limitsAndRefuses: Bool {
        let hasLimit = definition["max-length"] != nil || definition["max-length-bytes"] != nil
        return hasLimit && definition["overflow"]?.stringValue?.hasPrefix("reject-publish") == true
    }
}
