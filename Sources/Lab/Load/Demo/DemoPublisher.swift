internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient

/// One publisher of a flow: numbers its messages, sends them at the flow's rate, and records their outcome. Messages
/// that are unconfirmed when a connection ends are not sent again.
struct DemoPublisher: Sendable {
    let flow: DemoFlow
    /// The publisher's index in `flow.publishers`.
    let publisher: Int
    /// The factor by which the flow's messages per second are multiplied.
    let rate: Double
    let ledger: DeliveryAudits
    let beat: DemoBeat

    /// Maximum number of unconfirmed publishes.
    private static let window: UInt64 = 500

    /// Publishes on a channel until the channel ends or the task is cancelled.
    /// - Throws: The error that ended the channel.
    func run(_ channel: ClientChannel, on eventLoop: any EventLoop, _ ending: DemoLine.Ending) async throws {
        let session = NIOLoopBoundBox.makeBoxSendingValue(Session(self, on: eventLoop), eventLoop: eventLoop)
        defer { _ = ledger.updateAudit(of: flow.queue) { $0.disconnected(publisher) } }
        channel.onLoop { session.value.attach(to: $0) }
        switch flow.safety {
        case .confirms: try await channel.call(ConfirmSelect())
        case .transactions: try await channel.call(TxSelect())
        }
        channel.onLoop { session.value.tick($0) }
        // End the session in every case, so that it records nothing after this function has returned.
        do {
            try await ending.wait()
        } catch {
            await end(session, on: channel)
            throw error
        }
        await end(session, on: channel)
    }

    /// Detaches the session on the channel's event loop, and waits until that has happened.
    private func end(_ session: NIOLoopBoundBox<Session>, on channel: ClientChannel) async {
        await withCheckedContinuation { continuation in
            channel.onLoop { channel in
                session.value.detach(from: channel)
                continuation.resume()
            }
        }
    }

    /// The publishes of one channel. A session is confined to the channel's event loop.
    private final class Session {
        private let eventLoop: any EventLoop
        private let flow: DemoFlow
        private let publisher: Int
        private let ledger: DeliveryAudits
        private let beat: DemoBeat
        private let mark: UInt32
        private let template: PublishTemplate
        private var bodies: [[UInt8]]
        private let flawedBodies: [DemoFlaw: [[UInt8]]]
        private var pace: DemoPace
        /// The difference between a message's number and its delivery tag; nil until the first publish. The two differ
        /// because tags restart at 1 on each new channel, while the audit's numbers continue.
        private var numberOffset: UInt64?
        private var lastPublishedTag: UInt64 = 0
        /// All publishes up to this delivery tag are settled.
        private var lastSettledTag: UInt64 = 0
        /// The delivery tags above `lastSettledTag` that were confirmed or nacked out of order.
        private var settledOutOfOrder: Set<UInt64> = []
        /// The publish whose confirm is being timed. One at a time is enough to notice a slow broker.
        private var timedPublish: (tag: UInt64, sentAt: ContinuousClock.Instant)?
        private var isCommitting = false
        private var isOver = false

        init(_ owner: DemoPublisher, on eventLoop: any EventLoop) {
            self.eventLoop = eventLoop
            flow = owner.flow
            publisher = owner.publisher
            ledger = owner.ledger
            beat = owner.beat
            mark = ledger.mark(of: flow.queue)
            bodies = flow.document.bodies()
            // Only a flow with a dead-letter exchange publishes flawed orders.
            let flaws = flow.deadLetterExchange == nil ? [] : DemoFlaw.allCases
            flawedBodies = Dictionary(uniqueKeysWithValues: flaws.map { ($0, owner.flow.document.bodies(with: $0)) })
            let ratePerPublisher = flow.perSecond * owner.rate / Double(flow.publishers.count)
            pace = DemoPace(perSecond: ratePerPublisher, flow.rhythm)
            template = PublishTemplate(
                exchange: flow.exchange, routingKey: flow.key ?? flow.queue, mandatory: true,
                properties: DemoDocument.properties(of: flow.publishers[publisher]))
        }

        func attach(to channel: ClientChannel) {
            channel.onConfirm = { tag, isMultiple, isAck in
                self.recordConfirm(tag, isMultiple: isMultiple, isAck: isAck)
            }
            channel.onReturn = { self.handleReturn($0.body) }
        }

        func detach(from channel: ClientChannel) {
            isOver = true
            channel.onConfirm = nil
            channel.onReturn = nil
        }

        /// Publishes the messages that are due, and schedules the next tick. Messages that become due during a commit
        /// are skipped.
        func tick(_ channel: ClientChannel) {
            guard !isOver else { return }
            let due = pace.due(at: DeliveryAudits.now, slowdown: beat.slowdown)
            if !isCommitting { publish(upTo: due, on: channel) }
            let session = NIOLoopBound(self, eventLoop: eventLoop)
            channel.onLoop(atNextMultipleOf: interval) { session.value.tick($0) }
        }

        /// The time between two ticks. A flow with transactions never uses the quick interval of ``DemoBeat``, because
        /// each commit waits for the disk.
        private var interval: Duration { flow.safety == .transactions ? DemoBeat.calm * beat.slowdown : beat.interval }

