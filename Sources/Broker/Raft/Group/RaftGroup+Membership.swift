/// Membership changes, which happen one at a time (thesis §4.1–4.3), and leadership transfer (thesis §3.10).
extension RaftGroup {
    /// Begins a membership change. The change takes effect at once, and a `RaftNotice` of the kind `membership` follows
    /// when it is committed.
    ///
    /// A new member starts empty, as `StoredState(snapshot: .beginning(.none))`. It is added as a learner and promoted
    /// once it has caught up, so that it never delays commits. A leader that removes itself keeps leading until the
    /// removal is committed, and then hands over to another voter.
    /// - Throws: `notLeader`, `transferring`, `changePending` or `learnerBehind` if the change is not possible here and
    ///   now; `meaningless` if it never is.
    public mutating func changeMembership(
        _ change: MembershipChange, now: UInt64
    ) throws(RaftRefusal) -> LogPosition {
        guard role == .leader else { throw .notLeader(leader: leader) }
        // A leader that has removed itself is about to hand over too.
        guard transfer == nil, membership.contains(member) else { throw .transferring }
        // Two uncommitted changes could create two majorities that do not overlap. Until this leader has committed an
        // entry of its own term, a change by an earlier leader may still be pending.
        let isLastChangeCommitted = memberships.latestIndex <= commitIndex
        let hasCommittedInOwnTerm = termStart <= commitIndex
        guard isLastChangeCommitted, hasCommittedInOwnTerm else { throw .changePending }
        guard let newMembership = membership.applying(change) else { throw .meaningless }
        if case .promote(let learner) = change {
            guard isReadyForPromotion(learner) else { throw .learnerBehind }
        }
        let position = append(.membership, RaftPayload(newMembership.encoded()))
        refreshProgress(now: now)
        return position
    }

    /// Whether a learner is up, is receiving entries normally, and is close enough to the end of the log to vote.
    private func isReadyForPromotion(_ learner: MemberID) -> Bool {
        guard let peer = progressIndex(of: learner), progress[peer].isUp, progress[peer].state == .replicate else {
            return false
        }
        return log.last.index - progress[peer].match <= settings.maxPromotionLag
    }

    /// Updates `progress` to match a changed membership. A removed member stays in `progress` for up to an election
    /// timeout, so that it can learn of its removal.
    private mutating func refreshProgress(now: UInt64) {
        let membership = membership
        for peer in progress.indices {
            progress[peer].isVoter = membership.isVoter(progress[peer].member)
            if membership.contains(progress[peer].member) {
                progress[peer].trackingDeadline = nil
            } else if progress[peer].trackingDeadline == nil {
                progress[peer].trackingDeadline = now + settings.electionTimeout
            }
        }
        for newcomer in membership.voters + membership.learners
        where newcomer != member && progressIndex(of: newcomer) == nil {
            progress.append(
                Progress(
                    member: newcomer, isVoter: membership.isVoter(newcomer), isUp: upNodes.contains(newcomer.node),
                    next: log.last.index + 1))
        }
        progress.sort { $0.member < $1.member }
        // The change may have altered which members make a majority.
        updateQuorumDeadline(now: now)
        advanceCommit(now: now)
    }

    /// Once the latest membership is committed, stops tracking each removed member that knows of its removal, is down,
    /// or has run out of time. If the leader itself was removed, it hands over to another voter.
    mutating func finishRemovals(now: UInt64, into output: inout RaftOutput) {
        guard memberships.latestIndex <= commitIndex else { return }
        let removalIndex = memberships.latestIndex
        progress.removeAll { peer in
            guard let trackingDeadline = peer.trackingDeadline else { return false }
            let knowsOfRemoval = peer.knownCommit >= removalIndex
            return !peer.isUp || knowsOfRemoval || trackingDeadline <= now
        }
        if !membership.contains(member) { handOver(afterRemovalAt: removalIndex, now: now, into: &output) }
    }

