internal import WarrenJournal
internal import WarrenRaft

/// The progress of a quorum queue's leader in publishing dead letters to their target queues.
struct DeadLettering {
    /// Whether dead letters are in flight, or the node has no budget for them now.
    fileprivate var isWaiting = false
    /// The number of the last dead letter that has reached its targets.
    fileprivate var arrived: UInt64 = 0
    /// The last value of `arrived` that has been proposed to the log.
    fileprivate var logged: UInt64 = 0
    /// If the next dead letter had no target queue or the target was full, when to offer it again, in nanoseconds on
    /// the node's clock.
    fileprivate(set) var retryAt: UInt64?
    /// The pause before `retryAt`, in milliseconds. It doubles for as long as no dead letter reaches its targets.
    fileprivate var pause: UInt64 = 0
    /// How many dead letters are offered at once. It adapts to how many the target queues accepted last time.
    fileprivate var window = 1
    /// The ids of the queues that have accepted each dead letter, by dead letter number. An entry is removed once the
    /// dead letter has reached all its targets.
    fileprivate var acceptedBy: [UInt64: Set<UInt64>] = [:]
}

/// A series of dead letters that are offered to their target queues together, and the answers so far.
private final class DeadLetterOffer {
    /// The numbers of the dead letters that have been offered.
    private(set) var numbers: Range<UInt64>
    /// The number of the first dead letter that must stay in the quorum queue; `.max` if there is none.
    private(set) var firstRefused = UInt64.max
    /// Starts at 1, so that the offer cannot end while dead letters are still being added to it.
    var pendingAnswers = 1

    init(from firstNumber: UInt64) { numbers = firstNumber..<firstNumber }

    /// Extends the offer to include the next dead letter.
    func include(_ number: UInt64) { numbers = numbers.lowerBound..<number + 1 }

    func noteRefused(_ number: UInt64) { firstRefused = min(firstRefused, number) }
}

/// A message that a quorum queue drops stays in its log until it has arrived where the dead-letter exchange sends it,
/// or was refused there. The leader hands over a few messages at a time, in commits of its node, and records its
/// progress in the log. If the leader fails in between, the next leader hands over the rest, and may repeat messages
/// that had arrived.
///
/// With the strategy `at-least-once` a dead letter also stays while no queue is bound for it, or while one of its
/// target queues is full, and later dead letters wait behind it (RabbitMQ, "Quorum Queues": at-least-once
/// dead-lettering). Only the target knows whether it has room, and a commit cannot be refused. So these dead letters
/// are published with confirms.
extension QuorumMember {
    /// On the leader, records the progress so far in the log, and schedules the handover of the next dead letters.
    func handOverDeadLetters() {
        if let retryAt = deadLettering.retryAt, retryAt <= node.now.nanoseconds { deadLettering.retryAt = nil }
        guard !machine.deadLetters.isEmpty, replica.group.hasCaughtUpAsLeader else { return }
        logProgress()
        let isBusyOrPaused = deadLettering.isWaiting || deadLettering.retryAt != nil
        // Until the limits are final, it is not known where the dead letters must go.
        guard !isBusyOrPaused, !waitingNumbers.isEmpty, areLimitsFinal else { return }
        deadLettering.isWaiting = true
        // Use a task, which runs after the Raft group's current flush, because a dead letter may be routed back into
        // this queue's own log.
        let handOver = onlyInThisTerm { (member, _: Void) in member.handOverNextDeadLetters() }
        node.scheduleTask(
            .control { _ in
                handOver(())
                return true  // The task is finished.
            })
    }

    /// The numbers of the dead letters that have not reached their target queues yet.
    private var waitingNumbers: Range<UInt64> {
        let lastStored = machine.deadLettersTaken + UInt64(machine.deadLetters.count)
        let end = lastStored + 1
        // This leader may know of arrivals that the log does not record yet.
        let lastArrived = max(machine.deadLettersTaken, deadLettering.arrived)
        return min(lastArrived + 1, end)..<end
    }

