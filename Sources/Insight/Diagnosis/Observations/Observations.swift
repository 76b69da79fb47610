import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Everything that has been read from a broker, with its history. It draws no conclusions.
struct Observations: Sendable {
    /// The lag that is assumed for a broker whose figures are always current.
    private static let minLag: Seconds = 1
    private(set) var broker: BrokerProfile?
    private(set) var capabilities = EndpointCapabilities(product: .other(""), version: "", statisticsInterval: .zero)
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
    /// Nil without the broker's log.
    private(set) var refusals: Refusals?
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
    /// See ``Intervention/acknowledged(_:counts:)``.
    private(set) var ownAcknowledgements: [QueueID: [Int]] = [:]
    private(set) var backlogs: [QueueID: Backlog] = [:]
    private(set) var exchanges: [ObjectID: Tracked<ExchangeInfo>] = [:]
    private(set) var bindings = BindingTable()
    private(set) var policies: [PolicyInfo] = []
    private(set) var clients = ClientTable()
    private(set) var limits: (vhosts: [LimitInfo], users: [LimitInfo]) = ([], [])
    private(set) var forwarding = ForwarderTable()
    private(set) var streams = StreamClientTable()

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

    mutating func takeEndedLives() -> [QueueTable.EndedLife] { exchange(&queues.endedLives, with: []) }

    /// Marks the queues that Warren is converting, or whose messages its browser holds.
    private mutating func noteOwnUse(at now: Seconds) {
        let holds = clients.ownHolds
        let isConverting = queues.records.keys.contains(where: ConversionNames.isTemporary)
        guard isConverting || !holds.isEmpty else { return }
        let table = queues
        queues.noteOwnUse(at: now) { id, record in
            record.isHeld(byOwn: holds[id.vhost.exact]) || table.records[ConversionNames(id).lock] != nil
        }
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
        guard let channel = name.flatMap({ clients.channels[$0] }) else { return 0 }
        return possibleAge(of: channel.history, in: .channels, answeredAt: channel.answeredAt)
    }

    /// A repeated list in which the objects that have since been read alone have their newer figures.
    private func withNewestObjects(_ reading: Reading) -> Reading {
        switch reading {
        case .queues(let list): .queues(list.map { queues.records[$0.id]?.info ?? $0 })
        case .channels(let list): .channels(list.map { clients.channels[$0.name]?.info ?? $0 })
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
        case .intervention(.acknowledged(let id, let counts)): ownAcknowledgements[id] = counts
        case .intervention: break
        case .refusals(let logged): refusals = logged
        case .detailFailed(let reason): detailFailure = (reason, now)
        case .alarms(let list): alarmed = list
        case .health(let checks): health = checks
        case .overview(let overview): record(overview, at: now)
        case .vhosts(let list): record(list, at: now)
        case .queues(let list):
            queues.record(list, at: now)
            noteOwnUse(at: now)
        case .counts(let entries): queues.record(entries, at: now)
        case .settings(let list): queues.record(list, policies: PolicyIndex(policies, on: capabilities), at: now)
        case .backlogs(let list): backlogs = Dictionary(list.map { ($0.id, $0) }) { first, _ in first }
        case .exchanges(let list): record(list, at: now)
        case .bindings(let list):
            // Leave out the default exchange, to which every queue is bound implicitly.
            bindings.record(list.filter { !$0.source.isEmpty }, among: queues, at: now)
        case .policies(let list):
            if list != policies { queues.record(PolicyIndex(list, on: capabilities)) }
            policies = list
        case .consumers(let list):
            queues.record(list, isComplete: seesAllClients, at: now)
            noteConsumersConnections()
        case .channels(let list):
            if !traits.has(.vhostCounters) { addToVhostTotals(list, at: now) }
            clients.record(list, at: now)
            noteOwnUse(at: now)
        case .connections(let list):
            clients.record(list, on: traits, at: now)
            noteConsumersConnections()
        case .limits(let vhosts, let users): limits = (vhosts, users)
        case .shovels(let list): forwarding.record(shovels: list, at: now)
        case .federationLinks(let list): forwarding.record(federationLinks: list + missingLinks(beside: list), at: now)
        case .streamReaders(let list): streams.record(readers: list, at: now)
        case .streamPublishers(let list): streams.record(publishers: list, at: now)
        case .queue(let queue, let past):
            let uptime = queue.node.flatMap { resources[$0]?.latest.uptime }
            queues.record(queue.id, alone: queue, past: past?.withoutPadding(uptime: uptime), at: now)
        case .channel(let channel): clients.record(alone: channel, at: now)
        case .channelPast(let name, let past): clients.record(past, ofChannel: name, at: now)
        case .vhostPast(let name, let past):
            // A vhost's history holds only counters, so the message counts in the broker's samples are cleared.
            vhosts[name.exact]?.history.prepend(past, at: now) { $0.setLevels(ready: 0, unacked: 0, total: 0) }
            vhosts[name.exact]?.hasPast = true
            vhosts[name.exact]?.lacksSamples = past.figures.isEmpty
        case .userConnections(let user, let list): clients.record(list, ofUser: user, at: now)
        case .channelCount(let name, let count): clients.record(channelCount: count, ofConnection: name, at: now)
        case .links(let name, let links): clients.record(links, ofConnection: name, at: now)
        case .nodeCounters(let list): nodeCountsRecord.record(list, of: nodes, at: now)
        case .responder(let responder): identity.record(responder, at: now)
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
            connectionsCreated.append(Optional(created.value).asCount, at: now)
        }
    }

