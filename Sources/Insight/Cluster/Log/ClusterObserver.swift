package import WarrenManagementModel

/// Builds the ``ClusterLog`` of a cluster that records no timeline itself, from the responses of its nodes. It has no
/// clock and no sockets, so the same responses always give the same log. Times are on the monitor's clock.
///
/// A change happened after the old state was last seen and before the new one was first seen. Its event has both times.
package struct ClusterObserver: Sendable {
    /// How long a node keeps its state without new evidence, before it becomes `unknown`. The
    /// ``pollingAllowance`` is added to it.
    private static let lifetime: Milliseconds = 20_000
    /// How long a node is trusted not to have been wiped, after it last proved that it has its data by running a queue
    /// member or by listing its peers.
    private static let dataProofLifetime: Milliseconds = lifetime * 2
    /// The extra time that is added to ``lifetime`` while the broker's lists are stalled by a silent node, because a
    /// report then takes up to 24 s.
    private static let stalledListAllowance: Milliseconds = 8_000
    /// The longest time without an answer from any node before the log records an unobserved period. The
    /// ``pollingAllowance`` is added to it.
    private static let maxSilence: Milliseconds = 10_000
    /// The longest response time that is expected of a node that is slow but still running.
    private static let maxDelay: Milliseconds = 5_000
    /// Once a node responds again, its peers report it as either reachable or unreachable within this time.
    private static let rejoinTime: Milliseconds = NodeEvidence.reconnectTime + 2_000
    /// An uptime comes from the last statistics, so the start time derived from it may be off by up to this much.
    private static let startError: Milliseconds = 15_000
    /// The states of the nodes are updated at least this often, even without a new answer.
    private static let judgingInterval: Milliseconds = 1_000
    /// The states of the nodes are updated only if the last answer is more recent than this. The ``nodeListInterval``
    /// is added to it.
    private static let maxAnswerAge: Milliseconds = 2_000
    /// A node that has joined the cluster counts as starting, rather than down, for this long.
    private static let maxJoinTime: Milliseconds = 120_000
    /// Once a peer reports being in a minority, a serving node becomes unknown after this long without evidence.
    private static let lifetimeBesideMinority: Milliseconds = 6_000
    /// A link still counts as cut for this long after the last evidence of the cut.
    private static let cutLinkLifetime: Milliseconds = 5_000

    package internal(set) var log = ClusterLog(isPolled: true)
    /// The time between two readings of the list of nodes, if the nodes are not polled individually.
    package var nodeListInterval: Milliseconds = 0
    /// The time that is added to a timeout, so that it does not run out merely because one list of nodes is missed.
    private var pollingAllowance: Milliseconds { nodeListInterval * 2 }
    var queues: [WatchedQueue] = []
    /// The nodes that were unavailable, and that still have a member of a watched queue that is behind its leader.
    var catchingUp: Set<String> = []
    /// When the last unobserved period was declared. Answers to requests that were sent before then are ignored,
    /// because the console may have been suspended in between.
    private(set) var observationLostAt = -Milliseconds.infinity

    private var evidence = NodeEvidence()
    /// The last known state of each node. `at` is the time of the latest evidence for that state, and `evaluatedAt` is
    /// when that evidence was evaluated.
    private(set) var lastSeen: [String: (state: NodeState, at: Milliseconds, evaluatedAt: Milliseconds)] = [:]
    /// For each node that has stopped running, when it was last seen running. A node that was never seen running has no
    /// entry.
    private(set) var lastRunningAt: [String: Milliseconds] = [:]
    /// For each node, the last time at which it was seen serving clients. It is recorded only when the console loses
    /// contact with all nodes.
    private var servedUntil: [String: Milliseconds] = [:]
    /// When each node started according to its uptime, and when that uptime was requested.
    private var uptimeReadings: [String: (startedAt: Milliseconds, requestedAt: Milliseconds)] = [:]
    /// For each cut link, the time of the latest evidence of the cut, and when that evidence was last evaluated.
    private var cutLinks: [NodeEvidence.Pair: (seenAt: Milliseconds, evaluatedAt: Milliseconds)] = [:]
    /// The nodes that have just joined, and when. With Mnesia such a node is listed before it has started.
    private var joining: [String: Milliseconds] = [:]
    /// When the last answer from any node arrived. Nil before the first answer, and after the nodes have been silent
    /// for longer than ``maxSilence``.
    private var heardAt: Milliseconds?
    /// The time until which the cluster was certainly observed. It can be before `heardAt`, because a slow response may
    /// contain data from long before it arrived.
    private var observedUntil: Milliseconds = 0
    /// How the last request failed, if one has failed since the last answer.
    private var failure: Heartbeat?
    private var judgedAt: Milliseconds = 0
    private var stateChangedAt: Milliseconds?

    package init() {}

    package var cluster: Cluster { log.cluster }

    /// Whether each node is polled individually, in addition to the list of nodes.
    package var isAsked: Bool {
        get { cluster.isAsked }
        set { log.cluster.isAsked = newValue }
    }

    /// When a node last answered differently than before, or changed its state; nil if neither has happened.
    package var changedAt: Milliseconds? { [evidence.changedAt, stateChangedAt].compactMap { $0 }.max() }

    /// Whether a list of nodes comes from a node that has left the cluster.
    package func isStray(_ answer: NodeSignal.Answer) -> Bool {
        guard case .list(let listed, _, _) = answer else { return false }
        return evidence.isStray(listed, known: cluster)
    }

    /// Discards the responses attributed to a node, for when they may have come from a different node.
    package mutating func forget(_ node: String) { evidence.forget(node) }

    /// Advances the clock, and applies whatever follows from the passing of time alone, such as states that expire.
    /// Call this before recording each answer, and before reading the log.
    ///
    /// - Parameters:
    ///   - now: The time on the monitor's clock.
    ///   - wallClock: Seconds since 1970.
    package mutating func advance(to now: Milliseconds, wallClock: Double) {
        log.advance(to: now, wallClock: wallClock)
        if let heardAt, now - heardAt > Self.maxSilence + pollingAllowance { beginUnobservedPeriod() }
        if now - judgedAt >= Self.judgingInterval { judge() }
        updateOutOfContact()
    }

    /// Records that the broker has responded, for a response that says nothing about the nodes.
    package mutating func recordResponse() { recordResponse(ofTime: log.now) }

    /// Records that a response has just arrived. `time` is the moment that its contents are known to describe.
    private mutating func recordResponse(ofTime time: Milliseconds) {
        observedUntil = max(observedUntil, time)
        heardAt = log.now
        failure = nil
        updateOutOfContact()
    }

    package mutating func loseContact() {
        failure = .refused
        updateOutOfContact()
    }

    /// Marks the cluster as out of contact as soon as requests to every node fail. This happens long before
    /// `maxSilence` has passed and the time is logged as unobserved.
    private mutating func updateOutOfContact() {
        let doAllHeartbeatsFail = evidence.heartbeatRuns.values.allSatisfy(\.fails)
        guard let heardAt, let failure, doAllHeartbeatsFail else {
            if cluster.isOutOfContact { log.cluster.isOutOfContact = false }
            return
        }
        // Silence counts only once it has lasted longer than a slow node would take. Any other failure counts at once.
        log.cluster.isOutOfContact = failure != .silent || log.now - heardAt > Self.maxDelay
    }

    /// Records one answer of one node, and logs the changes that it shows.
    package mutating func record(_ signal: NodeSignal) {
        guard signal.from >= observationLostAt else { return }
        if case .heartbeat(let answer) = signal.answer, !signal.isAnswered, cluster[signal.node] != nil {
            log.cluster.contacts[signal.node, default: Cluster.Contact()].heartbeat = answer
        }
        // A failed request says nothing about its node while no node answers, because the console may be offline.
        let hasAnyNodeAnsweredLately = heardAt != nil
        guard signal.isAnswered || hasAnyNodeAnsweredLately else { return }
        if signal.isAnswered {
            // A stalled response may contain data that is as old as its request.
            let wasStalled = signal.to - signal.from > NodeEvidence.minStallTime
            recordResponse(ofTime: wasStalled ? signal.from : log.now)
        } else if case .heartbeat(let answer) = signal.answer {
            failure = answer
        }
        let previousNames = evidence.names
        let wasListed = evidence.listedAt != nil
        let previousChange = evidence.changedAt
        evidence.record(signal, known: cluster)
        if evidence.names != previousNames {
            // The first list, or a list that may come from a stray node, does not show that a node joined or left.
            let hasStrayNode = !evidence.listedAloneTimes.isEmpty
            let isRealChange = wasListed && !hasStrayNode
            updateMembership(logsChanges: isRealChange, signal)
        }
        // Skip judging the nodes after a successful heartbeat that changed nothing, which is the usual case.
        if signal.answer != .heartbeat(.answers) || evidence.changedAt != previousChange { judge() }
        if case .list(_, _, let statistics?) = signal.answer { findRestarts(statistics.uptimes, signal) }
        updateOutOfContact()
    }

    /// Starts an unobserved period, because no node has responded for too long. All node states become unknown.
    private mutating func beginUnobservedPeriod() {
        let since = max(observedUntil, log.events.last?.at ?? 0)
        for node in cluster.nodes {
            if node.isServing { servedUntil[node.name] = lastSeen[node.name]?.at }
            apply(
                unknownAssessment(since: since, "cannot be observed while no node answers"), to: node,
                skipsEventIfRunning: true
            )
        }
        updateQueues()
        // An event without a node applies to all nodes. It replaces the events that were skipped above.
        log.append(Event(at: since, kind: .observed, node: "", state: .unknown))
        heardAt = nil
        observationLostAt = log.now
        cutLinks = [:]
        evidence.forgetCurrentState()
        forgetClusterFindings()
    }

    /// Resets all that is known about the cluster, except for its nodes, how they are polled, and how that fails.
    private mutating func forgetClusterFindings() {
        let nodes = cluster.nodes
        let isAsked = isAsked
        let hasAllNodes = cluster.hasAllNodes
        let failedContacts = cluster.contacts.filter { [.refused, .silent].contains($0.value.heartbeat) }
        log.cluster = Cluster()
        log.cluster.contacts = failedContacts.mapValues { Cluster.Contact(heartbeat: $0.heartbeat) }
        log.cluster.nodes = nodes
        log.cluster.isAsked = isAsked
        log.cluster.hasAllNodes = hasAllNodes
    }

    private func unknownAssessment(since: Milliseconds, _ evidence: String) -> NodeEvidence.Assessment {
        NodeEvidence.Assessment(state: .unknown, since: since, seenAt: since, evidence: evidence)
    }

    // MARK: Nodes

    /// Makes the cluster's nodes match those that the evidence names. A new node starts as `unknown`.
    /// - Parameter logsChanges: Whether to log the differences as nodes that have joined or were removed.
    private mutating func updateMembership(logsChanges: Bool, _ signal: NodeSignal) {
        for node in cluster.nodes where !evidence.names.contains(node.name) {
            let seenAt = lastSeen.removeValue(forKey: node.name)?.at
            if logsChanges {
                log.append(Event(at: signal.to, notBefore: seenAt ?? signal.to, kind: .removed, node: node.name))
            }
        }
        let previousCluster = cluster
        log.cluster.nodes = evidence.names.sorted().map { name in
            if let node = previousCluster[name] { return node }
            if logsChanges {
                // A new node has no earlier sighting to date the event by, so the earliest time is an estimate.
                let earliestJoin = signal.from - Self.maxSilence
                log.append(Event(at: signal.to, notBefore: earliestJoin, kind: .joined, node: name))
                joining[name] = signal.to
            }
            return ClusterNode(name: name, state: .unknown)
        }
    }

    /// Finds the nodes that restarted between two polls, by the reset of their uptimes. The outage lies between the
    /// last time that such a node was seen serving and the first time that it was seen serving again.
    private mutating func findRestarts(_ uptimes: [String: Int], _ signal: NodeSignal) {
        for (name, uptime) in uptimes.sorted(by: <) {
            guard let node = cluster[name], node.isServing else { continue }
            // The uptime was measured before the answer arrived, so the node started no later than this.
            let startedAt = signal.to - Milliseconds(uptime)
            // The reading is dated by its request, because the node may have stopped while the answer was on its way.
            let reading = (startedAt: startedAt, requestedAt: signal.from)
            guard let previous = uptimeReadings.updateValue(reading, forKey: name) else { continue }
            // A computed start time is imprecise, so both comparisons have a margin.
            let isAfterPreviousStart = startedAt > previous.startedAt + Self.startError
            let mayBeAfterPreviousPoll = startedAt > previous.requestedAt - Self.maxDelay
            let hasRestarted = isAfterPreviousStart && mayBeAfterPreviousPoll
            guard hasRestarted else { continue }
            guard !hasLoggedOutage(of: name, startedAt: startedAt, lastSeenAt: previous.requestedAt) else { continue }
            logRestart(of: node, startedAt: startedAt, lastSeenAt: previous.requestedAt, noticedAt: signal.to)
        }
    }

    /// Logs the restart of a node. `lastSeenAt` is when its uptime was last read before the restart.
    private mutating func logRestart(
        of node: ClusterNode, startedAt: Milliseconds, lastSeenAt: Milliseconds, noticedAt: Milliseconds
    ) {
        // The node was down at some time between `servedAt`, when it was last seen before the restart, and `backAt`,
        // when it was first seen after it.
        let servedBeforeStart = servedUntil[node.name].flatMap { $0 < startedAt ? $0 : nil }
        let servedAt = max(lastSeenAt, servedBeforeStart ?? 0)
        let servingSinceStart = node.since.flatMap { $0 > startedAt ? $0 : nil }
        let backAt = servingSinceStart ?? noticedAt
        log.append(Event(at: backAt, notBefore: min(servedAt, backAt), kind: .restarted, node: node.name))
    }

    /// Whether the log already has an outage of a node that accounts for its start at `start`. `lastSeenAt` is when its
    /// uptime was last read before the restart.
    private func hasLoggedOutage(of name: String, startedAt start: Milliseconds, lastSeenAt: Milliseconds) -> Bool {
        // The outage may be dated shortly after the start, because the node may already have been starting when a poll
        // first missed it. That allowance is not made if the restart may have happened while nothing was observed.
        let wasObservationInterrupted = lastSeenAt < observationLostAt
        let latestOutageStart = wasObservationInterrupted ? start : start + Self.startError
        return log.periods(ofNode: name).contains { period in
            guard let state = period.state, state.isAway else { return false }
            let end = period.end?.at ?? .infinity
            return period.from <= latestOutageStart && end >= lastSeenAt
        }
    }

    /// Updates the state of each node from the current evidence, and then the links and the watched queues.
    private mutating func judge() {
        let now = log.now
        // Judge nothing while an answer is overdue, because the silence may turn out to be an unobserved period.
        let overdueAfter = Self.maxAnswerAge + nodeListInterval
        guard let heardAt, now - heardAt < overdueAfter else { return }
        judgedAt = now
        evidence.expire(at: now)
        for node in cluster.nodes { judge(node, at: now) }
        judgeLinks(at: now)
        updateQueues()
    }

    /// Updates the state of one node. Without new evidence, it keeps its state until that becomes doubtful.
    private mutating func judge(_ node: ClusterNode, at now: Milliseconds) {
        let lastSeenAt = lastSeen[node.name]?.at ?? -.infinity
        let wasServing = lastSeen[node.name]?.state.isServing ?? true
        var assessment = evidence.assessment(on: node, lastSeenAt: lastSeenAt, wasServing: wasServing, in: cluster)
        assessment = allowForJoining(assessment, on: node, at: now)
        if let proposal = assessment, isOutdated(proposal, on: node, lastSeenAt: lastSeenAt) { assessment = nil }
        let hasNoNewEvidence = (assessment?.seenAt ?? -.infinity) <= lastSeenAt
        let keepsState = assessment == nil || assessment?.state == node.state
        if hasNoNewEvidence, keepsState, let doubt = reasonToDoubt(node, at: now) {
            assessment = unknownAssessment(since: now, doubt)
        }
        if let assessment { apply(assessment, to: node) }
    }

    /// Returns `assessment`, except that a node that has just joined the cluster counts as starting rather than down. This
    /// ends once the node serves, or after ``maxJoinTime``.
    private mutating func allowForJoining(
        _ assessment: NodeEvidence.Assessment?, on node: ClusterNode, at now: Milliseconds
    )
        -> NodeEvidence.Assessment?
    {
        guard let joinedAt = joining[node.name] else { return assessment }
        let isServing = assessment?.state.isServing ?? false
        if isServing || now - joinedAt > Self.maxJoinTime { joining[node.name] = nil }
        guard let proposal = assessment, proposal.state == .down || proposal.state == .starting else {
            return assessment
        }
        return NodeEvidence.Assessment(
            state: .starting, since: joinedAt, seenAt: max(joinedAt, proposal.seenAt), notBefore: joinedAt,
            evidence: "is joining the cluster")
    }

    /// Whether a proposed change of a node's state should be ignored, because its evidence is older than what is
    /// already known. `lastSeenAt` is the time of the latest evidence for the node's last known state.
    private func isOutdated(_ assessment: NodeEvidence.Assessment, on node: ClusterNode, lastSeenAt: Milliseconds)
        -> Bool
    {
        // Keeping the state is not a change, and a change to `unknown` makes no claim that could be out of date.
        guard assessment.state != node.state, assessment.state != .unknown else { return false }
        // Evidence from before the current state began cannot end it, unless that state is merely `unknown`.
        let stateBeganAt = node.since ?? 0
        if node.state != .unknown, assessment.seenAt < stateBeganAt { return true }
        // Accept older evidence against a running node. The report of its failure is dated by its request, and may take
        // so long to arrive that the node's last sign of life has a later date.
        if node.state == .running { return false }
        // Any other state is changed only by evidence that is newer than the latest evidence for it.
        return assessment.seenAt <= lastSeenAt
    }

    /// Why the last known state of a node without new evidence can no longer be trusted; nil while it can.
    private func reasonToDoubt(_ node: ClusterNode, at now: Milliseconds) -> String? {
        guard let lastSighting = lastSeen[node.name] else { return nil }
        let timeWithoutEvidence = now - lastSighting.evaluatedAt
        // If a peer has lost its majority since this node was last seen, the reason may be that this node has failed.
        let minorityPeer = cluster.nodes.first { $0.state == .minority && ($0.since ?? now) >= lastSighting.at }
        if node.isServing, timeWithoutEvidence > Self.lifetimeBesideMinority, let minorityPeer {
            return "is unreachable from \(minorityPeer.name), which may itself be cut off"
        }
        if node.isServing, timeWithoutEvidence > Self.maxSilence,
            evidence.isMissed(node.name, after: lastSighting.at)
        {
            return "is missed by some of the nodes that were asked"
        }
        // An unresponsive node has shown a sign of life, but no report has followed to say what state it is in now.
        let awaitedSince = max(lastSighting.evaluatedAt, evidence.answeringSince(node.name) ?? 0)
        let wasUnresponsive = [.down, .stopped, .silent].contains(node.state)
        let hasHadTimeToRejoin = now - awaitedSince > Self.rejoinTime
        if wasUnresponsive, hasHadTimeToRejoin, evidence.lastSign(of: node.name) > lastSighting.at {
            return "responds again, but is not yet known to have rejoined its peers"
        }
        let stallAllowance = cluster.hasHangingLists ? Self.stalledListAllowance : 0
        let lifetime = Self.lifetime + pollingAllowance + stallAllowance
        return timeWithoutEvidence > lifetime ? "is missing from recent responses" : nil
    }

    /// Applies an assessment to a node, and logs an event if its state changes.
    ///
    /// - Parameter skipsEventIfRunning: Whether to log nothing for a node that was running, because the caller logs one
    ///   event for all nodes.
    private mutating func apply(
        _ assessment: NodeEvidence.Assessment, to old: ClusterNode, skipsEventIfRunning: Bool = false
    ) {
        guard let index = cluster.nodes.firstIndex(where: { $0.name == old.name }) else { return }
        let lastSighting = lastSeen[old.name]
        let state = assessment.state
        var node = old
        // A node that stays unknown keeps the original explanation of why it became unknown.
        let staysUnknown = state == .unknown && old.state == .unknown
        if !staysUnknown {
            node.evidence = assessment.evidence
            node.seenFrom = assessment.seenFrom
        }
        if state != old.state {
            enterState(of: assessment, node: &node)
            let isFirstSeenRunning = lastSighting == nil && state == .running
            if isFirstSeenRunning {
                // This is no change, so there is nothing to date or to log.
                node.since = nil
            } else {
                let skipsEvent = skipsEventIfRunning && old.state == .running
                if !skipsEvent { log.append(event(of: node, after: lastSighting?.state ?? .running)) }
                stateChangedAt = log.now
            }
        }
        log.cluster.nodes[index] = node
        // `lastSeen` keeps the last state that was actually known.
        guard state != .unknown else { return }
        recordSighting(of: old, in: assessment)
        if state != .running { catchingUp.insert(old.name) }
    }

    /// Gives a node its new state, and the two times between which the change happened.
    private mutating func enterState(of assessment: NodeEvidence.Assessment, node: inout ClusterNode) {
        let lastSighting = lastSeen[node.name]
        let state = assessment.state
        let wasRunning = (lastSighting?.state ?? .running) == .running
        let stopsRunning = wasRunning && state != .running && state != .unknown
        let lastHealthyAt = assessment.notBefore.flatMap { $0.isFinite ? $0 : nil }
        // The change happened after `notBefore`, when the old state was last seen, and no later than `since`. For
        // a node that stops running, `notBefore` is when it was last seen to be healthy.
        var notBefore = stopsRunning ? lastHealthyAt : lastSighting?.at
        // The new state is normally dated by its first evidence. If that is no later than `notBefore`, use its latest
        // evidence instead.
        let beginsAfterOldState = assessment.since > (notBefore ?? -.infinity)
        var since = beginsAfterOldState ? assessment.since : max(assessment.seenAt, notBefore ?? 0)
        // The new state cannot begin in the future, before the old state, or before contact was last lost.
        since = min(log.now, max(since, node.since ?? 0, observationLostAt))
        if stopsRunning { lastRunningAt[node.name] = notBefore }
        // The node is in the same state as before it became unknown, so no change was seen that could be dated.
        if node.state == .unknown, lastSighting?.state == state { notBefore = nil }
        node.state = state
        node.since = since
        node.notBefore = notBefore.map { min($0, since) }
    }

    /// Updates ``lastSeen``. Its times advance only with new evidence, so that an unconfirmed state can expire.
    private mutating func recordSighting(of old: ClusterNode, in assessment: NodeEvidence.Assessment) {
        let lastSighting = lastSeen[old.name]
        let state = assessment.state
        let hasNewEvidence = assessment.seenAt > (lastSighting?.at ?? -.infinity) || state != old.state
        if hasNewEvidence {
            lastSeen[old.name] = (state: state, at: assessment.seenAt, evaluatedAt: log.now)
        } else {
            lastSeen[old.name] = (
                state: state, at: lastSighting?.at ?? 0, evaluatedAt: lastSighting?.evaluatedAt ?? log.now
            )
        }
    }

    /// The event that describes a node's change from the state `old` to its current one. A change that cannot be dated,
    /// or that has no kind of its own, is logged as `observed`.
    private func event(of node: ClusterNode, after old: NodeState) -> Event {
        let kind: Event.Kind =
            switch (old, node.state) {
            case _ where node.notBefore == nil: .observed
            case (_, .unknown): .observed
            case (.cutOff, .running): .healed
            case (_, .running): .nodeServing
            case (.running, .draining): .drained
            case (_, .starting): .nodeUp
            case (.running, .cutOff), (.draining, .cutOff): .cut
            case (.running, .minority): .minority
            case (.running, .silent), (.draining, .silent), (.running, .down), (.cutOff, .down), (.running, .stopped),
                (.draining, .stopped):
                .nodeDown
            default: .observed
            }
        // Events for a failed or drained node need no explanation, unless only one peer has reported the failure.
        let isSelfExplanatory = kind == .nodeDown || kind == .drained
        let isUnconfirmedFailure = node.seenFrom != nil && node.state != .stopped
        let needsEvidence = !isSelfExplanatory || isUnconfirmedFailure
        return Event(
            at: node.since ?? log.now, notBefore: node.notBefore, kind: kind, node: node.name, state: node.state,
            text: needsEvidence && !node.evidence.isEmpty ? "it \(node.evidence)" : "")
    }

    // MARK: Links

    /// Logs the links that are newly cut and those that are no longer cut, and then updates what is known about the
    /// cluster as a whole.
    private mutating func judgeLinks(at now: Milliseconds) {
        let servingNodes = cluster.nodes.filter(\.isServing).map(\.name)
        let currentCuts = evidence.cutLinks(in: cluster, at: now)
        let previousCuts = cutLinks
        for (pair, times) in currentCuts.sorted(by: { $0.key < $1.key }) {
            recordCut(of: pair, times, at: now)
        }
        for (pair, times) in previousCuts.sorted(by: { $0.key < $1.key }) where currentCuts[pair] == nil {
            endCutIfOver(of: pair, times, servingNodes: servingNodes, at: now)
        }
        if cutLinks.keys != previousCuts.keys { stateChangedAt = now }
        updateClusterFindings(servingNodes: servingNodes, at: now)
    }

    /// Notes the evidence of a cut link, and logs an event if the cut is new.
    private mutating func recordCut(
        of pair: NodeEvidence.Pair, _ times: (since: Milliseconds, seenAt: Milliseconds), at now: Milliseconds
    ) {
        let previousCut = cutLinks[pair]
        cutLinks[pair] = (seenAt: max(times.seenAt, previousCut?.seenAt ?? 0), evaluatedAt: now)
        guard previousCut == nil else { return }
        // The cut is dated no earlier than the link's previous event.
        let previousEvent = log.events.last { $0.link == [pair.one, pair.other] }
        let since = max(times.since, previousEvent?.at ?? 0)
        // If the link was never seen to work, the event says only that it was already cut. A negative `workedAt` does
        // not count, because it is an estimate that lies before the start of the monitor's clock.
        var notBefore: Milliseconds?
        if let workedAt = evidence.links[pair]?.workedAt, workedAt >= 0 { notBefore = min(workedAt, since) }
        log.append(
            Event(
                at: since, notBefore: notBefore, kind: notBefore == nil ? .observed : .cut, node: pair.one,
                fault: .link(pair.one, pair.other, .cut)))
    }

    /// Handles a cut link once the evidence no longer shows the cut. The link is logged as healed if it is seen to
    /// work. It is logged as unknown if one of its nodes has stopped serving, or after ``cutLinkLifetime``.
    private mutating func endCutIfOver(
        of pair: NodeEvidence.Pair, _ times: (seenAt: Milliseconds, evaluatedAt: Milliseconds), servingNodes: [String],
        at now: Milliseconds
    ) {
        let areBothServing = servingNodes.contains(pair.one) && servingNodes.contains(pair.other)
        let works = areBothServing && evidence.isConfirmed(pair, at: now)
        let hasExpired = now - times.evaluatedAt > Self.cutLinkLifetime
        guard works || !areBothServing || hasExpired else { return }
        cutLinks[pair] = nil
        log.append(
            Event(
                at: now, notBefore: times.seenAt, kind: works ? .healed : .observed, node: pair.one,
                state: works ? nil : .unknown, fault: .link(pair.one, pair.other, .heal)))
    }

    /// Copies what the evidence shows about the cluster as a whole into the log, and logs a new split brain.
    private mutating func updateClusterFindings(servingNodes: [String], at now: Milliseconds) {
        var cluster = cluster
        cluster.cutLinks = cutLinks.keys.sorted().map { FaultState.Link(between: [$0.one, $0.other], isCut: true) }
        cluster.hasAllNodes = evidence.listedAt != nil
        cluster.unconfirmedLinks = []
        for one in servingNodes {
            for other in servingNodes where other > one {
                let isConfirmed = evidence.isConfirmed(NodeEvidence.Pair(one, other), at: now)
                if !isConfirmed { cluster.unconfirmedLinks.append([one, other]) }
            }
        }
        cluster.unconfirmedNodes = servingNodes.filter { name in
            // A proof that the node has its data counts only if it is recent, and if neither the observation nor the
            // node's heartbeats have been interrupted since, because the node may have been wiped meanwhile.
            let oldestValidProof = max(
                observationLostAt, evidence.heartbeatRuns[name]?.since ?? 0, now - Self.dataProofLifetime)
            return (evidence.dataProvenAt[name] ?? -.infinity) < oldestValidProof
        }
        let wasSplit = cluster.isSplit
        if !wasSplit, let partitionedNode = evidence.partitions.keys.min(), let listedAt = evidence.listedAt {
            let cutOffNode = cluster.nodes.first { $0.state == .cutOff }
            log.append(Event(at: listedAt, kind: .split, node: cutOffNode?.name ?? partitionedNode))
        }
        cluster.isSplit = !evidence.partitions.isEmpty
        if isAsked {
            cluster.contacts = Dictionary(
                uniqueKeysWithValues: cluster.nodes.map { ($0.name, evidence.contact($0.name)) })
            cluster.hasHangingLists = evidence.hasHangingLists(cluster, at: now)
            cluster.isDivided = evidence.isDivided(cluster)
        }
        log.cluster = cluster
    }
}

typealias Event = ClusterTimeline.Event
