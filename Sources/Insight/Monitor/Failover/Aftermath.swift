import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel

/// What has not returned to the way it was before the last incident.
package struct Aftermath: Hashable, Sendable, Codable {
    /// Whole sentences: the clients and consumers that have not returned, the queues without publishes, and uneven leaders.
    package internal(set) var findings: [String] = []
    /// How many connections there were before the incident; nil until they have been compared with those after it.
    package internal(set) var comparedConnections: Int?

    /// An aftermath of which nothing is known.
    package init() {}

    /// The findings, or else that all clients are back; nil if nothing was compared.
    package var text: String? {
        guard findings.isEmpty else { return findings.joined(separator: " ") }
        return comparedConnections.flatMap { $0 > 0 ? "All clients are back (\($0.counting("connection")))." : nil }
    }
}

/// Remembers who used a broker, and compares that with the time after an incident. It reads the lists of the diagnosis.
struct AftermathWatch: Sendable {
    /// The last readings of one list, some seconds apart.
    private struct Trail<Value: Sendable>: Sendable {
        private var readings: [(at: Seconds, value: Value)] = []

        /// `value` is computed only if it is kept.
        mutating func add(at now: Seconds, _ value: () -> Value) {
            guard now - (readings.last?.at ?? -.infinity) >= AftermathWatch.spacing else { return }
            readings = readings.suffix(AftermathWatch.maxReadings - 1) + [(now, value())]
        }

        /// The last two readings before a time. Something that appears in only one of them may have ended by itself.
        func pair(before time: Seconds) -> [Value] { readings.filter { $0.at <= time }.suffix(2).map(\.value) }
    }

    /// The use of the queues at one time.
    private struct Use: Sendable {
        var consumers: [QueueID: Int] = [:]
        var published: Set<QueueID> = []
        /// The most quorum queues that one node leads.
        var mostLed = 0
    }

    /// The minimum time between two kept readings.
    private static let spacing: Seconds = 9
    private static let maxReadings = 12
    /// Clients need this long to reconnect, and the broker's statistics to show it.
    private static let grace: Seconds = 15
    /// After this time, a missing client is no longer attributed to the incident.
    private static let lifetime: Seconds = 900
    /// Leaders need rebalancing if one node exceeds its fair share by both this many queues and this factor.
    private static let excess = (queues: 2, factor: 1.25)
    /// The clocks of the log and of the monitor drift apart, so the time of one incident may vary by this much.
    private static let clockTolerance: Seconds = 1

    private var uses = Trail<Use>()
    private var connections = Trail<[String: Int]>()
    /// When the newest incident may have begun, and when it was certain.
    private var incident: ClosedRange<Seconds>?
    /// What there was before it, and has not been seen since.
    private var awaited = Use()
    private var awaitedClients: [String: Int] = [:]
    private var connectionsBefore: Int?

    private var missingClients: [String]?
    private var queueFindings: [String] = []
    private var leaders: [String] = []

    /// Takes a list of all queues or all connections, and ignores any other reading.
    mutating func take(_ reading: Reading, at now: Seconds) {
        let isDue = incident.map { now >= $0.upperBound + Self.grace } == true
        switch reading {
        case .queues(let queues):
            uses.add(at: now) { Self.use(of: queues) }
            if isDue { compare(queues) }
        case .connections(let list):
            connections.add(at: now) { Self.clients(of: list) }
            guard isDue, connectionsBefore != nil else { return }
            let present = Self.clients(of: list)
            awaitedClients = awaitedClients.filter { present[$0.key] ?? 0 < $0.value }
            // A client that had only just connected is not named as missing, but not all clients are back until it is.
            let isUndecided =
                awaitedClients.isEmpty && missingClients != [] && present.values.reduce(0, +) < connectionsBefore ?? 0
            missingClients = isUndecided ? nil : awaitedClients.keys.sorted()
        default: break
        }
    }

    /// Notes a new incident in the state, and returns what is known about the newest one.
    mutating func evaluate(_ state: MonitorState, at now: Seconds) -> Aftermath {
        let log = state.clusterLog
        let times = log.incidents.last.map { incident in
            (
                earliest: log.wallClock(at: incident.earliest) - state.wallClock,
                seen: log.wallClock(at: incident.at) - state.wallClock
            )
        }
        guard let times, now - times.seen < Self.lifetime else {
            incident = nil
            return Aftermath()
        }
        let isNewIncident = abs(times.seen - (incident?.upperBound ?? -.infinity)) > Self.clockTolerance
        if isNewIncident { begin(min(times.earliest, times.seen)...times.seen) }
        var aftermath = Aftermath()
        if let missing = missingClients, !missing.isEmpty {
            let verb = missing.count == 1 ? "has" : "have"
            aftermath.findings.append("\(missing.listed) \(verb) not reconnected.")
        }
        aftermath.findings += queueFindings
        if let imbalance = imbalance(in: log.cluster) { aftermath.findings.append(imbalance) }
        aftermath.comparedConnections = missingClients == nil ? nil : connectionsBefore
        return aftermath
    }

