internal import DequeModule
internal import Foundation
internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// One move from a source to a target. A message is acknowledged at the source only after the target has confirmed it.
///
/// All mutable state is confined to one event loop, which is also the loop of the connections. ``run()``,
/// ``executeOnLoop(_:)`` and ``wait(until:)`` may be called from any thread. Every other entry point checks that it
/// runs on the loop.
final class MoveRun: @unchecked Sendable {
    /// How long to wait for the target's next confirm, unless the broker has blocked the connection.
    private static let confirmPatience: TimeAmount = .seconds(30)
    /// How long a stopped move waits for confirms.
    private static let stopPatience: TimeAmount = .seconds(5)
    /// How long to wait for the consumers of a full target queue to make room.
    private static let roomPatience: TimeAmount = .seconds(10)
    /// Messages that are due within this time are published together.
    private static let paceStep: TimeAmount = .milliseconds(10)
    private static let reportInterval: TimeAmount = .milliseconds(200)

    private static let maxNamedMessages = 3
    /// What a move must take into account on the broker that it publishes to.
    struct Publishing {
        /// The user of the connection; nil after a login by certificate, which may stand for any user.
        let user: String?
        /// Whether the broker lets the connection's user publish messages whose `user-id` names another user.
        let isImpersonator: Bool
        var room: TargetRoom
        let meter: QueueMeter
        let probe: PermissionProbe
        var watch = TargetWatch()
        /// Why fewer messages are moved than the user asked for; nil if the count was not reduced.
        var reasonForReducedCount: String?
    }

    struct Progress {
        let tally: MoveTally
        /// Messages that are being moved or have been moved.
        let taken: Int
        /// Messages that the target has neither confirmed nor refused yet.
        let unanswered: Int
        /// When a message last arrived, or was confirmed or refused.
        let lastActivityAt: NIODeadline
    }

    /// What to move. Its count is already reduced to the messages that the source has and the target has room for.
    private let order: MoveOrder
    private var router: MoveRouter
    private let safety: SafetyCopy
    /// The byte strings to search for in a message's raw properties, to decide whether they must be decoded
    /// (``MovePlan/notableTexts``). Nil if the properties of every message are decoded.
    private let notableTexts: [[UInt8]]?
    private let source: any MoveSource
    /// Nil unless the source reads a queue.
    private let queue: SourceQueue?
    private let target: any MoveTarget
    private let loop: any EventLoop
    private let report: @Sendable (MoveTally) -> Void
    /// Nil if the target is not a broker.
    private var publishing: Publishing?

    private var ledger: MoveLedger
    /// Nil unless the order has a rate.
    private var pace: Pace?
    private var isPaceTimerSet = false
    /// Whether a stop first passes on the messages that were requested, because a requeue could drop them.
    private var finishesRequested: Bool { order.source == .queue && safety.isRequeueRisky }
    /// The target whose policies have become stricter during the move.
    private var stricterTarget: MovePlan.StricterTarget?
    /// When the first delivery was held until the end of the move.
    private var heldSince: ContinuousClock.Instant?
    private let clock: ProgressClock
    /// The latest activity and the source's bytes at the last tick.
    private var lastSeen: (activityAt: NIODeadline, bytes: Int)?
    /// When a message last arrived, or was confirmed or refused.
    private var lastActivityAt = NIODeadline.now()
    private var silence = SilenceMeter()
    /// Why the first postponed delivery does not fit into the target; nil if no delivery is waiting for room.
    private var shortage: TargetRoom.Shortage?
    private var isMeasuring = false
    /// The router knows which of the checked permissions are missing.
    private var permissionChecks = PermissionChecks()
    private var caveats = MoveCaveats()
    /// A message may be republished through its original exchange if that routes only to the target queues. These are
    /// the exchanges that were used in this way. They are checked for new bindings after the move.
    private var usedOriginalExchanges: Set<ExactName> = []
    private var hasBegun = false
    /// Whether messages are still being taken from the source. Once this is false, new deliveries are only held.
    private var isTaking = true
    /// Whether the task of the move was cancelled.
    private var isStopped = false
    private var isFinished = false
    /// The error that ended one of the move's connections or channels.
    private var failure: ClientError?
    private var hasDiskFailed = false
    /// Why the move ended early, if ``end(because:)`` ended it.
    private var problem: String?
    /// The deliveries that must wait, because too many messages are unsettled, the target is full, or a permission is
    /// being checked.
    private var postponed = Deque<(delivery: KeptDelivery, message: ReadMessage)>()
    /// The deliveries that wait for a message with each field that the selection negates.
    private var undecided: [(delivery: KeptDelivery, message: ReadMessage)] = []
    private var undecidedBytes = 0
    private var trial = BodyTrial()
    /// Nil unless the move removes messages that a new limit at its target could drop, and may keep a copy.
    private var recent: RecentMessages?
    /// See ``MoveTally/oversized``.
    private var oversized: [String] = []
    /// The number of dead letters that were sent back to each origin queue.
    private var destinations: [ExactName: Int] = [:]
    private var reported: MoveTally?
    private var waiter: (isOver: @Sendable () -> Bool, continuation: CheckedContinuation<Void, Never>)?
    private var properties = PropertyRewriter()

