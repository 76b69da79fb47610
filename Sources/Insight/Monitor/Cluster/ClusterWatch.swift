import WarrenCluster
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel

/// How the state of the cluster restricts the monitor's other requests.
struct Precautions: Equatable, Sendable {
    /// Whether all lists except the list of nodes are suspended. This is set while lists hang or the cluster is
    /// divided, because requests would pile up in the broker or be useless.
    var suspendsLists = false
    /// Whether the broker's statistics may currently count a queue twice.
    var recounts = false
    /// Whether polling the individual nodes already reveals the leaders of the watched queues, so that no separate
    /// request is needed.
    var hasLeaders = false
}

/// Follows the nodes and the leaders of queues, and writes ``MonitorState/clusterLog``. Its questions to single nodes
/// have their own connections, and never wait for the ``Scheduler``.
struct ClusterWatch: Sendable {
    /// What the caller should do after an event.
    struct Plan {
        var questions: [NodeWatch.Question] = []
        var wakeAt: Duration?
        /// Whether the requests in flight must be abandoned, and everything requested again.
        var startsOver = false
    }

    /// How long the statistics may count a queue twice. After a partition or a freeze, the old and the new leader both
    /// report the queue for up to two minutes, and RabbitMQ 4.3.6 adds up their figures.
    private static let recountTime = Duration.seconds(150)
    /// The maximum number of answers from individual nodes that are kept in ``MonitorState/signals``.
    private static let maxSignals = 128
    /// A list of nodes that takes longer than this is weak evidence of the current state, because the broker may just
    /// be busy.
    private static let maxListTime = Duration.seconds(3)
    /// The age at which the queue members reported by individual nodes are marked as stale.
    private static let membersLifetime = Duration.seconds(10)
    /// The name under which an answer is recorded if it is not known which node gave it.
    private static let unknownNode = ""

    /// Whether single nodes may be polled. This requires endpoints that support it, and a monitor that runs for long
    /// enough.
    var mayAskNodes = false
    private(set) var precautions = Precautions()
    /// The queues whose leaders and confirms are followed.
    private(set) var watched: [QueueID] = []
    /// When the last timeline of the endpoint in use was requested.
    private(set) var timelineAskedAt: Duration?
    private var watchList = WatchList()
    /// Builds the cluster log from polled answers. It is not used for an endpoint that records a timeline itself.
    private var observer = ClusterObserver()
    private var nodeWatch: NodeWatch
    private var healthWatch = HealthWatch()
    /// The endpoint that was last asked for the health checks.
    private var healthEndpoint = 0
    private var flowWatch = FlowWatch()
    private var uncountedFlows = UncountedFlows()
    private var formerLeaders = FormerLeaders()
    private var lastResponder: Responder?
    /// Who has given the latest lists of nodes, as far as that is news for the diagnosis. The caller takes them.
    var newResponders: [Responder] = []
    /// When a node last reported the members of a queue.
    private var membersReadAt: Duration?
    /// What the broker reported about its product and capabilities while its first overview was stalled.
    private var identity: EndpointCapabilities?
    /// Whether the nodes' versions have changed, and the monitor has not yet reconnected because of that.
    private var hasSeenUpgrade = false
    /// Until this time the statistics may count a queue twice (see ``recountTime``).
    private var recountUntil = Duration.zero

    init(endpoints: Int) { nodeWatch = NodeWatch(endpoints: endpoints) }

    /// Whether the last plan chose to poll each node individually.
    private var isPollingEachNode: Bool { observer.isAsked }

    /// Whether to poll each node individually. That is unnecessary for Warren's own nodes, which share a process and
    /// record their own timeline. With several configured addresses, all are polled even if only one node is known,
    /// because that node may have left its cluster.
    private func shouldPollEachNode(_ contact: Contact) -> Bool {
        guard mayAskNodes, contact.broker?.has(.independentNodes) == true else { return false }
        return observer.cluster.nodes.count > 1 || contact.endpointCount > 1 || !replicatedQueues(contact).isEmpty
    }

