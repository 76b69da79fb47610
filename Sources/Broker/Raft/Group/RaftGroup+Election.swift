/// Elections (Raft §5.2, §5.4.1; pre-vote: thesis §9.6).
extension RaftGroup {
    enum Campaign {
        case preVote, vote
        /// The leader has asked this member to take over.
        case transfer
    }

    /// Starts one phase of an election. A pre-vote asks the voters without changing the term. The other kinds begin a
    /// new term, in which this member votes for itself.
    mutating func campaign(_ kind: Campaign, now: UInt64, into output: inout RaftOutput) {
        guard mayCampaign else { return announceRetirementOrStopTimer(now: now, into: &output) }
        // Peers ignore messages whose term has reached `RaftBounds.max`, so `term + 1` must stay below it.
        let isNextTermValid = term < RaftBounds.max - 1
        // Do not stand for election while a snapshot is being installed, because the log is about to be replaced and
        // does not show what this member has. The election timer is set again afterwards.
        guard !isInstallingSnapshot, isNextTermValid else {
            electionDeadline = nil
            return
        }
        scheduleNextAttempt(now: now)
        grantingVoters = []
        if kind == .preVote {
            // A member that stands for election no longer trusts the leader it knew.
            setLeader(nil, into: &output)
            role = .preCandidate
            sendVoteRequests(VoteRequest(isPreVote: true, isTransfer: false, last: log.last), into: &output)
            return countVote(of: member, now: now, into: &output)
        }
        beginTerm(term + 1, vote: member, into: &output)
        role = .candidate
        // Request votes only once the candidate's own vote and its log are durable. Otherwise it could crash, stand
        // again in the same term with a shorter log, and add up the votes from both attempts.
        hold(.candidacy(isTransfer: kind == .transfer))
    }

    /// Sets the election timer, and doubles the wait for the attempt after that.
    private mutating func scheduleNextAttempt(now: UInt64) {
        armElectionTimer(electionWait, now: now)
        electionWait = min(max(electionWait, 1) * 2, settings.maxElectionTimeout)
    }

    /// Handles an election timeout on a member that may not stand for election. Normally this only stops the timer.
    ///
    /// The exception is a removed leader that stepped down before a majority learned of its removal (`isRetiring`). The
    /// voters may still take it for their leader, so at each timeout it tells them again that it no longer leads.
    private mutating func announceRetirementOrStopTimer(now: UInt64, into output: inout RaftOutput) {
        guard isRetiring else {
            electionDeadline = nil
            return
        }
        scheduleNextAttempt(now: now)
        for peer in membership.voters { sendStatus(to: peer, into: &output) }
    }

    func sendVoteRequests(_ request: VoteRequest, into output: inout RaftOutput) {
        for voter in membership.voters where voter != member { send(.vote(request), to: voter, into: &output) }
    }

    /// Requests votes and counts the candidate's own vote. Called once the candidate's hard state and log are durable.
    mutating func requestVotes(isTransfer: Bool, now: UInt64, into output: inout RaftOutput) {
        sendVoteRequests(VoteRequest(isPreVote: false, isTransfer: isTransfer, last: log.last), into: &output)
        countVote(of: member, now: now, into: &output)
    }

    /// Answers a request for a vote in the current term (Raft §5.2). A refusal is sent at once, but a granted vote is
    /// sent only when it is durable.
    mutating func answerVote(
        _ request: VoteRequest, from candidate: MemberID, now: UInt64, into output: inout RaftOutput
    ) {
        let isVoteAvailable = vote == nil && leader == nil && role != .leader && role != .candidate
        let canVoteForCandidate = vote == candidate || isVoteAvailable
        let isGranted = canVoteForCandidate && isUpToDate(request.last)
        guard isGranted else {
            // If this member leads, a probe tells the candidate that the term already has a leader.
            if let peer = progressIndex(of: candidate) { scheduleProbe(of: peer, now: now) }
            let refusal = VoteReply(isPreVote: false, candidacy: term, isGranted: false)
            return reply(refusal, to: candidate, into: &output)
        }
        if vote == nil {
            vote = candidate
            isHardStateUnwritten = true
            if role == .preCandidate { role = .follower }
            // Give the candidate a full timeout to win.
            armElectionTimer(settings.electionTimeout, now: now)
            // The timer serves only to stand for election, or for a removed leader to announce that it stepped down.
            let needsTimer = mayCampaign || isRetiring
            if !needsTimer { electionDeadline = nil }
        }
        hold(.vote(candidate))
    }

