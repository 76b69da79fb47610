import WarrenManagementModel

/// Decides which resource to request from which endpoint, and when: visible resources first, the others less often.
///
/// A pure state machine: events come in as calls with the time, actions go out. Time is monotonic and counts from
/// any fixed origin. ``PollingClient`` executes the actions; tests read them.
///
/// - One endpoint is used at a time. When that one cannot be reached the next is tried at once, and after a round
///   without success each is tried once per retry interval.
/// - The first request to an endpoint asks for its capabilities; the resources follow.
/// - At most two requests are in flight, one per resource. A hidden resource waits until nothing else is.
/// - A request that has waited too long for its turn goes first. Otherwise the visible resources of a slow broker would
///   keep the diagnosis from ever being read.
/// - A reply to a query that has since changed is dropped.
struct Poller: Sendable {
    /// One query to one endpoint. Requests are compared by their ids.
    struct Request: Equatable, Sendable {
        let id: Int
        /// The index of the endpoint to ask.
        let endpoint: Int
        let resource: Resource
        let query: Query
        /// When the request for the last kept answer of this endpoint was sent; nil if no answer was kept.
        let keptFrom: Duration?

        static func == (left: Request, right: Request) -> Bool { left.id == right.id }
    }

    /// How a request ended.
    enum Outcome {
        /// The endpoint sent its capabilities (the answer to ``Resource/capabilities``).
        case capabilities(EndpointCapabilities)
        case reply
        case failed(EndpointError)
    }

    /// What the caller must do.
    enum Action: Equatable, Sendable {
        /// Ask, and report the end with ``Poller/finish(_:_:at:)``.
        case fetch(Request)
        /// The reply just reported is still wanted: keep the answer.
        case keep(Request)
        /// Call ``Poller/wake(at:)`` at this time, instead of at any time named before.
        case wake(at: Duration)
        /// Ask a node, for the ``NodeWatch``.
        case ask(NodeWatch.Question)
        /// Like ``wake(at:)``, on a timer of the ``NodeWatch``.
        case wakeNodes(at: Duration)
    }

    /// What the state of the cluster demands.
    struct Precautions: Equatable, Sendable {
        /// Every list hangs, so only that of the nodes is requested. Each other request would pile up in the broker.
        var holdsLists = false
        /// The statistics may count a queue twice.
        var recounts = false
        /// The leaders of the watched queues are known without a request of the poller.
        var hasLeaders = false
    }

    /// The polling state of one resource.
    struct Slot: Sendable {
        var inFlight: Request?
        var startedAt: Duration?
        var sampledAt: Duration?
        /// When the request for the last kept answer was sent.
        var keptFrom: Duration?
        var replyTime: Duration = .zero
        var failures = 0
        var error: EndpointError?
        /// Due at once: at the start, after a manual refresh, or because the request changed.
        var isForced = true
        var notBefore: Duration = .zero
        /// Since when it has been due, and has waited for other requests.
        var queuedAt: Duration?
    }

    let endpointCount: Int
    /// The index of the endpoint in use.
    private(set) var endpoint = 0
    /// The capabilities of the endpoint in use; `nil` until its first answer.
    private(set) var capabilities: EndpointCapabilities?
    // What the commands have set.
    private(set) var isPaused = false
    private(set) var isResting = false
    private(set) var interval: Duration
    private var visible: Set<Resource> = []
    private(set) var page: QueuePageRequest
    private(set) var selected: QueueID?
    private(set) var opened: DetailTarget?
    private(set) var watched: [QueueID] = []

    /// Nil for a monitor without a diagnosis.
    var survey: Survey?

    private(set) var precautions = Precautions()
    /// Whether the capabilities are those of a first look, because no overview has come yet.
    private(set) var isAssuming = false
    private var heldSince = Duration.zero
    /// When the lists were last released. A request from before has waited for a silent node, and not for a busy broker.
    private(set) var heldUntil = Duration.zero
    /// Until this time RabbitMQ may repeat an old list from its cache, also one that another client has requested.
    private var suspectUntil = Duration.zero

    /// The lists that panels have shown so far, by name.
    private var lists: [Resource] = []
    private var slots: [Resource: Slot] = [:]
    /// The least time between two requests for the counts of all queues; nil while the queues are requested as pages.
    private(set) var countsInterval: Duration?
    /// The queries that are sent once, until their requests end.
    private var errands: [Resource: Query] = [:]
    private var nextID = 0
    /// The broker throttles requests: send none before this time.
    private var throttledUntil: Duration = .zero
    /// The last known capabilities, also while no endpoint answers.
    private(set) var lastCapabilities: EndpointCapabilities?
    /// Connections lost or refused since the last reply, over all endpoints.
    private(set) var connectionFailures = 0
    private(set) var connectionError: EndpointError?

