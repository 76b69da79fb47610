import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Everything that has been read from a broker, with its history. It draws no conclusions.
struct Observations: Sendable {
    /// An object as it was last listed, with its figures over time.
    struct Tracked<Info: Sendable>: Sendable {
        @Indirect var info: Info
        var history = Timeline<StatsSample>()
        /// Whether the broker has been asked for the history that it stores for this object.
        var hasPast = false
        /// Whether that request brought no samples.
        var lacksSamples = false
        /// When the object was last requested alone, and when such a request was last answered.
        var askedAt, answeredAt: Seconds?
    }

    struct Connection: Sendable {
        @Indirect private(set) var info: ConnectionInfo
        /// Derived from ``info`` once, because the rules need it for each consumer in each evaluation.
        private(set) var client: Client
        var channels = Timeline<Int>()
        /// The last answer to a request for this connection's channel count, and whether the broker has refused one.
        var counted: (channels: Int, at: Seconds)?
        var isCountRefused = false
        /// The bytes sent to an MQTT client. They stand in for its deliveries, which the broker does not count.
        var sent = Timeline<Int>()
        /// The connection's AMQP 1.0 links by their IDs, and when they were last requested.
        var links: [[Int]: Timeline<Link>] = [:]
        var askedAt: Seconds?

        init(info: ConnectionInfo) {
            self.info = info
            client = Client(info)
        }

        mutating func record(_ newInfo: ConnectionInfo) {
            info = newInfo
            client = Client(newInfo)
        }

        /// A repeated answer does not undo a rise that the list has shown since.
        mutating func record(channelCount count: Int, at now: Seconds) {
            if count == counted?.channels { channels.extend(to: now) } else { channels.append(count, at: now) }
            counted = (count, now)
        }
    }

    /// The maximum difference in age between the figures of one response, counted in the broker's statistics intervals.
    /// RabbitMQ's figures are 3 to 10 s old.
    private static let lagIntervals = 2.0
    /// The lag that is assumed for a broker whose figures are always current.
    private static let minLag: Seconds = 1
    /// The figures in a list can be this old, so a response about a single object is preferred to them for this long.
    private static let maxListAge: Seconds = 5
    /// How long some records are kept for an object that is missing from the lists, because it may come back.
    private static var gracePeriod: Seconds { Timeline<Int>.maxGap }

    private(set) var broker: BrokerProfile?
    private(set) var capabilities = EndpointCapabilities(product: .other(""), version: "")
    private(set) var contactFailure: String?
    /// When each list was last read, and why the last attempt failed.
    private(set) var readAt: [Source: Seconds] = [:]
    private(set) var failures: [Source: String] = [:]
    private(set) var overdue: [Source] = []
    private(set) var rationed: [Source: Int] = [:]
    private(set) var repeats = RepeatedLists()
    /// The time for which the last stored answer of each list is known to be fresh. Even a new answer may have been
    /// cached for another client, at any time since Warren's previous request.
    private var freshAsOf: [Source: Seconds] = [:]
    private var firstReadAt: [Source: Seconds] = [:]
    private(set) var detailFailure: (reason: String, at: Seconds)?
    private(set) var startedAt: Seconds?

