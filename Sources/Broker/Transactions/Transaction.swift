internal import AMQP
internal import Journal

/// The publishes and settlements of a channel in transaction mode since the last commit or rollback (AMQP 0-9-1 §1.9).
///
/// Publishes are routed when they come and reach their queues with the commit; acknowledgements and rejects are checked
/// when they come and take effect with the commit.
struct Transaction {
    var publishes: [Publish] = []
    /// Memory of the client's messages and of the largest one, in bytes.
    var messageBytes = 0
    var largestMessage = 0
    /// How many entries the commit will put into queues.
    private var copies = 0
    /// Settlements that take effect with the commit. Until then the channel's `unacked` has the deliveries as pending.
    var settlements: [(delivery: UnackedDelivery, settlement: Settlement)] = []
    /// For transactions that another node hands over: how many publishes had come when each of them was complete.
    var marks: [(publishes: Int, transaction: UInt64)] = []

    /// Adds a client's publish.
    mutating func add(_ publish: Publish, in node: Node) {
        publishes.append(publish)
        copies += publish.queues.count
        guard let record = publish.message.record else { return }
        let size = node.store.shape(of: record).bodyOffset + publish.message.bodyBytes
        messageBytes += size
        largestMessage = max(largestMessage, size)
    }

    /// Memory of its lists, and of the entries that the commit will need.
    var residentBytes: Int {
        publishes.count * MemoryLayout<Publish>.stride + copies * MemoryLayout<QueueEntry>.stride
            + settlements.count * MemoryLayout<(UnackedDelivery, Settlement)>.stride
    }
}

/// A transaction that is committed or rolled back, one slice a tick. Once begun, a commit is completed even if its
/// channel or its client is gone.
///
/// The journal holds a commit as a whole: the changes to queues on this node, and messages for others in outboxes. Once
/// that is durable, the transaction is committed. Then the outboxes hand over their messages, other nodes get the
/// settlements of their deliveries, and the client gets its answer when all of that is done (see `RollForward`).
final class TransactionEnd: CommitWaiter {
    /// The part for one participant: another node, or a quorum queue.
    private struct Post {
        let outbox: TransactionOutbox
        /// Whether the commit waits until the participant has its part.
        let isAwaited: Bool
        var slip = OutboxSlip()
        /// Bytes of its dead letters.
        var deadBytes = 0
        /// Its number in the outbox, once it is journaled.
        var number: UInt64 = 0
    }

    let isCommit: Bool
    /// Nil for a commit of the node itself, which calls `ended`.
    let channel: ChannelReference?
    private var transaction: Transaction
    private var nextPublish = 0
    private var nextSettlement = 0
    /// The transaction's number in the journal; nil if it takes one tick, or nothing has been written.
    private var number: UInt64?
    private var hasBegun = false
    private var posts: [Post] = []
    /// The first phase: quorum queues keep the deliveries that the commit settles.
    private var preparation: Preparation?
    /// Settlements of deliveries from other nodes. They are sent when the rest is durable, because they cannot be
    /// undone. Quorum queues get theirs through the outboxes.
    private var away: [(delivery: UnackedDelivery, settlement: Settlement)] = []
    private var nextAway = 0
    /// The queues of those deliveries, to commit at the end.
    private var distant: [Queue] = []
    /// Whether those settlements are sent, or the commit is given up.
    private var hasSettledAway = false
    /// If the client's channel has ended: its channels on relays, which stay open for those settlements.
    private var kept: [(relay: Relay, channel: RelayChannel)] = []
    /// Unroutable messages to return to the client when the rest is durable.
    private var returns: ArraySlice<Publish> = []
    /// Mirrored queues led by this node that the commit changes; see `MirrorLeader.holdBack`.
    private var heldBack: [MirrorLeader] = []
    /// Mirrored queues led by this node that already have messages of these transactions, from an earlier attempt.
    private var changedBefore: [MirrorLeader] = []
    /// If the commit takes several ticks: the queues on this node that it has put messages into.
    private var filled: [Queue] = []
    /// Parts that other nodes, quorum queues or mirrors have not completed yet.
    private var awaited = 0
    /// The node that handed over these transactions; nil for a client's.
    private let origin: UInt32?
    /// Records which transactions of `origin` have been applied.
    private var inbox: TransactionInbox?
    /// Whether a part is lost, or may be.
    private var isIncomplete = false
    private var isDurableHere = false
    /// Whether the commit goes on once a message has been read back.
    private var isParked = false
    private var ended: ((_ isWhole: Bool) -> Void)?

