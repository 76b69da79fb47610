internal import WarrenJournal
internal import WarrenRaft

/// A group's writes and snapshots as records of the node's journal.
extension RaftReplica {
    /// Appends a write of the Raft group to the journal. `handleDurable` is called once it is on the disk.
    func journal(_ write: RaftWrite, _ entries: ArraySlice<RaftEntry>) {
        node.store.appendRecords {
            RaftRecord.append(
                group: write.group, hardState: write.hardState, firstIndex: write.firstIndex, entries, to: &$0
            )
        }
        node.store.whenDurable(.raft(self, .written(ticket: write.ticket)))
    }

    /// Records in the journal that a new member starts here, so that earlier records of the group are ignored.
    func journalBeginning() {
        node.store.appendRecords {
            RaftRecord.appendBeginning(group: group.id, of: group.member, othersLostFlag, to: &$0)
        }
    }

    /// Records in the journal that this node no longer has a member of the group.
    func journalLoss() {
        node.store.appendRecords { RaftRecord.appendLoss(group: group.id, othersLostFlag, to: &$0) }
    }

    /// Carries `areOthersLost` into a journal record, so that it survives a restart.
    private var othersLostFlag: RaftRecord.WriteFlags { areOthersLost ? .othersLost : [] }

    /// Clears `areOthersLost`, also in the journal, once this node's members of quorum queues have been marked as lost.
    func clearOthersLost() {
        areOthersLost = false
        node.store.appendRecords { RaftRecord.appendOthersLostCleared(to: &$0) }
    }

    /// Handles a write or a snapshot of the group that has become durable.
    func handleDurable(_ event: RaftDurability) {
        guard let machine, !isLost, !hasEnded else {
            // The member was removed or lost during the write, so only clear the flags that waited for the disk.
            isSnapshotPending = false
            isInstalling = false
            return
        }
        switch event {
        case .written(let ticket): markDurable(upTo: ticket)
        case .taken(let index, let bytes):
            isSnapshotPending = false
            let newestIndex = snapshots.last?.index ?? 0
            // A snapshot that was written only to free journal segments may be no newer than the one in memory.
            guard index > newestIndex else { return }
            snapshots.append((index, bytes))
            group.snapshotTaken(at: index, keeping: machine.entriesKept, bytes: Limits.quorumKeptBytes)
            forgetOldSnapshots()
            noteMemoryChanged()
        case .arrived(let mark, let bytes): install(mark, bytes, in: machine)
        }
        wake()
    }

    /// Frees the old entries and snapshots that were kept for a lagging follower, once no follower is catching up. This
    /// cannot be left to the next snapshot: publishers may be blocked for lack of this memory, and without publishes no
    /// snapshot is taken.
    func dropCoveredEntries() {
        guard let machine, !group.isFollowerCatchingUp(now: node.now.nanoseconds) else { return }
        let oldBasePosition = group.basePosition
        let oldSnapshotCount = snapshots.count
        group.dropCovered(keeping: machine.entriesKept, bytes: Limits.quorumKeptBytes)
        forgetOldSnapshots()
        let hasFreedMemory = group.basePosition != oldBasePosition || snapshots.count != oldSnapshotCount
        if hasFreedMemory { noteMemoryChanged() }
    }

    /// Counts as activity of the quorum queues, because the node measures their memory again only after activity.
    private func noteMemoryChanged() { node.quorum.activity &+= 1 }

    /// Frees all snapshots but the newest, except those that are still being sent to a follower.
    private func forgetOldSnapshots() {
        guard let newestIndex = snapshots.last?.index else { return }
        snapshots.removeAll { $0.index < newestIndex && !group.isSnapshotNeeded(at: $0.index) }
    }

    // MARK: Taking

    /// Rewrites the group's state at the end of the journal, so that older segments can be removed. That state is a
    /// snapshot of the state machine, the hard state, and the entries that are not applied yet. A large snapshot takes
    /// several ticks. Pass `hasRoom` if the disk is already known to have room for the snapshot.
    func writeSnapshot(hasRoom: Bool = false) {
        let isSnapshotUnderWay = isSnapshotPending || isInstalling || snapshotInProgress != nil
        guard !isSnapshotUnderWay, !hasEnded else { return }
        // The machine and the journal are in step with the group only once all its output has been carried out.
        let hasPendingOutput = isCarryingOut || group.needsFlush || !output.isEmpty
        guard !hasPendingOutput else { return }
        // A lost member writes only one small record, so it needs no room.
        guard isLost || hasRoom || node.store.space.mayCopy(neededBytes) else { return }
        // The floor is the first journal segment that the group needs. After the rewrite, that is the current one.
        let newFloor = node.store.openSegment()
        guard !isLost else {
            journalLoss()
            floor = newFloor
            return
        }
        let appliedIndex = group.appliedIndex
        journalHardStateAndEntries(after: appliedIndex)
        // If nothing has been applied yet, the record above is the whole state.
        guard appliedIndex > 0, let term = group.term(at: appliedIndex), let machine else {
            floor = newFloor
            return
        }
        let mark = SnapshotMark(
            position: LogPosition(index: appliedIndex, term: term), membership: group.membership(at: appliedIndex))
        snapshotInProgress = SnapshotWriting(mark: mark, slices: machine.snapshot(at: appliedIndex), floor: newFloor)
        // Stop applying entries, because all parts of the snapshot must show the state at `appliedIndex`, even those
        // written in later ticks.
        group.setApplyingHeld(true)
        continueSnapshot()
        // Wake the group, because an idle group has no timer that would continue the snapshot.
        if snapshotInProgress != nil { wake() }
    }