    init(
        _ order: MoveOrder, _ plan: MovePlan, from source: any MoveSource, reading queue: SourceQueue?,
        to target: any MoveTarget,
        publishing: Publishing?, safety: SafetyCopy, on loop: any EventLoop, clock: ProgressClock,
        report: @escaping @Sendable (MoveTally) -> Void
    ) {
        self.order = order
        self.source = source
        self.queue = queue
        self.target = target
        self.publishing = publishing
        self.loop = loop
        self.report = report
        self.safety = safety
        self.clock = clock
        pace = order.rate.map(Pace.init)
        if order.replacesOriginals, order.safetyCopies != nil, publishing != nil { recent = RecentMessages() }

        router = MoveRouter(plan)
        notableTexts = plan.readsAllProperties ? nil : plan.notableTexts.map { Array($0.utf8) }
        ledger = MoveLedger(keeps: order.keeps, allowance: source.allowance)
    }

    /// Moves messages until the order is done. Cancelling the task stops the move gracefully.
    func run() async -> MoveTally {
        await withTaskCancellationHandler {
            await move()
        } onCancel: {
            executeOnLoop { [self] in
                isStopped = true
                advance()
            }
        }
    }

    /// Moves the messages, closes the target, and returns the tally with its warnings.
    private func move() async -> MoveTally {
        // The first tick starts the periodic checks and progress reports.
        await onLoop { [self] in tick() }
        do throws(ClientError) {
            try await takeMessages()
            try await settleTakenMessages()
        } catch {
            await onLoop { [self] in fail(error) }
        }
        var (tally, meter) = await onLoop { [self] in (finishAndTally(), publishing?.meter) }
        await target.finish()
        if let meter { await accountForTargetChange(in: &tally, meter) }
        // Warn of queues that were newly bound during the move, because they may have received copies of the messages.
        if let meter, tally.moved > 0 {
            let (plan, exchanges) = await onLoop { [self] in (router.plan, usedOriginalExchanges) }
            // Use a new task, so that this check also runs after the move was cancelled.
            tally.caveats.lateSubscribers = await Task {
                try? await plan.lateSubscribers(of: exchanges, at: meter.endpoint)
            }.value
        }
        if let risk = await safety.finish(meter: meter) { tally.atRisk = [risk] }
        return tally
    }

    /// Starts the target and the source, and returns once enough messages have been taken.
    private func takeMessages() async throws(ClientError) {
        try await target.begin(for: self)
        if await hasRequiredPermission() { try await source.begin(for: self) }
        await onLoop { [self] in
            hasBegun = true
            advance()
        }
        await wait { [self] in hasTakenEnough }
    }

    /// Stops the source, acknowledges the messages that the target confirms, and requeues the others.
    private func settleTakenMessages() async throws(ClientError) {
        await onLoop { [self] in stopTaking() }
        try await source.stop(for: self)
        // Acknowledge the confirmed messages before waiting for the others: messages that are not acknowledged when the
        // process ends are at both places.
        await onLoop { [self] in acknowledge(ledger.releaseAcknowledgements()) }
        await wait { [self] in ledger.unanswered == 0 || shouldGiveUpOnConfirms }
        let heldSince = await onLoop { [self] in
            acknowledge(ledger.releaseAcknowledgements())
            // A confirm that arrives from now on finds its message requeued.
            ledger.abandon()
            return self.heldSince ?? .now
        }
        try await source.end(heldSince: heldSince, for: self)
    }

    // MARK: Permissions

    /// Checks the permission that the plan requires before any message is read. Returns false if the move has ended,
    /// for that or any other reason.
    private func hasRequiredPermission() async -> Bool {
        await onLoop { [self] in
            let alternatives = router.plan.alternativePermissions
            if !alternatives.isEmpty { checkPermissions(startingWith: Set(alternatives)) }
        }
        await wait { [self] in !permissionChecks.isRunning || hasEnded }
        return await onLoop { [self] in !hasEnded }
    }

    /// Asks the broker in the background about some permissions, and about the unchecked permissions that the postponed
    /// deliveries need. No delivery is passed on until the answer has arrived.
    private func checkPermissions(startingWith firstPermissions: Set<WritePermission>) {
        guard let probe = publishing?.probe else { return }
        let upcoming = postponed.compactMap { delivery -> WritePermission? in
            guard case .goes(let placement) = router.decide(delivery.message) else { return nil }
            return placement.permission
        }
        let permissions = permissionChecks.begin(with: firstPermissions, upcoming: upcoming)
        Task { [self, permissions] in
            do throws(ClientError) {
                let missing = try await probe.missing(among: permissions)
                executeOnLoop { [self] in finishPermissionCheck(missing: missing, among: permissions) }
            } catch {
                executeOnLoop { [self] in fail(error) }
            }
        }
    }

