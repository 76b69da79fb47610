/// The work that groups give to their owner. During a tick, all groups add their work to the same output. The owner
/// then does that work, and empties the output for the next tick.
///
/// Each item names its group. All entries share one array, so that nothing is allocated per item. The owner starts the
/// writes, sends the messages, applies the entries, and then answers the reads. It need not wait for the writes before
/// it sends: a message that depends on a write, such as a vote, is added to an output only after that write has been
/// reported as persisted.
public struct RaftOutput: Sendable {
    /// The writes to persist, in this order.
    public var writes: [RaftWrite] = []
    /// The messages to send. They may be lost, reordered and duplicated on the way.
    public var messages: [RaftMessage] = []
    /// The committed entries to apply to the groups' state machines, in this order.
    public var applies: [RaftApply] = []
    /// Reads that may be answered now, and reads that have failed.
    public var reads: [RaftRead] = []
    /// Pieces of snapshots that a leader needs; answered by `RaftGroup.supplySnapshot`.
    public var snapshotReads: [SnapshotRead] = []
    /// Snapshot pieces received from a leader. Once the last piece is durable, call `RaftGroup.snapshotInstalled`.
    public var snapshotPieces: [SnapshotPiece] = []
    /// Changes of leader or membership, and other events that the owner may act on.
    public var notices: [RaftNotice] = []
    /// The entries of all `writes` and `applies`, each of which has a range in this array.
    var entries: [RaftEntry] = []

    /// Create one output and reuse it, so that its arrays are allocated only once.
    public init() {}

    /// The entries to be persisted.
    public func entries(of write: RaftWrite) -> ArraySlice<RaftEntry> { entries[write.range] }

    /// The entries to be applied. Entries that are not commands are included, so that no index is missing.
    public func entries(of apply: RaftApply) -> ArraySlice<RaftEntry> { entries[apply.range] }

    /// Whether there is nothing to do.
    public var isEmpty: Bool {
        writes.isEmpty && messages.isEmpty && applies.isEmpty && reads.isEmpty && snapshotReads.isEmpty
            && snapshotPieces.isEmpty && notices.isEmpty
    }

    /// Empties the output, but keeps its memory for the next tick.
    public mutating func removeAll() {
        writes.removeAll(keepingCapacity: true)
        messages.removeAll(keepingCapacity: true)
        applies.removeAll(keepingCapacity: true)
        reads.removeAll(keepingCapacity: true)
        snapshotReads.removeAll(keepingCapacity: true)
        snapshotPieces.removeAll(keepingCapacity: true)
        notices.removeAll(keepingCapacity: true)
        entries.removeAll(keepingCapacity: true)
    }
}

/// Changes that must be persisted atomically: after a crash, either all of them are on disk or none is.
///
/// The writes of a group take effect in order. When a write and all earlier ones are durable, the owner calls
/// `RaftGroup.persisted` with its ticket; one call with the highest ticket of a sync is enough. Writes are identified
/// by tickets instead of log positions, because after a truncation the same position can be written again.
public struct RaftWrite: Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    /// The sequence number of this write, which starts at 1 for each `RaftGroup` value.
    public let ticket: UInt64
    /// The new hard state, or nil if it has not changed.
    package let hardState: HardState?
    /// The index of the first entry to write. Any stored entries from this index on are replaced.
    public let firstIndex: UInt64
    let range: Range<Int>
}

/// Entries that are committed: every member applies the same ones in the same order.
public struct RaftApply: Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    let range: Range<Int>
}

/// The answer to `RaftGroup.read`.
public struct RaftRead: Hashable, Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    /// The number that the owner passed to `RaftGroup.read` to identify the read.
    public let context: UInt64
    /// The state machine may be read once it has applied this index; nil when leadership was lost meanwhile.
    public let index: UInt64?
}

/// Asks the owner for the next piece of a snapshot. A follower needs the snapshot when the entries that it lacks are no
/// longer in the leader's log.
public struct SnapshotRead: Hashable, Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    /// The follower that needs the piece.
    public let member: MemberID
    /// The index of the snapshot, as given to `snapshotTaken` or `snapshotInstalled`. It may not be the newest
    /// snapshot.
    public let index: UInt64
    /// The offset in the snapshot at which the piece begins, in bytes.
    public let offset: UInt64
}

/// A piece of a snapshot that has arrived.
public struct SnapshotPiece: Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    package let mark: SnapshotMark
    /// The offset of the piece in the snapshot; a piece at 0 replaces everything that came before.
    public let offset: UInt64
    /// The contents of the piece, either inline or as a reference (see `RaftPayload`).
    public let payload: RaftPayload
    /// Whether this piece completes the snapshot. If so, no entries are applied until `RaftGroup.snapshotInstalled`.
    public let isLast: Bool
}

/// Tells the owner of an event in a group, such as a new leader.
public struct RaftNotice: Equatable, Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public let group: UInt64
    /// The event, with its details.
    public let kind: Kind

    /// The events that a group reports to its owner.
    public enum Kind: Equatable, Sendable {
        /// The known leader has changed; nil if there is none.
        case leader(MemberID?, term: UInt64)
        /// A change of the members is committed.
        case membership(Membership)
        /// This member has been removed, and the others do not need it any more: the owner may drop it.
        case removed
        /// The target of a leadership transfer did not take over. The transfer timed out (this member then keeps
        /// leading), or this member had to step down first, or another member was elected.
        case transferAborted(MemberID)
    }
}