    /// Wraps a callback so that it does nothing once the term has changed, because each term starts the handover
    /// afresh.
    private func onlyInThisTerm<Value>(_ work: @escaping (QuorumMember, Value) -> Void) -> (Value) -> Void {
        let term = replica.group.term
        return { [weak self] value in if let self, replica.group.term == term { work(self, value) } }
    }

    /// Publishes the next dead letters: with confirms for `at-least-once`, otherwise in a commit. If the node may not
    /// dead-letter now, the handover resumes once it may.
    private func handOverNextDeadLetters() {
        guard let quorum = node.quorum.queue(queue), !quorum.isDeleted, !node.isShuttingDown else { return }
        guard node.mayDeadLetter else {
            let resume = onlyInThisTerm { (member, _: Void) in member.resumeHandover() }
            node.whenMayDeadLetter { _ in
                resume(())
                // Report this callback as finished. If the handover has to wait again, it registers a new one.
                return true
            }
            return
        }
        guard !waitingNumbers.isEmpty else { return resumeHandover() }
        // `keepsDeadLetters` means at-least-once. Read it from the queue's current limits, because those in the state
        // machine may be out of date.
        if quorum.limits.keepsDeadLetters { offerDeadLetters(from: quorum) } else { commitDeadLetters(from: quorum) }
    }

    /// Builds dead letter `number` with its new routing key and headers; see `Node.deadLetter(ofDropped:)`.
    ///
    /// - Parameter mustKeep: Receives the target queues and the size of the body, and returns whether the dead letter
    ///   must stay in this queue for now.
    private func deadLetter(
        _ number: UInt64, of quorum: QuorumQueue, mustKeep: ([Queue], Int) -> Bool
    ) -> Node.Dropped {
        let firstStoredNumber = machine.deadLettersTaken + 1
        let entry = machine.deadLetters[Int(number - firstStoredNumber)]
        guard let target = quorum.deadLetters, let reason = entry.dropReason else { return .gone }
        return machine.batches.withBytes(of: entry) { message in
            node.deadLetter(ofDropped: message, by: quorum.queue, to: target, DeathReason(reason)) { targets in
                mustKeep(targets, Int(entry.bodyBytes))
            }
        }
    }

    // MARK: At most once

    /// Publishes the next dead letters in one transaction of this node. Those that have nowhere to go are skipped, and
    /// count as arrived.
    private func commitDeadLetters(from quorum: QuorumQueue) {
        var transaction = Transaction()
        var lastNumber = deadLettering.arrived
        for number in waitingNumbers.prefix(node.sliceLimit(Limits.sliceEntries)) {
            guard node.mayDeadLetter else { break }
            // With at-most-once, a dead letter never stays here to wait for its targets.
            if case .published(let publish) = deadLetter(number, of: quorum, mustKeep: { _, _ in false }) {
                transaction.publishes.append(publish)
            }
            lastNumber = number
        }
        guard !transaction.publishes.isEmpty else { return recordArrival(upTo: lastNumber) }
        // If the commit is incomplete, some dead letters may not have reached their targets, so all of them are
        // published again.
        let commitEnded = onlyInThisTerm { [lastNumber] (member, isWhole: Bool) in
            if isWhole { member.recordArrival(upTo: lastNumber) } else { member.resumeHandover() }
        }
        node.scheduleTask(.endTransaction(TransactionEnd(committing: transaction, ended: commitEnded)))
    }

    // MARK: At least once

