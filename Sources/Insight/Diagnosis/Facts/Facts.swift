import WarrenManagementModel
import WarrenTopology

/// The input of the rules: the observations at one moment, and the values derived from them. Derived values are cached,
/// so that the rules can share them.
final class Facts {
    /// A counter counts as stopped once it has stood still for this many times the average interval between its events.
    private static let eventsUntilStopped = 3.0
    /// A problem ends once it has been absent for this long, so that one odd sample does not end it.
    private static let clearingTime: Seconds = 15

    let observed: Observations
    /// See ``Diagnosis/init(patience:maxWaits:wallClock:)``.
    let patience: Seconds
    let periods: Periods
    let waitLimits: WaitLimits
    let now: Seconds
    let wallClock: Seconds
    /// The general symptoms that earlier evaluations found.
    let symptoms: SymptomMemory
    let balanceMemory: BalanceMemory
    /// See ``Diagnosis/findsCauses``.
    let findsCauses: Bool
    /// What has not returned to each queue since a disruption. It is set before the rules are applied.
    var absences: [QueueID: [Absence]] = [:]
    /// See ``RecoveryWatch/unseenReturns``. It is set with ``absences``.
    var unseenReturns: [QueueID] = []
    /// What has become of the queues that have ended. Both are set before the rules are applied.
    var backlogWatch = BacklogWatch()
    var endedTraffic = EndedTraffic()
    private let open: [Problem.Key: Problem]
    private var cachedQueues: [QueueID: QueueFacts] = [:]

    init(
        _ observed: Observations, open: [Problem], symptoms: SymptomMemory, balanceMemory: BalanceMemory,
        findsCauses: Bool, patience: Seconds,
        waitLimits: WaitLimits, now: Seconds, wallClock: Seconds
    ) {
        self.observed = observed
        self.symptoms = symptoms
        self.balanceMemory = balanceMemory
        self.findsCauses = findsCauses
        self.patience = patience
        self.periods = Periods(patience: patience)
        self.waitLimits = waitLimits
        self.now = now
        self.wallClock = wallClock
        self.open = Dictionary(open.map { ($0.key, $0) }) { $1 }
    }

    /// How far apart in time the broker may have sampled the figures of one response.
    var lag: Seconds { observed.lag }

    var timing: Balance.Timing { observed.broker?.statisticsInterval ?? 0 > 0 ? .sampled(lag: lag) : .live }

    /// The shortest window over which two separately sampled figures can be compared. It allows for one ``lag`` at each
    /// end.
    var comparableTime: Seconds { 2 * lag }

    /// Scales a time that was chosen for the default patience to the patience in use.
    func scaled(_ time: Seconds) -> Seconds { time * patience / Diagnosis.defaultPatience }

    /// For how long a connection has been open; nil if the broker does not say.
    func age(of connection: ConnectionInfo) -> Seconds? {
        connection.connectedAt.map { wallClock + now - Seconds(milliseconds: $0) }
    }

    /// Whether the broker counts publishes and deliveries at all.
    var hasCounters: Bool { observed.overview?.countsMessages != false }

    /// The open problem of this kind and subject, if any. A rule may use a lower threshold for a problem that is
    /// already open, so that the problem does not flap.
    func problem(_ kind: Problem.Kind, of subject: BrokerObject) -> Problem? {
        open[Problem.Key(kind: kind, subject: subject)]
    }

    func isOpen(_ kind: Problem.Kind, _ subject: BrokerObject) -> Bool { problem(kind, of: subject) != nil }

    func openSubjects(of kind: Problem.Kind) -> [BrokerObject] { open.keys.filter { $0.kind == kind }.map(\.subject) }

    func isOpen(_ kind: Problem.Kind) -> Bool { open.keys.contains { $0.kind == kind } }

    /// The objects of the losses that an earlier run has found, and this one has not yet.
    lazy var recalledLosses = Set(open.values.filter { $0.isRecalled && $0.kind.losesMessages }.flatMap(\.objects))

    /// How long a problem must be absent before it ends, scaled to the patience.
    var clearingTime: Seconds { scaled(Self.clearingTime) }

    /// The warnings and critical problems that their rules have found within the ``clearingTime``.
    var recentAlarms: [Problem] { open.values.filter { $0.severity > .info && now - $0.seenAt <= clearingTime } }

