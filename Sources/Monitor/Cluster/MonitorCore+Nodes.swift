import ManagementModel

/// Asking the nodes one by one, and what follows from their answers.
extension MonitorCore {
    /// After a partition or a freeze the old and the new leader both report a queue for up to two minutes, and RabbitMQ
    /// 4.3.6 adds them up.
    private static let recountTime = Duration.seconds(150)
    /// A node that a report misses is judged within this time.
    private static let judgingTime = 5_000.0
    private static let maxSignals = 128
    /// If the first overview takes longer, a node may be silent.
    private static let firstLookDelay = Duration.milliseconds(500)

    /// Warren's own nodes share a process, and record their timeline themselves.
    var asksNodes: Bool {
        mayAskNodes && poller.lastCapabilities?.product == .rabbitMQ && state.nodes.value?.count ?? 0 > 1
    }

    /// The watched quorum queues whose members the nodes can be asked for.
    var witnesses: [QueueID] {
        guard asksNodes, poller.lastCapabilities?.changesReplicas == true, !areMembersUnknown else { return [] }
        return poller.watched.filter { id in
            leadershipLog[id].map { $0.type == "quorum" && $0.members.count > 1 } == true
        }
    }

    /// Whether the screen or a recording needs a state each second, although no list arrives.
    var showsEachSecond: Bool { poller.care.holdsLists || poller.isVisible(.timeline) }

    /// After each event: tells the poller what the cluster can bear, and asks the nodes.
    mutating func followNodes(at now: Duration) -> [Poller.Action] {
        let first = lookFirst(at: now)
        guard asksNodes else { return first }
        let (evidence, queues, endpoint) = (state.evidence, witnesses, poller.endpoint)
        if evidence.hasHangingLists { recountUntil = now + Self.recountTime }
        var actions = poller.take(
            Poller.Care(
                holdsLists: evidence.hasHangingLists, recounts: now < recountUntil, hasLeaders: !queues.isEmpty),
            endpoint: nodeWatch.betterEndpoint(than: endpoint, evidence), at: now)
        guard !poller.isPaused, !poller.isResting, first.isEmpty else { return actions + first }
        let situation = NodeWatch.Situation(
            evidence: evidence, queues: queues, leaderless: queues.filter { leadershipLog[$0]?.leader == nil },
            endpoint: poller.endpoint)
        let (questions, wake) = nodeWatch.plan(situation, at: now)
        actions += questions.map(Poller.Action.ask)
        return actions + [.wakeNodes(at: wake)]
    }

    /// While a node is silent, the first overview does not come. Then other requests must tell which node that is.
    private mutating func lookFirst(at now: Duration) -> [Poller.Action] {
        guard mayAskNodes, state.overview.value == nil, !poller.isResting else { return [] }
        guard poller.isAssuming || poller.capabilities == nil && poller[.capabilities].inFlight != nil else {
            return []
        }
        if !poller.isAssuming, let due = poller[.capabilities].startedAt.map({ $0 + Self.firstLookDelay }), now < due {
            return [.wakeNodes(at: due)]
        }
        let (questions, wake) = nodeWatch.planFirstLook(at: now)
        return questions.map(Poller.Action.ask) + [.wakeNodes(at: wake)]
    }

    private mutating func hear(
        first report: NodeSignal.Answer, of broker: EndpointCapabilities, _ poll: LeadershipLog.Poll, at now: Duration
    ) {
        guard state.overview.value == nil, report.hasMiss || poller.isAssuming else { return }
        // A node that has ended is known at once, so a list that has waited has waited for a silent one.
        let isList = if case .list = report { true } else { false }
        let hasWaited = poll.to - poll.from > 3_000
        let reaches = report.reaches.mapValues { isList && hasWaited && $0 == .gone ? .silent : $0 }
        guard reaches.values.contains(.silent) || poller.isAssuming else { return }
        see(.members(reaches), from: "", poll, at: now)
        guard state.evidence.hasHangingLists, !poller.isAssuming else { return }
        poller.assume(broker)
        state.nodes.value = state.evidence.nodes.keys.sorted().map(NodeInfo.init(name:))
    }

