/// Log replication from a leader to its followers (Raft §5.3, §5.4.2; pipelining: thesis §10.2).
extension RaftGroup {
    /// Appends a command to the log of a leader, to be replicated at the next flush.
    ///
    /// - Returns: Its position in the log. The command is committed when an entry with this index *and term* is
    ///   given out to be applied. If that entry has another term, the command is lost.
    /// - Throws: `notLeader` if this member is not the leader; `transferring` during a transfer; `overloaded` if too
    ///   many bytes wait.
    public mutating func propose(_ payload: RaftPayload) throws(RaftRefusal) -> LogPosition {
        guard role == .leader else { throw .notLeader(leader: leader) }
        guard transfer == nil else { throw .transferring }
        // The check ignores the size of the new entry, because otherwise small entries could starve a large one.
        guard uncommittedBytes < settings.maxUncommittedBytes else { throw .overloaded }
        return append(.command, payload)
    }

    /// Adds to `output` the work that has accumulated since the last flush: a write, appends to followers or a reply to
    /// the leader, and entries to be applied.
    ///
    /// One flush does a limited amount of work. If `needsFlush` is still true afterwards, call it again later.
    public mutating func flush(now: UInt64, into output: inout RaftOutput) {
        guard needsFlush else { return }
        needsFlush = false
        // Release the messages that waited for the disk before writing. Releasing one may begin a new term, which must
        // be part of this flush's write.
        sendHeldMessages(now: now, into: &output)
        write(into: &output)
        if role == .leader {
            replicate(now: now, into: &output)
        } else {
            replyToLeader(into: &output)
        }
        apply(into: &output)
        afterApplying(now: now, into: &output)
    }

    /// The peer's index in `progress`; nil if it is not tracked, which is always so unless this member leads.
    func progressIndex(of peer: MemberID) -> Int? { progress.firstIndex { $0.member == peer } }

    /// Probes a peer again at the next flush to learn which entries it has, because it appears to be out of date.
    mutating func scheduleProbe(of peer: Int, now: UInt64) {
        guard progress[peer].isUp, progress[peer].state != .snapshot else { return }
        progress[peer].reprobe()
        needsFlush = true
    }

    // MARK: Sending

    /// The leader's part of a flush: sends each reachable peer what it lacks, and continues a leadership transfer.
    private mutating func replicate(now: UInt64, into output: inout RaftOutput) {
        var sharedBatch: [RaftEntry] = []
        for peer in progress.indices where progress[peer].isUp {
            sendWhatIsNew(peer, batch: &sharedBatch, now: now, into: &output)
        }
        // The peers have now been sent the latest round, and the commit index if its deadline had passed.
        if let deadline = commitUpdateDeadline, deadline <= now { commitUpdateDeadline = nil }
        isRoundUnsent = false
        sendTimeoutNow(now: now, into: &output)
    }

    /// Sends a peer the entries, commit index and leadership check that it has not been sent, as far as its state and
    /// flow control allow. `batch` lets peers at the same index share one array of entries.
    private mutating func sendWhatIsNew(
        _ peer: Int, batch: inout [RaftEntry], now: UInt64, into output: inout RaftOutput
    ) {
        // A peer whose next entry has been dropped from the log needs the snapshot instead.
        if progress[peer].state != .snapshot, progress[peer].next <= log.base.index {
            progress[peer].sendSnapshot(snapshot)
        }
        switch progress[peer].state {
        case .snapshot: requestSnapshotPiece(for: peer, now: now, into: &output)
        case .probe:
            // Only one probe is in flight at a time. Pending reads need not wait for its reply, so a new round is still
            // sent.
            if progress[peer].isPaused { return sendIfRoundIsNew(peer, now: now, into: &output) }
            progress[peer].isPaused = true
            sendAppend(peer, withoutEntries: progress[peer].isEmptyProbe, batch: &batch, now: now, into: &output)
        case .replicate:
            while progress[peer].next <= log.last.index, hasRoom(progress[peer].inflight) {
                sendAppend(peer, withoutEntries: false, batch: &batch, now: now, into: &output)
            }
            // If no entries have carried the new commit index, send it alone once `commitUpdateDelay` has passed.
            let isCommitUpdateDue = if let commitUpdateDeadline { commitUpdateDeadline <= now } else { true }
            if progress[peer].sentCommit < commitIndex, isCommitUpdateDue {
                sendAppend(peer, withoutEntries: true, batch: &batch, now: now, into: &output)
            }
            sendIfRoundIsNew(peer, now: now, into: &output)
        }
    }

    private func hasRoom(_ window: InflightWindow) -> Bool {
        window.count < settings.maxInflightAppends && window.bytes < settings.maxInflightBytes
    }