    /// For how long the broker's responses have reflected the current set of nodes; infinite if no node has left or
    /// joined. When a node leaves, its clients' share of each counter disappears, so a queue's counters cannot be
    /// compared across such an event.
    var stableFor: Seconds {
        guard let changedAt = observed.nodesChangedAt else { return .infinity }
        // For a while after the change, the broker may still answer from its cache.
        return max(0, now - changedAt - Timeline<StatsSample>.cacheAge)
    }

    /// The time since the first reading.
    var observedFor: Seconds { now - (observed.startedAt ?? now) }

    /// The objects that are involved in an open warning or critical problem.
    lazy var troubledObjects = Set(
        // The queues that are listed with unplaced drops are only candidates, and anyone can forge a refusal.
        open.values.filter { $0.severity > .info && $0.key != UnplacedDrops.key && $0.kind != .clientRefused }
            .flatMap(\.objects))

    /// The queues and other objects that are involved in an open queue leak. These queues are not requested
    /// individually, because that would reveal nothing new about the leak.
    lazy var leakedQueues = Set(open.values.filter { $0.kind == .queueLeak }.flatMap(\.objects))

    /// Whether a list has been read, and the last attempt to read it succeeded.
    func has(_ source: Source) -> Bool { observed.readAt[source] != nil && observed.failures[source] == nil }

    /// Whether the rule for a kind of problem can run yet: none of the lists that it needs still awaits its first
    /// reading. A rule about queues also waits for lists such as the bindings and consumers, because without them a
    /// dead-letter queue would look abandoned. Rules that find causes never run while ``findsCauses`` is off.
    func canApply(_ kind: Problem.Kind) -> Bool {
        guard findsCauses || kind.rule.layer != .cause else { return false }
        // These problems are states that the broker reports, so they need no other list.
        guard !kind.isOfCluster, kind != .queueDown else { return true }
        let requiredLists = kind.rule.needs
        let supportingLists: [Source] =
            requiredLists.contains(.queues)
            ? [.overview, .settings, .policies, .exchanges, .bindings, .connections, .consumers, .channels] : []
        return !(requiredLists + supportingLists).contains(where: observed.awaitsFirstReading)
    }

    // MARK: Queues

    /// The facts about one queue, created on first use; nil if the queue is not listed.
    func queue(_ id: QueueID) -> QueueFacts? {
        if let queue = cachedQueues[id] { return queue }
        cachedQueues[id] = observed.queues[id].map { QueueFacts(id, $0, self) }
        return cachedQueues[id]
    }

    /// The queues that hold messages or have had traffic, sorted by name. Streams and Warren's own queues are left out.
    lazy var queues: [QueueFacts] = observed.queues.records.filter(isJudged).keys.sorted().compactMap(queue)

    /// Whether a queue belongs in ``queues``. A queue whose settings have not been read yet does not.
    private func isJudged(_ id: QueueID, _ record: QueueRecord) -> Bool {

        let areSettingsKnown = record.rules != nil
        guard record.type != .stream, !id.isWarrensOwn, !id.isInternalDelayQueue, areSettingsKnown else {
            return false
        }
        // Until the routing is known, a queue without consumers cannot be told from a dead-letter or delay queue.
        if (record.consumerCount ?? 0) == 0, awaitsRouting { return false }
        // The history adds a row only when the figures change.
        let hasChanged = record.history.rows.count > 1
        let hasMessages = (record.history.last?.stored ?? 0) > 0
        return hasChanged || hasMessages
    }

    /// Whether a list that is needed to determine the role of a queue without consumers has yet to arrive.
    private lazy var awaitsRouting = [Source.policies, .exchanges, .bindings].contains {
        observed.readAt[$0] == nil && observed.failures[$0] == nil
    }

    /// The broker's routing table; nil unless both the exchanges and the bindings have been read.
    lazy var routing: RoutingTable? =
        has(.exchanges) && has(.bindings)
        ? RoutingTable(
            queues: observed.queues.ids, exchanges: observed.exchanges.values.map(\.info),
            bindings: observed.bindings.all,
            policies: PolicyIndex(observed.policies, on: observed.capabilities)) : nil

