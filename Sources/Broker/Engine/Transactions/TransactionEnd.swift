internal import WarrenAMQP
internal import WarrenJournal

/// The commit or rollback of a transaction. The work is divided into slices, each small enough for one tick of the
/// event loop. Once begun, a commit is completed even if its channel or its client is gone.
///
/// A commit is journaled atomically: the changes to local queues, and the messages that go into outboxes for other
/// participants. Once that is durable, the transaction is committed. Then the outboxes send their messages (see
/// `RollForward`), and settlements are forwarded to the nodes that made the deliveries. The client gets its answer when
/// all of that is done.
final class TransactionEnd: CommitWaiter {
    /// The part of the transaction that goes to one participant: another node, or a quorum queue.
    private struct Post {
        let outbox: TransactionOutbox
        /// Whether the commit waits until the participant has its part.
        let isAwaited: Bool
        var manifest = OutboxManifest()
        /// The total size of the dead letters in this part, in bytes.
        var deadLetterBytes = 0
        /// The transaction number that the outbox gave this part; 0 until the part is journaled.
        var number: UInt64 = 0
    }

    /// The phases, in the order in which a commit goes through them. A rollback waits for nothing.
    private enum Phase {
        /// Nothing has been asked or written yet.
        case new
        /// Quorum queues have been asked to keep the deliveries that the commit settles.
        case preparing
        /// Waits for the previous commit from the same node to finish, or for the disk to catch up.
        case prepared
        /// Messages are being put into queues and deliveries are being settled, a limited number in each tick.
        case applying
        /// Everything is in the journal, and waits for the disk.
        case written
        /// The transaction is committed. Unroutable messages are being returned and settlements are being forwarded, a
        /// limited number in each tick.
        case durable
        /// Waits for the parts of other nodes, quorum queues and mirrors.
        case awaitingParts
        /// The answer has been given, or the commit has been abandoned.
        case over
    }

    /// The result of one tick's work in the `applying` phase.
    private enum Progress {
        case whole
        case unfinished
        /// A message is being read from disk. The task is scheduled again afterwards.
        case reading
    }

    let isCommit: Bool
    /// The client's channel. Nil if the node itself commits, in which case `ended` receives the result.
    let channel: ChannelReference?
    /// The node that sent this transaction over a relay; nil if it began on this node.
    private let origin: UInt32?

    private let ended: ((_ isComplete: Bool) -> Void)?
    private var phase = Phase.new

    // What is still to be done.
    private var publishes: ArraySlice<Publish>
    private var settlements: ArraySlice<PendingSettlement>
    /// The boundaries between the transactions that another node has sent as one batch; see `Transaction.marks`.
    private let marks: [(publishes: Int, transaction: UInt64, isRepeated: Bool)]
    /// Whether any unapplied transaction in `marks` may have been sent before. If so, consumers may already have
    /// received its messages, so they are marked as redelivered.
    private var isRepeated = false
    /// Unroutable messages to return to the client when the rest is durable.
    private var returns: ArraySlice<Publish> = []
    /// Settlements in relayed queues and quorum queues. They are forwarded when the rest is durable, because they
    /// cannot be undone.
    private var settlementsToForward: ArraySlice<PendingSettlement> = []
    /// The queues that have received forwarded settlements. Each is asked to commit them at the end.
    private var forwardedTo: [Queue] = []

    // What the commit holds until it is durable or has ended.
    /// The commit's number in the journal; nil if the commit takes one tick, or nothing has been written.
    private var number: UInt64?
    private var preparation: Preparation?
    /// Records which of the sending node's transactions have been applied; nil if the transaction began on this node.
    private var inbox: TransactionInbox?
    private var posts: [Post] = []
    /// The local queues that the commit has put messages into. They are tracked only if it takes several ticks.
    private var filledQueues: [Queue] = []
    /// The leaders of the local mirrored queues that the commit changes. They hold those changes back from their
    /// mirrors until the commit is durable.
    private var heldBackLeaders: [MirrorLeader] = []
    /// Mirrored queues led by this node that already have messages of these transactions, from an earlier attempt.
    private var previouslyChangedLeaders: [MirrorLeader] = []
    /// The relay channels that stay open after the client's channel has ended, so that settlements can still be
    /// forwarded.
    private var keptChannels: [(relay: Relay, channel: RelayChannel)] = []