    /// Makes a removed leader step down, and asks the voter with the most entries to take over.
    private mutating func handOver(afterRemovalAt removalIndex: UInt64, now: UInt64, into output: inout RaftOutput) {
        // Keep leading until a majority knows that the removal is committed. That majority can then elect a new leader,
        // which informs the remaining members.
        let informedVoters = progress.count { $0.isVoter && $0.knownCommit >= removalIndex }
        guard informedVoters >= membership.majority else { return }
        let reachableVoters = progress.filter { $0.isVoter && $0.isUp }
        let successor = reachableVoters.max { $0.match < $1.match }
        if let successor { send(.timeoutNow, to: successor.member, into: &output) }
        // If a transfer to the successor was pending anyway, clear it, so that `stepDown` does not report it as
        // aborted.
        if successor?.member == transfer?.target { transfer = nil }
        stepDown(now: now, into: &output)
        // `stepDown` has set `isRetiring`, to keep announcing that this member no longer leads. That is not needed
        // here, because a majority already knows of the removal.
        isRetiring = false
        updateElectionTimer(now: now)
    }

    /// Tells the owner once, with a `removed` notice, that this member has applied its own removal. The notice waits
    /// while the member still leads or must announce that it has stepped down, because the others need it until then.
    mutating func reportOwnRemoval(into output: inout RaftOutput) {
        let isRemoved = hasAppliedOwnAddition && !memberships.membership(at: appliedIndex).contains(member)
        guard isRemoved, role != .leader, !isRetiring else { return }
        // This makes `isRemoved` false from now on, so that the notice is not repeated.
        hasAppliedOwnAddition = false
        output.notices.append(RaftNotice(group: id, kind: .removed))
    }

    /// Drops all entries of the log. Only for a removed member, which must not be used afterwards.
    public mutating func forgetLog() { log.drop(through: log.last.index) }

    // MARK: Leadership transfer

    /// Transfers leadership to a voter. The voter is brought up to date and asked to stand for election at once, while
    /// no new proposals are taken. A `RaftNotice` of the kind `transferAborted` follows if the voter has not taken over
    /// within an election timeout, if this member steps down first, or if another member takes over.
    /// - Throws: `notLeader` if this member is not the leader, `transferring` during another transfer, or `meaningless`
    ///   for a member that cannot take over.
    public mutating func transferLeadership(to target: MemberID, now: UInt64) throws(RaftRefusal) {
        guard role == .leader else { throw .notLeader(leader: leader) }
        guard transfer == nil else { throw .transferring }
        guard target != member, membership.isVoter(target) else { throw .meaningless }
        transfer = Transfer(target: target, deadline: now + settings.electionTimeout)
        needsFlush = true
    }

    /// Gives up the leadership transfer, if there is one, and notifies the owner.
    mutating func abortTransfer(into output: inout RaftOutput) {
        guard let target = transfer?.target else { return }
        transfer = nil
        output.notices.append(RaftNotice(group: id, kind: .transferAborted(target)))
    }

    /// During a leadership transfer, asks the target to stand for election as soon as it has the whole log. The request
    /// is sent only once.
    mutating func sendTimeoutNow(now: UInt64, into output: inout RaftOutput) {
        guard let transfer, !transfer.isSent, let peer = progressIndex(of: transfer.target) else { return }
        let hasWholeLog = progress[peer].match == log.last.index
        guard progress[peer].isUp, hasWholeLog else { return }
        self.transfer?.isSent = true
        send(.timeoutNow, to: transfer.target, into: &output)
    }

    /// Handles `timeoutNow`, with which the leader asks this member to stand for election as its successor.
    mutating func takeOver(from sender: MemberID, now: UInt64, into output: inout RaftOutput) {
        let mayBeFromLeader = leader == nil || leader == sender
        guard role == .follower, mayBeFromLeader, isVoter else { return }
        campaign(.transfer, now: now, into: &output)
    }
}

/// A leadership transfer in progress.
struct Transfer: Sendable {
    let target: MemberID
    /// When the transfer is aborted if the target has not taken over.
    let deadline: UInt64
    /// Whether `timeoutNow` has been sent to the target.
    var isSent = false
}