    /// Records which of the `wanted` permissions are missing, and continues the move. The move ends if it cannot work
    /// without one of them.
    private func finishPermissionCheck(missing: Set<WritePermission>, among wanted: Set<WritePermission>) {
        permissionChecks.finish(wanted)
        router.avoid(missing)
        lastActivityAt = .now()
        if !hasBegun, let first = router.plan.alternativePermissions.first, missing.isSuperset(of: wanted) {
            end(because: first.refusal)
        }
        advance()
    }

    /// Whether to keep reading from the source. Postponed deliveries pause the reading, except for a limited read-ahead
    /// during a permission check.
    private var shouldKeepReading: Bool {
        guard permissionChecks.isRunning else { return postponed.isEmpty }
        return postponed.count < MoveOrder.window && permissionChecks.mayReadAhead
    }

    // MARK: The target's policies

    /// Reads the policies of the target again in the background, if that is due. Stricter ones end the move.
    private func watchTarget() {
        guard wantsMore, let endpoint = publishing?.meter.endpoint,
            publishing?.watch.beginReadingIfDue(unanswered: ledger.unanswered, at: .now()) == true
        else { return }
        Task { [self, plan = router.plan, origins = Array(destinations.keys)] in
            do throws(EndpointError) {
                let stricter = try await plan.stricterTarget(origins: origins, at: endpoint)
                executeOnLoop { [self] in
                    if stricter == nil { publishing?.watch.recordSuccess() }
                    stricterTarget = stricter
                    advance()
                }
            } catch {
                executeOnLoop { [self] in
                    if publishing?.watch.recordFailure() == true { end(because: Self.unreadPolicies(error)) }
                }
            }
        }
    }

    private static func unreadPolicies(_ error: EndpointError) -> String {
        "the target's policies could not be read again, so a new limit would go unnoticed: \(error.message)"
    }

    /// Reads the policies once more for the last messages, and says what a stricter target may have dropped.
    private func accountForTargetChange(in tally: inout MoveTally, _ meter: QueueMeter) async {
        let (plan, origins, uncovered, found, hasFailed) = await onLoop { [self] in
            (router.plan, Array(destinations.keys), publishing?.watch.uncovered ?? 0, stricterTarget, failure != nil)
        }
        var stricter = found
        if stricter == nil, uncovered > 0, !hasFailed {
            // Use a new task, so that this check also runs after the move was cancelled.
            let reading = Task { () -> Result<MovePlan.StricterTarget?, EndpointError> in
                do throws(EndpointError) {
                    return .success(try await plan.stricterTarget(origins: origins, at: meter.endpoint))
                } catch { return .failure(error) }
            }
            do { stricter = try await reading.value.get() } catch {
                tally.problem = tally.problem ?? Self.unreadPolicies(error)
            }
        }
        guard let stricter else { return }

        // A queue without consumers that is below its limit cannot have reached it.
        let length = try? await meter.count(stricter.queue)
        var isKnownSafe = false
        if let length, let limit = stricter.safeLength { isKnownSafe = !length.hasConsumers && length.ready < limit }
        let hasMovedAll = tally.moved >= order.count
        if isKnownSafe, hasMovedAll { return }
        if !isKnownSafe { safety.addMoved(await onLoop { [self] in recent?.deliveries ?? [] }) }
        let consequence =
            isKnownSafe ? "so it was stopped" : "and up to \(uncovered.grouped) may have been dropped there since"
        let clause = "\(stricter.queue) got \(stricter.novelty) during the move, \(consequence)"
        tally.problem = [clause, tally.problem].compactMap { $0 }.joined(separator: "; ")
    }

    // MARK: For the source and the target

    /// Whether everything that was taken has reached the target or is held, and more is wanted.
    var isReadyForRound: Bool {
        loop.preconditionInEventLoop()
        return hasBegun && wantsMore && !isStopped && postponed.isEmpty && ledger.unanswered == 0
    }

    /// For a source whose ``MoveSource/allowance`` has changed. It counts from now.
    func limitAcknowledgements(to allowance: Int?) { ledger.acksAllowedWhileDelivering = allowance }

    /// Whether the source should give another message now.
    var acceptsMoreMessages: Bool {
        loop.preconditionInEventLoop()
        return hasBegun && wantsMore && !mustPause && shouldKeepReading && target.isWritable
    }

