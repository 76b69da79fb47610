internal import WarrenJournal

/// What this node still has to send to one participant of its transactions. One internal durable queue holds the
/// messages, and another holds an `OutboxManifest` for each transaction. A manifest's sequence is the transaction's
/// number, and is higher than the sequences of its messages. Sequences only grow, so the participant can recognise a
/// transaction that is sent again after a crash.
///
/// Several transactions are sent together, and removed here once the participant has stored them.
final class TransactionOutbox: CommitWaiter {
    /// One thing to send to the participant: a message, a settlement or the end of a transaction. The `UInt64` in each
    /// case is the transaction's number.
    enum Step {
        case message(OutboxMessage, of: UInt64)
        /// Tells a quorum queue to ack or discard the deliveries that it holds for this transaction.
        case settlement(PreparedName, QuorumSettlement, of: UInt64)
        case end(UInt64)
    }

    /// The progress of the transactions that are being sent.
    enum Phase {
        case sending(next: Int)
        case sent
        /// The participant has stored the transactions, and their messages are being removed from this outbox.
        case settling(next: Int)
    }

    let participant: RollForward.Participant
    let messages: ClassicQueue
    let manifests: ClassicQueue
    /// Retains the `Queue` objects that own `messages` and `manifests`, because a `ClassicQueue` does not retain its
    /// owner.
    let owners: [Queue]
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    /// Whether `RollForward` has scheduled this outbox to run.
    var isScheduled = false

    /// The number of the last transaction that is durable on this node.
    private var lastDurable: UInt64 = 0
    /// The number of the last transaction that the participant has stored.
    private var lastStored: UInt64 = 0
    /// The last transaction from before the node's restart.
    private var lastRestored: UInt64 = 0
    /// Transactions up to this number may have been sent to the home before, so they are marked as repeats; see
    /// `RelayMark.isRepeated`.
    var repeatsUpTo: UInt64 = 0
    /// Transactions from before this node's restart whose outcome the quorum queue has asked for, because it still
    /// holds deliveries for them.
    private var inDoubt: [PreparedName] = []
    /// Transactions that the participant has not stored, and whether their commits wait for that.
    private var waiting: [(transaction: UInt64, end: TransactionEnd, isAwaited: Bool)] = []
    /// Dead letters of this tick, which form a transaction of their own.
    private var deadLetters = OutboxManifest()
    /// The topology version at which `stopWaiting` last checked `waiting`; 0 if it must check again.
    private var checkedVersion: UInt64 = 0
    /// Whether the current steps were sent before and never answered.
    private var isUncertain = false
    /// The steps that are being sent; empty between batches. `phase` tracks their progress.
    private(set) var steps: [Step] = []
    var phase = Phase.sending(next: 0)
    /// The sequences of messages that the participant has stored, but that are still behind others in `messages`.
    /// Messages are removed only from the front.
    private var settledSequences: Set<UInt64> = []
    /// Whether messages or manifests are being read from disk into memory.
    var isFetching = false
    /// The relay and its channel that carry the transactions, if the participant is another node.
    weak var relay: Relay?
    weak var channel: RelayChannel?

    init(_ participant: RollForward.Participant, messages: ClassicQueue, manifests: ClassicQueue, node: Node) {
        self.participant = participant
        self.messages = messages
        self.manifests = manifests
        owners = [messages.queue, manifests.queue]
        self.node = node
    }

    /// Whether the participant has stored everything. The newest manifest may still be here, because it is kept for its
    /// transaction number.
    var isEmpty: Bool {
        let manifestCount = manifests.ready.count
        let areManifestsDone = manifestCount == 0 || manifests.ready[manifestCount - 1].sequence <= lastStored
        return areManifestsDone && messages.readyCount == 0
    }

    // MARK: Adding transactions

    /// Writes a transaction's manifest in the current commit, and returns the transaction's number. Once the commit is
    /// durable, `markDurable` is called with that number. If `isAwaited`, `end` is told when the participant has stored
    /// the transaction.
    func post(_ manifest: OutboxManifest, of end: TransactionEnd, isAwaited: Bool) -> UInt64 {
        let number = writeManifest(manifest)
        waiting.append((number, end, isAwaited))
        // Make `stopWaiting` look at the new transaction too.
        checkedVersion = 0
        return number
    }