    /// The watched quorum queues with several members; empty if the broker cannot report the status of members.
    private func replicatedQueues(_ contact: Contact) -> [QueueLeadership] {
        guard contact.broker?.has(.memberChanges) == true else { return [] }
        return observer.leaderships.filter { $0.type == .quorum && $0.members.count > 1 }
    }

    /// The number of questions about the nodes that were sent to an endpoint and are still unanswered.
    func openQuestions(to endpoint: Int) -> Int { nodeWatch.openQuestions(to: endpoint) }

    /// How far back the next reading of a queue's traffic has to reach.
    func flowSpan(of queue: QueueID) -> Milliseconds { flowWatch.span(of: queue, observer.log) }

    // MARK: Around each event

    /// Moves the cluster log's clock to `now`, and tells the observer how often it will get a list of nodes.
    mutating func advance(to now: Duration, _ state: MonitorState) {
        // The interval of the list does not apply while the nodes are polled individually.
        observer.nodeListInterval = isPollingEachNode ? 0 : Milliseconds(state.nodes.interval)
        let wallClockAtStart = state.wallClock
        observer.advance(to: Milliseconds(now), wallClock: wallClockAtStart + now / .seconds(1))
    }

    /// The time after which the request in flight is so late that a node may be silent. That request is for the list of
    /// nodes, or for the capabilities while connecting. Nil if it is not in flight, or if single nodes may not be
    /// polled.
    func lateTime(_ contact: Contact, _ scheduler: Scheduler) -> Duration? {
        let slot = scheduler[contact.isConnected ? .nodes : .capabilities]
        guard mayAskNodes, slot.isInFlight else { return nil }
        return slot.sentAt.map { $0 + NodeWatch.lateAfter + scheduler.link.roundTrip }
    }

    /// Updates ``precautions`` from the state of the cluster, switches to a healthier endpoint if there is one, and
    /// chooses the questions to send to individual nodes.
    mutating func plan(_ contact: inout Contact, _ scheduler: Scheduler, hasOverview: Bool, at now: Duration) -> Plan {
        var plan = Plan()
        // An upgraded broker may have other capabilities, so reconnect to the same endpoint to read them again.
        // That request could hang while lists are suspended, so it waits until they are resumed.
        if hasSeenUpgrade, !precautions.suspendsLists {
            hasSeenUpgrade = false
            contact.switchEndpoint(to: contact.endpoint)
            plan.startsOver = true
        }
        guard mayAskNodes else { return plan }
        if !scheduler.isPaused { planHealthChecks(contact, &plan, at: now) }
        let isLate = if let lateAt = lateTime(contact, scheduler) { lateAt <= now } else { false }
        // While a node is silent, the first overview does not arrive, so other requests must identify that node.
        let isFirstAnswerLate = isLate && contact.broker == nil
        let hasFirstRequestStalled = isFirstAnswerLate || contact.hasProvisionalCapabilities
        let isStalledAtStartup = !hasOverview && hasFirstRequestStalled
        let pollsEachNode = isStalledAtStartup || shouldPollEachNode(contact)
        observer.isAsked = pollsEachNode
        guard pollsEachNode else { return plan }

        let cluster = observer.cluster
        let queues = replicatedQueues(contact)
        // The overview will not arrive while lists hang, so carry on with what a node has reported about the broker.
        let hasAssumedIdentity = contact.hasProvisionalCapabilities
        if isStalledAtStartup, cluster.hasHangingLists, !hasAssumedIdentity, let identity {
            contact.assume(identity)
        }
        let mustStartOver = takePrecautions(&contact, hasReplicatedQueues: !queues.isEmpty, at: now)
        if mustStartOver { plan.startsOver = true }
        guard !scheduler.isPaused else { return plan }
        let situation = NodeWatch.Situation(
            cluster: cluster, changedAt: observer.changedAt.map(Duration.init(recorded:)), queues: queues,
            leaderless: queues.filter { $0.leader == nil }.map(\.id), endpoint: contact.endpoint, isListLate: isLate,
            isStalledAtStartup: isStalledAtStartup, needsIdentity: isStalledAtStartup && identity == nil,
            roundTrip: scheduler.link.roundTrip
        )
        let (questions, wakeTime) = nodeWatch.plan(situation, at: now)
        plan.questions += questions
        plan.wakeAt = min(wakeTime, plan.wakeAt ?? wakeTime)
        return plan
    }