    init(_ transaction: Transaction, isCommit: Bool, of channel: ChannelReference, from origin: UInt32? = nil) {
        self.origin = origin
        self.transaction = transaction
        self.isCommit = isCommit
        self.channel = channel
    }

    /// A commit of the node itself. `ended` is called once every part is durable, or may be lost.
    init(committing transaction: Transaction, ended: @escaping (_ isWhole: Bool) -> Void) {
        origin = nil
        self.transaction = transaction
        isCommit = true
        channel = nil
        self.ended = ended
    }

    private func openChannel(in node: Node) -> Channel? {
        channel.flatMap(node.channel).flatMap { $0.phase == .open ? $0 : nil }
    }

    /// Does one slice; returns whether the task is finished, or waits for something else.
    func proceed(in node: Node) -> Bool {
        if isDurableHere { return settleAway(in: node) }
        guard isPrepared(in: node) else { return true }
        if let origin, isCommit, inbox == nil {
            let inbox = node.rollForward.inbox(of: origin, in: node)
            guard inbox.enter(self) else { return true }
            passOver(upTo: inbox.mark, in: node)
            self.inbox = inbox
        }
        guard isCommit, node.store.journal.keepsBytes else {
            guard carryOut(in: node) else { return false }
            awaitMirrors()
            writeRest(in: node)
            durable(in: node)
            return true
        }
        // Wait for the disk, as a publisher would. A commit that has begun must not wait for mirrors: they may wait for
        // its end.
        if hasBegun ? node.store.isBehind : node.isDiskBehind {
            node.store.afterWrite { $0.later(.endTransaction(self)) }
            return true
        }
        if !hasBegun {
            hasBegun = true
            if mayTakeSeveralTicks { number = node.store.openCommit() }
        }
        isParked = false
        node.committing = self
        let isWhole = node.store.inSlice(ofCommit: number) {
            let isWhole = carryOut(in: node)
            if isWhole { writeRest(in: node) }
            return isWhole
        }
        node.committing = nil
        guard isWhole else { return isParked }
        if let number {
            node.store.closeCommit(number)
            for queue in filled { queue.stored?.committed(number) }
            filled = []
        }
        node.store.journalEnds()
        awaitMirrors()
        // After a crash the journal has all of the commit or nothing.
        node.store.whenDurable(.commit(self))
        return true
    }

    /// Whether quorum queues keep the deliveries that the commit settles. Asks them first; the commit goes on when all
    /// have answered.
    private func isPrepared(in node: Node) -> Bool {
        guard isCommit, channel != nil, !hasBegun else { return true }
        let preparation = preparation ?? Preparation(transaction.settlements, of: self, in: node)
        self.preparation = preparation
        guard preparation.isDone else { return false }
        guard preparation.isRefused else { return true }
        preparation.abort(in: node)
        giveUp(in: node)
        return false
    }

    /// A delivery to settle has gone back to its queue meanwhile: gives up the commit and tells the client.
    private func giveUp(in node: Node) {
        let given = transaction
        transaction = Transaction()
        letGo()
        for publish in given.publishes { if let record = publish.message.record { node.store.release(record) } }
        guard let channel = openChannel(in: node), case .ending(let expected)? = channel.waiting, expected === self
        else {
            // order-free: an array
            for (delivery, _) in given.settlements {
                node.settle(delivery.entry, of: delivery.queue.takeUnretainedValue(), .requeue)
            }
            return
        }
        // Closing the channel requeues its deliveries.
        channel.waiting = nil
        fail(channel, "transaction not committed: a message that it settles has gone back to its queue", in: node)
    }

    private func fail(_ channel: Channel, _ text: String, in node: Node) {
        channel.currentMethod = TxCommit.id
        channel.fail(ProtocolException(.preconditionFailed, text))
        node.noteDirty(channel.connection)
    }

    /// Whether the commit may take more than one tick.
    private var mayTakeSeveralTicks: Bool {
        let size = transaction.publishes.reduce(transaction.settlements.count) { $0 + max(1, $1.queues.count) }
        return size > Limits.sliceEntries || transaction.settlements.contains(where: isDeadLetter)
    }

