import WarrenDiagnosis
import WarrenManagementModel

/// What the console currently shows, from which the monitor derives the queries to poll (see ``Need``).
struct Demand: Equatable, Sendable {
    /// The order in which resources that are due together are requested.
    private static let order: [Resource] = [
        .overview, .nodes, .queues, .queue, .channels, .connections, .exchanges, .wiring, .vhosts, .detail, .faults,
        .timeline, .leadership,
    ]

    private(set) var interval = PollingLimits.defaultInterval
    private(set) var visible: Set<Resource> = []
    private(set) var page: QueuePageRequest
    private(set) var focus = Focus()
    private(set) var selected: QueueID?
    private(set) var opened: DetailTarget?
    private(set) var isPaused = false
    private(set) var isResting = false
    var pollsHiddenQueues = true
    /// Once shown, the channels stay polled. Only they report unconfirmed publishes, and the overview's chart of those
    /// should have no gaps.
    private var hasShownChannels = false

    init(interval: Duration, visible: Set<Resource>, page: QueuePageRequest) {
        self.page = page
        self.interval = max(interval, PollingLimits.minInterval)
        apply(.show(visible))
    }

    mutating func apply(_ command: MonitorCommand) {
        switch command {
        case .show(let resources):
            visible = resources
            if resources.contains(.channels) { hasShownChannels = true }
        case .list(let request): page = request
        case .focus(let new): focus = new
        case .select(let queue): selected = queue
        case .open(let target): opened = target
        case .pause(let value): isPaused = value
        case .rest(let value): isResting = value
        case .setInterval(let wanted): interval = min(max(wanted, PollingLimits.minInterval), PollingLimits.maxInterval)
        case .watch, .refresh, .purged, .intervened: break
        }
    }

    /// Whether a resource is on the screen. The overview and the nodes always are, because the header shows them. So
    /// are the selected queue and the open object, if any.
    func isOnScreen(_ resource: Resource) -> Bool {
        visible.contains(resource) || [.overview, .nodes, .queue, .detail].contains(resource)
    }

    /// Returns the queries that must be polled for what the console currently shows.
    func needs(_ broker: Circumstances) -> [Need] {
        var needs = resourceNeeds(broker)
        // If the wiring is built from the diagnosis's lists, the query for it reads only the bindings. Request the
        // consumers too.
        if broker.shared.contains(.wiring), visible.contains(.wiring) {
            let pace = listPace(broker, atMostEvery: PollingLimits.wiringInterval)
            needs.append(Need(query: .survey(.consumers), priority: .screen, pace: pace))
        }
        if broker.counting != .off { needs += rowNeeds(broker) }
        needs += flowNeeds(broker)
        // Fill an open chart once with the broker's past samples, unless polling is paused or they may be wrong.
        let mayCountQueueTwice = broker.precautions.recounts
        if let chart = focus.chart, broker.capabilities.keepsHistory, !isPaused, !mayCountQueueTwice,
            !broker.awaitsFirstVerdict
        {
            needs.append(Need(query: .keptSamples(chart), priority: .rows, pace: nil))
        }
        return needs
    }

    /// One need for each resource that is polled.
    private func resourceNeeds(_ broker: Circumstances) -> [Need] {
        let listKeys = visible.compactMap { if case .declared(let key) = $0 { key } else { nil } }
        let declaredLists = listKeys.sorted { $0.name < $1.name }.map(Resource.declared)
        let mayReadEverything = broker.isSmall && !broker.awaitsFirstVerdict
        let resources = (Self.order + declaredLists).filter {
            isPolled($0) && $0.isRequested(from: broker.capabilities, isSmall: mayReadEverything)
        }
        return resources.compactMap { resource -> Need? in
            guard let resourceQuery = query(for: resource, broker) else { return nil }
            let isReadOnce = resource == .detail && opened?.isReadOnce == true
            return Need(
                query: resourceQuery, priority: priority(of: resource),
                pace: isReadOnce ? nil : pace(of: resource, broker), resource: resource)
        }
    }

    /// One need for each queue on the screen. On a broker with many queues only their counts are listed, so the visible
    /// ones are read individually for their other figures.
    private func rowNeeds(_ broker: Circumstances) -> [Need] {
        var pace = listPace(broker)
        // Each row is a separate request. Scale the pace so that all rows together cost the broker as much as one
        // list.
        pace.costFactor *= focus.rows.count
        return focus.rows.map { Need(query: .queue($0), priority: .rows, pace: pace) }
    }