    /// The number of parts that other nodes, quorum queues or mirrors have not completed yet.
    private var pendingParts = 0
    /// Whether the part of the commit for another node, a quorum queue or a mirror has failed or has an unknown
    /// outcome.
    private var isIncomplete = false

    convenience init(
        _ transaction: Transaction, isCommit: Bool, of channel: ChannelReference, from origin: UInt32? = nil
    ) {
        self.init(transaction, isCommit, channel, origin, ended: nil)
    }

    /// Creates a commit that the node itself makes, without a client. `ended` is called with true once every part is
    /// durable, or with false if a part may be lost.
    convenience init(
        committing transaction: Transaction, ended: @escaping (_ isComplete: Bool) -> Void
    ) {
        self.init(transaction, true, nil, nil, ended: ended)
    }

    private init(
        _ transaction: Transaction, _ isCommit: Bool, _ channel: ChannelReference?, _ origin: UInt32?,
        ended: ((Bool) -> Void)?
    ) {
        publishes = transaction.publishes[...]
        settlements = transaction.settlements[...]
        marks = transaction.marks
        self.isCommit = isCommit
        self.channel = channel
        self.origin = origin
        self.ended = ended
    }

    /// The client's channel, if it is still open.
    private func openChannel(in node: Node) -> Channel? {
        guard let clientChannel = channel.flatMap(node.channel), clientChannel.phase == .open else { return nil }
        return clientChannel
    }

    /// The client's channel, if it is open and still waiting for this commit or rollback.
    private func waitingChannel(in node: Node) -> Channel? {
        guard let channel = openChannel(in: node), case .ending(let expected)? = channel.waiting, expected === self
        else { return nil }
        return channel
    }

    // MARK: Events

    /// Does one tick's worth of the work. Returns true if the task is finished or waits for another event, and false if
    /// it must be scheduled again.
    func proceed(in node: Node) -> Bool {
        switch phase {
        case .new:
            phase = .preparing
            let isClientCommit = isCommit && channel != nil
            if isClientCommit { preparation = Preparation(settlements, of: self, in: node) }
            return proceed(in: node)
        case .preparing:
            // The preparation schedules this task again when the last queue has answered.
            if let preparation, !preparation.isDone { return true }
            if let preparation, preparation.isRefused {
                abandonCommit(in: node)
                return true
            }
            phase = .prepared
            return proceed(in: node)
        case .prepared: return begin(in: node)
        case .applying: return applySlice(in: node)
        case .durable: return forwardSlice(in: node)
        case .written, .awaitingParts, .over: return true
        }
    }

    /// Called when all of this node's part is on disk, which means that the transaction is committed. Releases
    /// everything that waited for this: the next commit from the same node, the changes held back from mirrors, and the
    /// messages in the outboxes. Then starts to send returns and to forward settlements.
    func durable(in node: Node) {
        phase = .durable
        inbox?.leave(in: node)
        for leader in heldBackLeaders { leader.stopHoldingBack(for: self) }
        for post in posts { post.outbox.markDurable(upTo: post.number) }
        posts = []
        let needsAnotherSlice = !forwardSlice(in: node)
        if needsAnotherSlice { node.scheduleTask(.endTransaction(self)) }
    }

    /// Called when another node, a quorum queue or a mirror has finished its part of the commit. `isDone` is false if
    /// that part may be lost.
    func partEnded(isDone: Bool, in node: Node) {
        pendingParts -= 1
        if !isDone { isIncomplete = true }
        answerIfDone(in: node)
    }

    /// Called if the channel ends before the commit does. The commit goes on without the channel's `unacked`, so it
    /// first copies the current queue entries of its deliveries from there. Their records may have moved since the
    /// client settled them.
    func channelEnds(_ unacked: borrowing Unacked, in node: Node) {
        for index in settlements.indices {
            if let entry = unacked.entry(settlements[index].delivery.tag) { settlements[index].delivery.entry = entry }
        }
        for index in settlementsToForward.indices {
            if let entry = unacked.entry(settlementsToForward[index].delivery.tag) {
                settlementsToForward[index].delivery.entry = entry
            }
        }
        preparation?.channelEnds(in: node)
    }

