internal import Synchronization
internal import WarrenAMQPClient
internal import WarrenBasics
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// The queue that a move or the browser reads, on one channel. It sees to it that each message that is not acknowledged
/// ends up in that queue again, in its order.
///
/// At the first message that the delivery limit could remove, the limit is lifted (``LimitLift``). If that is impossible,
/// no more is read unless the user has accepted the risk, and the messages are published to the end of the queue instead
/// of being requeued. A message that could be dropped in another way goes into the ``SafetyCopy``.
final class SourceQueue: Sendable {
    private enum Limit {
        /// No message has reached it.
        case unreached
        case lifting(Task<Void, Never>)
        case lifted
        case fixed(reason: String)
    }

    private struct State {
        var limit = Limit.unreached
        /// The deliveries from the first one on that a requeue would remove, while the limit is in force.
        var kept: [(delivery: KeptDelivery, bytes: Int, isDoomed: Bool)] = []
        var outcome = ReturnOutcome()
    }

    /// Once the hold time has passed, the messages are put back in order for this share of it.
    private static let graceShare = 1.0 / 6

    let plan: MovePlan
    let channel: ClientChannel
    /// The queue's counts before the first delivery.
    let start: QueueLength
    let unacked: UnackedDeliveries
    let safety: SafetyCopy
    let lift: LimitLift
    let holdTime: Duration
    private let guardsDeliveryLimit: Bool
    private let mover: MessageMover
    private let endpoint: any Inspecting
    private let state = Mutex(State())

    /// - Throws: A `ClientError`, or a `MessageFileError` if the safety copy cannot be made.
    init(
        _ plan: MovePlan, on connection: ClientConnection, lift: LimitLift, mover: MessageMover,
        at endpoint: any Inspecting
    )
        async throws
    {
        guard let behaviour = plan.source else { preconditionFailure("the plan of a reader has a source") }
        self.plan = plan
        self.lift = lift
        self.mover = mover
        self.endpoint = endpoint
        holdTime = behaviour.holdTime
        guardsDeliveryLimit = plan.guardsDeliveryLimit
        channel = try await connection.openChannel()
        start = try await channel.count(plan.order.from.name)
        unacked = UnackedDeliveries(from: behaviour, on: channel, start: start)
        safety = try SafetyCopy(plan)
    }

    var name: String { plan.order.from.name }
    var outcome: ReturnOutcome { state.withLock { $0.outcome } }

    /// Whether the limit is being lifted. No acknowledgement may let the broker send another message meanwhile.
    var isLifting: Bool { state.withLock { if case .lifting = $0.limit { true } else { false } } }

    /// Call this for each delivery. `isHeld` says that it is certain to be put back.
    func record(_ delivery: ClientChannel.Delivery, _ message: ReadMessage, isHeld: Bool) {
        unacked.record(delivery.tag)
        safety.add(delivery, whenReturned: plan.losses(returning: message, isHeld: isHeld))
        guard guardsDeliveryLimit else { return }
        let hazards = plan.limitHazards(of: message)
        state.withLock { state in
            if case .lifted = state.limit { return }
            if case .unreached = state.limit, !hazards.isEmpty { state.limit = .lifting(Task { await liftLimit() }) }
            let isDoomed = hazards.contains(where: \.strikesAtAnyRequeue)
            if isDoomed || !state.kept.isEmpty {
                state.kept.append((KeptDelivery(delivery), delivery.body.count, isDoomed))
            }
        }
    }

    private func liftLimit() async {
        if let reason = await lift.raise() { return state.withLock { $0.limit = .fixed(reason: reason) } }
        // If the link has broken before, the broker has requeued the messages under the old limit.
        if (try? await channel.count(name)) != nil { safety.recordLiftedLimit() }
        state.withLock { state in
            state.limit = .lifted
            state.kept = []
        }
    }

    func waitForLift() async {
        if case .lifting(let task) = state.withLock({ $0.limit }) { await task.value }
    }

