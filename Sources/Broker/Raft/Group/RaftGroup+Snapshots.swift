/// The state of a snapshot that a follower is receiving from its leader.
struct IncomingSnapshot: Sendable {
    let mark: SnapshotMark
    let from: MemberID
    let term: UInt64
    var nextOffset: UInt64 = 0
    /// Whether all pieces have been passed to the owner, which is now installing the snapshot.
    var isComplete = false
}

/// Snapshots (Raft §7). The owner stores their contents, and the group tells the owner which piece to read and when.
extension RaftGroup {
    // MARK: Taking

    /// Tells the group that the owner has a durable snapshot of its state machine up to this index, which can be sent
    /// to followers. The log drops the entries that the snapshot covers; see `dropCovered`.
    ///
    /// The call is ignored if there is a newer snapshot, or if this member joined an existing group and does not know
    /// the membership yet. The `snapshot` property shows whether the snapshot was accepted.
    ///
    /// After this the owner may drop earlier snapshots for which `isSnapshotNeeded` is false.
    public mutating func snapshotTaken(at index: UInt64, keeping trailing: UInt64 = 0, bytes: Int = .max) {
        precondition(index <= appliedIndex, "group \(id) has not given out \(index) to be applied")
        let membership = memberships.membership(at: index)
        // Other members refuse a snapshot that names no voters.
        guard index > snapshot.position.index, let term = log.term(at: index), !membership.voters.isEmpty else {
            return
        }
        snapshot = SnapshotMark(position: LogPosition(index: index, term: term), membership: membership)
        // The snapshot makes all entries in it durable.
        durableIndex = max(durableIndex, index)
        memberships.drop(below: index)
        dropCovered(keeping: trailing, bytes: bytes)
    }

    /// Drops the log entries that the newest snapshot covers. `snapshotTaken` calls this method, and the owner may call
    /// it again to free entries that were kept for a follower.
    ///
    /// The last `trailing` entries, up to a size of `bytes`, are kept for followers that are only a little behind. The
    /// entries after an older snapshot that is still being sent are kept too, up to `RaftSettings.maxTransferEntries`.
    /// Otherwise a follower that needs longer than the time between two snapshots could never catch up.
    public mutating func dropCovered(keeping trailing: UInt64 = 0, bytes: Int = .max) {
        let snapshotIndex = snapshot.position.index
        // Keep the entries that have not been passed to the owner for writing yet. The stored log may have other
        // entries at their indices, which the next write must replace.
        let lastWrittenIndex = firstUnwritten.map { $0 - 1 } ?? snapshotIndex
        let lastDroppableIndex = min(snapshotIndex, lastWrittenIndex)
        var lastDroppedIndex = log.lastIndexToDrop(through: lastDroppableIndex, keeping: trailing, bytes: bytes)
        for peer in progress {
            // A follower that is receiving an older snapshot will need the entries after it.
            guard let sentIndex = peer.snapshot?.position.index else { continue }
            let entriesToKeep = snapshotIndex - sentIndex
            if entriesToKeep <= settings.maxTransferEntries { lastDroppedIndex = min(lastDroppedIndex, sentIndex) }
        }
        log.drop(through: lastDroppedIndex)
    }

    /// Whether a reachable follower still needs log entries that the newest snapshot covers. If these entries were
    /// dropped, the follower would have to receive the whole snapshot.
    ///
    /// The owner polls this while it waits to drop those entries and free their memory. A follower no longer counts
    /// once these calls have seen it make no progress for `RaftSettings.maxStandstill`.
    public mutating func isFollowerCatchingUp(now: UInt64) -> Bool {
        var isCatchingUp = false
        for peer in progress.indices {
            let match = progress[peer].match
            let isNextEntryStillInLog = progress[peer].next > log.base.index
            let needsCoveredEntries = match < snapshot.position.index && isNextEntryStillInLog
            guard progress[peer].isUp, progress[peer].state != .snapshot, needsCoveredEntries else {
                progress[peer].standstill = nil
                continue
            }
            let hasAdvanced = progress[peer].standstill?.match != match
            if hasAdvanced { progress[peer].standstill = (match: match, since: now) }
            let lastProgressTime = progress[peer].standstill?.since ?? now
            if now < lastProgressTime + settings.maxStandstill { isCatchingUp = true }
        }
        return isCatchingUp
    }