    /// Called when the channel ends. Keeps its channel on `relay` open if the settlements have not been forwarded yet,
    /// because closing it would make the home requeue the deliveries. Returns whether it is kept open.
    func keep(_ relay: Relay) -> Bool {
        let areSettlementsForwarded = phase == .awaitingParts || phase == .over
        guard !areSettlementsForwarded, let client = channel else { return false }
        guard let relayChannel = relay.keepChannelOpen(for: client) else { return false }
        keptChannels.append((relay, relayChannel))
        return true
    }

    // MARK: Beginning

    /// Starts to apply the transaction, unless it must wait for an earlier commit or for the disk. Returns false if the
    /// task must be scheduled again.
    private func begin(in node: Node) -> Bool {
        // This runs again after a wait for the disk, but a commit from another node enters its inbox only once.
        let hasEnteredInbox = inbox != nil
        if let origin, isCommit, !hasEnteredInbox {
            let inbox = node.rollForward.inbox(of: origin, in: node)
            // If another commit from that node is under way, the inbox schedules this one again afterwards.
            let mayBegin = inbox.enter(self)
            guard mayBegin else { return true }
            // A node sends its transactions again until they are confirmed, so some may have been applied already.
            let lastApplied = inbox.mark
            skipApplied(upTo: lastApplied, in: node)
            isRepeated = marks.contains { $0.isRepeated && $0.transaction > lastApplied }
            self.inbox = inbox
        }
        if isJournaled(in: node) {
            // Wait for the disk and for mirrors, as a publisher would.
            if node.isDiskBehind { return waitForBacklog(in: node) }
            // Records from several ticks carry a commit number, so that recovery applies all of them or none.
            if mayTakeSeveralTicks(in: node) { number = node.store.openCommit() }
        }
        phase = .applying
        return applySlice(in: node)
    }

    private func isJournaled(in node: Node) -> Bool { isCommit && node.store.journal.keepsBytes }

    /// Schedules this task again for when the backlog has shrunk. Always returns true, which is the result of `proceed`
    /// for a task that waits for an event.
    private func waitForBacklog(in node: Node) -> Bool {
        node.store.whenBacklogShrinks { $0.scheduleTask(.endTransaction(self)) }
        return true
    }

    /// Abandons the commit because its `Preparation` was refused. Its messages are dropped and its deliveries are
    /// requeued. If the channel is still open, it is closed with an error.
    private func abandonCommit(in node: Node) {
        preparation?.abort(in: node)
        let droppedPublishes = publishes
        let droppedSettlements = settlements
        publishes = []
        settlements = []
        phase = .over
        releaseRelays()
        for publish in droppedPublishes { if let record = publish.message.record { node.store.release(record) } }
        guard let channel = waitingChannel(in: node) else {
            // The channel has ended and left these deliveries to the commit, so they must be requeued here.
            for (delivery, _) in droppedSettlements {
                node.settle(delivery.entry, of: delivery.queue.takeUnretainedValue(), .requeue)
            }
            return
        }
        // Closing the channel requeues its deliveries.
        channel.waiting = nil
        fail(channel, "transaction not committed: a message that it settles has gone back to its queue", in: node)
    }

    /// Drops the publishes of the transactions up to `lastApplied`, which this node has already applied.
    ///
    /// A dead letter is not dropped if another node has since become the leader of its queue. It is passed on, because
    /// the new leader may lack it and no client would learn of the loss. Such a queue may get it twice.
    private func skipApplied(upTo lastApplied: UInt64, in node: Node) {
        guard let lastAppliedMark = marks.last(where: { $0.transaction <= lastApplied }) else { return }
        #if PLANTED_FAULTS
            if node.plantedFault == .forgetTransactions { return }
        #endif
        let appliedCount = lastAppliedMark.publishes
        var deadLettersToPassOn: [Publish] = []
        for var publish in publishes.prefix(appliedCount) {
            notePreviouslyChangedLeaders(of: publish)
            publish.queues.removeAll { $0.isLocal }
            if publish.route.kind == .deadLetter, !publish.queues.isEmpty {
                deadLettersToPassOn.append(publish)
            } else if let record = publish.message.record {
                node.store.release(record)
            }
        }
        publishes = deadLettersToPassOn + publishes.dropFirst(appliedCount)
    }

    /// Makes the commit wait for the mirrors of a repeated publish, which may not have received it in the earlier
    /// attempt.
    private func notePreviouslyChangedLeaders(of publish: Publish) {
        for leader in publish.queues.compactMap(\.mirrorLeader) {
            if !previouslyChangedLeaders.contains(where: { $0 === leader }) { previouslyChangedLeaders.append(leader) }
        }
    }