    /// Why no further message may be requested; nil if one may. It waits until those that have arrived are protected.
    func reasonToStop() async -> String? {
        await waitForLift()
        guard case .fixed(let reason) = state.withLock({ $0.limit }) else { return nil }
        if safety.hasSeenMessageAtLimit, !plan.order.accepted.contains(.lostMessages) {
            return "a message has reached the delivery limit, which Warren cannot lift, because \(reason)"
        }
        let keptBytes = state.withLock { state in
            state.kept.removeAll { !unacked.contains($0.delivery.tag) }
            return state.kept.reduce(0) { $0 + $1.bytes }
        }
        return keptBytes < HoldStatus.maxBytes ? nil : "at most \(HoldStatus.maxBytes >> 20) MiB can be held"
    }

    /// Whether the queue has fewer unacknowledged messages than this channel holds; nil if it does not say. The
    /// messages that other clients hold can hide that.
    func hasTakenMessagesBack() async throws(EndpointError) -> Bool? {
        guard plan.source?.mayRequeueUnnoticed == true else { return false }
        let heldCount = unacked.count
        let info = try await endpoint.queue(vhost: plan.order.from.vhost, name: name)
        return info.messagesUnacknowledged.map { $0 < heldCount }
    }

    /// Removes messages from the queue.
    func acknowledge(_ tag: UInt64, multiple: Bool) {
        safety.markAcknowledged(tag, multiple: multiple)
        unacked.acknowledge(tag, multiple: multiple)
    }

    /// Puts the unacknowledged messages back, and returns once the channel may be closed, even in a cancelled task. No
    /// consumer may be running. `heldSince` is when the oldest of them arrived.
    func end(heldSince: ContinuousClock.Instant) async throws(ClientError) {
        let urgentAt = heldSince + holdTime * (1 + Self.graceShare)
        try await uncancelled { [self] () throws(ClientError) in
            await waitForLift()
            await republishDoomedMessages()
            let count = unacked.count
            let readyBefore = try await safety.prepareToRequeue(count, on: channel)
            let outcome = try await unacked.requeueAll(
                isUrgent: { mover.isInHurry.load(ordering: .relaxed) || .now >= urgentAt },
                noteProgress: { mover.progressClock.touch() })
            state.withLock { $0.outcome.add(outcome) }
            if let readyBefore, !outcome.isUnproven {
                try await safety.checkRequeue(of: count, readyBefore: readyBefore, on: channel)
            }
        }
    }

    /// Moves the held messages to the end of the queue, from the first one on that a requeue would remove. One that cannot
    /// be published is requeued after all, and stays in the safety copy.
    private func republishDoomedMessages() async {
        let kept = state.withLock { exchange(&$0.kept, with: []) }.filter { unacked.contains($0.delivery.tag) }
        var messages: [ReadMessage] = []
        for (delivery, _, _) in kept.drop(while: { !$0.isDoomed }) {
            delivery.withDelivery { messages.append(ReadMessage($0.message)) }
            messages[messages.count - 1].tag = delivery.tag
        }
        guard !messages.isEmpty else { return }
        var order = MoveOrder(from: plan.order.from, source: .listed(messages), to: .queue(name), count: messages.count)
        // The alternative is to lose them.
        order.accepted = Set(AcceptedRisk.Kind.ofChanges)
        guard let plan = try? await MovePlan.read(order, at: endpoint),
            let tally = try? await mover.run(plan, at: endpoint, holder: Holder(queue: self), to: nil, report: { _ in })
        else { return }
        state.withLock { $0.outcome.republished = tally.moved }
    }
}

/// The queue through which listed messages are acknowledged, because its channel holds them.
struct Holder: Sendable {
    let queue: SourceQueue
    /// Why none of them may be moved; nil if they may. It is asked just before the first one is.
    var objection: @Sendable () async -> String? = { nil }
    /// Why no more of them may be moved; nil while they may.
    var obstacle: @Sendable () -> String? = { nil }
}