    /// Whether a settlement dead-letters its message, for which the tick may have no budget left.
    private func isDeadLetter(_ settled: (delivery: UnackedDelivery, settlement: Settlement)) -> Bool {
        settled.settlement == .discard && settled.delivery.queue.takeUnretainedValue().deadLetters != nil
    }

    /// The channel ends before the commit: copies its deliveries' entries, whose records may have moved.
    func channelEnds(_ unacked: borrowing Unacked, in node: Node) {
        for place in transaction.settlements.indices.dropFirst(nextSettlement) {
            if let entry = unacked.entry(transaction.settlements[place].delivery.tag) {
                transaction.settlements[place].delivery.entry = entry
            }
        }
        for place in away.indices.dropFirst(nextAway) {
            if let entry = unacked.entry(away[place].delivery.tag) { away[place].delivery.entry = entry }
        }
        preparation?.channelEnds(in: node)
    }

    /// The channel ends. If the commit has not settled its deliveries on other nodes yet, the relay stays open for that:
    /// otherwise its home would requeue them. Returns whether it stays.
    func keep(_ relay: Relay) -> Bool {
        guard !hasSettledAway, let client = channel, let inner = relay.keep(client) else { return false }
        kept.append((relay, inner))
        return true
    }

    /// Commits what was settled through the relays that were kept, and lets them end.
    private func letGo() {
        hasSettledAway = true
        for (relay, inner) in kept { relay.letGo(inner) }
        kept = []
    }

    /// Everything on this node is durable.
    func durable(in node: Node) {
        isDurableHere = true
        inbox?.leave(in: node)
        for leader in heldBack { leader.letGo(self) }
        // order-free: an array
        for post in posts { post.outbox.isDurable(upTo: post.number) }
        posts = []
        if !settleAway(in: node) { node.later(.endTransaction(self)) }
    }

    // MARK: Other participants

    /// Adds a message that went into an outbox. The commit waits until it has arrived. It does not wait for a dead
    /// letter, which the client did not publish.
    func post(_ letter: OutboxSlip.Letter, to outbox: TransactionOutbox, isDeadLetter: Bool = false) {
        let place = post(to: outbox, isAwaited: !isDeadLetter)
        posts[place].slip.add(letter)
        if isDeadLetter { posts[place].deadBytes += outbox.byteCount(of: letter) }
    }

    /// The index of a participant's part, which is added if there is none. Dead letters have parts of their own, and
    /// several if they are large: the commit's own messages have a limit, but dead letters are not counted in it.
    private func post(to outbox: TransactionOutbox, isAwaited: Bool = true) -> Int {
        let known = posts.lastIndex {
            $0.outbox === outbox && $0.isAwaited == isAwaited && $0.deadBytes < Limits.rolledForwardBytes
        }
        if let known { return known }
        posts.append(Post(outbox: outbox, isAwaited: isAwaited))
        return posts.count - 1
    }

    /// Drops the publishes of transactions that were applied before. Only dead letters for queues that other nodes lead
    /// by now go on: those leaders may lack them, and no client would learn of the loss. Such a queue may get a dead
    /// letter twice.
    private func passOver(upTo mark: UInt64, in node: Node) {
        guard let last = transaction.marks.last(where: { $0.transaction <= mark }) else { return }
        #if PLANTED_FAULTS
            if node.plantedFault == .forgetTransactions { return }
        #endif
        var moved: [Publish] = []
        for var publish in transaction.publishes.prefix(last.publishes) {
            // The mirrors may lack the message. If one of them took over now, it would be lost.
            for case let leader? in publish.queues.map(\.mirrorLeader)
            where !changedBefore.contains(where: { $0 === leader }) { changedBefore.append(leader) }
            publish.queues.removeAll { $0.isLocal }
            if publish.route.isDeadLetter, !publish.queues.isEmpty {
                moved.append(publish)
            } else if let record = publish.message.record {
                node.store.release(record)
            }
        }
        transaction.publishes.replaceSubrange(..<last.publishes, with: moved)
    }

