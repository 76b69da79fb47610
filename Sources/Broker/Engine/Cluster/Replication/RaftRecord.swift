internal import WarrenBasics
internal import WarrenJournal
internal import WarrenRaft

/// The records of a Raft group in the journal. Sizes are in bytes; numbers are little-endian.
///
///     raftWrite       group 8 | `WriteFlags` 1 | first index 8
///       if flagged    the member that wrote the record
///       if flagged    term 8 | the member that has the vote
///       each entry    index 8 | term 8 | kind 1 | size 4 | bytes
///     raftSnapshot    group 8 | index 8 | term 8 | offset 8 | flags 1 | voters 4 | learners 4 | members | bytes
///     a member        node 4 | incarnation 8, or 4 without the flag for long members, as earlier versions wrote
///
/// A `raftWrite` replaces all previously stored entries whose index is at least its first index. A snapshot takes
/// effect once its last piece has been written.
enum RaftRecord {
    /// The number of the metadata group.
    static let metadata: UInt64 = 1

    /// The flags of a `raftWrite`.
    struct WriteFlags: OptionSet {
        let rawValue: UInt8

        /// The record contains a hard state: the current term, and also a vote if the `vote` flag is set.
        static let hardState = WriteFlags(rawValue: 1)
        static let vote = WriteFlags(rawValue: 2)
        /// The group's state starts afresh with this record, so all its earlier records must be ignored.
        static let anew = WriteFlags(rawValue: 4)
        /// The record names the member that wrote it.
        static let member = WriteFlags(rawValue: 8)
        /// This node's member of the group has lost its data and must not run again.
        static let lost = WriteFlags(rawValue: 16)
        /// Members are written with 8-byte incarnations. Earlier versions wrote 4 bytes.
        static let longMembers = WriteFlags(rawValue: 32)
        /// Only for the metadata group: the node's members of other groups may have lost data and still need to be
        /// marked as lost.
        static let othersLost = WriteFlags(rawValue: 64)
        /// Clears `othersLost`: the members of the other groups have now been marked as lost. The record holds nothing
        /// else.
        static let othersTold = WriteFlags(rawValue: 128)
    }

    fileprivate static let lastPieceFlag: UInt8 = 1
    fileprivate static let longMembersFlag: UInt8 = 2
    /// The length of the fixed fields of a `raftWrite`: group, flags and first index.
    private static let writeBytes = 8 + 1 + 8
    private static let memberBytes = 12
    private static let hardStateBytes = 8 + memberBytes
    /// The length of an entry's header: index, term, kind and size.
    private static let entryBytes = 8 + 8 + 1 + 4

    /// Appends a `raftWrite` record to the journal, in the layout that is shown above. `entries` replace the stored
    /// entries from `firstIndex` on, and `hardState` is nil if it has not changed. Pass `member` only if earlier
    /// records do not already identify the member.
    static func append(
        group: UInt64, of member: MemberID? = nil, _ extraFlags: WriteFlags = [], hardState: HardState?,
        firstIndex: UInt64,
        _ entries: some Collection<RaftEntry>, to journal: inout Journal
    ) {
        var flags = extraFlags.union(.longMembers)
        if hardState != nil { flags.insert(.hardState) }
        if hardState?.vote != nil { flags.insert(.vote) }
        if member != nil { flags.insert(.member) }
        var size = writeBytes
        if member != nil { size += memberBytes }
        if hardState != nil { size += hardStateBytes }
        for entry in entries { size += entryBytes + entry.payload.bytes.count }
        var writer = ByteWriter(journal.append(kind: RecordKind.raftWrite.rawValue, byteCount: size), count: size)
        writer.write(group)
        writer.write(flags.rawValue)
        writer.write(firstIndex)
        if let member {
            writer.write(member.node)
            writer.write(member.incarnation)
        }
        if let hardState {
            writer.write(hardState.term)
            writer.write(hardState.vote?.node ?? 0)
            writer.write(hardState.vote?.incarnation ?? 0)
        }
        for entry in entries {
            writer.write(entry.index)
            writer.write(entry.term)
            writer.write(entry.kind.rawValue)
            writer.write(UInt32(clamping: entry.payload.bytes.count))
            entry.payload.bytes.withUnsafeBytes { writer.write($0) }
        }
    }