    /// Whether the commit may take more than one tick, because it changes more queue entries than fit into one, or
    /// because it dead-letters a message.
    private func mayTakeSeveralTicks(in node: Node) -> Bool {
        var entryCount = settlements.count
        // A publish that reaches no queue still counts as one, as it does in `applyPublishes`.
        for publish in publishes { entryCount += max(1, publish.queues.count) }
        return entryCount > node.sliceLimit(Limits.sliceEntries) || settlements.contains(where: isDeadLetter)
    }

    /// Whether a settlement dead-letters its message. That may have to wait for a later tick, because each tick has a
    /// budget for dead letters.
    private func isDeadLetter(_ pending: PendingSettlement) -> Bool {
        pending.settlement == .discard && pending.delivery.queue.takeUnretainedValue().deadLetters != nil
    }

    // MARK: Applying

    /// Applies as much of the transaction as fits into one tick. Once all of it is applied, writes its final records to
    /// the journal. Returns false if the task must be scheduled again.
    private func applySlice(in node: Node) -> Bool {
        // A rollback, or a commit on a node without a journal, has no disk to wait for.
        guard isJournaled(in: node) else {
            guard apply(in: node) == .whole else { return false }
            awaitMirrors()
            writeFinalRecords(in: node)
            durable(in: node)
            return true
        }
        // Wait only for the disk here, not for mirrors, because the mirrors may be waiting for this commit to end.
        if node.store.isBehind { return waitForBacklog(in: node) }
        // While this is set, any dead letters that the work causes become part of this commit.
        node.committing = self
        let progress = node.store.inSlice(ofCommit: number) {
            let progress = apply(in: node)
            if progress == .whole { writeFinalRecords(in: node) }
            return progress
        }
        node.committing = nil
        switch progress {
        case .unfinished: return false
        case .reading: return true  // The end of the read schedules this task again.
        case .whole:
            closeAndAwaitDisk(in: node)
            return true
        }
    }

    /// Closes the commit in the journal once all of it has been applied. `durable` is called when it is on disk.
    private func closeAndAwaitDisk(in node: Node) {
        phase = .written
        if let number {
            node.store.closeCommit(number)
            for queue in filledQueues { queue.stored?.committed(number) }
            filledQueues = []
        }
        // Journal the pending dead letters and message removals now, so that the wait for the disk covers them.
        node.store.journalEnds()
        awaitMirrors()
        // After a crash the journal has all of the commit or nothing.
        node.store.whenDurable(.commit(self))
    }

    /// Does one tick's worth of the transaction: first the publishes, then the settlements. A commit carries them out,
    /// and a rollback discards them.
    private func apply(in node: Node) -> Progress {
        // Nil if the channel is closed. In that case it has requeued its deliveries, except those that a commit
        // settles.
        let channel = openChannel(in: node)
        var budget = node.sliceLimit(Limits.sliceEntries)
        applyPublishes(from: channel, budget: &budget, in: node)
        while budget > 0, let next = settlements.first {
            if isCommit, isDeadLetter(next), let delay = delayBeforeDeadLettering(next.delivery, in: node) {
                return delay
            }
            settlements.removeFirst()
            budget -= 1
            if isCommit {
                carryOut(next, on: channel, in: node)
            } else {
                // Roll back the settlement. Do not touch the delivery's queue: if the channel is closed, nothing
                // retains the queue any more.
                channel?.unacked.resume(next.delivery.tag)
            }
        }
        return publishes.isEmpty && settlements.isEmpty ? .whole : .unfinished
    }

    /// Carries out the next publishes, or drops them in a rollback. Each uses one unit of `budget` per target queue.
    private func applyPublishes(from channel: Channel?, budget: inout Int, in node: Node) {
        while budget > 0, var publish = publishes.popFirst() {
            budget -= max(1, publish.queues.count)
            if publish.queues.contains(where: \.isDeleted) { publish.replaceDeletedQueues() }
            if !isCommit {
                if let record = publish.message.record { node.store.release(record) }
            } else if publish.message.isMandatory, publish.queues.isEmpty {
                // Deliver direct replies now, so that they stay in order with the transaction's other replies. The
                // return is sent later.
                node.deliverReplies(of: publish)
                returns.append(Publish(message: publish.message, route: publish.route.withoutReplies, queues: []))
            } else {
                carryOut(publish, from: channel, in: node)
            }
        }
    }