    /// A snapshot of the run's progress, from which a source decides whether to ask for more messages.
    var progress: Progress {
        loop.preconditionInEventLoop()
        var tally = ledger.tally
        tally.seen += undecided.count
        if !undecided.isEmpty { tally.staying[.unselected, default: 0] += undecided.count }
        return Progress(
            tally: tally, taken: ledger.taken, unanswered: ledger.unanswered, lastActivityAt: lastActivityAt)
    }

    /// Called by the source for each message. Passes the message on or holds it, or postpones it if it must wait.
    func receive(_ delivery: ClientChannel.Delivery) {
        loop.preconditionInEventLoop()
        permissionChecks.recordDelivery(bytes: delivery.body.count)
        let message = read(delivery.message)
        // A move that keeps the originals holds every delivery until it ends.
        if order.keeps { heldSince = heldSince ?? .now }
        queue?.record(delivery, message, isHeld: order.keeps)
        if isTaking, router.selectsBlindly(after: message) {
            undecided.append((KeptDelivery(delivery), message))
            undecidedBytes += delivery.body.count
            heldSince = heldSince ?? .now
            lastActivityAt = .now()
            return
        }
        if !undecided.isEmpty { postponed.append(contentsOf: exchange(&undecided, with: [])) }
        let isBackedUp = mustPause || !postponed.isEmpty
        let mustWait = isTaking && isBackedUp
        let isHandled = !mustWait && passOnOrHold(delivery, message)
        if !isHandled { postponed.append((KeptDelivery(delivery), message)) }
        pauseOrResumeSource()
    }

    /// Called when the target has confirmed or refused a message; with `multiple`, all up to it.
    func handleConfirm(_ number: UInt64, multiple: Bool, isAck: Bool) {
        loop.preconditionInEventLoop()
        guard safety.mustFlushBeforeAcknowledging else { return applyAnswer(number, multiple: multiple, isAck: isAck) }
        // If the target could drop a message, acknowledge it at the source only once its safety copy is on disk.
        safety.flush { [self] failure in
            executeOnLoop { [self] in
                if let failure {
                    // Unsure messages stay in their source, so the answer that is applied below cannot remove them.
                    ledger.markUnconfirmedAsUnsure()
                    end(after: failure)
                }
                applyAnswer(number, multiple: multiple, isAck: isAck)
                advance()
            }
        }
    }

    /// Records a confirm or a refusal in the ledger, and acknowledges at the source what the ledger then allows. A
    /// refusal ends the move.
    private func applyAnswer(_ number: UInt64, multiple: Bool, isAck: Bool) {
        guard !isFinished else { return }
        lastActivityAt = .now()
        silence.recordConfirm()
        acknowledge(ledger.recordConfirm(number, multiple: multiple, isAck: isAck))
        if ledger.unanswered == 0 { trial.recordAnswers() }
        if ledger.isRefused { end(because: "the target rejects messages; it may be full") }
    }

    /// Called when the target has closed its channel over a message. Returns false if it is unknown which one that was.
    func handleRefusalOfSoleMessage() -> Bool {
        loop.preconditionInEventLoop()
        guard !isFinished, let (position, bytes) = trial.recordRefusal() else { return false }
        lastActivityAt = .now()
        heldSince = heldSince ?? .now
        nameOversized(at: position, "a body of \(bytes.counting("byte"))")
        acknowledge(ledger.recordOversized())
        return true
    }

    private func nameOversized(at position: Int, _ size: String) {
        if oversized.count < Self.maxNamedMessages { oversized.append("message \(position.grouped), with \(size)") }
    }

    /// Handles a published message that the broker has returned. Ends the move if it cannot tell which message it is.
    func handleReturn(_ message: ClientMessage) {
        loop.preconditionInEventLoop()
        // Skip the content header's class ID, weight and body size (12 bytes) to get the properties.
        let properties = UnsafeRawBufferPointer(rebasing: message.header.dropFirst(12))
        if let fingerprint = fingerprint(message.published.routingKey, properties, message.body),
            ledger.recordReturn(fingerprint: fingerprint)
        {
            return
        }
        // The returned message cannot be identified, so it may be any of the unconfirmed ones.
        ledger.markUnconfirmedAsUnsure()
        switch order.target {
        // LavinMQ also returns a message that a full queue refuses.
        case .queue(let name): end(because: "the queue '\(name)' is gone or full, or its bindings have changed")
        case .origin: end(because: "one of the origin queues is gone or full, or its bindings have changed")
        default: end(because: "a returned message does not match any that was sent")
        }
    }

    /// Makes whatever progress is possible after an event. It handles the postponed deliveries that no longer have to
    /// wait, asks the source for more, writes new safety copies, and wakes the task in ``wait(until:)`` if its
    /// condition is met.
    @Sendable func advance() {
        loop.preconditionInEventLoop()
        guard !isFinished else { return }
        while !mustPause, shortage == nil, !permissionChecks.isRunning, let (next, message) = postponed.first {
            var isHandled = false
            next.withDelivery { isHandled = passOnOrHold($0, message) }
            guard isHandled else { break }
            postponed.removeFirst()
        }
        source.supply(self)
        watchTarget()
        wakeWhenDue()
        safety.flushIfNeeded { [self] failure in executeOnLoop { [self] in end(after: failure) } }
        // If a measurement has just found the target full, leave the next one to `tick()` instead of repeating it now.
        let isTargetKnownFull = shortage?.reason != nil
        if !isTargetKnownFull { measureTarget() }
        pauseOrResumeSource()
        resumeWaiterIfDone()
    }

