/// A snapshot that is arriving.
struct IncomingSnapshot: Sendable {
    let mark: SnapshotMark
    let from: MemberID
    let term: UInt64
    var nextOffset: UInt64 = 0
    /// All of it has been given to the owner, who is installing it.
    var isComplete = false
}

/// Snapshots (Raft §7). The owner keeps their bytes; the group says which piece is needed, and when.
extension RaftGroup {
    // MARK: Taking

    /// The owner has made a durable snapshot of its state machine as it was after this index, and can give it to
    /// followers that need it. The log drops the entries that the snapshot covers; see `dropCovered`.
    ///
    /// The snapshot is ignored if there is a newer one, or if this member has joined later and does not know the
    /// membership yet; see `snapshot`.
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

    /// Drops the entries that the newest snapshot covers, but keeps the last `trailing` ones, up to a size of `bytes`,
    /// for followers that are only a little behind. While a snapshot is being sent to a follower, the entries after it
    /// are kept too, up to `RaftSettings.maxTransferEntries`: otherwise a follower that needs longer than the time
    /// between two snapshots could never catch up.
    ///
    /// Each new snapshot does this. The owner may do it in between, to free the memory of what was kept for a follower.
    public mutating func dropCovered(keeping trailing: UInt64 = 0, bytes: Int = .max) {
        let index = snapshot.position.index
        // Entries that no write has given out yet stay: the stored log may have other entries at their indices, which
        // the next write must replace.
        let droppable = min(index, (firstUnwritten ?? index + 1) - 1)
        var end = log.index(before: droppable, count: trailing, bytes: bytes)
        for peer in progress {
            guard let sent = peer.snapshot?.position.index, index - sent <= settings.maxTransferEntries else {
                continue
            }
            end = min(end, sent)
        }
        log.drop(through: end)
    }

    /// Whether a follower that can be reached needs entries that the newest snapshot covers. Without them it would need that
    /// snapshot, from its beginning.
    ///
    /// The owner asks again and again while it waits for the memory. A follower may be slow to answer, but it no longer
    /// counts once it has made no progress for `RaftSettings.maxStandstill` since the first call.
    public mutating func isFollowerCatchingUp(now: UInt64) -> Bool {
        var isCatchingUp = false
        for peer in progress.indices {
            let match = progress[peer].match
            guard progress[peer].isUp, progress[peer].state != .snapshot, match < snapshot.position.index,
                progress[peer].next > log.base.index
            else {
                progress[peer].standstill = nil
                continue
            }
            if progress[peer].standstill?.match != match { progress[peer].standstill = (match, now) }
            let since = progress[peer].standstill?.since ?? now
            if now < since + settings.maxStandstill { isCatchingUp = true }
        }
        return isCatchingUp
    }

    /// Whether the owner must be able to give pieces of the snapshot at this index: it is the newest, or a follower has
    /// not got all of it.
    public func isSnapshotNeeded(at index: UInt64) -> Bool {
        snapshot.position.index == index || progress.contains { $0.snapshot?.position.index == index }
    }

    // MARK: Sending

    /// Asks the owner for the piece that a follower needs next.
    mutating func askForPiece(_ peer: Int, now: UInt64, into output: inout RaftOutput) {
        guard !progress[peer].isPieceAwaited, let sent = progress[peer].snapshot else { return }
        progress[peer].isPieceAwaited = true
        progress[peer].retryAt = now + settings.retryInterval
        output.snapshotReads.append(
            SnapshotRead(
                group: id, member: progress[peer].member, index: sent.position.index,
                offset: progress[peer].snapshotOffset))
    }

    /// Answers a `SnapshotRead`, at once or later. An answer that is no longer needed is ignored. A read that takes
    /// longer than a retry interval is asked for again; one answer is enough.
    public mutating func supplySnapshot(
        _ request: SnapshotRead, payload: RaftPayload, isLast: Bool, now: UInt64, into output: inout RaftOutput
    ) {
        precondition(isLast || payload.size > 0, "a piece of a snapshot that is not the last has bytes")
        guard role == .leader, let peer = progressIndex(of: request.member), progress[peer].state == .snapshot,
            let sent = progress[peer].snapshot, sent.position.index == request.index,
            progress[peer].snapshotOffset == request.offset, progress[peer].isUp
        else { return }
        progress[peer].snapshotEnd = max(progress[peer].snapshotEnd, request.offset + UInt64(payload.size))
        progress[peer].retryAt = nil
        progress[peer].expectAnswer(now: now, within: settings.retryInterval)
        let chunk = SnapshotChunk(mark: sent, offset: request.offset, payload: payload, isLast: isLast)
        send(.snapshotChunk(chunk), to: request.member, into: &output)
    }

