internal import Synchronization
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// Sets the ``ReadingPolicy`` of one reader when that needs it, and removes it again when that is safe.
final class LimitLift: Sendable {
    private struct State {
        var raising: Task<String?, Never>?
        /// The policy, once it may exist on the broker.
        var policy: PolicyInfo?
    }

    /// How long the broker may take to report the new limit.
    private static let verificationPatience: Duration = .seconds(10)
    private static let pollInterval: Duration = .milliseconds(250)
    /// How late a queue's periodic report may be.
    private static let reportMargin: Duration = .seconds(1)

    private let plan: MovePlan
    private let endpoint: any Inspecting
    private let state = Mutex(State())

    init(for plan: MovePlan, at endpoint: any Inspecting) {
        self.plan = plan
        self.endpoint = endpoint
    }

    /// Lifts the delivery limit, unless that was tried before. Returns why that is impossible, or nil once the broker
    /// reports the queue without a limit.
    func raise() async -> String? {
        if let obstacle = plan.obstacleToLift { return obstacle }
        let raising = state.withLock { state in
            let raising = state.raising ?? Task { await SharedReads.use(nil) { await setPolicy() } }
            state.raising = raising
            return raising
        }
        return await raising.value
    }

    private func setPolicy() async -> String? {
        guard let queue = plan.source?.queue, let administering = endpoint as? any Administering else {
            return "no policy can be set"
        }
        do throws(EndpointError) {
            let policies = try await endpoint.reader.policies(in: queue.vhost)
            let index = PolicyIndex(policies, on: try await endpoint.capabilities())
            let policy = ReadingPolicy.make(for: queue, outranking: index)
            // The queue would lose the settings of a policy that is not known to be the one in force.
            if let ignored = index.ignoredPolicies.first {
                return "it cannot evaluate the policy \(ignored.policy.name)"
            }
            do throws(EndpointError) { try await administering.setPolicy(policy) } catch {
                if error.leavesResultUnknown { state.withLock { $0.policy = policy } }
                throw error
            }
            state.withLock { $0.policy = policy }
            return try await isLimitGone(from: queue.id) ? nil : "the broker still reports it in spite of a policy"
        } catch {
            return "setting a policy failed (\(error.reason))"
        }
    }

    private func isLimitGone(from queue: QueueID) async throws(EndpointError) -> Bool {
        let deadline = ContinuousClock.now + Self.verificationPatience
        while try await ReadingPolicy.limitInForce(of: queue, at: endpoint) != nil {
            guard .now < deadline else { return false }
            try? await Task.sleep(for: Self.pollInterval)
        }
        return true
    }

    /// Removes the policy once the queue shows no unacknowledged messages. Call it after the reader's connection is
    /// closed. Returns the name of the policy if it stays.
    func remove(countingWith mover: MessageMover) async -> String? {
        _ = await state.withLock { $0.raising }?.value
        guard let policy = state.withLock({ $0.policy }) else { return nil }
        let isRemoved = try? await uncancelled { [self] () throws(EndpointError) in
            try await SharedReads.use(nil) { () throws(EndpointError) in
                guard try await showsNoUnackedMessages(mover) else { return false }
                try await (endpoint as? any Administering)?.clearPolicy(vhost: policy.vhost, name: policy.name)
                return true
            }
        }
        return isRemoved == true ? nil : policy.name
    }

    private func showsNoUnackedMessages(_ mover: MessageMover) async throws(EndpointError) -> Bool {
        let id = plan.order.from
        let broker = try await endpoint.capabilities()
        // Such a queue counts each consumer that holds a message, even a cancelled one.
        if plan.source?.holdsBackSettlements == true,
            try await mover.lengths(of: [id], at: endpoint)[id]?.consumers == 0
        {
            return true
        }
        // An earlier report may be from before the first delivery.
        if !broker.has(.liveStatistics) { try? await Task.sleep(for: broker.refreshInterval + Self.reportMargin) }
        let deadline = ContinuousClock.now + Self.reportMargin
        while true {
            guard let queue = try await endpoint.reader.existingQueue(id, with: .counts) else { return true }
            if queue.messagesUnacknowledged == 0 { return true }
            guard .now < deadline else { return false }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }
}
