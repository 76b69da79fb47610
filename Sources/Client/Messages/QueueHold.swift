internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// The first messages of a queue, which stay unacknowledged while the user browses them. Messages are identified by
/// their delivery tags, so a move affects exactly the chosen ones, even if some are identical or the queue has other
/// consumers.
///
/// Messages are read in rounds, so that the body sizes seen so far can limit the size of the next one.
final class QueueHold: MessageSource, MessageMoving {
    private struct Contents {
        /// The messages that the caller has not dequeued yet.
        var newMessages: [ReadMessage] = []
        /// The number of messages that are held but not shown, because the byte limit was reached.
        var unshownCount = 0
        var bytes = 0
        var status = HoldStatus()
        /// Why the messages are no longer held.
        var failure: String?
        var reading: Task<Void, Never>?
        var runningMoves = 0
        var closing: Task<Void, Never>?
        /// Ends the hold before the queue's consumer timeout.
        var timer: Task<Void, any Error>?
        /// Why a move must stop, although the messages are still held.
        var overdueReason: String?
        /// How many messages were held when they began to go back.
        var returnedCount: Int?
    }

    private static let maxRound = 500
    /// The time between two checks while waiting for a move.
    private static let pollInterval: Duration = .milliseconds(20)

    private let queue: SourceQueue
    private let connection: ClientConnection
    private let reader: RoundReader
    private let mover: MessageMover
    private let beganAt = ContinuousClock.now
    private let contents = Mutex(Contents())
    private var plan: MovePlan { queue.plan }
    private var channel: ClientChannel { queue.channel }
    private var safety: SafetyCopy { queue.safety }

    /// Begins to read.
    /// - Throws: A `ClientError`, or a `MessageFileError` if the safety copy cannot be made.
    init(_ plan: MovePlan, on connection: ClientConnection, mover: MessageMover, at endpoint: any Inspecting)
        async throws
    {
        self.connection = connection
        self.mover = mover
        let lift = LimitLift(for: plan, at: endpoint)
        queue = try await SourceQueue(plan, on: connection, lift: lift, mover: mover, at: endpoint)
        reader = RoundReader(queue, consumerTagPrefix: HoldStatus.tagPrefix)
        setCallbacks()
        contents.withLock {
            $0.status.isHarmedByReturn = plan.isHarmedByReturn
            $0.status.delayed = plan.delayedCount
        }
        let reading = startReading(readyCount: queue.start.ready)
        let timer = startHoldTimer()
        contents.withLock {
            $0.reading = reading
            $0.timer = timer
        }
    }

    /// Records the channel's deliveries, and marks the hold as failed if the consumer, the channel or the safety copy
    /// fails.
    private func setCallbacks() {
        channel.onLoop { [self] channel in
            channel.onDelivery = { [weak self] in self?.recordDelivery($0) }
            channel.onCancel = { [weak self] _ in
                self?.fail("the queue was deleted, or the broker took its messages back")
            }
            var receivedBytes = 0
            channel.onBatchEnd = { [weak self, unowned channel] in
                if channel.receivedBodyBytes != receivedBytes { self?.mover.progressClock.touch() }
                receivedBytes = channel.receivedBodyBytes
                self?.safety.flushIfNeeded { [weak self] in self?.fail($0.description) }
            }
            channel.onEnd = { [weak self] error in
                // An overdue hold closes the connection itself, and then gives its own reason.
                if self?.contents.withLock({ $0.overdueReason }) == nil { self?.fail("\(error)") }
            }
        }
    }

    private func startReading(readyCount: Int) -> Task<Void, Never> {
        Task { [self] in
            do throws(ClientError) {
                try await read(min(plan.order.count, readyCount, HoldStatus.maxMessages))
            } catch {
                safety.recordUnreceived(reader.outstanding)
                fail("\(error)")
            }
            contents.withLock { $0.status.isReading = false }
        }
    }

