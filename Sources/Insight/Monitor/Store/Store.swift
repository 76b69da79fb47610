import WarrenDiagnosis
import WarrenManagementModel

/// Stores the broker's answers in a ``MonitorState``, and adds them to its history. If several answers contain the same
/// figure, the newest one is used.
struct Store: Sendable {
    /// The last lists across all vhosts. The diagnosis reads them in full, and the panels get the chosen vhost's part.
    struct WholeLists {
        var queues = Sample<[QueueInfo]>()
        var exchanges = Sample<[ExchangeInfo]>()
        var connections = Sample<[ConnectionInfo]>()
        var channels = Sample<[ChannelInfo]>()
        var bindings = Sample<[BindingInfo]>()
        var consumers = Sample<[ConsumerInfo]>()
    }

    private static let pagedLists: [Resource] = [.queues, .exchanges, .connections, .channels]
    /// The most queues, exchanges, bindings and channels together that a small broker has. RabbitMQ lists that many in
    /// about half a second.
    private static let maxSmallBrokerObjects = 3_000

    var state: MonitorState
    /// The query that each sample comes from.
    private(set) var sources: [Resource: Query] = [:]
    /// The lists that are read once for all vhosts, and then used by both the panels and the diagnosis.
    private(set) var shared: Set<Resource> = []
    @Indirect var whole = WholeLists()
    var queueList = QueueList()
    /// The number of items in each list across all vhosts, according to the last answer for that list.
    private var lengths: [Resource: Int] = [:]
    /// The overview has no total of the bindings, so this is nil until they have been listed.
    private var bindingCount: Int?

    init(_ state: MonitorState) { self.state = state }

    // MARK: The size of the broker

    /// The number of items in a list across all vhosts. If the overview and the list itself disagree, the larger figure
    /// is used, so that the monitor does not switch back and forth between two ways of reading the list.
    func length(of list: Resource) -> Int {
        let totals = state.overview.value?.objectTotals ?? state.capabilities?.initialTotals
        let total: Int? =
            switch list {
            // Until the overview has a total, use the number of queues that was read with the capabilities.
            case .queues: totals?.queues ?? state.capabilities?.countableQueues
            case .exchanges: totals?.exchanges
            case .connections: totals?.connections
            case .channels: totals?.channels
            default: nil
            }
        let reportedLength = max(total ?? 0, lengths[list] ?? 0)
        return min(reportedLength, QueueCounts.maxSize)
    }

    /// The lists that have too many items to fit on one page.
    var longLists: Set<Resource> { Set(Self.pagedLists.filter { length(of: $0) > EndpointCapabilities.largestPage }) }

    /// See ``MonitorState/isSmallBroker``.
    var isSmallBroker: Bool {
        guard let bindingCount else { return false }
        let otherCounts = [Resource.queues, .exchanges, .channels].map(length)
        return otherCounts.reduce(bindingCount, +) <= Self.maxSmallBrokerObjects
    }

    /// The lists that the panels can share with the diagnosis: those that fit on one page, those of which a page costs
    /// the broker as much as the whole, and the wiring if there are few queues and consumers. If the chosen vhost is
    /// missing or closed to the user, none are shared, so that the panels' own requests get the broker's error.
    func shareableLists(in vhost: String?) -> Set<Resource> {
        if let vhost {
            let isOpen = state.vhosts.value?.contains { $0.name.exact == vhost.exact && !$0.isClosed } == true
            guard isOpen else { return [] }
        }
        var lists = Set(Self.pagedLists).subtracting(longLists)
        if state.capabilities?.has(.buildsWholeLists) == true {
            lists.formUnion([.exchanges, .connections, .channels])
        }
        let hasFewConsumers = (state.overview.value?.objectTotals.consumers ?? 0) <= Wiring.maxConsumers
        if lists.contains(.queues), hasFewConsumers { lists.insert(.wiring) }
        return lists
    }

    // MARK: Demand

