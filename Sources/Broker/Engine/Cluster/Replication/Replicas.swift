internal import HeapModule
internal import WarrenJournal
internal import WarrenRaft

/// All members of Raft groups on a node, including the metadata's. A tick visits only the members that have work to do,
/// so idle members cost no time.
final class Replicas {
    private struct Alarm: Comparable {
        let deadline: UInt64
        let group: UInt64

        static func < (left: Alarm, right: Alarm) -> Bool {
            (left.deadline, left.group) < (right.deadline, right.group)
        }
    }

    private var byGroup: [UInt64: RaftReplica] = [:]
    /// The replicas, sorted by group id.
    private(set) var all: [RaftReplica] = []
    /// Replicas with work to do, in the order in which they were woken.
    private var awake: [RaftReplica] = []
    private var alarmHeap = Heap<Alarm>()
    var alarmCount: Int { alarmHeap.count }
    /// About how many alarms belong to replicas that were removed.
    private var staleAlarms = 0
    /// The heap of alarms is rebuilt when its stale alarms exceed both this number and half of the heap.
    private static let staleAlarmsTolerated = 1024
    /// The other nodes that can be reached, ascending, and the incarnation of each.
    private(set) var upNodes: [UInt32] = []
    private var incarnations: [UInt32: UInt64] = [:]

    subscript(group: UInt64) -> RaftReplica? { byGroup[group] }

    func add(_ replica: RaftReplica) {
        byGroup[replica.group.id] = replica
        let sortedPosition = all.firstIndex { $0.group.id > replica.group.id } ?? all.count
        all.insert(replica, at: sortedPosition)
        wake(replica)
    }

    /// Ends a replica. Its alarms stay in the heap and are ignored. The heap is rebuilt once many have piled up.
    func remove(_ replica: RaftReplica) {
        replica.hasEnded = true
        byGroup[replica.group.id] = nil
        all.removeAll { $0 === replica }
        staleAlarms += replica.alarms.count
        if staleAlarms > Self.staleAlarmsTolerated, staleAlarms > alarmHeap.count / 2 { forgetStaleAlarms() }
    }

    private func forgetStaleAlarms() {
        staleAlarms = 0
        var liveAlarms: [Alarm] = []
        for replica in all {
            for deadline in replica.alarms { liveAlarms.append(Alarm(deadline: deadline, group: replica.group.id)) }
        }
        alarmHeap = Heap(liveAlarms)
    }

    /// Notes that a replica has work to do, so that the next `advance` visits it.
    @inline(__always)
    func wake(_ replica: RaftReplica) {
        guard !replica.isAwake, !replica.isLost else { return }
        replica.isAwake = true
        awake.append(replica)
    }

    /// Tells all replicas that a node can be reached now.
    func peerUp(_ peer: UInt32, incarnation: UInt64) {
        incarnations[peer] = incarnation
        if !upNodes.contains(peer) { upNodes = (upNodes + [peer]).sorted() }
        for replica in all { replica.peerUp(peer) }
    }

    /// Tells all replicas that a node can no longer be reached.
    func peerDown(_ peer: UInt32) {
        upNodes.removeAll { $0 == peer }
        incarnations[peer] = nil
        for replica in all { replica.peerDown(peer) }
    }

    /// The incarnation of a node; nil if it cannot be reached.
    func incarnation(of peer: UInt32) -> UInt64? { incarnations[peer] }

    /// When a tick is due even if nothing happens, in nanoseconds; 0 if a replica has work to do right now.
    var nextDeadline: UInt64? { awake.isEmpty ? alarmHeap.min?.deadline : 0 }

    /// Advances the replicas that have work to do or whose deadline has passed.
    func advance(now: UInt64) {
        wakeReplicasWithDueAlarms(now: now)
        guard !awake.isEmpty else { return }
        let dueReplicas = awake
        awake.removeAll(keepingCapacity: true)
        for replica in dueReplicas {
            replica.isAwake = false
            guard !replica.hasEnded, !replica.isLost else { continue }
            replica.advance()
            setAlarm(for: replica)
        }
    }

    private func wakeReplicasWithDueAlarms(now: UInt64) {
        while let alarm = alarmHeap.min, alarm.deadline <= now {
            _ = alarmHeap.popMin()
            // The replica lists its own deadlines, the earliest last. A different one there means that the replica has
            // been replaced since. Skip such an alarm, and that of a removed replica.
            guard let replica = byGroup[alarm.group], replica.alarms.last == alarm.deadline else { continue }
            replica.alarms.removeLast()
            wake(replica)
        }
    }

    private func setAlarm(for replica: RaftReplica) {
        guard !replica.hasEnded, !replica.isLost, let deadline = replica.nextDeadline else { return }
        // A deadline of 0 means that the replica has more work right now.
        if deadline == 0 { return wake(replica) }
        // An earlier alarm is enough: when it fires, the deadline is checked again.
        if let earliestAlarm = replica.alarms.last, earliestAlarm <= deadline { return }
        replica.alarms.append(deadline)
        alarmHeap.insert(Alarm(deadline: deadline, group: replica.group.id))
    }

    // MARK: Space

    /// Bytes that the snapshots under way will still take on the disk.
    var unwrittenBytes: Int { all.reduce(0) { $0 + $1.unwrittenBytes } }

    /// The first segment that the journal must keep for the groups; nil without any.
    var floor: UInt64? { all.map(\.floor).min() }

    /// Frees the journal up to and including `segment`, by writing a new snapshot of each group that still has records
    /// there. Does nothing unless the snapshots are far smaller than `bytes`, the space that would be freed.
    func rewrite(through segment: UInt64, freeing bytes: Int) {
        let blockingReplicas = all.filter { $0.floor <= segment }
        let snapshotBytes = blockingReplicas.reduce(0) { $0 + $1.neededBytes }
        guard let node = blockingReplicas.first?.node else { return }
        let isWorthwhile = bytes > snapshotBytes * Limits.snapshotGain
        guard isWorthwhile else { return }
        // Small snapshots are written even on a nearly full disk, which would otherwise stay full.
        let smallSnapshotLimit = node.configuration.segmentBytes / 4
        let areSmall = snapshotBytes < smallSnapshotLimit
        var availableBytes = areSmall ? Int.max : node.store.space.roomForCopies
        for replica in blockingReplicas {
            let size = replica.neededBytes
            guard size < availableBytes else { continue }
            availableBytes -= size
            replica.writeSnapshot(hasRoom: true)
            // Stop while the disk is busy. This method is called after each write, so the other groups get their turn
            // later.
            guard !node.store.isBusy else { return }
        }
    }
}
