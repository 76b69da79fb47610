import WarrenBasics
package import WarrenManagementModel

/// What one answer shows of the cluster that gave it.
package struct Responder: Hashable, Sendable, Codable {
    /// A start time is computed from an uptime, so it can be off by this much if the broker is slow.
    private static let startTimeError: Seconds = 90

    package var address = ""
    /// RabbitMQ's `internal_cluster_id`, which is stored with the cluster's data; nil if it cannot be read.
    package var clusterID: String?
    let nodes: Set<String>
    /// When each running node started; empty for a list without statistics.
    private(set) var startTimes: [String: Seconds] = [:]

    /// By how much an uptime may be out of date besides.
    private var lag: Seconds = 0

    package init(nodes: [String]) { self.nodes = Set(nodes) }

    package init(_ list: [NodeInfo], at now: Seconds) {
        nodes = Set(list.map(\.name))
        lag = (list.first?.statisticsInterval ?? .zero) / .seconds(1)
        for node in list where node.running != false {
            startTimes[node.name] = node.uptime.map { now - Seconds(milliseconds: $0) }
        }
    }

    /// Whether the two have no node in common, or only nodes of the same names. A restart of all nodes looks like that
    /// too. A node that has left its cluster and is still listed there does not.
    package func isAnotherCluster(than other: Responder) -> Bool {
        if let isAnother = isSurelyAnotherCluster(than: other) { return isAnother }
        let shifts = startTimes.compactMap { node, start in other.startTimes[node].map { abs(start - $0) } }
        let error = Self.startTimeError + max(lag, other.lag)
        return shifts.count == nodes.count && shifts.allSatisfy { $0 > error }
    }

    /// Nil if only the start times can tell, which a pause shifts too.
    func isSurelyAnotherCluster(than other: Responder) -> Bool? {
        guard !nodes.isEmpty, !other.nodes.isEmpty else { return false }
        guard nodes == other.nodes else { return nodes.isDisjoint(with: other.nodes) }
        guard let clusterID, let otherID = other.clusterID else { return nil }
        return clusterID != otherID
    }

    /// Whether it is another cluster, or shows more of the same one.
    package func tellsMore(than earlier: Responder) -> Bool {
        if isAnotherCluster(than: earlier) { return true }
        let addsStartTimes = earlier.startTimes.isEmpty && !startTimes.isEmpty
        let addsID = earlier.clusterID == nil && clusterID != nil
        return nodes != earlier.nodes || addsStartTimes || addsID
    }
}