    /// Answers a pre-vote request: whether this member would vote for the candidate. The answer is not binding, so
    /// several candidates may be told yes.
    mutating func answerPreVote(
        _ request: VoteRequest, from candidate: MemberID, term candidateTerm: UInt64, now: UInt64,
        into output: inout RaftOutput
    ) {
        // Adopt a higher term, because the candidate would reject entries that are sent in the current one. But a
        // candidate that is not a member must not depose a live leader in this way.
        if candidateTerm > term {
            let wouldOutsiderDeposeLeader = !membership.contains(candidate) && hasLiveLeader
            if !wouldOutsiderDeposeLeader { becomeFollower(term: candidateTerm, now: now, into: &output) }
        }
        // If the request comes from this member's own leader, that leader has stopped leading.
        if candidate == leader, candidateTerm >= term { loseLeader(now: now, into: &output) }
        let isGranted = candidateTerm >= term && !hasLiveLeader && isUpToDate(request.last)
        // If this member leads, a probe tells the candidate that there is a leader.
        if let peer = progressIndex(of: candidate) { scheduleProbe(of: peer, now: now) }
        let answer = VoteReply(isPreVote: true, candidacy: candidateTerm + 1, isGranted: isGranted)
        reply(answer, to: candidate, into: &output)
    }

    /// Counts a granted vote or pre-vote, unless it is a late answer to an earlier campaign.
    mutating func receive(
        _ reply: VoteReply, from voter: MemberID, now: UInt64, into output: inout RaftOutput
    ) {
        guard reply.isGranted else { return }
        let isForCurrentCampaign =
            if reply.isPreVote {
                role == .preCandidate && reply.candidacy == term + 1
            } else {
                role == .candidate && reply.candidacy == term
            }
        if isForCurrentCampaign { countVote(of: voter, now: now, into: &output) }
    }

    /// Records a vote. With a majority, a pre-candidate starts the real election and a candidate becomes the leader.
    private mutating func countVote(of voter: MemberID, now: UInt64, into output: inout RaftOutput) {
        if !grantingVoters.contains(voter) { grantingVoters.append(voter) }
        let votes = grantingVoters.count { membership.isVoter($0) }
        guard votes >= membership.majority else { return }
        if role == .preCandidate {
            campaign(.vote, now: now, into: &output)
        } else {
            becomeLeader(now: now, into: &output)
        }
    }

    /// Whether a log that ends at `last` is at least as up to date as this member's log (Raft §5.4.1).
    private func isUpToDate(_ last: LogPosition) -> Bool {
        (last.term, last.index) >= (log.last.term, log.last.index)
    }

    /// Takes over after a won election: resets the state that a leader keeps, and appends the term's first entry.
    private mutating func becomeLeader(now: UInt64, into output: inout RaftOutput) {
        role = .leader
        electionDeadline = nil
        grantingVoters = []
        incomingSnapshot = nil
        setLeader(member, into: &output)
        uncommittedBytes = 0
        round = 0
        isRoundUnsent = false
        resetProgress()
        // Entries of earlier terms commit only together with one of the leader's own term (Raft §5.4.2, §8).
        termStart = appendTermStart()
        updateQuorumDeadline(now: now)
    }

    /// Starts tracking every other member, on the assumption that its log is as long as this leader's.
    private mutating func resetProgress() {
        let next = log.last.index + 1
        let peers = (membership.voters + membership.learners).filter { $0 != member }
        progress = peers.sorted().map {
            Progress(
                member: $0, isVoter: membership.isVoter($0), isUp: upNodes.contains($0.node), next: next)
        }
    }

    /// Clears the state that only a leader keeps, and fails the pending reads. The caller changes the role.
    mutating func resign(into output: inout RaftOutput) {
        progress = []
        uncommittedBytes = 0
        quorumDeadline = nil
        commitUpdateDeadline = nil
        for read in reads { output.reads.append(RaftRead(group: id, context: read.context, index: nil)) }
        reads = []
    }
}

extension RaftGroup {
    /// Appends the empty entry with which a leader begins its term, and returns its index.
    private mutating func appendTermStart() -> UInt64 {
        #if PLANTED_FAULTS
            if plantedFault == .countOldTerms { return log.last.index }
        #endif
        return append(.termStart, RaftPayload()).index
    }
}