    /// Ends the move early. Only the first reason is kept and reported.
    func end(because reason: String) {
        loop.preconditionInEventLoop()
        problem = problem ?? reason
        resumeWaiterIfDone()
    }

    /// Ends the move because a file cannot be written.
    func end(after failure: MessageFileError) {
        if failure.isDiskFailure { hasDiskFailed = true }
        end(because: failure.description)
    }

    /// Ends the move because one of its connections or channels has ended. Only the first error is kept.
    func fail(_ error: ClientError) {
        loop.preconditionInEventLoop()
        failure = failure ?? error
        resumeWaiterIfDone()
    }

    /// Runs work on the loop, after the loop's current task.
    func executeOnLoop(_ work: @escaping @Sendable () -> Void) { loop.execute(work) }

    /// Returns once `isOver` is true. It is checked after each event, and a few times a second.
    func wait(until isOver: @escaping @Sendable () -> Bool) async {
        await withCheckedContinuation { continuation in
            executeOnLoop { [self] in
                waiter = (isOver, continuation)
                resumeWaiterIfDone()
            }
        }
    }

    // MARK: On the loop

    /// Whether the most messages allowed are published but not yet acknowledged at the source. These messages would be
    /// duplicated if the process were killed, which is why their number is limited.
    private var isWindowFull: Bool { ledger.unsettled >= MoveOrder.window }

    /// Whether the next message must wait: for confirms, for a reading of the target's policies, or for its turn.
    private var mustPause: Bool {
        if trial.candidate != nil || target.isReopening { return true }
        if isWindowFull || stricterTarget != nil || publishing?.watch.mustWait == true { return true }
        return !isStopped && pace?.isAhead(at: .now()) == true
    }

    /// With a rate, continues the move when its next message is due.
    private func wakeWhenDue() {
        guard wantsMore, !isPaceTimerSet, let due = pace?.nextDue, due > .now() else { return }
        isPaceTimerSet = true
        loop.scheduleTask(deadline: max(due, .now() + Self.paceStep)) { [self] in
            isPaceTimerSet = false
            advance()
        }
    }

    /// Decodes as much of a message as the plan needs. If nothing in the properties matters to the plan, only the
    /// exchange and the routing key are read. The body is kept only if a selection has to examine it.
    private func read(_ message: ClientMessage) -> ReadMessage {
        guard mustDecodeProperties(of: message) else { return ReadMessage(addressOf: message) }
        return ReadMessage(message, keptBytes: order.selection.isEmpty ? 0 : .max)
    }

    /// Whether a message's properties may matter to the plan. Without ``notableTexts``, those of every message do.
    private func mustDecodeProperties(of message: ClientMessage) -> Bool {
        guard let notableTexts, let scan = try? ContentHeaderScan(payload: message.header) else { return true }
        let hasExtraRouting = scan.hasAddresses
        return scan.expiration != nil || hasExtraRouting || notableTexts.contains(where: message.header.containsBytes)
    }

    /// Leaves a delivery unacknowledged, so that it returns to its queue at the end of the move. `reason` is nil if the
    /// move had already taken enough messages.
    private func hold(_ delivery: ClientChannel.Delivery, _ message: ReadMessage, because reason: StayReason?) {
        ledger.hold(delivery.tag, reason)
        heldSince = heldSince ?? .now
        if order.source == .queue {
            safety.add(delivery, whenReturned: router.plan.losses(returning: message, isHeld: true))
        }
    }

    /// Passes a delivery on, or holds it. Returns false if it must be postponed, because it waits for a permission or
    /// the target has no room.
    private func passOnOrHold(_ delivery: ClientChannel.Delivery, _ message: ReadMessage) -> Bool {
        do throws(WireError) {
            let isDoneTaking = !isTaking || ledger.taken >= order.count || isHoldLimitReached || hasSeenAll
            if isDoneTaking {
                hold(delivery, message, because: nil)
            } else if mustWaitForTrial(delivery, message) {
                return false
            } else if let reasonToStay = try passOn(delivery, message) {
                hold(delivery, message, because: reasonToStay)
                // Tell the source that a retry would not move this message either.
                source.skip(delivery.tag)
            }
        } catch {
            hold(delivery, message, because: .unroutable)
            end(because: "a message has properties that cannot be read")
        }
        // `passOn` signals that the message has to wait by setting `permissionChecks.isRunning` or `shortage`.
        if isTaking, permissionChecks.isRunning { return false }
        if isTaking, let shortage { return retryOrPostpone(delivery, message, shortage: shortage) }
        lastActivityAt = .now()
        return true
    }