    /// Records which query supplies each resource, according to `needs`. If the data for a newly needed resource is
    /// already stored, it is put into the state at once. `shared` names the lists that the panels now share with the
    /// diagnosis.
    mutating func setSources(from needs: [Need], shared: Set<Resource>, _ demand: Demand) {
        let previouslyShared = exchange(&self.shared, with: shared)
        // These resources have a query only while a queue is selected, an object is open, or queues are watched.
        for resource in [Resource.queue, .detail, .leadership] { sources[resource] = nil }
        for need in needs {
            if let resource = need.resource { sources[resource] = need.query }
        }
        for resource in shared where sources[resource] != nil {
            let isNewlyShared = !previouslyShared.contains(resource)
            if isNewlyShared || state[outlineOf: resource].value == nil { showChosenVhost(of: resource, demand) }
        }
        rearrangeQueues(demand)
    }

    /// Drops the lists of the previous vhost. Returns the queries that supplied them, which the caller must restart.
    /// The queries of shared lists are not returned, because their answers cover all vhosts and are still stored.
    mutating func leaveVhost() -> [Query] {
        let perVhostSources = sources.filter { $0.key.isPerVhost }
        for resource in perVhostSources.keys {
            state[outlineOf: resource] = Sample()
            sources[resource] = nil
        }
        state.counted = nil
        queueList = QueueList(mayCount: queueList.mayCount)
        return perVhostSources.filter { !shared.contains($0.key) }.map(\.value)
    }

    // MARK: Answers

    /// Stores an answer. Answers about nodes and leaders are ignored here, because ``ClusterWatch`` stores them.
    ///
    /// A list can serve two purposes. If it covers all vhosts, it is kept in `whole`. If it is the list that a panel
    /// has requested, it is shown, unless the panel already gets its items from `whole`.
    mutating func receive(_ answer: Answer, to query: Query, _ demand: Demand, at now: Duration) {
        switch answer {
        case .overview(var overview):
            overview.messageStats.removeRates(of: state.queues.value?.items.filter(\.id.isOfProbe) ?? [])
            state.overview.store(state.history.record(overview, at: now), at: now)
        case .vhosts(let vhosts): state.vhosts.store(vhosts, at: now)
        case .queues(let page):
            if query == .allQueues { lengths[.queues] = page.filteredCount }
            receive(page, to: query, demand, at: now)
        case .counts(let countedQueues):
            if query == .counts(vhost: nil), let countedQueues { lengths[.queues] = countedQueues.counts.entries.count }
            receive(countedQueues, demand, at: now)
        case .queue(let queue): receive(alone: queue, demand, at: now)
        case .exchanges(let page):
            if query == .exchanges(vhost: nil) {
                storeWholeList(page, of: .exchanges, in: \.exchanges, demand, at: now)
            }
            if query == .exchanges(vhost: demand.page.vhost), !comesFromSharedList(.exchanges, page) {
                show(page, at: now)
            }
        case .connections(let page):
            if query == .connections(vhost: nil) {
                storeWholeList(page, of: .connections, in: \.connections, demand, at: now)
            }
            if query == .connections(vhost: demand.page.vhost), !comesFromSharedList(.connections, page) {
                show(page, at: now)
            }
        case .channels(let page):
            if query == .channels(vhost: nil) { storeWholeList(page, of: .channels, in: \.channels, demand, at: now) }
            if query == .channels(vhost: demand.page.vhost), !comesFromSharedList(.channels, page) {
                show(page, at: now)
            }
        case .wiring(let wiring): state.wiring.store(wiring, at: now)
        case .declared(let storePanelList): storePanelList(&state, now)
        case .detail(let detail): state.detail.store(detail, at: now)
        case .keptSamples(let samples, let subject): state.history.record(kept: samples, of: subject, at: now)
        case .readings(let readings): for reading in readings { receive(reading, demand, at: now) }
        case .capabilities, .nodes, .faults, .timeline, .leadership, .flow, .absent: break
        }
    }

