/// The content of a log entry, which the Raft core never reads.
///
/// Small commands go into `bytes`. A large body stays where the owner keeps it, and the entry carries only a reference
/// to it and its size. So an entry costs a few dozen bytes however large its body is, and copying an entry copies no
/// body.
///
/// The payload is a concrete type instead of a generic parameter, because an unspecialised generic call across modules
/// costs four times as much as a direct one.
///
/// A reference has no meaning on another node. The sending owner therefore transmits the body along with the message,
/// and the receiving owner replaces the reference with its own before it calls `step`.
public struct RaftPayload: Equatable, Sendable {
    /// The inline content, which is stored and sent as part of the entry.
    public var bytes: [UInt8]
    /// The owner's reference to the body; 0 if there is none.
    public var reference: UInt64
    /// Size of the referenced body, in bytes.
    public var referencedBytes: UInt32

    /// Creates a payload from inline bytes, a reference to a body, or both.
    public init(_ bytes: [UInt8] = [], reference: UInt64 = 0, referencedBytes: UInt32 = 0) {
        self.bytes = bytes
        self.reference = reference
        self.referencedBytes = referencedBytes
    }

    /// The number of bytes that the payload takes when it is sent to another node, including the referenced body.
    public var size: Int { bytes.count + Int(referencedBytes) }
}

/// One entry of a group's log.
public struct RaftEntry: Equatable, Sendable {
    /// What an entry is for.
    public enum Kind: UInt8, Sendable {
        /// A command of the owner.
        case command = 0
        /// The empty first entry of a leader's term. Committing it also commits all earlier entries (Raft §5.4.2, §8).
        case termStart = 1
        /// A membership, in force from the moment it is in the log (thesis §4.1).
        case membership = 2
    }

    /// The entry's index in the log, starting at 1.
    public let index: UInt64
    /// The term of the leader that made it.
    public let term: UInt64
    /// Whether the entry is a command, the start of a term or a membership.
    public let kind: Kind
    /// The command or the encoded membership; empty for the start of a term.
    public var payload: RaftPayload

    /// An entry's size without its payload, in bytes, for the flow limits.
    static let overhead = 16

    /// Makes an entry, for an owner that reads back its log.
    public init(index: UInt64, term: UInt64, kind: Kind, payload: RaftPayload) {
        self.index = index
        self.term = term
        self.kind = kind
        self.payload = payload
    }

    /// The number of bytes that the entry counts for in the flow limits.
    var size: Int { payload.size + Self.overhead }
}

/// The index and term of a log entry. Both are needed to identify a proposal, because a later leader may put another
/// entry at the same index.
public struct LogPosition: Hashable, Sendable {
    /// The entry's index in the log, from 1. Index 0 is the position before the first entry.
    public let index: UInt64
    /// The term of the leader that created the entry; 0 at index 0.
    public let term: UInt64

    /// Creates the position of the entry with this index and term.
    public init(index: UInt64, term: UInt64) {
        self.index = index
        self.term = term
    }
}

extension LogPosition: CustomStringConvertible {
    /// The index and the term, such as "7@2" for index 7 in term 2.
    public var description: String { "\(index)@\(term)" }
}

/// Bounds of numbers that come from peers, so that adding to them cannot overflow.
enum RaftBounds {
    /// The exclusive upper limit for terms, indices and offsets. No real value comes near it.
    static let max: UInt64 = 1 << 62
}