    /// A poller for `endpoints` endpoints, of which the first is tried first.
    init(
        endpoints: Int, interval: Duration = PollingLimits.defaultInterval,
        visible: Set<Resource> = [.overview, .nodes, .queues], page: QueuePageRequest = QueuePageRequest()
    ) {
        precondition(endpoints > 0, "a poller needs an endpoint")
        endpointCount = endpoints
        self.interval = max(interval, PollingLimits.minInterval)
        self.page = page
        show(visible)
    }

    // MARK: Events

    /// Starts polling, or goes on at the time that ``Action/wake(at:)`` has named.
    mutating func wake(at now: Duration) -> [Action] { dispatch(at: now) }

    /// Follows a command. A changed query is requested at once.
    mutating func apply(_ command: MonitorCommand, at now: Duration) -> [Action] {
        switch command {
        case .show(let resources): show(resources)
        case .list(let page):
            let isOtherVhost = page.vhost !== self.page.vhost
            guard page != self.page || isOtherVhost else { return [] }
            if isOtherVhost { for resource in resources where resource.isPerVhost { reset(resource) } }
            self.page = page
            if !isCounting { self[.queues].isForced = true }
        case .focus: break
        case .select(let queue):
            guard queue != selected else { return [] }
            selected = queue
            reset(.queue)
        case .open(let target):
            guard target != opened else { return [] }
            opened = target
            reset(.detail)
        case .watch(let queues):
            guard queues ?? [] != watched else { return [] }
            watched = queues ?? []
            self[.timeline].isForced = true
            self[.leadership].isForced = true
        case .refresh:
            survey?.refresh()
            for resource in resources where isVisible(resource) || [.capabilities, .vhosts, .survey].contains(resource)
            {
                self[resource].isForced = true
                self[resource].notBefore = .zero
            }
        case .pause(let isPaused): self.isPaused = isPaused
        case .rest(let isResting): self.isResting = isResting
        case .setInterval(let wanted): interval = min(max(wanted, PollingLimits.minInterval), PollingLimits.maxInterval)
        }
        return dispatch(at: now)
    }

    private mutating func show(_ shown: Set<Resource>) {
        visible = shown
        lists = (lists + shown.subtracting(resources)).sorted { $0.description < $1.description }
    }

    /// Forgets the past of a resource. The old request still counts as in flight until the answer.
    private mutating func reset(_ resource: Resource) { self[resource] = Slot(inFlight: self[resource].inFlight) }

    /// Whether the counts of all queues are requested in place of a page.
    var isCounting: Bool { countsInterval != nil }

    /// Requests the counts of all queues at most this often, or with nil pages again. Returns whether that is a change:
    /// then another event, such as ``wake(at:)``, must follow.
    mutating func count(every interval: Duration?) -> Bool {
        guard interval != countsInterval else { return false }
        if isCounting != (interval != nil) { self[.queues].isForced = true }
        countsInterval = interval
        return true
    }

    /// Follows the state of the cluster, and turns to another endpoint if one is named.
    mutating func take(_ new: Precautions, endpoint other: Int?, at now: Duration) -> [Action] {
        guard new != precautions || other != nil else { return [] }
        if new.hasLeaders != precautions.hasLeaders { reset(.leadership) }
        if new.holdsLists, !precautions.holdsLists { heldSince = now }
        if precautions.holdsLists, !new.holdsLists {
            // RabbitMQ keeps an answer five times as long as it took (`management_db_cache_multiplier`).
            (suspectUntil, heldUntil) = (max(suspectUntil, now + (now - heldSince) * 6), now)
            for resource in resources {
                (self[resource].failures, self[resource].error, self[resource].notBefore) = (0, nil, .zero)
            }
            forceAll()
            if isAssuming { askForCapabilities() }
        }
        precautions = new
        if let other {
            turn(to: other)
            self[.capabilities] = Slot()
        }
        // Asking for them would hang too, and the nodes of a cluster can do the same.
        if precautions.holdsLists, capabilities == nil {
            (capabilities, connectionFailures) = (lastCapabilities, 0)
            forceAll()
        }
        return dispatch(at: now)
    }

    /// Goes on without the answer to the first request, until the lists no longer hang.
    mutating func assume(_ assumed: EndpointCapabilities) {
        askForCapabilities()
        (lastCapabilities, isAssuming) = (assumed, true)
    }

    /// Forgets the capabilities and the requests in flight, as after an upgrade.
    mutating func askForCapabilities() {
        turn(to: endpoint)
        (self[.capabilities], isAssuming) = (Slot(), false)
    }