    private mutating func planHealthChecks(_ contact: Contact, _ plan: inout Plan, at now: Duration) {
        guard contact.isConnected, contact.broker?.has(.alarmCheck) == true, !precautions.suspendsLists else { return }
        if healthWatch.ask(at: now) {
            healthEndpoint = contact.endpoint
            plan.questions.append(NodeWatch.Question(kind: .health, endpoint: contact.endpoint))
        }
        plan.wakeAt = healthWatch.dueAt
    }

    /// The results of the broker's health checks.
    func health(of cluster: Cluster) -> HealthChecks { healthWatch.checks(ownNode: nodeAskedForHealth(in: cluster)) }

    private func nodeAskedForHealth(in cluster: Cluster) -> String? {
        cluster.nodes.count == 1 ? cluster.nodes[0].name : nodeWatch.node(at: healthEndpoint)
    }

    /// Updates ``precautions``, and switches to a healthier endpoint if there is one. Returns whether the requests in
    /// flight must be abandoned and everything requested again.
    private mutating func takePrecautions(_ contact: inout Contact, hasReplicatedQueues: Bool, at now: Duration) -> Bool
    {
        let cluster = observer.cluster
        if cluster.hasHangingLists { recountUntil = now + Self.recountTime }
        let areListsUseless = cluster.hasHangingLists || cluster.isDivided
        let areCapabilitiesKnown = contact.broker != nil
        let mayCountQueueTwice = now < recountUntil
        let nodesReportLeaders = hasReplicatedQueues && nodeWatch.getsMembers
        let previousPrecautions = precautions
        precautions = Precautions(
            suspendsLists: areCapabilitiesKnown && areListsUseless, recounts: mayCountQueueTwice,
            hasLeaders: nodesReportLeaders)
        let betterEndpoint = nodeWatch.betterEndpoint(than: contact.endpoint, cluster)
        guard precautions != previousPrecautions || betterEndpoint != nil else { return false }

        let areListsResumed = previousPrecautions.suspendsLists && !precautions.suspendsLists
        // Reconnect to the same endpoint, so that its real capabilities replace the provisional ones.
        if areListsResumed, contact.hasProvisionalCapabilities { contact.switchEndpoint(to: contact.endpoint) }
        if let betterEndpoint { contact.switchEndpoint(to: betterEndpoint) }
        // While lists hang, a request for the capabilities would hang too. Connect with the known ones instead, which
        // are the same on all nodes of a cluster.
        if precautions.suspendsLists, !contact.isConnected, let broker = contact.broker {
            contact.connect(to: broker)
            return true
        }
        return areListsResumed || betterEndpoint != nil
    }

    /// Copies the watched queues, the cluster log and the known leaders into the state.
    ///
    /// - Parameter leadershipInterval: How often the scheduler requests the leaders. It limits the precision of a
    ///   polled log, unless the individual nodes report the leaders.
    func write(to state: inout MonitorState, leadershipInterval: Duration, at now: Duration) {
        state.watched = watched
        state.watchedByUser = watchList.added
        let nodesReportLeaders = precautions.hasLeaders
        let brokerRecordsTimeline = state.recordsTimeline
        if !brokerRecordsTimeline {
            state.clusterLog = observer.log
            state.clusterLog.flows = flowWatch.flows
            let shortestInterval = PollingLimits.leadershipInterval
            let leaderPollInterval = nodesReportLeaders ? shortestInterval : leadershipInterval
            state.clusterLog.precision = Milliseconds(leaderPollInterval)
            state.clusterLog.clients = state.probe?.counts
        } else if state.clusterLog.isPolled {
            // Discard the log that was built from polls before the broker was identified. It uses the console's clock,
            // whereas the broker's timeline uses the broker's clock.
            state.clusterLog = ClusterLog()
        }
        // If the individual nodes do not report the leaders, `receive` has already stored them from the scheduler's
        // request.
        guard nodesReportLeaders else { return }
        let areMembersOld = if let membersReadAt { now - membersReadAt > Self.membersLifetime } else { false }
        let isLate = !state.isPaused && areMembersOld
        state.leadership = Sample(value: observer.leaderships, sampledAt: membersReadAt, isStale: isLate)
        state.leadershipRequestedFor = watched
    }