    /// One need for the traffic of each watched queue, unless the broker records a timeline or counts nothing.
    private func flowNeeds(_ broker: Circumstances) -> [Need] {
        let isShown = visible.contains(.timeline)
        guard broker.countsMessages, !broker.capabilities.recordsTimeline, isShown || broker.awaitsFailover else {
            return []
        }
        let factor = isShown ? 1 : PollingLimits.hiddenFactor
        let pace = Pace(
            interval: listPace(broker).interval * factor,
            costFactor: PollingLimits.costFactor * broker.watched.count * factor)
        return broker.watched.map { Need(query: .flow($0), priority: isShown ? .rows : .background, pace: pace) }
    }

    private func isPolled(_ resource: Resource) -> Bool {
        switch resource {
        // Poll these even while hidden, because a failover report needs data from before the failure.
        case .vhosts, .faults, .timeline: true
        case .queues where pollsHiddenQueues: true
        // Once shown, the channels stay polled, so that the chart of unconfirmed publishes has no gaps.
        case .channels: hasShownChannels
        default: isOnScreen(resource)
        }
    }

    private func priority(of resource: Resource) -> Need.Priority {
        guard resource != .nodes else { return .nodes }
        return isOnScreen(resource) ? .screen : .background
    }

    /// The query that reads a resource; nil if there is nothing to request, such as when no queue is selected. A list
    /// that is shared with the diagnosis is read for all vhosts.
    private func query(for resource: Resource, _ broker: Circumstances) -> Query? {
        let isShared = broker.shared.contains(resource)
        let vhost = isShared ? nil : page.vhost
        let isReadWhole = isShared && broker.longLists.contains(resource)
        switch resource {
        case .overview: return .overview
        case .nodes: return .nodes
        case .vhosts: return .vhosts
        case .faults: return .faults
        case .queues where isShared: return .allQueues
        case .queues: return broker.counting == .off ? .queues(page) : .counts(vhost: vhost)
        case .queue: return selected.map(Query.queue)
        case .detail: return opened.map(Query.detail)
        case .exchanges: return isReadWhole ? .survey(.exchanges) : .exchanges(vhost: vhost)
        case .connections: return isReadWhole ? .survey(.connections) : .connections(vhost: vhost)
        case .channels: return isReadWhole ? .survey(.channels) : .channels(vhost: vhost)
        case .wiring: return isShared ? .survey(.bindings) : .wiring(vhost: vhost)
        case .declared(let key): return .declared(key, vhost: vhost)
        case .timeline:
            // Another console may share a remote broker's list of watched queues, so change that list only while this
            // console follows failovers closely.
            return .timeline(watching: followsFailover(broker) ? broker.watched : nil)
        case .leadership:
            let areLeadersKnownFromNodes = broker.precautions.hasLeaders
            return broker.watched.isEmpty || areLeadersKnownFromNodes ? nil : .leadership(broker.watched)
        }
    }

    /// Returns how often to poll a resource. Costly resources and hidden ones are polled less often.
    func pace(of resource: Resource, _ broker: Circumstances) -> Pace {
        var pace = paceWhileShown(of: resource, broker)
        if isCostly(resource, broker) { pace.costFactor = PollingLimits.longListCostFactor }
        guard !isOnScreen(resource) else { return pace }
        // Round to whole seconds, so that a hidden resource is polled in step with the visible ones.
        let hiddenInterval = (pace.interval * PollingLimits.hiddenFactor).rounded(.down, to: .seconds(1))
        pace.interval = max(pace.interval, min(hiddenInterval, PollingLimits.maxInterval))
        pace.costFactor *= PollingLimits.hiddenFactor
        return pace
    }

    /// Whether a resource is costly enough to be read less often, as a long list on a remote broker is. The queues are
    /// costly only when just their counts are listed, because the visible rows are then refreshed separately.
    private func isCostly(_ resource: Resource, _ broker: Circumstances) -> Bool {
        guard resource != .queues else { return broker.counting != .off }
        return broker.longLists.contains(resource) && !broker.capabilities.isEmbedded
    }

