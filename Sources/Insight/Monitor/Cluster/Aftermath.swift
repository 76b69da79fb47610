import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

/// The lasting effects of the last incident, such as clients that have not reconnected.
package struct Aftermath: Hashable, Sendable, Codable {
    /// Sentences that report clients and consumers that have not returned, queues to which publishing has not resumed,
    /// and unevenly spread leaders.
    package internal(set) var findings: [String] = []
    /// The number of connections before the incident; nil until they have been compared with the connections after it.
    package internal(set) var comparedConnections: Int?

    package init() {}

    /// The findings as one text or, without findings, a sentence that all clients are back; nil if nothing was
    /// compared.
    package var text: String? {
        guard findings.isEmpty else { return findings.joined(separator: " ") }
        guard let comparedConnections, comparedConnections > 0 else { return nil }
        return "All clients are back (\(comparedConnections.counting("connection")))."
    }
}

/// Remembers who used a broker before an incident, and finds out who has not returned after it. Its input is the lists
/// that are polled for the diagnosis. What has not returned to each queue is taken from the diagnosis itself.
struct AftermathWatch: Sendable {
    /// The most recent readings of one list, at least `spacing` seconds apart.
    private struct Trail<Value: Sendable>: Sendable {
        private var readings: [(at: Seconds, value: Value)] = []

        /// Adds a reading unless the previous one is too recent, in which case `value` is not called.
        mutating func add(at now: Seconds, _ value: () -> Value) {
            guard now - (readings.last?.at ?? -.infinity) >= AftermathWatch.spacing else { return }
            readings = readings.suffix(AftermathWatch.maxReadings - 1) + [(now, value())]
        }

        /// The last two readings up to `time`. Two are needed because a client that appears in only one may be
        /// short-lived.
        func lastTwo(before time: Seconds) -> [Value] { readings.filter { $0.at <= time }.suffix(2).map(\.value) }
    }

    /// The minimum time between two kept readings.
    private static let spacing: Seconds = 9
    private static let maxReadings = 12
    /// How long to wait after an incident before comparing, so that clients can reconnect and show in the statistics.
    private static let grace: Seconds = 15
    /// After this time, a missing client is no longer attributed to the incident.
    private static let lifetime: Seconds = 900
    /// Rebalancing is advised if a node leads at least `queues` more quorum queues than its fair share, and also more
    /// than `factor` times that share.
    private static let excess = (queues: 2, factor: 1.25)
    /// The clocks of the log and of the monitor drift apart, so the time of one incident may vary by this much.
    private static let clockTolerance: Seconds = 1

    /// The most quorum queues that one node has led.
    private var leaderPeaks = Trail<Int>()
    private var connections = Trail<[String: Int]>()
    /// The time of the newest incident, from the earliest time at which it may have begun to when it was detected.
    private var incident: ClosedRange<Seconds>?
    private var leaderPeakBefore: Int?
    /// The clients that have not fully reconnected, each with its number of connections before the incident.
    private var awaitedClients: [String: Int] = [:]
    private var connectionsBefore: Int?

    /// The result of the last comparison of connections; nil if there was none, or if it was inconclusive.
    private var missingClients: [String]?
    /// The leader's node of each quorum queue, as of the last comparison.
    private var leaders: [String] = []

    /// Records a list of all queues or all connections, and ignores any other reading. Once the clients have had time
    /// to return after an incident, the list is also compared with those from before it.
    mutating func record(_ reading: Reading, at now: Seconds) {
        switch reading {
        case .queues(let queues):
            leaderPeaks.add(at: now) { Self.countsByNode(Self.leaders(of: queues)).values.max() ?? 0 }
            if isGraceOver(at: now) { leaders = Self.leaders(of: queues) }
        case .connections(let list):
            connections.add(at: now) { Self.clients(of: list) }
            guard isGraceOver(at: now), connectionsBefore != nil else { return }
            compare(Self.clients(of: list))
        default: break
        }
    }

    private func isGraceOver(at now: Seconds) -> Bool { incident.map { now >= $0.upperBound + Self.grace } ?? false }

    /// Finds the clients that have fewer connections than before the incident.
    private mutating func compare(_ currentClients: [String: Int]) {
        awaitedClients = awaitedClients.filter { name, expectedCount in
            (currentClients[name] ?? 0) < expectedCount
        }
        // A client that connected just before the incident is not in `awaitedClients`. So do not report that all
        // clients are back until the total number of connections has also recovered.
        let hasFewerConnections = currentClients.values.reduce(0, +) < (connectionsBefore ?? 0)
        // Once all clients have been reported as back, a later fall in the total does not undo it.
        let wereAllClientsBack = missingClients == []
        let isUndecided = awaitedClients.isEmpty && !wereAllClientsBack && hasFewerConnections
        missingClients = isUndecided ? nil : awaitedClients.keys.sorted()
    }