    private mutating func forgetCounters() {
        queues.forgetHistories()
        connectionsCreated = Timeline()
        for index in vhosts.values.indices { vhosts.values[index].history = Timeline() }
        for index in exchanges.values.indices { exchanges.values[index].history = Timeline() }
        clients.forgetCounters()
    }

    /// Records an unanswered request as done, so that it is not repeated at once.
    private mutating func record(unanswered request: DetailRequest, at now: Seconds) {
        switch request {
        case .queue(let id): queues.record(id, alone: nil, past: nil, at: now)
        case .channel, .channelPast, .userConnections, .channelCount, .links:
            clients.record(unanswered: request, at: now)
        case .vhostPast(let name):
            vhosts[name.exact]?.hasPast = true
            vhosts[name.exact]?.lacksSamples = true
        case .nodePast(let name): resources[name]?.hasPast = true
        case .writeAheadLog(let name):
            resources[name]?.writeAheadLog = nil
            resources[name]?.logAskedAt = now
        case .nodeCounters: nodeCountsRecord.record([], of: nodes, at: now)
        case .clusterID: identity.record(clusterID: nil, at: now)
        }
    }

    private mutating func record(refusedLogins list: [RefusedLogins], at now: Seconds) {
        refusedLogins.replace(
            by: list, key: { [$0.node, $0.protocol] }, new: { ($0, Timeline()) },
            update: { entry, info in entry.count.append(Optional(info.count).asCount, at: now) })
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
    var lag: Seconds { max(Self.minLag, capabilities.statisticsLag / .seconds(1)) }

    var traits: BrokerTraits { capabilities.traits }

    /// Stores the states of the nodes, and notes the time if a node has left or come back.
    private mutating func record(_ list: [NodeReport], at now: Seconds) {
        func unavailableNames(_ nodes: [NodeReport]) -> Set<String> { Set(nodes.filter(\.state.isAway).map(\.name)) }
        if unavailableNames(list) != unavailableNames(nodes) { nodesChangedAt = now }
        nodes = list
        // The separate list of alarms is only a substitute for nodes that are listed without theirs.
        if list.contains(where: { $0.alarms != nil }) { alarmed = [] }
    }

    private mutating func record(_ list: [NodeResources], at now: Seconds) {
        resources.replace(by: list, key: \.name, new: NodeRecord.init) { $0.record($1, at: now) }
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

    /// Stores details of a consumer's connection in each queue's record. A connection that misses its heartbeats is
    /// closed before the problem can be diagnosed, so the details must outlast it.
    private mutating func noteConsumersConnections() {
        let connections = clients.connections
        queues.noteConnections { $0.channelDetails?.connectionName.flatMap { connections[$0]?.info } }
    }

    private mutating func record(_ list: [VhostInfo], at now: Seconds) {
        vhostStops.replace(
            by: list.filter { !$0.stoppedOn.isEmpty }, key: \.name.exact, new: { _ in now },
            update: { _, _ in })
        let hasOwnCounters = !traits.has(.exchangesCountUnroutable)
        vhosts.replace(by: list, key: \.name.exact, new: { Tracked(info: $0) }) { vhost, info in
            vhost.info = info
            if hasOwnCounters, info.messageStats != nil {
                vhost.history.record(StatsSample(info.messageStats), at: now)
            }
        }
    }

    private mutating func record(_ list: [ExchangeInfo], at now: Seconds) {
        exchanges.replace(by: list, key: \.id, new: { Tracked(info: $0) }) { exchange, info in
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
            totals.dropped = Optional(members.reduce(0) { $0 &+ ($1.unroutable?.value).asCount }).asCount
            vhosts[vhost]?.history.record(totals, at: now)
        }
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
                let previous = clients.channels[channel.name]?.history.last ?? StatsSample(nil)
                totals.published += max(0, sample.published - previous.published)
                totals.dropped += max(0, sample.dropped - previous.dropped)
                totals.returned += max(0, sample.returned - previous.returned)
            }
            vhosts.values[index].history.record(totals, at: now)
        }
    }

}