    /// Puts a published message into its queues or their outboxes, or returns it to the client if it is unroutable.
    ///
    /// If a queue has a new leader by now, the message is passed on to that node. It cannot go round in a loop, because
    /// this node's metadata is at least as new as the sending node's.
    private func carryOut(_ publish: Publish, from channel: Channel?, in node: Node) {
        // Do not count a relayed publish again: the sending node has already counted it.
        if publish.route.isRelayed { node.statistics.exclude(MessageCounters(publish: 1)) }
        for queue in publish.queues {
            willChange(queue)
            willEnqueue(in: queue, bodyBytes: publish.message.bodyBytes)
        }
        node.publish(publish, from: .commit(self, channel))
        // If the transaction may have been sent before, a consumer may already have received this message.
        if isRepeated { for queue in publish.queues { queue.classic?.markLastRedelivered() } }
    }

    /// Settles a delivery of a local queue. A settlement for any other queue is saved until the commit is durable.
    private func carryOut(_ pending: PendingSettlement, on channel: Channel?, in node: Node) {
        let queue = pending.delivery.queue.takeUnretainedValue()
        guard queue.isLocal else {
            settlementsToForward.append(pending)
            return
        }
        willChange(queue)
        // If the channel has closed, there is no consumer credit to return, so settle directly in the queue.
        guard let channel else { return node.settle(pending.delivery.entry, of: queue, pending.settlement) }
        if let heldDelivery = channel.unacked.settle(pending.delivery.tag, from: .pending) {
            channel.apply(pending.settlement, to: heldDelivery)
        }
    }

    /// Returns nil if the delivery's message can be dead-lettered now, and otherwise what the commit must wait for. The
    /// commit's records must include the dead letter, so the message must be in memory. If it is not, this starts
    /// reading it back.
    private func delayBeforeDeadLettering(_ delivery: UnackedDelivery, in node: Node) -> Progress? {
        let queue = delivery.queue.takeUnretainedValue()
        guard let classic = queue.classic else { return nil }
        // Try again in the next tick if this tick's budget for dead letters is spent, or if the commit that published
        // the message is not complete yet. A node that is shutting down has no next tick.
        let mustWait = node.deadLetters.isTickFull || !classic.isCommitted(delivery.entry)
        if mustWait, !node.isShuttingDown { return .unfinished }
        // A failed store can read nothing. Returning `.reading` without starting a read stops the commit for good.
        guard node.store.failure == nil else { return .reading }
        let entry = entry(of: delivery, in: node)
        // Only the current leader dead-letters a message, and after a change of leaders the journal here may lack it.
        guard !entry.isRelayed, !queue.isStale(entry) else { return nil }
        if entry.isCold {
            readBackNextSettlement(entry, tag: delivery.tag, from: classic, in: node)
            return .reading
        }
        let hasAllChunks = node.store.bodies.hasChunks(
            of: entry.record, ready: { [self] node in node.scheduleTask(.endTransaction(self)) })
        return hasAllChunks ? nil : .reading
    }

    /// Reads the cold message of the next settlement back into memory, and then schedules this task again.
    private func readBackNextSettlement(_ entry: QueueEntry, tag: UInt64, from classic: ClassicQueue, in node: Node) {
        let index = settlements.startIndex
        classic.fetch([entry]) { [self] fetch in
            // The channel may have ended meanwhile, and compaction may have moved the message.
            let currentEntry = self.entry(of: settlements[index].delivery, in: node)
            let isUnchanged = currentEntry.isCold && currentEntry.location == entry.location
            let indexInFetch = 0
            if isUnchanged, let warmEntry = classic.warmed(currentEntry, from: fetch, indexInFetch) {
                settlements[index].delivery.entry = warmEntry
                if let channel = openChannel(in: node) { _ = channel.unacked.update(tag) { _ in warmEntry } }
            }
            node.scheduleTask(.endTransaction(self))
        }
    }

    /// The current queue entry of a delivery that waits for the commit. It comes from the channel while that is open,
    /// because the channel's copy is updated when the message moves.
    private func entry(of delivery: UnackedDelivery, in node: Node) -> QueueEntry {
        openChannel(in: node).flatMap { $0.unacked.entry(delivery.tag) } ?? delivery.entry
    }