    mutating func hear(_ question: NodeWatch.Question, _ answer: NodeWatch.Answer, at now: Duration) {
        let poll = LeadershipLog.Poll(endedAt: now, after: now - nodeWatch.finish(question, answer, at: now))
        switch answer {
        case .site(let node, _): see(node, at: question.endpoint)
        case .heartbeat(let heartbeat):
            if let node = nodeWatch.node(of: question) { see(.heartbeat(heartbeat), from: node, poll, at: now) }
        case .members(let members):
            // No node misses itself, so another one has answered.
            let own = members.first { $0.node == nodeWatch.node(at: question.endpoint) }
            if let own, NodeSignal.Reach(own).isMiss { see(nil, at: question.endpoint) }
            let observer = nodeWatch.node(at: question.endpoint) ?? ""
            let isBelieved = see(NodeSignal.Answer(members), from: observer, poll, at: now)
            membersReadAt = now
            guard let id = question.queue, isBelieved, isSettled(members, by: observer, at: poll.to) else { return }
            record(at: now) { $0.see(members, of: id, poll) }
        case .firstLook(let broker, let report): hear(first: report, of: broker, poll, at: now)
        case .terms(let terms): leadershipLog.see(terms: terms, poll)
        case .depths(let entries): keep(depths: entries, at: now)
        case .failed(.notFound?):
            guard let id = question.queue else { return }
            let watched = leadershipLog.leaderships.map(\.id)
            record(at: now) { $0.see([], asked: [id], among: watched, poll) }
        // RabbitMQ 3.13.7 and 4.2.5 answer so while the node of a member is away.
        case .failed(.server(500, _)?) where question.kind == .members: areMembersUnknown = true
        case .failed: break
        }
    }

    /// Notes which node has answered at an endpoint.
    mutating func see(_ node: String?, at endpoint: Int) {
        if let mistaken = nodeWatch.see(node, at: endpoint) { state.evidence.forget(mistaken) }
    }

    /// Returns false for an answer that the other nodes contradict.
    @discardableResult
    mutating func see(_ answer: NodeSignal.Answer, from node: String, _ poll: LeadershipLog.Poll, at now: Duration)
        -> Bool
    {
        let signal = NodeSignal(node: node, from: poll.from.rounded(), to: poll.to.rounded(), answer: answer)
        let before = state.evidence.nodes
        state.signals = state.signals.suffix(Self.maxSignals - 1) + [signal]
        let isBelieved = state.evidence.see(signal)
        guard state.evidence.nodes != before || state.evidence.hasHangingLists else { return isBelieved }
        watchAffectedQueues()
        let nodes = state.clusterNodes
        record(at: now) { $0.see(judged: nodes, poll) }
        return isBelieved
    }

    /// Whether a report tells who leads. That of a node on the small side does not. One that misses a node waits until
    /// that node is judged, so that the cause comes before its effect.
    private func isSettled(_ members: [ReplicaStatus], by observer: String, at now: Double) -> Bool {
        let evidence = state.evidence
        return evidence.nodes[observer]?.state != .cutOff
            && !members.contains { member in
                guard evidence.nodes[member.node]?.state == .running, let view = evidence.views[observer]?[member.node]
                else { return false }
                return view.isMiss && now - view.since < Self.judgingTime
            }
    }

    /// Puts new counts into the old rows.
    private mutating func keep(depths entries: [QueueCounts.Entry], at now: Duration) {
        guard state.evidence.hasHangingLists, var page = state.queues.value else { return }
        let counts = Dictionary(entries.filter { $0.ready != nil }.map { ($0.id, $0) }) { $1 }
        for place in page.items.indices {
            if let entry = counts[page.items[place].id] { page.items[place].setCounts(from: entry) }
        }
        (state.queues.value, state.depthsReadAt) = (page, now)
    }

    /// Whether an answer only repeats the last one, from RabbitMQ's cache.
    mutating func isRepeated(_ answer: any Sendable, of request: Int, at now: Duration) -> Bool {
        guard let resource = poller.suspect(request, at: now), let print = (answer as? any Hashable)?.hashValue else {
            return false
        }
        return fingerprints.updateValue(print, forKey: resource) == print
    }
}

extension EndpointError {
    static let repeatedAnswer = refused(
        "a new list", reason: "after a node was silent, RabbitMQ may repeat an old answer for some minutes")
}