    /// Handles a switch to another endpoint, usually another node of the same cluster because the last one died. The
    /// log built from polls is kept, because it shows how that failure started. A timeline that the broker
    /// recorded is dropped, because the new endpoint sends it again, with a clock that may differ.
    mutating func leaveEndpoint(_ state: inout MonitorState) {
        timelineAskedAt = nil
        // If the nodes are polled individually, their heartbeats show the loss of contact.
        if !isPollingEachNode { observer.loseContact() }
        // With a single address the same endpoint is tried again, so what it has reported stays valid.
        guard state.endpoints.count > 1 else { return }
        state.faults.value = nil
        state.leadership.value = nil
        if state.recordsTimeline { forgetCluster(&state) }
    }

    private mutating func forgetCluster(_ state: inout MonitorState) {
        state.clusterLog = ClusterLog()
        observer = ClusterObserver()
        flowWatch = FlowWatch()
        uncountedFlows = UncountedFlows()
        applyWatchList()
    }

    // MARK: The watched queues

    /// Sets the user's choice of queues; nil for the automatic choice.
    mutating func choose(_ queues: [QueueID]?) {
        watchList.choose(queues)
        applyWatchList()
    }

    /// Puts the queues of a running probe at the top of the watch list, and removes them once the probe has ended.
    mutating func watchQueues(of probe: ProbeReading) {
        watchList.probed = probe.hasEnded ? [] : probe.queues.map { QueueID(vhost: probe.name.vhost, name: $0.name) }
        applyWatchList()
    }

    /// Updates the watch list and the known leaders from queues that were read in full.
    mutating func recordQueues(_ page: Page<QueueInfo>, askedAt: Duration, _ contact: Contact, _ state: MonitorState) {
        // Ignore a page that may come from a stray node, which has left the cluster and so lists no queues. While
        // the cluster is divided, its nodes contradict each other, so no page can be trusted.
        let mayBeFromStrayNode = page.items.isEmpty && !observer.cluster.nodes.allSatisfy(\.isServing)
        guard !observer.cluster.isDivided, !mayBeFromStrayNode else { return }
        watchList.update(from: page, state.listedQueues)
        watchAffectedQueues(state)
        // Do not take leaders from an unavailable node. One that has lost its majority still answers, but lists the
        // other nodes' queues as down.
        let answeringNode = nodeWatch.node(at: contact.endpoint).flatMap { observer.cluster[$0] }
        if let answeringNode, answeringNode.isAway { return }
        let ids = Set(watched)
        observer.record(
            page.items.filter { ids.contains($0.id) }.map { QueueLeadership($0) }, from: Milliseconds(askedAt))
        // Restore the order of the watch list, because the observer has added new queues in the order of the page.
        observer.watch(watched)
    }

    /// Moves the queues that are affected by unavailable nodes to the top of the watch list.
    private mutating func watchAffectedQueues(_ state: MonitorState) {
        let cluster = state.recordsTimeline ? state.cluster : observer.cluster
        watchList.findAffected(state.queues.value?.items ?? [], down: Set(cluster.nodes.filter(\.isAway).map(\.name)))
        applyWatchList()
    }

