import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel

/// The monitor without clock and sockets: passes events to the poller and stores the answers in the state.
struct MonitorCore: Sendable {
    /// An input of the monitor.
    enum Event: Sendable {
        case command(MonitorCommand)
        case started
        case woken
        case finished(Int, Result<any Sendable, EndpointError>)
        case heard(NodeWatch.Question, NodeWatch.Answer)
        case probed(ProbeReading)
    }

    var poller: Poller
    var state: MonitorState
    private(set) var focus = Focus()
    var counting = Counting()
    /// The chart whose kept samples were requested last.
    var askedChart: ChartSubject?
    /// When they are requested once more, unless they have come: a busy broker may fail to answer.
    var chartRetry: Duration?
    private var watchList = WatchList()
    /// Writes ``MonitorState/clusterLog``, unless the endpoint records a timeline itself.
    var observer = ClusterObserver()
    var nodeWatch: NodeWatch
    /// Whether the endpoints can ask single nodes, and the monitor runs long enough for that.
    var mayAskNodes = false
    /// When a node last reported the members of a queue.
    var membersReadAt: Duration?
    /// What the broker has said of itself while its overview hung.
    var identity: EndpointCapabilities?
    var recountUntil = Duration.zero
    /// The hash of the last answer for each list that the broker may repeat.
    var fingerprints: [Resource: Int] = [:]
    /// Nil for a monitor without a diagnosis.
    var examination: Examination?

    init(
        addresses: [String], interval: Duration, visible: Set<Resource>, queues: QueuePageRequest,
        wallClock: Double = 0
    ) {
        nodeWatch = NodeWatch(endpoints: addresses.count)
        poller = Poller(
            endpoints: addresses.count, interval: interval, visible: visible, page: queues)
        state = MonitorState(endpoints: addresses, queues: queues)
        state.wallClock = wallClock
        refreshState(at: .zero)
    }

    /// The part of the state whose changes must be shown at once. It has all that the passing of time changes.
    var urgent: (stale: [Bool], nodes: [ClusterNode], event: ClusterTimeline.Event?) {
        (poller.resources.map { poller.isStale($0, at: state.time) }, state.cluster.nodes, state.clusterLog.events.last)
    }

    /// Applies an event and updates the state. The caller must execute the returned actions.
    mutating func apply(_ event: Event, at now: Duration) -> [Poller.Action] {
        advanceObserver(to: now)
        let actions = actions(for: event, at: now) + followFocus(at: now) + followNodes(at: now)
        refreshState(at: now)
        followDiagnosis(at: now)
        return actions
    }

    private mutating func actions(for event: Event, at now: Duration) -> [Poller.Action] {
        switch event {
        case .command(let command): return actions(for: command, at: now)
        case .started, .woken: return poller.wake(at: now)
        case .heard(let question, let answer):
            hear(question, answer, at: now)
            return followWatchList(at: now)
        case .probed(let reading):
            let isNew = reading.queues.count != state.probe?.queues.count || reading.hasEnded
            state.probe = reading
            watchList.probed =
                reading.hasEnded ? [] : reading.queues.map { QueueID(vhost: reading.name.vhost, name: $0.name) }
            // The list of queues shows who leads those of the probe.
            return followWatchList(at: now) + (isNew ? poller.apply(.refresh, at: now) : [])
        case .finished(let id, .failure(let error)):
            let endpoint = poller.endpoint
            let hasOwnClock = poller.recordsTimeline
            let actions = poller.finish(id, .failed(error), at: now)
            if poller.endpoint != endpoint { moved(hasOwnClock: hasOwnClock) }
            return actions
        case .finished(let id, .success(let answer)):
            observer.hear()
            if isRepeated(answer, of: id, at: now) { return poller.finish(id, .failed(.repeatedAnswer), at: now) }
            let outcome = (answer as? EndpointCapabilities).map(Poller.Outcome.capabilities) ?? .reply
            var actions = poller.finish(id, outcome, at: now)
            let planned = poller.countsInterval
            for case .keep(let request) in actions { request.query.keep(&self, answer, now) }
            // New counts change the time of the next ones, which the poller has planned already.
            if poller.countsInterval != planned || poller.capabilities == nil
                || poller.survey != nil && poller[.survey].isForced
            {
                actions += poller.wake(at: now)
            }
            return actions + followWatchList(at: now)
        }
    }

