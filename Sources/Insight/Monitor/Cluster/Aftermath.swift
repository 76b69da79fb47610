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
/// that are polled for the diagnosis.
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

    /// The consumers, publishers and leaders of the queues at one time.
    private struct Use: Sendable {
        var consumers: [QueueID: Int] = [:]
        var published: Set<QueueID> = []
        /// The most quorum queues that one node leads.
        var mostLedByOneNode = 0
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

    private var uses = Trail<Use>()
    private var connections = Trail<[String: Int]>()
    /// The time of the newest incident, from the earliest time at which it may have begun to when it was detected.
    private var incident: ClosedRange<Seconds>?
    /// The consumers and the publishing that were seen before the incident, and have not returned yet.
    private var awaitedUse = Use()
    /// The clients that have not fully reconnected, each with its number of connections before the incident.
    private var awaitedClients: [String: Int] = [:]
    private var connectionsBefore: Int?

    /// The result of the last comparison of connections; nil if there was none, or if it was inconclusive.
    private var missingClients: [String]?
    private var queueFindings: [String] = []
    /// The leader's node of each quorum queue, as of the last comparison.
    private var leaders: [String] = []

    /// Records a list of all queues or all connections, and ignores any other reading. Once the clients have had time
    /// to return after an incident, the list is also compared with those from before it.
    mutating func record(_ reading: Reading, at now: Seconds) {
        let isGraceOver = if let incident { now >= incident.upperBound + Self.grace } else { false }
        switch reading {
        case .queues(let queues):
            uses.add(at: now) { Self.use(of: queues) }
            if isGraceOver { compare(queues) }
        case .connections(let list):
            connections.add(at: now) { Self.clients(of: list) }
            guard isGraceOver, connectionsBefore != nil else { return }
            compare(Self.clients(of: list))
        default: break
        }
    }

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
    mutating func evaluate(_ state: MonitorState, at now: Seconds) -> Aftermath {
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
        return summary(in: log.cluster)
    }

    /// The findings of the latest comparisons.
    private func summary(in cluster: Cluster) -> Aftermath {
        var aftermath = Aftermath()
        if let missing = missingClients, !missing.isEmpty {
            let verb = missing.count == 1 ? "has" : "have"
            aftermath.findings.append("\(missing.listed) \(verb) not reconnected.")
        }
        aftermath.findings += queueFindings
        if let imbalance = imbalance(in: cluster) { aftermath.findings.append(imbalance) }
        aftermath.comparedConnections = missingClients == nil ? nil : connectionsBefore
        return aftermath
    }

    /// Starts following a new incident: awaits the consumers, publishers and clients that appear in both of the last
    /// two readings before it. Anything still missing from an earlier incident continues to be awaited.
    private mutating func begin(_ times: ClosedRange<Seconds>) {
        if incident == nil {
            awaitedUse = Use()
            awaitedClients = [:]
        }
        incident = times
        let earlierUses = uses.lastTwo(before: times.lowerBound)
        if let first = earlierUses.first, let last = earlierUses.last {
            awaitedUse.consumers.merge(Self.commonCounts(first.consumers, last.consumers), uniquingKeysWith: max)
            awaitedUse.published.formUnion(first.published.intersection(last.published))
            // An earlier incident may already have skewed the leaders, so keep the lower figure.
            let hasEarlierFigure = awaitedUse.mostLedByOneNode > 0
            awaitedUse.mostLedByOneNode =
                hasEarlierFigure ? min(awaitedUse.mostLedByOneNode, last.mostLedByOneNode) : last.mostLedByOneNode
        }
        let earlierClients = connections.lastTwo(before: times.lowerBound)
        if let first = earlierClients.first, let last = earlierClients.last {
            awaitedClients.merge(Self.commonCounts(first, last), uniquingKeysWith: max)
        }
        connectionsBefore = earlierClients.last?.values.reduce(0, +)
        missingClients = nil
        queueFindings = []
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

    /// Finds the queues whose consumers or publishers have not returned. Skips a queue that is down or has no
    /// statistics yet, because its figures say nothing about its clients. Also notes the leaders, for `imbalance`.
    private mutating func compare(_ queues: [QueueInfo]) {
        var missingConsumers: [String] = []
        var silentQueues: [String] = []
        for queue in queues.sorted(by: { $0.id < $1.id }) where !queue.isDown {
            guard let consumers = queue.consumers else { continue }
            if consumers >= (awaitedUse.consumers[queue.id] ?? 0) { awaitedUse.consumers[queue.id] = nil }
            if queue.isPublishedTo { awaitedUse.published.remove(queue.id) }
            if let expectedConsumers = awaitedUse.consumers[queue.id] {
                missingConsumers.append("\(queue.name) (\(consumers) of \(expectedConsumers))")
            }
            if awaitedUse.published.contains(queue.id) { silentQueues.append(queue.name) }
        }
        queueFindings =
            (missingConsumers.isEmpty ? [] : ["Consumers are missing on \(missingConsumers.listed)."])
            + (silentQueues.isEmpty ? [] : ["Publishing to \(silentQueues.listed) has not resumed."])
        leaders = Self.leaders(of: queues)
    }

    /// Advice to rebalance if one node leads too many quorum queues. Nil until all nodes are back, because the leaders
    /// cannot be spread before then.
    private func imbalance(in cluster: Cluster) -> String? {
        let queuesLedByNode = Dictionary(leaders.map { ($0, 1) }, uniquingKeysWith: +)
        // Of two nodes that lead equally many queues, the one whose name comes first is reported.
        func leadsFewer(_ left: (key: String, value: Int), _ right: (key: String, value: Int)) -> Bool {
            left.value == right.value ? left.key > right.key : left.value < right.value
        }
        guard cluster.nodes.count > 1, cluster.nodes.allSatisfy({ $0.state == .running }),
            let (node, leaderCount) = queuesLedByNode.max(by: leadsFewer)
        else { return nil }
        let fairShare = (Double(leaders.count) / Double(cluster.nodes.count)).rounded(.up)
        // An imbalance that existed before the incident was not caused by it, and is not reported.
        let isWorseThanBefore = leaderCount > awaitedUse.mostLedByOneNode
        let isWellAboveFairShare =
            leaderCount >= Int(fairShare) + Self.excess.queues && Double(leaderCount) > fairShare * Self.excess.factor
        guard isWorseThanBefore, isWellAboveFairShare else { return nil }
        return "\(node) leads \(leaderCount) of \(leaders.count) quorum queues: rebalance the leaders."
    }

    private static func leaders(of queues: [QueueInfo]) -> [String] {
        queues.filter { $0.type == .quorum }.compactMap(\.leader)
    }

    /// Summarizes how the queues are used. Exclusive queues are left out, because they do not outlive their connection.
    private static func use(of queues: [QueueInfo]) -> Use {
        var use = Use()
        for queue in queues where queue.exclusive != true {
            if let consumers = queue.consumers, consumers > 0 { use.consumers[queue.id] = consumers }
            if queue.isPublishedTo { use.published.insert(queue.id) }
        }
        use.mostLedByOneNode = Dictionary(leaders(of: queues).map { ($0, 1) }, uniquingKeysWith: +).values.max() ?? 0
        return use
    }

    /// The number of connections of each client. A client without a name is identified by its user and host. Warren's
    /// own probe and tail connections are left out, because they open and close regardless of any incident.
    private static func clients(of connections: [ConnectionInfo]) -> [String: Int] {
        let applicationConnections = connections.filter { connection in
            guard connection.client.product == "Warren" else { return true }
            // The demo's services use Warren's client library too, but give their connections names of their own.
            guard let name = connection.client.given else { return false }
            return !name.hasPrefix("warren")
        }
        let names = applicationConnections.map {
            $0.client.given ?? "\($0.user ?? "a client") at \($0.peerHost ?? "an unknown host")"
        }
        return Dictionary(names.map { ($0, 1) }, uniquingKeysWith: +)
    }
}

extension QueueInfo {
    fileprivate var isPublishedTo: Bool { (self.messageStats?.publish?.rate ?? 0) > 0 }
}