    /// How often to poll a resource that is on the screen. Small answers are polled as often as the broker updates its
    /// statistics, and lists more slowly. The overview, the nodes and the selected queue get the faster pace only while
    /// their own view is open.
    private func paceWhileShown(of resource: Resource, _ broker: Circumstances) -> Pace {
        let statisticsPace = Pace(interval: max(interval, broker.capabilities.refreshInterval))
        // A small answer is cheap, so this takes only the interval of a list, and not its cost factor.
        let slowPace = Pace(interval: listPace(broker).interval)
        switch resource {
        case .overview, .nodes: return visible.contains(resource) ? statisticsPace : slowPace
        case .queue where opened != nil: return statisticsPace
        // The overview shows only those figures of the selected queue that the list of queues has too.
        case .queue where visible.contains(.overview): return Pace(interval: PollingLimits.maxInterval)
        case .queue: return slowPace
        case .vhosts, .faults: return statisticsPace
        case .detail: return opened?.needsList == true ? listPace(broker) : statisticsPace
        case .queues where broker.counting == .management:
            return listPace(broker, atMostEvery: PollingLimits.minListedCountsInterval)
        case .queues, .exchanges, .connections, .channels: return listPace(broker)
        case .wiring:
            var pace = listPace(broker, atMostEvery: PollingLimits.wiringInterval)
            guard !broker.capabilities.isEmbedded else { return pace }
            pace.costFactor = PollingLimits.bindings.costFactor
            pace.maxInterval = PollingLimits.bindings.maxInterval
            return pace
        case .declared(let key):
            // `minInterval` applies to the embedded broker too, because the list is just as slow to compute there.
            var pace = listPace(broker)
            pace.interval = max(pace.interval, broker.hasNewDefinitions ? key.minInterval : key.settledInterval)
            return pace
        case .timeline:
            // The timeline is watched live, so it ignores the refresh interval.
            return Pace(
                interval: broker.capabilities.isEmbedded
                    ? PollingLimits.embeddedTimelineInterval : PollingLimits.remoteTimelineInterval)
        case .leadership: return leadershipPace(broker)
        }
    }

    private func leadershipPace(_ broker: Circumstances) -> Pace {
        // The statistics interval does not apply, because each answer has the current leader.
        let minInterval =
            followsFailover(broker) ? PollingLimits.leadershipInterval : PollingLimits.minRemoteListInterval
        // RabbitMQ logs a line for each of these requests, and there is one request per queue, so limit their rate.
        let logLimit: Duration =
            broker.capabilities.has(.logsMemberStatus)
            ? PollingLimits.loggedRequestInterval * (broker.watched.count + 1) : .zero
        return Pace(interval: max(interval, minInterval, logLimit))
    }

    /// Whether leaders and confirms are followed closely: while the timeline is shown, and always on the embedded
    /// broker.
    private func followsFailover(_ broker: Circumstances) -> Bool {
        visible.contains(.timeline) || broker.capabilities.isEmbedded
    }

    /// The pace for a list that can be long, and is therefore expensive for a remote broker. `minInterval` does not
    /// apply to the embedded broker.
    private func listPace(_ broker: Circumstances, atMostEvery minInterval: Duration = .zero) -> Pace {
        let usualInterval = max(interval, broker.capabilities.refreshInterval)
        guard !broker.capabilities.isEmbedded else { return Pace(interval: usualInterval) }
        return Pace(
            interval: max(usualInterval, minInterval, PollingLimits.minRemoteListInterval),
            costFactor: PollingLimits.listCostFactor)
    }
}

/// What the monitor has learned about a broker that affects how it is polled.
struct Circumstances: Equatable, Sendable {
    /// Where the message counts of all queues come from. It is `off` unless the page of queues is built from such
    /// counts, and `untried` until the first counts arrive.
    enum Counting { case off, untried, prometheus, management }

    @Indirect var capabilities: EndpointCapabilities
    /// The lists that do not fit one page.
    var longLists: Set<Resource>
    /// The lists that are read for all vhosts, for the panels and the diagnosis together.
    var shared: Set<Resource>
    var counting: Counting
    var watched: [QueueID]
    var precautions: Precautions
    /// See ``MonitorState/isSmallBroker``.
    var isSmall = false
    /// Whether the diagnosis is still reading for its first verdict. Costly extras, such as a chart's past, wait for it.
    var awaitsFirstVerdict = false
    /// Whether the broker reports how many messages go into and out of its queues.
    var countsMessages = false
    /// Whether a cluster is monitored for long, so that its traffic must be known before a node takes its counts with it.
    var awaitsFailover = false
    /// Whether a queue, an exchange, a binding or a policy has changed in the last minute.
    var hasNewDefinitions = false
}
