/// What a leader does as time passes, and how it stops (check-quorum: thesis §6.2).
extension RaftGroup {
    /// Acts on each of the leader's deadlines that has passed: it steps down if a majority has been down for too long,
    /// gives up an overdue leadership transfer, and retries the peers that have not answered.
    mutating func tickAsLeader(now: UInt64, into output: inout RaftOutput) {
        if let deadline = quorumDeadline, deadline <= now { return stepDown(now: now, into: &output) }
        if let transfer, transfer.deadline <= now {
            abortTransfer(into: &output)
            needsFlush = true
        }
        // The next flush sends the new commit index to the followers.
        if let deadline = commitUpdateDeadline, deadline <= now { needsFlush = true }
        for peer in progress.indices where progress[peer].isUp {
            if let retryAt = progress[peer].retryAt, retryAt <= now { retry(peer) }
        }
    }

    /// Makes the next flush contact a peer that has not answered in time. The peer gets the current piece of its
    /// snapshot again, or else an empty append, whose reply shows which entries must be resent.
    private mutating func retry(_ peer: Int) {
        needsFlush = true
        progress[peer].retryAt = nil
        if progress[peer].state == .snapshot {
            progress[peer].isPieceAwaited = false
        } else {
            progress[peer].reprobe()
        }
    }

    /// Sets or clears the deadline for stepping down. A leader steps down once a majority of the voters has not been up
    /// for an election timeout. If they are up but slow to answer, it keeps leading, because their disks would be just
    /// as slow for the next leader.
    mutating func updateQuorumDeadline(now: UInt64) {
        var upVoters = isVoter ? 1 : 0
        for peer in progress where peer.isVoter && peer.isUp { upVoters += 1 }
        if upVoters >= membership.majority {
            quorumDeadline = nil
        } else if quorumDeadline == nil {
            quorumDeadline = now + settings.electionTimeout
        }
    }

    /// Stops leading without having heard of another leader, and tells all members: otherwise they would go on waiting
    /// for this leader.
    mutating func stepDown(now: UInt64, into output: inout RaftOutput) {
        // Keep a copy, because `becomeFollower` clears `progress`.
        let peers = progress
        abortTransfer(into: &output)
        // A leader whose removal is committed cannot stand for election. It retires instead, which means that it keeps
        // announcing that it stepped down.
        isRetiring = !mayCampaign
        becomeFollower(term: term, now: now, into: &output)
        for peer in peers where peer.isUp { sendStatus(to: peer.member, into: &output) }
        needsFlush = true
    }

    // MARK: Reads

    /// Requests a linearizable read, which sees everything that was committed before this call (Raft §8, thesis §6.4).
    /// The answer appears in `RaftOutput.reads` with the same `context`, once a majority has confirmed that this member
    /// still leads. All reads between two flushes share one round of messages.
    /// - Throws: `notLeader` if this member is not the leader; `overloaded` if too many reads wait.
    public mutating func read(_ context: UInt64) throws(RaftRefusal) {
        guard role == .leader else { throw .notLeader(leader: leader) }
        guard reads.count < settings.maxPendingReads else { throw .overloaded }
        // Only a round of appends that is sent after this call can confirm the read. Start a new round, unless one is
        // still waiting to be sent.
        if !isRoundUnsent {
            isRoundUnsent = true
            round += 1
        }
        // Before it has committed an entry of its term, a leader does not know what else is committed.
        let index = max(commitIndex, termStart)
        reads.append(PendingRead(context: context, index: index, round: round))
        needsFlush = true
    }

    /// Passes the confirmed reads to the owner in order, and stops at the first one that must still wait.
    private mutating func answerReads(into output: inout RaftOutput) {
        guard !reads.isEmpty else { return }
        var answeredCount = 0
        while answeredCount < reads.count, isConfirmed(reads[answeredCount]) {
            let read = reads[answeredCount]
            output.reads.append(RaftRead(group: id, context: read.context, index: read.index))
            answeredCount += 1
        }
        reads.removeFirst(answeredCount)
    }

    /// Whether a read may be answered: its index is committed, and a majority has confirmed in the read's round or a
    /// later one that this member still leads.
    private func isConfirmed(_ read: PendingRead) -> Bool {
        guard commitIndex >= read.index else { return false }
        var confirmations = isVoter ? 1 : 0
        for peer in progress where peer.isVoter && peer.knownRound >= read.round { confirmations += 1 }
        return confirmations >= membership.majority
    }

    /// The last step of a flush, which acts on the new commit index. A leader answers reads and completes removals. A
    /// follower notices when its leader has been removed. Any member reports its own removal to the owner.
    mutating func afterApplying(now: UInt64, into output: inout RaftOutput) {
        defer { reportOwnRemoval(into: &output) }
        if role == .leader {
            answerReads(into: &output)
            finishRemovals(now: now, into: &output)
        } else if let leader, isLeaderConfirmed {
            let isLeaderRemoved = !memberships.membership(at: commitIndex).isVoter(leader)
            guard isLeaderRemoved else { return }
            // A removed leader is about to step down, so stop relying on it and start the election timer.
            isLeaderConfirmed = false
            updateElectionTimer(now: now)
        }
    }
}

extension RaftGroup {
    /// Whether this leader knows that the member on a node has everything up to an index on its disk (Raft figure 2,
    /// `matchIndex`).
    public func hasReplicated(_ index: UInt64, to node: UInt32) -> Bool {
        role == .leader && progress.contains { $0.member.node == node && $0.match >= index }
    }
}

/// A read that waits until a majority has confirmed that this member still leads. `round` identifies the appends that
/// ask for that confirmation.
struct PendingRead: Sendable {
    let context: UInt64
    let index: UInt64
    let round: UInt64
}
