internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// A node's proxy for a quorum queue. It sends what this node's clients ask for to the queue's leader, as a stream of
/// numbered commands, and hands the leader's answers and deliveries to the clients.
///
/// A command stays here until the leader says that it is applied. After a change of leaders all remaining commands are
/// sent again, and consumers ask for deliveries that they may have missed. The log skips commands that it has applied
/// already, so a failover neither loses nor duplicates a message.
final class QuorumQueue {
    /// A batch that has been sent and may have to be sent again.
    private struct Sent {
        let first: UInt64
        let last: UInt64
        let bytes: [UInt8]
    }

    /// Unowned: the queue owns this object, and this reference is not used after the queue is deleted.
    unowned let queue: Queue
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    let settings: QuorumSettings
    /// The limits that the queue must have: those of its declaration and of the policy in force.
    private(set) var limits: QuorumLimits
    /// Where dropped messages go; nil if they are discarded.
    private(set) var deadLetters: DeadLetterTarget?

    // Commands on their way to the leader.
    private var nextCommand: UInt64 = 1
    /// The batch that commands are being added to, and the number of its first command.
    private var batch: QuorumBatch?
    private var batchFirst: UInt64 = 0
    private var sentBatches = Deque<Sent>()
    private(set) var sentBytes = 0
    /// The number of the last command that the leader has reported as applied.
    private var confirmedUpTo: UInt64 = 0
    /// When to resend the unconfirmed commands and ask again for missing deliveries.
    private var retryAt: Instant?
    private var target = QuorumTarget()
    private var isFlushScheduled = false
    /// When the next timer for this queue fires.
    private var timerDeadline: Instant?
    /// Settlements that are held back, so that the following ones can be merged into the same command.
    private var heldSettlements: (consumer: UInt64, how: QuorumSettlement, sequences: ClosedRange<UInt64>)?

    // Publishes, commits and requests that wait for the leader.
    private var publishes = OutstandingPublishes()
    var commits = Deque<(number: UInt64, end: any CommitWaiter)>()
    /// Sorted by command number.
    var requests = Deque<(number: UInt64, request: QuorumRequest)>()
    var subscriptions: [UInt64: QuorumSubscription] = [:]
    /// For each channel or control plane request, the id of the pseudo-consumer that holds its `basic.get` deliveries.
    var pseudoConsumerIDs: [Origin: UInt64] = [:]
    /// The number of ready messages, as last reported by the leader.
    var readyCount = 0
    private(set) var isDeleted = false

    init(_ queue: Queue, _ settings: QuorumSettings, deadLetters: DeadLetterTarget?, node: Node) {
        self.queue = queue
        self.settings = settings
        limits = settings.limits
        self.deadLetters = deadLetters
        self.node = node
    }

    var member: QuorumMember? { node.quorum.member(queue.id) }
    /// How many publishes of this node's clients wait to be confirmed.
    var waitingPublishes: Int { publishes.count }

    // MARK: Commands

    /// Lets `write` add one command to the open batch, and returns the number of that command. Begins a batch if none
    /// is open, and sends the batch at once if it is full.
    @inline(__always)
    func command(_ write: (inout QuorumBatch) -> Void) -> UInt64 {
        if batch == nil {
            batchFirst = nextCommand
            // The floor tells the leader which stored answers it may discard. It must not pass the first unanswered
            // request. Nor may it pass the first unconfirmed command, because that may be a publish whose refusal has
            // not reached this node yet.
            batch = QuorumBatch(
                node: node.number, incarnation: node.incarnation, first: nextCommand,
                floor: min(requests.first?.number ?? .max, confirmedUpTo + 1))
            noteBusy()
        }
        // swift-format-ignore: NeverForceUnwrap
        let byteCount = batch!.add(write)  // set before it is used
        nextCommand &+= 1
        if byteCount > QuorumBatch.fullBytes { sendBatch() }
        return nextCommand &- 1
    }

    /// Asks the node to call `flush` at the end of this tick.
    func noteBusy() {
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        node.quorum.noteBusy(self)
    }

    /// Adds a command that the queue answers, and keeps `request` until the answer comes. Settlements that were held
    /// back go first, so that the queue applies everything in order.
    func addRequest(_ request: QuorumRequest, _ write: (inout QuorumBatch) -> Void) {
        flushSettlements()
        // Record the request first. `command` may begin a batch, and uses `requests` to tell the leader which answers
        // it must still keep.
        requests.append((nextCommand, request))
        _ = command(write)
    }