    /// Handles the failures that change what is stored: a queue that is gone, and bindings or consumers that the broker
    /// will not list. Other errors reach the samples through ``updateFreshness(from:_:at:)``.
    mutating func receive(_ error: EndpointError, to query: Query, _ demand: Demand, at now: Duration) {
        switch (query, error) {
        case (.queue(let id), .notFound), (.queue(let id), .forbidden): queueList.rows.gone.insert(id)
        case (.survey(.bindings), _) where !error.isTemporary:
            // A time without a value marks the list as unavailable, so that the wiring is shown without it.
            whole.bindings = Sample(sampledAt: now)
            showChosenVhost(of: .wiring, demand)
        case (.survey(.consumers), _) where !error.isTemporary:
            whole.consumers = Sample(sampledAt: now)
            showChosenVhost(of: .wiring, demand)
        default: break
        }
    }

    /// Takes what the panels can use from an answer that was requested for the diagnosis.
    private mutating func receive(_ reading: Reading, _ demand: Demand, at now: Duration) {
        switch reading {
        case .counts(let entries): lengths[.queues] = entries.count
        case .exchanges(let list): storeWholeList(Page(whole: list), of: .exchanges, in: \.exchanges, demand, at: now)
        case .connections(let list):
            storeWholeList(Page(whole: list), of: .connections, in: \.connections, demand, at: now)
        case .channels(let list): storeWholeList(Page(whole: list), of: .channels, in: \.channels, demand, at: now)
        case .queue(let queue, let past?): state.history.record(past: past, of: queue.id, at: now)
        case .bindings(let list):
            bindingCount = list.count
            // With many queues, the panels request bindings and consumers themselves, so these lists are not kept.
            whole.bindings = longLists.contains(.queues) ? Sample() : Sample(value: list, sampledAt: now)
            showChosenVhost(of: .wiring, demand)
        case .consumers(let list):
            whole.consumers = longLists.contains(.queues) ? Sample() : Sample(value: list, sampledAt: now)
            showChosenVhost(of: .wiring, demand)
        default: break
        }
    }

    /// Handles a list that spans all vhosts, or its first page, and records how long that list is. If the page holds the
    /// entire list, stores it at `list`, where the panel reads it. Otherwise clears `list`.
    private mutating func storeWholeList<Item>(
        _ page: Page<Item>, of resource: Resource, in list: WritableKeyPath<WholeLists, Sample<[Item]>>,
        _ demand: Demand, at now: Duration
    ) {
        lengths[resource] = page.filteredCount
        // A long list is kept only while it is shared, to save memory.
        let mayBeShown = shared.contains(resource) || !longLists.contains(resource)
        whole[keyPath: list] = page.isComplete && mayBeShown ? Sample(value: page.items, sampledAt: now) : Sample()
        showChosenVhost(of: resource, demand)
    }

    /// Whether the panels take this resource from the stored list that spans all vhosts, rather than from `page`.
    private func comesFromSharedList<Item>(_ resource: Resource, _ page: Page<Item>) -> Bool {
        shared.contains(resource) && page.isComplete
    }

    /// Copies a page of the chosen vhost's items into the state, from the stored list that spans all vhosts. Does
    /// nothing unless that list is shared with the diagnosis and a panel has requested it.
    private mutating func showChosenVhost(of resource: Resource, _ demand: Demand) {
        guard shared.contains(resource), sources[resource] != nil else { return }
        let vhost = demand.page.vhost
        func inVhost<Item>(_ list: Sample<[Item]>, _ vhostOf: (Item) -> String?) -> Sample<[Item]> {
            guard vhost != nil else { return list }
            return list.map { items in items.filter { vhostOf($0).exact == vhost.exact } }
        }
        let request = ListRequest(vhost: vhost)
        switch resource {
        case .queues: showPageOfAllQueues(demand.page)
        case .exchanges:
            guard let (list, time) = whole.exchanges.timedValue else { return }
            show(request.page(of: list, name: \.name, vhost: \.vhost), at: time)
        case .connections:
            guard let (list, time) = whole.connections.timedValue else { return }
            show(request.page(of: list, name: \.name, vhost: \.vhost), at: time)
        case .channels:
            guard let (list, time) = whole.channels.timedValue else { return }
            show(request.page(of: list, name: \.name, vhost: \.vhost), at: time)
        case .wiring:
            // Wait until the broker has answered or refused both lists.
            guard let time = whole.bindings.sampledAt, whole.consumers.sampledAt != nil else { return }
            let wiring = Wiring(
                bindings: inVhost(whole.bindings, \.vhost).value,
                consumers: inVhost(whole.consumers, \.queue?.vhost).value)
            state.wiring.store(wiring, at: time)
        default: break
        }
    }

