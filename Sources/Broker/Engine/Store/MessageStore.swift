internal import DequeModule
internal import WarrenBasics
internal import WarrenJournal

/// A node's messages, in memory and in the journal.
///
/// Queues hold only entries. An entry names a record in `memory`, or a location in the journal if the message is cold.
/// The store writes records to the journal in batches, triggers the events that wait for those writes, and counts which
/// parts of the journal are still needed. Its parts keep their own state:
///
/// - `bodies` holds large bodies in chunks,
/// - `eviction` and `defragmentation` free memory,
/// - `space` removes and compacts the journal's segments,
/// - `topology` journals the declarations of a single node,
/// - `Recovery` reads the journal at a start.
final class MessageStore {
    // swift-format-ignore: NeverUseImplicitlyUnwrappedOptionals
    /// Unowned: the node outlives everything it owns.
    private(set) unowned(unsafe) var node: Node!  // set by the node's initialiser
    /// The records of the messages that are in memory, with reference counts.
    let memory = VolatileSegments()
    @exclusivity(unchecked) private(set) var journal: Journal
    /// The disk failure after which nothing can be stored any more.
    @exclusivity(unchecked) private(set) var failure: StorageError?

    private(set) lazy var bodies = LargeBodies(self)
    private(set) lazy var eviction = Eviction(self)
    private(set) lazy var defragmentation = Defragmentation(self)
    private(set) lazy var space = JournalSpace(self)
    private(set) lazy var topology = TopologyJournal(self)

    /// Whether memory for messages is short, so that messages which are on disk are evicted from memory.
    @exclusivity(unchecked) private(set) var isEvicting = false

    // What the journal must keep.
    /// How many unsettled messages and chunks each segment of the journal holds.
    @exclusivity(unchecked) private(set) var segmentUse = SegmentUse()
    /// The approximate size of all unsettled messages and chunks in the journal, in bytes.
    @exclusivity(unchecked) private(set) var keptBytes = 0

    // What goes into the next batch.
    /// Messages that have ended (left their queues for good) in this tick.
    @exclusivity(unchecked) private var endedMessages: [MessageName] = []

    // Commits that take several steps.
    /// How many commits that take several steps have begun and are not complete.
    private(set) var openCommits = 0
    private(set) var lastCommit: UInt64 = 0
    /// The number of the multi-step commit that is doing one of its steps right now, if any.
    @exclusivity(unchecked) private(set) var currentCommit: UInt64?
    /// Messages that have left their queues for good during the current step of `currentCommit`.
    private var endedInCommit: [MessageName] = []

    // What waits for the disk.
    /// The events that wait for a write, ordered by journal position.
    @exclusivity(unchecked) private var waiters = Deque<DurabilityWaiter>()
    /// The run of confirms at the end of `waiters`, as long as later publishes may be added to it. It becomes nil once
    /// its records are being written, so that its confirms do not have to wait for the next write.
    @exclusivity(unchecked) private var openRun: ConfirmRun?
    private var backlogCallbacks: [(Node) -> Void] = []
    private var onAllWritten: (() -> Void)?
    /// Whether the flush timer is running. It delays records that nothing waits for, so that more of them share one
    /// write.
    private var isFlushTimerSet = false
    private var isFlushDue = false
    /// The journal position just after the record that `journalStart` wrote.
    @exclusivity(unchecked) private var endOfStartRecord = JournalPosition.zero

    init(_ configuration: NodeConfiguration) {
        journal = Journal(storage: configuration.storage, segmentLimit: configuration.segmentBytes)
    }

    /// Called once, by the node's initialiser.
    func attach(to node: Node) { self.node = node }

    /// Continues the journal after recovery has read it.
    func resume(after recovered: RecoveredJournal) {
        let configuration = node.configuration
        journal = Journal(storage: configuration.storage, after: recovered, segmentLimit: configuration.segmentBytes)
    }

    // MARK: Records in memory

    @inline(__always)
    func shape(of record: RecordPosition) -> MessageRecord.Shape { MessageRecord.shape(of: memory.bytes(of: record)) }

    /// Releases one reference to a message. The last one frees its record and its chunks.
    @inline(__always)
    func release(_ record: RecordPosition) {
        if memory.references(to: record) == 1 {
            let bytes = UnsafeRawPointer(memory.bytes(of: record))
            if MessageRecord.isChunked(bytes) { bodies.releaseChunks(of: bytes) }
        }
        memory.release(record)
    }