    /// For each queue, the queues that dead-letter into it.
    lazy var deadLetterSources: [QueueID: [QueueFacts]] = {
        let sourceIDs = observed.queues.records.filter { $0.value.rules?.deadLetterExchange != nil }.keys
        var sourcesByTarget: [QueueID: [QueueFacts]] = [:]
        for source in sourceIDs.sorted().compactMap(queue) {
            for target in source.deadLetterTargets { sourcesByTarget[target.id, default: []].append(source) }
        }
        return sourcesByTarget
    }()

    lazy var deadLetterPolicies = PolicyIndex(
        observed.policies.filter { $0.definition["dead-letter-exchange"] != nil }, on: observed.capabilities)

    lazy var balances = Balances(self)
    lazy var uncountedQueues = balances.uncountedQueues(self)

    lazy var uncounted = UncountedTraffic.all(self)

    /// The queues that should be read individually.
    lazy var suspects = DetailRequest.suspects(self)

    /// The objects about which a rule cannot decide without more readings.
    lazy var doubts = Doubt.all(self)

    /// One entry for each queue whose steady flow of incoming messages has stopped.
    lazy var silences = Silence.all(self)

    /// For each virtual host, the exchanges whose names show that a known task framework uses it.
    lazy var frameworkExchanges: [ExactName: [Tracked<ExchangeInfo>]] = Dictionary(
        grouping: observed.exchanges.values.filter {
            Purpose.retryExchange.matches($0.info.name) || Purpose.resultsMarker.matches($0.info.name)
        }, by: \.info.vhost.exact)

    /// What ``FrameworkCopies`` has already worked out for each virtual host.
    var uncopiedShares: [ExactName: Double] = [:]

    // MARK: Clients

    lazy var ownHolds = observed.clients.ownHolds

    /// The queues that each channel consumes.
    lazy var queuesByChannel: [String?: Set<QueueID>] = observed.queues.records.reduce(into: [:]) { queues, entry in
        for consumer in entry.value.consumers ?? [] {
            queues[consumer.channelDetails?.name, default: []].insert(entry.key)
        }
    }

    /// The requests about individual clients, vhosts and nodes that the rules need, including those not yet due.
    lazy var clientQuestions = DetailRequest.aboutClients(self) + DetailRequest.nodeCountersQuestions(self)

    /// Sorted by name.
    func channels(in vhost: String) -> [Tracked<ChannelInfo>] {
        if let channels = channelsByVhost[vhost.exact] { return channels }
        let channels = (channelNamesByVhost[vhost.exact] ?? []).sorted().compactMap { observed.clients.channels[$0] }
        channelsByVhost[vhost.exact] = channels
        return channels
    }

    private var channelsByVhost: [ExactName: [Tracked<ChannelInfo>]] = [:]

    private lazy var channelNamesByVhost = Dictionary(grouping: observed.clients.channels.keys) {
        observed.clients.channels[$0]?.info.vhost?.exact
    }

    /// For the name of each connection, how many of its channels have a consumer.
    lazy var consumingChannels: [String?: Int] = observed.clients.channels.values.reduce(into: [:]) { counts, channel in
        if (channel.info.consumerCount ?? 0) > 0 { counts[channel.info.connectionName, default: 0] += 1 }
    }

    /// The virtual hosts whose unroutable messages may be direct replies. Before 4.2, RabbitMQ counts every reply to
    /// `amq.rabbitmq.reply-to` as dropped (docs/findings/direct-replies-count-as-dropped.sh). A client that replies
    /// also consumes requests, so drops are taken for replies only if their connection has a consumer.
    lazy var vhostsWithReplies: Set<ExactName> = {
        guard observed.traits.has(.countsRepliesAsDropped) else { return [] }
        let channels = observed.clients.channels.values
        let consumingConnections = Set(channels.filter { ($0.info.consumerCount ?? 0) > 0 }.map(\.info.connectionName))
        let replyingChannels = channels.filter {
            consumingConnections.contains($0.info.connectionName)
                && $0.history.map(\.dropped).change(over: periods.history) > 0
        }
        return Set(replyingChannels.compactMap(\.info.vhost?.exact)).filter { vhost in
            let counts = observed.exchanges[ObjectID(vhost: vhost.wrappedValue, name: "")]?.history.last
            // Replies go through the default exchange, so it must have received more than it has routed.
            return (counts?.published ?? 0) > (counts?.accepted ?? 0)
        }
    }()

