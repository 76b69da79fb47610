internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient

/// One consumer of a flow: records its deliveries, rejects flawed orders, and acknowledges the others after one or
/// two beats. In trouble it acknowledges slowly or never.
struct DemoConsumer: Sendable {
    let flow: DemoFlow
    let ledger: DeliveryAudits
    let repairs: DemoRepairs
    let topology: DemoTopology
    let beat: DemoBeat
    private let seen = Seen()

    init(flow: DemoFlow, ledger: DeliveryAudits, repairs: DemoRepairs, topology: DemoTopology, beat: DemoBeat) {
        self.flow = flow
        self.ledger = ledger
        self.repairs = repairs
        self.topology = topology
        self.beat = beat
    }

    /// The reply code with which a broker closes a connection at an operator's request (AMQP 0-9-1 §1.2).
    private static let connectionForced: UInt16 = 320

    func run(_ channel: ClientChannel, _ ending: DemoLine.Ending) async throws {
        let unacked = UnackedDeliveries(self)
        channel.onLoop { unacked.attach(to: $0) }
        let prefetch = if case .stuck(let held)? = repairs.trouble(of: flow) { held } else { flow.prefetch }
        if prefetch > 0 { try await channel.call(BasicQos(prefetchCount: prefetch)) }
        if seen.isGone.load(ordering: .relaxed) {
            _ = ledger.write(flow.queue) { $0.queueEmptied() }
            try await topology.declare(flow, on: channel)
            seen.isGone.store(false, ordering: .relaxed)
        }
        do {
            try await channel.call(BasicConsume(queue: flow.queue, consumerTag: flow.consumerTag))
        } catch ClientError.refused(404, let text) where !text.contains("home node") {
            // A 404 without a home node in its text: the queue is not unreachable, the user deleted it. The next
            // channel declares it again.
            seen.isGone.store(true, ordering: .relaxed)
            throw ClientError.refused(code: 404, text: text)
        }
        _ = ledger.write(flow.queue) { $0.attached(at: DeliveryAudits.now) }
        defer { _ = ledger.write(flow.queue) { $0.detached(at: DeliveryAudits.now) } }
        channel.onLoop { unacked.tick($0) }
        do {
            try await ending.wait()
        } catch {
            // Only the user frees the stuck consumer. A crash of its node does not, so the tour's steps fit in any order.
            if case .stuck? = flow.trouble, case ClientError.refused(Self.connectionForced, _) = error {
                repairs.repair(flow)
            }
            await unacked.drop(channel)
            throw error
        }
        await unacked.drop(channel)
    }

    /// State that one channel leaves to the next.
    private final class Seen: Sendable {
        let isGone = Atomic(false)
    }

    /// The unacknowledged deliveries of a consumer. Used only on its connection's event loop.
    private final class UnackedDeliveries: @unchecked Sendable {
        private let flow: DemoFlow
        private let ledger: DeliveryAudits
        private let repairs: DemoRepairs
        private let beat: DemoBeat
        private let mark: UInt32
        private var held: [UInt64] = []
        /// How many of them were held at the last tick already: these are acknowledged next.
        private var ripe = 0
        private var pace: DemoPace?
        private var isOver = false

        init(_ owner: DemoConsumer) {
            flow = owner.flow
            ledger = owner.ledger
            mark = ledger.mark(of: flow.queue)
            repairs = owner.repairs
            beat = owner.beat
            if case .slow(let perSecond)? = flow.trouble ?? flow.episode?.trouble {
                pace = DemoPace(perSecond: perSecond)
            }
        }

        func attach(to channel: ClientChannel) {
            channel.onDelivery = { [unowned channel] delivery in
                if let flaw = self.receive(delivery) {
                    channel.reject(delivery.tag, requeue: flaw == .outOfStock)
                } else {
                    self.held.append(delivery.tag)
                }
            }
        }

        /// Records a delivery, and returns why it cannot be processed.
        private func receive(_ delivery: ClientChannel.Delivery) -> DemoFlaw? {
            guard let message = DemoMessage(delivery.body), message.mark == mark else { return nil }
            // A dead letter that the user has sent back is no duplicate.
            let isSentBack = delivery.message.wasDeadLettered
            _ = ledger.write(flow.queue) {
                $0.received(
                    message.number, from: message.publisher, isRedelivered: delivery.isRedelivered || isSentBack,
                    at: DeliveryAudits.now)
            }
            return isSentBack || flow.deadLetterExchange == nil ? nil : DemoFlaw(order: message.number)
        }

        /// Closes the channel of a consumer that ended, so that the broker requeues the unacknowledged deliveries.
        func drop(_ channel: ClientChannel) async {
            // The demo ends: its connection is closed as well.
            guard !Task.isCancelled else { return channel.onLoop { _ in self.isOver = true } }
            await withCheckedContinuation { continuation in
                channel.onLoop { channel in
                    self.isOver = true
                    channel.onDelivery = nil
                    channel.ask(ChannelClose(replyCode: 200)) { _ in continuation.resume() }
                }
            }
        }

        func tick(_ channel: ClientChannel) {
            guard !isOver else { return }
            switch repairs.trouble(of: flow) {
            case .slow?: ripe = min(pace?.due(at: DeliveryAudits.now, slowdown: beat.slowdown) ?? 0, held.count)
            case .stuck?: ripe = 0
            case nil: break
            }
            if ripe > 0 {
                channel.acknowledge(held[ripe - 1], multiple: true)
                held.removeFirst(ripe)
            }
            ripe = held.count
            channel.onBeat(of: DemoBeat.calm) { [self] in tick($0) }
        }
    }
}

extension ClientMessage {
    /// The header `x-death` alone is longer than this, so a shorter content header needs no search.
    private static let minDeathBytes = 80

    fileprivate var wasDeadLettered: Bool { header.count > Self.minDeathBytes && header.contains("x-death".utf8) }
}