    /// The resource of a request in flight whose answer may be an old one.
    func suspect(_ id: Int, at now: Duration) -> Resource? {
        lists.first { self[$0].inFlight?.id == id && $0.isCachedByBroker && suspectUntil > now }
    }

    /// Sends a query once, and not again if it fails.
    mutating func askOnce(_ resource: Resource, _ query: Query, at now: Duration) -> [Action] {
        errands[resource] = query
        self[resource].isForced = true
        return dispatch(at: now)
    }

    /// Whether a query that is sent once has no answer yet.
    func isAsking(_ resource: Resource) -> Bool { errands[resource] != nil }

    /// A request ended. The end of a request that was given up is ignored.
    mutating func finish(_ id: Int, _ outcome: Outcome, at now: Duration) -> [Action] {
        guard let request = slots.values.compactMap(\.inFlight).first(where: { $0.id == id }) else { return [] }
        let resource = request.resource
        self[resource].inFlight = nil
        guard let wanted = query(resource) else {
            // The resource was hidden meanwhile, and is due as soon as it is back on the screen.
            self[resource].isForced = true
            return dispatch(at: now)
        }
        // If the query has changed meanwhile, the answer is dropped. The change set `isForced`: the new request follows.
        guard wanted.hasParameters(request.query.parameters) else { return dispatch(at: now) }
        errands[resource] = nil
        var actions: [Action] = []
        switch outcome {
        case .failed(let error):
            fail(resource, error, at: now)
        case .capabilities, .reply:
            if case .capabilities(let capabilities) = outcome {
                self.capabilities = capabilities
                lastCapabilities = capabilities
                forceAll()
            }
            connectionFailures = 0
            connectionError = nil
            self[resource].replyTime = now - (self[resource].startedAt ?? now)
            self[resource].sampledAt = now
            self[resource].keptFrom = self[resource].startedAt
            self[resource].failures = 0
            self[resource].error = nil
            actions.append(.keep(request))
        }
        return actions + dispatch(at: now, hasJustAnswered: true)
    }

    // MARK: Failure

    private mutating func fail(_ resource: Resource, _ error: EndpointError, at now: Duration) {
        self[resource].failures += 1
        self[resource].error = error
        switch (resource, error) {
        case (_, .unreachable) where isEmbedded && capabilities?.injectsFaults == true:
            // While all nodes are down, the cluster in this process still tells its faults and its timeline.
            break
        case (_, .unreachable), (_, .unauthorized), (.capabilities, _):
            loseEndpoint(error, at: now)
        case (_, .timedOut) where precautions.holdsLists:
            break
        case (.overview, .server) where endpointCount == 1:
            // There is no other endpoint, and this one may still send its timeline: a Warren whose node is paused answers
            // everything else with 503.
            break
        case (.overview, _) where error.isUnanswered:
            loseEndpoint(error, at: now)
        case _ where error.isUnanswered:
            // A slow list does not mean that the broker is in trouble: request the overview to find out.
            self[.overview].isForced = true
            let took = now - (self[resource].startedAt ?? now)
            self[resource].notBefore = now + min(took * PollingLimits.replyShare, PollingLimits.maxInterval)
        case (_, .throttled(let wait)):
            let until = now + min(wait ?? interval * 2, PollingLimits.maxInterval)
            throttledUntil = max(throttledUntil, until)
        case (_, .forbidden):
            self[resource].notBefore = now + PollingLimits.refusedRetry
        default:
            break
        }
    }

    /// Gives up the endpoint in use and turns to the next.
    private mutating func loseEndpoint(_ error: EndpointError, at now: Duration) {
        connectionFailures += 1
        connectionError = error
        turn(to: (endpoint + 1) % endpointCount)
        var wait: Duration = .zero
        if connectionFailures >= endpointCount { wait = max(interval, PollingLimits.minRetry) }
        switch error {
        case .unauthorized, .forbidden:
            if connectionFailures >= endpointCount { wait = PollingLimits.refusedRetry }
        case .throttled(let asked):
            throttledUntil = now + min(asked ?? wait, PollingLimits.maxInterval)
        default:
            break
        }
        self[.capabilities].isForced = false
        self[.capabilities].startedAt = nil
        self[.capabilities].notBefore = now + wait
    }

    private mutating func turn(to other: Int) {
        (endpoint, capabilities, errands) = (other, nil, [:])
        for resource in resources {
            self[resource].inFlight = nil
            self[resource].keptFrom = nil
            self[resource].queuedAt = nil
        }
    }

    private mutating func forceAll() {
        for resource in resources where resource != .capabilities { self[resource].isForced = true }
    }

    // MARK: Schedule