    /// Starts the task that puts the messages back before the broker's consumer timeout.
    private func startHoldTimer() -> Task<Void, any Error> {
        Task { [weak self, holdTime = queue.holdTime] in
            try await Task.sleep(for: holdTime)
            let time = Int(holdTime / .milliseconds(1)).asDuration
            let reason = "the messages were put back after \(time), before the broker's consumer timeout"
            self?.contents.withLock { $0.overdueReason = reason }
            await self?.close()
            self?.fail(reason)
        }
    }

    /// How many messages are held and how many are not shown yet. The hold counts as still reading until the caller has
    /// dequeued every message.
    var hold: HoldStatus? {
        contents.withLock { contents in
            var status = contents.status
            status.held = contents.returnedCount ?? queue.unacked.count
            status.isReading = status.isReading || !contents.newMessages.isEmpty
            status.waiting += contents.unshownCount
            return status
        }
    }

    /// Why the messages are no longer held; nil while they are.
    var failure: String? { contents.withLock { $0.failure } }

    private func recordDelivery(_ delivery: ClientChannel.Delivery) {
        var message = ReadMessage(delivery.message)
        message.tag = delivery.tag
        queue.record(delivery, message, isHeld: true)
        contents.withLock { contents in
            // Bodies that are much larger than the earlier ones can reach the byte limit in the middle of a round.
            // The remaining messages of that round are held, but not shown.
            if contents.bytes < HoldStatus.maxBytes {
                contents.newMessages.append(message)
            } else {
                contents.unshownCount += 1
            }
            contents.bytes += message.size
        }
        reader.recordDelivery(bytes: message.size)
    }

    private func fail(_ reason: String) { contents.withLock { $0.failure = $0.failure ?? reason } }