    /// Whether the owner must keep the snapshot at this index, because it is the newest or is still being sent to a
    /// follower.
    public func isSnapshotNeeded(at index: UInt64) -> Bool {
        snapshot.position.index == index || progress.contains { $0.snapshot?.position.index == index }
    }

    // MARK: Sending

    /// Asks the owner to read the piece of a snapshot that a follower needs next, unless that piece is already being
    /// read or sent. The owner answers with `supplySnapshot`.
    mutating func requestSnapshotPiece(for peer: Int, now: UInt64, into output: inout RaftOutput) {
        guard !progress[peer].isPieceAwaited, let sentSnapshot = progress[peer].snapshot else { return }
        progress[peer].isPieceAwaited = true
        progress[peer].retryAt = now + settings.retryInterval
        output.snapshotReads.append(
            SnapshotRead(
                group: id, member: progress[peer].member, index: sentSnapshot.position.index,
                offset: progress[peer].snapshotOffset))
    }

    /// Supplies the piece that a `SnapshotRead` requested; a piece that is no longer needed is ignored. The owner may
    /// call this at once or later. If it takes longer than a retry interval, the group repeats the request, but the
    /// owner needs to answer only once.
    public mutating func supplySnapshot(
        _ request: SnapshotRead, payload: RaftPayload, isLast: Bool, now: UInt64, into output: inout RaftOutput
    ) {
        precondition(isLast || payload.size > 0, "a piece of a snapshot that is not the last has bytes")
        guard role == .leader, let peer = progressIndex(of: request.member), progress[peer].state == .snapshot,
            let sentSnapshot = progress[peer].snapshot
        else { return }
        let isNeededPiece =
            sentSnapshot.position.index == request.index && progress[peer].snapshotOffset == request.offset
        guard isNeededPiece, progress[peer].isUp else { return }
        progress[peer].snapshotEnd = max(progress[peer].snapshotEnd, request.offset + UInt64(payload.size))
        // Restart the retry timer, which has been running while the owner read the piece.
        progress[peer].retryAt = nil
        progress[peer].expectAnswer(now: now, within: settings.retryInterval)
        let chunk = SnapshotChunk(mark: sentSnapshot, offset: request.offset, payload: payload, isLast: isLast)
        send(.snapshotChunk(chunk), to: request.member, into: &output)
    }

    /// Handles a follower's report of how much of a snapshot it has, and selects the piece for the next flush.
    mutating func receive(_ reply: SnapshotReply, from sender: MemberID, now: UInt64) {
        guard role == .leader, let peer = progressIndex(of: sender) else { return }
        // A snapshot reply answers no leadership check. Round 0 leaves the peer's `knownRound` unchanged.
        recordReply(from: peer, round: 0, now: now)
        // Ignore a reply that is about another snapshot, or that acknowledges bytes that were never sent.
        guard progress[peer].state == .snapshot, reply.index == progress[peer].snapshot?.position.index,
            reply.nextOffset <= progress[peer].snapshotEnd
        else { return }
        let asksForCurrentPiece = reply.nextOffset == progress[peer].snapshotOffset
        if asksForCurrentPiece { return }
        // The follower is installing the snapshot. The last piece is retried until it reports that it has finished.
        if reply.isComplete { return }
        // The follower has nothing of this snapshot yet, so it gets the newest one.
        if reply.nextOffset == 0 { return progress[peer].sendSnapshot(snapshot) }
        progress[peer].snapshotOffset = reply.nextOffset
        progress[peer].isPieceAwaited = false
    }

    // MARK: Receiving

    /// Whether all pieces of a snapshot have arrived, and the owner is still installing it.
    var isInstallingSnapshot: Bool { incomingSnapshot?.isComplete ?? false }

    /// Handles a piece of a snapshot from this term's leader (Raft §7).
    mutating func receive(_ chunk: SnapshotChunk, from sender: MemberID, now: UInt64, into output: inout RaftOutput) {
        // A term has only one leader.
        guard role != .leader, leader == nil || leader == sender else { return }
        follow(sender, now: now, into: &output)
        if chunk.mark.position.index <= commitIndex {
            // The snapshot is not needed: tell the leader what this member has.
            verifiedIndex = max(verifiedIndex, commitIndex)
            isReplyDue = true
            return
        }
        if let current = incomingSnapshot, current.isComplete {
            // No piece is accepted while the owner is installing a snapshot.
            return reply(to: sender, chunk, nextOffset: current.nextOffset, isComplete: true, into: &output)
        }
        continueTransfer(with: chunk, from: sender, into: &output)
    }

