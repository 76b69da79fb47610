/// A risk that an operator accepts for some queues when a node is stopped.
package struct AcceptedRisk: Hashable, Sendable {
    /// The raw values are those of `--accept`.
    package enum Kind: String, CaseIterable, Sendable {
        case unavailableQueues = "unavailable-queues"
        case lostMessages = "lost-messages"
        case transientQueues = "transient-queues"
        case deletedQueues = "deleted-queues"
        case unverifiedStreams = "unverified-streams"
        case unverifiedQuorumQueues = "unverified-quorum-queues"
    }

    /// What a valid text looks like, for help and error messages.
    package static let expected =
        "RISK or RISK=QUEUE, such as unavailable-queues=mail.*; the risks are "
        + Kind.allCases.map(\.rawValue).joined(separator: ", ")

    package let kind: Kind
    /// The names of the queues in any virtual host, in which `*` stands for any text.
    package let pattern: String

    /// Nil unless the text is as ``expected``. A risk without a name is accepted for all queues.
    package init?(_ text: String) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard let kind = Kind(rawValue: parts[0]), parts.last != "" else { return nil }
        self.kind = kind
        pattern = parts.dropFirst().first ?? "*"
    }
}
