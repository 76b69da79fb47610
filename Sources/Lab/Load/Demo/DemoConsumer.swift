internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient

/// A consumer of one of the demo's queues. It records each delivery, holds it for a moment and then acknowledges it.
///
/// The demo also stages two kinds of problem. The consumer rejects orders that cannot be processed, such as unpaid ones
/// (``DemoFlaw``). It can also be made to acknowledge slowly or not at all (``DemoFlow/Trouble``).
struct DemoConsumer: Sendable {
    let flow: DemoFlow
    let ledger: DeliveryAudits
    let repairs: DemoRepairs
    let topology: DemoTopology
    let beat: DemoBeat
    private let queueState = QueueState()

    init(flow: DemoFlow, ledger: DeliveryAudits, repairs: DemoRepairs, topology: DemoTopology, beat: DemoBeat) {
        self.flow = flow
        self.ledger = ledger
        self.repairs = repairs
        self.topology = topology
        self.beat = beat
    }

    /// The reply code with which a broker closes a connection at an operator's request (AMQP 0-9-1 §1.2).
    private static let connectionForced: UInt16 = 320

    /// Consumes on a channel until the channel ends, or until the consumer or the task is cancelled.
    /// - Throws: The error that ended the channel.
    func run(_ channel: ClientChannel, on eventLoop: any EventLoop, _ ending: DemoLine.Ending) async throws {
        let unacked = NIOLoopBoundBox.makeBoxSendingValue(UnackedDeliveries(self, on: eventLoop), eventLoop: eventLoop)
        channel.onLoop { unacked.value.attach(to: $0) }
        var prefetch = flow.prefetch
        if case .stuck(let stuckPrefetch)? = repairs.trouble(of: flow) { prefetch = stuckPrefetch }
        if prefetch > 0 { try await channel.call(BasicQos(prefetchCount: prefetch)) }
        try await subscribe(on: channel)
        _ = ledger.updateAudit(of: flow.queue) { $0.attached(at: DeliveryAudits.now) }
        defer { _ = ledger.updateAudit(of: flow.queue) { $0.detached(at: DeliveryAudits.now) } }
        channel.onLoop { unacked.value.acknowledgePeriodically($0) }
        do {
            try await ending.wait()
        } catch {
            // The demo's stuck consumer starts to acknowledge only after the user has closed its connection. A crash of
            // its node must leave it stuck, so that the user can try the demo's steps in any order.
            if case .stuck? = flow.trouble, case ClientError.refused(Self.connectionForced, _) = error {
                repairs.repair(flow)
            }
            await close(channel, unacked)
            throw error
        }
        await close(channel, unacked)
    }

    /// Starts consuming, and first declares the queue again if the user has deleted it.
    private func subscribe(on channel: ClientChannel) async throws {
        if queueState.isDeleted.load(ordering: .relaxed) {
            _ = ledger.updateAudit(of: flow.queue) { $0.queueEmptied() }
            try await topology.declare(flow, on: channel)
            queueState.isDeleted.store(false, ordering: .relaxed)
        }
        do {
            try await channel.call(BasicConsume(queue: flow.queue, consumerTag: flow.consumerTag))
        } catch ClientError.refused(404, let text) where !text.contains("home node") {
            // A 404 that names a home node means that the queue is unreachable. Any other 404 means that the user
            // deleted the queue, so the next channel declares it again.
            queueState.isDeleted.store(true, ordering: .relaxed)
            throw ClientError.refused(code: 404, text: text)
        }
    }

    /// Closes the channel of a consumer that ended, so that the broker requeues the unacknowledged deliveries.
    private func close(_ channel: ClientChannel, _ unacked: NIOLoopBoundBox<UnackedDeliveries>) async {
        // If the task is cancelled, the whole connection is about to close, so the channel need not be closed.
        guard !Task.isCancelled else { return channel.onLoop { _ in unacked.value.stopAcknowledging() } }
        await withCheckedContinuation { continuation in
            channel.onLoop { channel in
                unacked.value.stopAcknowledging()
                channel.onDelivery = nil
                channel.ask(ChannelClose(replyCode: 200)) { _ in continuation.resume() }
            }
        }
    }

