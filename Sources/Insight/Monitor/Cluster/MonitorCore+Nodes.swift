import WarrenDiagnosis
import WarrenManagementModel

/// Asking the nodes one by one, and what follows from their answers.
extension MonitorCore {
    /// After a partition or a freeze the old and the new leader both report a queue for up to two minutes, and RabbitMQ
    /// 4.3.6 adds them up.
    private static let recountTime = Duration.seconds(150)
    private static let maxSignals = 128
    /// If a list of nodes or the first overview takes longer, a node may be silent.
    private static let lateAfter = Duration.milliseconds(500)

    /// Warren's own nodes share a process, and record their timeline themselves. A single node at the first of several
    /// addresses may be a stray one.
    private var asksNodes: Bool {
        guard mayAskNodes, poller.lastCapabilities?.product == .rabbitMQ else { return false }
        return observer.cluster.nodes.count > 1 || poller.endpointCount > 1 || !replicatedQueues.isEmpty
    }

    /// The watched quorum queues with several members, as they are known now.
    private var replicatedQueues: [QueueLeadership] {
        guard poller.lastCapabilities?.changesReplicas == true else { return [] }
        return observer.leaderships.filter { $0.type == .quorum && $0.members.count > 1 }
    }

    /// Whether the screen or a recording needs a state each second, although no list arrives.
    var showsEachSecond: Bool { poller.precautions.holdsLists || poller.isVisible(.timeline) }

    /// Before each event. While the console is paused, its log stands still too.
    mutating func advanceObserver(to now: Duration) {
        guard !poller.isPaused || poller.awaitsAnswer else { return }
        observer.pace = observer.isAsked ? 0 : poller.effectiveInterval(.nodes) / .milliseconds(1)
        observer.advance(to: now / .milliseconds(1), wallClock: state.wallClock + now / .seconds(1))
    }

    /// After each event: tells the poller what the cluster can bear, and asks the nodes.
    mutating func followNodes(at now: Duration) -> [Poller.Action] {
        guard mayAskNodes, !poller.isResting else { return [] }
        // While a node is silent, the first overview does not come. Then other requests must tell which node that is.
        let awaited: Resource = poller.capabilities == nil ? .capabilities : .nodes
        let lateAt = poller[awaited].inFlight == nil ? nil : poller[awaited].startedAt.map { $0 + Self.lateAfter }
        let isLate = lateAt.map { $0 <= now } == true
        let isFirstLook = state.overview.value == nil && (isLate && poller.lastCapabilities == nil || poller.isAssuming)
        observer.isAsked = isFirstLook || asksNodes
        let wake = lateAt.flatMap { isLate ? nil : $0 }
        guard observer.isAsked else { return wake.map { [.wakeNodes(at: $0)] } ?? [] }
        let (cluster, queues) = (observer.cluster, replicatedQueues)
        if isFirstLook, cluster.hasHangingLists, !poller.isAssuming, let identity { poller.assume(identity) }
        if cluster.hasHangingLists { recountUntil = now + Self.recountTime }
        let precautions = Poller.Precautions(
            holdsLists: poller.lastCapabilities != nil && (cluster.hasHangingLists || cluster.isDivided),
            recounts: now < recountUntil, hasLeaders: !queues.isEmpty && nodeWatch.getsMembers)
        let actions = poller.take(
            precautions, endpoint: nodeWatch.betterEndpoint(than: poller.endpoint, cluster), at: now)
        guard !poller.isPaused else { return actions }
        let situation = NodeWatch.Situation(
            cluster: cluster, changedAt: observer.changedAt.map(Duration.milliseconds), queues: queues.map(\.id),
            leaderless: queues.filter { $0.leader == nil }.map(\.id), endpoint: poller.endpoint, isListLate: isLate,
            isFirstLook: isFirstLook, needsIdentity: isFirstLook && identity == nil)
        let (questions, next) = nodeWatch.plan(situation, at: now)
        return actions + questions.map(Poller.Action.ask) + [.wakeNodes(at: min(next, wake ?? next))]
    }

    mutating func hear(_ question: NodeWatch.Question, _ answer: NodeWatch.Answer, at now: Duration) {
        let from = nodeWatch.finish(question, answer, at: now) / .milliseconds(1)
        switch answer {
        case .site(let node, _): identify(node, at: question.endpoint)
        case .identity(let broker): identity = broker
        case .heartbeat(let heartbeat):
            if let node = nodeWatch.node(of: question) { record(.heartbeat(heartbeat), by: node, from: from, at: now) }
        case .nodes(let nodes):
            let missed = nodes.filter { $0.running == false }.map(\.name)
            record(NodeSignal.Answer(nodes), by: node(at: question.endpoint, missing: missed), from: from, at: now)
        case .members(let members):
            let missed = members.filter { NodeSignal.Reach($0).isMiss }.map(\.node)
            record(NodeSignal.Answer(members), by: node(at: question.endpoint, missing: missed), from: from, at: now)
            membersReadAt = now
            if let id = question.queue { observer.record(members, of: id, from: from) }
        case .terms(let terms): observer.record(terms: terms, from: from)
        case .depths(let entries): keep(depths: entries, at: now)
        case .failed(.server(500, _)?) where question.kind == .members:
            record(.members([:]), by: nodeWatch.node(at: question.endpoint) ?? "", from: from, at: now)
        case .failed(let error): if error?.isUnanswered == false { observer.hear() }
        }
    }

    /// Notes which node has answered at an endpoint.
    mutating func identify(_ node: String?, at endpoint: Int) {
        if let mistaken = nodeWatch.identify(node, at: endpoint) { observer.forget(mistaken) }
    }

    /// The node that has answered at an endpoint; empty if that is not known. No node misses itself.
    private mutating func node(at endpoint: Int, missing missed: [String]) -> String {
        if let node = nodeWatch.node(at: endpoint), missed.contains(node) { identify(nil, at: endpoint) }
        return nodeWatch.node(at: endpoint) ?? ""
    }

    /// Takes the poller's list of nodes.
    mutating func record(list: NodeSignal.Answer, at now: Duration) {
        guard case .list(let listed, _, _) = list, !poller.recordsTimeline else { return }
        guard mayAskNodes, poller.lastCapabilities?.product == .rabbitMQ, listed.count > 1 || asksNodes else {
            // There is no other witness, so this one counts, however slow it is.
            let node = state.overview.value?.node ?? state.endpoint
            return record(
                list, by: node, from: max(askedAt(.nodes, answeredAt: now), now / .milliseconds(1) - 3_000), at: now)
        }
        // With its statistics, a list may also be slow because the broker is busy.
        guard poller[.nodes].replyTime < .seconds(3) else { return }
        let node = node(at: poller.endpoint, missing: listed.filter(\.value.isMiss).map(\.key))
        record(list, by: node, from: askedAt(.nodes, answeredAt: now), at: now)
    }

    private mutating func record(_ answer: NodeSignal.Answer, by node: String, from: Double, at now: Duration) {
        let signal = NodeSignal(node: node, from: from, to: now / .milliseconds(1), answer: answer)
        let before = observer.cluster.nodes
        state.signals = state.signals.suffix(Self.maxSignals - 1) + [signal]
        observer.record(signal)
        if observer.cluster.nodes != before { watchAffectedQueues() }
    }

    /// Puts new counts into the old rows.
    private mutating func keep(depths entries: [QueueCounts.Entry], at now: Duration) {
        guard observer.cluster.hasHangingLists, var page = state.queues.value else { return }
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
        "a new list", reason: "after a node goes silent, RabbitMQ may return stale data for a few minutes")
}