    /// Whether a message must be published alone, and others are still unconfirmed.
    private func mustWaitForTrial(_ delivery: ClientChannel.Delivery, _ message: ReadMessage) -> Bool {
        guard publishing != nil, ledger.unanswered > 0, trial.isUntried(bytes: bodyBytes(of: delivery)) else {
            return false
        }
        return order.selection.matches(message)
    }

    private func bodyBytes(of delivery: ClientChannel.Delivery) -> Int { order.body?.count ?? delivery.body.count }

    /// Handles a delivery that does not fit into the target, and ends the move if waiting for room is hopeless. Returns
    /// true if a retry has dealt with the delivery, and false if it must be postponed.
    private func retryOrPostpone(
        _ delivery: ClientChannel.Delivery, _ message: ReadMessage, shortage: TargetRoom.Shortage
    ) -> Bool {
        guard let reason = reasonToStopWaiting(for: shortage) else { return false }
        // The target is full, but a part of its limit may have been left free for other publishers. Use that part if
        // the message cannot safely stay in its source.
        if mustReachTarget(message), publishing?.room.leavesHeadroom == true {
            publishing?.room.leavesHeadroom = false
            self.shortage = nil
            return passOnOrHold(delivery, message)
        }
        end(because: reason)
        return false
    }

    /// The reason to stop waiting for room: the target is full, and it has no consumers or they have taken too long.
    /// Nil while it is worth waiting.
    private func reasonToStopWaiting(for shortage: TargetRoom.Shortage) -> String? {
        guard let reason = shortage.reason else { return nil }
        let isHopeless = !shortage.hasConsumers || NIODeadline.now() - lastActivityAt > Self.roomPatience
        return isHopeless ? reason : nil
    }

    /// Whether a message cannot safely stay in its source, because that is the temporary queue of a conversion or
    /// because requeueing could lose the message.
    private func mustReachTarget(_ message: ReadMessage) -> Bool {
        let isFromTemporaryQueue = order.conversionLeg == .back
        return isFromTemporaryQueue || !router.plan.losses(returning: message, isHeld: false).isEmpty
    }

    /// Measures the target queue that lacks room. Does nothing while confirms are outstanding, because the queue's
    /// length might not include those messages yet.
    private func measureTarget() {
        guard wantsMore, !isMeasuring, ledger.unanswered == 0, let request = shortage?.request, let publishing else {
            return
        }
        isMeasuring = true
        Task { [self, meter = publishing.meter] in
            do throws(EndpointError) {
                let length = try await meter.measure(request)
                executeOnLoop { [self] in
                    self.publishing?.room.record(length, for: request)
                    isMeasuring = false
                    shortage = nil
                    advance()
                }
            } catch {
                executeOnLoop { [self] in if wantsMore { end(because: error.reason) } }
            }
        }
    }

    /// Passes a message to the target, or returns why it stays in its queue. If the message must wait, this returns nil
    /// and sets `shortage` or `permissionChecks.isRunning`.
    private func passOn(_ delivery: ClientChannel.Delivery, _ message: ReadMessage) throws(WireError) -> StayReason? {
        let placement: Placement
        switch router.decide(message) {
        case .stays(let reason): return reason
        case .goes(let decided): placement = decided
        }
        if let permission = placement.permission, !permissionChecks.hasChecked(permission) {
            checkPermissions(startingWith: [permission])
            return nil
        }
        let header = delivery.message.header
        if try hasForbiddenUserID(header) { return .foreignUser }
        try properties.rewrite(header, of: message, for: placement, order)
        let position = ledger.tally.seen + 1
        guard properties.bytes.count <= target.maxPropertyBytes else {
            nameOversized(at: position, "\(properties.bytes.count.counting("byte")) of headers")
            return .tooLarge
        }
        let bodyBytes = bodyBytes(of: delivery)
        shortage = publishing?.room.reserve(
            in: placement.limits, propertyBytes: properties.storedCount, bodyBytes: bodyBytes)
        guard shortage == nil else { return nil }
        safety.add(delivery, whenAdded: router.plan.losses(adding: message, at: placement), to: placement.queues)
        recordForTally(placement)
        if publishing != nil, trial.isUntried(bytes: bodyBytes) { trial.begin((position, bodyBytes)) }
        publish(delivery, at: placement)
        return nil
    }

    /// Whether the target would refuse a message because its `user-id` names another user.
    private func hasForbiddenUserID(_ header: UnsafeRawBufferPointer) throws(WireError) -> Bool {
        guard let publishing, !publishing.isImpersonator,
            let claimedUser = try ContentHeaderScan(payload: header).userID
        else { return false }
        // After a login by certificate the user's name is unknown, so no `user-id` is known to be accepted.
        guard let user = publishing.user else { return true }
        return !claimedUser.elementsEqual(user.utf8)
    }

