/// A member's term and its vote in that term, which it must never forget (Raft figure 2).
package struct HardState: Hashable, Sendable {
    package var term: UInt64
    package var vote: MemberID?

    /// The defaults are those of a new member.
    package init(term: UInt64 = 0, vote: MemberID? = nil) {
        self.term = term
        self.vote = vote
    }
}

/// Describes a snapshot: the position up to which it replaces the log, and the membership there (Raft §7).
package struct SnapshotMark: Hashable, Sendable {
    /// The last entry that the snapshot covers.
    package let position: LogPosition
    /// The membership at that entry.
    package let membership: Membership

    package init(position: LogPosition, membership: Membership) {
        self.position = position
        self.membership = membership
    }

    /// The empty snapshot at index 0, for a new group with these members.
    package static func beginning(_ membership: Membership) -> SnapshotMark {
        SnapshotMark(position: LogPosition(index: 0, term: 0), membership: membership)
    }
}

/// The state that a member finds on its disk when it starts.
///
/// It must hold everything that was ever reported as persisted. A member whose data is damaged or lost comes back under
/// a new `MemberID`, as `StoredState(snapshot: .beginning(.none))`.
package struct StoredState: Sendable {
    /// The last hard state written.
    package var hardState: HardState
    /// The newest durable snapshot, or `SnapshotMark.beginning(_:)` if none has been taken.
    package var snapshot: SnapshotMark
    /// The entries of the stored log, in order. The snapshot may cover some of them.
    package var entries: [RaftEntry]

    /// For a member of a new group, pass only `snapshot: .beginning(…)`.
    package init(hardState: HardState = HardState(), snapshot: SnapshotMark, entries: [RaftEntry] = []) {
        self.hardState = hardState
        self.snapshot = snapshot
        self.entries = entries
    }

    /// Whether the stored entries are obsolete, because they contradict the snapshot or end before it (Raft §7).
    var isReplaced: Bool {
        guard let lastEntry = entries.last else { return false }
        let base = snapshot.position
        let contradictsSnapshot = entries.contains { $0.index == base.index && $0.term != base.term }
        let endsBeforeSnapshot = lastEntry.index < base.index
        return contradictsSnapshot || endsBeforeSnapshot
    }

    /// The first damage in the stored log; nil if there is none. A member must not start with a damaged log, because it
    /// may have acknowledged the entries that are missing.
    package var damage: StoredDamage? {
        guard !isReplaced else { return nil }
        var previous = snapshot.position
        for entry in entries where entry.index > snapshot.position.index {
            guard entry.index == previous.index + 1 else {
                return StoredDamage(kind: .gap(behind: previous), index: entry.index)
            }
            guard entry.term >= previous.term else {
                return StoredDamage(kind: .order(behind: previous), index: entry.index)
            }
            if entry.kind == .membership, Membership(decoding: entry.payload.bytes) == nil {
                return StoredDamage(kind: .membership, index: entry.index)
            }
            previous = LogPosition(index: entry.index, term: entry.term)
        }
        return nil
    }
}

/// What is wrong with a stored log.
package struct StoredDamage: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        /// Entries are missing before the damaged entry. `behind` is the last position before the gap.
        case gap(behind: LogPosition)
        /// The entry's term is earlier than that of the entry before it.
        case order(behind: LogPosition)
        /// The entry should hold a membership, and cannot be read.
        case membership
    }

    package let kind: Kind
    /// The index of the first damaged entry.
    package let index: UInt64

    /// The damage as a clause for an error message, such as "entry 7 comes behind 4".
    package var description: String {
        switch kind {
        case .gap(let last): "entry \(index) comes behind \(last.index)"
        case .order(let last): "entry \(index) is of an earlier term than \(last.index), \(last.term)"
        case .membership: "entry \(index) does not say who the members are"
        }
    }
}
