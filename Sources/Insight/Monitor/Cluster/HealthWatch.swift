import WarrenCluster
import WarrenManagementModel

/// Decides when to ask for the broker's health checks, and which of their results to believe.
///
/// A node also closes its ports as it stops or is drained, some seconds before the list of nodes says so. A closed port
/// therefore counts only if it is found twice, and a list from between those times shows the node as running.
struct HealthWatch: Sendable {
    /// The time between two questions. `alert` applies while the last answer was not all good.
    private static let intervals = (calm: Duration.seconds(20), alert: Duration.seconds(3))

    private var askedAt: Duration?
    private var isAsking = false
    /// The last answer without the closed ports that are still in doubt; nil until there is one.
    private var believed: HealthChecks?
    /// When the port of each node was first found closed.
    private var closedSince: [String?: Duration] = [:]

    /// When to ask next; nil while a question is in flight.
    var dueAt: Duration? {
        guard !isAsking else { return nil }
        guard let askedAt else { return .zero }
        return askedAt + (believed == HealthChecks() ? Self.intervals.calm : Self.intervals.alert)
    }

    /// Whether a question is due. If so, it counts as sent.
    mutating func ask(at now: Duration) -> Bool {
        guard let dueAt, dueAt <= now else { return false }
        askedAt = now
        isAsking = true
        return true
    }

    /// - Parameters:
    ///   - ownNode: The node behind the endpoint that has answered; nil if that is not known.
    ///   - listedAt: When the list of nodes was last read.
    mutating func receive(
        _ answer: HealthChecks, ownNode: String?, _ cluster: Cluster, listedAt: Duration?, at now: Duration
    ) {
        isAsking = false
        let previouslyClosed = closedSince
        closedSince = [:]
        var checks = answer
        checks.refusals = []
        for refusal in answer.refusals {
            let state = (refusal.node ?? ownNode).flatMap { cluster[$0]?.state }
            // Any other state already says that the node serves no clients.
            guard state == nil || state == .running else { continue }
            if case .closedPort = refusal.reason {
                let since = previouslyClosed[refusal.node] ?? now
                closedSince[refusal.node] = since
                guard let listedAt, listedAt > since else {
                    checks.isIncomplete = true
                    continue
                }
            }
            checks.refusals.append(refusal)
        }
        believed = checks
    }

    /// The results, with one refusal at most for each node. They are incomplete until the first answer has arrived.
    func checks(ownNode: String?) -> HealthChecks {
        guard var checks = believed else {
            var missing = HealthChecks()
            missing.isIncomplete = isAsking
            return missing
        }
        let namedNodes = checks.refusals.compactMap(\.node)
        checks.refusals = checks.refusals.compactMap { refusal in
            guard refusal.node == nil else { return refusal }
            // Behind a load balancer, the answer may be that of a node which was also asked directly.
            let isRepetition = ownNode.map(namedNodes.contains) ?? !namedNodes.isEmpty
            return isRepetition ? nil : ClientRefusal(node: ownNode, reason: refusal.reason)
        }
        return checks
    }
}
