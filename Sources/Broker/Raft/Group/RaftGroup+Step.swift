internal import WarrenBasics

/// The entry points for messages from peers and for timers.
extension RaftGroup {
    /// Handles a message from a peer. Ignores a message that is for another member, or that no correct member could
    /// have sent.
    public mutating func step(_ message: RaftMessage, now: UInt64, into output: inout RaftOutput) {
        guard message.group == id, message.to == member, message.from != member, message.isPlausible else { return }
        // A pre-vote has its own rules for terms, so it is answered before the terms are compared.
        if case .vote(let request) = message.body, request.isPreVote {
            needsFlush = true
            return answerPreVote(request, from: message.from, term: message.term, now: now, into: &output)
        }
        if message.term > term {
            let isTermAccepted = enterTerm(of: message, now: now, into: &output)
            guard isTermAccepted else { return }
        }
        needsFlush = true
        if message.term < term { return answerStale(message, now: now, into: &output) }
        switch message.body {
        case .append(let append): receive(append, from: message.from, now: now, into: &output)
        case .appendReply(let reply): receive(reply, from: message.from, now: now)
        case .appendRefusal(let refusal): receive(refusal, from: message.from, now: now)
        case .vote(let request): answerVote(request, from: message.from, now: now, into: &output)
        case .voteReply(let reply): receive(reply, from: message.from, now: now, into: &output)
        case .timeoutNow: takeOver(from: message.from, now: now, into: &output)
        case .status(let status): receive(status, from: message.from, now: now, into: &output)
        case .snapshotChunk(let chunk): receive(chunk, from: message.from, now: now, into: &output)
        case .snapshotReply(let reply): receive(reply, from: message.from, now: now)
        }
    }

    /// Handles the deadlines that have passed. Calling it too often is harmless.
    public mutating func tick(now: UInt64, into output: inout RaftOutput) {
        if role == .leader { return tickAsLeader(now: now, into: &output) }
        guard let deadline = electionDeadline, deadline <= now else { return }
        needsFlush = true
        campaign(.preVote, now: now, into: &output)
    }

    /// Stands for election at once, if this member may. Use it at an operator's request, or in a new group. The member
    /// retries after `RaftSettings.failoverDelay`, because the other members may not know of the group yet.
    public mutating func campaign(now: UInt64, into output: inout RaftOutput) {
        guard role != .leader else { return }
        needsFlush = true
        electionWait = settings.failoverDelay
        campaign(.preVote, now: now, into: &output)
    }

    /// Enters the higher term of a message (Raft §5.1). Returns false if the message must be ignored instead.
    private mutating func enterTerm(of message: RaftMessage, now: UInt64, into output: inout RaftOutput) -> Bool {
        switch message.body {
        case .append, .snapshotChunk, .timeoutNow:
            // Only a leader sends these messages.
            becomeFollower(term: message.term, now: now, into: &output)
        case .vote(let request):
            // Ignore the request while the leader is alive, so that a removed member cannot depose it (thesis §4.2.3).
            // The exceptions are a leader that hands over to the candidate, and one that is the candidate itself.
            let isWantedByLeader = request.isTransfer || message.from == leader
            if hasLiveLeader, !isWantedByLeader { return false }
            becomeFollower(term: message.term, now: now, into: &output)
        case .appendReply, .appendRefusal, .voteReply, .status, .snapshotReply:
            // A sender that is not a member, such as a removed one, must not disrupt the group with its term.
            guard membership.contains(message.from) else { return false }
            becomeFollower(term: message.term, now: now, into: &output)
        }
        return true
    }

    /// Answers a message from an earlier term with the current term, so that a deposed leader or an outdated candidate
    /// steps down. Replies from an earlier term are ignored.
    private mutating func answerStale(_ message: RaftMessage, now: UInt64, into output: inout RaftOutput) {
        switch message.body {
        case .append, .snapshotChunk, .status, .timeoutNow:
            // Any answer tells the sender the current term. A leader, which alone tracks `progress`, answers with a
            // probe that also lets the sender catch up. It cannot probe a peer that it considers down, so it then
            // answers with its status, as other members do.
            if let peer = progressIndex(of: message.from), progress[peer].isUp {
                return scheduleProbe(of: peer, now: now)
            }
            sendStatus(to: message.from, into: &output)
        case .vote:
            if let peer = progressIndex(of: message.from) { scheduleProbe(of: peer, now: now) }
            let refusal = VoteReply(isPreVote: false, candidacy: message.term, isGranted: false)
            reply(refusal, to: message.from, into: &output)
        case .appendReply, .appendRefusal, .voteReply, .snapshotReply: break
        }
    }