    /// Adds a command that the queue does not answer, after any settlements that were held back.
    func addCommand(_ write: (inout QuorumBatch) -> Void) {
        flushSettlements()
        _ = command(write)
    }

    /// Sends the commands of this tick to the leader, and repeats older ones that are due.
    func flush() {
        isFlushScheduled = false
        guard !isDeleted else {
            // The queue takes no commands any more.
            batch = nil
            heldSettlements = nil
            return
        }
        flushSettlements()
        sendBatch()
        guard isRetryDue else { return }
        retryAt = nil
        sendAgain()
    }

    /// Closes the open batch, keeps it in case it must be resent, and sends it if it may go to the target node now.
    private func sendBatch() {
        guard let openBatch = batch.take() else { return }
        let bytes = openBatch.finish()
        sentBatches.append(Sent(first: batchFirst, last: nextCommand - 1, bytes: bytes))
        sentBytes += bytes.count
        node.quorum.backlogChanged(by: bytes.count)
        if target.node == nil { target.choose(member?.leader, or: candidates) }
        // Until the target is known to be the leader, send it only the oldest batch.
        let mayTransmit = target.isKnown || sentBatches.count == 1
        // If a retry is due, leave this batch to `flush`, which resends all batches in order.
        if let node = target.node, !isRetryDue, mayTransmit { transmit(bytes, to: node) }
        if retryAt == nil { retryLater() }
    }

    private var isRetryDue: Bool {
        guard let retryAt else { return false }
        return retryAt <= node.now
    }

    /// Schedules the next retry.
    private func retryLater() {
        // If commands wait and no leader is known, the next node is asked soon.
        let isUrgent = target.node == nil && !sentBatches.isEmpty
        let delay = isUrgent ? Limits.quorumLeaderlessMilliseconds : answerTimeoutMilliseconds
        retryAt = node.now.advanced(milliseconds: delay)
        setRetryTimer()
    }

    /// How long to wait for the leader's answer, in milliseconds. The wait grows with the size of the unconfirmed
    /// commands, because large ones take longer to reach the members' disks.
    private var answerTimeoutMilliseconds: UInt64 {
        Limits.quorumRetryMilliseconds + UInt64(sentBytes / Limits.quorumRetryBytes)
    }

    /// Sets a timer for `retryAt`, unless one is already set to fire by then.
    private func setRetryTimer() {
        guard let retryAt else { return }
        if let timerDeadline, timerDeadline <= retryAt { return }
        timerDeadline = retryAt
        node.timers.insert(Timer(deadline: retryAt, target: .quorumQueue(queue.id)))
    }

    /// Called when a timer of this queue fires. Schedules a `flush` if the retry is due, or sets a new timer if the
    /// retry has been postponed meanwhile.
    func timerFired() {
        // Timers are never cancelled, so ignore one that has been superseded.
        guard let due = timerDeadline, due <= node.now else { return }
        timerDeadline = nil
        guard let retryAt else { return }
        if retryAt <= node.now { noteBusy() } else { setRetryTimer() }
    }

    /// The nodes that are up, in the order in which to ask them for the leader: first the initial members, then all
    /// others, because the members may have changed.
    private func candidates() -> [UInt32] {
        let upNodes = node.replicas.upNodes
        return settings.members.filter(upNodes.contains) + upNodes.filter { !settings.members.contains($0) }
    }

    private func transmit(_ bytes: [UInt8], to leader: UInt32) {
        if leader == node.number {
            member?.receive(bytes, from: leader, incarnation: node.incarnation)
        } else {
            node.cluster?.send(bytes, .quorumCommands, group: QuorumMember.group(of: queue.id), to: leader)
        }
    }

    /// Resends all commands that are not known to be applied, and asks again for the deliveries that consumers have
    /// missed. It may choose another node to send them to; see `QuorumTarget.askAgain`.
    private func sendAgain() {
        let hasConsumerBehind = hasConsumerBehind
        guard !sentBatches.isEmpty || hasConsumerBehind else { return }
        target.askAgain(member?.leader, or: candidates)
        retryLater()
        guard let node = target.node else { return }
        // Until the target is known to be the leader, send it only the oldest batch.
        let batchesToResend = target.isKnown ? sentBatches[...] : sentBatches.prefix(1)
        for batch in batchesToResend { transmit(batch.bytes, to: node) }
        guard hasConsumerBehind else { return }
        for (_, subscription) in subscriptions.sorted(by: { $0.key < $1.key }) where subscription.mustResume {
            resume(subscription)
        }
    }