    /// Called when a dead letter has been put into `messages` outside any commit. Adds it to this tick's manifest of
    /// dead letters, which `postDeadLetters` writes later.
    func add(deadLetter message: OutboxMessage) {
        if deadLetters.bytes.isEmpty { node.rollForward.deadLettersPosted.append(self) }
        deadLetters.add(message)
    }

    /// Writes the manifest of this tick's dead letters, in the same batch as their removal from their queues.
    func postDeadLetters() {
        let number = writeManifest(deadLetters)
        deadLetters = OutboxManifest()
        node.store.whenDurable(.posted(self, number))
    }

    /// Writes a manifest to the journal under a new transaction number, and returns that number.
    private func writeManifest(_ manifest: OutboxManifest) -> UInt64 {
        // The participant ignores numbers that it has seen. The clock keeps new numbers above old ones even if the
        // journal was lost.
        let wallMicroseconds = node.wallMilliseconds * 1_000
        let number = max(messages.lastSequence + 1, manifests.lastSequence + 1, wallMicroseconds)
        node.storeInternalMessage(manifest.bytes, in: manifests, as: number)
        // Later messages must have sequences above this transaction's number.
        messages.lastSequence = number
        return number
    }

    /// Called when the transactions up to `number` are durable on this node, so that they may be sent.
    func markDurable(upTo number: UInt64) {
        lastDurable = max(lastDurable, number)
        node.rollForward.schedule(self)
    }

    /// Resumes sending after `messages` and `manifests` have been restored from the journal.
    func restored() {
        lastDurable = manifests.lastSequence
        lastRestored = lastDurable
        // Any restored transaction may have been sent before the restart.
        repeatsUpTo = lastDurable
        // Transient messages are lost, but manifests still name them: their sequences must not be used again.
        messages.lastSequence = max(messages.lastSequence, manifests.lastSequence)
        node.rollForward.schedule(self)
    }

    // MARK: Sending transactions

    /// Does one tick's worth of work: sends transactions, or removes those that the participant has stored.
    func proceed() {
        guard !isFetching, node.isServing, node.store.failure == nil, !node.isShuttingDown else { return }
        if steps.isEmpty {
            let hasSteps = gatherSteps()
            guard hasSteps else { return removeIfUnused() }
        }
        switch phase {
        case .sending(let next):
            switch participant {
            case .home(let home): send(to: home, from: next)
            case .queue(let id): send(toQuorumQueue: id)
            }
        case .sent: return
        case .settling(let next): removeSentMessages(from: next)
        }
    }

    /// Removes the outbox if its quorum queue is deleted and nothing is left to hand over.
    private func removeIfUnused() {
        guard isEmpty, case .queue(let id) = participant, node.quorum.queue(id) == nil else { return }
        // The last manifest was kept for its number, which no transaction needs any more.
        while !manifests.ready.isEmpty { dropFirst(of: manifests) }
        node.rollForward.remove(self)
    }

    /// Fills `steps` with the next durable transactions that the participant has not stored, up to the limits of one
    /// batch. Returns false if there is nothing to send yet.
    private func gatherSteps() -> Bool {
        phase = .sending(next: 0)
        var bytes = 0
        var index = manifests.ready.firstPlace(from: lastStored + 1) { $0.sequence }
        while index < manifests.ready.count, steps.count < node.sliceLimit(Limits.rolledForwardSteps),
            bytes < Limits.rolledForwardBytes
        {
            let manifest = manifests.ready[index]
            guard manifest.sequence <= lastDurable else { break }
            guard !manifest.isCold else {
                // Send the transactions that are in memory first.
                if steps.isEmpty { readBack(manifests, from: index) }
                break
            }
            guard let items = items(of: manifest) else {
                node.store.fail(StorageError("the record of a transaction makes no sense"))
                return false
            }
            bytes += appendSteps(for: items, of: manifest.sequence)
            index += 1
        }
        return !steps.isEmpty
    }

    /// Adds the steps of one transaction, and returns the size of its messages in bytes.
    private func appendSteps(for items: [OutboxManifest.Item], of transaction: UInt64) -> Int {
        var bytes = 0
        for item in items {
            switch item {
            case .message(let message):
                steps.append(.message(message, of: transaction))
                bytes += byteCount(of: message)
            case .settlement(let name, let how): steps.append(.settlement(name, how, of: transaction))
            }
        }
        steps.append(.end(transaction))
        return bytes
    }

