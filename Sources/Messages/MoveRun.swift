internal import AMQP
internal import AMQPClient
internal import ManagementModel
internal import MessagesModel
internal import NIOCore

/// One move from a source to a target: a message is acknowledged at the one only after the other has confirmed it.
///
/// All state belongs to one event loop, which is also that of the connections.
final class MoveRun: @unchecked Sendable {
    /// How long the new place may confirm nothing, unless the broker has blocked the connection.
    private static let patience: TimeAmount = .seconds(30)
    /// How long a stopped move waits for confirms.
    private static let stopPatience: TimeAmount = .seconds(5)
    /// How long the consumers of a full queue at the target may make no room.
    private static let roomPatience: TimeAmount = .seconds(10)
    private static let reportInterval: TimeAmount = .milliseconds(200)

    /// What a move must mind on the broker that it publishes to.
    struct Publishing {
        /// The user of the connection; nil after a login by certificate, which may stand for any user.
        let user: String?
        var room: TargetRoom
        let meter: QueueMeter
        /// Why the order's count is lower than the user's; nil if it is not.
        var cutShort: String?
    }

    private let order: MoveOrder
    private let source: any MoveSource
    private let target: any MoveTarget
    private let loop: any EventLoop
    private let report: @Sendable (MoveTally) -> Void
    /// Nil if the target is no broker.
    private var publishing: Publishing?

    private(set) var ledger: MoveLedger
    /// When a message last came, or was answered.
    private(set) var heardAt = NIODeadline.now()
    /// Why the first postponed delivery waits; nil if it waits only for the window.
    private var shortage: TargetRoom.Shortage?
    private var isMeasuring = false
    private var hasBegun = false
    private var isTaking = true
    private var isStopped = false
    private var isFinished = false
    private var failure: ClientError?
    private var problem: String?
    /// Deliveries that arrived while the window or the target was full.
    private var postponed = CircularBuffer<KeptDelivery>()
    private var reported: MoveTally?
    private var waiter: (isOver: @Sendable () -> Bool, continuation: CheckedContinuation<Void, Never>)?
    private var properties = WireWriter()

    init(
        _ order: MoveOrder, from source: any MoveSource, to target: any MoveTarget, publishing: Publishing?,
        on loop: any EventLoop, report: @escaping @Sendable (MoveTally) -> Void
    ) {
        (self.order, self.source, self.target, self.publishing) = (order, source, target, publishing)
        (self.loop, self.report) = (loop, report)
        ledger = MoveLedger(keeps: order.keeps, allowance: source.allowance)
    }

    /// Moves messages until the order is done. Cancelling the task ends the move in order.
    func run() async -> MoveTally {
        await withTaskCancellationHandler {
            await move()
        } onCancel: {
            soon { [self] in
                isStopped = true
                wake()
            }
        }
    }

    private func move() async -> MoveTally {
        await onLoop { [self] in tick() }
        do throws(ClientError) {
            try await target.begin(for: self)
            try await source.begin(for: self)
            await onLoop { [self] in
                hasBegun = true
                goOn()
            }
            await wait { [self] in hasEnough }
            await onLoop { [self] in stopTaking() }
            try await source.stop(for: self)
            // Acknowledge the confirmed messages before waiting for the others: messages that are not acknowledged when the
            // process ends are at both places.
            await onLoop { [self] in acknowledge(ledger.deliveriesEnded()) }
            await wait { [self] in ledger.unanswered == 0 || hasWaitedEnough }
            let requeues = await onLoop { [self] in
                acknowledge(ledger.deliveriesEnded())
                return ledger.unanswered == 0 && ledger.holdsAny
            }
            try await source.end(requeues: requeues)
        } catch {
            await onLoop { [self] in fail(error) }
        }
        return await onLoop { [self] in finish() }
    }

    // MARK: For the source and the target

    /// Whether the source should give another message now.
    var takesMore: Bool { hasBegun && wantsMore && !isFull && postponed.isEmpty && target.isWritable }

    func receive(_ delivery: ClientChannel.Delivery) {
        let mustWait = isTaking && (isFull || !postponed.isEmpty)
        if mustWait || !handle(delivery) { postponed.append(KeptDelivery(delivery)) }
        steer()
    }

    /// The target has confirmed or refused a message; with `multiple`, all up to it.
    func answer(_ number: UInt64, multiple: Bool, isConfirm: Bool) {
        guard !isFinished else { return }
        heardAt = .now()
        acknowledge(ledger.answer(number, multiple: multiple, isConfirm: isConfirm))
        if ledger.isRefused { end(because: "the new place refuses messages; it may be full") }
    }