    private(set) var nodes: [NodeReport] = []
    /// When a node has last left or joined; nil if none is known to have.
    private(set) var nodesChangedAt: Seconds?
    /// The nodes that have an alarm, for a user who may not list the nodes.
    private(set) var alarmed: [NodeReport] = []
    private(set) var health = HealthChecks()
    private(set) var resources: [String: NodeRecord] = [:]
    private(set) var nodeCountsRecord = NodeCountsRecord()
    /// What the nodes themselves have counted; nil without usable metrics of all running nodes.
    var nodeCounts: NodeCounts? { nodeCountsRecord.counts }
    /// The count of refused logins for each node and protocol.
    private(set) var refusedLogins: [[String]: (info: RefusedLogins, count: Timeline<Int>)] = [:]
    /// The followers of a single leader: how many are connected, the most that were, and since when some are missing.
    private(set) var followers: (connected: Int, most: Int, missingSince: Seconds?)?
    private(set) var certificates: [ExpiringCertificate] = []
    private(set) var overview: Overview?
    private(set) var identity = BrokerIdentity()
    private(set) var connectionsCreated = Timeline<Int>()
    private(set) var vhosts: [ExactName: Tracked<VhostInfo>] = [:]
    /// When each stopped vhost was first listed as stopped.
    private(set) var vhostStops: [ExactName: Seconds] = [:]
    private(set) var queues = QueueTable()
    private(set) var backlogs: [QueueID: Backlog] = [:]
    private(set) var exchanges: [ObjectID: Tracked<ExchangeInfo>] = [:]
    private(set) var bindings: [BindingInfo] = []
    /// The queues that have lost their last binding, with that binding and the time at which it was first missed.
    private(set) var lostBindings: [QueueID: (binding: BindingInfo, at: Seconds)] = [:]
    /// The latest bindings of queues that have disappeared, oldest first.
    private(set) var unbindings: [Unbinding] = []
    private var bindingsReadAt: Seconds = 0
    private(set) var policies: [PolicyInfo] = []
    private(set) var channels: [String: Tracked<ChannelInfo>] = [:]
    /// For how long each channel has had publishes that wait for their confirms.
    private(set) var unconfirmed: [String: Timeline<Bool>] = [:]
    /// The history of flow control for each channel that was in flow control at one of the last two readings.
    private(set) var inFlow: [String: Timeline<Bool>] = [:]
    /// The publishes and acknowledgements in each open transaction.
    private(set) var uncommitted: [String: Timeline<Int>] = [:]
    private(set) var connections: [String: Connection] = [:]
    /// The MQTT clients by their IDs, each with the times at which its connections were opened.
    private(set) var devices: [ObjectID: (info: ConnectionInfo, connectedAt: Timeline<Int>)] = [:]
    private(set) var turnover: [ExactName: Turnover] = [:]
    private(set) var limits: (vhosts: [LimitInfo], users: [LimitInfo]) = ([], [])
    private(set) var shovels: [ObjectID: ShovelRecord] = [:]
    private(set) var federationLinks: [[String]: (info: FederationLink, ran: Timeline<Bool>)] = [:]
    private(set) var streamReaders: [[String]: (info: StreamReader, lag: Timeline<Int>, offset: Timeline<Int?>)] = [:]
    /// The stream publishers that have a name. The broker deduplicates their messages.
    private(set) var streamPublishers: [[String]: (info: StreamPublisher, confirmed: Timeline<Int>)] = [:]

    /// Stores a reading and adds its figures to the histories. If it is a list, also notes when that list was read, and
    /// clears the list's last failure.
    mutating func record(_ reading: Reading, at now: Seconds) {
        let previousReadAt = reading.source.flatMap { readAt[$0] }
        if let source = reading.source {
            readAt[source] = now
            firstReadAt[source] = firstReadAt[source] ?? now
            failures[source] = nil
            startedAt = startedAt ?? now
        }
        defer { updateIdentity { $0.review($1, at: now) } }
        guard traits.has(.delayedStatistics) else { return store(reading, at: now) }
        switch repeats.record(reading, at: now, lag: lag) {
        case .new: store(reading, at: now)
        case .unchanged: store(withNewestObjects(reading), at: now)
        // The histories end at the first of these answers, so no time passes in them.
        case .contradicted: return
        }
        if let source = reading.source { freshAsOf[source] = min(now, (previousReadAt ?? now) + lag) }
    }

    /// Takes the cluster that an earlier run has seen, to find out whether the same one answers now.
    mutating func restore(_ cluster: BrokerIdentity.Contents) { identity.restore(cluster) }

    private mutating func updateIdentity(_ update: (inout BrokerIdentity, Observations) -> Void) {
        var updated = identity
        update(&updated, self)
        identity = updated
    }