    /// Discards the current steps, so that the next call of `proceed` collects them again.
    func gatherAgain() { steps = [] }

    /// The entries of a manifest that is in memory; nil if they are malformed. The manifest is the body of a message.
    private func items(of manifest: QueueEntry) -> [OutboxManifest.Item]? {
        let decodedItems = node.store.withJournaledBytes(of: manifest.record) { bytes -> [OutboxManifest.Item]? in
            guard let shape = MessageRecord.shape(journaled: bytes) else { return nil }
            // `bodyOffset` includes the fields that exist only in memory, which these bytes lack.
            return OutboxManifest.items(bytes.dropFirst(shape.bodyOffset - MessageRecord.memoryBytes))
        }
        // The outer optional is nil only if chunks are missing from memory, and a manifest is never chunked.
        return decodedItems ?? nil
    }

    /// The size in bytes of a message plus the ids of its target queues. The message's routing key and header are
    /// counted only while it is in memory, because their size is unknown otherwise.
    func byteCount(of message: OutboxMessage) -> Int {
        let idBytes = message.targets.count * OutboxManifest.queueBytes
        guard let entry = messages.entry(message.sequence) else { return idBytes }
        guard !entry.isCold else { return idBytes + Int(entry.bodyBytes) }
        let headBytes = node.store.shape(of: entry.record).bodyOffset
        return idBytes + headBytes + Int(entry.bodyBytes)
    }

    /// Reads a limited number of a queue's cold messages into memory, starting at `firstIndex`. Sending resumes
    /// afterwards.
    func readBack(_ queue: ClassicQueue, from firstIndex: Int) {
        var coldEntries: [QueueEntry] = []
        var bytes = 0
        for index in firstIndex..<min(queue.ready.count, firstIndex + Limits.maxColdReadMessages) {
            guard bytes < Limits.maxColdReadBytes else { break }
            guard queue.ready[index].isCold else { continue }
            coldEntries.append(queue.ready[index])
            bytes += Int(queue.ready[index].bodyBytes)
        }
        isFetching = true
        queue.fetch(coldEntries) { [self] fetch in
            isFetching = false
            for (index, entry) in coldEntries.enumerated() { queue.warm(entry, from: fetch, index) }
            node.rollForward.schedule(self)
        }
    }

    // MARK: Answers

    /// Called when the quorum queue still holds deliveries for a transaction from before this node's restart, and asks
    /// for its outcome. The transaction is aborted unless this outbox still has its commit to send.
    func ask(about name: PreparedName) {
        if !inDoubt.contains(name) { inDoubt.append(name) }
        abortUncommitted()
    }

    /// Aborts the transactions in `inDoubt`, once everything that was committed before the restart has been sent. Any
    /// of them that the quorum queue still holds by then was never committed.
    private func abortUncommitted() {
        guard !inDoubt.isEmpty, case .queue(let id) = participant else { return }
        let firstUnsentIndex = manifests.ready.firstPlace(from: lastStored + 1) { $0.sequence }
        let hasSentAll = firstUnsentIndex == manifests.ready.count
        let hasSentAllRestored = hasSentAll || manifests.ready[firstUnsentIndex].sequence > lastRestored
        guard hasSentAllRestored else { return }
        for name in inDoubt { node.quorum.queue(id)?.addCommand { $0.abort(name) } }
        inDoubt = []
    }

    /// Called when the connection to the participant is lost, or the participant has refused the steps. Closes the
    /// relay, and sends the steps again later unless the participant is known to have stored them.
    func lost() {
        relay?.close()
        relay = nil
        channel = nil
        if case .sent = phase { isUncertain = true }
        // If the participant has already stored the steps, nothing needs to be sent again.
        if case .settling = phase { return }
        phase = .sending(next: 0)
        // Wait a little: the other node may be up and refuse only for now.
        node.rollForward.retryLater(in: node)
    }

