/// A write that has not been reported as persisted.
struct PendingWrite: Sendable {
    let ticket: UInt64
    /// The first log index of the write. The write replaces the stored log from that index on.
    let firstIndex: UInt64
    /// The last entry that this write makes durable. It is lowered if entries are truncated in the meantime.
    var lastIndex: UInt64
}

/// A granted vote or a request for votes, held back until the write that it relies on is durable.
struct HeldMessage: Sendable {
    enum Promise: Sendable {
        case vote(MemberID)
        case candidacy(isTransfer: Bool)
    }

    let promise: Promise
    /// The message is dropped if this term ends before the message is sent.
    let term: UInt64
    let ticket: UInt64
}

/// Writes of the log and the hard state, and what follows when they are durable.
extension RaftGroup {
    /// Records that the write with this ticket and all earlier writes are durable.
    ///
    /// If entries of those writes have since been truncated and replaced, the replacements do not count as durable.
    public mutating func persisted(_ ticket: UInt64, now: UInt64, into output: inout RaftOutput) {
        precondition(ticket <= lastTicket, "group \(id) has handed out no write \(ticket)")
        guard ticket > durableTicket else { return }
        needsFlush = true
        durableTicket = ticket
        let durableCount = pendingWrites.firstIndex { $0.ticket > ticket } ?? pendingWrites.count
        for write in pendingWrites[..<durableCount] { durableIndex = max(durableIndex, write.lastIndex) }
        pendingWrites.removeFirst(durableCount)
        sendHeldMessages(now: now, into: &output)
        if role == .leader { advanceCommit(now: now) }
        // If this follower has entries that it has not acknowledged yet, the next flush acknowledges those that are now
        // durable.
        if hasUnacknowledgedEntries { isReplyDue = true }
    }

    /// Adds a write to `output` with all changes to the log and the hard state since the last write. The write stays in
    /// `pendingWrites` until the owner passes its ticket to `persisted`.
    mutating func write(into output: inout RaftOutput) {
        guard hasUnwritten else { return }
        lastTicket += 1
        let entriesStart = output.entries.count
        if let firstUnwritten, firstUnwritten <= log.last.index {
            for index in firstUnwritten...log.last.index { output.entries.append(log[index]) }
        }
        let firstChangedIndex = firstUnwritten ?? log.last.index + 1
        // A write from index 1 replaces the whole stored log.
        let firstIndex = isLogResetUnwritten ? 1 : firstChangedIndex
        let hardState = isHardStateUnwritten ? hardStateToWrite : nil
        if isHardStateUnwritten { hardStateTicket = lastTicket }
        output.writes.append(
            RaftWrite(
                group: id, ticket: lastTicket, hardState: hardState, firstIndex: firstIndex,
                range: entriesStart..<output.entries.count))
        pendingWrites.append(
            PendingWrite(ticket: lastTicket, firstIndex: firstIndex, lastIndex: log.last.index))
        isHardStateUnwritten = false
        isLogResetUnwritten = false
        firstUnwritten = nil
    }

    private var hardStateToWrite: HardState {
        #if PLANTED_FAULTS
            if plantedFault == .forgetVote { return HardState(term: term, vote: nil) }
        #endif
        return HardState(term: term, vote: vote)
    }

    /// Whether the log or the hard state has changes that have not been passed to the owner for writing yet.
    private var hasUnwritten: Bool { isHardStateUnwritten || isLogResetUnwritten || firstUnwritten != nil }

    var isHardStateDurable: Bool { !isHardStateUnwritten && hardStateTicket <= durableTicket }

    /// Delays a vote or a vote request until all changes made so far to the log and the hard state are durable.
    mutating func hold(_ promise: HeldMessage.Promise) {
        // Unwritten changes will be part of the next write.
        let awaitedTicket = hasUnwritten ? lastTicket + 1 : lastTicket
        heldMessages.append(HeldMessage(promise: promise, term: term, ticket: awaitedTicket))
        needsFlush = true
    }

    /// Sends the held votes and vote requests whose writes are now durable, and drops those of earlier terms.
    mutating func sendHeldMessages(now: UInt64, into output: inout RaftOutput) {
        guard !heldMessages.isEmpty else { return }
        let duePromises = heldMessages.filter { $0.ticket <= durableTicket }
        heldMessages.removeAll { $0.ticket <= durableTicket || $0.term < term }
        for message in duePromises where message.term == term {
            switch message.promise {
            case .vote(let candidate):
                let grant = VoteReply(isPreVote: false, candidacy: term, isGranted: true)
                reply(grant, to: candidate, into: &output)
            case .candidacy(let isTransfer):
                if role == .candidate { requestVotes(isTransfer: isTransfer, now: now, into: &output) }
            }
        }
    }

    // MARK: The log

    /// Appends a new entry to the leader's log in the current term, and returns its position.
    mutating func append(_ kind: RaftEntry.Kind, _ payload: RaftPayload) -> LogPosition {
        let entry = RaftEntry(index: log.last.index + 1, term: term, kind: kind, payload: payload)
        append(entry)
        uncommittedBytes += entry.size
        return log.last
    }

    /// Adds an entry to the log in memory, to be written at the next flush. A membership takes effect at once.
    mutating func append(_ entry: RaftEntry) {
        log.append(entry)
        if firstUnwritten == nil { firstUnwritten = entry.index }
        if entry.kind == .membership, let membership = Membership(decoding: entry.payload.bytes) {
            memberships.append(membership, at: entry.index)
        }
        needsFlush = true
    }

    /// Drops the entry at `index` and all later ones. The pending writes are shortened too, so that their completion
    /// does not mark new entries at these indices as durable.
    mutating func truncate(from index: UInt64) {
        log.truncate(from: index)
        memberships.truncate(from: index)
        durableIndex = min(durableIndex, index - 1)
        verifiedIndex = min(verifiedIndex, index - 1)
        for position in pendingWrites.indices {
            pendingWrites[position].lastIndex = min(pendingWrites[position].lastIndex, index - 1)
        }
        firstUnwritten = min(firstUnwritten ?? index, index)
    }

    // MARK: Applying

    /// Pauses or resumes handing out committed entries to be applied. An owner that writes a snapshot in several steps
    /// needs this, because the state machine must not change meanwhile. Clients that wait for a commit are delayed for
    /// as long as the pause lasts.
    public mutating func setApplyingHeld(_ isHeld: Bool) {
        isApplyingHeld = isHeld
        if appliedIndex < commitIndex, !isHeld { needsFlush = true }
    }

    /// Passes committed entries to the owner to be applied, at most `RaftSettings.maxApplyEntries` in one call.
    mutating func apply(into output: inout RaftOutput) {
        guard appliedIndex < commitIndex, !isInstallingSnapshot, !isApplyingHeld else { return }
        let lastIndex = min(commitIndex, appliedIndex + UInt64(settings.maxApplyEntries))
        let entriesStart = output.entries.count
        for index in appliedIndex + 1...lastIndex {
            let entry = log[index]
            output.entries.append(entry)
            if entry.kind == .membership { noteCommitted(memberships.membership(at: index), into: &output) }
        }
        output.applies.append(RaftApply(group: id, range: entriesStart..<output.entries.count))
        appliedIndex = lastIndex
        if appliedIndex < commitIndex { needsFlush = true }
    }

    /// Notifies the owner of a committed membership, and records whether this member has now applied its own addition.
    private mutating func noteCommitted(_ membership: Membership, into output: inout RaftOutput) {
        output.notices.append(RaftNotice(group: id, kind: .membership(membership)))
        if membership.contains(member) { hasAppliedOwnAddition = true }
    }
}
