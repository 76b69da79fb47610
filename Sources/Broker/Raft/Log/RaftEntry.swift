/// The content of a log entry, which the Raft core never reads.
///
/// Small commands go into `bytes`. A large body stays where the owner keeps it, and the entry carries a reference that
/// only the owner understands, with the body's size for the flow limits. So a log of a million messages costs a few
/// dozen bytes an entry, however large their bodies are, and copying an entry copies no body. A concrete type and not a
/// generic parameter: an unspecialised generic call across modules costs four times a direct one, and specialising
/// would put the whole core into the interface of the module.
///
/// A reference has no meaning on another node: the owner puts the body beside the message it sends, and its own
/// reference into the message it receives, before it calls `step`.
package struct RaftPayload: Equatable, Sendable {
    /// Bytes that travel with the entry. Copying them copies a pointer.
    package var bytes: [UInt8]
    /// The owner's reference to the body; 0 if there is none.
    package var reference: UInt64
    /// Size of the referenced body, in bytes.
    package var referencedBytes: UInt32

    /// Makes a payload.
    package init(_ bytes: [UInt8] = [], reference: UInt64 = 0, referencedBytes: UInt32 = 0) {
        self.bytes = bytes
        self.reference = reference
        self.referencedBytes = referencedBytes
    }

    /// Its size on a link, in bytes.
    package var size: Int { bytes.count + Int(referencedBytes) }
}

/// One entry of a group's log.
package struct RaftEntry: Equatable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// A command of the owner.
        case command = 0
        /// The first entry of a leader's term, without content: when it commits, so do all before it (Raft §5.4.2, §8).
        case termStart = 1
        /// A membership, in force from the moment it is in the log (thesis §4.1).
        case membership = 2
    }

    /// Its place in the log, from 1.
    package let index: UInt64
    /// The term of the leader that made it.
    package let term: UInt64
    package let kind: Kind
    /// What it carries.
    package var payload: RaftPayload

    /// An entry's size without its payload, in bytes, for the flow limits.
    static let overhead = 16

    /// Makes an entry, for an owner that reads back its log.
    package init(index: UInt64, term: UInt64, kind: Kind, payload: RaftPayload) {
        self.index = index
        self.term = term
        self.kind = kind
        self.payload = payload
    }

    /// Its size on a link, in bytes.
    var size: Int { payload.size + Self.overhead }
}

/// A place in the log. An entry that is applied at this index is the proposed one only when its term is the same.
package struct LogPosition: Hashable, Sendable {
    package let index: UInt64
    /// The term of the entry there.
    package let term: UInt64

    /// Makes a position.
    package init(index: UInt64, term: UInt64) {
        self.index = index
        self.term = term
    }
}

extension LogPosition: CustomStringConvertible {
    /// Index and term.
    package var description: String { "\(index)@\(term)" }
}

/// Bounds of numbers that come from peers, so that adding to them cannot overflow.
enum RaftBounds {
    /// No real term or index comes near it.
    static let max: UInt64 = 1 << 62
}