    /// Sends a voter an empty append if it has not been sent the latest leadership check (see `round`). Pending reads
    /// can be answered only after a majority has replied to that check.
    private mutating func sendIfRoundIsNew(_ peer: Int, now: UInt64, into output: inout RaftOutput) {
        guard progress[peer].isVoter, progress[peer].sentRound < round else { return }
        var unusedBatch: [RaftEntry] = []
        sendAppend(peer, withoutEntries: true, batch: &unusedBatch, now: now, into: &output)
    }

    /// Sends the peer an append with its next entries, or an empty one if `withoutEntries` is true. `batch` caches the
    /// entries, so that followers at the same index share one array.
    private mutating func sendAppend(
        _ peer: Int, withoutEntries: Bool, batch: inout [RaftEntry], now: UInt64, into output: inout RaftOutput
    ) {
        let next = progress[peer].next
        // An append must name the entry before `next`, so none can be sent if the log no longer knows its term.
        guard let previousTerm = log.term(at: next - 1) else { return }
        var entries: [RaftEntry] = []
        if !withoutEntries, next <= log.last.index {
            if batch.first?.index != next {
                batch = log.entries(
                    from: next, maxBytes: settings.maxAppendBytes, maxCount: settings.maxAppendEntries)
            }
            entries = batch
        }
        let append = Append(
            previous: LogPosition(index: next - 1, term: previousTerm), commit: commitIndex, round: round,
            entries: entries)
        send(.append(append), to: progress[peer].member, into: &output)
        progress[peer].sentCommit = commitIndex
        progress[peer].sentRound = round
        progress[peer].expectAnswer(now: now, within: settings.retryInterval)
        // Advance `next` without waiting for the reply (pipelining). This is not done for a probe, which may well be
        // refused.
        if let last = entries.last, progress[peer].state == .replicate {
            progress[peer].next = last.index + 1
            progress[peer].inflight.add(lastIndex: last.index, bytes: entries.reduce(0) { $0 + $1.size })
        }
    }

    // MARK: Replies

    /// Handles a peer's acceptance of an append: records how far its log matches, decides what to send it next, and
    /// commits the entries that a majority now has.
    mutating func receive(_ reply: AppendReply, from sender: MemberID, now: UInt64) {
        guard role == .leader, let peer = progressIndex(of: sender) else { return }
        // A correct peer cannot know of entries or leadership checks that this leader does not have.
        guard reply.received <= log.last.index, reply.round <= round, reply.commit <= log.last.index else { return }
        progress[peer].match = max(progress[peer].match, reply.match)
        progress[peer].knownCommit = max(progress[peer].knownCommit, reply.commit)
        progress[peer].inflight.free(through: reply.match)
        // `match` covers only durable entries. Those that the peer has merely received need not be sent again either.
        let next = max(progress[peer].match, reply.received) + 1
        switch progress[peer].state {
        case .probe: progress[peer].replicate(from: next)
        case .replicate: progress[peer].next = max(progress[peer].next, next)
        case .snapshot:
            if progress[peer].match >= log.base.index {
                // The peer has installed the snapshot, or did not need it.
                progress[peer].replicate(from: next)
            } else if let sentSnapshot = progress[peer].snapshot, progress[peer].match >= sentSnapshot.position.index {
                // The peer has installed an older snapshot, but the log has since dropped the entries after it.
                progress[peer].sendSnapshot(snapshot)
            }
        }
        recordReply(from: peer, round: reply.round, now: now)
        advanceCommit(now: now)
    }

    /// Handles a peer's refusal of an append: the next flush probes from an earlier index, where the logs may match.
    mutating func receive(_ refusal: AppendRefusal, from sender: MemberID, now: UInt64) {
        guard role == .leader, let peer = progressIndex(of: sender), refusal.round <= round else { return }
        recordReply(from: peer, round: refusal.round, now: now)
        guard !isStale(refusal, from: peer) else { return }
        // A refusal at an index that the peer has acknowledged means that its disk has lost entries. Raft rules this
        // out, but reset `match` anyway, or the peer would never catch up. If the refusal is only a late one, the reset
        // does no harm.
        if refusal.previousIndex <= progress[peer].match { progress[peer].match = 0 }
        let lastPossibleMatch = log.lastPosition(through: refusal.hint.index, termAtMost: refusal.hint.term)
        // Go back by at least one entry, but do not resend what the peer has acknowledged.
        let earlierIndex = min(lastPossibleMatch.index + 1, refusal.previousIndex)
        let firstUnacknowledgedIndex = progress[peer].match + 1
        progress[peer].probe(from: max(earlierIndex, firstUnacknowledgedIndex), withoutEntries: false)
        // Sending the probe starts the retry timer again.
        progress[peer].retryAt = nil
    }