    /// The broker has returned a message.
    func comeBack(_ message: ClientMessage) {
        // Behind class, weight and size of the body.
        let properties = UnsafeRawBufferPointer(rebasing: message.header.dropFirst(12))
        let isKnown = ledger.comeBack(fingerprint: fingerprint(message.published.routingKey, properties, message.body))
        // LavinMQ also returns a message that a full queue refuses.
        if case .queue(let name) = order.target { return end(because: "the queue '\(name)' is gone or full") }
        if !isKnown { end(because: "a message came back that looks like none of those that were sent") }
    }

    /// Takes the postponed deliveries that can go now, and asks for more.
    @Sendable func goOn() {
        guard !isFinished else { return }
        while !isFull, shortage == nil, let next = postponed.first {
            next.give { if handle($0) { postponed.removeFirst() } }
        }
        source.supply(self)
        // A queue that was just found full is measured again at the next tick.
        if shortage?.reason == nil { measure() }
        steer()
        wake()
    }

    func end(because reason: String) {
        problem = problem ?? reason
        wake()
    }

    /// A connection or a channel has ended.
    func fail(_ error: ClientError) {
        failure = failure ?? error
        wake()
    }

    /// Runs work on the loop, after what it does now.
    func soon(_ work: @escaping @Sendable () -> Void) { loop.execute(work) }

    /// Returns once `isOver` is true. It is checked after each event, and a few times a second.
    func wait(until isOver: @escaping @Sendable () -> Bool) async {
        await withCheckedContinuation { continuation in
            soon { [self] in
                waiter = (isOver, continuation)
                wake()
            }
        }
    }

    // MARK: On the loop

    /// Whether the window is full: its messages may be at both places if the process is killed.
    private var isFull: Bool { ledger.unsettled >= MoveOrder.window }

    /// Passes a delivery on, or holds it. Returns false if it must wait for room at the target.
    private func handle(_ delivery: ClientChannel.Delivery) -> Bool {
        do throws(WireError) {
            if !isTaking || ledger.taken >= order.count || holdsAll {
                ledger.hold(delivery.tag, .surplus)
            } else if let reason = try passOn(delivery) {
                ledger.hold(delivery.tag, reason)
                source.passOver(delivery.tag)
            }
        } catch {
            ledger.hold(delivery.tag, .unroutable)
            end(because: "a message has properties that cannot be read")
        }
        guard isTaking, let shortage else {
            heardAt = .now()
            return true
        }
        if let reason = shortage.reason, !shortage.mayPass || NIODeadline.now() - heardAt > Self.roomPatience {
            end(because: reason)
        }
        return false
    }

    /// Measures the queue that lacks room, once all published messages count in its length.
    private func measure() {
        guard wantsMore, !isMeasuring, ledger.unanswered == 0, let queue = shortage?.queue, let publishing else {
            return
        }
        isMeasuring = true
        Task { [self, meter = publishing.meter, withBytes = publishing.room.needsBytes(of: queue)] in
            do throws(EndpointError) {
                let length = try await meter.measure(queue, withBytes: withBytes)
                soon { [self] in
                    self.publishing?.room.record(length, of: queue)
                    (isMeasuring, shortage) = (false, nil)
                    goOn()
                }
            } catch {
                let reason = if case .notBegun(_, let reason) = error { reason } else { error.message }
                soon { [self] in if wantsMore { end(because: reason) } }
            }
        }
    }

    /// Gives a message to the target; returns the reason if it stays. Sets `shortage` if it must wait.
    private func passOn(_ delivery: ClientChannel.Delivery) throws(WireError) -> MoveLedger.Reason? {
        let message = delivery.message
        let claimed = try ContentHeaderScan(payload: message.header).userID
        let read = order.selection.isEmpty && order.target != .origin ? nil : ReadMessage(message)
        if let read, !order.selection.matches(read) { return .unselected }
        if let claimed, let publishing, publishing.user.map({ claimed.elementsEqual($0.utf8) }) != true {
            return .foreign
        }
        let place: Place
        switch order.target {
        case .queue(let name): place = ("", name)
        case .exchange(let name): place = (name, message.published.routingKey)
        case .file, .nowhere: place = (message.published.exchange, message.published.routingKey)
        case .origin:
            guard let origin = read?.origin, origin !== order.from.name, origin.utf8.count <= 255 else {
                return .unroutable
            }
            place = ("", origin)
        }
        let body = order.body
        shortage = publishing?.room.reserve(
            exchange: place.exchange, key: place.key, headerBytes: message.header.count,
            bodyBytes: body?.count ?? message.body.count)
        guard shortage == nil else { return nil }
        properties.reset()
        try ContentHeader.rewriteProperties(of: message.header, into: &properties, Self.change)
        func put(_ body: UnsafeRawBufferPointer) {
            ledger.publish(delivery.tag, fingerprint: fingerprint(place.key, properties.bytes, body))
            target.put(place, properties: properties.bytes, body: body, for: self)
        }
        if let body { body.withUnsafeBytes(put) } else { put(message.body) }
        return nil
    }

