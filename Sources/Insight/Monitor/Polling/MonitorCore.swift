import WarrenCluster
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel

/// The monitor's logic, without a clock or sockets. ``Demand`` and ``Survey`` state which queries they need, the
/// ``Scheduler`` decides when to send them, and the answers go to the ``Store``, the ``ClusterWatch`` and the
/// ``Survey``.
struct MonitorCore: Sendable {
    enum Event: Sendable {
        case command(MonitorCommand)
        case started
        case woken
        case finished(Int, Result<Answer, EndpointError>, replyTimes: [Duration] = [])
        case heard(NodeWatch.Question, NodeWatch.Answer)
        case probed(ProbeReading)
        case logged(Refusals)
    }

    /// What the caller must do after an event.
    struct Output {
        /// Requests to send to the endpoint in use. Report each result with ``Event/finished(_:_:replyTimes:)``.
        var requests: [Scheduler.Request] = []
        /// Questions to send to individual nodes. Report each answer with ``Event/heard(_:_:)``.
        var questions: [NodeWatch.Question] = []
        /// When to send ``Event/woken``. This replaces any time from an earlier output.
        var wakeAt: Duration?
        /// Whether to publish ``MonitorCore/state`` now. The state is only consistent when this is true.
        var publishes = false
    }

    /// The inputs from which `listNeeds` is computed. The needs are recomputed when these inputs change.
    private struct Basis: Equatable {
        let demand: Demand
        let broker: Circumstances
        let isEarly: Bool
        let listsInDoubt: Set<Source>
    }

    private(set) var scheduler = Scheduler()
    private(set) var contact: Contact
    private(set) var cluster: ClusterWatch
    private var demand: Demand
    private var store: Store
    /// Nil for a monitor without a diagnosis.
    private var survey: Survey?
    private var publisher = Publisher()
    private var basis: Basis?
    private var listNeeds: [Need] = []
    /// When the next sample on the screen turns stale.
    private var nextExpiry: Duration?
    /// The send time of the oldest request for a single queue whose answer has not been passed to the ``ClusterWatch``
    /// yet.
    private var queuesAskedAt: Duration?

    var state: MonitorState { store.state }

    /// See ``PollingClient`` for the parameters.
    init(
        addresses: [String], interval: Duration, visible: Set<Resource>, queues: QueuePageRequest,
        countsQueues: Bool = true, asksNodes: Bool = false, pollsHiddenQueues: Bool = true,
        diagnosis: DiagnosisOptions? = nil, wallClock: Double = 0
    ) {
        contact = Contact(endpoints: addresses.count)
        cluster = ClusterWatch(endpoints: addresses.count)
        cluster.mayAskNodes = asksNodes
        demand = Demand(interval: interval, visible: visible, page: queues)
        demand.pollsHiddenQueues = pollsHiddenQueues
        survey = diagnosis.map { Survey($0, wallClock: wallClock) }
        if diagnosis?.isHurried == true { scheduler.budget.share = Budget.shares.brief }
        store = Store(MonitorState(endpoints: addresses, queues: queues))
        store.queueList.mayCount = countsQueues
        store.state.wallClock = wallClock
        store.state.interval = demand.interval
    }

    /// Lets the diagnosis start from what an earlier run knew. Call this before the first event.
    mutating func restore(_ knowledge: Knowledge) { survey?.restore(knowledge) }

    /// Copies the results of the health checks into the state. A change is published at once.
    private mutating func writeHealth(at now: Duration) {
        let health = cluster.health(of: store.state.cluster)
        guard health != store.state.health else { return }
        // That the first question has been sent is no news.
        let isNews = store.state.health != HealthChecks() || !health.refusals.isEmpty || !health.alarms.isEmpty
        store.state.health = health
        if isNews { publisher.noteUrgent(at: now) }
    }

    /// Processes one event. It updates the state, plans the next requests to the endpoint and questions to single
    /// nodes, and decides whether the state should be published now. While the monitor rests, it sends nothing and sets
    /// no wake-up.
    mutating func apply(_ event: Event, at now: Duration) -> Output {
        let previousHeadline = headline
        store.state.time = now
        // While the console is paused and no request is in flight, the cluster log's clock does not advance.
        if !demand.isPaused || !scheduler.inFlight.isEmpty { cluster.advance(to: now, store.state) }
        updateState(for: event, at: now)
        for responder in exchange(&cluster.newResponders, with: []) { survey?.record(.responder(responder), at: now) }

        var plan = ClusterWatch.Plan()
        if !demand.isResting {
            plan = cluster.plan(&contact, scheduler, hasOverview: store.state.overview.value != nil, at: now)
        }
        if plan.startsOver { scheduler.startOver(at: now) }
        var output = Output(requests: dispatch(at: now), questions: plan.questions)

        writeCluster(at: now)
        writeHealth(at: now)
        let isReviewDue = reviewTimes.contains { $0 <= now }
        if headline != previousHeadline || isReviewDue { publisher.noteUrgent(at: now) }
        if publisher.decide(awaitsAnswers: !scheduler.inFlight.isEmpty, at: now) {
            reconcileState(at: now)
            output.publishes = true
            // The diagnosis has just run, and may need further requests.
            output.requests += dispatch(at: now)
        }
        if !demand.isResting { output.wakeAt = nextWake(after: now, plan) }
        return output
    }