    /// Starts following the queues that the watch list now chooses. Call this after changing `watchList`.
    private mutating func applyWatchList() {
        watched = watchList.queues
        observer.watch(watched)
    }

    // MARK: Answers

    /// Records what the answer to one of the scheduler's requests says about the cluster. Any other answer only proves
    /// that the broker responds.
    mutating func receive(
        _ answer: Answer, askedAt: Duration, _ contact: Contact, _ state: inout MonitorState, at now: Duration
    ) {
        observer.recordResponse()
        if state.problems.hasLooked { uncountedFlows.record(state.problems.uncounted, at: Milliseconds(now)) }
        switch answer {
        case .overview(let overview): identify(overview.node, at: contact.endpoint)
        case .nodes(let listedNodes):
            let nodes = formerLeaders.adding(to: listedNodes)
            store(nodes, askedAt: askedAt, contact, &state, at: now)
        case .faults(let faults):
            state.faults.store(faults, at: now)
            state.clusterLog.merge(faults)
        case .timeline(let timeline, let requestedQueues):
            timelineAskedAt = askedAt
            state.timeline.store(timeline, at: now)
            store(timeline, watching: requestedQueues, &state)
        case .flow(let reading):
            flowWatch.record(reading, askedAt: Milliseconds(askedAt), observer.log, complete: uncountedFlows.complete)
        case .leadership(let leaderships, let queues):
            state.leadership.store(leaderships.following(state.leadership.value ?? []), at: now)
            state.leadershipRequestedFor = queues
            observer.record(leaderships, from: Milliseconds(askedAt))
        default: break
        }
    }

    /// Records the answer to a question that was sent to a single node, as evidence about the nodes and the leaders.
    mutating func receiveNodeAnswer(
        _ question: NodeWatch.Question, _ answer: NodeWatch.Answer, _ state: inout MonitorState, at now: Duration
    ) {
        let askedAt = nodeWatch.finish(question, answer, at: now)
        switch answer {
        case .site(let nodeBehindEndpoint, _, _): identify(nodeBehindEndpoint, at: question.endpoint)
        case .identity(let broker): identity = broker
        case .health(let checks):
            healthWatch.receive(
                checks, ownNode: nodeAskedForHealth(in: state.cluster), state.cluster, listedAt: state.nodes.sampledAt,
                at: now)
        case .heartbeat(let heartbeat):
            if let node = nodeWatch.node(of: question) {
                record(.heartbeat(heartbeat), by: node, during: askedAt...now, &state)
            }
        case .nodes(let nodes):
            noteResponder(listing: nodes, at: question.endpoint, state, at: now)
            // The list of another cluster says nothing about this one.
            if isOfAnotherCluster(nodes, than: observer.cluster.nodes.map(\.name)) { return }
            let missedNodes = nodes.filter { $0.running == false }.map(\.name)
            let answeringNode = nodeThatAnswered(at: question.endpoint, reportingUnreachable: missedNodes)
            record(NodeSignal.Answer(nodes), by: answeringNode, during: askedAt...now, &state)
        case .members(let statuses):
            record(members: statuses, from: question.endpoint, during: askedAt...now, &state)
        case .terms(let terms): observer.record(terms: terms, from: Milliseconds(askedAt))
        case .depths(let entries): store(depths: entries, &state, at: now)
        case .failed(.server(500, _)?) where question.kind == .members:
            // This failure is evidence too: before RabbitMQ 4.3, the request fails when a member's node is gone.
            let answeringNode = nodeWatch.node(at: question.endpoint) ?? Self.unknownNode
            record(.members([:]), by: answeringNode, during: askedAt...now, &state)
        case .failed(let error):
            // An error response also proves that the broker is reachable.
            if let error, !error.isUnanswered { observer.recordResponse() }
        }
    }