    /// By how much an object's history may overstate a standstill, because its last sample may be older than it is
    /// dated. `answeredAt` is when the object was last read alone, which is always fresh.
    func possibleAge(of history: Timeline<StatsSample>, in source: Source, answeredAt: Seconds?) -> Seconds {
        guard let listFreshAsOf = freshAsOf[source] else { return 0 }
        return max(0, history.end - max(listFreshAsOf, answeredAt ?? -.infinity))
    }

    func possibleAge(ofChannel name: String?) -> Seconds {
        guard let channel = name.flatMap({ channels[$0] }) else { return 0 }
        return possibleAge(of: channel.history, in: .channels, answeredAt: channel.answeredAt)
    }

    /// A repeated list in which the objects that have since been read alone have their newer figures.
    private func withNewestObjects(_ reading: Reading) -> Reading {
        switch reading {
        case .queues(let list): .queues(list.map { queues.records[$0.id]?.info ?? $0 })
        case .channels(let list): .channels(list.map { channels[$0.name]?.info ?? $0 })
        default: reading
        }
    }

    private mutating func store(_ reading: Reading, at now: Seconds) {
        switch reading {
        case .broker(let profile):
            broker = profile
            capabilities = profile.capabilities
            queues.broker = traits
        case .contact(let failure):
            if contactFailure != nil, failure == nil { identity.noteOutage(until: now) }
            contactFailure = failure
        case .failed(let source, let reason): failures[source] = reason
        case .nodes(let list): record(list, at: now)
        case .resources(let list): record(list, at: now)
        case .logins(let list): record(refusedLogins: list, at: now)
        case .certificates(let list): certificates = list
        case .nodePast(let name, let past): resources[name]?.record(past, at: now)
        case .writeAheadLog(let name, let log):
            resources[name]?.writeAheadLog = log
            resources[name]?.logAskedAt = now
        case .overdue(let sources): overdue = sources
        case .rationed(let intervals): rationed = intervals
        case .intervention: break
        case .detailFailed(let reason): detailFailure = (reason, now)
        case .alarms(let list): alarmed = list
        case .health(let checks): health = checks
        case .overview(let overview): record(overview, at: now)
        case .vhosts(let list): record(list, at: now)
        case .queues(let list): queues.record(list, at: now)
        case .counts(let entries): queues.record(entries, at: now)
        case .settings(let list): queues.record(list, policies: PolicyIndex(policies, on: capabilities), at: now)
        case .backlogs(let list): backlogs = Dictionary(list.map { ($0.id, $0) }) { first, _ in first }
        case .exchanges(let list): record(list, at: now)
        case .bindings(let list):
            // Leave out the default exchange, to which every queue is bound implicitly.
            record(list.filter { !$0.source.isEmpty }, at: now)
        case .policies(let list):
            if list != policies { queues.record(PolicyIndex(list, on: capabilities)) }
            policies = list
        case .consumers(let list):
            queues.record(list, isComplete: seesAllClients, at: now)
            noteConsumersConnections()
        case .channels(let list): record(list, at: now)
        case .connections(let list):
            record(list, at: now)
            noteConsumersConnections()
        case .limits(let vhosts, let users): limits = (vhosts, users)
        case .shovels(let list): record(shovels: list, at: now)
        case .federationLinks(let list): record(federationLinks: list, at: now)
        case .streamReaders(let list): record(streamReaders: list, at: now)
        case .streamPublishers(let list): record(streamPublishers: list, at: now)
        case .queue(let queue, let past):
            let uptime = queue.node.flatMap { resources[$0]?.latest.uptime }
            queues.record(queue.id, alone: queue, past: past?.withoutPadding(uptime: uptime), at: now)
        case .channel(let channel):
            record(channel, at: now)
            channels[channel.name]?.askedAt = now
            channels[channel.name]?.answeredAt = now
        case .channelPast(let name, let past): record(past, ofChannel: name, at: now)
        case .vhostPast(let name, let past):
            // A vhost's history holds only counters, so the message counts in the broker's samples are cleared.
            vhosts[name.exact]?.history.prepend(past, at: now) { $0.setLevels(ready: 0, unacked: 0, total: 0) }
            vhosts[name.exact]?.hasPast = true
            vhosts[name.exact]?.lacksSamples = past.figures.isEmpty
        case .userConnections(let user, let list): turnover[user.exact, default: Turnover()].record(list, at: now)
        case .channelCount(let name, let count): connections[name]?.record(channelCount: Self.clamped(count), at: now)
        case .links(let name, let links): record(links, ofConnection: name, at: now)
        case .nodeCounters(let list): nodeCountsRecord.record(list, of: nodes, at: now)
        case .clusterID(let id): identity.record(clusterID: id, at: now)
        case .unanswered(let request): record(unanswered: request, at: now)
        }
    }