    /// Ends the commit's records: the parts for other participants, and which transactions are applied here.
    private func writeRest(in node: Node) {
        guard isCommit else { return }
        for part in preparation?.parts ?? [] {
            guard let queue = node.quorum.queue(part.queue), !queue.isDeleted else { continue }
            let outbox = node.rollForward.outbox(for: .queue(part.queue), in: node)
            posts[post(to: outbox)].slip.settle(part.name, part.settlement)
        }
        // order-free: an array
        for place in posts.indices {
            // Do not wait for messages that another node handed over and that go on from here: its next transactions
            // would wait too. That node is told that the commit is not complete.
            let post = posts[place]
            let isAwaited = post.isAwaited && origin == nil
            posts[place].number = post.outbox.post(post.slip, of: self, isAwaited: isAwaited)
            if isAwaited { awaited += 1 } else if post.isAwaited { isIncomplete = true }
        }
        if let inbox, let mark = transaction.marks.last { inbox.write(mark.transaction, in: node) }
    }

    /// The commit is about to change a queue on this node.
    func isAbout(to queue: Queue) {
        guard let leader = queue.mirrorLeader, leader.holdBack(for: self) else { return }
        heldBack.append(leader)
    }

    /// The commit is about to put a message into a queue.
    func isAboutToFill(_ queue: Queue, bodyBytes: Int) {
        guard let number, let classic = queue.classic,
            classic.openCommits.add(classic.lastSequence + 1, bodyBytes: bodyBytes, of: number)
        else { return }
        filled.append(queue)
    }

    /// The mirrors of the changed queues must have the changes too.
    private func awaitMirrors() {
        let leaders = heldBack + changedBefore.filter { before in !heldBack.contains { $0 === before } }
        awaited += leaders.count
        for leader in leaders { leader.wait(.commit(self)) }
    }

    /// The commit has dead-lettered a message of a mirrored queue: it waits until the mirrors have dropped the message.
    func awaitMirroredDeadLetter() { awaited += 1 }

    /// A part has failed, or its outcome is unknown.
    func noteIncomplete() { isIncomplete = true }

    /// Does a slice of the returns and of the settlements on other nodes, and commits those at the end. Returns whether
    /// all is done.
    private func settleAway(in node: Node) -> Bool {
        let channel = openChannel(in: node)
        for _ in 0..<min(returns.count, Limits.sliceEntries) {
            if let channel, channel.sending != nil {
                // The body of the previous return is going out. Nothing else may be sent on the channel until then.
                channel.heldEnd = self
                return true
            }
            carryOut(returns.removeFirst(), from: channel, in: node)
        }
        guard returns.isEmpty else { return false }
        let end = min(away.count, nextAway + Limits.sliceEntries)
        for (delivery, settlement) in away[nextAway..<end] {
            let queue = delivery.queue.takeUnretainedValue()
            guard let channel else {
                for (relay, inner) in kept { _ = relay.settle(delivery, settlement, on: inner) }
                node.settle(delivery.entry, of: queue, settlement)
                continue
            }
            guard let held = channel.unacked.settle(delivery.tag, from: .pending) else { continue }
            // The quorum queue gets this settlement through the outbox.
            guard Preparation.lasting(settlement, of: delivery) == nil else {
                channel.conclude(settlement, of: held)
                continue
            }
            if !queue.isLocal, !distant.contains(where: { $0 === queue }) { distant.append(queue) }
            channel.apply(settlement, to: held)
        }
        nextAway = end
        guard end == away.count else { return false }
        (away, nextAway) = ([], 0)
        if let channel { for queue in distant where queue.commit(self, of: channel) { awaited += 1 } }
        distant = []
        letGo()
        finish(in: node)
        return true
    }

    /// A part that the commit waited for is done, or may be lost.
    func partEnded(isDone: Bool, in node: Node) {
        awaited -= 1
        if !isDone { isIncomplete = true }
        finish(in: node)
    }

    /// Answers the client when every part is done. The client gets an error if a part is lost or may be: an
    /// acknowledgement came after its delivery was requeued, because a node or the link to it failed, or it is not
    /// known who has a message of a mirrored queue.
    private func finish(in node: Node) {
        guard isDurableHere, returns.isEmpty, away.isEmpty, awaited == 0 else { return }
        if let ended {
            self.ended = nil
            return ended(!isIncomplete)
        }
        guard let channel = openChannel(in: node), case .ending(let expected)? = channel.waiting, expected === self
        else {
            return
        }
        guard !isIncomplete else { return fail(channel, "partial tx completion", in: node) }
        channel.transactionEnded(self)
    }

