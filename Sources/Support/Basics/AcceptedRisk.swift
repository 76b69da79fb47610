/// A risk that an operator accepts for some queues, when a node is stopped or a broker is changed.
package struct AcceptedRisk: Hashable, Sendable {
    /// The raw values are those of `--accept`.
    package enum Kind: String, Comparable, Sendable {
        case unavailableQueues = "unavailable-queues"
        case lostMessages = "lost-messages"
        case transientQueues = "transient-queues"
        case deletedQueues = "deleted-queues"
        case unverifiedStreams = "unverified-streams"
        case unverifiedQuorumQueues = "unverified-quorum-queues"
        case duplicatedMessages = "duplicated-messages"
        case lostRoutes = "lost-routes"
        case lostFields = "lost-fields"
        case closedConnections = "closed-connections"
        case otherBrokers = "other-brokers"
        case refusedDeclarations = "refused-declarations"

        package static let ofStops: [Kind] = [
            .unavailableQueues, .lostMessages, .transientQueues, .deletedQueues, .unverifiedStreams,
            .unverifiedQuorumQueues,
        ]
        package static let ofChanges: [Kind] = [
            .lostMessages, .duplicatedMessages, .lostRoutes, .lostFields, .closedConnections, .otherBrokers,
            .refusedDeclarations,
        ]

        package static func < (left: Kind, right: Kind) -> Bool { left.rawValue < right.rawValue }
    }

    /// What a valid text looks like, for help and error messages.
    package static func expected(among kinds: [Kind] = Kind.ofStops) -> String {
        "RISK or RISK=QUEUE, such as \(kinds[0].rawValue)=mail.*; the risks are "
            + kinds.map(\.rawValue).joined(separator: ", ")
    }

    package let kind: Kind
    /// The names of the queues in any virtual host, in which `*` stands for any text.
    package let pattern: String

    /// Accepts the risk for all queues.
    package init(_ kind: Kind) {
        self.kind = kind
        pattern = "*"
    }

    /// Nil unless the text is as ``expected(among:)``. A risk without a name is accepted for all queues.
    package init?(_ text: String, among kinds: [Kind] = Kind.ofStops) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard let kind = Kind(rawValue: parts[0]), kinds.contains(kind), parts.last != "" else { return nil }
        self.kind = kind
        pattern = parts.dropFirst().first ?? "*"
    }
}
