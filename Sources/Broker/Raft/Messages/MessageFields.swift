internal import WarrenBasics

/// Why bytes cannot be decoded as a Raft message.
public enum RaftDecodingError: Error, Hashable, Sendable {
    /// The bytes end too early.
    case truncated
    /// Something follows the message.
    case trailingBytes
    /// A number is too large for its field, or is not encoded in its shortest form.
    case badNumber
    /// A kind of message or entry that does not exist, or a flag that is neither 0 nor 1.
    case unknownKind
    /// A membership that names a member twice, is not sorted, or is too long.
    case badMembership
}

/// Reads the fields of a message. Only the canonical encoding of each value is accepted. These methods never trap, and
/// check each length against the remaining input before they allocate.
extension ByteReader {
    mutating func byte() throws(RaftDecodingError) -> UInt8 {
        guard let byte = uint8() else { throw .truncated }
        return byte
    }

    mutating func flag() throws(RaftDecodingError) -> Bool {
        switch try byte() {
        case 0: return false
        case 1: return true
        default: throw .unknownKind
        }
    }

    /// Reads a LEB128 number. Refuses one that exceeds 64 bits or is not in its shortest form.
    mutating func varint() throws(RaftDecodingError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            let next = try byte()
            // Nine bytes hold 63 bits, so the tenth may add only one more.
            let isTenthByte = shift == 63
            if isTenthByte, next > 1 { throw .badNumber }
            value |= UInt64(next & 0x7f) << shift
            let isLastByte = next & 0x80 == 0
            if isLastByte {
                // A final zero byte adds nothing, so the number has a shorter form.
                if next == 0, shift > 0 { throw .badNumber }
                return value
            }
            shift += 7
        }
    }

    /// Reads a LEB128 number that must fit into 32 bits.
    mutating func varint32() throws(RaftDecodingError) -> UInt32 {
        guard let value = UInt32(exactly: try varint()) else { throw .badNumber }
        return value
    }

    /// Reads the number of items that follow. Throws if the remaining input is too short for that many items of at
    /// least `minimumSize` bytes each.
    mutating func count(minimumSize: Int) throws(RaftDecodingError) -> Int {
        guard let count = Int(exactly: try varint()), count <= remaining / minimumSize else { throw .truncated }
        return count
    }

    /// Reads a length, and then that many bytes.
    mutating func block() throws(RaftDecodingError) -> [UInt8] {
        guard let block = bytes(try count(minimumSize: 1)) else { throw .truncated }
        return Array(block)
    }

    mutating func member() throws(RaftDecodingError) -> MemberID {
        let node = try varint32()
        return MemberID(node: node, incarnation: try varint())
    }

    mutating func position() throws(RaftDecodingError) -> LogPosition {
        let index = try varint()
        return LogPosition(index: index, term: try varint())
    }

    mutating func payload() throws(RaftDecodingError) -> RaftPayload {
        let bytes = try block()
        let reference = try varint()
        return RaftPayload(bytes, reference: reference, referencedBytes: try varint32())
    }

    mutating func members() throws(RaftDecodingError) -> [MemberID] {
        // A member takes at least one byte for its node and one for its incarnation.
        let count = try count(minimumSize: 2)
        guard count <= Membership.maxMembers else { throw .badMembership }
        var members: [MemberID] = []
        for _ in 0..<count { members.append(try member()) }
        return members
    }

    mutating func membership() throws(RaftDecodingError) -> Membership {
        let voters = try members()
        guard let membership = Membership(sortedVoters: voters, sortedLearners: try members()) else {
            throw .badMembership
        }
        return membership
    }
}

/// Appends the fields of a message.
extension [UInt8] {
    /// Appends a number in LEB128: seven bits per byte, lowest first, so that small numbers take few bytes.
    mutating func appendVarint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }

    /// Appends the length of `value`, and then its bytes.
    mutating func appendBlock(_ value: [UInt8]) {
        appendVarint(UInt64(value.count))
        append(contentsOf: value)
    }

    mutating func appendMember(_ value: MemberID) {
        appendVarint(UInt64(value.node))
        appendVarint(value.incarnation)
    }

    mutating func appendPosition(_ value: LogPosition) {
        appendVarint(value.index)
        appendVarint(value.term)
    }

    mutating func appendPayload(_ value: RaftPayload) {
        appendBlock(value.bytes)
        appendVarint(value.reference)
        appendVarint(UInt64(value.referencedBytes))
    }

    mutating func appendMembers(_ value: [MemberID]) {
        appendVarint(UInt64(value.count))
        for member in value { appendMember(member) }
    }

    mutating func appendMembership(_ value: Membership) {
        appendMembers(value.voters)
        appendMembers(value.learners)
    }
}
