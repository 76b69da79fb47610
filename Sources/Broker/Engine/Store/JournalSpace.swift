internal import WarrenJournal

/// Bounds the journal's size. It removes the oldest segments once nothing in them is needed.
///
/// If a few old messages prevent many segments from being removed, a `CompactionPass` copies their records to the
/// journal's end. A settlement refers to a message, not to a location, so it applies to the copies too.
final class JournalSpace {
    /// Unowned: the store outlives its parts.
    private unowned(unsafe) let store: MessageStore
    /// A planned removal: the segments up to `last` are removed once the journal is durable up to the position `at`.
    private var removal: (last: UInt64, at: JournalPosition)?
    /// If recovery found damage, the journal's last segment at that time. Nil once all segments up to it have been
    /// removed.
    private(set) var damagedThrough: UInt64?
    private var pass: CompactionPass?
    /// The size that the journal must exceed before the next pass may begin.
    private var nextPassBytes = 0
    /// How many bytes the last complete compaction pass copied, and the value of `MessageStore.keptBytes` when that
    /// pass began.
    private var lastPass = (copiedBytes: 0, keptBytes: 0)

    init(_ store: MessageStore) { self.store = store }

    private var node: Node { store.node }

    // MARK: Removing

    /// Notes that recovery found damage. All segments up to `segment` will be compacted and removed, so that the next
    /// start finds no damage.
    func foundDamage(through segment: UInt64?) { damagedThrough = segment }

    /// Frees journal space after a start, once all messages are back in their queues. A damaged journal is compacted
    /// regardless of its size, so that the damaged segments can be removed.
    func reclaimAfterStart() {
        if damagedThrough == nil { reclaim() } else { compact(always: true) }
    }

    /// Removes the oldest segments in which nothing is needed, or else considers a compaction. Removal takes two calls:
    /// one chooses the segments, and a later one removes them once everything journaled until then is durable.
    /// Otherwise a crash could lose the records that settled their messages.
    func reclaim() {
        guard store.journal.keepsBytes else { return }
        if let (lastToRemove, position) = removal {
            guard position <= store.journal.durable else { return }
            removal = nil
            store.removeSegments(through: lastToRemove)
            if let damagedThrough, lastToRemove >= damagedThrough { self.damagedThrough = nil }
        }
        // The segments may hold records of a commit that is not complete yet.
        guard store.openCommits == 0 else { return }
        guard let lastSegment = lastEmptySegment else { return compact() }
        // Until this node has joined its Raft groups, any segment may hold records of theirs.
        guard !node.storedGroups.isHeld else { return }
        // A floor is the oldest segment that must be kept: the one with the newest whole copy of the topology, or with
        // a Raft group's last snapshot. In a cluster the topology is a Raft group, and needs no floor of its own.
        let topologyFloor = node.cluster == nil ? store.topology.floor : .max
        let floor = min(topologyFloor, node.replicas.floor ?? .max)
        let lastRemovable = store.journal.segmentSizes.last { $0.segment <= lastSegment && $0.segment < floor }
        if let lastRemovable {
            // A later call removes the segments, once everything journaled so far is durable.
            removal = (lastRemovable.segment, store.journal.appended)
            return
        }
        rewriteMetadata(through: lastSegment, topologyFloor: topologyFloor)
    }

    /// Called when the segments up to `lastSegment` hold no messages, but the oldest is still needed for the topology
    /// or a Raft group. Rewrites that data if it is small compared with the whole journal, so that the segments can be
    /// removed. `topologyFloor` is the oldest segment that the topology needs.
    private func rewriteMetadata(through lastSegment: UInt64, topologyFloor: UInt64) {
        // A damaged journal counts as infinitely large, so that the rewrite always takes place.
        let journalBytes = damagedThrough == nil ? store.journal.byteCount : .max
        let isBlockedByTopology = lastSegment >= topologyFloor
        #if PLANTED_FAULTS
            if node.plantedFault == .unreadableFirstIndex, isBlockedByTopology {
                return store.topology.beginRewrite()
            }
        #endif
        if isBlockedByTopology, journalBytes > store.topology.byteCount * Limits.snapshotGain {
            store.topology.beginRewrite()
        } else {
            // This does nothing unless a Raft group needs these segments and its snapshot is small enough.
            node.replicas.rewrite(through: lastSegment, freeing: journalBytes)
        }
    }

    /// The last of the oldest consecutive segments that hold no unsettled message; nil if the very first one holds
    /// some. The open segment never counts as empty.
    private var lastEmptySegment: UInt64? {
        store.journal.segmentSizes.prefix {
            $0.segment < store.journal.segment && store.segmentUse.count(in: $0.segment) == 0
        }.last?.segment
    }