    /// Asks the leader for deliveries that a consumer has missed. The request is repeated with each retry until the
    /// leader answers it.
    func resume(_ subscription: QuorumSubscription) {
        subscription.isBehind = true
        if retryAt == nil { retryLater() }
        guard let leader = target.node else { return }
        let resume = QuorumResume(
            node: node.number, incarnation: node.incarnation, consumer: subscription.id, after: subscription.received)
        if leader == node.number {
            member?.resume(resume)
        } else {
            node.cluster?.send(
                resume.encoded(), .quorumResume, group: QuorumMember.group(of: queue.id), to: leader)
        }
    }

    /// Adopts the limits and the dead-letter target of a new policy. The leader then puts the limits into the log.
    func setLimits(_ limits: QuorumLimits, deadLetters: DeadLetterTarget?) {
        self.limits = limits
        self.deadLetters = deadLetters
        member?.limitsChanged()
    }

    // MARK: Leaders

    /// Called when this node's member has learned of another leader, or has lost its leader.
    func leaderChanged() {
        // Adopt the leader even if commands already go to its node, so that it is asked for any deliveries that were
        // lost in the change.
        adoptLeader(member?.leader)
    }

    /// Sends all further commands to this leader, and repeats what may have been lost. Nil means that no leader is
    /// known.
    private func adoptLeader(_ leader: UInt32?) {
        target.setLeader(leader)
        if leader != nil { resendEverything() }
    }

    /// Makes the next `flush` resend all unconfirmed commands and ask for the missed deliveries of every consumer.
    private func resendEverything() {
        // Deliveries from the old leader may have been lost with it, including the first ones of a consumer that is not
        // attached yet. A subscription without a consumer serves `basic.get`, and is marked only if it is attached.
        // order-free: each subscription is marked independently.
        for subscription in subscriptions.values where subscription.isAttached || subscription.consumer != nil {
            subscription.isBehind = true
        }
        retryAt = node.now
        noteBusy()
    }

    /// Called when a node sends a reply that only a leader sends. If that node was not known to lead, all waiting
    /// batches are now sent to it.
    private func noteReplyFromLeader(_ leader: UInt32) {
        let isNewlyKnown = target.recordReply(from: leader)
        // Until now the node has been sent only the first batch.
        guard isNewlyKnown, sentBatches.count > 1 else { return }
        retryAt = node.now
        noteBusy()
    }

    /// Called when a node can no longer be reached. If commands were going to that node, another one will be chosen.
    func peerDown(_ peer: UInt32) {
        if target.node == peer { target.setLeader(nil) }
        // A node without a member of the queue is not told about elections, and the lost peer may have been the leader.
        // Resend everything to find the current leader.
        if member == nil { resendEverything() }
    }

    /// Called when a peer is reachable again. Commands on their way to it may have been lost with the link. If the peer
    /// is the leader, it may also have ended this node's consumers.
    func peerUp(_ peer: UInt32) {
        if target.node == nil { target.choose(member?.leader, or: candidates) }
        // Adopting the same leader again resends what may have been lost.
        if target.node == peer, target.isKnown { return adoptLeader(peer) }
        // Without a local member, this node cannot tell whether the peer is the leader.
        if target.node == peer || member == nil { resendEverything() }
    }

    // MARK: Answers