    private mutating func record(_ overview: Overview, at now: Seconds) {
        if let earlier = self.overview, !overview.lacksFigures {
            // Counters that were missing would seem to have stood still, and those of another source to have jumped.
            if earlier.lacksFigures || earlier.counterSource != overview.counterSource { forgetCounters() }
        }
        self.overview = overview
        nodeCountsRecord.record(overview, at: now)
        updateIdentity { $0.record(overview, $1, at: now) }
        if let created = overview.connectionsCreated {
            connectionsCreated.append(Self.clamped(created.value), at: now)
        }
    }

    private mutating func forgetCounters() {
        queues.forgetHistories()
        connectionsCreated = Timeline()
        for index in vhosts.values.indices { vhosts.values[index].history = Timeline() }
        for index in exchanges.values.indices { exchanges.values[index].history = Timeline() }
        for index in channels.values.indices { channels.values[index].history = Timeline() }
    }

    private mutating func record(_ links: [Link], ofConnection name: String, at now: Seconds) {
        guard var connection = connections[name] else { return }
        Self.replace(&connection.links, by: links, key: \.id, new: { _ in Timeline() }) { history, link in
            history.append(link, at: now)
        }
        connection.askedAt = now
        connections[name] = connection
    }

    /// Records an unanswered request as done, so that it is not repeated at once.
    private mutating func record(unanswered request: DetailRequest, at now: Seconds) {
        switch request {
        case .queue(let id): queues.record(id, alone: nil, past: nil, at: now)
        case .channel(let name): channels[name]?.askedAt = now
        case .channelPast(let name):
            channels[name]?.hasPast = true
            channels[name]?.lacksSamples = true
        case .vhostPast(let name):
            vhosts[name.exact]?.hasPast = true
            vhosts[name.exact]?.lacksSamples = true
        case .nodePast(let name): resources[name]?.hasPast = true
        case .writeAheadLog(let name):
            resources[name]?.writeAheadLog = nil
            resources[name]?.logAskedAt = now
        case .userConnections(let user): turnover[user.exact, default: Turnover()].record([], at: now)
        case .channelCount(let name): connections[name]?.isCountRefused = true
        case .links(let name): connections[name]?.askedAt = now
        case .nodeCounters: nodeCountsRecord.record([], of: nodes, at: now)
        case .clusterID: identity.record(clusterID: nil, at: now)
        }
    }

    private mutating func record(refusedLogins list: [RefusedLogins], at now: Seconds) {
        Self.replace(
            &refusedLogins, by: list, key: { [$0.node, $0.protocol] }, new: { ($0, Timeline()) },
            update: { entry, info in entry.count.append(Self.clamped(info.count), at: now) })
    }

    private mutating func record(shovels list: [ShovelInfo], at now: Seconds) {
        Self.replace(
            &shovels, by: list, key: \.id, new: { ShovelRecord(info: $0, forwarder: Forwarder($0)) },
            update: { shovel, info in
                shovel.info = info
                shovel.forwarder = Forwarder(info)
                shovel.forwarded.append(info.forwarded.asCount, at: now)
                shovel.ran.append(info.state == "running" || info.state == "flow", at: now)
            })
    }