    // MARK: Compacting

    /// An estimate of the journal bytes that messages need. `keptBytes` is inexact, because it leaves out headers and
    /// counts a body once for each of its queues. So the estimate is based on what the last complete pass had to copy.
    private var neededBytes: Int {
        let (copiedThen, keptThen) = lastPass
        // If `keptBytes` has grown since that pass, add the growth. If it has shrunk, scale the estimate down.
        guard store.keptBytes < keptThen else { return copiedThen + store.keptBytes - keptThen }
        return Int(Double(copiedThen) * Double(store.keptBytes) / Double(keptThen))
    }

    /// The size in bytes above which the journal is compacted.
    private var allowance: Int {
        let messageBytes = neededBytes
        let segmentBytes = node.configuration.segmentBytes
        guard node.alarms.isDiskShort else {
            return max(segmentBytes * Limits.minJournalSegments, messageBytes * Limits.journalFactor)
        }
        // The disk alarm is blocking publishers, so even a little garbage is worth compacting.
        let metadataBytes = store.topology.byteCount + node.replicas.all.reduce(0) { $0 + $1.neededBytes }
        // Allow two segments of garbage, or a fraction of the messages if that is more.
        return messageBytes + metadataBytes + max(segmentBytes * 2, messageBytes / Limits.shortDiskPart)
    }

    /// Begins a compaction pass if the journal exceeds its `allowance` or is damaged, or if `always` is true. If a pass
    /// is already running, only resumes it in case it is waiting for disk space.
    func compact(always: Bool = false) {
        pass?.tryAgain(in: node)
        // Do not begin during a commit or while the node is still starting. Messages may not be in their queues yet,
        // and the pass would not find them.
        let hasUnrestoredMessages = node.cluster?.recovered.isEmpty == false
        let isStarting = node.storedGroups.isHeld || hasUnrestoredMessages
        guard pass == nil, store.openCommits == 0, !isStarting else { return }
        let journalBytes = store.journal.byteCount
        let isDamagedOrTooLarge = damagedThrough != nil || journalBytes > allowance
        // After a pass that could not empty some segments, the journal must grow before the next one.
        let isDue = isDamagedOrTooLarge && journalBytes > nextPassBytes
        guard always || isDue else { return }
        // Leave out the open segment, which still takes records, and segments that are not fully on disk yet.
        let endSegment = min(store.journal.segment, store.journal.readable.segment)
        let closedSegments = store.journal.segmentSizes.filter { $0.segment < endSegment }
        guard !closedSegments.isEmpty else { return }
        let pass = CompactionPass(
            closedSegments, keptBytes: store.keptBytes, compactsAllSegments: always || damagedThrough != nil)
        self.pass = pass
        node.scheduleTask(.control { pass.proceed(in: $0) })
        node.wakeUnlessTicking()
    }

    /// Whether the disk has room for copies of this many bytes. The old records are removed only afterwards.
    func mayCopy(_ byteCount: Int) -> Bool { byteCount < roomForCopies }

    /// The disk space in bytes that compaction may use for copies; negative if the disk is nearly full. It is this
    /// node's share of the free space, less one segment and what Raft snapshots in progress will still write. Computing
    /// it visits every Raft group.
    var roomForCopies: Int {
        let configuration = node.configuration
        guard let freeBytes = configuration.storage.freeBytes else { return .max }
        return freeBytes / configuration.nodesOnDisk - configuration.segmentBytes - node.replicas.unwrittenBytes
    }

    /// Whether the journal would be at most half its `allowance` if all segments before this one were removed.
    func isSmallEnough(withoutSegmentsBefore segment: UInt64) -> Bool {
        var remainingBytes = 0
        for size in store.journal.segmentSizes where size.segment >= segment { remainingBytes += size.bytes }
        return remainingBytes <= allowance / 2
    }

    func isRunning(_ pass: CompactionPass) -> Bool { self.pass === pass }

    /// Records the end of a compaction pass. `copiedBytes` is nil if the pass did not look at all segments.
    func ended(_ pass: CompactionPass, hasUnemptiedSegments: Bool, copiedBytes: Int?) {
        self.pass = nil
        if let copiedBytes { lastPass = (copiedBytes, pass.keptBytes) }
        // If some segments could not be emptied, try again only when the journal has grown by a segment.
        nextPassBytes = hasUnemptiedSegments ? store.journal.byteCount + node.configuration.segmentBytes : 0
    }
}