    /// Records what the members of some quorum queues show about the nodes, and about those queues' leaders.
    private mutating func record(
        members statuses: [QueueID: [ReplicaStatus]], from endpoint: Int, during time: ClosedRange<Duration>,
        _ state: inout MonitorState
    ) {
        let missedNodes = statuses.values.joined().filter { NodeSignal.Reach($0).isMiss }.map(\.node)
        let answeringNode = nodeThatAnswered(at: endpoint, reportingUnreachable: missedNodes)
        record(
            NodeSignal.Answer(Array(statuses.values), by: answeringNode), by: answeringNode, during: time,
            &state)
        membersReadAt = time.upperBound
        let askedAt = Milliseconds(time.lowerBound)
        for id in watched { if let members = statuses[id] { observer.record(members, of: id, from: askedAt) } }
    }

    /// Stores the scheduler's list of nodes, and records it as evidence about the cluster. A list from a stray node,
    /// which has left the cluster and lists only itself, counts as evidence but does not replace the stored list.
    private mutating func store(
        _ nodes: [NodeInfo], askedAt: Duration, _ contact: Contact, _ state: inout MonitorState, at now: Duration
    ) {
        noteResponder(listing: nodes, at: contact.endpoint, state, at: now)
        if isOfAnotherCluster(nodes, than: state.nodes.value?.map(\.name) ?? observer.cluster.nodes.map(\.name)) {
            forgetCluster(&state)
            advance(to: now, state)
        }
        let answer = NodeSignal.Answer(nodes)
        let previousReleases = state.releases
        let isStray = observer.isStray(answer)
        state.nodes.sampledAt = now
        if !isStray { state.nodes.value = nodes.sorted { $0.name < $1.name } }
        record(list: answer, during: askedAt...now, contact, &state)
        guard !isStray else { return }
        // Detect an upgrade from the nodes' versions, because behind a load balancer no lost connection reveals it.
        let areReleasesKnown = !previousReleases.isEmpty && !state.releases.isEmpty
        if areReleasesKnown, previousReleases != state.releases { hasSeenUpgrade = true }
        state.history.record(nodes: nodes, at: now)
    }

    private func isOfAnotherCluster(_ nodes: [NodeInfo], than knownNames: [String]) -> Bool {
        Responder(nodes: nodes.map(\.name)).isAnotherCluster(than: Responder(nodes: knownNames))
    }

    /// Notes who has given a list of nodes, from which the diagnosis decides whether two clusters answer.
    private mutating func noteResponder(
        listing nodes: [NodeInfo], at endpoint: Int, _ state: MonitorState, at now: Duration
    ) {
        guard state.capabilities?.listsAllNodes == true, state.endpoints.indices.contains(endpoint) else { return }
        var responder = Responder(nodes, at: now / .seconds(1))
        responder.address = state.endpoints[endpoint]
        responder.clusterID = nodeWatch.clusterID(at: endpoint)
        if let lastResponder, !responder.tellsMore(than: lastResponder) { return }
        lastResponder = responder
        newResponders.append(responder)
    }

    /// Merges a timeline that the broker has recorded into the cluster log, and updates the watch list from it.
    /// `requestedQueues` are the queues that this console asked the broker to watch; nil if it did not ask.
    private mutating func store(
        _ timeline: ClusterTimeline, watching requestedQueues: [QueueID]?, _ state: inout MonitorState
    ) {
        let endpointQueues = timeline.watched
        // If the endpoint's watch list is full and lacks some requested queues, another console has filled it. Watch
        // that console's queues instead of competing for the list.
        let isEndpointListFull = endpointQueues.count >= ClusterTimeline.watchedMax
        let lacksRequestedQueues = requestedQueues?.contains { !endpointQueues.contains($0) } ?? false
        if isEndpointListFull, lacksRequestedQueues, watchList.adopt(queuesOf: endpointQueues) {
            // Discard this timeline, because merging it would drop the confirms of queues that stay on the watch list.
            // A timeline for the new watch list is requested at once.
            return applyWatchList()
        }
        let previousNodes = state.cluster.nodes
        state.clusterLog.noteGap(before: timeline)
        state.clusterLog.merge(timeline)
        watchList.findSilentQueues(in: state.clusterLog)
        if state.cluster.nodes != previousNodes { watchAffectedQueues(state) }
    }

