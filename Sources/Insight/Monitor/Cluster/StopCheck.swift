package import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenPattern

/// Whether a node may be stopped now, as for an upgrade. It may if there is no objection.
package struct StopCheck: Hashable, Sendable {
    /// The possible answers other than yes to whether a node may be stopped, the most serious first. The raw values are
    /// printed by `warren check --safe-to-stop`.
    package enum Answer: String, CaseIterable, Sendable {
        /// The cluster or a queue would lose its majority, or messages would be lost.
        case no
        /// Stopping the node may be safe soon. Another node is still starting or catching up, or has failed too
        /// recently to be relied on.
        case wait
        /// The evidence is incomplete, old or contradictory.
        case unknown
        /// Some queues have no replica on another node.
        case unavailable
    }

    /// One reason not to stop the node.
    package struct Objection: Hashable, Sendable {
        package let answer: Answer
        /// A clause without a capital letter or a full stop.
        package let reason: String
        /// The risk that an operator can accept to override this objection; nil if it cannot be overridden.
        package var risk: AcceptedRisk.Kind?
        /// Whether fresh data from the broker may remove this objection, without any change in the cluster.
        package var awaitsData = false
    }

    /// An objection that an operator can accept queue by queue.
    private struct QueueRisk {
        let kind: AcceptedRisk.Kind
        let answer: Answer
        let queues: [QueueID]
        var awaitsData = false
        /// Makes the objection's reason from the names of the queues.
        let reason: (String) -> String

        /// The objection for those of the queues that `isIncluded` selects; nil if there are none.
        func objection(where isIncluded: (QueueID) -> Bool) -> Objection? {
            let includedQueues = queues.filter(isIncluded)
            guard !includedQueues.isEmpty else { return nil }
            return Objection(answer: answer, reason: reason(includedQueues.names), risk: kind, awaitsData: awaitsData)
        }
    }

    /// A list of queues that is older than this is out of date, even if its polling interval is longer.
    private static let maxAge = Duration.seconds(20)
    /// How long it takes until a change in a node's state shows in the list of queues.
    private static let listDelay = Duration.seconds(5)
    /// How long a node must stay healthy before it is trusted again, multiplied by its number of recent failures.
    private static let probation: Milliseconds = 60_000
    /// A failure counts as recent for this long.
    private static let failureMemory: Milliseconds = 600_000

    /// The queues that have no replica on another node.
    package private(set) var unavailableQueues: [QueueID] = []
    /// The reasons not to stop the node, the strongest ``Answer`` first.
    package private(set) var objections: [Objection] = []
    /// The objections whose risk the operator has accepted.
    package private(set) var accepted: [Objection] = []
    /// What the operator should know, although it does not change the answer.
    package private(set) var notes: [String] = []

    /// Checks whether `node` may be stopped. The default census has the queues that the console has loaded. A member
    /// that has not caught up counts as missing.
    package init(
        of node: String, _ state: MonitorState, census: Sample<ReplicaCensus>? = nil,
        clients: Sample<ClosedClients> = Sample(), accepting acceptedRisks: [AcceptedRisk] = []
    ) {
        let census = census ?? state.loadedReplicas
        let queues = census.value?.placedQueues ?? []
        // Count a starting node as down, because it may never finish starting.
        let nodes = state.cluster.nodes.map { $0.state == .starting ? ClusterNode(name: $0.name, state: .down) : $0 }
        let hostedQueues = queues.filter { $0.mayBeHosted(on: node) }
        let impact = FaultImpact(
            of: .node(node, .crash), queues: hostedQueues, nodes: nodes, links: state.cluster.cutLinks)

        let clusterObjections: [Objection?] = [
            Self.absence(of: node, state.cluster) ?? Self.lossOfMajority(impact, stopping: node, queues, state.cluster),
            Self.refusingPeers(of: node, state),
            Self.unsteadiness(beside: node, state.clusterLog),
            Self.doubt(about: node, census, state),
            Self.missingHealthChecks(state),
        ]
        let remainingQueues = queues.filter { queue in
            let isDispensable = queue.messages == 0 && census.value?.isOptional(queue.id) == true
            return !impact.transient.contains(queue.id) && !isDispensable
        }
        let stoppedQueues = remainingQueues.filter { impact.unavailable.contains($0.id) }
        // A source that stops with the node sends nothing meanwhile.
        let inflows = (census.value?.inflows ?? []).filter { !$0.sources.allSatisfy(impact.unavailable.contains) }
        let countsBytes = state.capabilities?.has(.countsPersistentBytes) != false
        // RabbitMQ 4 reports the persistent bytes only to the census, which asks for them.
        let measurableQueues = stoppedQueues.filter { queue in
            let wereBytesRequested = census.value != nil || queue.messageBytesPersistent != nil
            return countsBytes && wereBytesRequested
        }
        let risks =
            Self.deletions(among: remainingQueues, clients) + Self.losses(in: measurableQueues, inflows)
            + Self.unverifiedReplicas(hostedQueues, census.value) + Self.unavailability(impact)
        raise(clusterObjections, risks, accepting: acceptedRisks)
        unavailableQueues = impact.unavailable
        let remarks = Self.refusingPeers(of: node, state) == nil ? Self.refusals(beside: node, state) : []
        notes =
            remarks + Self.alarms(beside: node, state) + Self.quietRoutes(inflows)
            + Self.effectsElsewhere(of: node, on: queues, stopped: stoppedQueues) + (clients.value?.notes ?? [])
    }

    /// Checks whether a restarted node has caught up. There is no objection once the node is running and all its queue
    /// members have caught up.
    package init(
        afterRestartOf node: String, _ state: MonitorState, census: Sample<ReplicaCensus>,
        accepting acceptedRisks: [AcceptedRisk]
    ) {
        let nodeState = state.cluster[node]?.state ?? .unknown
        guard nodeState == .running else {
            let reason = "it is \(nodeState.rawValue)"
            objections = [Objection(answer: .wait, reason: reason, awaitsData: nodeState == .unknown)]
            return
        }
        let hostedQueues = (census.value?.placedQueues ?? []).filter { $0.mayBeHosted(on: node) }
        let laggingQueues = Self.laggingQueues(on: node, hostedQueues)
        let lag =
            laggingQueues.isEmpty
            ? nil : Objection(answer: .wait, reason: "its members of \(laggingQueues.names) have not caught up")
        raise(
            [lag, Self.incompleteness(of: census, state)], Self.unverifiedReplicas(hostedQueues, census.value),
            accepting: acceptedRisks)
    }

    /// Stores the objections in order. Each risk is divided into the queues for which it is accepted, and the others.
    private mutating func raise(_ firm: [Objection?], _ risks: [QueueRisk], accepting acceptedRisks: [AcceptedRisk]) {
        var remaining = firm.compactMap { $0 }
        for risk in risks {
            let patterns = acceptedRisks.filter { $0.kind == risk.kind }.map { Glob($0.pattern) }
            func isAccepted(_ queue: QueueID) -> Bool { patterns.contains { $0.matches(queue.name) } }
            if let objection = risk.objection(where: isAccepted) { accepted.append(objection) }
            if let objection = risk.objection(where: { !isAccepted($0) }) { remaining.append(objection) }
        }
        objections = Answer.allCases.flatMap { answer in remaining.filter { $0.answer == answer } }
    }

    // MARK: The nodes

    /// Returns an objection if the node is the only one in its cluster, or is already out of service.
    private static func absence(of node: String, _ cluster: Cluster) -> Objection? {
        if cluster.nodes.count == 1, cluster.hasAllNodes {
            return Objection(answer: .no, reason: "it is the only node")
        }
        guard let clusterNode = cluster[node], clusterNode.isAway else { return nil }
        return Objection(
            answer: clusterNode.state == .starting ? .wait : .no, reason: "it is \(clusterNode.state.rawValue) now")
    }

    /// Returns an objection if the cluster or a queue would have no majority without the node. The answer is "wait"
    /// rather than "no" if another node is starting or catching up.
    private static func lossOfMajority(
        _ impact: FaultImpact, stopping node: String, _ queues: [QueueInfo], _ cluster: Cluster
    ) -> Objection? {
        let otherNodes = cluster.nodes.filter { $0.name != node }
        let startingNode = otherNodes.first { $0.state == .starting }
        if impact.stopsCluster {
            guard let startingNode else { return Objection(answer: .no, reason: "the cluster would lose its majority") }
            return Objection(
                answer: .wait, reason: "the cluster would have no majority until \(startingNode.name) is serving")
        }
        // Include the queues that lack a majority even before the node stops.
        let stoppedIDs = impact.losesMajority + impact.lacksMajority
        guard !stoppedIDs.isEmpty else { return nil }
        let affectedQueues = queues.filter { stoppedIDs.contains($0.id) }
        let reason = "\(stoppedIDs.names) would have no majority"
        let returningNode =
            startingNode
            ?? otherNodes.first { $0.state == .running && !laggingQueues(on: $0.name, affectedQueues).isEmpty }
        guard let returningNode else { return Objection(answer: .no, reason: reason) }
        return Objection(answer: .wait, reason: "\(reason), until \(returningNode.name) has caught up")
    }

    /// Returns an objection if the peers that accept new clients are no majority, because some running ones refuse them.
    private static func refusingPeers(of node: String, _ state: MonitorState) -> Objection? {
        let refusals = refusals(beside: node, state)
        guard !refusals.isEmpty else { return nil }
        let runningPeers = state.cluster.nodes.count { $0.name != node && $0.state == .running }
        if Quorum(of: state.cluster.nodes.count).isMet(by: runningPeers - refusals.count) { return nil }
        return Objection(
            answer: .no, reason: "too few nodes could take over its clients: " + refusals.joined(separator: "; "))
    }

    /// One clause for each running node that would remain, and refuses new clients.
    private static func refusals(beside node: String, _ state: MonitorState) -> [String] {
        state.health.refusals.compactMap { refusal in
            let isRunning = refusal.node.map { state.cluster[$0]?.state == .running } ?? true
            guard refusal.node != node, isRunning else { return nil }
            return "\(refusal.node ?? "a node") refuses new clients (\(refusal.reason.text))"
        }
    }

    private static func missingHealthChecks(_ state: MonitorState) -> Objection? {
        // While the nodes wait for each other, that is the objection, and the checks are not repeated.
        guard state.health.isIncomplete, !state.cluster.hasHangingLists, !state.cluster.isDivided else { return nil }
        return Objection(
            answer: .unknown, reason: "it is not known yet whether the nodes accept new clients", awaitsData: true)
    }

    /// Returns an objection if a node other than `node` was recently frozen or cut off, because that is likely to
    /// recur. A single restart does not count, because it may have been planned.
    private static func unsteadiness(beside node: String, _ log: ClusterLog) -> Objection? {
        for other in log.nodes where other.name != node && other.isServing {
            if let objection = unsteadiness(of: other, log) { return objection }
        }
        return nil
    }

    /// Returns an objection if a node has failed too recently to be trusted. Each recent failure extends the time for
    /// which it must stay healthy.
    private static func unsteadiness(of other: ClusterNode, _ log: ClusterLog) -> Objection? {
        let recentPeriods = log.periods(ofNode: other.name).filter { log.now - $0.until < failureMemory }
        let interruptions = recentPeriods.filter { [.silent, .cutOff, .minority, .paused].contains($0.state) }
        let crashes = recentPeriods.filter { [.down, .crashed].contains($0.state) }
        // The first crash is not counted, because it may have been a planned restart.
        let countedPeriods = interruptions + crashes.dropFirst()
        // One failure may pass through several states, so skip each period that directly continues another one.
        let failureCount = countedPeriods.count { period in
            let continuesAnother = countedPeriods.contains { $0.end == period.begin }
            return !continuesAnother
        }
        guard let latestFailure = countedPeriods.max(by: { $0.until < $1.until }), let state = latestFailure.state,
            log.now - latestFailure.until < probation * Double(failureCount)
        else { return nil }
        let age = Figures.wholeAge(Duration(recorded: log.now - latestFailure.until))
        let history = failureCount > 1 ? " has failed \(failureCount) times, and" : ""
        return Objection(answer: .wait, reason: "\(other.name)\(history) was \(state.rawValue) only \(age) ago")
    }

    /// One clause for each resource alarm of the nodes that would remain.
    private static func alarms(beside node: String, _ state: MonitorState) -> [String] {
        (state.nodes.value ?? []).filter { $0.name != node }.flatMap { peer in
            (state.health.alarms[peer.name] ?? peer.alarms).map { resource in
                "\(peer.name) has a \(resource) alarm, which blocks publishers on all nodes"
            }
        }
    }

    // MARK: The evidence

    /// Returns an objection if what is known about the nodes and queues is incomplete, old or contradictory. Stopping
    /// the node might then do more harm than was predicted.
    private static func doubt(about node: String, _ census: Sample<ReplicaCensus>, _ state: MonitorState) -> Objection?
    {
        func unknown(_ reason: String) -> Objection { Objection(answer: .unknown, reason: reason) }
        let cluster = state.cluster
        if cluster.isOutOfContact { return unknown("no node answers") }
        let hasIsolatedNode = cluster.nodes.contains { [.cutOff, .minority].contains($0.state) }
        if !cluster.cutLinks.isEmpty || cluster.isSplit || hasIsolatedNode {
            return unknown("some nodes cannot reach each other")
        }
        if let other = cluster.nodes.first(where: { [.unknown, .degraded, .stray].contains($0.state) }) {
            return unknown(
                other.state == .unknown
                    ? "the state of \(other.name) is not known" : "\(other.name) is \(other.state.rawValue)")
        }
        if cluster.lacksMajority { return unknown("the cluster has no majority now") }
        if let objection = incompleteness(of: census, state) { return objection }
        // The stopped node's own links and data do not matter, only those of the nodes that remain.
        if let link = cluster.unconfirmedLinks.first(where: { !$0.contains(node) }) {
            return unknown("it is not known whether \(link[0]) and \(link[1]) can reach each other")
        }
        // The exception is an empty list of queues: behind a load balancer, an emptied node may have given it itself.
        let mayBeOwnList = census.value?.queues.isEmpty == true
        return cluster.unconfirmedNodes.first { $0 != node || mayBeOwnList }.map {
            unknown("it is not known whether \($0) has its data; add its address")
        }
    }

    /// Returns an objection if the list of queues is missing, incomplete or old, so that it may not show where every
    /// queue is stored now.
    private static func incompleteness(of census: Sample<ReplicaCensus>, _ state: MonitorState) -> Objection? {
        if state.cluster.hasHangingLists {
            return Objection(answer: .unknown, reason: "the broker cannot list objects while it waits for a node")
        }
        guard let value = census.value, let readAt = census.sampledAt else {
            let reason = "the queues have not been read" + (census.error.map { ": \($0.message)" } ?? "")
            let hasFailedForGood = census.error?.isTemporary == false
            return Objection(answer: .unknown, reason: reason, awaitsData: !hasFailedForGood)
        }
        if let omission = value.omission { return Objection(answer: .unknown, reason: omission) }
        if isOutOfDate(census, readAt: readAt, state) {
            return Objection(answer: .unknown, reason: "the data is out of date", awaitsData: true)
        }
        if let status = value.statuses.first(where: \.needsSecondReading) {
            let reason = "the members of \(status.id.name) have been read only once"
            return Objection(answer: .unknown, reason: reason, awaitsData: true)
        }
        // A queue that needs a majority is located by its online members, and any other queue by its node.
        let unlocatedQueue = value.placedQueues.first { queue in
            if queue.type?.needsMajority == true { return queue.online == nil }
            return queue.type == nil || queue.node == nil
        }
        return unlocatedQueue.map {
            Objection(answer: .unknown, reason: "the broker does not report where \($0.name) is stored")
        }
    }

    /// Whether the census may no longer be true: polling has stopped or is failing, the census is old, or it was read
    /// too early to show the last change of a node.
    private static func isOutOfDate(_ census: Sample<ReplicaCensus>, readAt: Duration, _ state: MonitorState) -> Bool {
        if state.status != .live || state.isPaused || state.time - readAt > maxAge { return true }
        let isPollingFailing = [census.outline, state.nodes.outline].contains { $0.isStale || $0.error != nil }
        if isPollingFailing { return true }
        // Only the times of a polled log are on the same clock as `readAt`.
        guard state.clusterLog.isPolled, let nodeChangedAt = state.cluster.nodes.compactMap(\.since).max() else {
            return false
        }
        // A list that was read before the last change of a node, or shortly after it, may not show that change yet.
        return readAt < Duration(recorded: nodeChangedAt) + listDelay
    }

    // MARK: The queues

    /// The auto-delete queues that hold or get messages and would lose their last consumer, and those for which that is not
    /// known.
    private static func deletions(among queues: [QueueInfo], _ clients: Sample<ClosedClients>) -> [QueueRisk] {
        let candidates = queues.filter(\.mayLoseMessagesWithConsumer).map(\.id)
        let prediction = clients.isStale || clients.error != nil ? nil : clients.value
        let deleted = candidates.filter { prediction?.deletedQueues.contains($0) == true }
        let undecided = candidates.filter {
            !deleted.contains($0) && prediction?.consumedElsewhere.contains($0) != true
        }
        let awaitsData = prediction == nil && clients.error?.isTemporary != false
        let empty = Set(queues.filter { $0.messages == 0 }.map(\.id))
        return [
            QueueRisk(kind: .deletedQueues, answer: .no, queues: deleted.filter { !empty.contains($0) }) {
                "\($0) would be deleted with messages (auto-delete, and no consumer on another node)"
            },
            QueueRisk(kind: .deletedQueues, answer: .no, queues: deleted.filter(empty.contains)) {
                "\($0) would be deleted while messages arrive (auto-delete, and no consumer on another node)"
            },
            QueueRisk(kind: .deletedQueues, answer: .unknown, queues: undecided, awaitsData: awaitsData) {
                "\($0) may be deleted with messages (auto-delete, and the consumers' nodes are not known)"
            },
        ]
    }

    /// The messages that are lost although their queue comes back: the transient ones that it holds, and the dead letters
    /// that are sent to it meanwhile.
    private static func losses(in stoppedQueues: [QueueInfo], _ inflows: [DeadLetterInflow]) -> [QueueRisk] {
        let classicQueues = stoppedQueues.filter { $0.type == .classic }
        let holdingTransient = classicQueues.filter { $0.messageBytes ?? 0 > $0.messageBytesPersistent ?? .max }
        let unmeasured = classicQueues.filter { $0.messages ?? 0 > 0 && $0.messageBytesPersistent == nil }
        func targets(flowing: Bool?) -> [QueueID] { inflows.filter { $0.isFlowing == flowing }.map(\.target) }
        return [
            QueueRisk(kind: .lostMessages, answer: .no, queues: holdingTransient.map(\.id)) {
                "the transient messages in \($0) would be lost"
            },
            QueueRisk(kind: .lostMessages, answer: .unknown, queues: unmeasured.map(\.id)) {
                "any transient messages in \($0) would be lost, and the broker does not show whether there are any"
            },
            QueueRisk(kind: .lostMessages, answer: .no, queues: targets(flowing: true)) {
                "dead letters keep arriving in \($0), and would be lost until it is back"
            },
            QueueRisk(kind: .lostMessages, answer: .unknown, queues: targets(flowing: nil)) {
                "dead letters for \($0) would be lost until it is back, and the broker does not show whether any arrive"
            },
        ]
    }

    private static func quietRoutes(_ inflows: [DeadLetterInflow]) -> [String] {
        let targets = inflows.filter { $0.isFlowing == false }.map(\.target)
        return targets.isEmpty ? [] : ["no dead letters are arriving in \(targets.names); any that come would be lost"]
    }

    /// What happens to the clients of other protocols that are connected to the other nodes.
    private static func effectsElsewhere(of node: String, on queues: [QueueInfo], stopped: [QueueInfo]) -> [String] {
        let streams = queues.filter { $0.type == .stream && $0.leader == node }.map(\.id)
        let sessions = stopped.filter { $0.mqttClient != nil }
        var notes: [String] = []
        if !streams.isEmpty {
            notes.append("readers of \(streams.names) lose their subscriptions on all nodes, and must subscribe again")
        }
        if !sessions.isEmpty {
            notes.append(
                "MQTT 3.1.1 publishers on all nodes get no PUBACK for messages to the \(sessions.count.counting("session")) "
                    + "on this node; paho stops for good after 20")
        }
        return notes
    }

    /// The queues whose replicas are not known to have caught up. This includes all replicated streams, because
    /// RabbitMQ lists a stream replica as online while its process runs, even if it has stopped replicating.
    private static func unverifiedReplicas(_ hostedQueues: [QueueInfo], _ census: ReplicaCensus?) -> [QueueRisk] {
        func risk(_ kind: AcceptedRisk.Kind, _ queues: [QueueID], command: String) -> QueueRisk {
            QueueRisk(kind: kind, answer: .unknown, queues: queues) {
                "the API does not show whether the replicas of \($0) have caught up; '\(command)' does"
            }
        }
        let streams = hostedQueues.filter { $0.type == .stream && ($0.members?.count ?? 0) > 1 }.map(\.id)
        return [
            risk(.unverifiedStreams, streams, command: "rabbitmq-streams stream_status"),
            risk(.unverifiedQuorumQueues, census?.unverified ?? [], command: "rabbitmq-queues quorum_status"),
        ]
    }

    /// The unreplicated queues on the node: those that come back with it, and those that are lost when it stops.
    private static func unavailability(_ impact: FaultImpact) -> [QueueRisk] {
        let durable = impact.unavailable.filter { !impact.transient.contains($0) }
        return [
            QueueRisk(kind: .unavailableQueues, answer: .unavailable, queues: durable) {
                "\($0) would be unavailable until it is back"
            },
            QueueRisk(kind: .transientQueues, answer: .unavailable, queues: impact.transient) {
                "\($0) would be lost (exclusive or not durable)"
            },
        ]
    }

    /// The replicated queues whose member on a node does not run or has not caught up.
    private static func laggingQueues(on node: String, _ queues: [QueueInfo]) -> [QueueID] {
        queues.filter { $0.members?.contains(node) == true && $0.online?.contains(node) == false }.map(\.id)
    }
}