    /// Whether a refusal is outdated and must be ignored.
    private func isStale(_ refusal: AppendRefusal, from peer: Int) -> Bool {
        switch progress[peer].state {
        // Only the answer to the current probe counts.
        case .probe: refusal.previousIndex != progress[peer].next - 1
        // The peer has since acknowledged the entry that it lacked.
        case .replicate: refusal.previousIndex <= progress[peer].match
        case .snapshot: true
        }
    }

    /// Whether the leader expects no more replies from a peer. That is so if the peer has all entries, knows the commit
    /// index and, if it is a voter, has answered the leadership check that pending reads wait for.
    func expectsNoReply(from peer: Progress) -> Bool {
        let isUpToDate = peer.match == log.last.index && peer.knownCommit >= commitIndex
        guard isUpToDate, peer.state == .replicate else { return false }
        return !peer.isVoter || peer.knownRound >= awaitedRound
    }

    /// The number of the latest leadership check (see `round`) that a pending read waits for; 0 if no read is pending.
    private var awaitedRound: UInt64 { reads.last?.round ?? 0 }

    /// Records that a peer has replied, and that it has answered the leadership check `round`. Restarts the peer's
    /// retry timer if more replies are expected, and stops it otherwise.
    mutating func recordReply(from peer: Int, round: UInt64, now: UInt64) {
        progress[peer].knownRound = max(progress[peer].knownRound, round)
        let isNothingAwaited = expectsNoReply(from: progress[peer])
        progress[peer].retryAt = isNothingAwaited ? nil : now + settings.retryInterval
    }

    // MARK: Committing

    /// Advances the commit index to the last entry of this term that is durable on a majority (Raft §5.3, §5.4.2).
    mutating func advanceCommit(now: UInt64) {
        let newCommitIndex = highestIndexOnMajority()
        guard newCommitIndex > commitIndex else { return }
        subtractCommittedBytes(through: newCommitIndex)
        commitIndex = newCommitIndex
        if settings.commitUpdateDelay > 0, commitUpdateDeadline == nil {
            commitUpdateDeadline = now + settings.commitUpdateDelay
        }
        needsFlush = true
    }

    /// The highest index that may be committed now; `commitIndex` if there is no higher one.
    private func highestIndexOnMajority() -> UInt64 {
        let ownIndex = ownCountedIndex
        var newCommitIndex = commitIndex
        // The highest index on a majority is always the last durable index of some voter, so try each of those.
        if isVoter { raiseIfOnMajority(ownIndex, own: ownIndex, best: &newCommitIndex) }
        for peer in progress where peer.isVoter {
            raiseIfOnMajority(peer.match, own: ownIndex, best: &newCommitIndex)
        }
        return newCommitIndex
    }

    /// Takes the newly committed entries out of `uncommittedBytes`. That figure counts only entries of this leader's
    /// term, so the loop runs backwards and stops at the first entry of an earlier term.
    private mutating func subtractCommittedBytes(through newCommitIndex: UInt64) {
        for index in (commitIndex + 1...newCommitIndex).reversed() {
            let entry = log[index]
            guard entry.term == term else { break }
            uncommittedBytes = max(0, uncommittedBytes - entry.size)
        }
    }

    /// The highest index for which the leader counts itself towards a majority, which is the last one on its disk.
    private var ownCountedIndex: UInt64 {
        #if PLANTED_FAULTS
            if plantedFault == .countSelfUnsynced { return log.last.index }
        #endif
        return durableIndex
    }

    /// Whether this entry is committed once a majority has it. That is not so for an entry of an earlier term (Raft
    /// §5.4.2).
    private func mayCommitByCounting(_ index: UInt64) -> Bool {
        #if PLANTED_FAULTS
            if plantedFault == .countOldTerms { return true }
        #endif
        return log.term(at: index) == term
    }

    /// Raises `newCommitIndex` to `index` if that entry is of the current term and is durable on a majority. The leader
    /// counts towards the majority if it is a voter and `ownIndex`, its own last durable index, is high enough.
    private func raiseIfOnMajority(_ index: UInt64, own ownIndex: UInt64, best newCommitIndex: inout UInt64) {
        guard index > newCommitIndex, mayCommitByCounting(index) else { return }
        let countsOwnCopy = isVoter && ownIndex >= index
        var replicaCount = countsOwnCopy ? 1 : 0
        for peer in progress where peer.isVoter && peer.match >= index { replicaCount += 1 }
        if replicaCount >= membership.majority { newCommitIndex = index }
        #if PLANTED_FAULTS
            if plantedFault == .confirmBeforeMajority { newCommitIndex = index }
        #endif
    }
}
