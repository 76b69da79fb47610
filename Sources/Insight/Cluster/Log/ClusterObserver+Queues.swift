package import WarrenManagementModel

/// Determines the leaders of the watched queues from the queues' own reports and from the states of their nodes. The
/// reports alone are not enough, because brokers keep naming a dead node as the leader for a while, or forever for a
/// classic queue.
extension ClusterObserver {
    struct WatchedQueue: Sendable {
        enum Status: Equatable {
            case led(by: String)
            /// The queue's leader is gone. Only the next report will show whether another one has been elected.
            case electing
            /// The queue's only node is unavailable, or at least half of its members are.
            case down
            case unknown
        }

        /// The last report about the queue.
        var report: QueueLeadership
        /// The report was true at some moment within this range.
        var reportedAt: ClosedRange<Milliseconds>
        var status = Status.unknown
        /// When the status was last confirmed.
        var seenAt: Milliseconds?
        /// When the queue was last seen to have a leader.
        var ledAt: Milliseconds?
        /// The last known leader, and its term.
        var leader: (node: String, term: Int?)?
        /// Whether the last event that was logged for this queue says that it has no leader.
        var isLoggedAsLeaderless = false
        /// The members on the small side of a partition, if they are the queue's majority. Otherwise empty.
        var smallSide: [String] = []
        var isLoggedAsConfined = false
        /// How many reports in a row have named no leader.
        var leaderlessReports = 0
        /// The newest Raft term: its number, when it was last seen, and the time range in which it began, if known.
        var term: (number: Int, seenAt: Milliseconds, began: ClosedRange<Milliseconds>?)?
        /// The end of the leader's log in a recent report. The members must have reached it after `maxWriteTime`.
        var logMark: (index: Int?, at: Milliseconds)?
    }

    /// A member with a working disk has written an entry this long after its leader got it.
    private static let maxWriteTime: Milliseconds = 1_000
    /// The maximum age of the leader information in the broker's list of queues.
    private static let listAge: Milliseconds = 10_000
    /// A list that took this long has been stalled, and is ignored.
    private static let maxListDelay: Milliseconds = 10_000
    /// If a queue without a leader went unobserved for longer than this, it may have had one in between.
    private static let maxElectionGap: Milliseconds = 8_000

    /// The last report of each watched queue, corrected by what is known of the nodes: unavailable members are not
    /// online, and a leader is named only if it is believed to be leading now.
    package var leaderships: [QueueLeadership] {
        queues.map { watched in
            var queue = watched.report
            queue.online.removeAll { name in
                guard watched.smallSide.isEmpty else { return !watched.smallSide.contains(name) }
                guard let node = cluster[name] else { return false }
                return isAway(node, for: watched.report)
            }
            if case .led(let node) = watched.status { queue.leader = node } else { queue.leader = nil }
            return queue
        }
    }

    /// Drops the queues that are no longer watched, and puts the others in this order.
    package mutating func watch(_ ids: [QueueID]) {
        let remainingQueues = ids.compactMap { id in queues.first { $0.report.id == id } }
        guard remainingQueues.map(\.report.id) != queues.map(\.report.id) else { return }
        // Mark dropped queues as unknown. The end of their outages will not be seen, so the log must not show them as
        // ongoing.
        for index in queues.indices where !ids.contains(queues[index].report.id) {
            update(at: index, to: Judgement(status: .unknown))
        }
        queues = remainingQueues
        updateQueues()
    }

    /// Records the reported leaders and members of some queues, and starts to watch those that are new. A report that
    /// may be out of date is ignored. `from` is when the request was sent.
    package mutating func record(_ reports: [QueueLeadership], from: Milliseconds) {
        let isFromCurrentObservation = from >= observationLostAt
        // While a load balancer leads to nodes that contradict each other, no list can be trusted.
        guard isFromCurrentObservation, !cluster.isDivided else { return }
        let oldestDataAt = from - Self.listAge
        for report in reports {
            guard let index = queues.firstIndex(where: { $0.report.id == report.id }) else {
                queues.append(WatchedQueue(report: report, reportedAt: oldestDataAt...log.now))
                continue
            }
            let hasMemberStatuses = !report.replicas.isEmpty
            if hasMemberStatuses {
                record(report.replicas, of: report.id, from: from)
            } else if isCurrent(report, requestedAt: from, replacing: queues[index]) {
                store(report, at: index, validFrom: oldestDataAt)
            }
        }
        updateQueues()
    }