    /// Passes a piece to the owner if it is the next one, and tells the leader which piece is needed now.
    private mutating func continueTransfer(
        with chunk: SnapshotChunk, from sender: MemberID, into output: inout RaftOutput
    ) {
        let isSameTransfer =
            incomingSnapshot?.mark == chunk.mark && incomingSnapshot?.from == sender && incomingSnapshot?.term == term
        if chunk.offset == 0 {
            // The first piece always restarts the transfer, because the leader may have forgotten what it sent before.
            incomingSnapshot = IncomingSnapshot(mark: chunk.mark, from: sender, term: term)
        } else if !isSameTransfer {
            // The earlier pieces of this snapshot are missing, so ask the leader to start again.
            return reply(to: sender, chunk, nextOffset: 0, isComplete: false, into: &output)
        }
        guard var current = incomingSnapshot, chunk.offset == current.nextOffset else {
            // The piece is a duplicate or out of order.
            let neededOffset = incomingSnapshot?.nextOffset ?? 0
            return reply(to: sender, chunk, nextOffset: neededOffset, isComplete: false, into: &output)
        }
        current.nextOffset += UInt64(chunk.payload.size)
        current.isComplete = chunk.isLast
        incomingSnapshot = current
        output.snapshotPieces.append(
            SnapshotPiece(
                group: id, mark: chunk.mark, offset: chunk.offset, payload: chunk.payload, isLast: chunk.isLast))
        reply(to: sender, chunk, nextOffset: current.nextOffset, isComplete: current.isComplete, into: &output)
    }

    /// Answers `chunk` with the offset that this member needs next, and with whether it has the whole snapshot.
    private func reply(
        to sender: MemberID, _ chunk: SnapshotChunk, nextOffset: UInt64, isComplete: Bool,
        into output: inout RaftOutput
    ) {
        let reply = SnapshotReply(index: chunk.mark.position.index, nextOffset: nextOffset, isComplete: isComplete)
        send(.snapshotReply(reply), to: sender, into: &output)
    }

    /// Tells the group that the owner has received the last piece of a snapshot, has loaded the snapshot into its state
    /// machine, and has made it durable.
    package mutating func snapshotInstalled(_ mark: SnapshotMark, now: UInt64, into output: inout RaftOutput) {
        guard let current = incomingSnapshot, current.isComplete, current.mark == mark else {
            preconditionFailure("group \(id) waits for no snapshot at \(mark.position) to be installed")
        }
        incomingSnapshot = nil
        needsFlush = true
        let index = mark.position.index
        if log.contains(mark.position) {
            dropInstalledEntries(through: index)
        } else {
            replaceLog(with: mark)
        }
        snapshot = mark
        // From now on, a membership without this member means that it was removed, not that it is still joining.
        if mark.membership.contains(member) { hasAppliedOwnAddition = true }
        // Everything in the snapshot is durable, committed and applied. The next flush tells the leader.
        durableIndex = max(durableIndex, index)
        verifiedIndex = max(verifiedIndex, index)
        commitIndex = max(commitIndex, index)
        appliedIndex = index
        isReplyDue = true
        hasUnacknowledgedEntries = true
        // Elections were suspended during the installation, and the snapshot may have changed the membership.
        updateElectionTimer(now: now)
    }

    /// Drops the entries that an installed snapshot covers, and keeps the later ones.
    private mutating func dropInstalledEntries(through index: UInt64) {
        log.drop(through: index)
        memberships.drop(below: index)
        if let first = firstUnwritten, first <= index {
            // Some of the dropped entries were never written, so the stored log may have stale entries at their
            // indices and must be replaced.
            let hasLaterEntries = index < log.last.index
            firstUnwritten = hasLaterEntries ? index + 1 : nil
            isLogResetUnwritten = true
        }
    }

    /// Discards the whole log, because it contradicts an installed snapshot or is too short (Raft §7).
    private mutating func replaceLog(with mark: SnapshotMark) {
        // Truncate first, so that neither `durableIndex` nor a pending write counts the discarded entries.
        truncate(from: log.base.index + 1)
        log.reset(to: mark.position)
        memberships = MembershipHistory(mark.membership, at: mark.position.index)
        firstUnwritten = nil
        isLogResetUnwritten = true
    }
}