    /// Starts the requests that are due, up to the limit in flight, and schedules the next wake-up.
    private mutating func dispatch(at now: Duration, hasJustAnswered: Bool = false) -> [Action] {
        if isResting {
            for resource in resources { self[resource].queuedAt = nil }
            return []
        }
        var actions: [Action] = []
        let overdue = longestOverdue(at: now)
        let order = order
        for resource in order.filter({ $0 == overdue }) + order.filter({ $0 != overdue }) {
            let inFlight = slots.values.count { $0.inFlight != nil }
            let isBusy = hasJustAnswered || inFlight > 0
            let queuedAt = self[resource].queuedAt.take()
            guard self[resource].inFlight == nil, let query = query(resource),
                let due = due(resource, joining: isBusy), due <= now
            else { continue }
            // A hidden resource is requested only if nothing else is in flight, so as not to delay a visible one.
            let limit = isUrgent(resource) || resource == overdue ? PollingLimits.requestsInFlight : 1
            guard inFlight < limit else {
                self[resource].queuedAt = queuedAt ?? now
                continue
            }
            let request = Request(
                id: nextID, endpoint: endpoint, resource: resource, query: query, keptFrom: self[resource].keptFrom)
            nextID += 1
            self[resource].inFlight = request
            self[resource].startedAt = now
            self[resource].isForced = false
            actions.append(.fetch(request))
        }
        if let next = nextWake(after: now) { actions.append(.wake(at: next)) }
        return actions
    }

    private func isUrgent(_ resource: Resource) -> Bool {
        isVisible(resource) || resource == .capabilities || isAsking(resource)
    }

    /// The resource that has waited longest for its turn, if that is too long. Nil while a hidden resource is in flight,
    /// because the other request is reserved for the screen.
    private func longestOverdue(at now: Duration) -> Resource? {
        guard slots.allSatisfy({ $0.value.inFlight == nil || isUrgent($0.key) }) else { return nil }
        let waits = resources.compactMap { resource in
            self[resource].queuedAt.map { (resource: resource, time: now - $0) }
        }
        guard let longest = waits.max(by: { $0.time < $1.time }) else { return nil }
        return longest.time >= PollingLimits.maxQueueTime ? longest.resource : nil
    }

    /// Every resource, in the order of the requests.
    var resources: [Resource] { Resource.all(with: lists) }

    /// The resources that may be requested, the most urgent first.
    private var order: [Resource] {
        if capabilities == nil { return [.capabilities] }
        let others = resources.filter { $0 != .capabilities }
        return others.filter(isVisible) + others.filter { !isVisible($0) }
    }

    /// A request that joins others may be a little early, unless the broker needs the pause. So the requests of one
    /// refresh do not drift apart.
    private func due(_ resource: Resource, joining: Bool = false) -> Duration? {
        let slot = self[resource]
        if isPaused && !slot.isForced && capabilities != nil { return nil }
        let interval = effectiveInterval(resource)
        var regular = slot.isForced ? .zero : slot.startedAt.map { $0 + interval } ?? .zero
        if joining, let own = slot.startedAt, backOff(resource) < interval {
            regular -= interval * PollingLimits.joiningShare
            // A resource that was opened between two refreshes falls into step with the overview.
            if let beat = self[.overview].startedAt, beat > own, interval == effectiveInterval(.overview) {
                regular = min(regular, beat)
            }
        }
        return max(regular, slot.notBefore, throttledUntil)
    }

    private func nextWake(after now: Duration) -> Duration? {
        let dues = order.compactMap { resource in
            self[resource].inFlight == nil && query(resource) != nil ? due(resource) : nil
        }
        let turnsStale = resources.compactMap { resource in
            isVisible(resource) ? staleAt(resource) : nil
        }
        return (dues + turnsStale).filter { $0 > now }.min()
    }

    /// The query that is wanted now; nil if the resource is not polled.
    private func query(_ resource: Resource) -> Query? {
        guard capabilities.map(resource.isSupported) != false else { return nil }
        if resource.demand == .whileVisible, !isVisible(resource) { return nil }
        if precautions.holdsLists, resource != .nodes, resource != .capabilities { return nil }
        return errands[resource] ?? resource.query(self)
    }

    var awaitsAnswer: Bool { slots.values.contains { $0.inFlight != nil } }

    var isEmbedded: Bool { lastCapabilities?.isEmbedded == true }

    /// Whether the endpoint in use records a timeline itself.
    var recordsTimeline: Bool { capabilities?.recordsTimeline == true }

    func isVisible(_ resource: Resource) -> Bool {
        resource.demand == .whileSelected ? resource.query(self) != nil : visible.contains(resource)
    }

    subscript(resource: Resource) -> Slot {
        get { slots[resource] ?? Slot() }
        set { slots[resource] = newValue }
    }
}