    /// Becomes a follower in the current term or a higher one. Ends any leadership or candidacy of this member, and
    /// restarts the election timer if one is needed.
    mutating func becomeFollower(term newTerm: UInt64, now: UInt64, into output: inout RaftOutput) {
        if newTerm > term { beginTerm(newTerm, vote: nil, into: &output) }
        if role == .leader { resign(into: &output) }
        if leader == member { setLeader(nil, into: &output) }
        role = .follower
        grantingVoters = []
        electionDeadline = nil
        updateElectionTimer(now: now)
    }

    /// Enters a new term, and resets the state that this member kept as a follower of the previous leader.
    mutating func beginTerm(_ newTerm: UInt64, vote newVote: MemberID?, into output: inout RaftOutput) {
        term = newTerm
        vote = newVote
        isHardStateUnwritten = true
        isRetiring = false
        // Only the committed entries are sure to match the log of the next leader.
        verifiedIndex = commitIndex
        leaderRound = 0
        isReplyDue = false
        hasUnacknowledgedEntries = false
        setLeader(nil, into: &output)
    }

    /// Called for each append or snapshot piece from this term's leader. Makes this member its follower and resets the
    /// election backoff. The election timer stays off while the leader's node is up.
    mutating func follow(_ newLeader: MemberID, now: UInt64, into output: inout RaftOutput) {
        if role != .follower { becomeFollower(term: term, now: now, into: &output) }
        setLeader(newLeader, into: &output)
        isLeaderConfirmed = upNodes.contains(newLeader.node)
        electionWait = settings.electionTimeout
        // Now that another member leads, a removed leader need not keep announcing that it has stepped down.
        isRetiring = false
        // If the leader's node is considered down, its message only postpones the election. Clear the deadline, so that
        // `updateElectionTimer` sets a new one.
        if !isLeaderConfirmed { electionDeadline = nil }
        updateElectionTimer(now: now)
    }

    /// Forgets a leader that has stopped leading, and starts the election timer.
    mutating func loseLeader(now: UInt64, into output: inout RaftOutput) {
        setLeader(nil, into: &output)
        updateElectionTimer(now: now)
    }

    /// Records who leads (nil if unknown), and notifies the owner if that has changed. The leader does not count as
    /// alive until `follow` has handled a message from it.
    mutating func setLeader(_ newLeader: MemberID?, into output: inout RaftOutput) {
        isLeaderConfirmed = false
        guard newLeader != leader else { return }
        leader = newLeader
        // A transfer stays pending after this member has stepped down, because only the next leader shows whether it
        // succeeded.
        if let newLeader {
            if newLeader == transfer?.target { transfer = nil } else { abortTransfer(into: &output) }
        }
        output.notices.append(RaftNotice(group: id, kind: .leader(newLeader, term: term)))
    }

    /// Whether this member leads, or hears from one that does.
    var hasLiveLeader: Bool {
        if role == .leader { return true }
        return leader != nil && isLeaderConfirmed
    }

    /// Whether this member may stand for election. A voter may, and so may a removed voter whose removal is not
    /// committed yet: it may be the only member whose log is recent enough to win (thesis §4.2.2).
    var mayCampaign: Bool {
        if isVoter { return true }
        // While a change is uncommitted, the committed membership is the one before it, because changes happen one at a
        // time. It is not looked up by `commitIndex`, which is too low after a restart.
        let isChangeUncommitted = memberships.latestIndex > commitIndex
        return isChangeUncommitted && memberships.membership(at: memberships.latestIndex - 1).isVoter(member)
    }

    private var needsElectionTimer: Bool {
        if hasLiveLeader { return false }
        return mayCampaign || isRetiring
    }

    /// Sets the election timer if this member may stand for election and has no live leader; otherwise clears it.
    mutating func updateElectionTimer(now: UInt64) {
        if !needsElectionTimer {
            electionDeadline = nil
        } else if electionDeadline == nil {
            armElectionTimer(settings.electionTimeout, now: now)
        }
    }

    /// Sets the election timer to between once and twice the delay, at random (Raft §5.2).
    mutating func armElectionTimer(_ delay: UInt64, now: UInt64) {
        let jitter = random.next() % max(delay, 1)
        electionDeadline = now + delay + jitter
    }

    func send(_ body: RaftMessage.Body, to peer: MemberID, into output: inout RaftOutput) {
        output.messages.append(RaftMessage(group: id, from: member, to: peer, term: term, body: body))
    }

    func reply(_ reply: VoteReply, to peer: MemberID, into output: inout RaftOutput) {
        send(.voteReply(reply), to: peer, into: &output)
    }
}