    /// Checks the state for a new incident, and returns the aftermath of the newest incident.
    mutating func evaluate(_ state: MonitorState, absences: [Absence], at now: Seconds) -> Aftermath {
        let log = state.clusterLog
        // Convert the incident's times from the log's clock to the monitor's, by way of the wall clock.
        let wallClockAtMonitorStart = state.wallClock
        let times = log.incidents.last.map { incident in
            (
                earliest: log.wallClock(at: incident.earliest) - wallClockAtMonitorStart,
                seen: log.wallClock(at: incident.at) - wallClockAtMonitorStart
            )
        }
        guard let times, now - times.seen < Self.lifetime else {
            incident = nil
            return Aftermath()
        }
        let knownIncidentTime = incident?.upperBound ?? -.infinity
        let isNewIncident = abs(times.seen - knownIncidentTime) > Self.clockTolerance
        if isNewIncident { begin(min(times.earliest, times.seen)...times.seen) }
        return summary(in: log.cluster, absences: isGraceOver(at: now) ? absences.filter(\.followsNodeFailure) : [])
    }

    /// The findings of the latest comparisons.
    private func summary(in cluster: Cluster, absences: [Absence]) -> Aftermath {
        var aftermath = Aftermath()
        if let missing = missingClients, !missing.isEmpty {
            let verb = missing.count == 1 ? "has" : "have"
            aftermath.findings.append("\(missing.listed) \(verb) not reconnected.")
        }
        let unconsumed = absences.filter { $0.kind == .consumers }.map(\.queue.name)
        if !unconsumed.isEmpty { aftermath.findings.append("Consumers are missing on \(unconsumed.listed).") }
        let silent = absences.filter { $0.kind == .traffic }.map(\.queue.name)
        if !silent.isEmpty { aftermath.findings.append("Publishing to \(silent.listed) has not resumed.") }
        if let imbalance = imbalance(in: cluster) { aftermath.findings.append(imbalance) }
        aftermath.comparedConnections = missingClients == nil ? nil : connectionsBefore
        return aftermath
    }

    /// Starts following a new incident: awaits the clients that appear in both of the last two readings before it.
    /// Anything still missing from an earlier incident continues to be awaited.
    private mutating func begin(_ times: ClosedRange<Seconds>) {
        if incident == nil {
            leaderPeakBefore = nil
            awaitedClients = [:]
        }
        incident = times
        if let peak = leaderPeaks.lastTwo(before: times.lowerBound).last {
            // An earlier incident may already have skewed the leaders, so keep the lower figure.
            leaderPeakBefore = min(leaderPeakBefore ?? peak, peak)
        }
        let earlierClients = connections.lastTwo(before: times.lowerBound)
        if let first = earlierClients.first, let last = earlierClients.last {
            awaitedClients.merge(Self.commonCounts(first, last), uniquingKeysWith: max)
        }
        connectionsBefore = earlierClients.last?.values.reduce(0, +)
        missingClients = nil
        leaders = []
    }

    /// The keys that both readings have, each with the lower of its two counts.
    private static func commonCounts<Key>(_ first: [Key: Int], _ last: [Key: Int]) -> [Key: Int] {
        var counts: [Key: Int] = [:]
        for (key, lastCount) in last {
            if let firstCount = first[key] { counts[key] = min(firstCount, lastCount) }
        }
        return counts
    }

    /// Advice to rebalance if one node leads too many quorum queues. Nil until all nodes are back, because the leaders
    /// cannot be spread before then.
    private func imbalance(in cluster: Cluster) -> String? {
        let queuesLedByNode = Self.countsByNode(leaders)
        // Of two nodes that lead equally many queues, the one whose name comes first is reported.
        func leadsFewer(_ left: (key: String, value: Int), _ right: (key: String, value: Int)) -> Bool {
            left.value == right.value ? left.key > right.key : left.value < right.value
        }
        guard cluster.nodes.count > 1, cluster.nodes.allSatisfy({ $0.state == .running }),
            let (node, leaderCount) = queuesLedByNode.max(by: leadsFewer)
        else { return nil }
        let fairShare = (Double(leaders.count) / Double(cluster.nodes.count)).rounded(.up)
        // An imbalance that existed before the incident was not caused by it, and is not reported.
        let isWorseThanBefore = leaderCount > leaderPeakBefore ?? 0
        let isWellAboveFairShare =
            leaderCount >= Int(fairShare) + Self.excess.queues && Double(leaderCount) > fairShare * Self.excess.factor
        guard isWorseThanBefore, isWellAboveFairShare else { return nil }
        return "\(node) leads \(leaderCount) of \(leaders.count) quorum queues: rebalance the leaders."
    }

    private static func leaders(of queues: [QueueInfo]) -> [String] {
        queues.filter { $0.type == .quorum }.compactMap(\.leader)
    }

    private static func countsByNode(_ leaders: [String]) -> [String: Int] {
        Dictionary(leaders.map { ($0, 1) }, uniquingKeysWith: +)
    }

    /// The number of connections of each client. A client without a name is identified by its user and host. Warren's
    /// own probe and tail connections are left out, because they open and close regardless of any incident.
    private static func clients(of connections: [ConnectionInfo]) -> [String: Int] {
        let names = connections.filter { !$0.isWarrensOwn }.map {
            $0.client.given ?? "\($0.user ?? "a client") at \($0.peerHost ?? "an unknown host")"
        }
        return Dictionary(names.map { ($0, 1) }, uniquingKeysWith: +)
    }
}