    private mutating func show(_ page: Page<ExchangeInfo>, at time: Duration) {
        state.exchanges.store(page, at: time)
        state.history.record(exchanges: page.items, at: time)
    }

    private mutating func show(_ page: Page<ConnectionInfo>, at time: Duration) {
        state.connections.store(page, at: time)
        state.history.record(connections: page.items, at: time)
    }

    private mutating func show(_ page: Page<ChannelInfo>, at time: Duration) {
        state.channels.store(page, at: time)
        state.history.record(channels: page.items, at: time)
    }

    // MARK: Freshness

    /// Gives each sample the interval and the last error of its query, and marks the stale ones. A sample is stale if
    /// its query has failed repeatedly, or if it is polled and has missed its refreshes.
    /// - Returns: `isLate` if a sample on the screen is stale for a reason other than a refusal, and the time at which
    ///   the next sample on the screen turns stale.
    mutating func updateFreshness(from scheduler: Scheduler, _ demand: Demand, at now: Duration) -> (
        isLate: Bool, nextExpiry: Duration?
    ) {
        var isLate = false
        var expiries: [Duration] = []
        for (resource, query) in sources {
            let slot = scheduler[query]
            var sample = state[outlineOf: resource]
            sample.interval = slot.interval ?? sample.interval
            // The monitor may filter the queues itself, so their sample can have an error although the query succeeded.
            let filterError = resource == .queues ? queueList.filterError : nil
            sample.error = slot.error ?? filterError
            if let sampledAt = sample.sampledAt {
                let isReadOnce = resource == .detail && demand.opened?.isReadOnce == true
                let isRepeated = !demand.isPaused && !isReadOnce
                let expiry = isRepeated ? scheduler.expiry(ofAnswerAt: sampledAt, interval: sample.interval) : nil
                let hasExpired = if let expiry { expiry <= now } else { false }
                sample.isStale = slot.failures >= PollingLimits.missedRefreshes || hasExpired
                if let expiry, expiry > now, demand.isOnScreen(resource) { expiries.append(expiry) }
            }
            // A refusal, such as for a missing object or permission, does not mean that the endpoint is slow.
            if sample.isStale, sample.error?.isRefusal != true, demand.isOnScreen(resource) { isLate = true }
            if Self.hasLostAccess(to: resource, error: sample.error) { sample.value = nil }
            state[outlineOf: resource] = sample
        }
        // If the page of queues was dropped, also drop the counts from which it was built.
        if state.queues.value == nil, state.counted != nil { forgetCounts() }
        return (isLate, expiries.min())
    }

    /// Whether an error shows that a list's vhost was deleted or is closed to this user. The list must then be dropped,
    /// so that no action can use its rows. The wiring is exempt, because it is still shown if a part of it is refused.
    private static func hasLostAccess(to resource: Resource, error: EndpointError?) -> Bool {
        switch error {
        case .notFound, .forbidden: resource.isPerVhost && resource != .wiring
        default: false
        }
    }
}

extension Page {
    /// Whether the page holds the entire list, given that it was requested with the largest page size. Unlike
    /// ``isWhole``, this tolerates objects that were deleted while the broker built the page.
    var isComplete: Bool { isWhole || filteredCount <= EndpointCapabilities.largestPage }
}
