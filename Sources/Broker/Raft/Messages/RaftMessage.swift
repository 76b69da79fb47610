/// A message between members of a group.
public struct RaftMessage: Equatable, Sendable {
    /// The `RaftGroup.id` of the group that this belongs to.
    public var group: UInt64
    /// The member that sends the message.
    public var from: MemberID
    /// The member that the message is for. Any other member ignores it.
    public var to: MemberID
    /// The sender's current term. A pre-vote request asks about the term after this one.
    public var term: UInt64
    /// The kind of message, with the fields that are specific to that kind.
    public var body: Body

    /// Stores the fields without checking them. `RaftGroup.step` ignores a message that is not plausible.
    public init(group: UInt64, from: MemberID, to: MemberID, term: UInt64, body: Body) {
        self.group = group
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }

    /// The kinds of messages.
    public enum Body: Equatable, Sendable {
        /// A leader sends new entries or its commit index, or only checks that it still leads (Raft §5.3).
        case append(Append)
        /// A member accepts an append.
        case appendReply(AppendReply)
        /// A member refuses an append, because its log lacks the entry that precedes the new ones.
        case appendRefusal(AppendRefusal)
        /// A candidate asks for a vote (Raft §5.2), or whether it would get it (thesis §9.6).
        case vote(VoteRequest)
        /// The answer to a vote or pre-vote request.
        case voteReply(VoteReply)
        /// A leader asks its successor to stand for election now (thesis §3.10).
        case timeoutNow
        /// A member's state, sent when a node has come back or a peer is in an earlier term.
        case status(GroupStatus)
        /// A piece of a snapshot (Raft §7).
        case snapshotChunk(SnapshotChunk)
        /// A follower reports how much of a snapshot it has received.
        case snapshotReply(SnapshotReply)
    }
}

/// Raft's AppendEntries request: a leader's entries, and the position in the log that they follow.
public struct Append: Equatable, Sendable {
    /// The position of the entry that precedes `entries`.
    public var previous: LogPosition
    /// The leader's commit index.
    public var commit: UInt64
    /// Numbers the leader's checks that it still leads, which it makes before it answers reads. A follower repeats the
    /// number in its reply (Raft §8, thesis §6.4).
    public var round: UInt64
    /// The entries; none if only the other fields are new.
    public var entries: [RaftEntry]
}

/// A member's answer to entries that matched its log.
public struct AppendReply: Equatable, Sendable {
    /// The highest index up to which the member's log matches the leader's and is durable. It counts towards commits.
    public var match: UInt64
    /// The highest index up to which the member's log matches the leader's, durable or not. The leader need not send
    /// these entries again.
    public var received: UInt64
    /// The commit index the member knows.
    public var commit: UInt64
    /// The highest `Append.round` that the member has received.
    public var round: UInt64
}

/// A member's answer to entries that did not match its log. It says where its log may agree with the leader's.
public struct AppendRefusal: Equatable, Sendable {
    /// The index of `Append.previous` in the refused append.
    public var previousIndex: UInt64
    /// The last entry at which the logs may still match: the member's last entry before `previousIndex` whose term is
    /// not above that of `Append.previous`.
    public var hint: LogPosition
    /// The highest `Append.round` that the member has received.
    public var round: UInt64
}

/// Raft's RequestVote request, which is also used for pre-votes.
public struct VoteRequest: Equatable, Sendable {
    /// Whether this is a pre-vote, which only asks whether the vote would be granted in the term after the message's.
    public var isPreVote: Bool
    /// Whether the leader asked for this election. If so, members vote even though the leader is alive (thesis §4.2.3).
    public var isTransfer: Bool
    /// The candidate's last entry.
    public var last: LogPosition
}

/// Grants or refuses a vote or a pre-vote.
public struct VoteReply: Equatable, Sendable {
    /// Whether this answers a request for a pre-vote instead of a real vote.
    public var isPreVote: Bool
    /// The term in which the candidate wants to be elected.
    public var candidacy: UInt64
    /// Whether the vote is given.
    public var isGranted: Bool
}

/// A summary of the sender's state. From it, a leader learns that the sender is behind, and a follower learns that its
/// leader has stepped down.
///
/// When a node comes back, each group sends one status to its members there; the owner may put many into one frame.
public struct GroupStatus: Equatable, Sendable {
    /// The leader that the member follows, or the member itself if it leads; nil if it knows of no live leader.
    public var leader: MemberID?
    /// The position of the last entry in the sender's log.
    public var last: LogPosition
    /// The highest index that the sender knows to be committed.
    public var commit: UInt64
}

/// A piece of a snapshot.
public struct SnapshotChunk: Equatable, Sendable {
    package var mark: SnapshotMark
    /// The offset of this piece in the snapshot, in bytes.
    public var offset: UInt64
    /// The contents of the piece, either inline or as a reference (see `RaftPayload`).
    public var payload: RaftPayload
    /// Whether this piece completes the snapshot, so that the follower can install it.
    public var isLast: Bool
}

/// How much of a snapshot has arrived.
public struct SnapshotReply: Equatable, Sendable {
    /// Identifies the snapshot by the last log index that it covers.
    public var index: UInt64
    /// The offset in the snapshot of the next byte that the follower needs.
    public var nextOffset: UInt64
    /// Whether the follower has received the whole snapshot and is installing it.
    public var isComplete: Bool
}