    /// Records where a message goes, for the report at the end of the move.
    private func recordForTally(_ placement: Placement) {
        if order.target == .origin { destinations[placement.queues[0].queue.name.exact, default: 0] += 1 }
        caveats.count(placement, of: order)
        let isTargetABroker = publishing != nil
        guard isTargetABroker else { return }
        // An exchange that is neither the default one nor the user's choice is the message's original exchange.
        let usesOriginalExchange = !placement.exchange.isEmpty && order.target != .exchange(placement.exchange)
        if usesOriginalExchange { usedOriginalExchanges.insert(placement.exchange.exact) }
    }

    /// Records a message in the ledger and sends it to the target, with the rewritten ``properties``. If the order has
    /// a body, that replaces the message's own.
    private func publish(_ delivery: ClientChannel.Delivery, at placement: Placement) {
        func put(_ body: UnsafeRawBufferPointer) {
            // Without a fingerprint, no returned message is looked up in the ledger, so 0 is only a placeholder.
            ledger.publish(delivery.tag, fingerprint: fingerprint(placement.key, properties.bytes, body) ?? 0)
            target.put(placement, properties: properties.bytes, body: body, for: self)
        }
        publishing?.watch.recordPublish(bytes: delivery.message.header.count + delivery.body.count)
        recent?.append(delivery)
        pace?.recordMessage(at: .now())
        if let body = order.body { body.withUnsafeBytes(put) } else { put(delivery.body) }
    }

    /// A hash that identifies a message if the broker returns it. Nil unless the target is an exchange, because only an
    /// exchange may return some messages and route others.
    private func fingerprint(_ key: RoutingKey, _ properties: UnsafeRawBufferPointer, _ body: UnsafeRawBufferPointer)
        -> Int?
    {
        guard case .exchange = order.target else { return nil }
        var hasher = Hasher()
        hasher.combine(key)
        hasher.combine(bytes: properties)
        hasher.combine(bytes: body)
        return hasher.finalize()
    }

    private func acknowledge(_ acknowledgements: [MoveLedger.Acknowledgement]) {
        for acknowledgement in acknowledgements {
            source.acknowledge(acknowledgement.tag, multiple: acknowledgement.multiple)
            safety.markAcknowledged(acknowledgement.tag, multiple: acknowledgement.multiple)
        }
    }

    /// Pauses the source while the target falls behind. Once the move has stopped taking messages, the source is always
    /// read, so that the broker's last replies can arrive.
    private func pauseOrResumeSource() {
        let keepsUp = target.isWritable && shouldKeepReading
        source.setReading(!isTaking || keepsUp)
    }

    /// Stops passing messages on. The postponed deliveries are held, to be requeued at the end.
    private func stopTaking() {
        isTaking = false
        ledger.holdAcknowledgements()
        if !undecided.isEmpty {
            problem = problem ?? MissingFields.refusal
        }
        for (next, message) in exchange(&undecided, with: []) {
            next.withDelivery { hold($0, message, because: .unselected) }
        }
        while let (next, message) = postponed.popFirst() { next.withDelivery { hold($0, message, because: nil) } }
        pauseOrResumeSource()
        lastActivityAt = .now()
    }

    /// Stops waiting for confirms, and returns the final tally with its problem and caveats. Messages that are still
    /// unconfirmed count as possible duplicates.
    private func finishAndTally() -> MoveTally {
        isFinished = true
        ledger.abandon()
        var tally = ledger.tally
        // A reduced count explains the result only if the move got as far as that count.
        let reasonForReducedCount = tally.seen >= order.count ? publishing?.reasonForReducedCount : nil
        tally.problem = problem ?? failure.map { "\($0)" } ?? reasonForReducedCount
        tally.hasDiskFailed = hasDiskFailed
        tally.oversized = oversized
        tally.missingField = router.missingFields.clause
        // The destinations were counted on publishing, so they are accurate only if every message was then moved.
        let publishedToOriginsCount = destinations.values.reduce(0, +)
        if tally.moved == publishedToOriginsCount { tally.destinations = destinations }
        caveats.sharedTargets = publishing?.room.sharedQueues ?? []
        if tally.moved > 0 { tally.caveats = caveats }
        // For messages that come from a list, the delivery tag is the position in that list, counted from 1.
        if !order.listed.isEmpty {
            tally.copiedOffsets = Set(ledger.copied.compactMap { order.listed[Int($0) - 1].offset })
        }
        source.finish(&tally)
        if order.replacesOriginals, router.plan.source?.mayIgnoreAcks(afterSilence: Duration(silence.longest)) == true {
            tally.unsure = max(tally.unsure, tally.moved)
        }
        // The same restore would stop in the same way.
        if router.missingFields.selectsBlindly { tally.nextLine = nil }
        return tally
    }