    /// Records that a new member of the group starts on this node, so that the group's earlier records are ignored.
    static func appendBeginning(
        group: UInt64, of member: MemberID, _ extraFlags: WriteFlags = [], to journal: inout Journal
    ) {
        append(
            group: group, of: member, extraFlags.union(.anew), hardState: nil, firstIndex: 1, EmptyCollection(),
            to: &journal)
    }

    /// Records that this node's member of the group has lost its data and must not run again. The record also
    /// discards the group's earlier records, and leaves its log empty.
    static func appendLoss(group: UInt64, _ extraFlags: WriteFlags = [], to journal: inout Journal) {
        append(
            group: group, extraFlags.union([.anew, .lost]), hardState: nil, firstIndex: 1, EmptyCollection(),
            to: &journal)
    }

    /// Records that a loss of data has been dealt with: this node's members of quorum queues have been marked as lost.
    static func appendOthersLostCleared(to journal: inout Journal) {
        append(group: metadata, .othersTold, hardState: nil, firstIndex: 1, EmptyCollection(), to: &journal)
    }

    /// Appends the bytes of `snapshot` from `offset` on to the journal in pieces of a fixed size, and advances
    /// `offset`. Only the last piece may be shorter, so leftover bytes are not written until `isWhole` says that
    /// `snapshot` is complete.
    static func append(
        group: UInt64, _ mark: SnapshotMark, _ snapshot: [UInt8], from offset: inout Int, isWhole: Bool,
        to journal: inout Journal
    ) {
        // Until the snapshot is whole, a piece is written only if more bytes follow it, because it might otherwise turn
        // out to be the last.
        while offset + Limits.snapshotPieceBytes < snapshot.count || isWhole {
            let end = min(offset + Limits.snapshotPieceBytes, snapshot.count)
            let isLast = isWhole && end == snapshot.count
            let bytes = encode(group: group, mark, offset: offset, isLast: isLast, snapshot[offset..<end])
            let target = journal.append(kind: RecordKind.raftSnapshot.rawValue, byteCount: bytes.count)
            bytes.withUnsafeBytes { target.copyMemory(from: $0.baseAddress.unsafelyUnwrapped, byteCount: $0.count) }
            offset = end
            if isLast { return }
        }
    }

    /// Encodes a `raftSnapshot` record for the piece of a snapshot that begins at `offset`.
    private static func encode(
        group: UInt64, _ mark: SnapshotMark, offset: Int, isLast: Bool, _ piece: ArraySlice<UInt8>
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendNumber(group)
        bytes.appendNumber(mark.position.index)
        bytes.appendNumber(mark.position.term)
        bytes.appendNumber(UInt64(offset))
        bytes.append(longMembersFlag | (isLast ? lastPieceFlag : 0))
        bytes.appendNumber(UInt32(mark.membership.voters.count))
        bytes.appendNumber(UInt32(mark.membership.learners.count))
        for member in mark.membership.voters + mark.membership.learners {
            bytes.appendNumber(member.node)
            bytes.appendNumber(member.incarnation)
        }
        bytes += piece
        return bytes
    }
}

/// The records of all Raft groups in the journal, by group.
struct StoredGroups {
    private(set) var groups: [UInt64: StoredGroup] = [:]

    /// True from recovery until the node has learned which quorum queues exist. Meanwhile the records must not be used,
    /// and their journal segments must not be removed.
    var isHeld = false
    /// Whether damaged parts of the journal were skipped, so that records of any group may be missing.
    var isSalvaged = false

    /// Replays a `raftWrite` record from a journal segment into its group. Returns false if the record is malformed.
    mutating func applyWrite(_ payload: UnsafeRawBufferPointer, in segment: UInt64) -> Bool {
        guard let group = payload.firstNumber else { return false }
        return groups[group, default: StoredGroup()].applyWrite(payload, in: segment)
    }

    /// Reads a `raftSnapshot`; false if it is malformed.
    mutating func applySnapshot(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard let group = payload.firstNumber else { return false }
        return groups[group, default: StoredGroup()].applySnapshot(payload)
    }

    mutating func remove(_ group: UInt64) -> StoredGroup { groups.removeValue(forKey: group) ?? StoredGroup() }
}

