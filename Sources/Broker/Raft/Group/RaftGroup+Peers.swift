/// Reactions to nodes that a `PeerMonitor` reports as up or down.
extension RaftGroup {
    /// Tells the group that a node is up. If the node has restarted or its link was replaced, `peerDown` is called
    /// first.
    ///
    /// A follower sends its status to each voter on that node; the owner may put the messages of many groups into one
    /// frame. A leader instead probes the members on that node to learn which entries they have.
    public mutating func peerUp(_ node: UInt32, now: UInt64, into output: inout RaftOutput) {
        guard node != member.node, !upNodes.contains(node) else { return }
        upNodes.append(node)
        upNodes.sort()
        if role == .leader {
            for peer in progress.indices where progress[peer].member.node == node {
                progress[peer].isUp = true
                progress[peer].retryAt = nil
                progress[peer].reprobe()
                needsFlush = true
            }
            return updateQuorumDeadline(now: now)
        }
        for peer in membership.voters where peer.node == node { sendStatus(to: peer, into: &output) }
        // Earlier elections may have failed only for lack of the returning node's vote, so reset the backoff.
        let hasBackedOff = electionWait > settings.electionTimeout
        guard !hasLiveLeader, hasBackedOff else { return }
        electionWait = settings.electionTimeout
        electionDeadline = nil
        updateElectionTimer(now: now)
    }

    /// Tells the group that a node is down, or that messages sent to that node may have been lost.
    ///
    /// A leader stops sending to the members on that node, and checks whether a majority is still up. A follower whose
    /// leader is on that node schedules an early election.
    public mutating func peerDown(_ node: UInt32, now: UInt64, into output: inout RaftOutput) {
        upNodes.removeAll { $0 == node }
        if role == .leader {
            for peer in progress.indices where progress[peer].member.node == node {
                progress[peer].isUp = false
                progress[peer].reprobe()
                needsFlush = true
            }
            updateQuorumDeadline(now: now)
        } else if let leader, leader.node == node {
            isLeaderConfirmed = false
            guard mayCampaign else { return }
            // Wait just long enough that the followers do not all stand for election at once.
            electionWait = settings.failoverDelay
            armElectionTimer(electionWait, now: now)
        }
    }

    /// Tells a peer this member's term, last entry and commit index, and its leader if that leader is known to be
    /// alive.
    func sendStatus(to peer: MemberID, into output: inout RaftOutput) {
        let liveLeader = hasLiveLeader ? leader : nil
        send(.status(GroupStatus(leader: liveLeader, last: log.last, commit: commitIndex)), to: peer, into: &output)
    }

    /// Handles the status of a peer in the same term. A leader probes the peer if the peer is behind, does not know who
    /// leads, or still owes a reply. A follower only checks whether its leader has stepped down.
    mutating func receive(_ status: GroupStatus, from sender: MemberID, now: UInt64, into output: inout RaftOutput) {
        if role == .leader {
            guard let peer = progressIndex(of: sender) else { return }
            let isPeerCurrent = status.leader == member && status.last == log.last && status.commit >= commitIndex
            if isPeerCurrent, expectsNoReply(from: progress[peer]) { return }
            scheduleProbe(of: peer, now: now)
        } else if sender == leader, status.leader != sender {
            // The leader's own status says that it no longer leads.
            loseLeader(now: now, into: &output)
        }
    }
}