    /// Makes the state fit a command, and passes the command on to the poller.
    private mutating func actions(for command: MonitorCommand, at now: Duration) -> [Poller.Action] {
        switch command {
        case .refresh:
            counting.refusedUntil = .zero
            _ = chooseWay(for: poller.page)
        case .list(let request):
            if request.vhost !== poller.page.vhost {
                state.forgetLists()
                counting = Counting(isAllowed: counting.isAllowed)
            }
            arrangeCounted(for: request)
            if state.counted == nil { sortLoadedQueues(for: request) }
        case .focus(let new):
            let isRefiltered = new.filter != focus.filter
            focus = new
            guard isRefiltered else { return [] }
            arrangeCounted(for: poller.page)
        case .select(let queue) where queue != poller.selected: state.queue = Sample()
        case .open(let target) where target != poller.opened: state.detail = Sample()
        case .watch(let queues):
            watchList.choose(queues)
            return followWatchList(at: now)
        default: break
        }
        return poller.apply(command, at: now)
    }

    private mutating func followWatchList(at now: Duration) -> [Poller.Action] {
        let queues = watchList.queues
        observer.watch(queues)
        return poller.apply(.watch(queues), at: now)
    }

    /// The monitor changed to another endpoint, usually another node of the same cluster because the last one died.
    /// Keep what was recorded from polls, which shows the beginning of the failure. Drop a timeline that the broker
    /// recorded: the new endpoint sends that timeline again, with a clock that may differ.
    private mutating func moved(hasOwnClock: Bool) {
        state.faults.value = nil
        state.leadership.value = nil
        if hasOwnClock { forgetCluster() }
    }

    private mutating func forgetCluster() {
        (state.clusterLog, observer) = (ClusterLog(), ClusterObserver())
    }

    /// Whether these nodes belong to another cluster: none of them was in the last node list.
    private func areOfAnotherCluster(_ nodes: [NodeInfo]) -> Bool {
        guard let known = state.nodes.value, !known.isEmpty, !nodes.isEmpty else { return false }
        return Set(known.map(\.name)).isDisjoint(with: nodes.map(\.name))
    }

    // MARK: Answers

    mutating func keep(_ nodes: [NodeInfo], at now: Duration) {
        if areOfAnotherCluster(nodes) {
            forgetCluster()
            advanceObserver(to: now)
        }
        let (answer, releases) = (NodeSignal.Answer(nodes), state.releases)
        let isStray = observer.isStray(answer)
        if !isStray { state.nodes.value = nodes.sorted { $0.name < $1.name } }
        record(list: answer, at: now)
        guard !isStray else { return }
        // Behind a load balancer, no connection is lost during an upgrade.
        if !releases.isEmpty, !state.releases.isEmpty, releases != state.releases, !poller.precautions.holdsLists {
            poller.askForCapabilities()
        }
        state.history.record(nodes: nodes, at: now)
    }

    mutating func keep(_ answer: Page<QueueInfo>, for asked: QueuePageRequest, at now: Duration) {
        var page = answer
        if asked.vhost == nil, asked.withStatistics, page.items.count >= page.totalCount,
            poller.survey?.isScreened == false
        {
            tell(.queues(page.items), at: now)
        }
        page.items = state.history.record(page.items, at: now)
        if page.isWhole || page.isUnsorted, let sort = asked.sort {
            page.items = page.items.sorted(by: sort, descending: asked.descending)
        }
        (state.queues.value, state.listedQueues, state.depthsReadAt) = (page, asked, nil)
        counting.size.listed = page.totalCount
        forgetCounts()
        watch(page, asked, as: .queues, at: now)
    }