    /// Updates the rows of the queue list with counts from Prometheus, while the request for the list itself hangs.
    private func store(depths entries: [QueueCounts.Entry], _ state: inout MonitorState, at now: Duration) {
        guard observer.cluster.hasHangingLists, var page = state.queues.value else { return }
        let entriesWithCounts = entries.filter { $0.ready != nil }
        let counts = Dictionary(entriesWithCounts.map { ($0.id, $0) }, uniquingKeysWith: { _, last in last })
        for index in page.items.indices {
            if let entry = counts[page.items[index].id] { page.items[index].setCounts(from: entry) }
        }
        state.queues.value = page
        state.depthsReadAt = now
        state.history.record(counts: page.items.filter { counts[$0.id] != nil }, at: now)
    }

    /// Notes which node has answered at an endpoint; nil for an unknown node. If several nodes turn out to share the
    /// endpoint, the evidence that was attributed to one of them is discarded.
    private mutating func identify(_ node: String?, at endpoint: Int) {
        if let wronglyAssumedNode = nodeWatch.identify(node, at: endpoint) { observer.forget(wronglyAssumedNode) }
    }

    /// The node that has answered at an endpoint; empty if that is not known. A node never reports itself as
    /// unreachable, so if the assumed node is among `missed`, another node must have answered.
    private mutating func nodeThatAnswered(at endpoint: Int, reportingUnreachable missed: [String]) -> String {
        if let node = nodeWatch.node(at: endpoint), missed.contains(node) { identify(nil, at: endpoint) }
        return nodeWatch.node(at: endpoint) ?? Self.unknownNode
    }

    /// Records the scheduler's list of nodes as evidence, unless the broker records its own timeline. If the nodes can
    /// be polled individually, a slow list is ignored, because it may describe an earlier state.
    private mutating func record(
        list: NodeSignal.Answer, during time: ClosedRange<Duration>, _ contact: Contact, _ state: inout MonitorState
    ) {
        guard case .list(let listedNodes, _, _) = list, !state.recordsTimeline else { return }
        let earliestPromptStart = time.upperBound - Self.maxListTime
        let canPollNodes = mayAskNodes && contact.broker?.has(.independentNodes) == true
        let hasNodesToAsk = listedNodes.count > 1 || shouldPollEachNode(contact)
        let hasOtherEvidence = canPollNodes && hasNodesToAsk
        guard hasOtherEvidence else {
            // This list is the only evidence, so it counts however slow it was, but is dated as if it were prompt.
            let recentPart = time.clamped(to: earliestPromptStart...time.upperBound)
            // After a failover, the last overview may still name the old leader.
            let leader = state.nodes.value?.first { $0.followers != nil }
            return record(
                list, by: leader?.name ?? state.overview.value?.node ?? state.endpoint, during: recentPart, &state)
        }
        let wasPrompt = time.lowerBound >= earliestPromptStart
        guard wasPrompt else { return }
        let missedNodes = listedNodes.filter(\.value.isMiss).map(\.key)
        let answeringNode = nodeThatAnswered(at: contact.endpoint, reportingUnreachable: missedNodes)
        record(list, by: answeringNode, during: time, &state)
    }

    /// Passes one node's answer to the observer, and keeps it for recordings. `node` is empty if it is not known who
    /// answered, and `time` runs from the question to the answer.
    private mutating func record(
        _ answer: NodeSignal.Answer, by node: String, during time: ClosedRange<Duration>, _ state: inout MonitorState
    ) {
        let signal = NodeSignal(
            node: node, from: Milliseconds(time.lowerBound), to: Milliseconds(time.upperBound), answer: answer)
        let previousNodes = observer.cluster.nodes
        state.signals = state.signals.suffix(Self.maxSignals - 1) + [signal]
        observer.record(signal)
        if observer.cluster.nodes != previousNodes { watchAffectedQueues(state) }
    }
}