    /// Writes the hard state again, together with the entries that have not been applied yet.
    private func journalHardStateAndEntries(after appliedIndex: UInt64) {
        node.store.appendRecords { journal in
            let endIndex = max(group.lastPosition.index, appliedIndex) + 1
            let unappliedEntries = (appliedIndex + 1..<endIndex).compactMap { group.entry(at: $0) }
            // A member that was added to a running group must be named again, because the segment with the record that
            // first named it may now be removed.
            let wasAddedLater = group.member.incarnation > 0
            let addedMember = wasAddedLater ? group.member : nil
            RaftRecord.append(
                group: group.id, of: addedMember, othersLostFlag,
                hardState: group.hardState, firstIndex: appliedIndex + 1, unappliedEntries, to: &journal)
        }
    }

    /// Writes the next part of the snapshot in progress, unless too many of its bytes still wait for the disk. A busy
    /// disk lowers that limit but does not pause the snapshot, because the group applies no entries until the snapshot
    /// is complete.
    func continueSnapshot() {
        guard var progress = snapshotInProgress else { return }
        let areEarlierPartsDurable = progress.end <= node.store.journal.durable
        if areEarlierPartsDurable { progress.durable = progress.journaled }
        let pendingBytes = progress.journaled - progress.durable
        let maxPendingBytes = node.store.isBusy ? Limits.busySnapshotPendingBytes : Limits.rewritingPendingBytes
        guard pendingBytes < maxPendingBytes else { return }
        // Make `progress` the only owner of the bytes, so that appending to them does not trigger a copy.
        snapshotInProgress = nil
        let appendNextPart = progress.slices
        let isWhole = appendNextPart(&progress.bytes, max(1, node.configuration.snapshotSliceBytes))
        node.store.appendRecords {
            RaftRecord.append(
                group: group.id, progress.mark, progress.bytes, from: &progress.journaled, isWhole: isWhole, to: &$0)
        }
        progress.end = node.store.journal.appended
        if isWhole {
            finishSnapshot(progress)
        } else {
            snapshotInProgress = progress
        }
    }

    /// Resumes applying entries after the last part of a snapshot has been written, and waits for the snapshot to
    /// become durable.
    private func finishSnapshot(_ progress: SnapshotWriting) {
        machine?.snapshotWritten(progress.bytes)
        group.setApplyingHeld(false)
        floor = progress.floor
        isSnapshotPending = true
        node.store.whenDurable(.raft(self, .taken(index: progress.mark.position.index, bytes: progress.bytes)))
        wake()
    }

    /// Abandons the snapshot that this node is writing, because a newer one has arrived from the leader.
    private func abandonOwnSnapshot() {
        snapshotInProgress = nil
        group.setApplyingHeld(false)
    }

    // MARK: Sending

    /// Gives the group the piece of a snapshot that it wants to send to a follower. Does nothing if that snapshot is no
    /// longer kept.
    func supplySnapshotPiece(_ request: SnapshotRead) {
        // order-free: `snapshots` is an array.
        guard let snapshot = snapshots.first(where: { $0.index == request.index }),
            let start = Int(exactly: request.offset), start <= snapshot.bytes.count
        else { return }
        let end = min(start + Limits.snapshotPieceBytes, snapshot.bytes.count)
        group.supplySnapshot(
            request, payload: RaftPayload(Array(snapshot.bytes[start..<end])), isLast: end == snapshot.bytes.count,
            now: node.now.nanoseconds, into: &output)
    }

    // MARK: Receiving

    /// Collects a piece of the leader's snapshot. After the last piece, the whole snapshot is written to the journal,
    /// and `install` is called once it is durable.
    func receive(_ piece: SnapshotPiece) {
        if piece.offset == 0 { incomingSnapshot.removeAll(keepingCapacity: true) }
        incomingSnapshot += piece.payload.bytes
        guard piece.isLast else { return }
        abandonOwnSnapshot()
        node.store.appendRecords {
            var journaled = 0
            RaftRecord.append(
                group: group.id, piece.mark, incomingSnapshot, from: &journaled, isWhole: true, to: &$0)
        }
        // This node must not start a snapshot of its own now, because that would replace the leader's in the journal.
        isInstalling = true
        node.store.whenDurable(.raft(self, .arrived(piece.mark, bytes: incomingSnapshot)))
        incomingSnapshot = []
    }

    /// Replaces the machine's state with the leader's snapshot, which is durable by now, and tells the group.
    private func install(_ mark: SnapshotMark, _ bytes: [UInt8], in machine: any ReplicatedMachine) {
        do throws(SnapshotUnreadable) {
            try machine.install(bytes)
        } catch {
            // A node that cannot read the replicated state must stop.
            return node.store.fail(StorageError("the leader's snapshot at \(mark.position) cannot be read"))
        }
        isInstalling = false
        snapshots = [(mark.position.index, bytes)]
        group.snapshotInstalled(mark, now: node.now.nanoseconds, into: &output)
        noteMemoryChanged()
    }
}

/// A write or a snapshot of a Raft group that has become durable.
enum RaftDurability {
    /// All writes up to the one with this sequence number are durable.
    case written(ticket: UInt64)
    /// A snapshot that this node has taken.
    case taken(index: UInt64, bytes: [UInt8])
    /// A snapshot that the leader has sent.
    case arrived(SnapshotMark, bytes: [UInt8])
}

/// A snapshot that this node is writing.
struct SnapshotWriting {
    let mark: SnapshotMark
    let slices: SnapshotSlices
    /// Once the snapshot is complete, the group needs no segment before this one.
    let floor: UInt64
    var bytes: [UInt8] = []
    /// How much of `bytes` has been appended to the journal, and how much of that is known to be durable.
    var journaled = 0
    var durable = 0
    /// The journal position just after the most recently written part of the snapshot.
    var end = JournalPosition.zero
}
