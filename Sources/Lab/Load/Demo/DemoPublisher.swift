internal import WarrenAMQP
internal import WarrenAMQPClient

/// One publisher of a flow: numbers its messages, sends them at the flow's rate, and records their outcome. Messages
/// that are unconfirmed when a connection ends are not sent again.
struct DemoPublisher: Sendable {
    let flow: DemoFlow
    /// Its index in the flow.
    let publisher: Int
    /// Factor for the message rate of the flow.
    let rate: Double
    let ledger: DeliveryAudits
    let beat: DemoBeat

    /// Maximum number of unconfirmed publishes.
    private static let window: UInt64 = 500

    func run(_ channel: ClientChannel, _ ending: DemoLine.Ending) async throws {
        let session = Session(self)
        defer { _ = ledger.write(flow.queue) { $0.disconnected(publisher) } }
        channel.onLoop { session.attach(to: $0) }
        switch flow.safety {
        case .confirms: try await channel.call(ConfirmSelect())
        case .transactions: try await channel.call(TxSelect())
        }
        channel.onLoop { session.tick($0) }
        // End the session in every case, so that it records nothing after this function has returned.
        do {
            try await ending.wait()
        } catch {
            await session.end(channel)
            throw error
        }
        await session.end(channel)
    }

    /// The publishes of one channel. Used only on the channel's event loop.
    private final class Session: @unchecked Sendable {
        private let flow: DemoFlow
        private let publisher: Int
        private let ledger: DeliveryAudits
        private let beat: DemoBeat
        private let mark: UInt32
        private let template: PublishTemplate
        private var bodies: [[UInt8]]
        private let flawedBodies: [DemoFlaw: [[UInt8]]]
        private var pace: DemoPace
        /// The message number before that of the channel's first publish: message number = `base` + delivery tag.
        private var base: UInt64?
        private var published: UInt64 = 0
        private var settled: UInt64 = 0
        /// Tags above `settled` that were settled one by one.
        private var settledBeyond: Set<UInt64> = []
        /// The publish whose confirm is being timed. One at a time is enough to notice a slow broker.
        private var timed: (tag: UInt64, sentAt: ContinuousClock.Instant)?
        private var isCommitting = false
        private var isOver = false

        init(_ owner: DemoPublisher) {
            flow = owner.flow
            publisher = owner.publisher
            ledger = owner.ledger
            beat = owner.beat
            mark = ledger.mark(of: flow.queue)
            bodies = flow.document.bodies()
            let flaws = flow.deadLetterExchange == nil ? [] : DemoFlaw.allCases
            flawedBodies = Dictionary(uniqueKeysWithValues: flaws.map { ($0, owner.flow.document.bodies(with: $0)) })
            pace = DemoPace(perSecond: flow.perSecond * owner.rate / Double(flow.publishers.count), flow.rhythm)
            template = PublishTemplate(
                exchange: flow.exchange, routingKey: flow.key ?? flow.queue, mandatory: true,
                properties: DemoDocument.properties(of: flow.publishers[publisher]))
        }

        func attach(to channel: ClientChannel) {
            channel.onConfirm = { tag, isMultiple, isAck in
                self.confirmed(tag, isMultiple: isMultiple, isAck: isAck)
            }
            channel.onReturn = { self.cameBack($0.body) }
        }

        func end(_ channel: ClientChannel) async {
            await withCheckedContinuation { continuation in
                channel.onLoop { channel in
                    self.isOver = true
                    channel.onConfirm = nil
                    channel.onReturn = nil
                    continuation.resume()
                }
            }
        }

        func tick(_ channel: ClientChannel) {
            guard !isOver else { return }
            let due = pace.due(at: DeliveryAudits.now, slowdown: beat.slowdown)
            if !isCommitting { publish(due, channel) }
            channel.onBeat(of: interval) { [self] in tick($0) }
        }