    /// Reads round after round, until `count` messages are held, the byte limit is reached, or the queue delivers no more.
    private func read(_ count: Int) async throws(ClientError) {
        var mayDeliver = true
        while !Task.isCancelled, failure == nil {
            // Count even after the last round, so that the status shows how many messages still wait.
            let ready = try await channel.count(queue.name).ready
            let remainingBytes = contents.withLock { contents in
                contents.status.waiting = ready
                return HoldStatus.maxBytes - contents.bytes
            }
            let size = min(count - reader.received, ready, Self.maxRound, reader.roundLimit(forBytes: remainingBytes))
            guard size > 0, mayDeliver else { return }

            // Nothing more is requested until the messages that a requeue could drop are on the disk.
            if let failure = await safety.flush() { return fail(failure.description) }
            if let reason = await queue.reasonToStop() { return contents.withLock { $0.status.stopReason = reason } }
            if case .stalled = try await reader.read(size) { mayDeliver = false }
        }
    }

    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage] {
        try contents.withLock { contents throws(EndpointError) in
            if let failure = contents.failure { throw .unreachable("AMQP", reason: .other(failure)) }
            defer { contents.newMessages.removeFirst(min(count, contents.newMessages.count)) }
            return Array(contents.newMessages.prefix(count))
        }
    }

    // MARK: Moving

    /// Moves the messages that the order lists, which must all be held. It then moves as many further messages from the
    /// queue as ``MoveOrder/remainder`` asks for.
    func move(
        _ order: MoveOrder, at endpoint: any Inspecting, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally {
        let reading = try contents.withLock { contents throws(EndpointError) in
            guard contents.failure == nil, contents.closing == nil,
                order.listed.allSatisfy({ $0.tag.map(queue.unacked.contains) == true })
            else { throw .notBegun("the move", reason: "the messages are no longer held; read the queue again") }
            contents.runningMoves += 1
            return contents.reading
        }
        defer { contents.withLock { $0.runningMoves -= 1 } }
        // Stop reading first, because no delivery may be acknowledged during a round.
        reading?.cancel()
        await reading?.value
        let movePlan = try await MovePlan.read(order, at: endpoint)
        let holder = Holder(
            queue: queue, objection: { [self] in order.keeps ? nil : await doubtAboutHold() },
            obstacle: { [self] in contents.withLock { $0.failure ?? $0.overdueReason } })
        var tally = try await mover.run(movePlan, at: endpoint, holder: holder, to: nil, report: report)
        guard order.remainder > 0, tally.problem == nil, !Task.isCancelled else { return tally }
        if let reason = contents.withLock({ $0.status.stopReason }) {
            tally.problem = order.unreadRest(because: reason)
            return tally
        }
        return await moveRemainder(of: order, after: tally, at: endpoint, report: report)
    }

    /// Why the messages may not be held any more, although their channel is open. Only a proof ends the hold.
    private func doubtAboutHold() async -> String? {
        let unknown = "it is unknown whether the messages are still held"
        do throws(EndpointError) {
            guard let isOver = try await queue.hasTakenMessagesBack() else { return unknown }
            guard isOver else { return nil }
        } catch {
            // A cancelled move stops by itself.
            return Task.isCancelled ? nil : "\(unknown): \(error.message)"
        }
        fail(
            "the broker has put the messages back while a node was silent, and their order may have changed; "
                + "read the queue again")
        return failure
    }

    /// Starts a second run for the unread messages behind the listed ones. Returns the first run's `tally` combined
    /// with that of the second.
    private func moveRemainder(
        of order: MoveOrder, after tally: MoveTally, at endpoint: any Inspecting,
        report: @escaping @Sendable (MoveTally) -> Void
    ) async -> MoveTally {
        // Take the remainder directly from the queue. This hold keeps the messages that it has read but not moved
        // unacknowledged, so the broker does not deliver them to the second run.
        var remainderOrder = order
        remainderOrder.source = .queue
        remainderOrder.count = order.remainder
        remainderOrder.remainder = 0
        var remainderTally = MoveTally()
        do throws(EndpointError) {
            let remainderPlan = try await MovePlan.read(remainderOrder, at: endpoint)
            remainderTally = try await mover.run(remainderPlan, at: endpoint, to: nil, sharing: queue.lift) {
                report(tally.followed(by: $0))
            }
        } catch {
            remainderTally.problem = error.message
        }
        // The remainder includes messages that are held but not shown, which the second run could not reach. Report
        // them as beyond the hold's limit, but no more of them than the second run fell short by.
        let unreachedCount = max(0, order.remainder - remainderTally.seen)
        let unshownCount = contents.withLock { $0.unshownCount }
        remainderTally.beyondLimit += min(unshownCount, unreachedCount)
        return tally.followed(by: remainderTally)
    }

    /// Puts the messages back. Waits for a running move first, because its messages would otherwise be duplicated.
    func close() async {
        let closing = contents.withLock { contents in
            // Use a new task, so that the messages are put back even if the calling task is cancelled.
            let closing = contents.closing ?? Task { [reading = contents.reading] in await putBack(after: reading) }
            contents.closing = closing
            contents.timer?.cancel()
            return closing
        }
        await closing.value
    }

    /// Stops the `reading` task, waits for running moves, requeues the held messages and closes the connection. It then
    /// records which messages may have been lost.
    private func putBack(after reading: Task<Void, Never>?) async {
        reading?.cancel()
        await reading?.value
        while contents.withLock({ $0.runningMoves > 0 }) { try? await Task.sleep(for: Self.pollInterval) }
        // Closing the channel would requeue them too, but out of order, and as failed deliveries. After an error the broker
        // has done just that, and the safety copy is kept.
        contents.withLock { $0.returnedCount = queue.unacked.count }
        try? await queue.end(heldSince: beganAt)
        await connection.close()
        var outcome = queue.outcome
        outcome.remainingPolicy = await queue.lift.remove(countingWith: mover)
        let risk = await safety.finish()
        contents.withLock { [outcome] in
            $0.status.atRisk = risk
            $0.status.returning = outcome
        }
    }
}