    /// Starts following a new incident. Anything still missing from an earlier incident continues to be awaited.
    private mutating func begin(_ times: ClosedRange<Seconds>) {
        if incident == nil {
            awaited = Use()
            awaitedClients = [:]
        }
        incident = times
        let before = uses.pair(before: times.lowerBound)
        if let first = before.first, let last = before.last {
            awaited.consumers.merge(Self.lasting(first.consumers, last.consumers), uniquingKeysWith: max)
            awaited.published.formUnion(first.published.intersection(last.published))
            awaited.mostLed = awaited.mostLed > 0 ? min(awaited.mostLed, last.mostLed) : last.mostLed
        }
        let clients = connections.pair(before: times.lowerBound)
        let lasting = clients.first.map { Self.lasting($0, clients.last ?? [:]) }
        awaitedClients.merge(lasting ?? [:], uniquingKeysWith: max)
        connectionsBefore = clients.last?.values.reduce(0, +)
        missingClients = nil
        queueFindings = []
        leaders = []
    }

    private static func lasting<Key>(_ first: [Key: Int], _ last: [Key: Int]) -> [Key: Int] {
        last.reduce(into: [:]) { lasting, each in lasting[each.key] = first[each.key].map { min($0, each.value) } }
    }

    /// A queue that is down, or has no statistics yet, says nothing about its clients.
    private mutating func compare(_ queues: [QueueInfo]) {
        var short: [String] = []
        var silent: [String] = []
        for queue in queues.sorted(by: { $0.id < $1.id }) where !queue.isDown {
            guard let consumers = queue.consumers else { continue }
            if consumers >= awaited.consumers[queue.id] ?? 0 { awaited.consumers[queue.id] = nil }
            if queue.isPublishedTo { awaited.published.remove(queue.id) }
            if let before = awaited.consumers[queue.id] { short.append("\(queue.name) (\(consumers) of \(before))") }
            if awaited.published.contains(queue.id) { silent.append(queue.name) }
        }
        queueFindings =
            (short.isEmpty ? [] : ["Consumers are missing on \(short.listed)."])
            + (silent.isEmpty ? [] : ["Publishing to \(silent.listed) has not resumed."])
        leaders = Self.leaders(of: queues)
    }

    /// Leaders can be spread only when all nodes are back.
    private func imbalance(in cluster: Cluster) -> String? {
        let counts = Dictionary(leaders.map { ($0, 1) }, uniquingKeysWith: +)
        guard cluster.nodes.count > 1, cluster.nodes.allSatisfy({ $0.state == .running }),
            let (node, led) = counts.max(by: { ($0.value, $1.key) < ($1.value, $0.key) })
        else { return nil }
        let share = (Double(leaders.count) / Double(cluster.nodes.count)).rounded(.up)
        guard led > awaited.mostLed, led >= Int(share) + Self.excess.queues, Double(led) > share * Self.excess.factor
        else { return nil }
        return "\(node) leads \(led) of \(leaders.count) quorum queues: rebalance the leaders."
    }

    private static func leaders(of queues: [QueueInfo]) -> [String] {
        queues.filter { $0.type == .quorum }.compactMap(\.leader)
    }

    /// An exclusive queue does not outlive its connection.
    private static func use(of queues: [QueueInfo]) -> Use {
        var use = Use()
        for queue in queues where queue.exclusive != true {
            if let consumers = queue.consumers, consumers > 0 { use.consumers[queue.id] = consumers }
            if queue.isPublishedTo { use.published.insert(queue.id) }
        }
        use.mostLed = Dictionary(leaders(of: queues).map { ($0, 1) }, uniquingKeysWith: +).values.max() ?? 0
        return use
    }

    /// The number of connections of each client. One that has given no name is known by its user and its host. Warren's
    /// own probe and tails come and go by themselves.
    private static func clients(of connections: [ConnectionInfo]) -> [String: Int] {
        let names = connections.filter {
            $0.client.product != "Warren" || $0.client.given?.hasPrefix("warren") == false
        }.map { $0.client.given ?? "\($0.user ?? "a client") at \($0.peerHost ?? "an unknown host")" }
        return Dictionary(names.map { ($0, 1) }, uniquingKeysWith: +)
    }
}

extension QueueInfo {
    fileprivate var isPublishedTo: Bool { self.messageStats?.publish?.rate ?? 0 > 0 }
}