    /// Whether the next message to dead-letter is in memory: the commit's records must include the dead letter. If not,
    /// reads the message back; the commit goes on afterwards.
    private func isNextInMemory(in node: Node) -> Bool {
        guard node.store.failure == nil else { return false }
        let delivery = transaction.settlements[nextSettlement].delivery
        let entry = entry(of: delivery, in: node)
        let queue = delivery.queue.takeUnretainedValue()
        // Only the current leader dead-letters a message, and after a change of leaders the journal here may lack it.
        guard let classic = queue.classic, !entry.isRelayed, !queue.isStale(entry) else { return true }
        guard entry.isCold else {
            return node.store.bodies.hasChunks(of: entry.record) { [self] in $0.later(.endTransaction(self)) }
        }
        classic.fetch([entry]) { [self] fetch in
            // The channel may have ended meanwhile, and compaction may have moved the message.
            let known = self.entry(of: transaction.settlements[nextSettlement].delivery, in: node)
            if known.isCold, known.location == entry.location, let warm = classic.warmed(known, from: fetch, 0) {
                transaction.settlements[nextSettlement].delivery.entry = warm
                if let channel = openChannel(in: node) { _ = channel.unacked.update(delivery.tag) { _ in warm } }
            }
            node.later(.endTransaction(self))
        }
        return false
    }

    /// The present entry of a delivery that waits for the commit. While the channel is open, the channel has it.
    private func entry(of delivery: UnackedDelivery, in node: Node) -> QueueEntry {
        openChannel(in: node).flatMap { $0.unacked.entry(delivery.tag) } ?? delivery.entry
    }

    /// Carries out a publish. Queues that were deleted since it was routed take nothing.
    ///
    /// A queue may have a new leader by now, and the message goes on to that node. It cannot go in circles, because this
    /// node's metadata is at least as new as the sending node's.
    private func carryOut(_ publish: Publish, from channel: Channel?, in node: Node) {
        // The node that handed over the message has counted it.
        if publish.route.isRelayed { node.relayedCounters.publish &+= 1 }
        var present = publish
        present.queues.removeAll(where: \.isDeleted)
        guard present.queues.count == publish.queues.count || !present.queues.isEmpty else {
            // The message was routable, so it is neither returned nor counted as dropped.
            node.counters.publish &+= 1
            publish.route.exchange.counters.publishIn &+= 1
            if let record = publish.message.record { node.store.release(record) }
            return
        }
        // order-free: an array
        for queue in present.queues {
            isAbout(to: queue)
            isAboutToFill(queue, bodyBytes: publish.message.bodyBytes)
        }
        node.publish(present, from: .commit(self, channel))
    }

    /// Does one slice; returns whether that was the last.
    private func carryOut(in node: Node) -> Bool {
        // Nil if the channel is closed. It has then given back its deliveries, except those that a commit settles.
        let channel = openChannel(in: node)
        var budget = Limits.sliceEntries
        while nextPublish < transaction.publishes.count {
            guard budget > 0 else { return false }
            let publish = transaction.publishes[nextPublish]
            nextPublish += 1
            budget -= max(1, publish.queues.count)
            if isCommit, publish.message.isMandatory, publish.queues.isEmpty {
                returns.append(publish)
            } else if isCommit {
                carryOut(publish, from: channel, in: node)
            } else if let record = publish.message.record {
                node.store.release(record)
            }
        }
        while nextSettlement < transaction.settlements.count {
            guard budget > 0 else { return false }
            if isCommit, isDeadLetter(transaction.settlements[nextSettlement]) {
                // The message itself may be from a commit that is not complete.
                let held = transaction.settlements[nextSettlement].delivery
                let isCommitted = held.queue.takeUnretainedValue().classic?.isCommitted(held.entry) ?? true
                if node.deadLetters.isTickFull || !isCommitted, !node.isShuttingDown { return false }
                isParked = !isNextInMemory(in: node)
                if isParked { return false }
            }
            let (delivery, settlement) = transaction.settlements[nextSettlement]
            nextSettlement += 1
            budget -= 1
            guard isCommit else {
                // A closed channel does not keep the queue alive any more: do not touch it.
                channel?.unacked.resume(delivery.tag)
                continue
            }
            let queue = delivery.queue.takeUnretainedValue()
            if !queue.isLocal {
                away.append((delivery, settlement))
                continue
            }
            isAbout(to: queue)
            if let channel {
                if let held = channel.unacked.settle(delivery.tag, from: .pending) {
                    channel.apply(settlement, to: held)
                }
            } else {
                node.settle(delivery.entry, of: queue, settlement)
            }
        }
        return true
    }
}
