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
    /// Set only for a removed member. The leader keeps sending to it until this time at the latest, so that it can
    /// learn of its removal.
    var trackingDeadline: UInt64?
    var isUp: Bool
    var state = State.probe
    /// The highest index that is known to be durable at the member.
    var match: UInt64 = 0
    /// The last observed value of `match`, and since when it has had that value. `isFollowerCatchingUp` uses this to
    /// detect a member that is stuck. Nil unless the member needs entries that are about to be dropped.
    var standstill: (match: UInt64, since: UInt64)?
    /// The next index to send.
    var next: UInt64
    /// The highest commit index that the member has reported. `reprobe` resets it, because a restarted member forgets
    /// its commit index.
    var knownCommit: UInt64 = 0
    /// The commit index that was last sent to the member.
    var sentCommit: UInt64 = 0
    /// The latest round that the member has answered. In each round the leader checks that it still leads, before it
    /// answers reads.
    var knownRound: UInt64 = 0
    /// The latest round that was sent to the member.
    var sentRound: UInt64 = 0
    /// Whether the next probe has no entries, because it only asks what the member has.
    var isEmptyProbe = false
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
    /// pieces in flight are forgotten.
    mutating func probe(from next: UInt64, withoutEntries: Bool) {
        state = .probe
        self.next = next
        isEmptyProbe = withoutEntries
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
        probe(from: isMatchKnown ? match + 1 : next, withoutEntries: true)
    }

    /// Switches to sending appends without waiting for replies, once the logs are known to match up to `next - 1`.
    mutating func replicate(from next: UInt64) {
        state = .replicate
        snapshot = nil
        self.next = next
        isPaused = false
        isEmptyProbe = false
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