    /// Evicts a limited number of messages from memory if memory is short. Returns whether there is more to do.
    func evictSome() -> Bool {
        isEvicting = journal.keepsBytes && memory.occupiedBytes > node.configuration.warmBytesInForce
        return isEvicting && eviction.evictSome()
    }

    // MARK: Records in the journal

    /// Adds a record to the next batch, and returns the writer for its payload.
    @inline(__always)
    func append(_ kind: RecordKind, byteCount: Int) -> ByteWriter {
        ByteWriter(journal.append(kind: kind.rawValue, byteCount: byteCount), count: byteCount)
    }

    /// Adds a record that holds only a number.
    func append(_ kind: RecordKind, number: UInt64) {
        var writer = append(kind, byteCount: MemoryLayout<UInt64>.size)
        writer.write(number)
    }

    /// Lets a Raft group add its records. If the node has no disk, `write` is not called, because the records would
    /// never be read back.
    func appendRecords(_ write: (inout Journal) -> Void) {
        if journal.keepsBytes { write(&journal) }
    }

    /// The number of the segment that takes the next record.
    @inline(__always)
    func openSegment() -> UInt64 { journal.openSegment() }

    /// Simulates writing a persistent message on a node that has no disk, so that its confirm still waits for the
    /// storage.
    func simulateWrite(byteCount: Int) { journal.advanceWithoutStoring(byteCount: byteCount) }

    /// Whether the disk is so far behind that publishers must wait.
    @inline(__always)
    var isBehind: Bool { journal.pendingBytes > Limits.journalPendingBytes }

    /// Whether the disk is so far behind that copying and other background work must wait.
    var isBusy: Bool { journal.pendingBytes >= Limits.rewritingPendingBytes }

    // MARK: What the journal must keep

    /// Counts messages or chunks in a segment, each with `bodyBytes` bytes. The segment is not removed until `unkeep`
    /// has been called for each of them.
    @inline(__always)
    func keep(_ count: Int = 1, bodyBytes: Int, in segment: UInt64) {
        segmentUse.add(count, to: segment)
        keptBytes += count * (bodyBytes + Self.recordOverhead)
    }

    /// Undoes `keep` for one message or chunk. `segment` need only contain the low bits of the segment's number.
    @inline(__always)
    func unkeep(bodyBytes: Int, in segment: some BinaryInteger) {
        segmentUse.remove(from: UInt32(truncatingIfNeeded: segment))
        keptBytes -= bodyBytes + Self.recordOverhead
    }

    @inline(__always)
    func unkeep(_ entry: QueueEntry) { unkeep(bodyBytes: entry.journaledBodyBytes, in: entry.segment) }

    /// About how many bytes a message's record takes beside the body.
    private static var recordOverhead: Int { 128 }

    /// Deletes the oldest segments, up to this one.
    func removeSegments(through last: UInt64) {
        journal.removeSegments(through: last)
        segmentUse.forget(through: last)
    }

    // MARK: Ends of messages

    /// Removes a message that has left a queue for good, and journals that.
    @inline(__always)
    func end(_ entry: QueueEntry, of queue: Queue) {
        if entry.isJournaled { noteEnd(entry, queue) }
        if !entry.isCold { release(entry.record) }
    }

    /// Stops counting a journaled message as needed, and queues the record of its removal for the end of this tick or
    /// commit step.
    @inline(never)
    private func noteEnd(_ entry: QueueEntry, _ queue: Queue) {
        unkeep(entry)
        // The removal needs no record if the queue is deleted, or if the message would not survive a restart anyway.
        guard !queue.isDeleted, entry.survives else { return }
        let name = MessageName(queue: queue.id, sequence: entry.sequence)
        if currentCommit == nil { endedMessages.append(name) } else { endedInCommit.append(name) }
    }

    /// Removes a message whose removal need not be journaled, or already has been. Unlike `end`, it also unlinks the
    /// record from its publish, so that a confirm which waits for the disk is not sent early.
    @inline(__always)
    func forget(_ entry: QueueEntry) {
        if entry.isJournaled { unkeep(entry) }
        // A cold message has no record in memory.
        guard !entry.isCold else { return }
        let noPublish: UInt64 = 0
        let noPublisher: UInt64 = 0
        MessageRecord.setPublish(noPublish, by: noPublisher, of: memory.bytes(of: entry.record))
        release(entry.record)
    }