        /// A commit waits for the disk: more frequent commits would not be faster.
        private var interval: Duration { flow.safety == .transactions ? DemoBeat.calm * beat.slowdown : beat.interval }

        private func publish(_ due: Int, _ channel: ClientChannel) {
            let room =
                DemoPublisher.window - min(published - settled - UInt64(settledBeyond.count), DemoPublisher.window)
            var last: UInt64?
            for _ in 0..<min(due, Int(room)) where channel.isWritable {
                published += 1
                let number = ledger.write(flow.queue) { $0.published(by: publisher) } ?? published
                if base == nil { base = number - 1 }
                send(number, on: channel)
                if flow.safety == .confirms, timed == nil { timed = (published, .now) }
                last = number
            }
            guard flow.safety == .transactions, let last else { return }
            isCommitting = true
            channel.ask(TxCommit()) { [self] reply in
                isCommitting = false
                guard case .success = reply else { return }
                settled = published
                settle(through: last, isConfirmed: true)
            }
        }

        private func send(_ number: UInt64, on channel: ClientChannel) {
            func send(_ body: inout [UInt8]) {
                DemoMessage(mark: mark, publisher: publisher, number: number).write(to: &body)
                body.withUnsafeBytes { channel.publish(template, body: $0) }
            }
            let variant = Int(number % UInt64(bodies.count))
            if let flaw = DemoFlaw(order: number), var body = flawedBodies[flaw]?[variant] {
                send(&body)
            } else {
                send(&bodies[variant])
            }
        }

        private func settle(through number: UInt64, isConfirmed: Bool) {
            _ = ledger.write(flow.queue) {
                $0.settled(through: number, by: publisher, isConfirmed: isConfirmed, at: DeliveryAudits.now)
            }
        }

        private func confirmed(_ tag: UInt64, isMultiple: Bool, isAck: Bool) {
            guard let base else { return }
            if let timed, tag >= timed.tag {
                beat.record(.confirm, .now - timed.sentAt)
                self.timed = nil
            }
            if isMultiple {
                settled = max(settled, tag)
                settledBeyond = settledBeyond.filter { $0 > settled }
                settle(through: base + tag, isConfirmed: isAck)
            } else {
                settledBeyond.insert(tag)
                while settledBeyond.remove(settled + 1) != nil { settled += 1 }
                _ = ledger.write(flow.queue) {
                    $0.settled(base + tag, by: publisher, isConfirmed: isAck, at: DeliveryAudits.now)
                }
            }
        }

        /// The message was returned as unroutable: count it as refused, because the confirm that follows does not mean
        /// that a queue has it.
        private func cameBack(_ body: UnsafeRawBufferPointer) {
            guard let message = DemoMessage(body), message.mark == mark else { return }
            _ = ledger.write(flow.queue) {
                $0.settled(message.number, by: publisher, isConfirmed: false, at: DeliveryAudits.now)
            }
        }
    }
}

/// Computes how many messages are due. The rate varies at random, so that the charts look like real traffic.
struct DemoPace {
    private let perSecond: Double
    private let rhythm: DemoRhythm
    private var owed = 0.0
    private var seconds = 0.0
    private var last: UInt64?

    /// A delayed publisher catches up on at most this much time, milliseconds.
    private static let arrears = 3 * (DemoBeat.calm / .milliseconds(1))

    init(perSecond: Double, _ rhythm: DemoRhythm = .steady) {
        self.perSecond = perSecond
        self.rhythm = rhythm
    }

    /// `now` is in milliseconds. The time since the last call counts `slowdown` times less.
    mutating func due(at now: UInt64, slowdown: Int) -> Int {
        defer { last = now }
        guard let last else { return 0 }
        let elapsed = Double(now - min(now, last)) / Double(slowdown)
        let step = min(elapsed, Self.arrears) / 1000
        seconds += step
        owed += perSecond * rhythm.factor(at: seconds) * step * Double.random(in: 0.85...1.15)
        let count = owed.rounded(.down)
        owed -= count
        return Int(count)
    }
}