    /// The earliest time at which any part of the monitor has something to do.
    private func nextWake(after now: Duration, _ plan: ClusterWatch.Plan) -> Duration? {
        let upcomingLateTime = cluster.lateTime(contact, scheduler).flatMap { $0 > now ? $0 : nil }
        let deadlines = [scheduler.nextWake(after: now), plan.wakeAt, upcomingLateTime, publisher.deadline]
        return (deadlines.compactMap { $0 } + reviewTimes).min()
    }

    /// The part of the state whose changes must be shown at once: the nodes, the newest event and the connection
    /// status.
    private var headline: ([ClusterNode], ClusterTimeline.Event?, MonitorStatus?) {
        (store.state.cluster.nodes, store.state.clusterLog.events.last, contact.status)
    }

    /// The times at which the state must be updated even if no answer arrives.
    private var reviewTimes: [Duration] {
        demand.isPaused ? [] : [nextExpiry, survey?.nextEvaluation].compactMap { $0 }
    }

    // MARK: Events

    private mutating func updateState(for event: Event, at now: Duration) {
        switch event {
        case .woken: break
        case .started: publisher.noteUrgent(at: now)
        case .command(let command):
            execute(command, at: now)
            publisher.noteCommand(at: now)
        case .finished(let id, let result, let replyTimes): finish(id, result, replyTimes: replyTimes, at: now)
        case .heard(let question, let answer):
            cluster.receiveNodeAnswer(question, answer, &store.state, at: now)
            // Publish a node's answer by itself only if the timeline is shown, or if lists are suspended and so trigger
            // no publication.
            if cluster.precautions.suspendsLists || demand.visible.contains(.timeline) {
                publisher.noteAnswerOfNode(at: now)
            }
        case .logged(let refusals):
            survey?.record(.refusals(refusals), at: now)
            if survey?.needsEvaluation == true { publisher.noteUrgent(at: now) }
        case .probed(let reading):
            // Refresh when the probe's queues change, because their leaders are read from the queue list.
            let mayQueuesHaveChanged = reading.queues.count != store.state.probe?.queues.count || reading.hasEnded
            if mayQueuesHaveChanged { execute(.refresh, at: now) }
            store.state.probe = reading
            cluster.watchQueues(of: reading)
            publisher.noteUrgent(at: now)
        }
    }

    /// Carries out a command from the console. If it changes the vhost, the selected queue or the open object, the data
    /// of the previous one is dropped. `demand` is updated last, so that the cases can compare with it.
    private mutating func execute(_ command: MonitorCommand, at now: Duration) {
        switch command {
        case .refresh: refresh(at: now)
        case .list(let request) where request.vhost.exact != demand.page.vhost.exact:
            for query in store.leaveVhost() { scheduler.restart(query, at: now) }
            invalidateListNeeds()
        case .select(let queue) where queue != demand.selected:
            store.state.queue = Sample()
            if let queue { scheduler.restart(.queue(queue), at: now) }
        case .open(let target) where target != demand.opened: store.state.detail = Sample()
        case .watch(let queues): cluster.choose(queues)
        case .purged(let queue): store.notePurge(of: queue, at: now)
        case .intervened(let change): survey?.record(.intervention(change), at: now)
        case .pause(let isPaused): scheduler.isPaused = isPaused
        default: break
        }
        demand.apply(command)
    }

    /// Makes the queries due at once, as the user has asked.
    private mutating func refresh(at now: Duration) {
        // If the endpoint could not count its queues earlier, allow another attempt now.
        store.queueList.refusedUntil = .zero
        scheduler.refresh(at: now) { need, interval in
            guard let pace = need.pace, let interval else {
                // Of the queries that are normally sent only once, repeat only those for the capabilities and for the
                // details of the open object.
                return need.query == .capabilities || need.resource == .detail
            }
            // Skip a background list whose interval has been stretched because the list is costly.
            let isCostlyBackgroundList = need.priority >= .background && interval > pace.interval
            return !isCostlyBackgroundList
        }
    }