/// The state of one group, read from its journal records one by one.
struct StoredGroup {
    private(set) var hardState = HardState()
    /// The newest complete snapshot.
    private(set) var snapshot: (mark: SnapshotMark, bytes: [UInt8])?
    private(set) var entries: [RaftEntry] = []
    private var partialSnapshot: (mark: SnapshotMark, bytes: [UInt8])?
    /// The journal segments that hold the entries, oldest first, each with the log index of its first entry.
    private var segments: [(segment: UInt64, first: UInt64)] = []

    /// The member that the records explicitly name, if any.
    private var namedMember: MemberID?
    /// Whether this node's member has lost its data, and no new member has started since.
    private(set) var isLost = false
    /// Only for the metadata group: whether the node's members of other groups may have lost data and still need to be
    /// marked as lost.
    private(set) var areOthersLost = false

    /// The member that these records belong to; nil if they say that the node is not a member.
    func member(on node: UInt32) -> MemberID? {
        let loggedMemberships = entries.filter { $0.kind == .membership }.compactMap { Membership(entry: $0) }
        let memberships = [snapshot?.mark.membership].compactMap { $0 } + loggedMemberships
        // Without a recorded membership, the group still has the members that it began with.
        guard let latestMembership = memberships.last else { return namedMember ?? MemberID(node: node) }
        guard let namedMember else {
            // The records do not say whose they are, so they belong to the member that the group has on this node.
            return (latestMembership.voters + latestMembership.learners).last { $0.node == node }
        }
        // Being absent from the latest membership does not prove removal, because a new member's log may not yet
        // contain the entry that added it.
        let wasRemoved = !latestMembership.contains(namedMember) && memberships.contains { $0.contains(namedMember) }
        return wasRemoved ? nil : namedMember
    }

    /// Whether the member was added to a group that was already running.
    var isNewcomer: Bool {
        guard let namedMember else { return false }
        return namedMember.incarnation > 0
    }

    /// Whether the journal has no records of the group.
    var isEmpty: Bool {
        hardState == HardState() && snapshot == nil && entries.isEmpty && namedMember == nil && !isLost
    }

    /// Replays a `raftWrite` record from a journal segment: updates the hard state, and replaces the log from the
    /// record's first index on. Returns false if the record is malformed.
    mutating func applyWrite(_ payload: UnsafeRawBufferPointer, in segment: UInt64) -> Bool {
        var reader = ByteReader(payload)
        // The first field is the group's number, which the caller has already read.
        guard reader.uint64() != nil, let bits = reader.uint8(), let firstIndex = reader.uint64() else {
            return false
        }
        let flags = RaftRecord.WriteFlags(rawValue: bits)
        if flags.contains(.othersTold) {
            // A record with this flag holds nothing else, and must leave the log as it is.
            areOthersLost = false
            return true
        }
        guard applyFlaggedFields(flags, from: &reader) else { return false }
        truncateLog(from: firstIndex)
        if segments.last?.segment != segment { segments.append((segment, firstIndex)) }
        return appendEntries(from: &reader)
    }

    /// Applies the flags of a `raftWrite`, and reads the fields that they announce; false if those are malformed.
    private mutating func applyFlaggedFields(_ flags: RaftRecord.WriteFlags, from reader: inout ByteReader) -> Bool {
        let isLong = flags.contains(.longMembers)
        if flags.contains(.anew) {
            // Discard the earlier records. Keep `areOthersLost`, which is about the other groups.
            let areOthersLost = areOthersLost
            self = StoredGroup()
            self.areOthersLost = areOthersLost
        }
        if flags.contains(.lost) { isLost = true }
        if flags.contains(.othersLost) { areOthersLost = true }
        if flags.contains(.member) {
            guard let member = reader.member(isLong: isLong) else { return false }
            namedMember = member
        }
        if flags.contains(.hardState) {
            guard let term = reader.uint64(), let member = reader.member(isLong: isLong) else { return false }
            hardState = HardState(term: term, vote: flags.contains(.vote) ? member : nil)
        }
        return true
    }

    /// Removes the entries from index `first` on, which a new write replaces.
    private mutating func truncateLog(from first: UInt64) {
        while let entry = entries.last, entry.index >= first { entries.removeLast() }
        while let segment = segments.last, segment.first >= first { segments.removeLast() }
    }