    /// Offers the next dead letters to the queues that do not have them yet, and continues when all have answered.
    private func offerDeadLetters(from quorum: QuorumQueue) {
        let offer = DeadLetterOffer(from: waitingNumbers.lowerBound)
        let countAnswer = onlyInThisTerm { (member, _: Void) in
            offer.pendingAnswers -= 1
            if offer.pendingAnswers == 0 { member.offerEnded(offer.numbers, firstRefused: offer.firstRefused) }
        }
        for number in waitingNumbers.prefix(deadLettering.window) {
            guard node.mayDeadLetter else { break }
            let letter = deadLetter(number, of: quorum) { targets, bodyBytes in
                mustKeep(number, for: targets, bodyBytes: bodyBytes)
            }
            if case .kept = letter {
                offer.noteRefused(number)
                break
            }
            offer.include(number)
            guard case .published(let publish) = letter else { continue }
            offer.pendingAnswers += 1
            publishToRemainingTargets(publish, number: number) { isAcceptedByAll in
                if !isAcceptedByAll { offer.noteRefused(number) }
                countAnswer(())
            }
        }
        // `pendingAnswers` began at 1, to keep the offer open during the loop. Taking that off ends the offer if all
        // queues have answered already.
        countAnswer(())
    }

    /// Whether a dead letter must stay in this queue, because it has no target queue, or a target that still needs it
    /// is known to be full.
    private func mustKeep(_ number: UInt64, for targets: [Queue], bodyBytes: Int) -> Bool {
        if targets.isEmpty { return true }
        return targets.contains { !isAccepted(number, by: $0) && $0.isKnownFull(forBodyBytes: bodyBytes) }
    }

    /// Whether a target queue has accepted a dead letter in an earlier offer.
    private func isAccepted(_ number: UInt64, by target: Queue) -> Bool {
        guard let acceptingQueueIDs = deadLettering.acceptedBy[number] else { return false }
        return acceptingQueueIDs.contains(target.id)
    }

    /// Publishes a dead letter to the target queues that have not accepted it yet. Calls `completed` when all of them
    /// have answered, unless the term has changed by then.
    private func publishToRemainingTargets(
        _ letter: Publish, number: UInt64, completed: @escaping (_ isAcceptedByAll: Bool) -> Void
    ) {
        var letter = letter
        let isFirstAttempt = deadLettering.acceptedBy[number] == nil
        if isFirstAttempt {
            // A repeated offer must not be counted again, or reach direct reply-to addresses twice.
            node.count(letter)
            node.deliverReplies(of: letter)
            deadLettering.acceptedBy[number] = []
        }
        letter.queues.removeAll { isAccepted(number, by: $0) }
        let targetCount = letter.queues.count
        let recordAnswers = onlyInThisTerm { (member, acceptingQueues: [Queue]) in
            member.deadLettering.acceptedBy[number]?.formUnion(acceptingQueues.map(\.id))
            completed(acceptingQueues.count >= targetCount)
        }
        node.offer(letter, completed: recordAnswers)
    }

    /// Called when all target queues have answered an offer. If none refused, the next offer may contain twice as many
    /// dead letters. Otherwise it contains only as many as were accepted (at least one), and follows after a pause that
    /// grows for as long as none is accepted. `firstRefused` is `.max` if no dead letter was refused.
    private func offerEnded(_ numbers: Range<UInt64>, firstRefused: UInt64) {
        let arrivedNumbers = numbers.prefix { $0 < firstRefused }
        if !arrivedNumbers.isEmpty { deadLettering.pause = 0 }
        let areAllAccepted = firstRefused == .max
        if areAllAccepted {
            deadLettering.window = min(2 * deadLettering.window, node.sliceLimit(Limits.deadLettersPerTick))
            return recordArrival(upTo: numbers.upperBound - 1)
        }
        deadLettering.window = max(arrivedNumbers.count, 1)
        scheduleNextOffer()
        recordArrival(upTo: firstRefused - 1)
    }