    /// Called when the request with this ID has completed. Stores its answer or error, and tells the publisher. The
    /// result of a request that has been abandoned meanwhile is dropped.
    private mutating func finish(
        _ id: Int, _ result: Result<Answer, EndpointError>, replyTimes: [Duration], at now: Duration
    ) {
        guard let query = scheduler.inFlight.first(where: { $0.id == id })?.query else { return }
        let isFirst = scheduler[query].answeredAt == nil
        switch result {
        case .success(let answer):
            // An answer from the metrics has only waited for a scrape, which is made anyway.
            let isFromMetrics = replyTimes.isEmpty && store.state.overview.value?.statisticsDisabled == true
            let work = answer.work ?? (isFromMetrics ? .zero : nil)
            guard let request = scheduler.finish(id, replyTimes: replyTimes, work: work, at: now) else { return }
            receive(answer, to: request, at: now)
            // Most answers about a single client are not urgent, so they are published with the next refresh.
            let canDiagnosisWait = survey?.needsEvaluation == false
            if case .object = query, canDiagnosisWait { return }
            publisher.noteAnswer(to: request.need, isFirst: isFirst, at: now)
        case .failure(let error):
            guard let request = scheduler.finish(id, error: error, replyTimes: replyTimes, at: now) else { return }
            receive(error, to: query, at: now)
            publisher.noteAnswer(to: request.need, isFirst: isFirst, at: now)
        }
    }

    /// Passes an answer to each part of the monitor: the cluster watch, the store and the diagnosis.
    private mutating func receive(_ answer: Answer, to request: Scheduler.Request, at now: Duration) {
        let isPolled = request.need.pace != nil
        switch answer {
        case .capabilities(let broker): contact.connect(to: broker)
        case .nodes(let nodes): contact.observe(nodes)
        // Single queues reach the cluster watch later, in `reconcileState`, with the time of the oldest request.
        case .queue: queuesAskedAt = min(queuesAskedAt ?? now, request.sentAt)
        // The pace of a polled list depends on whether the broker provides that list, which these answers show.
        case .absent: invalidateListNeeds()
        case .readings where isPolled: invalidateListNeeds()
        default: break
        }
        cluster.receive(answer, askedAt: request.sentAt, contact, &store.state, at: now)
        store.receive(answer, to: request.query, demand, at: now)
        // The store may have derived a page of queues from the answer, from which the cluster watch learns leaders.
        if let page = store.queueList.pageForClusterWatch.take() {
            cluster.recordQueues(page, askedAt: request.sentAt, contact, store.state)
        }
        survey?.receive(answer, to: request.query, isDivided: store.state.cluster.isDivided, at: now)
        if let source = survey?.source(of: request.query) { store.state.surveyErrors[source] = nil }
    }

    /// Gives up the endpoint if the error shows that it is lost. Otherwise records the error for this query alone.
    private mutating func receive(_ error: EndpointError, to query: Query, at now: Duration) {
        if contact.isLost(by: error, of: query, cluster.precautions) {
            return giveUpEndpoint(after: error, at: now)
        }
        // One slow list does not prove that the broker is in trouble, so request the overview to find out, unless
        // that is failing too.
        if error.isUnanswered, query != .overview, scheduler[.overview].error == nil {
            scheduler.refresh(at: now) { need, _ in need.query == .overview }
        }
        // Cancel the back-off for the node list, because that list is how the monitor learns that a silent node is
        // back.
        if query == .nodes, error.isUnanswered { scheduler.postpone(.nodes, until: now) }
        store.receive(error, to: query, demand, at: now)
        survey?.receive(error, to: query, at: now)
        if let source = survey?.source(of: query) { store.state.surveyErrors[source] = error }
    }

    /// Switches to the next endpoint, abandons the requests in flight, and schedules every query again.
    private mutating func giveUpEndpoint(after error: EndpointError, at now: Duration) {
        if contact.isConnected { cluster.leaveEndpoint(&store.state) }
        let wait = contact.failOver(after: error, interval: demand.interval)
        scheduler.startOver(at: now)
        updateNeeds(at: now)
        // Nothing else is sent until the capabilities have arrived, so this delays the whole attempt.
        scheduler.postpone(.capabilities, until: now + wait)
    }

    // MARK: Requests