    // MARK: Waiting

    /// Whether the source should deliver more. This also checks `hasTakenEnough`, because on a busy machine `move()`
    /// may take many seconds to wake up and clear `isTaking`.
    private var wantsMore: Bool { isTaking && !hasTakenEnough }

    private var hasEnded: Bool {
        if failure != nil || problem != nil || stricterTarget != nil { return true }
        let hasRequestedMessages = source.isDelivering || !postponed.isEmpty
        return isStopped && !(finishesRequested && hasRequestedMessages)
    }

    /// Whether nothing more is to be taken from the source.
    private var hasTakenEnough: Bool {
        if hasEnded || ledger.taken >= order.count { return true }
        if source.isExhausted, postponed.isEmpty { return true }
        let cannotHoldMore = undecided.count >= HoldStatus.maxMessages || undecidedBytes >= HoldStatus.maxBytes
        if !undecided.isEmpty, cannotHoldMore { return true }
        return isHoldLimitReached || hasSeenAll
    }

    /// Whether the move has examined as many messages as the order allows. A move that selects messages examines only
    /// those that were ready at its start. Later ones may be messages that it has moved, and that have come back.
    private var hasSeenAll: Bool {
        guard let readyAtStart = source.readyAtStart else { return false }
        let limit = order.selection.isEmpty ? order.count : readyAtStart
        return ledger.tally.seen + undecided.count >= limit
    }

    /// Whether the messages that are held until the end have used up the prefetch count, so that no more can arrive.
    private var isHoldLimitReached: Bool { order.holdsMessages && ledger.tally.held(by: order) >= order.prefetch }

    /// Whether to stop waiting for the target, because a connection has failed or nothing has happened for too long.
    private var shouldGiveUpOnConfirms: Bool {
        if failure != nil { return true }
        // Giving up requeues the unconfirmed messages, so it is done early only where that is safe, or there is no hope.
        let isInHurry = isStopped && (!finishesRequested || target.blockedReason != nil)
        let limit = isInHurry ? Self.stopPatience : Self.confirmPatience
        guard NIODeadline.now() - lastActivityAt > limit else { return false }
        // While the broker blocks publishers, only a stopped move gives up.
        return isStopped || target.blockedReason == nil
    }

    private func resumeWaiterIfDone() {
        guard let waiter, waiter.isOver() else { return }
        self.waiter = nil
        waiter.continuation.resume()
    }

    func onLoop<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in executeOnLoop { continuation.resume(returning: work()) } }
    }

    /// Runs the periodic work, and schedules the next tick. It lets the source check for an empty queue, measures a
    /// full target again, ends the move if the target has gone silent, and reports the progress.
    private func tick() {
        guard !isFinished else { return }
        if !permissionChecks.isRunning { source.tick(self) }
        measureTarget()
        watchTarget()
        noteProgress()
        let awaitsSource = !isTaking || acceptsMoreMessages
        silence.measure(awaitsConfirm: ledger.unanswered > 0, sourceAwaitedSince: awaitsSource ? lastActivityAt : nil)
        if let heldSince, let queue, .now - heldSince > queue.holdTime {
            end(because: "it has stopped before the broker's consumer timeout would requeue the messages that stay")
        }

        let awaitsTarget = ledger.unanswered > 0 || permissionChecks.isRunning

        if wantsMore, awaitsTarget, shouldGiveUpOnConfirms {
            end(because: "nothing was confirmed for \(Self.confirmPatience.nanoseconds / 1_000_000_000) s")
        }
        reportProgressIfChanged()
        resumeWaiterIfDone()
        loop.scheduleTask(in: Self.reportInterval) { [self] in tick() }
    }

    private func reportProgressIfChanged() {
        var tally = ledger.tally
        tally.waitsFor = target.blockedReason.map { "the broker is blocking publishers: \($0)" } ?? shortage?.reason
        guard tally != reported else { return }
        reported = tally
        report(tally)
    }

    private func noteProgress() {
        let seen = (activityAt: lastActivityAt, bytes: source.receivedBytes)
        if let lastSeen, lastSeen != seen { clock.touch() }
        lastSeen = seen
    }
}

extension UnsafeRawBufferPointer {
    /// Whether the buffer contains `text`, which must not be empty. Uses `memchr` for speed.
    fileprivate func containsBytes(_ text: [UInt8]) -> Bool {
        // `end` is just past the last position at which `text` could begin.
        guard var start = baseAddress, let end = baseAddress?.advanced(by: count - text.count + 1) else { return false }
        while start < end, let candidate = memchr(start, Int32(text[0]), end - start) {
            if memcmp(candidate, text, text.count) == 0 { return true }
            start = UnsafeRawPointer(candidate) + 1
        }
        return false
    }
}