    /// Call before the commit changes a local queue. If the queue is mirrored, its changes are held back from the
    /// mirrors until the commit is durable.
    func willChange(_ queue: Queue) {
        guard let leader = queue.mirrorLeader else { return }
        let isFirstChange = leader.holdBack(for: self)
        if isFirstChange { heldBackLeaders.append(leader) }
    }

    /// Call before the commit puts a message into a queue. If the commit takes several ticks, this marks the message as
    /// uncommitted in that queue.
    func willEnqueue(in queue: Queue, bodyBytes: Int) {
        // Only a commit that takes several ticks has a number.
        guard let number, let classic = queue.classic else { return }
        let nextArrival = classic.lastArrival + 1
        let isFirstMessage = classic.openCommits.add(nextArrival, bodyBytes: bodyBytes, of: number)
        if isFirstMessage { filledQueues.append(queue) }
    }

    // MARK: Other participants

    /// Adds a message that went into an outbox to the participant's manifest. The commit waits until the participant
    /// has the message, unless it is a dead letter, which the client did not publish.
    func post(_ message: OutboxMessage, to outbox: TransactionOutbox, isDeadLetter: Bool = false) {
        let index = indexOfPost(to: outbox, isAwaited: !isDeadLetter)
        posts[index].manifest.add(message)
        if isDeadLetter { posts[index].deadLetterBytes += outbox.byteCount(of: message) }
    }

    /// The index in `posts` of a participant's part, which is added if there is none. Dead letters go into separate
    /// parts, which are not awaited. They do not count towards the transaction's size limit, so they are split over
    /// several parts if they are large.
    private func indexOfPost(to outbox: TransactionOutbox, isAwaited: Bool = true) -> Int {
        let existingIndex = posts.lastIndex {
            $0.outbox === outbox && $0.isAwaited == isAwaited && $0.deadLetterBytes < Limits.rolledForwardBytes
        }
        if let existingIndex { return existingIndex }
        posts.append(Post(outbox: outbox, isAwaited: isAwaited))
        return posts.count - 1
    }

    /// Writes the commit's last records: the parts for other participants, and which transactions are applied here.
    private func writeFinalRecords(in node: Node) {
        guard isCommit else { return }
        addPreparedSettlementsToPosts(in: node)
        writePostsToOutboxes()
        if let inbox, let lastApplied = marks.last?.transaction { inbox.write(lastApplied, in: node) }
    }

    /// Journals each participant's manifest in its outbox, and counts the parts that the commit must wait for.
    private func writePostsToOutboxes() {
        for index in posts.indices {
            // If the transaction came from another node, do not wait for the messages that are passed on from here,
            // because that would delay the node's next transactions. Report the commit to that node as incomplete
            // instead.
            let post = posts[index]
            let isFromOtherNode = origin != nil
            let waitsForPost = post.isAwaited && !isFromOtherNode
            posts[index].number = post.outbox.post(post.manifest, of: self, isAwaited: waitsForPost)
            // A transaction that may have been sent before is passed on as a repeat too.
            if isRepeated { post.outbox.repeatsUpTo = posts[index].number }
            if waitsForPost {
                pendingParts += 1
            } else if post.isAwaited {
                isIncomplete = true
            }
        }
    }

    /// Tells each quorum queue whether to acknowledge, requeue or discard the deliveries that it holds for this commit.
    /// The instruction is added to the queue's entry in `posts`.
    private func addPreparedSettlementsToPosts(in node: Node) {
        for part in preparation?.parts ?? [] {
            guard let queue = node.quorum.queue(part.queue), !queue.isDeleted else { continue }
            let outbox = node.rollForward.outbox(for: .queue(part.queue), in: node)
            let index = indexOfPost(to: outbox)
            posts[index].manifest.settle(part.name, part.settlement)
        }
    }

    /// Makes the commit wait until the mirrors of the changed queues have the changes too.
    private func awaitMirrors() {
        // A leader may be in both lists, and is waited for only once.
        let otherLeaders = previouslyChangedLeaders.filter { leader in !heldBackLeaders.contains { $0 === leader } }
        let leaders = heldBackLeaders + otherLeaders
        pendingParts += leaders.count
        for leader in leaders { leader.wait(.commit(self)) }
    }