    /// Drops the broker's own counters, which would go on counting in the new queue; RabbitMQ 4.3 counts every read.
    /// Renames `CC`, which would send the message to other queues again (RabbitMQ, "Sender-Selected Distribution"). The
    /// new names sort as the old ones do: RabbitMQ 4 sorts headers, and a returned message must look as it was sent.
    private static func change(_ name: UnsafeRawBufferPointer) -> HeaderChange {
        switch name.count {
        case 2 where name.elementsEqual("CC".utf8): .rename("CC-moved")
        case 3 where name.elementsEqual("BCC".utf8): .rename("BCC-moved")
        case 16 where name.elementsEqual("x-acquired-count".utf8) || name.elementsEqual("x-delivery-count".utf8): .drop
        default: .keep
        }
    }

    /// By which a returned message is known. Only a broker returns any.
    private func fingerprint(_ key: String, _ properties: UnsafeRawBufferPointer, _ body: UnsafeRawBufferPointer) -> Int
    {
        guard order.publishes else { return 0 }
        var hasher = Hasher()
        hasher.combine(key)
        hasher.combine(bytes: properties)
        hasher.combine(bytes: body)
        return hasher.finalize()
    }

    private func acknowledge(_ acknowledgements: [MoveLedger.Acknowledgement]) {
        for one in acknowledgements { source.acknowledge(one.tag, multiple: one.multiple) }
    }

    /// Reads the queue only while the new place keeps up.
    private func steer() { source.steer(isReading: !isTaking || target.isWritable && postponed.isEmpty) }

    private func stopTaking() {
        isTaking = false
        ledger.holdAcknowledgements()
        while let next = postponed.popFirst() { ledger.hold(next.tag, .surplus) }
        steer()
        heardAt = .now()
    }

    private func finish() -> MoveTally {
        isFinished = true
        ledger.abandon()
        var tally = ledger.tally
        tally.problem = problem ?? failure.map { "\($0)" } ?? (tally.seen >= order.count ? publishing?.cutShort : nil)
        target.finish()
        source.finish(&tally)
        return tally
    }

    // MARK: Waiting

    /// Whether the source should deliver more. `isTaking` becomes false later: on a busy machine, `move` may go on only
    /// after many seconds.
    private var wantsMore: Bool { isTaking && !hasEnough }

    /// Whether nothing more is to be taken from the source.
    private var hasEnough: Bool {
        if isStopped || failure != nil || problem != nil || ledger.taken >= order.count { return true }
        if source.isExhausted, postponed.isEmpty { return true }
        return order.holdsMessages ? holdsAll : order.source == .queue && ledger.tally.seen >= order.count
    }

    /// Whether as many messages are held as may be.
    private var holdsAll: Bool { order.holdsMessages && ledger.tally.held(by: order) >= order.prefetch }

    private var hasWaitedEnough: Bool {
        if failure != nil { return true }
        let limit = isStopped ? Self.stopPatience : Self.patience
        return NIODeadline.now() - heardAt > limit && (isStopped || target.blockedReason == nil)
    }

    private func wake() {
        guard let waiter, waiter.isOver() else { return }
        self.waiter = nil
        waiter.continuation.resume()
    }

    private func onLoop<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in soon { continuation.resume(returning: work()) } }
    }

    private func tick() {
        guard !isFinished else { return }
        source.tick(self)
        measure()
        if wantsMore, ledger.unanswered > 0, hasWaitedEnough {
            end(because: "nothing was confirmed for \(Self.patience.nanoseconds / 1_000_000_000) s")
        }
        var tally = ledger.tally
        tally.waitsFor = target.blockedReason.map { "the broker takes no messages now: \($0)" } ?? shortage?.reason
        if tally != reported {
            reported = tally
            report(tally)
        }
        wake()
        loop.scheduleTask(in: Self.reportInterval) { [self] in tick() }
    }
}
