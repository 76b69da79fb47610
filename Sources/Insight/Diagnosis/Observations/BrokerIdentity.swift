import WarrenManagementModel

/// Decides which cluster answers: the one that answered before, with or without its data, another one, or two in turns.
///
/// The lists that show this arrive at different times. So any sign of a change only raises a doubt, which is settled
/// once all of them have been read again.
struct BrokerIdentity: Sendable {
    /// What a cluster had when one of its nodes last answered.
    struct Contents: Sendable, Codable {
        /// The node that answered, and all known members.
        var answeringNode = ""
        var nodes: Set<String> = []
        /// RabbitMQ's `internal_cluster_id`, which is stored with the cluster's data; nil if it cannot be read.
        var clusterID: String?
        /// When each running node started; empty if the user may not list the nodes.
        var startTimes: [String: Seconds] = [:]
        /// The earliest start of each node that two readings in a row have agreed on. After a pause, a node first reports
        /// its old uptime, which suggests a later start.
        var firmStartTimes: [String: Seconds]?
        var queues: Set<QueueID> = []
        var messages = 0
        var seenAt: Seconds = 0

        fileprivate func lacksMostQueues(of earlier: Contents) -> Bool {
            earlier.queues.intersection(queues).count * 2 < earlier.queues.count
        }

        /// For each node that was already running while the earlier one of its name answered, how much later it started.
        fileprivate func startShifts(since earlier: Contents) -> [Seconds] {
            startTimes.compactMap { node, start in
                start < earlier.seenAt ? earlier.startTimes[node].map { start - $0 } : nil
            }
        }

        /// Nil unless both IDs are known.
        fileprivate func hasSameID(as other: Contents) -> Bool? {
            clusterID == nil || other.clusterID == nil ? nil : clusterID == other.clusterID
        }
    }

    /// A cluster that has taken the place of another.
    struct Successor: Sendable {
        let name: String
        let since: Seconds
        let predecessor: Contents
        /// Whether it is a new broker without its predecessor's data. Otherwise it is another cluster.
        let isEmpty: Bool

        /// Whether this run has seen the predecessor itself, and not only an earlier run.
        var wasSeenToGo: Bool { predecessor.seenAt >= 0 }
    }

    private struct OpenDoubt {
        /// Only readings after this time can settle it.
        var since: Seconds
        let predecessor: Contents
        var followsOutage = false
    }

    /// A start time is computed from an uptime, so it can be off by this much if the broker is slow.
    private static let startTimeError: Seconds = 60
    /// A doubt is settled without the cluster's ID if that has not arrived after this time.
    private static let idTimeout: Seconds = 15

    private(set) var known = Contents()
    /// The last change of cluster; nil if there was none.
    private(set) var successor: Successor?
    private(set) var rivalry = Rivalry()
    private var doubt: OpenDoubt?
    /// The uptimes in the last list of nodes.
    private var uptimes: [String: Int] = [:]
    private var queuesReadAt, startTimesReadAt, idAskedAt: Seconds?
    /// Whether ``Contents/nodes`` has all members, because the list of nodes has the answering one.
    private var knowsAllNodes = false

    /// Whether it is not known yet that the earlier readings are those of the cluster that answers now.
    var isInDoubt: Bool { doubt != nil }

    /// Whether nothing so far suggests that the cluster of an earlier run has been replaced.
    var seemsUnchanged: Bool {
        guard let predecessor = doubt?.predecessor else { return successor == nil }
        return !predecessor.nodes.isDisjoint(with: known.nodes)
    }

    /// Whether the cluster's ID should be requested.
    var needsID: Bool { idAskedAt ?? -.infinity <= doubt?.since ?? -.infinity }

    /// Takes the cluster of an earlier run, to be compared with the first readings.
    mutating func restore(_ earlier: Contents) {
        doubt = OpenDoubt(since: Seconds.zero.nextDown, predecessor: earlier)
    }

    /// Call this when the broker answers again after a time in which it did not.
    mutating func noteOutage(until now: Seconds) {
        guard !known.nodes.isEmpty else { return }
        raiseDoubt(at: now)
        doubt?.followsOutage = true
    }

    mutating func record(clusterID: String?, at now: Seconds) {
        known.clusterID = clusterID
        idAskedAt = now
    }