    /// The AMQP 1.0 links that consume each queue.
    lazy var consumingLinks: [QueueID: [(client: Client, history: Timeline<Link>)]] = {
        let connectionsWithLinks = observed.clients.connections.values.filter { !$0.links.isEmpty }
        var linksByQueue: [QueueID: [(client: Client, history: Timeline<Link>)]] = [:]
        for connection in connectionsWithLinks.sorted(by: { $0.info.name < $1.info.name }) {
            for history in connection.links.values {
                guard let name = history.last?.queue, let vhost = connection.info.vhost else { continue }
                linksByQueue[QueueID(vhost: vhost, name: name), default: []].append((connection.client, history))
            }
        }
        return linksByQueue
    }()

    /// The AMQP 1.0 links whose messages may reach each queue.
    lazy var publishingLinks: [QueueID: [(client: Client, history: Timeline<Link>)]] = {
        var linksByQueue: [QueueID: [(client: Client, history: Timeline<Link>)]] = [:]
        for connection in observed.clients.connections.values {
            guard let vhost = connection.info.vhost else { continue }
            for history in connection.links.values {
                let queues = UncountedTraffic.inflow(from: history, in: vhost, self)?.queues ?? []
                for id in queues { linksByQueue[id, default: []].append((connection.client, history)) }
            }
        }
        return linksByQueue
    }()

    /// The vhosts with an AMQP 1.0 connection whose links have not been read yet.
    lazy var vhostsWithUnreadLinks = Set(
        observed.clients.connections.values.filter { $0.info.hasSessions && $0.askedAt == nil }.compactMap(
            \.info.vhost?.exact))

    /// For each vhost, the nodes that its clients are connected to.
    lazy var nodesWithClients: [ExactName: Set<String>] = observed.clients.connections.values.reduce(into: [:]) {
        nodes, each in
        if let vhost = each.info.vhost, let node = each.info.node { nodes[vhost.exact, default: []].insert(node) }
    }

    /// The client that owns a channel; nil for a consumer that runs inside the broker.
    func client(of details: ChannelDetails?, in vhost: String?) -> Client? {
        guard let details, !details.isUntraceable, let name = details.connectionName ?? details.name else { return nil }
        var client =
            observed.clients.connections[name]?.client
            ?? Client(connection: name, name: details.clientTitle ?? name, vhost: vhost ?? "", user: details.user)
        // Only AMQP 0-9-1 channels have a number. For other protocols, the client is the whole connection.
        client.channel = details.number == nil ? nil : details.name
        return client
    }

    func client(of channel: ChannelInfo) -> Client? {
        var client = client(of: channel.connectionDetails, in: channel.vhost)
        if client == nil, observed.overview?.counterSource != nil {
            client = Client(connection: "", name: "channel \(channel.name)", vhost: channel.vhost ?? "", user: nil)
        }
        client?.channel = channel.name
        return client
    }

    /// The rate per second of a counter that is still rising steadily, and the shortest window that shows the rise; nil
    /// if no window does, or if the counter has since stopped.
    ///
    /// - Parameter slack: Given the length of a window, returns the rise that may be mere noise. The counter must rise
    ///   by more than that.
    func steadyRate(of counter: Timeline<Int>, slack: (Seconds) -> Int = { _ in 0 }) -> (rate: Double, window: Seconds)?
    {
        // Just after the start, the history is shorter than the shortest period, so the whole history is tried first.
        // A history that is shorter than the broker's lag is too short even for that.
        let triesWholeHistory = counter.span >= lag && counter.span < periods.recent
        let shortWindows = triesWholeHistory ? [counter.span] : []
        for window in shortWindows + periods.all {
            guard counter.rises(over: window), counter.change(over: window) > slack(window) else { continue }
            // A long window can include a rise that has ended, and jitter can make that rise seem to continue. So the
            // second half of the window must show the rise too. That test is more lenient: half of the slack is enough.
            let isLongWindow = window >= periods.trend
            if isLongWindow {
                let secondHalf = window / 2
                let recentRise = counter.change(over: secondHalf)
                let lenientSlack = slack(secondHalf) / 2
                guard recentRise > lenientSlack else { continue }
            }
            let rate = counter.rate(over: window)
            let timeForSeveralEvents: Seconds = Self.eventsUntilStopped / rate
            let longestNormalPause = max(periods.recent, timeForSeveralEvents)
            let hasStopped = counter.change(over: longestNormalPause) <= 0
            return hasStopped ? nil : (rate, window)
        }
        return nil
    }
}