    /// Whether an entry of a list can be trusted. It may be out of date if the list was stalled, or was requested soon
    /// after a change.
    private func isCurrent(_ report: QueueLeadership, requestedAt from: Milliseconds, replacing queue: WatchedQueue)
        -> Bool
    {
        // The entry may be up to `listAge` old, and must not replace a report that could be newer.
        let isNewerThanLastReport = from - Self.listAge >= queue.reportedAt.lowerBound
        let wasStalled = log.now - from >= Self.maxListDelay
        // The large side of a partition lists the queues of the small side as down.
        guard isNewerThanLastReport, !wasStalled, queue.smallSide.isEmpty else { return false }
        guard report.isReplicated else { return true }
        // If the leader's node has just changed its state, the list may not show the resulting election yet. If the
        // list names no leader, the same is true of a change of any node.
        let relevantNodes = cluster.nodes.filter { report.leader == nil || $0.name == report.leader }
        let followsNodeChange = relevantNodes.compactMap(\.since).contains { from - $0 <= Self.listAge }
        return !followsNodeChange
    }

    /// Records what the members of a watched queue report about themselves. `from` is when the request was sent.
    package mutating func record(_ members: [ReplicaStatus], of id: QueueID, from: Milliseconds) {
        guard let index = queues.firstIndex(where: { $0.report.id == id }) else { return }
        let isUpToDate = from >= observationLostAt && from >= queues[index].reportedAt.lowerBound
        guard isUpToDate else { return }
        // In a partition, only the side with the queue's majority knows the leader. Also wait until the unreachable
        // nodes are marked as unavailable, so that a node's failure is logged before its effect on the queue.
        let smallSide = queues[index].smallSide
        let reachesSmallSide = Set(members.filter(\.isUp).map(\.node)).isSuperset(of: smallSide)
        guard smallSide.isEmpty ? isConclusive(members) : reachesSmallSide else { return }
        var report = queues[index].report
        report.apply(members)
        let mark = queues[index].logMark
        if from - (mark?.at ?? -.infinity) >= Self.maxWriteTime {
            report.earlierLogEnd = mark?.index
            queues[index].logMark = (report.logEnd, log.now)
        }
        if let term = report.term { record(terms: [id: term], from: from) }
        store(report, at: index, validFrom: from)
        updateQueues()
        logCaughtUpNodes(in: report, from: from)
    }

    /// Whether a report of a queue's members can be used to determine its leader. It cannot be used while it fails to
    /// reach a node that the cluster still regards as available. At least one member must be running. The report must
    /// also reach a majority of the members, unless all the unreachable ones are known to be unavailable.
    private func isConclusive(_ members: [ReplicaStatus]) -> Bool {
        // An element is nil if the member's node is not in the cluster's list.
        let unreachableNodes = members.filter { NodeSignal.Reach($0).isMiss }.map { cluster[$0.node] }
        let awaitsAssessment = unreachableNodes.contains { $0?.isAway == false }
        let reachesMajority = !Quorum(of: members.count).isBlocked(by: unreachableNodes.count)
        let areAllKnownToBeAway = unreachableNodes.allSatisfy { $0?.isAway == true }
        guard members.contains(where: \.isUp), !awaitsAssessment else { return false }
        return reachesMajority || areAllKnownToBeAway
    }

    /// Logs an event for each node that has come back, once its members of all watched queues have caught up.
    /// `from` is when the report was requested.
    private mutating func logCaughtUpNodes(in report: QueueLeadership, from: Milliseconds) {
        for node in catchingUp.sorted() where cluster[node]?.state == .running && report.caughtUp.contains(node) {
            let queuesWithMemberStatuses = queues.filter { !$0.report.replicas.isEmpty }
            let hostedQueues = queuesWithMemberStatuses.filter { $0.report.members.contains(node) }
            guard hostedQueues.allSatisfy({ $0.report.caughtUp.contains(node) }) else { continue }
            catchingUp.remove(node)
            log.append(Event(at: log.now, notBefore: cluster[node]?.notBefore ?? from, kind: .caughtUp, node: node))
        }
    }