    private mutating func record(federationLinks list: [FederationLink], at now: Seconds) {
        Self.replace(
            &federationLinks, by: list, key: { [$0.vhost, $0.upstream, $0.type, $0.resource] },
            new: { ($0, Timeline()) },
            update: { link, info in
                link.info = info
                link.ran.append(info.status == "running", at: now)
            })
    }

    private mutating func record(streamReaders list: [StreamReader], at now: Seconds) {
        // If a connection has several readers of one stream, only the one that is furthest behind is recorded.
        let slowestFirst = list.filter { $0.active != false }.sorted { ($0.lag ?? 0) > ($1.lag ?? 0) }
        Self.replace(
            &streamReaders, by: slowestFirst, key: { [$0.queue.vhost, $0.queue.name, $0.connection?.name ?? ""] },
            new: { ($0, Timeline(), Timeline()) },
            update: { reader, info in
                reader.info = info
                reader.offset.append(info.offset, at: now)
                reader.lag.append(info.lag.asCount, at: now)
            })
    }

    private mutating func record(streamPublishers list: [StreamPublisher], at now: Seconds) {
        // The broker deduplicates messages only for publishers that have a name, so the others are of no interest.
        let namedPublishers = list.filter { $0.reference?.isEmpty == false }
        Self.replace(
            &streamPublishers, by: namedPublishers,
            key: { [$0.queue.vhost, $0.queue.name, $0.connection?.name ?? "", $0.reference ?? ""] },
            new: { ($0, Timeline()) },
            update: { publisher, info in publisher.confirmed.append(info.confirmed.asCount, at: now) })
    }

    /// Whether the lists of clients include those of other users. If not, a client's absence proves nothing.
    var seesAllClients: Bool { broker?.seesAllClients != false }

    /// Whether the list of consumers is limited to the user's own, or cannot be read.
    var lacksConsumers: Bool { !seesAllClients || failures[.consumers] != nil }

    /// Whether the alarms come from the health check, because the user may not list the nodes.
    var usesAlarmCheck: Bool { broker?.usesAlarmCheck == true }

    var isScreened: Bool { queues.isScreened }

    /// Whether the broker can supply the recent past of an object.
    var keepsSamples: Bool { traits.has(.keptCounters) && overview?.statisticsDisabled != true }

    /// The time from the first reading of a list to the last; 0 before the second.
    func readingSpan(of source: Source) -> Seconds { (readAt[source] ?? 0) - (firstReadAt[source] ?? 0) }

    /// Whether the first answer for a list is still expected.
    func awaitsFirstReading(of source: Source) -> Bool {
        // The settings are a separate list only while the queues are screened.
        if source == .settings, !isScreened { return false }
        if source == .alarms, !usesAlarmCheck { return false }
        return readAt[source] == nil && !isStale(source)
    }

    /// Whether the last attempt to read a list has failed, or is overdue.
    func isStale(_ source: Source) -> Bool { failures[source] != nil || overdue.contains(source) }

    /// See ``Facts/lag``.
    var lag: Seconds { max(Self.minLag, Self.lagIntervals * (broker?.statisticsInterval ?? 0)) }

    var traits: BrokerTraits { capabilities.traits }

    /// A count from the broker, limited so that it is not negative and sums cannot overflow.
    private static func clamped(_ count: Int?) -> Int { count.asCount }