    /// Reads the entries at the end of a `raftWrite`; false if they are malformed.
    private mutating func appendEntries(from reader: inout ByteReader) -> Bool {
        while reader.remaining > 0 {
            guard let index = reader.uint64(), let term = reader.uint64(), let kind = reader.uint8(),
                let kind = RaftEntry.Kind(rawValue: kind), let size = reader.uint32(),
                let bytes = reader.bytes(Int(size))
            else { return false }
            entries.append(RaftEntry(index: index, term: term, kind: kind, payload: RaftPayload(Array(bytes))))
        }
        return true
    }

    /// Adds the piece in a `raftSnapshot` record to `partialSnapshot`, which becomes `snapshot` with its last piece.
    /// Returns false if the record is malformed.
    mutating func applySnapshot(_ payload: UnsafeRawBufferPointer) -> Bool {
        var reader = ByteReader(payload)
        // The first field is the group's number, which the caller has already read.
        guard reader.uint64() != nil, let index = reader.uint64(), let term = reader.uint64(),
            let offset = reader.uint64(), let flags = reader.uint8()
        else { return false }
        let hasLongMembers = flags & RaftRecord.longMembersFlag != 0
        let isLastPiece = flags & RaftRecord.lastPieceFlag != 0
        guard let membership = reader.membership(isLong: hasLongMembers) else { return false }
        let mark = SnapshotMark(position: LogPosition(index: index, term: term), membership: membership)
        if offset == 0 { partialSnapshot = (mark, []) }
        guard let earlierPieces = partialSnapshot, earlierPieces.mark == mark,
            UInt64(earlierPieces.bytes.count) == offset
        else {
            // This piece does not continue a snapshot, because the first piece was in a journal segment that has been
            // removed. Skip it: a newer snapshot follows.
            partialSnapshot = nil
            return true
        }
        partialSnapshot?.bytes += Array(reader.rest)
        if isLastPiece {
            snapshot = partialSnapshot
            partialSnapshot = nil
        }
        return true
    }

    /// The state that the member restarts with. `membership` is what the group began with. Throws if entries are
    /// missing.
    func state(beginning membership: Membership) throws(GroupUnreadable) -> StoredState {
        let base = snapshot?.mark ?? .beginning(membership)
        // Pass on all entries, even those that a snapshot from the leader has made obsolete, so that the member
        // overwrites them in the journal. Otherwise the next start would find them again, and would discard the valid
        // entries after the snapshot together with them.
        let state = StoredState(hardState: hardState, snapshot: base, entries: entries)
        guard let damage = state.damage else { return state }
        let segment = segments.last { $0.first <= damage.index }?.segment ?? 0
        throw GroupUnreadable("the log is damaged: in segment \(segment) \(damage)")
    }

    /// Drops all entries after the first gap, to keep the rest of a damaged log.
    mutating func salvage(beginning membership: Membership) {
        let base = snapshot?.mark ?? .beginning(membership)
        while let damage = StoredState(hardState: hardState, snapshot: base, entries: entries).damage {
            entries.removeAll { $0.index >= damage.index }
        }
    }
}

/// The journal's records of a group are incomplete: the member must not run with them.
struct GroupUnreadable: Error {
    let reason: String

    init(_ reason: String) { self.reason = reason }
}

extension ByteReader {
    /// Reads a member's node and incarnation; nil if too few bytes are left. The incarnation has 8 bytes if `isLong`,
    /// and otherwise 4, as earlier versions wrote it.
    fileprivate mutating func member(isLong: Bool) -> MemberID? {
        guard let node = uint32() else { return nil }
        let storedIncarnation: UInt64? = if isLong { uint64() } else { uint32().map { UInt64($0) } }
        guard let incarnation = storedIncarnation else { return nil }
        return MemberID(node: node, incarnation: incarnation)
    }

    /// Reads the voters and learners. Their counts come first.
    fileprivate mutating func membership(isLong: Bool) -> Membership? {
        guard let voterCount = uint32(), let learnerCount = uint32(), voterCount <= Membership.maxMembers,
            learnerCount <= Membership.maxMembers
        else { return nil }
        var members: [MemberID] = []
        for _ in 0..<voterCount + learnerCount {
            guard let member = member(isLong: isLong) else { return nil }
            members.append(member)
        }
        // A valid record names no member twice.
        guard Set(members).count == members.count, members.count <= Membership.maxMembers else { return nil }
        return Membership(voters: Array(members[..<Int(voterCount)]), learners: Array(members[Int(voterCount)...]))
    }
}