extension QueueInfo {
    /// Whether the node is one of the members. A queue without a list of members, such as a classic queue, may be on
    /// any node.
    fileprivate func mayBeHosted(on node: String) -> Bool { self.members?.contains(node) ?? true }
}

extension QueueLeadership {
    /// The members that are not known to be behind. A missing second reading is an objection of its own.
    fileprivate var notBehind: [String] { needsSecondReading ? voters : caughtUp }
}

extension [QueueID] {
    fileprivate var names: String { map(\.name).listed }
}

extension ReplicaCensus {
    /// The queues, with `online` reduced to the members that have caught up.
    fileprivate var placedQueues: [QueueInfo] {
        let statusByQueue = Dictionary(statuses.filter { !$0.replicas.isEmpty }.map { ($0.id, $0) }) { $1 }
        // The queue list shows a member as online whenever its node runs. So if any status shows that a node is behind,
        // assume that the node is also behind for the queues that have no status.
        let laggingNodes = Set(statusByQueue.values.flatMap { Set($0.members).subtracting($0.notBehind) })
        return queues.map { listedQueue in
            var queue = listedQueue
            guard let status = statusByQueue[listedQueue.id] else {
                queue.online?.removeAll(where: laggingNodes.contains)
                return queue
            }
            queue.leader = status.leader
            queue.members = status.members
            queue.online = status.notBehind
            return queue
        }
    }
}