    /// Sets the time of the next offer, after twice the previous pause. Once the pause is at its maximum, the node
    /// reports that the queue is stuck with its dead letters.
    private func scheduleNextOffer() {
        let doubledPause = max(2 * deadLettering.pause, 1)
        deadLettering.pause = min(doubledPause, Limits.keptDeadLetterMilliseconds)
        deadLettering.retryAt = node.now.advanced(milliseconds: deadLettering.pause).nanoseconds
        if deadLettering.pause == Limits.keptDeadLetterMilliseconds, let sourceQueue = node.queue(id: queue) {
            node.report(.keepsDeadLetters(queue: sourceQueue.name, vhost: sourceQueue.virtualHost.name))
        }
    }

    // MARK: Progress

    /// Records that all dead letters up to `number` have reached their targets, and continues with the next ones.
    private func recordArrival(upTo number: UInt64) {
        deadLettering.arrived = max(deadLettering.arrived, number)
        // order-free: the result is a dictionary too.
        deadLettering.acceptedBy = deadLettering.acceptedBy.filter { $0.key > number }
        resumeHandover()
    }

    /// Ends the wait, so that `handOverDeadLetters` continues at the next flush.
    private func resumeHandover() {
        deadLettering.isWaiting = false
        replica.wake()
    }

    /// Records in the log the number up to which all dead letters have arrived. If the log refuses the entry now, it is
    /// proposed again later.
    private func logProgress() {
        let lastArrived = deadLettering.arrived
        guard lastArrived > max(deadLettering.logged, machine.deadLettersTaken) else { return }
        #if PLANTED_FAULTS
            if node.plantedFault == .forgetArrivedDeadLetters { return }
        #endif
        var batch = QuorumBatch.ofLeader()
        batch.deadLettersTaken(upTo: lastArrived)
        if propose(batch.finish()) { deadLettering.logged = lastArrived }
    }
}

extension Queue {
    /// Whether this node can tell without asking that the queue has no room for one more message.
    fileprivate func isKnownFull(forBodyBytes bodyBytes: Int) -> Bool {
        switch contents {
        case .classic(let classic): classic.isFull(forBodyBytes: bodyBytes)
        case .relayed: false
        case .quorum(let quorum):
            quorum.isBackedUp || quorum.member?.machine.refuses(bodyBytes: bodyBytes, needsRoom: true) == true
        }
    }
}

extension Node {
    /// Publishes a dead letter to those of its queues that have room for it, and calls `completed` with the queues that
    /// have confirmed it.
    fileprivate func offer(_ letter: Publish, completed: @escaping ([Queue]) -> Void) {
        // The kind `keptDeadLetter` makes a full queue refuse the message instead of dropping its oldest one.
        let route = CachedRoute(
            key: letter.route.key, virtualHost: letter.route.virtualHost, exchange: letter.route.exchange,
            queues: letter.queues, dependsOnHeaders: false, version: topology.version, kind: .keptDeadLetter)
        let groups = publishGroups(of: letter.queues)
        var acceptingQueues: [Queue] = []
        var pendingAnswers = groups.count
        for queues in groups {
            // Each call of `place` consumes one reference to the record. The caller's reference is released below.
            if let record = letter.message.record { store.memory.retain(record) }
            let outcome = place(Publish(message: letter.message, route: route, queues: queues), from: .control)
            awaitConfirm(from: queues, outcome) { failure in
                if failure == nil { acceptingQueues += queues }
                pendingAnswers -= 1
                if pendingAnswers == 0 { completed(acceptingQueues) }
            }
        }
        if let record = letter.message.record { store.release(record) }
        if groups.isEmpty { completed([]) }
    }

    /// Splits the target queues into groups that are each sent one publish and give one answer. All local queues form
    /// one group, because they accept or refuse a message together. Every other queue is a group of its own.
    private func publishGroups(of queues: [Queue]) -> [[Queue]] {
        let localQueues = queues.filter(\.isLocal)
        var groups = localQueues.isEmpty ? [] : [localQueues]
        for queue in queues where !queue.isLocal { groups.append([queue]) }
        return groups
    }
}