    /// Makes `report` the queue's latest one. `from` is the earliest time that its contents may date from.
    private mutating func store(_ report: QueueLeadership, at index: Int, validFrom from: Milliseconds) {
        queues[index].leaderlessReports = report.leader == nil ? queues[index].leaderlessReports + 1 : 0
        queues[index].report = report
        queues[index].reportedAt = from...max(from, log.now)
    }

    /// Records the Raft terms of the watched queues, and between which times each term rose. This dates an election,
    /// because a member raises the term when it becomes a candidate, and wins within milliseconds (Ongaro, "Consensus:
    /// Bridging Theory and Practice", §9.6). `from` is when the request was sent.
    package mutating func record(terms: [QueueID: Int], from: Milliseconds) {
        for (index, queue) in queues.enumerated() {
            let highestKnownTerm = queue.term?.number ?? 0
            guard let number = terms[queue.report.id], number >= highestKnownTerm else { continue }
            var began = queue.term?.began
            if let previousTerm = queue.term, number > previousTerm.number {
                let earliestStart = min(previousTerm.seenAt, log.now)
                began = earliestStart...log.now
            }
            queues[index].term = (number: number, seenAt: from, began: began)
        }
    }

    /// Whether a node is unavailable to this queue, which depends on the queue's type. A node in a minority still
    /// serves its classic queues, and a drained node has stopped its members of replicated queues.
    private func isAway(_ node: ClusterNode, for queue: QueueLeadership) -> Bool {
        if queue.needsMajority { return node.state != .running && node.state != .unknown }
        return node.isAway && node.state != .minority
    }

    /// The status of a queue, the node whose failure or return led to that status, and when the status was last
    /// confirmed.
    private struct Judgement {
        var status: WatchedQueue.Status
        var cause: ClusterNode?
        var seenAt: Milliseconds?
    }

    /// Determines a queue's status from its last report and the states of its nodes. If too many of those nodes are
    /// unavailable, the queue is down whatever the report says, and the node that failed last is the cause.
    private func status(of queue: WatchedQueue) -> Judgement {
        guard queue.smallSide.isEmpty else { return status(onSmallSide: queue) }
        let report = queue.report
        let nodes = report.members.compactMap { cluster[$0] }
        let awayNodes = nodes.filter { isAway($0, for: report) }.sorted { ($0.since ?? 0) < ($1.since ?? 0) }
        let isDown =
            report.type.spareMembers(online: report.members.count - awayNodes.count, of: report.members.count) < 0
        if isDown, let cause = awayNodes.last {
            let seenAt = awayNodes.compactMap { lastSeen[$0.name]?.at }.min()
            return Judgement(status: .down, cause: cause, seenAt: seenAt)
        }
        return report.isReplicated ? status(ofReplicated: queue, on: nodes) : status(ofUnreplicated: queue, on: nodes)
    }

    /// The queue's members on the small side of a partition, if they are its majority and may reach each other.
    private func smallSide(of queue: WatchedQueue) -> [String] {
        let report = queue.report
        let nodes = report.members.compactMap { cluster[$0] }
        guard report.isReplicated else { return nodes.filter { $0.state == .cutOff }.map(\.name) }
        guard report.needsMajority, nodes.contains(where: \.isApart) else { return [] }
        func isMissed(_ node: ClusterNode, by peers: [ClusterNode]) -> Bool {
            peers.contains { cluster.contacts[$0.name]?.reaches[node.name] == false }
        }
        // The nodes of a side are found to be cut off one after another, and they also return one after another.
        let side = nodes.filter { node in
            guard node.state == .running else { return node.isApart }
            return queue.smallSide.contains(node.name) || isMissed(node, by: cluster.nodes.filter(\.isServing))
        }
        let isConnected = !side.contains { isMissed($0, by: side) }
        return Quorum(of: report.members.count).isMet(by: side.count) && isConnected ? side.map(\.name) : []
    }

