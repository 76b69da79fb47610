extension RaftMessage {
    /// Whether a correct member could have sent the message. Implausible messages are ignored, so that a peer's numbers
    /// cannot cause an overflow and no malformed entry gets into the log.
    var isPlausible: Bool {
        if term == 0, !mayHaveTermZero { return false }
        guard term < RaftBounds.max else { return false }
        switch body {
        case .append(let append): return isPlausible(append)
        case .appendReply(let reply):
            return reply.match <= reply.received && reply.received < RaftBounds.max && reply.commit < RaftBounds.max
        case .appendRefusal(let refusal):
            return refusal.previousIndex < RaftBounds.max && refusal.hint.index <= refusal.previousIndex
        case .vote(let request):
            let hasConflictingFlags = request.isPreVote && request.isTransfer
            return isPlausible(request.last) && !hasConflictingFlags
        case .voteReply(let reply): return reply.candidacy < RaftBounds.max
        case .timeoutNow: return true
        case .status(let status): return isPlausible(status.last) && status.commit < RaftBounds.max
        case .snapshotChunk(let chunk):
            let coversAnEntry = chunk.mark.position.index > 0 && chunk.mark.position.term > 0
            guard coversAnEntry, isPlausible(chunk.mark.position) else { return false }
            return !chunk.mark.membership.voters.isEmpty && chunk.offset < RaftBounds.max
        case .snapshotReply(let reply): return reply.index < RaftBounds.max && reply.nextOffset < RaftBounds.max
        }
    }

    /// Whether a member can send this kind of message before the first election, while its term is still 0.
    private var mayHaveTermZero: Bool {
        switch body {
        case .status, .voteReply: true
        case .vote(let request): request.isPreVote
        default: false
        }
    }

    /// Whether a position can be in the sender's log, whose terms never exceed the term of the message.
    private func isPlausible(_ position: LogPosition) -> Bool {
        // The position before the first entry has index 0 and term 0. In any other position, neither is 0.
        let areZerosConsistent = (position.index == 0) == (position.term == 0)
        return position.index < RaftBounds.max && position.term <= term && areZerosConsistent
    }

    /// Whether the entries can be part of the sender's log: their indices are consecutive, their terms never decrease
    /// or exceed the term of the message, and each membership can be decoded and has a voter.
    private func isPlausible(_ append: Append) -> Bool {
        guard isPlausible(append.previous), append.commit < RaftBounds.max else { return false }
        var previous = append.previous
        for entry in append.entries {
            let followsPrevious = entry.index == previous.index + 1 && entry.term >= previous.term
            guard followsPrevious, entry.term > 0, entry.term <= term else { return false }
            if entry.kind == .membership {
                guard let membership = Membership(decoding: entry.payload.bytes), !membership.voters.isEmpty else {
                    return false
                }
            }
            previous = LogPosition(index: entry.index, term: entry.term)
        }
        return previous.index < RaftBounds.max
    }
}
