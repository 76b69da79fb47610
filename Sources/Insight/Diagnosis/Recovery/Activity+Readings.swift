import WarrenBasics
import WarrenManagementModel

extension Activity {
    /// A shorter break is not noted, because it is a worker's restart, or uneven traffic.
    private static let minPause: Seconds = 60
    /// After a disruption, traffic counts as stopped once nothing has arrived for this long.
    private static let minSilenceAfterDisruption: Seconds = 15
    private static let maxClients = 3

    /// The consumers of a queue after its newest readings; nil if it has never had any.
    static func consumers(of queue: QueueFacts, continuing known: Activity?) -> Activity? {
        let now = queue.record.consumerCounts.end
        if queue.hasApplicationConsumers {
            var activity =
                known ?? Activity(.consumers, since: queue.consumedFor.isFinite ? now - queue.consumedFor : now)
            activity.observe(at: now)
            let channels = queue.applicationChannels + queue.readerConnections
            activity.nodes.formUnion(channels.compactMap(\.node) + queue.homeNodes)
            activity.remember(channels.compactMap { queue.facts.client(of: $0, in: queue.id.vhost) }, queue.facts)
            return activity
        }
        guard var activity = known, !queue.hasReaders else { return known }
        let isShortBreak = now - activity.seenAt < queue.facts.scaled(minPause)
        if !isShortBreak || activity.disruption != nil { activity.stop() }
        return activity
    }

    /// The traffic of a queue after its newest readings; nil if it has never been steady.
    static func traffic(of queue: QueueFacts, continuing known: Activity?) -> Activity? {
        guard let arrivals = Arrivals(queue) else { return known }
        let facts = queue.facts
        let now = queue.history.end
        guard known != nil || arrivals.isSteady else { return nil }
        var activity = known ?? Activity(.traffic, since: now - facts.patience, usualPause: arrivals.longestPause)
        if let arrival = activity.newArrival(in: arrivals) {
            activity.observe(at: arrival)
            // The broker does not say who publishes to a queue, so any connection of its vhost may do so.
            activity.nodes.formUnion(facts.nodesWithClients[queue.id.vhost.exact, default: []].union(queue.homeNodes))
            activity.remember((facts.publishingLinks[queue.id] ?? []).map(\.client), facts)
        }
        let minSilence = activity.disruption == nil ? facts.scaled(minPause) : minSilenceAfterDisruption
        let isSilent = arrivals.quietSince.map { now - $0 >= minSilence } ?? true
        guard isSilent, activity.stoppedAt == nil else { return activity }
        activity.stop()
        activity.finalCount = arrivals.count
        return activity
    }

    /// The time of an arrival that shows the traffic to go on; nil if there is no new one. After a disruption any
    /// message is enough. After an ordinary pause the traffic must be steady again.
    private func newArrival(in arrivals: Arrivals) -> Seconds? {
        guard let stoppedAt else { return arrivals.latest.flatMap { $0 > seenAt ? $0 : nil } }
        guard arrivals.count != finalCount, likelyCause != nil || arrivals.isSteady else { return nil }
        return max(stoppedAt, arrivals.latest ?? stoppedAt)
    }

    /// Replaces the clients only by those that have stayed for a while, so that a passing client does not hide the one
    /// that must be restarted.
    private mutating func remember(_ current: [Client], _ facts: Facts) {
        let lasting = current.filter { client in
            let age = facts.observed.clients.connections[client.connection].flatMap { facts.age(of: $0.info) }
            return age ?? .infinity >= facts.patience
        }
        guard clients.isEmpty || !lasting.isEmpty else { return }
        let chosen = (lasting.isEmpty ? current : lasting).sorted { $0.connection < $1.connection }
        clients = chosen.uniqued(on: \.connection).prefix(Self.maxClients).map {
            Client(connection: $0.connection, name: $0.name, vhost: $0.vhost, user: $0.user)
        }
    }
}

extension QueueFacts {
    /// Whether it has a consumer of any protocol, which may be Warren's own.
    var hasReaders: Bool { (record.consumerCount ?? 0) > 0 || !readerConnections.isEmpty }

    /// False if its consumers are Warren's own, or have not been listed yet.
    fileprivate var hasApplicationConsumers: Bool {
        guard readerConnections.isEmpty else { return true }
        guard hasConsumers else { return false }
        // Consumers that cannot be listed count as an application's.
        if facts.observed.lacksConsumers { return true }
        return (record.consumers ?? []).contains { !$0.isWarrensOwn }
    }

    fileprivate var applicationChannels: [ChannelDetails] {
        (record.consumers ?? []).compactMap { $0.isWarrensOwn ? nil : $0.channelDetails }
    }

    /// The connections that read it with the stream protocol.
    fileprivate var readerConnections: [ChannelDetails] {
        guard record.type == .stream, facts.has(.streamReaders) else { return [] }
        return facts.observed.streams.readers.values.filter { $0.info.queue == id }.compactMap(\.info.connection)
    }

    /// The node that stores or leads it, if that is known.
    fileprivate var homeNodes: [String] {
        [record.info?.leader, record.info?.node, record.screening?.entry.node].compactMap { $0 }
    }
}