    /// Writes one record that lists the messages that have left their queues in this tick. Dead letters that wait in
    /// outboxes are journaled first, so that they are in the same batch as their removal.
    func journalEnds() {
        node.rollForward.postDeadLetters()
        guard !endedMessages.isEmpty else { return }
        journal(ends: endedMessages, commit: nil)
        endedMessages.removeAll(keepingCapacity: true)
    }

    // MARK: Orderly stops

    /// At a clean shutdown, journals the last message that each queue has delivered. The next start marks only the
    /// messages up to that one as redelivered.
    func journalStop() {
        // Write nothing while a cluster member still has recovered messages that are not back in their queues.
        let hasUnrestoredMessages = node.cluster?.recovered.isEmpty == false
        guard journal.keepsBytes, !hasUnrestoredMessages else { return }
        // Leave out mirrored queues, because a mirror may take over and deliver more.
        let classicQueues = node.topology.queues.slots.compactMap { $0?.classic }
        let queues = classicQueues.filter { classic in
            let isMirrored = classic.queue.mirroring?.isMirrored ?? false
            let hasHadMessages = classic.lastSequence > 0
            return classic.queue.isDurable && hasHadMessages && !isMirrored
        }
        guard !queues.isEmpty else { return }
        var writer = append(.stopped, byteCount: queues.count * MessageName.byteCount)
        for classic in queues {
            // The messages up to `markedUpTo` may have been delivered before the last start, or by an earlier leader.
            let lastDelivered = max(classic.deliveredUpTo, classic.markedUpTo)
            MessageName(queue: classic.queue.id, sequence: lastDelivered).write(to: &writer)
        }
    }

    /// Writes an empty `stopped` record, which cancels the one that `journalStop` wrote at the last shutdown. The next
    /// delivery would make that record incorrect.
    func journalStart() {
        _ = append(.stopped, byteCount: 0)
        endOfStartRecord = journal.appended
        isFlushDue = true
    }

    /// Whether the record that `journalStart` wrote is on disk; true if it wrote none. Nothing may be delivered before
    /// that, because a crash would then look like a clean shutdown.
    var isStartDurable: Bool { journal.durable >= endOfStartRecord }

    // MARK: Commits

    /// Begins a commit that takes several steps, and returns its number. Recovery ignores its records unless
    /// `closeCommit` has followed. A single-step commit needs no number, because a batch is written atomically.
    func openCommit() -> UInt64 {
        // The journal's position only grows, so the number is unique even across restarts. Adding 1 tells apart commits
        // that begin at the same position.
        lastCommit = max(lastCommit + 1, journal.appended.rawValue)
        openCommits += 1
        return lastCommit
    }

    /// Runs `work` as one step of a commit. Messages that are added or removed meanwhile are journaled with the
    /// commit's number, if it has one.
    func inSlice<Result>(ofCommit number: UInt64?, _ work: () -> Result) -> Result {
        currentCommit = number
        let result = work()
        if !endedInCommit.isEmpty {
            journal(ends: endedInCommit, commit: number)
            endedInCommit.removeAll(keepingCapacity: true)
        }
        currentCommit = nil
        return result
    }

    /// Journals that a commit that took several steps is complete.
    func closeCommit(_ number: UInt64) {
        append(.committed, number: number)
        openCommits -= 1
    }

    // MARK: Waiting for the disk

    /// Carries out an event once everything journaled so far is durable, which may be at once.
    func whenDurable(_ event: DurabilityWaiter.Event) {
        guard journal.appended > journal.durable else { return event.carryOut(in: node) }
        openRun = nil
        waiters.append(DurabilityWaiter(position: journal.appended, event: event))
    }

    /// Confirms a publish once everything journaled so far is durable. Consecutive publishes of a channel share one
    /// waiter.
    func confirmWhenDurable(_ channel: Channel, publish number: UInt64) {
        if let run = openRun, run.channel === channel, run.last + 1 == number {
            run.last = number
            // The open run is always the last waiter.
            waiters[waiters.count - 1].position = journal.appended
        } else {
            let run = ConfirmRun(number, of: channel)
            whenDurable(.confirms(run))
            // Later publishes may join this run only while its records are not being written yet.
            if journal.appended > journal.written { openRun = run }
        }
    }

