internal import WarrenBasics

/// The binary encoding of messages. Versioning and framing are left to the owner.
extension RaftMessage {
    private enum Tag: UInt8 {
        case append = 1
        case appendReply, appendRefusal, vote, voteReply, timeoutNow, status, snapshotChunk, snapshotReply
    }

    /// The size in bytes of the smallest encoded entry: its kind, its term and an empty payload.
    private static let minimumEntrySize = 5

    /// Appends the message's bytes.
    public func encode(into bytes: inout [UInt8]) {
        bytes.append(tag.rawValue)
        bytes.appendVarint(group)
        bytes.appendMember(from)
        bytes.appendMember(to)
        bytes.appendVarint(term)
        encodeBody(into: &bytes)
    }

    /// Encodes the message into a new array, which `init(decoding:)` reads back. To reuse a buffer, call
    /// `encode(into:)` instead.
    public func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    private var tag: Tag {
        switch body {
        case .append: .append
        case .appendReply: .appendReply
        case .appendRefusal: .appendRefusal
        case .vote: .vote
        case .voteReply: .voteReply
        case .timeoutNow: .timeoutNow
        case .status: .status
        case .snapshotChunk: .snapshotChunk
        case .snapshotReply: .snapshotReply
        }
    }

    private func encodeBody(into bytes: inout [UInt8]) {
        switch body {
        case .append(let append):
            bytes.appendPosition(append.previous)
            bytes.appendVarint(append.commit)
            bytes.appendVarint(append.round)
            bytes.appendVarint(UInt64(append.entries.count))
            for entry in append.entries {
                bytes.append(entry.kind.rawValue)
                bytes.appendVarint(entry.term)
                bytes.appendPayload(entry.payload)
            }
        case .appendReply(let reply):
            for number in [reply.match, reply.received, reply.commit, reply.round] { bytes.appendVarint(number) }
        case .appendRefusal(let refusal):
            bytes.appendVarint(refusal.previousIndex)
            bytes.appendPosition(refusal.hint)
            bytes.appendVarint(refusal.round)
        case .vote(let request):
            bytes.append(request.isPreVote ? 1 : 0)
            bytes.append(request.isTransfer ? 1 : 0)
            bytes.appendPosition(request.last)
        case .voteReply(let reply):
            bytes.append(reply.isPreVote ? 1 : 0)
            bytes.append(reply.isGranted ? 1 : 0)
            bytes.appendVarint(reply.candidacy)
        case .timeoutNow: break
        case .status(let status):
            bytes.append(status.leader == nil ? 0 : 1)
            if let leader = status.leader { bytes.appendMember(leader) }
            bytes.appendPosition(status.last)
            bytes.appendVarint(status.commit)
        case .snapshotChunk(let chunk):
            bytes.appendPosition(chunk.mark.position)
            bytes.appendMembership(chunk.mark.membership)
            bytes.appendVarint(chunk.offset)
            bytes.append(chunk.isLast ? 1 : 0)
            bytes.appendPayload(chunk.payload)
        case .snapshotReply(let reply):
            bytes.appendVarint(reply.index)
            bytes.appendVarint(reply.nextOffset)
            bytes.append(reply.isComplete ? 1 : 0)
        }
    }

    /// Decodes exactly one message. Only the encoding is checked here; `RaftGroup.step` ignores implausible contents.
    /// - Throws: ``RaftDecodingError`` if the bytes are not exactly one message.
    public init(decoding bytes: ArraySlice<UInt8>) throws(RaftDecodingError) {
        self = try bytes.withUnsafeBufferPointer { bytes throws(RaftDecodingError) in
            try RaftMessage(reading: UnsafeRawBufferPointer(bytes))
        }
    }

    private init(reading bytes: UnsafeRawBufferPointer) throws(RaftDecodingError) {
        var reader = ByteReader(bytes)
        guard let tag = Tag(rawValue: try reader.byte()) else { throw .unknownKind }
        group = try reader.varint()
        from = try reader.member()
        to = try reader.member()
        term = try reader.varint()
        body = try Self.body(tag, from: &reader)
        guard reader.remaining == 0 else { throw .trailingBytes }
    }

    /// Reads the fields of the kind of message that `tag` names, in the order in which `encodeBody` writes them.
    private static func body(_ tag: Tag, from reader: inout ByteReader) throws(RaftDecodingError) -> Body {
        switch tag {
        case .append: return .append(try append(from: &reader))
        case .appendReply:
            let match = try reader.varint()
            let received = try reader.varint()
            let commit = try reader.varint()
            return .appendReply(
                AppendReply(match: match, received: received, commit: commit, round: try reader.varint()))
        case .appendRefusal:
            let previous = try reader.varint()
            let hint = try reader.position()
            return .appendRefusal(AppendRefusal(previousIndex: previous, hint: hint, round: try reader.varint()))
        case .vote:
            let isPreVote = try reader.flag()
            let isTransfer = try reader.flag()
            return .vote(VoteRequest(isPreVote: isPreVote, isTransfer: isTransfer, last: try reader.position()))
        case .voteReply:
            let isPreVote = try reader.flag()
            let isGranted = try reader.flag()
            return .voteReply(
                VoteReply(isPreVote: isPreVote, candidacy: try reader.varint(), isGranted: isGranted))
        case .timeoutNow: return .timeoutNow
        case .status:
            let leader = try reader.flag() ? try reader.member() : nil
            let last = try reader.position()
            return .status(GroupStatus(leader: leader, last: last, commit: try reader.varint()))
        case .snapshotChunk:
            let position = try reader.position()
            let mark = SnapshotMark(position: position, membership: try reader.membership())
            let offset = try reader.varint()
            let isLast = try reader.flag()
            return .snapshotChunk(
                SnapshotChunk(mark: mark, offset: offset, payload: try reader.payload(), isLast: isLast))
        case .snapshotReply:
            let index = try reader.varint()
            let nextOffset = try reader.varint()
            return .snapshotReply(
                SnapshotReply(index: index, nextOffset: nextOffset, isComplete: try reader.flag()))
        }
    }

    /// Decodes an append. The indices of its entries are not encoded, because they count up from `previous`.
    private static func append(from reader: inout ByteReader) throws(RaftDecodingError) -> Append {
        let previous = try reader.position()
        let commit = try reader.varint()
        let round = try reader.varint()
        let count = try reader.count(minimumSize: minimumEntrySize)
        // Without this check, computing the entries' indices could overflow.
        guard previous.index < RaftBounds.max else { throw .badNumber }
        var entries: [RaftEntry] = []
        for offset in 0..<UInt64(count) {
            guard let kind = RaftEntry.Kind(rawValue: try reader.byte()) else { throw .unknownKind }
            let term = try reader.varint()
            entries.append(
                RaftEntry(index: previous.index + 1 + offset, term: term, kind: kind, payload: try reader.payload()))
        }
        return Append(previous: previous, commit: commit, round: round, entries: entries)
    }
}

extension Membership {
    /// The bytes of a membership entry.
    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendMembership(self)
        return bytes
    }

    /// Reads the membership in an entry; nil if the entry is of another kind or cannot be decoded.
    public init?(entry: RaftEntry) {
        guard entry.kind == .membership else { return nil }
        self.init(decoding: entry.payload.bytes)
    }

    /// Reads the bytes of a membership entry; nil if they are anything else.
    init?(decoding bytes: [UInt8]) {
        let membership = bytes.withUnsafeBytes { bytes -> Membership? in
            var reader = ByteReader(bytes)
            let membership = try? reader.membership()
            return reader.remaining == 0 ? membership : nil
        }
        guard let membership else { return nil }
        self = membership
    }
}