    /// Acts on each item of a reply from the node `sender`, which is normally the leader but may be a follower that
    /// redirects. Returns false if the reply is malformed. A reply for this node before its restart, or for a deleted
    /// queue, is ignored.
    func receive(_ reply: UnsafeRawBufferPointer, from sender: UInt32) -> Bool {
        guard var reader = QuorumReplyReader(reply) else { return false }
        guard reader.incarnation == node.incarnation, !isDeleted else { return true }
        while let item = reader.next() {
            switch item {
            case .confirmed(let number):
                confirm(upTo: number)
                noteReplyFromLeader(sender)
            case .refused(let number): refuse(number)
            case .gap:
                // The leader is missing earlier commands, so resend at once.
                noteReplyFromLeader(sender)
                retryAt = node.now
                noteBusy()
            case .gone(let id): if let subscription = subscriptions[id] { reattach(subscription) }
            case .resumed(let id): subscriptions[id]?.isBehind = false
            case .more(let id): if let subscription = subscriptions[id] { leaderHoldsMore(for: subscription) }
            case .inDoubt(let transaction):
                // The queue asks for the outcome of a transaction from before this node's restart.
                node.rollForward.outbox(for: .queue(queue.id), in: node).ask(about: transaction)
            case .redirect(let leader): redirected(to: leader, by: sender)
            case .answer(let number, let answer, let value, let second): completeRequest(number, answer, value, second)
            case .delivery(let consumer, let sequence, let count, let message):
                receive(consumer, sequence, count: count, message)
            }
        }
        return !reader.isMalformed
    }

    /// Handles a redirect, unless the local member knows the leader. `leader` is 0 if the sender knows of no leader.
    private func redirected(to leader: UInt32, by sender: UInt32) {
        guard member?.leader == nil else { return }
        // A redirect to the sender itself announces a new leader. Adopt it even if commands already go to that node,
        // so that it is asked for any deliveries that were lost with the old leader.
        if leader == sender { return adoptLeader(leader) }
        // If commands go to another node by now, this redirect answers an earlier attempt.
        let isOutdated = target.node != nil && target.node != sender
        if isOutdated { return }
        let namesReachableLeader = leader != 0 && node.replicas.upNodes.contains(leader)
        if !namesReachableLeader {
            // If a retry is pending, schedule it again: without a target, the next candidate is asked sooner.
            target.setLeader(nil)
            if retryAt != nil { retryLater() }
        } else if leader != target.node {
            adoptLeader(leader)
        }
    }

    /// Called when the leader has applied all commands up to `number`. Confirms the publishes and completes the commits
    /// among them. Ignores a number that is confirmed already, or that no command has had yet.
    private func confirm(upTo number: UInt64) {
        guard number > confirmedUpTo, number < nextCommand else { return }
        confirmedUpTo = number
        restartRetryTimer()
        discardAppliedBatches()
        while let run = publishes.popFirst(through: number) { answerPublisher(of: run, isRefused: false) }
        while let commit = commits.first, commit.number <= number {
            commits.removeFirst()
            commit.end.partEnded(isDone: true, in: node)
        }
    }

    /// Restarts the retry timer with the shortest timeout, because the leader is answering.
    ///
    /// An early retry costs only bandwidth, because the leader ignores commands that are already in its log. A retry
    /// that is already due is not postponed, because consumers may be waiting for it and each confirm would delay it
    /// again.
    private func restartRetryTimer() {
        guard !isRetryDue else { return }
        retryAt = sentBatches.isEmpty ? nil : node.now.advanced(milliseconds: Limits.quorumRetryMilliseconds)
        setRetryTimer()
    }

    /// Discards the batches that the leader has applied. A batch with an unanswered request is kept, because the answer
    /// may be lost and the batch must then be sent again.
    func discardAppliedBatches() {
        let firstOpenRequest = requests.first?.number ?? .max
        while let batch = sentBatches.first, batch.last <= confirmedUpTo, batch.last < firstOpenRequest {
            sentBatches.removeFirst()
            sentBytes -= batch.bytes.count
            node.quorum.backlogChanged(by: -batch.bytes.count)
        }
    }

    /// Nacks one publish and removes it from `publishes`, so that the next cumulative confirm does not cover it.
    private func refuse(_ number: UInt64) {
        guard number > confirmedUpTo else { return }
        if let publish = publishes.remove(number) { answerPublisher(of: publish, isRefused: true) }
    }

    /// Confirms or nacks a run of publishes to its publisher, which is a channel or a request of the control plane. A
    /// channel's confirms are also reported to the timeline's recorder while it is watching.
    private func answerPublisher(of run: OutstandingPublishes.Run, isRefused: Bool) {
        guard case .channel(let reference) = run.publisher else {
            return node.answer(run.publisher, isRefused ? .failed(.queueIsFull) : .done)
        }
        guard let channel = node.channel(reference), channel.phase == .open else { return }
        channel.settleConfirms(run.publish, through: run.last, isRefused: isRefused)
        guard !isRefused, let recorder = node.recorder, recorder.isWatching else { return }
        recorder.confirmed(queue: queue.id, count: Int(clamping: run.count), at: node.now)
    }