    /// Returns the requests to send now. Until the endpoint is connected that is only the one for its capabilities, and
    /// while lists are suspended only the one for the nodes.
    private mutating func dispatch(at now: Duration) -> [Scheduler.Request] {
        updateNeeds(at: now)
        guard !demand.isResting else { return [] }
        guard contact.isConnected else { return scheduler.dispatch(at: now) { $0 == .capabilities } }
        let suspendsLists = cluster.precautions.suspendsLists
        let openQuestions = cluster.openQuestions(to: contact.endpoint)
        return scheduler.dispatch(at: now, beside: openQuestions) { query in
            !suspendsLists || query == .nodes
        }
    }

    /// Tells the scheduler all queries that are needed now: the lists, the capabilities while the endpoint is not
    /// connected, and the single objects that the diagnosis asks about.
    private mutating func updateNeeds(at now: Duration) {
        if let capabilities = contact.broker { updateListNeeds(for: capabilities, at: now) }
        var needs = listNeeds
        // With the priority `nodes`, the request waits for no request of another priority.
        if !contact.isConnected { needs.append(Need(query: .capabilities, priority: .nodes, pace: nil)) }
        if !demand.isPaused {
            let objectNeeds = survey?.objectNeeds(
                roundTrip: scheduler.link.roundTrip, queueCount: store.length(of: .queues), at: now)
            needs += objectNeeds ?? []
        }
        scheduler.setNeeds(needs, remembering: store.sources.values, at: now)
    }

    /// Makes the next `updateListNeeds` recompute the needs, even if their inputs are the same.
    private mutating func invalidateListNeeds() { basis = nil }

    /// Recomputes the lists that the panels and the diagnosis need, if their ``Basis`` has changed.
    private mutating func updateListNeeds(for capabilities: EndpointCapabilities, at now: Duration) {
        store.state.capabilities = capabilities
        let broker = Circumstances(
            capabilities: capabilities, longLists: store.longLists,
            shared: survey == nil ? [] : store.shareableLists(in: demand.page.vhost),
            counting: store.counting(for: demand), watched: cluster.watched, precautions: cluster.precautions,
            isSmall: store.isSmallBroker, awaitsFirstVerdict: survey?.awaitsFirstVerdict(at: now) == true,
            countsMessages: store.state.overview.value?.countsMessages == true,
            awaitsFailover: survey?.isEarly(at: now) == false && store.state.cluster.nodes.count > 1,
            hasNewDefinitions: survey?.hasNewDefinitions(at: now) == true)
        let newBasis = Basis(
            demand: demand, broker: broker, isEarly: survey?.isEarly(at: now) == true,
            listsInDoubt: survey?.listsInDoubt ?? [])
        let previousBasis = basis
        basis = newBasis
        guard newBasis != previousBasis else { return }
        listNeeds = demand.needs(broker)
        store.setSources(from: listNeeds, shared: broker.shared, demand)
        survey?.recordBroker(capabilities, at: now)
        listNeeds += survey?.listNeeds(broker, vhost: demand.page.vhost, isEarly: newBasis.isEarly) ?? []
    }

    // MARK: The state

    /// Copies the cluster watch's findings into the state, together with whether polling is paused and how often the
    /// leaders are being polled.
    private mutating func writeCluster(at now: Duration) {
        let interval = basis.map { basis in
            scheduler.interval(of: .leadership(cluster.watched), at: demand.pace(of: .leadership, basis.broker))
        }
        store.state.isPaused = demand.isPaused
        cluster.write(to: &store.state, leadershipInterval: interval ?? PollingLimits.leadershipInterval, at: now)
    }

    /// Prepares the state for publishing: merges the individually read queues, marks stale samples, updates the status
    /// and runs the diagnosis.
    private mutating func reconcileState(at now: Duration) {
        store.reconcileQueues(demand, at: now)
        let askedAt = queuesAskedAt.take() ?? now
        if let rows = store.queueList.pageForClusterWatch.take() {
            cluster.recordQueues(rows, askedAt: askedAt, contact, store.state)
            writeCluster(at: now)
        }
        let freshness = store.updateFreshness(from: scheduler, demand, at: now)
        nextExpiry = freshness.nextExpiry
        store.state.status = contact.status ?? (freshness.isLate ? .stale : .live)
        store.state.endpoint = store.state.endpoints[contact.endpoint]
        store.state.interval = demand.interval
        store.state.wantedQueues = demand.page
        store.state.selected = demand.selected
        store.state.hasManyQueues = store.hasManyQueues
        store.state.isSmallBroker = store.isSmallBroker
        store.state.markRepeatedLists()
        survey?.evaluate(&store.state, scheduler, demand.focus, at: now)
    }
}

extension Answer {
    /// How long the broker took to count its queues. The counts may come from Prometheus instead of the management API,
    /// so they carry their own reply time.
    fileprivate var work: Duration? {
        if case .counts(let counted?) = self { counted.counts.replyTime } else { nil }
    }
}
