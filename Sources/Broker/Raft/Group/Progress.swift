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
    /// The highest commit index that the member has reported since the last `reprobe`.
    var knownCommit: UInt64 = 0
    /// The commit index that was last sent to the member.
    var sentCommit: UInt64 = 0
    /// The latest leadership check (`RaftGroup.round`) that the member has answered.
    var knownRound: UInt64 = 0
    /// The latest leadership check that was sent to the member.
    var sentRound: UInt64 = 0
    /// Whether the next probe has no entries, because it only asks what the member has.
    var isBareProbe = false
    /// Whether a probe is awaiting its reply. No further entries are sent until then.
    var isPaused = false
    var inflight = InflightWindow()
    /// When to retry the unanswered message; nil while no answer is awaited.
    var retryAt: UInt64?
    /// The snapshot that is being sent. The transfer continues even if a newer snapshot is taken.
    var snapshot: SnapshotMark?
    /// The offset of the snapshot's piece that the member needs next, in bytes.
    var snapshotOffset: UInt64 = 0
    /// The offset just after the last byte of the snapshot that has been sent. A reply cannot acknowledge more.
    var snapshotEnd: UInt64 = 0
    /// Whether the snapshot's next piece has been requested from the group's owner, or is on its way to the member.
    var isPieceAwaited = false

    init(member: MemberID, isVoter: Bool, isUp: Bool, next: UInt64) {
        self.member = member
        self.isVoter = isVoter
        self.isUp = isUp
        self.next = next
    }

    /// Switches to probing, to find the last index at which the member's log matches the leader's. Appends and snapshot
    /// pieces in flight are forgotten. If `isBare`, the probe carries no entries.
    mutating func probe(from next: UInt64, isBare: Bool) {
        state = .probe
        self.next = next
        isBareProbe = isBare
        isPaused = false
        snapshot = nil
        isPieceAwaited = false
        inflight.removeAll()
    }

    /// Starts again with an empty probe, because messages to the member may have been lost or the member may have
    /// restarted. The commit index and the leadership check will be sent again too.
    mutating func reprobe() {
        knownCommit = 0
        sentCommit = 0
        sentRound = 0
        let isMatchKnown = match > 0
        probe(from: isMatchKnown ? match + 1 : next, isBare: true)
    }

    /// Switches to sending appends without waiting for replies, once the logs are known to match up to `next - 1`.
    mutating func replicate(from next: UInt64) {
        state = .replicate
        snapshot = nil
        self.next = next
        isPaused = false
        isBareProbe = false
    }

    /// Switches to sending this snapshot from its beginning. The next flush asks the owner for the first piece.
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

    /// Forgets the appends whose entries have all been acknowledged, which are those that end at or before `index`.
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