    mutating func record(_ responder: Responder, at now: Seconds) { rivalry.record(responder, at: now) }

    /// `lag` is how old an uptime may be.
    mutating func record(_ list: [NodeResources], lag: Seconds, at now: Seconds) {
        var current = known
        current.startTimes = [:]
        for node in list { current.startTimes[node.name] = node.uptime.map { now - Seconds(milliseconds: $0) } }
        let isNews = !known.startTimes.isEmpty && doubt == nil
        let hasRestarted = Self.hasRestarted(current, since: known, lag: lag) == true
        let mayBeNamesake = current.startShifts(since: known).contains { abs($0) > Self.startTimeError + lag }
        if isNews, hasRestarted || mayBeNamesake { raiseDoubt(at: now) }
        confirmStartTimes(current.startTimes, by: list, lag: lag)
        known.startTimes = current.startTimes
        startTimesReadAt = now
    }

    private mutating func confirmStartTimes(_ startTimes: [String: Seconds], by list: [NodeResources], lag: Seconds) {
        var firm = known.firmStartTimes ?? [:]
        for node in list {
            guard let uptime = node.uptime, let earlierUptime = uptimes.updateValue(uptime, forKey: node.name),
                let start = startTimes[node.name], let earlierStart = known.startTimes[node.name]
            else { continue }
            if uptime < earlierUptime { firm[node.name] = nil }
            if uptime > earlierUptime, abs(start - earlierStart) <= lag {
                firm[node.name] = min(start, firm[node.name] ?? start)
            }
        }
        known.firmStartTimes = firm
    }

    /// Only the overview names the node. So a list of queues counts once the following overview shows whose it was.
    mutating func record(_ overview: Overview, _ observed: Observations, at now: Seconds) {
        guard let node = overview.node else { return }
        // The listeners name all running members, but only to a user with the monitoring tag.
        var members = Set(overview.listeners.compactMap(\.node) + [node])
        // The list of nodes may still be that of a former cluster, unless it has the answering node.
        knowsAllNodes = observed.nodes.contains { $0.name == node }
        if knowsAllNodes { members.formUnion(observed.nodes.map(\.name)) }
        if !known.nodes.isEmpty, members.isDisjoint(with: known.nodes) {
            raiseDoubt(at: now)
            known.nodes = []
        }
        // A member that has lost its data under its own name is a stray node instead.
        known.nodes.formUnion(members)
        known.answeringNode = node
        takeQueues(observed, at: now)
        known.seenAt = now
    }

    /// Settles the doubt if everything that it needs has been read. Call this after every reading.
    mutating func review(_ observed: Observations, at now: Seconds) {
        rivalry.expire(at: now)
        guard !known.nodes.isEmpty else { return }
        if rivalry.sharesAddress {
            // Neither has taken the place of the other.
            successor = nil
            return raiseDoubt(at: now)
        }
        // No other cluster has answered this run before its first list.
        if queuesReadAt == nil { takeQueues(observed, at: now) }
        guard let doubt, queuesReadAt ?? -.infinity > doubt.since else { return }
        let isWaitOver = now - max(doubt.since, observed.startedAt ?? 0) > Self.idTimeout
        let awaitsID = needsID && observed.traits.has(.keptCounters)
        let awaitsStartTimes = !doubt.predecessor.startTimes.isEmpty && startTimesReadAt ?? -.infinity <= doubt.since
        guard isWaitOver || !(awaitsID || awaitsStartTimes) else { return }
        if awaitsID { known.clusterID = nil }
        if awaitsStartTimes { known.startTimes = [:] }
        self.doubt = nil
        settle(doubt, observed)
    }

    private mutating func raiseDoubt(at now: Seconds) {
        doubt = doubt ?? OpenDoubt(since: now, predecessor: known)
        doubt?.since = now
    }

    /// Takes over the newest list of queues, if there is one that was read after the doubt arose.
    private mutating func takeQueues(_ observed: Observations, at now: Seconds) {
        let table = observed.queues
        guard let readAt = table.declarationsReadAt, readAt != queuesReadAt, readAt > doubt?.since ?? -.infinity
        else { return }
        var current = known
        current.queues = Set(table.lastingQueues.map(\.id))
        current.nodes.formUnion(table.records.values.flatMap { $0.info?.members ?? [] })
        current.messages = (observed.overview?.queueTotals.messages?.value).asCount
        if doubt == nil, current.lacksMostQueues(of: known) { raiseDoubt(at: now) }
        known = current
        queuesReadAt = readAt
    }