    /// Updates a table to hold exactly the objects in a list. Objects that were already there keep their history. If
    /// several items have the same key, only the first counts.
    ///
    /// - Parameters:
    ///   - new: Creates the entry for an item that is not in the table yet.
    ///   - update: Applies an item to its entry, whether that entry is new or not.
    private static func replace<Key, Value, Item>(
        _ table: inout [Key: Value], by list: [Item], key: (Item) -> Key, new: (Item) -> Value,
        update: (inout Value, Item) -> Void
    ) {
        var listedKeys = Set<Key>(minimumCapacity: list.count)
        for item in list {
            let key = key(item)
            if listedKeys.insert(key).inserted { update(&table[key, default: new(item)], item) }
        }
        guard table.count > listedKeys.count else { return }
        for key in table.keys.filter({ !listedKeys.contains($0) }) { table[key] = nil }
    }

    /// Stores the states of the nodes, and notes the time if a node has left or come back.
    private mutating func record(_ list: [NodeReport], at now: Seconds) {
        func unavailableNames(_ nodes: [NodeReport]) -> Set<String> { Set(nodes.filter(\.state.isAway).map(\.name)) }
        if unavailableNames(list) != unavailableNames(nodes) { nodesChangedAt = now }
        nodes = list
        // The separate list of alarms is only a substitute for nodes that are listed without theirs.
        if list.contains(where: { $0.alarms != nil }) { alarmed = [] }
    }

    private mutating func record(_ list: [NodeResources], at now: Seconds) {
        Self.replace(&resources, by: list, key: \.name, new: NodeRecord.init) { $0.record($1, at: now) }
        identity.record(list, lag: lag, at: now)
        if let connected = list.first?.followers {
            let most = max(connected, followers?.most ?? 0)
            followers = (connected, most, connected < most ? followers?.missingSince ?? now : nil)
        }
        // A node may have rejoined before the first reading, but within the time that the broker's samples cover. So
        // treat the most recent start of a node as the last change.
        let isCluster = list.count > 1
        guard nodesChangedAt == nil, isCluster, let uptime = list.compactMap(\.uptime).min() else { return }
        nodesChangedAt = now - Seconds(milliseconds: uptime)
    }

    /// Stores the bindings, and updates ``lostBindings`` by comparing them with the previous list.
    private mutating func record(_ list: [BindingInfo], at now: Seconds) {
        // Forget the queues that no longer exist, but not at once: a queue that is being declared again may be missing
        // from the lists for a while.
        lostBindings = lostBindings.filter { queues[$0.key] != nil || now - $0.value.at < Self.gracePeriod }
        defer { bindingsReadAt = now }
        guard list != bindings else { return }
        unbindings = Unbinding.updating(unbindings, from: bindings, to: list, during: min(bindingsReadAt, now)...now)
        let boundQueues = Set(list.filter { $0.destinationType == .queue }.map(\.destinationID))
        lostBindings = lostBindings.filter { !boundQueues.contains($0.key) }
        for binding in bindings where binding.destinationType == .queue && !boundQueues.contains(binding.destinationID)
        {
            lostBindings[binding.destinationID] = (binding, now)
        }
        bindings = list
    }

    /// Stores details of a consumer's connection in each queue's record. A connection that misses its heartbeats is
    /// closed before the problem can be diagnosed, so the details must outlast it.
    private mutating func noteConsumersConnections() {
        let connections = connections
        queues.noteConnections { $0.channelDetails?.connectionName.flatMap { connections[$0]?.info } }
    }

    private mutating func record(_ list: [VhostInfo], at now: Seconds) {
        Self.replace(
            &vhostStops, by: list.filter { !$0.stoppedOn.isEmpty }, key: \.name.exact, new: { _ in now },
            update: { _, _ in })
        let hasOwnCounters = !traits.has(.exchangesCountUnroutable)
        Self.replace(&vhosts, by: list, key: \.name.exact, new: { Tracked(info: $0) }) { vhost, info in
            vhost.info = info
            if hasOwnCounters, info.messageStats != nil {
                vhost.history.record(StatsSample(info.messageStats), at: now)
            }
        }
    }