    /// The status of a queue whose majority is on the small side of a partition. It goes on serving the clients there,
    /// but only a report from that side shows the leader of a replicated queue.
    private func status(onSmallSide queue: WatchedQueue) -> Judgement {
        let report = queue.report
        guard report.isReplicated else { return Judgement(status: .led(by: queue.smallSide[0])) }
        let firstApart = queue.smallSide.compactMap { cluster[$0] }.first(where: \.isApart)
        let reportedAt = queue.reportedAt.lowerBound
        let isFromSide = !report.replicas.isEmpty && reportedAt >= firstApart?.since ?? 0
        guard let leader = report.leader else {
            return isFromSide ? Judgement(status: .electing, seenAt: reportedAt) : Judgement(status: .unknown)
        }
        if isFromSide { return Judgement(status: .led(by: leader), seenAt: reportedAt) }
        return queue.smallSide.contains(leader)
            ? Judgement(status: .unknown) : Judgement(status: .electing, cause: firstApart)
    }

    /// Logs that a queue is available only on the small side, once for each partition.
    private mutating func logConfinement(at index: Int) {
        let queue = queues[index]
        if queue.smallSide.isEmpty { queues[index].isLoggedAsConfined = false }
        guard case .led(let leader) = queue.status, queue.smallSide.contains(leader), !queue.isLoggedAsConfined,
            let node = cluster[leader], node.isApart
        else { return }
        queues[index].isLoggedAsConfined = true
        let id = queue.report.id
        // The cluster's sides may still lack members that have not been found to be cut off.
        let side = Set(queue.smallSide).union(cluster.sides.first { $0.contains(leader) } ?? []).sorted()
        let event = Event(
            at: node.since ?? log.now, notBefore: node.notBefore, kind: .confined, node: leader, vhost: id.vhost,
            queue: id.name, text: side.listed)
        appendInOrder(event, about: id)
    }

    /// The status of a queue that lives on a single node, given that this node is not known to be unavailable.
    private func status(ofUnreplicated queue: WatchedQueue, on nodes: [ClusterNode]) -> Judgement {
        let report = queue.report
        let reportedAt = queue.reportedAt.lowerBound
        // If the cluster does not list the queue's node, assume that the node which the report names is running.
        let homeNode = nodes.first ?? report.leader.map { ClusterNode(name: $0, state: .running) }
        guard let home = homeNode, home.isServing else { return Judgement(status: .unknown) }
        let hasReturnedSinceReport = reportedAt < (home.since ?? -.infinity)
        if hasReturnedSinceReport {
            // A transient queue is deleted when its node goes down, so after a logged outage it may no longer exist.
            if report.isDurable == false, queue.isLoggedAsLeaderless { return Judgement(status: .unknown) }
            // A durable queue is available again, because it is recovered before the node serves clients.
            return Judgement(status: .led(by: home.name), cause: home)
        }
        if report.leader != nil { return Judgement(status: .led(by: home.name), seenAt: reportedAt) }
        // Wait for a second report without a leader, because the loss of the node may not have been detected yet.
        guard queue.leaderlessReports > 1 else { return Judgement(status: queue.status) }
        return Judgement(status: .down, seenAt: reportedAt)
    }

    /// The status of a replicated queue that has enough members left to have a leader.
    private func status(ofReplicated queue: WatchedQueue, on nodes: [ClusterNode]) -> Judgement {
        let report = queue.report
        let reportedAt = queue.reportedAt.lowerBound
        // The leader is unknown if the report is from before contact was lost, or if a member's node is in a minority,
        // because the other side may then have elected a leader.
        guard queue.reportedAt.upperBound > observationLostAt, !nodes.contains(where: { $0.state == .minority }) else {
            return Judgement(status: .unknown)
        }
        guard let leader = report.leader else {
            // While all members run, a single report without a leader may only show a transfer of leadership, so keep
            // the status until a second one arrives.
            let hasAwayMember = nodes.contains { isAway($0, for: report) }
            let mayBeTransfer = !queue.isLoggedAsLeaderless && !hasAwayMember && queue.leaderlessReports < 2
            if mayBeTransfer { return Judgement(status: queue.status) }
            // Only the members' own statuses confirm when there was no leader, because a list may be seconds old.
            return Judgement(status: .electing, seenAt: report.replicas.isEmpty ? nil : reportedAt)
        }
        guard let node = cluster[leader] else { return Judgement(status: .led(by: leader), seenAt: reportedAt) }
        // A degraded node runs no members of quorum queues, so a leader there is lost. A drained node matches neither
        // test, because it hands its queues over.
        let isLeaderLost = node.isAway || node.state == .degraded
        if isLeaderLost {
            // If the node failed before it was first seen, another leader may have been elected long ago.
            let wasSeenRunning = lastRunningAt[leader] != nil
            return Judgement(status: wasSeenRunning ? .electing : .unknown, cause: node)
        }
        if node.state == .unknown { return Judgement(status: .unknown) }
        // A report from before the last change of a member's node cannot show that the queue has a leader again.
        let lastNodeChange = nodes.compactMap(\.since).max() ?? 0
        if queue.isLoggedAsLeaderless, queue.reportedAt.upperBound < lastNodeChange {
            return Judgement(status: .electing)
        }
        return Judgement(status: .led(by: leader), seenAt: reportedAt)
    }

