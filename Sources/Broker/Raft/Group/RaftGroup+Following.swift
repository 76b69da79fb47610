/// How a follower handles its leader's appends (Raft §5.3).
extension RaftGroup {
    /// Handles an append from this term's leader (Raft §5.3). If the log has the entry that precedes the new ones, they
    /// are added and the reply follows in `flush`. Otherwise the append is refused at once.
    mutating func receive(_ append: Append, from sender: MemberID, now: UInt64, into output: inout RaftOutput) {
        // A term has only one leader.
        guard role != .leader, leader == nil || leader == sender else { return }
        follow(sender, now: now, into: &output)
        leaderRound = max(leaderRound, append.round)
        // The log takes no entries while a snapshot is about to replace it. An empty append is still answered, so that
        // the leader knows that this member is alive.
        if isInstallingSnapshot {
            if append.entries.isEmpty { isReplyDue = true }
            return
        }
        // Committed entries are known to match, because they are in the log of every later leader (Raft §5.4.3).
        verifiedIndex = max(verifiedIndex, commitIndex)
        // An entry that is only in the snapshot is committed, so it is known to match too.
        let isPreviousInSnapshot = append.previous.index < log.base.index
        if !isPreviousInSnapshot, !log.contains(append.previous) {
            // A correct leader never contradicts committed entries.
            guard append.previous.index > commitIndex else { return }
            return refuse(append, to: sender, into: &output)
        }
        guard mergeIntoLog(append.entries) else { return }
        advance(afterAccepting: append)
    }

    /// Called after an append was accepted. Records how far the log is now known to match the leader's
    /// (`verifiedIndex`), advances the commit index, and schedules the reply.
    private mutating func advance(afterAccepting append: Append) {
        let lastSentIndex = append.previous.index + UInt64(append.entries.count)
        #if PLANTED_FAULTS
            if plantedFault == .truncateCommitted, lastSentIndex < log.last.index {
                truncate(from: max(lastSentIndex, log.base.index) + 1)
                commitIndex = max(appliedIndex, min(commitIndex, log.last.index))
            }
        #endif
        verifiedIndex = max(verifiedIndex, min(lastSentIndex, log.last.index))
        // Entries after the verified index may be left over from another leader, so they must not be committed.
        commitIndex = max(commitIndex, min(append.commit, verifiedIndex))
        // Reply at the next flush if the append needs no write, and again when further entries become durable.
        let needsNoWrite = append.entries.isEmpty || lastSentIndex <= durableIndex
        if needsNoWrite { isReplyDue = true }
        if durableIndex < verifiedIndex { hasUnacknowledgedEntries = true }
    }

    /// Appends the entries that the log lacks, after removing any existing entries that conflict with them. Returns
    /// false if committed entries would have to be removed, which no correct leader asks for.
    private mutating func mergeIntoLog(_ entries: [RaftEntry]) -> Bool {
        // The entry at the log's base is committed, so the leader's copy must have the same term.
        if let entryAtBase = entries.first(where: { $0.index == log.base.index }), entryAtBase.term != log.base.term {
            return false
        }
        let firstMissing = entries.firstIndex { $0.index > log.base.index && term(at: $0.index) != $0.term }
        guard let firstMissing else { return true }  // The log already has all the entries.
        let index = entries[firstMissing].index
        let conflictsWithLog = index <= log.last.index
        if conflictsWithLog {
            if index <= commitIndex { return false }
            truncate(from: index)
        }
        for entry in entries[firstMissing...] { append(entry) }
        return true
    }

    /// Rejects an append, with a hint at where the two logs may match. A rejection promises nothing, so it need not
    /// wait for the disk.
    private func refuse(_ append: Append, to sender: MemberID, into output: inout RaftOutput) {
        // `append.previous` does not match, and none of the leader's entries before it has a later term.
        let hint = log.lastPosition(through: append.previous.index - 1, termAtMost: append.previous.term)
        let refusal = AppendRefusal(previousIndex: append.previous.index, hint: hint, round: leaderRound)
        send(.appendRefusal(refusal), to: sender, into: &output)
    }

    /// Tells the leader how much of the log is durable. The reply waits until the current term is durable too, because
    /// replying in a term is a promise never to return to an earlier term.
    mutating func replyToLeader(into output: inout RaftOutput) {
        guard isReplyDue, isHardStateDurable, role == .follower, let leader else { return }
        isReplyDue = false
        hasUnacknowledgedEntries = durableIndex < verifiedIndex
        let reply = AppendReply(
            match: min(durableIndex, verifiedIndex), received: verifiedIndex, commit: commitIndex, round: leaderRound)
        send(.appendReply(reply), to: leader, into: &output)
    }
}
