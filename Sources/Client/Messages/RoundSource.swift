internal import NIOCore
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// The messages of a queue, for a move that must limit what is on its way: because a requeue could drop a message, or
/// because the move has a rate. A round is requested only when the one before is at the target or in the safety copy.
///
/// If the first round is only a sample, and shows no risk, a ``QueueSource`` reads the rest at full speed.
final class RoundSource: MoveSource {
    /// With a rate, a round has the messages of this many seconds.
    private static let secondsPerRound = 2

    private let order: MoveOrder
    private let queue: SourceQueue
    private let reader: RoundReader
    private let onlySamples: Bool
    private let state: NIOLoopBoundBox<State>

    private struct State {
        var isInRound = false
        var isExhausted = false
        var successor: QueueSource?
        /// The acknowledgements that wait for the end of the round, or for the delivery limit to be lifted.
        var deferred: [MoveLedger.Acknowledgement] = []
    }

    /// `order` is that of the plan, with its count reduced to what the source has and the target can take.
    init(_ order: MoveOrder, from queue: SourceQueue) {
        let plan = queue.plan
        self.order = order
        self.queue = queue
        // A stream of deliveries cannot be stopped safely, which a limit that cannot be lifted may require.
        let mayStream = plan.obstacleToLift == nil && order.rate == nil && !order.holdsMessages
        onlySamples = plan.mustSampleMessages && mayStream
        reader = RoundReader(queue, consumerTagPrefix: QueueSource.consumerTag + ".")
        state = .makeBoxSendingValue(State(), eventLoop: queue.channel.eventLoop)
    }

    private var channel: ClientChannel { queue.channel }
    private var start: QueueLength { queue.start }
    private var successor: QueueSource? { state.value.successor }
    var isExhausted: Bool { successor?.isExhausted ?? state.value.isExhausted }
    var isDelivering: Bool { state.value.isInRound }
    var readyAtStart: Int? { start.ready }
    var receivedBytes: Int { channel.receivedBodyBytes }

    func begin(for run: MoveRun) async throws(ClientError) {
        channel.onLoop { [reader] channel in
            channel.onDelivery = { delivery in
                run.receive(delivery)
                reader.recordDelivery(bytes: delivery.body.count)
            }
            channel.reportEvents(to: run)
        }
    }

    func supply(_ run: MoveRun) {
        sendDeferredAcknowledgements()
        guard !state.value.isInRound, successor == nil, !isExhausted, run.isReadyForRound else { return }
        let staying = run.progress.tally.held(by: order)
        let unread = (order.selection.isEmpty ? order.count : start.ready) - reader.received
        let paced = order.rate.map { $0 * Self.secondsPerRound } ?? .max
        let size = min(unread, order.prefetch - staying, paced, reader.roundLimit(forBytes: HoldStatus.maxBytes))
        guard size > 0 else {
            state.value.isExhausted = true
            if unread > 0, !order.holdsMessages { run.end(because: QueueSource.blockage(by: staying)) }
            return
        }

        state.value.isInRound = true
        if onlySamples, reader.received > 0, !queue.safety.isRequeueRisky, !queue.isLifting {
            return handOver(unread, for: run)
        }
        Task {
            let result = await readRound(of: size)
            run.executeOnLoop { [self] in finishRound(result, for: run) }
        }
    }

    /// Starting the successor counts as a round, so that a stop waits for it.
    private func handOver(_ count: Int, for run: MoveRun) {
        var rest = order
        rest.count = count
        let source = QueueSource(rest, from: queue)
        state.value.successor = source
        run.limitAcknowledgements(to: source.allowance)
        Task {
            var result = RoundResult.ended(.complete)
            do throws(ClientError) { try await source.begin(for: run) } catch { result = .linkFailed(error) }
            run.executeOnLoop { [self, result] in finishRound(result, for: run) }
        }
    }

    /// A message that a requeue could drop must be saved as soon as possible, so the reading never pauses then.
    func setReading(_ isReading: Bool) {
        channel.isReading = isReading || queue.isLifting || queue.safety.isRequeueRisky
    }

    func tick(_ run: MoveRun) {
        sendDeferredAcknowledgements()
        if !queue.isLifting { successor?.tick(run) }
    }

    private enum RoundResult {
        case ended(RoundReader.End)
        case copyFailed(MessageFileError)
        case linkFailed(ClientError)
    }

    private func readRound(of size: Int) async -> RoundResult {
        if let failure = await queue.safety.flush() { return .copyFailed(failure) }
        if let reason = await queue.reasonToStop() { return .ended(.stalled(order.unreadRest(because: reason))) }
        do { return .ended(try await reader.read(size)) } catch { return .linkFailed(error) }
    }

    private func finishRound(_ result: RoundResult, for run: MoveRun) {
        state.value.isInRound = false
        sendDeferredAcknowledgements()
        switch result {
        case .ended(.complete): break
        case .ended(.queueIsEmpty): state.value.isExhausted = true
        case .ended(.stalled(let reason)): run.end(because: reason)
        case .copyFailed(let failure): run.end(after: failure)
        case .linkFailed(let error): run.fail(error)
        }
        run.advance()
    }

    func stop(for run: MoveRun) async throws(ClientError) {
        await run.wait { [self] in !state.value.isInRound }
        // The broker requeues what is on its way to a consumer that is cancelled.
        await queue.waitForLift()
        try await run.onLoop { [self] in successor }?.stop(for: run)
    }

    func acknowledge(_ tag: UInt64, multiple: Bool) {
        state.value.deferred.append(MoveLedger.Acknowledgement(tag: tag, multiple: multiple))
        sendDeferredAcknowledgements()
    }

    private func sendDeferredAcknowledgements() {
        guard !state.value.deferred.isEmpty, !state.value.isInRound else { return }
        if successor != nil, queue.isLifting { return }
        for ack in exchange(&state.value.deferred, with: []) { queue.acknowledge(ack.tag, multiple: ack.multiple) }
    }

    func end(heldSince: ContinuousClock.Instant, for run: MoveRun) async throws(ClientError) {
        await queue.waitForLift()
        await run.onLoop { [self] in sendDeferredAcknowledgements() }
        try await queue.end(heldSince: heldSince)
    }

    func finish(_ tally: inout MoveTally) {
        if let successor { return successor.finish(&tally) }
        if channel.failure != nil { queue.safety.recordUnreceived(reader.outstanding) }
        queue.complete(&tally, of: order)
    }
}