    /// Determines the status of each watched queue again, logs the changes, and copies the queues into the log.
    mutating func updateQueues() {
        for index in queues.indices {
            queues[index].smallSide = smallSide(of: queues[index])
            update(at: index, to: status(of: queues[index]))
            logConfinement(at: index)
        }
        let entries = zip(queues, leaderships).map { watched, queue in
            var entry = ClusterTimeline.Queue(
                vhost: queue.id.vhost, name: queue.id.name, type: queue.type, leader: queue.leader,
                members: queue.members, online: queue.online)
            let seenLeaderlessAt = watched.status == .unknown ? nil : watched.seenAt
            // A time of 0 means that the leader is merely unknown, rather than seen to be missing.
            if queue.leader == nil { entry.leaderlessAt = seenLeaderlessAt ?? 0 }
            return entry
        }
        log.update(entries)
    }

    /// Describes why a queue has no majority. If most members are cut off, the text says that rather than calling them
    /// down.
    private func lossOfMajority(among members: [String]) -> String {
        let states = members.compactMap { cluster[$0]?.state }
        let cutOffCount = states.count(where: \.isApart)
        let areMostCutOff = Quorum(of: members.count).isMet(by: cutOffCount)
        if areMostCutOff {
            return "\(cutOffCount) of its \(members.count) members are cut off"
        }
        return "only \(states.count { $0 == .running }) of \(members.count) members up"
    }

    /// Stores the new status of one queue, and logs an event if it has changed.
    private mutating func update(at index: Int, to new: Judgement) {
        var queue = queues[index]
        defer { queues[index] = queue }
        let old = queue
        // After a long gap in observation, log a new loss even if the status is the same, because a leader that no
        // report named may have been elected and lost in between.
        let unobservedFor: Milliseconds =
            if let earlier = old.seenAt, let later = new.seenAt { later - earlier } else { 0 }
        let mayBeAnotherLoss = new.status == .electing && unobservedFor > Self.maxElectionGap
        queue.status = new.status
        queue.seenAt = [old.seenAt, new.seenAt].compactMap { $0 }.max()
        if case .led(let leader) = new.status {
            queue.ledAt = queue.seenAt
            queue.leader = (leader, old.report.term ?? old.term?.number)
        }
        guard new.status != old.status || mayBeAnotherLoss else { return }
        var event = baseEvent(for: old, becoming: new)
        switch new.status {
        case .led(let leader):
            queue.isLoggedAsLeaderless = false
            let hasLeaderChanged = old.leader != nil && old.leader?.node != leader
            guard old.isLoggedAsLeaderless || hasLeaderChanged else { return }
            describeNewLeader(leader, of: old, in: &event)
        // The queue has regained enough members but still has no leader, which the log already shows.
        case .electing where old.status == .down: return
        case .electing, .down:
            describeLoss(new, of: old, in: &event)
            queue.isLoggedAsLeaderless = true
            // If the loss was inferred rather than seen, use the earliest time that it may date from; 0 means unknown.
            queue.seenAt = new.seenAt ?? event.notBefore ?? 0
        case .unknown:
            // End the outage in the log, because it is no longer known to continue.
            guard old.isLoggedAsLeaderless else { return }
            event.at = log.now
            event.kind = .observed
            event.state = .unknown
        }
        appendInOrder(event, about: old.report.id)
    }

