import WarrenManagementModel

/// Adds up the counters of all nodes into the statistics that the management API would report.
///
/// A counter lives on the client's node. It appears with its first message, and vanishes some time after its channel or
/// queue. So each series is compared with its own last value, and only the increases are added.
struct CounterLedger: Sendable {
    /// What a sum of counters belongs to.
    enum Owner: Hashable, Sendable {
        case broker
        case vhost(ExactName)
        case queue(QueueID)
        /// The messages that went into an exchange, and the copies that it has routed.
        case exchange(ObjectID), routes(ObjectID)
        case channel(String)
    }

    /// Tells this ledger's counters from those of any other source, with which they must not be compared.
    let id = Int.random(in: 1...Int(Int32.max))
    private(set) var statistics: [Owner: MessageStats] = [:]
    private(set) var connectionsCreated: Measured?
    /// Whether the counters come with rates, which takes two scrapes.
    private(set) var hasRates = false
    private var last: (nodes: [NodeMetrics], at: Duration)?

    /// Adds a scrape of all nodes.
    ///
    /// - Parameter countsByQueue: Whether queues and exchanges have counters of their own. Otherwise they get those of
    ///   their channels.
    mutating func add(_ nodes: [NodeMetrics], countsByQueue: Bool, at now: Duration) {
        var increases: [Owner: MessageStats] = [:]
        var newConnections = 0
        for node in nodes {
            let earlier = last?.nodes.first { $0.node == node.node }
            let rowBySubject = Dictionary((earlier?.rows ?? []).enumerated().map { ($1, $0) }) { $1 }
            let earlierRows = node.rows.map { rowBySubject[$0] }
            for (index, series) in Series.all.enumerated() {
                node.forEachValue(of: index) { row, value in
                    let earlierValue = earlierRows[row].flatMap { earlier?[index, $0] } ?? 0
                    // A counter that has fallen has started again from zero.
                    let increase = value < earlierValue ? value : value - earlierValue
                    if case .connectionsCreated = series.figure { newConnections &+= increase }
                    guard case .messages(let flow, let counters) = series.figure else { return }
                    for owner in node.owners(of: flow, in: row, countsByQueue: countsByQueue) {
                        increases[owner, default: MessageStats()].add(increase, to: counters)
                    }
                }
            }
        }
        let seconds = last.map { (now - $0.at) / .seconds(1) }
        keepOwners(in: nodes, or: increases)
        for owner in Set(statistics.keys).union(increases.keys) {
            statistics[owner, default: MessageStats()].advance(by: increases[owner] ?? MessageStats(), in: seconds)
        }
        connectionsCreated = Measured(connectionsCreated, raisedBy: newConnections, in: seconds)
        hasRates = seconds != nil
        last = (nodes, now)
    }

    /// Forgets the objects that are gone. A queue keeps its sums while it exists, even if its channels have closed.
    private mutating func keepOwners(in nodes: [NodeMetrics], or increases: [Owner: MessageStats]) {
        let queues = nodes.flatMap(\.rows).compactMap(\.queueID)
        let existing = Set([Owner.broker] + queues.flatMap { [Owner.queue($0), .vhost($0.vhost.exact)] })
        statistics = statistics.filter { increases[$0.key] != nil || existing.contains($0.key) }
    }
}

extension NodeMetrics {
    /// The name under which the channel of a row is listed; nil if the row is not about a channel.
    func channelName(in row: Int) -> String? { rows[row].channel.map { "\($0.wrappedValue) on \(node ?? "its node")" } }

    fileprivate func owners(of flow: Series.Flow, in row: Int, countsByQueue: Bool) -> [CounterLedger.Owner] {
        typealias Owner = CounterLedger.Owner
        let subject = rows[row]
        let queue = subject.queueID.map(Owner.queue)
        if flow == .routed { return [queue, subject.exchangeID.map(Owner.routes)].compactMap { $0 } }
        let channel = channelName(in: row).map(Owner.channel)
        if let channel, countsByQueue { return [channel] }
        return [channel, queue, subject.exchangeID.map(Owner.exchange), subject.vhost.map(Owner.vhost), .broker]
            .compactMap { $0 }
    }
}

extension MessageStats {
    fileprivate mutating func add(_ count: Int, to counters: [Series.Path<MessageStats, Measured>]) {
        for counter in counters { self[keyPath: counter] = Measured((self[keyPath: counter]?.value ?? 0) &+ count) }
    }

    fileprivate mutating func advance(by increases: MessageStats, in seconds: Double?) {
        for counter in Self.counters where self[keyPath: counter] != nil || increases[keyPath: counter] != nil {
            self[keyPath: counter] = Measured(
                self[keyPath: counter], raisedBy: increases[keyPath: counter]?.value ?? 0, in: seconds)
        }
    }
}

extension Measured {
    fileprivate init(_ earlier: Measured?, raisedBy increase: Int, in seconds: Double?) {
        self.init((earlier?.value ?? 0) &+ increase, rate: seconds.map { Double(increase) / $0 })
    }
}