    /// Calls `resume` after the next write, or when the mirrors have caught up.
    func whenBacklogShrinks(_ resume: @escaping (Node) -> Void) { backlogCallbacks.append(resume) }

    /// Calls the callbacks that were registered with `whenBacklogShrinks`.
    func resumeWriters() {
        let callbacks = backlogCallbacks
        backlogCallbacks = []
        for resume in callbacks { resume(node) }
    }

    /// Calls `done` once everything that was journaled has been written, or the disk has failed.
    func whenAllWritten(_ done: @escaping () -> Void) {
        onAllWritten = done
        notifyIfAllWritten()
    }

    /// Calls the callback of `whenAllWritten`, if there is one and the journal has nothing left to write.
    private func notifyIfAllWritten() {
        // Flush here during shutdown, because there are no more ticks to do it, and a late read may still add records.
        if node.isShuttingDown { flush() }
        guard !journal.isBusy, let done = onAllWritten else { return }
        onAllWritten = nil
        done()
    }

    // MARK: Writing and reading

    /// Writes the next batch. If nothing waits for it, the write is delayed by a timer so that more records can join
    /// it. There is no delay during a shutdown or on a node without a disk.
    func flush() {
        journalEnds()
        guard journal.hasUnwritten else { return }
        let mustWriteNow = isFlushDue || !waiters.isEmpty || !journal.keepsBytes || node.isShuttingDown
        if mustWriteNow { return write() }
        guard !isFlushTimerSet else { return }
        isFlushTimerSet = true
        node.timers.insert(Timer(deadline: node.now.advanced(milliseconds: Limits.flushMilliseconds), target: .flush))
    }

    func flushTimerFired() {
        isFlushTimerSet = false
        isFlushDue = true
    }

    /// Hands the next batch to the storage, if the journal has one ready.
    private func write() {
        isFlushDue = false
        guard let (storage, batch) = journal.beginFlush() else { return }
        // `openRun` lets consecutive publishes share the last waiter for their confirms. Once that waiter's records are
        // being written, no more publishes may join it, or its confirms would have to wait for the next write too.
        if let lastWaiter = waiters.last, lastWaiter.position <= journal.written { openRun = nil }
        // Retain the node until the write completes. A weak reference would slow down all reference counting on the
        // node.
        let node: Node = node
        storage.write(batch) { node.store.writeCompleted(batch, $0) }
    }

    /// Handles a completed or failed write, and notifies the events that waited for it.
    private func writeCompleted(_ batch: JournalBatch, _ error: StorageError?) {
        journal.completed(batch, error)
        if let error {
            fail(error)
            return notifyIfAllWritten()
        }
        while let waiter = waiters.first, waiter.position <= journal.durable {
            waiters.removeFirst()
            waiter.event.carryOut(in: node)
        }
        node.journalBecameDurable()
        if node.isShuttingDown { notifyIfAllWritten() }
    }

    /// Reads records back from the disk and calls `completed` on the loop.
    func fetch(_ pieces: [JournalFetch.Piece], completed: @escaping (JournalFetch, Node) -> Void) {
        guard pieces.allSatisfy({ $0.location < journal.readable }) else {
            // A record is not on disk yet, because compaction has only just copied it. Retry after the next write.
            isFlushDue = true
            return whenBacklogShrinks { $0.store.fetch(pieces, completed: completed) }
        }
        let fetch = JournalFetch(pieces)
        let node: Node = node
        node.configuration.storage.fetch(fetch) {
            completed(fetch, node)
            node.wakeUnlessTicking()
        }
    }

    // MARK: Failure

    /// Records a disk failure. Nothing is stored any more, and the node closes all connections (fail-stop).
    func fail(_ error: StorageError) {
        guard failure == nil else { return }
        failure = error
        openRun = nil
        while let waiter = waiters.popFirst() { waiter.event.fail(error, in: node) }
        node.storageFailed(error)
    }

    /// Fails the store because the journal does not hold the expected record at `location`.
    func fail(misplaced location: JournalLocation) {
        fail(
            StorageError(
                "the journal's segment \(location.segment) does not hold what it should at byte \(location.offset). "
                    + "Restore its directory from a copy, or start with --salvage to go on without what cannot be read."
            ))
    }
}