    /// Remembers across reconnects that the queue was deleted, so that the next channel declares it again.
    private final class QueueState: Sendable {
        let isDeleted = Atomic(false)
    }

    /// The unacknowledged deliveries of a consumer. They are confined to its connection's event loop.
    private final class UnackedDeliveries {
        private let eventLoop: any EventLoop
        private let flow: DemoFlow
        private let ledger: DeliveryAudits
        private let repairs: DemoRepairs
        private let beat: DemoBeat
        private let mark: UInt32
        private var heldTags: [UInt64] = []
        /// The number of deliveries that were already held at the last round of acks. The next round acknowledges them.
        private var dueCount = 0
        /// The rate of acks while the consumer is slow; nil if its flow is never slow.
        private var pace: DemoPace?
        private var isStopped = false

        init(_ owner: DemoConsumer, on eventLoop: any EventLoop) {
            self.eventLoop = eventLoop
            flow = owner.flow
            ledger = owner.ledger
            mark = ledger.mark(of: flow.queue)
            repairs = owner.repairs
            beat = owner.beat
            if case .slow(let perSecond)? = flow.trouble ?? flow.episode?.trouble {
                pace = DemoPace(perSecond: perSecond)
            }
        }

        /// Starts receiving the channel's deliveries. A flawed order is rejected at once, and any other delivery is
        /// held for a later ack.
        func attach(to channel: ClientChannel) {
            channel.onDelivery = { [unowned channel] delivery in
                if let flaw = self.recordAndFindFlaw(in: delivery) {
                    // An out-of-stock order is requeued until the queue's delivery limit dead-letters it.
                    channel.reject(delivery.tag, requeue: flaw == .outOfStock)
                } else {
                    self.heldTags.append(delivery.tag)
                }
            }
        }

        /// Records a delivery in the audit. Returns the flaw for which the order must be rejected, or nil to
        /// acknowledge it.
        private func recordAndFindFlaw(in delivery: ClientChannel.Delivery) -> DemoFlaw? {
            // Messages from another run or another queue are acknowledged without being audited.
            guard let message = DemoMessage(delivery.body), message.mark == mark else { return nil }
            // A dead letter that the user has sent back is not a duplicate.
            let isSentBack = delivery.message.wasDeadLettered
            _ = ledger.updateAudit(of: flow.queue) {
                $0.received(
                    message.number, from: message.publisher, isRedelivered: delivery.isRedelivered || isSentBack,
                    at: DeliveryAudits.now)
            }
            // An order that was sent back now succeeds. Only flows with a dead-letter exchange have flawed orders.
            guard !isSentBack, flow.deadLetterExchange != nil else { return nil }
            return DemoFlaw(order: message.number)
        }

        func stopAcknowledging() { isStopped = true }

        /// Acknowledges the deliveries that were already held at the previous call, and schedules the next call. A slow
        /// consumer acknowledges as many as its pace allows instead, and a stuck one acknowledges none.
        func acknowledgePeriodically(_ channel: ClientChannel) {
            guard !isStopped else { return }
            switch repairs.trouble(of: flow) {
            case .slow?:
                let allowedCount = pace?.due(at: DeliveryAudits.now, slowdown: beat.slowdown) ?? 0
                dueCount = min(allowedCount, heldTags.count)
            case .stuck?: dueCount = 0
            case nil: break
            }
            if dueCount > 0 {
                channel.acknowledge(heldTags[dueCount - 1], multiple: true)
                heldTags.removeFirst(dueCount)
            }
            // Whatever is still held now is due at the next call.
            dueCount = heldTags.count
            let boundSelf = NIOLoopBound(self, eventLoop: eventLoop)
            channel.onLoop(atNextMultipleOf: DemoBeat.calm) { boundSelf.value.acknowledgePeriodically($0) }
        }
    }
}

extension ClientMessage {
    /// A lower bound on the size of an `x-death` header, in bytes. Content headers up to this size are not searched for
    /// one.
    private static let minDeathBytes = 80

    /// Whether `x-death` occurs anywhere in the raw content header. The bytes are searched because, once the user has
    /// sent a dead letter back, its `x-death` is nested in another header.
    fileprivate var wasDeadLettered: Bool { header.count > Self.minDeathBytes && header.contains("x-death".utf8) }
}