    private mutating func record(_ list: [ExchangeInfo], at now: Seconds) {
        Self.replace(&exchanges, by: list, key: \.id, new: { Tracked(info: $0) }) { exchange, info in
            var sample = StatsSample(nil)
            sample.published = (info.publishIn?.value).asCount
            // For an exchange, `accepted` counts the messages that it has routed.
            sample.accepted = (info.publishOut?.value).asCount
            sample.dropped = (info.unroutable?.value).asCount
            exchange.info = info
            exchange.history.record(sample, at: now)
        }
        guard traits.has(.exchangesCountUnroutable) else { return }
        for (vhost, members) in Dictionary(grouping: list, by: \.vhost.exact) {
            var totals = StatsSample(nil)
            // The broker does not say which of them it has returned, so a loss is never made to look harmless.
            totals.dropped = Self.clamped(members.reduce(0) { $0 &+ ($1.unroutable?.value).asCount })
            vhosts[vhost]?.history.record(totals, at: now)
        }
    }

    private mutating func record(_ list: [ChannelInfo], at now: Seconds) {
        if !traits.has(.vhostCounters) { addToVhostTotals(list, at: now) }
        let listedNames = Set(list.map(\.name))
        for name in channels.keys.filter({ !listedNames.contains($0) }) {
            channels[name] = nil
            unconfirmed[name] = nil
            inFlow[name] = nil
            uncommitted[name] = nil
        }
        for channel in list { record(channel, at: now) }
    }

    /// Adds a sample to a channel's history, and tracks whether it waits for confirms, is in flow control, or has an
    /// open transaction.
    private mutating func record(_ info: ChannelInfo, at now: Seconds) {
        let name = info.name
        channels[name, default: Tracked(info: info)].info = info
        guard info.hasFigures else { return }
        var sample = StatsSample(info.messageStats)
        sample.unacked = info.messagesUnacknowledged.asCount
        channels[name]?.history.record(sample, at: now)

        func track<Value>(_ value: Value, in table: inout [String: Timeline<Value>], while condition: Bool) {
            if condition { table[name, default: Timeline()].append(value, at: now) } else { table[name] = nil }
        }
        track(true, in: &unconfirmed, while: info.confirm == true && info.messagesUnconfirmed.asCount > 0)
        // A channel keeps its history for one more reading after it has left flow control, in case it enters it again.
        let isInFlow = info.state == "flow"
        let wasInFlow = inFlow[name]?.last == true
        track(isInFlow, in: &inFlow, while: isInFlow || wasInFlow)
        let transactionSize = info.messagesUncommitted.asCount + info.acksUncommitted.asCount
        track(transactionSize, in: &uncommitted, while: transactionSize > 0)
    }

    /// Adds what the channels have counted since the last reading to the totals of their vhosts, for a broker that has
    /// no such totals. The first reading adds nothing. A channel that is new in a later one adds all its traffic.
    private mutating func addToVhostTotals(_ list: [ChannelInfo], at now: Seconds) {
        let isFirstReading = readingSpan(of: .channels) == 0
        let channelsByVhost = Dictionary(grouping: isFirstReading ? [] : list, by: \.vhost?.exact)
        for index in vhosts.values.indices where vhosts.values[index].info.messageStats == nil {
            var totals = vhosts.values[index].history.last ?? StatsSample(nil)
            for channel in channelsByVhost[vhosts.keys[index]] ?? [] {
                let sample = StatsSample(channel.messageStats)
                let previous = channels[channel.name]?.history.last ?? StatsSample(nil)
                totals.published += max(0, sample.published - previous.published)
                totals.dropped += max(0, sample.dropped - previous.dropped)
                totals.returned += max(0, sample.returned - previous.returned)
            }
            vhosts.values[index].history.record(totals, at: now)
        }
    }