    mutating func receive(_ reply: SnapshotReply, from peer: MemberID, now: UInt64) {
        guard role == .leader, let peer = progressIndex(of: peer) else { return }
        heard(peer, round: 0, now: now)
        guard progress[peer].state == .snapshot, reply.index == progress[peer].snapshot?.position.index,
            reply.nextOffset <= progress[peer].snapshotEnd
        else { return }
        // A follower that has the whole snapshot still installs it: the retries of the last piece show when it has
        // finished.
        guard reply.nextOffset != progress[peer].snapshotOffset, !reply.isComplete else { return }
        // The follower has nothing of this snapshot yet, so it gets the newest one.
        if reply.nextOffset == 0 { return progress[peer].sendSnapshot(snapshot) }
        progress[peer].snapshotOffset = reply.nextOffset
        progress[peer].isPieceAwaited = false
    }

    // MARK: Receiving

    mutating func receive(_ chunk: SnapshotChunk, from sender: MemberID, now: UInt64, into output: inout RaftOutput) {
        guard role != .leader, leader == nil || leader == sender else { return }
        follow(sender, now: now, into: &output)
        let position = chunk.mark.position
        if position.index <= commitIndex {
            // The snapshot is not needed: tell the leader what this member has.
            verifiedIndex = max(verifiedIndex, commitIndex)
            isReplyDue = true
            return
        }
        if let current = incoming, current.isComplete {
            return reply(to: sender, chunk, nextOffset: current.nextOffset, isComplete: true, into: &output)
        }
        // At offset 0 the leader begins again: it may not know what it has sent before.
        let isOther = incoming.map { $0.mark != chunk.mark || $0.from != sender || $0.term != term } ?? true
        if isOther || chunk.offset == 0 {
            guard chunk.offset == 0 else {
                return reply(to: sender, chunk, nextOffset: 0, isComplete: false, into: &output)
            }
            incoming = IncomingSnapshot(mark: chunk.mark, from: sender, term: term)
        }
        guard var current = incoming, chunk.offset == current.nextOffset else {
            return reply(to: sender, chunk, nextOffset: incoming?.nextOffset ?? 0, isComplete: false, into: &output)
        }
        current.nextOffset += UInt64(chunk.payload.size)
        current.isComplete = chunk.isLast
        incoming = current
        output.snapshotPieces.append(
            SnapshotPiece(
                group: id, mark: chunk.mark, offset: chunk.offset, payload: chunk.payload, isLast: chunk.isLast))
        reply(to: sender, chunk, nextOffset: current.nextOffset, isComplete: current.isComplete, into: &output)
    }

    private func reply(
        to sender: MemberID, _ chunk: SnapshotChunk, nextOffset: UInt64, isComplete: Bool,
        into output: inout RaftOutput
    ) {
        let reply = SnapshotReply(index: chunk.mark.position.index, nextOffset: nextOffset, isComplete: isComplete)
        send(.snapshotReply(reply), to: sender, into: &output)
    }

    /// The owner has installed the snapshot whose last piece it was given: its state machine is what the snapshot says,
    /// and that is durable.
    package mutating func snapshotInstalled(_ mark: SnapshotMark, now: UInt64, into output: inout RaftOutput) {
        guard let current = incoming, current.isComplete, current.mark == mark else {
            preconditionFailure("group \(id) waits for no snapshot at \(mark.position) to be installed")
        }
        incoming = nil
        needsFlush = true
        let index = mark.position.index
        if log.contains(mark.position) {
            log.drop(through: index)
            memberships.drop(below: index)
            if let first = firstUnwritten, first <= index {
                // The stored log may have other entries at the indices of those that were not written.
                firstUnwritten = index < log.last.index ? index + 1 : nil
                isLogResetUnwritten = true
            }
        } else {
            // The log contradicts the snapshot, or is too short (Raft §7).
            truncate(from: log.base.index + 1)
            log.reset(to: mark.position)
            memberships = MembershipHistory(mark.membership, at: index)
            firstUnwritten = nil
            isLogResetUnwritten = true
        }
        snapshot = mark
        if mark.membership.contains(member) { isMemberApplied = true }
        durableIndex = max(durableIndex, index)
        verifiedIndex = max(verifiedIndex, index)
        commitIndex = max(commitIndex, index)
        appliedIndex = index
        isReplyDue = true
        isReplyOwed = true
        updateElectionTimer(now: now)
    }
}