    /// Creates the event for a change of a queue's status. Its kind says that the queue has lost its leader, or is
    /// unavailable if it is not replicated, so for any other change the caller must replace the kind.
    private func baseEvent(for old: WatchedQueue, becoming new: Judgement) -> Event {
        let report = old.report
        // If a node caused the change, the event takes that node's times. Otherwise the change happened between the
        // last confirmation of the old status and the latest report.
        let notAfter = new.cause?.since ?? old.reportedAt.upperBound
        let notBefore: Milliseconds? = if let cause = new.cause { cause.notBefore } else { old.seenAt }
        let formerLeader = old.leader?.node ?? report.leader ?? report.members.first ?? ""
        return Event(
            at: notAfter, notBefore: notBefore, kind: report.isReplicated ? .leaderLost : .unavailable,
            node: formerLeader, vhost: report.id.vhost, queue: report.id.name)
    }

    /// Changes `event` to say that `leader` was elected, or that the queue is available again without an election.
    private func describeNewLeader(_ leader: String, of old: WatchedQueue, in event: inout Event) {
        let report = old.report
        // A leader that regains its majority continues without an election.
        let hasNewTerm = (report.term ?? .min) > (old.leader?.term ?? .max)
        let hasMoved = old.leader != nil && old.leader?.node != leader
        let isElected = hasNewTerm || hasMoved
        event.kind = report.isReplicated && isElected ? .leaderElected : .available
        event.node = leader
        event.term = report.term
        event.notBefore = event.notBefore ?? old.seenAt
        // A starting node takes clients before it is seen to be in service.
        if old.status == .down, let start = log.periods(ofNode: leader).last, start.state == .starting,
            start.end?.at == event.at
        {
            event.notBefore = min(event.earliest, start.begin.earliest)
        }
        // If the leader's term was seen to begin after the old status was last confirmed, that dates the election more
        // precisely.
        let oldStatusSeenAt = old.seenAt ?? 0
        if let term = old.term, term.number == report.term, let began = term.began, began.upperBound > oldStatusSeenAt {
            event.notBefore = max(began.lowerBound, oldStatusSeenAt)
            event.at = began.upperBound
        }
    }

    /// Adds to `event` why and since when the queue has had no leader. If the loss cannot be dated, the event says only
    /// that the queue was found to be down.
    private func describeLoss(_ new: Judgement, of old: WatchedQueue, in event: inout Event) {
        let report = old.report
        if new.status == .down, report.needsMajority {
            event.text = lossOfMajority(among: report.members)
            // If the leader's own node is healthy, name the node whose loss cost the majority instead.
            let formerLeader = event.node
            if let cause = new.cause, cluster[formerLeader]?.state == .running { event.node = cause.name }
        }
        event.notBefore = earliestLoss(of: old, causedBy: new.cause)
        if event.notBefore == nil {
            event.kind = .observed
            event.state = .down
        }
    }

    /// The earliest time at which a queue may have lost its leader; nil if that is not known.
    private func earliestLoss(of old: WatchedQueue, causedBy cause: ClusterNode?) -> Milliseconds? {
        // The queue already had no leader before its status became unknown. It may not have had one since, so the loss
        // cannot be dated.
        if old.isLoggedAsLeaderless, old.status == .unknown { return nil }
        guard let cause else { return old.ledAt }
        guard let nodeLastRanAt = lastRunningAt[cause.name] else { return nil }
        let isOnlyTrouble = cluster.cutLinks.isEmpty && cluster.nodes.count { $0.state != .running } == 1
        if isOnlyTrouble || !old.report.isReplicated { return nodeLastRanAt }
        // Other nodes or links have failed too, so the queue may have lost its leader before this node failed.
        return min(nodeLastRanAt, old.ledAt ?? nodeLastRanAt)
    }

    /// Logs an event, dated no earlier than the queue's previous one.
    private mutating func appendInOrder(_ event: Event, about id: QueueID) {
        var event = event
        let previousEvent = log.events.last { $0.isAbout(id) }
        event.at = max(event.at, previousEvent?.at ?? 0)
        event.notBefore = event.notBefore.map { min($0, event.at) }
        log.append(event)
    }
}
