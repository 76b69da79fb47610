/// What a leader knows about one other member (the `nextIndex` and `matchIndex` of Raft figure 2, and flow control).
struct Progress: Sendable {
    /// How entries are sent.
    enum State: Sendable {
        /// The leader does not know yet where the logs agree: it sends one append at a time.
        case probe
        /// Appends follow each other without waiting for replies (thesis §10.2.1).
        case replicate
        /// The entries that the member needs are no longer in the log, so the leader sends a snapshot (Raft §7).
        case snapshot
    }

    let member: MemberID
    var isVoter: Bool
    /// For a removed member, the time at which the leader stops tracking it, unless the member learns of its removal
    /// sooner. Nil for other members.
    var leavesAt: UInt64?
    var isUp: Bool
    var state = State.probe
    /// The highest index that is known to be durable at the member.
    var match: UInt64 = 0
    /// The member's `match` and the time at which it last changed, used to detect a member that has stopped catching
    /// up. Set only while the group's owner waits to drop entries that the member needs.
    var standstill: (match: UInt64, since: UInt64)?
    /// The next index to send.
    var next: UInt64
    /// The commit index that the member knows, and the one last sent to it.
    var knownCommit: UInt64 = 0
    var sentCommit: UInt64 = 0
    /// Before a leader answers reads, it checks that it still leads with a numbered round of appends. These are the
    /// latest round that the member has answered, and the latest round sent to it.
    var knownRound: UInt64 = 0
    var sentRound: UInt64 = 0
    /// Whether the next probe has no entries, because it only asks what the member has.
    var isBareProbe = false
    /// Whether a probe is awaiting its reply. No further entries are sent until then.
    var isPaused = false
    var inflight = InflightWindow()
    /// When to retry the unanswered message; nil while no answer is awaited.
    var retryAt: UInt64?
    /// The snapshot that is being sent, and the offset of its next piece. The transfer continues even if a newer
    /// snapshot is taken.
    var snapshot: SnapshotMark?
    var snapshotOffset: UInt64 = 0
    /// The end of the snapshot's bytes that have been sent.
    var snapshotEnd: UInt64 = 0
    /// Whether the snapshot's next piece has been requested from the group's owner, or is on its way to the member.
    var isPieceAwaited = false

    init(member: MemberID, isVoter: Bool, isUp: Bool, next: UInt64) {
        self.member = member
        self.isVoter = isVoter
        self.isUp = isUp
        self.next = next
    }

    /// Switches to probing, to find the last index at which the member's log matches the leader's.
    mutating func probe(from next: UInt64, isBare: Bool) {
        state = .probe
        self.next = next
        isBareProbe = isBare
        isPaused = false
        snapshot = nil
        isPieceAwaited = false
        inflight.removeAll()
    }

    /// Restarts probing after the last index known to be durable at the member, or from `next` if no such index is
    /// known.
    mutating func reprobe() {
        knownCommit = 0
        sentCommit = 0
        sentRound = 0
        probe(from: match > 0 ? match + 1 : next, isBare: true)
    }

    mutating func replicate(from next: UInt64) {
        state = .replicate
        snapshot = nil
        self.next = next
        isPaused = false
        isBareProbe = false
    }

    /// Sends a snapshot from its beginning.
    mutating func sendSnapshot(_ mark: SnapshotMark) {
        state = .snapshot
        snapshot = mark
        snapshotOffset = 0
        snapshotEnd = 0
        isPieceAwaited = false
        inflight.removeAll()
    }

    /// Starts the retry timer for a message that needs an answer, unless the timer is already running.
    mutating func expectAnswer(now: UInt64, within interval: UInt64) {
        if retryAt == nil { retryAt = now + interval }
    }
}

/// Appends on their way to a follower, oldest first.
struct InflightWindow: Sendable {
    private struct Item: Sendable {
        let lastIndex: UInt64
        let bytes: Int
    }

    private var items: [Item] = []
    private(set) var bytes = 0

    var count: Int { items.count }

    mutating func add(lastIndex: UInt64, bytes: Int) {
        items.append(Item(lastIndex: lastIndex, bytes: bytes))
        self.bytes += bytes
    }

    /// Forgets the appends that have been acknowledged.
    mutating func free(through index: UInt64) {
        guard let oldest = items.first, oldest.lastIndex <= index else { return }
        let acknowledgedCount = items.firstIndex { $0.lastIndex > index } ?? items.count
        for item in items[..<acknowledgedCount] { bytes -= item.bytes }
        items.removeFirst(acknowledgedCount)
    }

    mutating func removeAll() {
        items.removeAll(keepingCapacity: true)
        bytes = 0
    }
}