    // MARK: Publishing

    /// Whether publishers must wait, because too many commands are on their way to the leader. The limit is lower while
    /// the node's quorum queues together have a large backlog.
    var isBackedUp: Bool {
        let limit = node.quorum.isBackedUp ? Limits.quorumQueueShareBytes : Limits.quorumQueueBacklogBytes
        return sentBytes > limit
    }

    /// Sends a message to the leader. If the channel is in confirm mode, `number` is the publish's sequence number,
    /// which the leader's answer confirms or refuses. A full queue refuses a message of the kind `keptDeadLetter` even
    /// if it would normally drop its oldest one.
    func publish(
        _ record: RecordPosition, _ message: PublishedMessage, from channel: Channel?, number: UInt64?,
        kind: PublishKind
    ) {
        guard !isDeleted else { return }
        let commandNumber = node.store.withJournaledBytes(of: record) { bytes in
            self.command { batch in
                batch.enqueue(
                    bytes, isPersistent: message.isPersistent, lifetime: message.lifetime,
                    needsRoom: kind == .keptDeadLetter)
            }
        }
        guard let commandNumber, let number, let channel else { return }
        publishes.add(number, of: .channel(channel.reference), command: commandNumber)
    }

    /// Answers a request of the control plane when the message that it has just published is in the queue, or when the
    /// queue has refused it.
    func answerWhenPublished(_ request: UInt64) {
        // The request has only this one publish, which is the most recent command.
        let onlyPublishNumber: UInt64 = 1
        publishes.add(onlyPublishNumber, of: .control(request), command: nextCommand - 1)
    }

    /// Makes a commit wait until all commands so far have been applied. Returns false if there is nothing to wait for.
    func commit(_ end: TransactionEnd) -> Bool {
        flushSettlements()
        let lastCommand = nextCommand - 1
        guard !isDeleted, lastCommand > confirmedUpTo else { return false }
        commits.append((lastCommand, end))
        return true
    }

    // MARK: Settling

    /// Sends a client's settlement of a delivery to the leader. Returns false if the queue or the consumer is gone.
    func settle(_ delivery: UnackedDelivery, _ settlement: Settlement) -> Bool {
        let how: QuorumSettlement =
            switch settlement {
            case .ack: .ack
            case .requeue: .requeue
            case .discard: .discard
            }
        return settle(delivery.entry.subscription, delivery.entry.sequence, how)
    }

    /// Settles one delivery. Consecutive settlements of the same kind are merged into one command. Returns false if the
    /// queue or the consumer is gone.
    @discardableResult
    func settle(_ consumer: UInt64, _ sequence: UInt64, _ how: QuorumSettlement) -> Bool {
        guard !isDeleted, subscriptions[consumer] != nil else { return false }
        // Extend the held range if this settlement directly follows it.
        if let run = heldSettlements, run.consumer == consumer, run.how == how,
            run.sequences.upperBound &+ 1 == sequence
        {
            heldSettlements?.sequences = run.sequences.lowerBound...sequence
            return true
        }
        flushSettlements()
        heldSettlements = (consumer, how, sequence...sequence)
        noteBusy()
        return true
    }

    /// Turns the settlements that were held back for merging into a command.
    func flushSettlements() {
        guard let run = heldSettlements else { return }
        heldSettlements = nil
        _ = command { $0.settle(run.consumer, run.how, run.sequences) }
    }

    // MARK: Ending

    /// Called when the queue has been deleted. Discards the commands that are under way, and answers every publish,
    /// commit and request that still waits.
    func deleted() {
        isDeleted = true
        node.quorum.backlogChanged(by: -sentBytes)
        sentBatches.removeAll()
        sentBytes = 0
        batch = nil
        heldSettlements = nil
        retryAt = nil
        // Cleared first: a client that is notified below may end its channel, which must not send anything to this
        // queue.
        subscriptions = [:]
        pseudoConsumerIDs = [:]
        // The waiting publishes count as confirmed, as in a classic queue: their messages were deleted, not lost.
        while let run = publishes.popFirst(through: .max) { answerPublisher(of: run, isRefused: false) }
        while let commit = commits.popFirst() { commit.end.partEnded(isDone: true, in: node) }
        while let (_, request) = requests.popFirst() { answerAfterDeletion(request) }
    }
}