    mutating func keep(_ timeline: ClusterTimeline, watching asked: [QueueID]?) {
        state.timeline.value = timeline
        let watched = timeline.watched
        if let asked, watched.count >= ClusterTimeline.watchedMax, !asked.allSatisfy(watched.contains),
            watchList.adopt(queuesOf: watched)
        {
            // The timeline of the new list is requested at once. This one would drop the confirms of queues that stay on
            // the list.
            return
        }
        let before = state.cluster.nodes
        state.clusterLog.noteGap(before: timeline)
        state.clusterLog.merge(timeline)
        watchList.learn(state.clusterLog)
        if state.cluster.nodes != before { watchAffectedQueues() }
    }

    /// Shows queues that were read in full to the failover's watch.
    mutating func watch(
        _ page: Page<QueueInfo>, _ asked: QueuePageRequest, as resource: Resource, at now: Duration
    ) {
        // A stray node has no queues.
        guard !observer.cluster.isDivided, !page.items.isEmpty || observer.cluster.nodes.allSatisfy(\.isServing) else {
            return
        }
        watchList.offer(page, asked)
        watchAffectedQueues()
        let watched = watchList.queues
        // A node without a majority lists the queues of the others as down.
        guard nodeWatch.node(at: poller.endpoint).flatMap({ observer.cluster[$0] })?.isAway != true else { return }
        observer.record(
            page.items.filter { watched.contains($0.id) }.map { QueueLeadership($0) },
            from: askedAt(resource, answeredAt: now))
    }

    mutating func watchAffectedQueues() {
        let cluster = poller.recordsTimeline ? state.cluster : observer.cluster
        watchList.findAffected(state.queues.value?.items ?? [], down: Set(cluster.nodes.filter(\.isAway).map(\.name)))
    }

    /// When the request was sent whose answer has just come, in milliseconds.
    func askedAt(_ resource: Resource, answeredAt now: Duration) -> Double {
        (now - poller[resource].replyTime) / .milliseconds(1)
    }

    /// Sorts the loaded queues at once if they are the whole list and only the order changed. A part of the list is not
    /// sorted here: its first rows would not be those of the whole list.
    private mutating func sortLoadedQueues(for request: QueuePageRequest) {
        var sameButOrder = state.listedQueues
        sameButOrder.sort = request.sort
        sameButOrder.descending = request.descending
        guard sameButOrder == request, let sort = request.sort, let page = state.queues.value, page.isWhole else {
            return
        }
        state.queues.value?.items = page.items.sorted(by: sort, descending: request.descending)
        state.listedQueues = request
    }

    /// Copies everything that depends on the poller into the state.
    private mutating func refreshState(at now: Duration) {
        state.time = now
        state.endpoint = state.endpoints[poller.endpoint]
        state.capabilities = poller.lastCapabilities
        state.status = poller.status(at: now)
        state.isPaused = poller.isPaused
        state.interval = poller.interval
        state.wantedQueues = poller.page
        state.selected = poller.selected
        state.watched = poller.watched
        state.watchedByUser = watchList.added
        for resource in poller.resources {
            if let path = resource.sample { poller.update(&state[keyPath: path], of: resource, at: now) }
        }
        if poller.lastCapabilities?.recordsTimeline != true {
            state.clusterLog = observer.log
            let interval =
                poller.precautions.hasLeaders ? PollingLimits.leadershipInterval : poller.effectiveInterval(.leadership)
            state.clusterLog.precision = interval / .milliseconds(1)
            state.clusterLog.clients = state.probe?.counts
        } else if state.clusterLog.isPolled {
            // Until the broker was known, the log followed the console's clock. The timeline has the broker's.
            state.clusterLog = ClusterLog()
        }
        if poller.precautions.hasLeaders {
            let isLate = !poller.isPaused && membersReadAt.map { now - $0 > .seconds(10) } == true
            state.leadership = Sample(value: observer.leaderships, sampledAt: membersReadAt, isStale: isLate)
            state.leadershipRequestedFor = poller.watched
        }
        if state.queues.value == nil { forgetCounts() }
        state.hasManyQueues = hasManyQueues
    }
}