        /// Publishes as many of the due messages as the window of unconfirmed publishes and the socket allow, and skips
        /// the rest. In a flow with transactions, it then commits them.
        private func publish(upTo dueCount: Int, on channel: ClientChannel) {
            let unconfirmed = lastPublishedTag - lastSettledTag - UInt64(settledOutOfOrder.count)
            let freeSlots = DemoPublisher.window - min(unconfirmed, DemoPublisher.window)
            var lastNumber: UInt64?
            for _ in 0..<min(dueCount, Int(freeSlots)) where channel.isWritable {
                lastPublishedTag += 1
                // The audit numbers the messages. A flow without an audit uses the delivery tag instead.
                let number = ledger.updateAudit(of: flow.queue) { $0.published(by: publisher) } ?? lastPublishedTag
                // The first publish on a channel has the delivery tag 1.
                if numberOffset == nil { numberOffset = number - 1 }
                send(number, on: channel)
                if flow.safety == .confirms, timedPublish == nil { timedPublish = (lastPublishedTag, .now) }
                lastNumber = number
            }
            guard flow.safety == .transactions, let lastNumber else { return }
            commit(through: lastNumber, on: channel)
        }

        /// Commits the open transaction. The broker's reply counts as a confirm for all messages up to `lastNumber`.
        private func commit(through lastNumber: UInt64, on channel: ClientChannel) {
            isCommitting = true
            channel.ask(TxCommit()) { [self] reply in
                isCommitting = false
                guard case .success = reply else { return }
                // Nothing is published during a commit, so it covers every publish so far.
                lastSettledTag = lastPublishedTag
                settle(through: lastNumber, isConfirmed: true)
            }
        }

        /// Publishes one message with a prebuilt body. If the order with this number has a flaw and the flow uses
        /// flaws, the body is a flawed one.
        private func send(_ number: UInt64, on channel: ClientChannel) {
            func writeIDAndPublish(_ body: inout [UInt8]) {
                DemoMessage(mark: mark, publisher: publisher, number: number).write(to: &body)
                body.withUnsafeBytes { channel.publish(template, body: $0) }
            }
            let variant = Int(number % UInt64(bodies.count))
            if let flaw = DemoFlaw(order: number), var body = flawedBodies[flaw]?[variant] {
                writeIDAndPublish(&body)
            } else {
                writeIDAndPublish(&bodies[variant])
            }
        }

        private func settle(through number: UInt64, isConfirmed: Bool) {
            _ = ledger.updateAudit(of: flow.queue) {
                $0.settled(through: number, by: publisher, isConfirmed: isConfirmed, at: DeliveryAudits.now)
            }
        }

        /// Handles a `basic.ack` or `basic.nack`: frees its publishes' places in the window, and records their outcome
        /// in the audit. If it answers `timedPublish`, the delay is reported to `beat`, which detects overload.
        private func recordConfirm(_ tag: UInt64, isMultiple: Bool, isAck: Bool) {
            guard let numberOffset else { return }
            if let timedPublish, tag >= timedPublish.tag {
                beat.record(.confirm, .now - timedPublish.sentAt)
                self.timedPublish = nil
            }
            if isMultiple {
                lastSettledTag = max(lastSettledTag, tag)
                settledOutOfOrder = settledOutOfOrder.filter { $0 > lastSettledTag }
                settle(through: numberOffset + tag, isConfirmed: isAck)
            } else {
                settledOutOfOrder.insert(tag)
                while settledOutOfOrder.remove(lastSettledTag + 1) != nil { lastSettledTag += 1 }
                _ = ledger.updateAudit(of: flow.queue) {
                    $0.settled(numberOffset + tag, by: publisher, isConfirmed: isAck, at: DeliveryAudits.now)
                }
            }
        }

        /// Counts a message that was returned as unroutable as refused. The broker confirms it afterwards, although no
        /// queue has it.
        private func handleReturn(_ body: UnsafeRawBufferPointer) {
            guard let message = DemoMessage(body), message.mark == mark else { return }
            _ = ledger.updateAudit(of: flow.queue) {
                $0.settled(message.number, by: publisher, isConfirmed: false, at: DeliveryAudits.now)
            }
        }
    }
}

/// Computes how many messages are due. The rate varies at random, so that the charts look like real traffic.
struct DemoPace {
    private let perSecond: Double
    private let rhythm: DemoRhythm
    /// The fraction of a message that was left over at the last call.
    private var owedMessages = 0.0
    /// The time since the first call, without skipped delays and scaled by the slowdown. `rhythm` uses it as its clock.
    private var seconds = 0.0
    private var lastCallTime: UInt64?

    /// After a delay, at most this many milliseconds' worth of missed messages are sent to catch up.
    private static let maxCatchUp = 3 * (DemoBeat.calm / .milliseconds(1))
    /// The range of the random factor for the rate.
    private static let jitter = 0.85...1.15

    init(perSecond: Double, _ rhythm: DemoRhythm = .steady) {
        self.perSecond = perSecond
        self.rhythm = rhythm
    }

    /// Returns how many messages have become due since the last call. `now` is in milliseconds, and the rate is divided
    /// by `slowdown`.
    mutating func due(at now: UInt64, slowdown: Int) -> Int {
        defer { lastCallTime = now }
        guard let lastCallTime else { return 0 }
        let elapsedMilliseconds = Double(now - min(now, lastCallTime)) / Double(slowdown)
        let stepSeconds = min(elapsedMilliseconds, Self.maxCatchUp) / 1000
        seconds += stepSeconds
        owedMessages += perSecond * rhythm.factor(at: seconds) * stepSeconds * Double.random(in: Self.jitter)
        let count = owedMessages.rounded(.down)
        owedMessages -= count
        return Int(count)
    }
}