    private mutating func settle(_ doubt: OpenDoubt, _ observed: Observations) {
        let predecessor = doubt.predecessor
        let emptied = successor.flatMap { $0.isEmpty ? $0.predecessor : nil }
        let isEmptiedBack = emptied.map(isAgain) == true && !isAgain(predecessor)
        let isEmpty = !isEmptiedBack && hasComeBackEmpty(doubt, lag: observed.lag)
        guard isEmpty || isEmptiedBack || isAnotherCluster(than: predecessor, observed) else {
            // It is the same cluster, perhaps through another member or a standby.
            known.nodes.formUnion(predecessor.nodes)
            return
        }
        // If a container is replaced twice in a row, the missing data is still that of the first.
        let isRepeated = successor.map { $0.wasSeenToGo && doubt.since - $0.since < NodeReplaced.noticeTime } == true
        let owner = isEmpty && isRepeated ? emptied : nil
        successor = Successor(
            name: known.answeringNode, since: max(0, doubt.since), predecessor: owner ?? predecessor, isEmpty: isEmpty)
    }

    /// Whether the cluster that answers looks like one that has answered before.
    private func isAgain(_ earlier: Contents) -> Bool {
        let hasSameNodes = !known.nodes.isDisjoint(with: earlier.nodes)
        return known.hasSameID(as: earlier)
            ?? (hasSameNodes && !earlier.queues.isEmpty && !known.lacksMostQueues(of: earlier))
    }

    private func hasComeBackEmpty(_ doubt: OpenDoubt, lag: Seconds) -> Bool {
        let predecessor = doubt.predecessor
        guard !predecessor.queues.isEmpty, known.hasSameID(as: predecessor) != true else { return false }
        let hasNewName = known.nodes.isDisjoint(with: predecessor.nodes)
        guard let hasRestarted = Self.hasRestarted(known, since: predecessor, lag: lag) else {
            return known.lacksMostQueues(of: predecessor) && (hasNewName || doubt.followsOutage)
        }
        // Clients may have declared their queues again at once.
        let seemsNew = hasNewName && known.messages <= predecessor.messages / 2
        let hasNewData = known.hasSameID(as: predecessor).map { !$0 } ?? seemsNew
        return hasRestarted && (hasNewData || known.lacksMostQueues(of: predecessor))
    }

    private func isAnotherCluster(than predecessor: Contents, _ observed: Observations) -> Bool {
        if let hasSameID = known.hasSameID(as: predecessor) { return !hasSameID }
        let lacksQueues = known.lacksMostQueues(of: predecessor)
        if known.nodes.isDisjoint(with: predecessor.nodes) {
            // Only RabbitMQ lists all members. For any other broker, this may be a standby that has taken over.
            return lacksQueues || (knowsAllNodes && observed.traits.has(.keptCounters))
        }
        // A namesake was already running while the predecessor answered. The uptime of a suspended machine falls
        // behind too, so a later start alone proves nothing.
        let error = Self.startTimeError + observed.lag
        if lacksQueues { return known.startShifts(since: predecessor).contains { abs($0) > error } }
        let firmStartTimes = predecessor.firmStartTimes ?? predecessor.startTimes
        return known.startTimes.contains { node, start in start < (firmStartTimes[node] ?? -.infinity) - error }
    }

    /// Whether all running nodes have started since the earlier cluster last answered; nil without their uptimes.
    private static func hasRestarted(_ current: Contents, since earlier: Contents, lag: Seconds) -> Bool? {
        guard !current.startTimes.isEmpty else { return nil }
        return current.startTimes.allSatisfy { node, start in
            start > earlier.seenAt - lag && start > (earlier.startTimes[node] ?? -.infinity) + lag
        }
    }
}

extension BrokerIdentity.Contents {
    /// The same contents on a clock that is `offset` seconds ahead.
    func shifted(by offset: Seconds) -> Self {
        var contents = self
        contents.seenAt += offset
        contents.startTimes = startTimes.mapValues { $0 + offset }
        contents.firmStartTimes = firmStartTimes?.mapValues { $0 + offset }
        return contents
    }
}