    /// Called when the commit has dead-lettered a message of a mirrored queue. Makes the commit wait until the mirrors
    /// have dropped the message.
    func awaitMirroredDeadLetter() { pendingParts += 1 }

    /// Records that a part of the commit has failed or has an unknown outcome, so that the commit ends with an error.
    func noteIncomplete() { isIncomplete = true }

    // MARK: After the disk

    /// Does one tick's worth of the work that follows a durable commit. Returns unroutable messages to the client, then
    /// forwards the settlements, and finally commits those settlements. The result is false if the task must be
    /// scheduled again, and true if the work is done or must wait until a large body has been sent.
    private func forwardSlice(in node: Node) -> Bool {
        let channel = openChannel(in: node)
        for _ in 0..<min(returns.count, node.sliceLimit(Limits.sliceEntries)) {
            if let channel, channel.sending != nil {
                // The body of the previous return is going out. Nothing else may be sent on the channel until then.
                channel.heldCommit = self
                return true
            }
            carryOut(returns.removeFirst(), from: channel, in: node)
        }
        guard returns.isEmpty else { return false }
        for _ in 0..<min(settlementsToForward.count, node.sliceLimit(Limits.sliceEntries)) {
            forward(settlementsToForward.removeFirst(), on: channel, in: node)
        }
        guard settlementsToForward.isEmpty else { return false }
        if let channel { commitForwardedSettlements(of: channel) }
        forwardedTo = []
        phase = .awaitingParts
        releaseRelays()
        answerIfDone(in: node)
        return true
    }

    /// Asks each queue that was sent settlements to commit them, and counts the answers that are still to come.
    private func commitForwardedSettlements(of channel: Channel) {
        for queue in forwardedTo {
            let answersLater = queue.commit(self, of: channel)
            if answersLater { pendingParts += 1 }
        }
    }

    /// Passes a settlement on to its relayed queue or quorum queue, now that the commit is durable.
    private func forward(_ pending: PendingSettlement, on channel: Channel?, in node: Node) {
        let (delivery, settlement) = pending
        let queue = delivery.queue.takeUnretainedValue()
        guard let channel else {
            // The client's channel has ended, so use the relay channels that `keep` held open for this purpose. Each
            // ignores a delivery that did not come through it.
            for (relay, relayChannel) in keptChannels { _ = relay.settle(delivery, settlement, on: relayChannel) }
            return node.settle(delivery.entry, of: queue, settlement)
        }
        guard let heldDelivery = channel.unacked.settle(delivery.tag, from: .pending) else { return }
        // A quorum queue gets acks and discards through its outbox, so only credit and counters are updated here.
        let isSentByOutbox = Preparation.finalSettlement(settlement, of: delivery) != nil
        if isSentByOutbox { return channel.finishSettlement(settlement, of: heldDelivery) }
        // Note the queue for `commitForwardedSettlements`.
        if !queue.isLocal, !forwardedTo.contains(where: { $0 === queue }) { forwardedTo.append(queue) }
        channel.apply(settlement, to: heldDelivery)
    }

    /// Closes the relay channels that `keep` held open, after committing the settlements that were sent on them.
    private func releaseRelays() {
        for (relay, relayChannel) in keptChannels { relay.closeKeptChannel(relayChannel) }
        keptChannels = []
    }

    /// Answers the client when every part is done. The client gets an error if a part is or may be lost. That happens
    /// if an acknowledgement arrived after its delivery was requeued because a node or a link failed, or if it is
    /// unknown which nodes have a message of a mirrored queue.
    private func answerIfDone(in node: Node) {
        guard phase == .awaitingParts, pendingParts == 0 else { return }
        phase = .over
        // A commit that the node itself made has no client, and reports to its callback instead.
        if let ended { return ended(!isIncomplete) }
        guard let channel = waitingChannel(in: node) else { return }
        guard !isIncomplete else { return fail(channel, "partial tx completion", in: node) }
        channel.transactionEnded(self)
    }

    /// Closes the channel with `PRECONDITION_FAILED`, naming `tx.commit` as the method that failed.
    private func fail(_ channel: Channel, _ text: String, in node: Node) {
        channel.currentMethod = TxCommit.id
        channel.fail(ProtocolException(.preconditionFailed, text))
        node.noteDirty(channel.connection)
    }
}