    /// Called when the current steps had to be sent twice. Marks each commit that has a message for a mirrored queue as
    /// incomplete, because that message may be lost. The home may have applied the first attempt, stopped leading the
    /// queue before the mirrors got the message, and then ignored the second attempt as a repeat.
    private func markMirroredCommitsIncomplete() {
        for case .message(let message, let transaction) in steps {
            let hasMirroredTarget = message.targets.contains { node.queue(id: $0)?.mirroring != nil }
            guard hasMirroredTarget else { continue }
            for commit in waiting where commit.transaction == transaction { commit.end.noteIncomplete() }
        }
    }

    /// Called while the home is down. Stops waiting for the commits that have a message for a queue with a new leader,
    /// because the old home may never return. Their clients are told that the commits may be incomplete. If the home
    /// does return, it passes the messages on.
    func stopWaiting(for home: UInt32) {
        // Check again only if the topology, which names the leaders, has changed, or a transaction has been posted.
        guard checkedVersion != node.topology.version else { return }
        checkedVersion = node.topology.version
        var abandonedCommits: [TransactionEnd] = []
        waiting.removeAll { commit in
            guard commit.isAwaited, hasNewLeader(commit.transaction, after: home) else { return false }
            abandonedCommits.append(commit.end)
            return true
        }
        for end in abandonedCommits { end.partEnded(isDone: false, in: node) }
    }

    /// Whether a transaction has a message for a queue that `home` no longer leads. The answer is false if the
    /// transaction's manifest is not in memory.
    private func hasNewLeader(_ transaction: UInt64, after home: UInt32) -> Bool {
        guard let manifest = manifests.entry(transaction), !manifest.isCold else { return false }
        for case .message(let message) in items(of: manifest) ?? [] {
            for id in message.targets {
                if let queue = node.queue(id: id), queue.home?.node != home { return true }
            }
        }
        return false
    }

    /// Called when the participant has answered. `isDone` is true if everything that it was sent is durable there.
    func partEnded(isDone: Bool, in node: Node) {
        guard case .sent = phase else { return }
        guard isDone else { return lost() }
        stepsWereStored()
    }

    /// Called when the participant has stored all current steps, or does not exist any more. Schedules the removal of
    /// the messages from this outbox, and notifies the commits that waited for them.
    func stepsWereStored() {
        guard case .end(let lastTransaction)? = steps.last else { return }
        if isUncertain { markMirroredCommitsIncomplete() }
        isUncertain = false
        lastStored = lastTransaction
        phase = .settling(next: 0)
        abortUncommitted()
        node.rollForward.schedule(self)
        let storedCount = waiting.firstIndex { $0.transaction > lastTransaction } ?? waiting.count
        let storedCommits = waiting.prefix(storedCount)
        waiting.removeFirst(storedCount)
        for commit in storedCommits where commit.isAwaited { commit.end.partEnded(isDone: true, in: node) }
    }

    /// Removes the messages that the participant has stored, starting at step `first`. Each call handles a limited
    /// number of steps.
    private func removeSentMessages(from first: Int) {
        let end = min(steps.count, first + node.sliceLimit(Limits.sliceEntries))
        for step in steps[first..<end] {
            // Transient messages are gone after a restart.
            guard case .message(let message, _) = step, messages.entry(message.sequence) != nil else { continue }
            // Messages can be removed only from the front, so each waits in the set until it gets there.
            settledSequences.insert(message.sequence)
            while let head = messages.firstEntry, settledSequences.remove(head.sequence) != nil {
                dropFirst(of: messages)
            }
        }
        node.rollForward.schedule(self)
        guard end == steps.count else {
            phase = .settling(next: end)
            return
        }
        removeStoredManifests()
        steps = []
    }

    /// Removes the manifests of stored transactions whose messages are gone. Keeps the newest manifest, because it
    /// records the last transaction number.
    private func removeStoredManifests() {
        while manifests.readyCount > 1, let manifest = manifests.firstEntry, manifest.sequence <= lastStored {
            // Stop if a message that is no newer than this manifest is still here: it may be of this transaction.
            if let oldestMessage = messages.firstEntry, oldestMessage.sequence <= manifest.sequence { return }
            dropFirst(of: manifests)
        }
    }

    private func dropFirst(of queue: ClassicQueue) {
        if let entry = queue.removeFirst() { node.drop(entry, of: queue.queue) }
    }
}