    /// Adds the broker's samples to a channel's history. They lack the number of unacknowledged messages, so that is
    /// derived from the counters.
    private mutating func record(_ past: KeptCounters, ofChannel name: String, at now: Seconds) {
        guard let latest = channels[name]?.history.last else { return }
        // Deliveries that are neither settled nor held were rejected. It is not known when, so assume that they were
        // all rejected before the broker's oldest sample.
        let rejected = max(0, latest.delivered - latest.settled - latest.unacked)
        channels[name]?.history.prepend(past, at: now) { $0.unacked = max(0, $0.delivered - $0.settled - rejected) }
        channels[name]?.hasPast = true
        channels[name]?.lacksSamples = past.figures.isEmpty
    }

    private mutating func record(_ list: [ConnectionInfo], at now: Seconds) {
        Self.replace(&connections, by: list, key: \.name, new: { Connection(info: $0) }) { connection, info in
            connection.record(info)
            // A recent response for this connection alone may be more up to date than the list.
            let hasNewerCount = now - (connection.counted?.at ?? -.infinity) < Self.maxListAge
            let hasRisen = info.channels.asCount > (connection.channels.last ?? 0)
            if info.channels != nil, hasRisen || !hasNewerCount {
                connection.channels.append(info.channels.asCount, at: now)
            }
            // The broker does not count the deliveries to an MQTT client, so the bytes sent stand in for them.
            if info.isMQTT { connection.sent.append((info.sent?.value).asCount, at: now) }
        }
        recordDevices(in: list, at: now)
        recordTurnover(in: list, at: now)
    }

    /// Records when each MQTT client ID last connected.
    private mutating func recordDevices(in list: [ConnectionInfo], at now: Seconds) {
        // Keep unlisted MQTT clients for a while, because a new connection is missing from the list for its first few
        // seconds.
        devices = devices.filter { device in
            let lastListedAt = device.value.connectedAt.end
            return now - lastListedAt < Self.gracePeriod
        }
        for info in list where info.isMQTT {
            guard let name = info.client.given, let connectedAt = info.connectedAt else { continue }
            let id = ObjectID(vhost: info.vhost ?? "", name: name)
            devices[id, default: (info, Timeline())].connectedAt.append(connectedAt, at: now)
        }
    }

    /// Updates what is known of each user's short-lived connections.
    private mutating func recordTurnover(in list: [ConnectionInfo], at now: Seconds) {
        let byUser = Dictionary(grouping: list, by: \.user?.exact)
        turnover = turnover.filter { now - $0.value.lookedAt < Self.gracePeriod || byUser[$0.key] != nil }
        for case (let user?, let userConnections) in byUser {
            // RabbitMQ's list misses short-lived connections, so each user's connections are requested separately. Here
            // the list only supplies client names.
            if traits.has(.listsConnectionsLate) {
                turnover[user]?.learnNames(userConnections)
            } else {
                turnover[user, default: Turnover()].record(userConnections, at: now)
            }
        }
    }
}

/// The latest report of a shovel, and its past.
struct ShovelRecord {
    var info: ShovelInfo
    var forwarder: Forwarder
    var ran = Timeline<Bool>()
    /// The number of messages that the shovel has forwarded. It stays at 0 if the broker does not count them.
    var forwarded = Timeline<Int>()

    /// Whether the shovel is running, but its destination is unknown because its definition could not be read. This is
    /// never true of a static shovel, which has neither a vhost nor a definition.
    var hidesItsTarget: Bool {
        forwarder.isConnected == true && info.vhost != nil && info.definition == nil && info.destination.uri == nil
    }

    /// Whether the shovel may consume from a queue. Without the shovel's definition, the vhost of a local source is
    /// unknown, so only the queue's name is compared.
    func mayConsume(_ queue: QueueID) -> Bool {
        forwarder.source == nil ? info.source.queue == queue.name : forwarder.consumes(queue)
    }
}

extension ShovelInfo {
    /// A shovel from the broker's configuration file has no vhost.
    var id: ObjectID { ObjectID(vhost: vhost ?? "", name: name) }
}

extension ChannelInfo {
    /// False for a channel that is listed without statistics, as a new one is.
    var hasFigures: Bool { messageStats != nil || messagesUnacknowledged != nil }
}
