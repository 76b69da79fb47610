import WarrenManagementModel

/// What the nodes have recently reported about themselves and each other. ``assessment(on:lastSeenAt:wasServing:in:)``
/// draws the conclusions. Times are on the monitor's clock.
///
/// A report "finds" a node if it shows the node as reachable, and "misses" it if it shows the node as unreachable.
struct NodeEvidence: Sendable {
    /// A run of consecutive heartbeats to one node that all had the same result.
    struct HeartbeatRun: Sendable {
        var answer: Heartbeat
        var since: Milliseconds
        /// When the last successful heartbeat was sent, which may have been before this run.
        var answeredAt: Milliseconds?
        /// When the latest heartbeat was sent.
        var askedAt: Milliseconds
        var replyTime: Milliseconds
        /// Whether the node has failed two heartbeats while another node answered in between. This rules out the
        /// console's own network as the cause.
        var isFailureConfirmed = false

        var fails: Bool { answer == .refused || answer == .silent }
    }

    /// One node's view of which nodes it can reach. It comes from a list of nodes, or from the status of the members of
    /// some quorum queues. The reporting node is the observer. A report "finds" the nodes that the observer reached,
    /// and "misses" the others.
    struct Report: Sendable {
        /// Whether the observer reaches a majority of the cluster's nodes. A majority of one queue's members is not
        /// enough.
        enum Standing {
            /// The observer is with the majority. Only such a report proves that the nodes it misses are unavailable.
            case majority
            /// The observer may itself be cut off.
            case minority
            /// The report has too few of the nodes to tell.
            case undecided
        }

        /// The node that gave the report; empty if that is not known.
        let observer: String
        /// True for a list of nodes, and false for the status of queue members.
        let isList: Bool
        let requestedAt, receivedAt: Milliseconds
        let reaches: [String: NodeSignal.Reach]
        let standing: Standing

        var isOfMajority: Bool { standing == .majority }
        /// Whether the observer is unknown, as it is when requests go through a load balancer.
        var isViaBalancer: Bool { observer.isEmpty }

        /// Whether the answer took so long that the observer must have waited for a silent node. RabbitMQ waits 5 s or
        /// more for such a node, except in the status of a quorum queue on 4.3.
        var wasStalled: Bool { receivedAt - requestedAt > NodeEvidence.minStallTime }

        /// Whether the report shows a node as unreachable from the observer.
        func misses(_ name: String) -> Bool { reaches[name]?.isMiss == true }
        /// Whether the report proves that the observer reached a node. A slow list may prove nothing, because RabbitMQ
        /// 3.13.7 waits 5 s for a silent node and then lists it as running. Later releases wait 10 s, and list it as
        /// not running.
        func finds(_ name: String) -> Bool {
            guard reaches[name]?.isMiss == false else { return false }
            guard isList, wasStalled else { return true }
            // Trust a stalled list only if it waited as long as the later releases do, and does report a node as down.
            let hasWaitedLongEnough = receivedAt - requestedAt >= NodeEvidence.minWaitToNameSilentNode
            return hasWaitedLongEnough && hasMiss
        }

        var hasMiss: Bool { reaches.values.contains(where: \.isMiss) }
    }

    /// The two ends of a link. The names are sorted, so that both directions give the same value.
    struct Pair: Hashable, Sendable, Comparable {
        let one, other: String

        init(_ one: String, _ other: String) {
            self.one = min(one, other)
            self.other = max(one, other)
        }
        static func < (left: Pair, right: Pair) -> Bool { (left.one, left.other) < (right.one, right.other) }
    }

    /// The response time above which the answering node is assumed to have waited for a silent peer.
    static let minStallTime: Milliseconds = 3_500
    /// The minimum response time of a stalled node list that can be trusted. RabbitMQ releases that wait this long mark
    /// the silent node as not running, whereas those that give up sooner list it as running.
    private static let minWaitToNameSilentNode: Milliseconds = 9_000
    /// How long a report is kept. RabbitMQ 4.2.5 takes 24 s for one in which two members are silent.
    private static let reportLifetime: Milliseconds = 30_000
    /// The maximum age of the traffic figures between two nodes. The rate comes from two samples that are 5 s apart,
    /// and the newer sample is up to 5 s old.
    static let trafficAge: Milliseconds = 10_000
    /// A node that has answered a heartbeat within this time is alive. It gets one every second.
    private static let maxHeartbeatAge: Milliseconds = 1_500
    /// How long the result of a heartbeat is kept.
    private static let heartbeatLifetime: Milliseconds = 10_000
    /// A node that takes this long to answer a heartbeat may have been frozen in the meantime.
    private static let slowReplyTime: Milliseconds = 2_000
    /// Heartbeats must fail for this long to confirm that a node is unreachable.
    private static let minFailureTime: Milliseconds = 1_000
    /// If no node has answered for this long, the console's own network may have been down.
    private static let maxBreak: Milliseconds = 4_000
    /// A node that has listed only itself for this long, with no sign of the others, is taken to be the whole cluster.
    private static let maxStrayTime: Milliseconds = 600_000
    /// A stray node is forgotten after this many lists have come through a load balancer from other nodes. If it were
    /// still there, it would have answered at least one of those requests.
    private static let listsUntilStrayIsGone = 20
    /// How many reports of each kind are kept per observer. A load balancer counts as one observer, so it needs more.
    private static let keptReports = (ofNode: 8, viaBalancer: 24)
    /// A report that came through a load balancer counts as a change only if it differs from each of this many previous
    /// reports.
    private static let comparedReportsViaBalancer = 6

    /// The names in the last list of nodes. Until there is such a list, the nodes that host members of quorum queues.
    private(set) var names: Set<String> = []
    /// When the last list of nodes was asked for.
    private(set) var listedAt: Milliseconds?
    /// The nodes that are listed as drained, and when each was first listed that way.
    private(set) var drained: [String: Milliseconds] = [:]
    /// For each node, the peers that it has not rejoined since a partition.
    private(set) var partitions: [String: [String]] = [:]
    private(set) var heartbeatRuns: [String: HeartbeatRun] = [:]
    /// The recent reports, in the order in which they were requested.
    private(set) var reports: [Report] = []
    /// When each node was last reached by an observer that was with the majority.
    private(set) var foundAt: [String: Milliseconds] = [:]
    /// When each node last proved that it still has its data, by running its member of a queue or by listing the other
    /// nodes. The time is `-infinity` if a report could have given that proof, but none has yet.
    private(set) var dataProvenAt: [String: Milliseconds] = [:]
    /// For each node whose queue members are reported as stopped, the times of the first and the last such report.
    private(set) var stopped: [String: ClosedRange<Milliseconds>] = [:]
    /// The nodes that list only themselves, and when they first and last did.
    private(set) var listedAloneTimes: [String: ClosedRange<Milliseconds>] = [:]
    /// For each pair of nodes, when the link between them was last known to work. `idle` spans the later lists that
    /// showed no traffic on that link.
    private(set) var links: [Pair: (workedAt: Milliseconds?, idle: ClosedRange<Milliseconds>?)] = [:]
    /// When a request for a queue's members last failed because one member's node was gone.
    private(set) var memberGoneAt = -Milliseconds.infinity
    /// When an answer last differed from the earlier ones.
    private(set) var changedAt: Milliseconds?
    /// When the most recent answered request was sent.
    private var lastContactAt = -Milliseconds.infinity
    /// The start of the current run of answers, in which no pause was longer than ``maxBreak``.
    private(set) var inContactSince = -Milliseconds.infinity

    /// Adds one answer, or one failed heartbeat, to the evidence. `known` is the cluster as it was last judged.
    mutating func record(_ signal: NodeSignal, known: Cluster) {
        switch signal.answer {
        case .heartbeat(let answer): recordHeartbeat(answer, signal)
        case .members(let members):
            // Before RabbitMQ 4.3, the request fails if a member's node is gone.
            let hasRequestFailed = members.isEmpty
            if hasRequestFailed { memberGoneAt = signal.from }
            // Ignore a report in which no member is up, because the queue may just be in the process of being deleted.
            guard members.values.contains(.up) else { break }
            // Until a list of nodes has arrived, only the members reveal which nodes exist.
            if listedAt == nil { names.formUnion(members.keys) }
            addReport(members, signal, isList: false)
        case .list(let listed, let drained, let statistics):
            if isStray(listed, known: known), let name = listed.keys.first {
                recordStrayList(from: name, signal)
            } else {
                recordList(listed, drained: drained, statistics, signal)
            }
        }
        if signal.isAnswered { recordContact(at: signal.from) }
    }

    /// Records that the console could reach the broker at `time`. After a long break, this starts a new run of answers.
    private mutating func recordContact(at time: Milliseconds) {
        if time - lastContactAt > Self.maxBreak { inContactSince = time }
        lastContactAt = max(lastContactAt, time)
    }

    /// Starts or extends the time in which a node has listed only itself.
    private mutating func recordStrayList(from name: String, _ signal: NodeSignal) {
        if listedAloneTimes[name] == nil { changedAt = signal.to }
        let first = min(listedAloneTimes[name]?.lowerBound ?? .infinity, signal.from)
        let last = max(listedAloneTimes[name]?.upperBound ?? 0, signal.from)
        listedAloneTimes[name] = first...last
    }

    /// Whether a list comes from a stray node: one that has left its cluster and now lists only itself. The alternative
    /// is that the other nodes were removed from the cluster, which is possible only while they are down.
    func isStray(_ listed: [String: NodeSignal.Reach], known: Cluster) -> Bool {
        guard listed.count == 1, let name = listed.keys.first, names.count > 1, names.contains(name) else {
            return false
        }
        // A node that has listed only itself for very long, with no sign of the others, is now the whole cluster.
        if let aloneTimes = listedAloneTimes[name] {
            let lastSignOfCluster = foundAt.values.max() ?? 0
            let aloneFor = aloneTimes.upperBound - max(aloneTimes.lowerBound, lastSignOfCluster)
            if aloneFor > Self.maxStrayTime { return false }
        }
        // The node is a stray if another node still serves, or if its own service was interrupted. Otherwise it is the
        // last node of the cluster.
        return known.nodes.contains { node in
            if node.name != name { return node.isServing }
            let hasKeptRunning = node.state == .running || node.state == .minority
            return !hasKeptRunning
        }
    }

    /// Drops the answers attributed to a node, because they may really have come from another node.
    mutating func forget(_ name: String) {
        heartbeatRuns[name] = nil
        reports.removeAll { $0.observer == name }
        links = links.filter { $0.key.one != name && $0.key.other != name }
    }

    /// Drops the evidence about the current state, after a period in which nothing was heard.
    mutating func forgetCurrentState() {
        heartbeatRuns = [:]
        reports = []
        drained = [:]
        partitions = [:]
        stopped = [:]
    }

    mutating func expire(at now: Milliseconds) {
        reports.removeAll { now - $0.receivedAt > Self.reportLifetime }
        heartbeatRuns = heartbeatRuns.filter { now - $0.value.askedAt < Self.heartbeatLifetime }
    }

    /// Extends the node's run of heartbeats if the result is the same as before, and otherwise starts a new run.
    private mutating func recordHeartbeat(_ answer: Heartbeat, _ signal: NodeSignal) {
        guard !signal.node.isEmpty else { return }
        let old = heartbeatRuns[signal.node]
        let isSuccess = answer == .answers
        // A run of successes starts with the reply, because a node that resumes after a freeze also answers a heartbeat
        // that was sent while it was frozen.
        let runStart = isSuccess ? signal.to : signal.from
        let lastSuccessSentAt = isSuccess ? signal.from : old?.answeredAt
        var run = HeartbeatRun(
            answer: answer, since: runStart, answeredAt: lastSuccessSentAt, askedAt: signal.from,
            replyTime: signal.to - signal.from)
        if let old, old.answer == answer {
            // Failures count only from a time at which the console's network is known to have worked.
            let hadContactDuringRun = lastContactAt > old.since && inContactSince <= signal.from
            // A slow success starts a new run, because the node may have been frozen in the meantime.
            let continues = run.fails ? hadContactDuringRun : run.replyTime < Self.slowReplyTime
            if continues { run.since = old.since }
            run.isFailureConfirmed = run.fails && signal.from - run.since >= Self.minFailureTime
        } else {
            // The result is new. A successful first heartbeat is no change, unless the last report missed the node.
            let isFirstAndSuccessful = old == nil && isSuccess
            if !isFirstAndSuccessful || reports.last?.misses(signal.node) == true { changedAt = signal.to }
        }
        heartbeatRuns[signal.node] = run
    }

    /// Adds a list of nodes as a report. Unless a newer list has already arrived, it also replaces what is known about
    /// the cluster's membership, its drained nodes, its partitions and the traffic on its links.
    private mutating func recordList(
        _ listed: [String: NodeSignal.Reach], drained drainedNames: [String], _ statistics: NodeSignal.Statistics?,
        _ signal: NodeSignal
    ) {
        // The previous list had only one node, and this list has that node and others. So the previous list, for
        // example the first through a load balancer, may have come from a stray node.
        let hasGrownFromOneNode = names.count == 1 && listed.count > 1 && statistics?.listsOnlyLeader != true
        // If that node itself now lists the others, it is no stray.
        let mayBeFromAnotherNode = signal.node.isEmpty || !names.contains(signal.node)
        if hasGrownFromOneNode, mayBeFromAnotherNode, let listedAt, let name = names.first, listed[name] != nil {
            listedAloneTimes[name] = listedAt...listedAt
        }
        let report = addReport(listed, signal, isList: true)
        guard signal.from >= (listedAt ?? -.infinity) else { return }
        names = Set(listed.keys)
        listedAt = signal.from
        if report.isOfMajority {
            // A node that was already drained keeps the time at which that was first reported.
            let drainTimes = drainedNames.map { name in (name, drained[name] ?? signal.to) }
            drained = Dictionary(drainTimes, uniquingKeysWith: { _, last in last })
        }
        // Forget a stray node once it is no longer listed, or once the load balancer has stopped leading to it.
        listedAloneTimes = listedAloneTimes.filter { name, times in
            let laterListCount = reports.count { $0.isList && $0.isViaBalancer && $0.requestedAt > times.upperBound }
            return names.contains(name) && laterListCount < Self.listsUntilStrayIsGone
        }
        guard let statistics else { return }
        partitions = statistics.partitions
        recordTraffic(statistics.traffic, signal)
    }

    /// Marks each link as working if traffic flows in both directions, and as idle if it flows in neither.
    private mutating func recordTraffic(_ traffic: [String: [String: Bool]], _ signal: NodeSignal) {
        for (name, peers) in traffic {
            // Both ends report a link, so visit it only from the end whose name sorts first.
            for (peer, flows) in peers where name < peer {
                let pair = Pair(name, peer)
                guard let flowsBack = traffic[peer]?[name] else { continue }
                // Raft's heartbeats keep every link busy. If a node shows no traffic on any link, its figures are just
                // stale.
                let areFiguresFresh = peers.values.contains(true) && traffic[peer]?.values.contains(true) == true
                if flows, flowsBack {
                    let earliestSampleTime = signal.from - Self.trafficAge
                    let workedAt = max(links[pair]?.workedAt ?? -.infinity, earliestSampleTime)
                    links[pair] = (workedAt: workedAt, idle: nil)
                } else if !flows, !flowsBack, areFiguresFresh {
                    let idleSince = links[pair]?.idle?.lowerBound ?? signal.from
                    links[pair] = (workedAt: links[pair]?.workedAt, idle: idleSince...signal.from)
                }
            }
        }
    }

    /// Whether the observer that reports these nodes as reachable or unreachable is with the majority of the cluster.
    /// `time` is when the report was requested.
    private func standing(of reaches: [String: NodeSignal.Reach], isList: Bool, at time: Milliseconds)
        -> Report.Standing
    {
        let clusterSize = isList ? reaches.count : names.union(reaches.keys).count
        let missedNodes = reaches.filter(\.value.isMiss).keys
        let reachedNodes = reaches.filter { !$0.value.isMiss }.keys
        if Quorum(of: clusterSize).isMet(by: reachedNodes.count) { return .majority }
        if Quorum(of: clusterSize).isMet(by: missedNodes.count) { return .minority }
        let coversAllNodes = reaches.count == clusterSize
        guard coversAllNodes else { return .undecided }
        // Exactly half of the nodes are unreachable. Trust the observer only while those nodes give no sign of life.
        func answersConsole(_ name: String) -> Bool {
            guard let run = heartbeatRuns[name], !run.fails else { return false }
            return time - run.askedAt < Self.maxHeartbeatAge
        }
        // A report that misses one of the reached nodes may come from the other side of a partition.
        let opposingReports = reports.filter { report in reachedNodes.contains { report.misses($0) } }
        let isOtherHalfAlive = missedNodes.contains { name in
            answersConsole(name) || opposingReports.contains { $0.finds(name) }
        }
        return isOtherHalfAlive ? .minority : .majority
    }

    /// Turns an answer into a report, stores it, and records what it proves about each node that it mentions.
    @discardableResult
    private mutating func addReport(_ reaches: [String: NodeSignal.Reach], _ signal: NodeSignal, isList: Bool) -> Report
    {
        let reachedNodes = reaches.filter { !$0.value.isMiss }.keys
        // A node always reaches itself. So if an unknown observer reaches only one node, it must be that node. This
        // holds only if the answer covers all nodes, because otherwise the observer may not be in it.
        let isObserverUnknown = signal.node.isEmpty
        let coversAllNodes = reaches.count >= names.count
        let revealsObserver = isObserverUnknown && reachedNodes.count == 1 && coversAllNodes
        let observer = revealsObserver ? reachedNodes.first : nil
        let report = Report(
            observer: observer ?? signal.node, isList: isList, requestedAt: signal.from, receivedAt: signal.to,
            reaches: reaches, standing: standing(of: reaches, isList: isList, at: signal.from))
        store(report)
        for (name, reach) in reaches {
            // A node proves that it still has its data by running a queue member, or by being the observer of a list.
            let couldProveData = !isList || name == report.observer
            // `-infinity` means that the node has had a chance to give that proof, but has not given it yet.
            if couldProveData, dataProvenAt[name] == nil { dataProvenAt[name] = -.infinity }
            if !isList { recordMemberState(reach, on: name, at: report.requestedAt) }
            if report.finds(name) { recordFinding(of: name, as: reach, in: report) }
        }
        return report
    }

    /// Inserts a report in the order of the requests, and drops its observer's oldest report if there are too many.
    /// Updates ``changedAt`` if the report differs from the earlier ones.
    private mutating func store(_ report: Report) {
        let sameSourceIndices = reports.indices.filter {
            reports[$0].observer == report.observer && reports[$0].isList == report.isList
        }
        if isChange(report, after: sameSourceIndices.map { reports[$0] }) { changedAt = report.receivedAt }
        let maxKept = report.isViaBalancer ? Self.keptReports.viaBalancer : Self.keptReports.ofNode
        if sameSourceIndices.count >= maxKept { reports.remove(at: sameSourceIndices[0]) }
        let predecessorIndex = reports.lastIndex { $0.requestedAt <= report.requestedAt }
        reports.insert(report, at: predecessorIndex.map { $0 + 1 } ?? 0)
    }

    /// Whether a report differs from the earlier ones of the same observer and kind.
    private func isChange(_ report: Report, after earlierReports: [Report]) -> Bool {
        // Compare with several earlier reports if they came through a load balancer, because nodes with different views
        // may answer in turn.
        let comparedReports = earlierReports.suffix(report.isViaBalancer ? Self.comparedReportsViaBalancer : 1)
        // An observer's first report counts as a change only if it shows a node that is not up.
        if comparedReports.isEmpty { return report.reaches.values.contains { $0 != .up } }
        // Compare only the nodes that both reports have, because queues may have different members.
        func agrees(_ other: Report) -> Bool {
            other.wasStalled == report.wasStalled
                && report.reaches.allSatisfy { name, reach in (other.reaches[name] ?? reach) == reach }
        }
        return !comparedReports.contains(where: agrees)
    }

    /// Starts, extends or ends the time in which a node's queue members are stopped. Ignores an outdated report.
    private mutating func recordMemberState(_ reach: NodeSignal.Reach, on name: String, at time: Milliseconds) {
        guard time >= (stopped[name]?.upperBound ?? 0) else { return }
        if reach != .stopped {
            stopped[name] = nil
        } else if time > (dataProvenAt[name] ?? 0) {
            // The report is newer than the last proof that the node was working.
            stopped[name] = (stopped[name]?.lowerBound ?? time)...time
        }
    }

    /// Records what a report proves about a node that it has found: that the node is with the majority, that it has its
    /// data, and that its link to the observer works.
    private mutating func recordFinding(of name: String, as reach: NodeSignal.Reach, in report: Report) {
        // A report that reaches exactly half of the nodes may be trusted about the other half, but it does not
        // prove that the reached nodes have a majority.
        let reachedCount = report.reaches.values.count { !$0.isMiss }
        let isHalf = reachedCount * 2 == report.reaches.count
        if report.isOfMajority, !isHalf, reach == .up { foundAt[name] = max(foundAt[name] ?? 0, report.requestedAt) }
        let provesData = report.isList ? name == report.observer : reach == .up
        if provesData {
            dataProvenAt[name] = max(dataProvenAt[name] ?? 0, report.requestedAt)
            // A node is no longer a stray if it has proved that it has its data since it last listed only itself.
            if let lastAloneAt = listedAloneTimes[name]?.upperBound, report.requestedAt > lastAloneAt {
                listedAloneTimes[name] = nil
            }
        }
        guard !report.isViaBalancer, name != report.observer else { return }
        let pair = Pair(name, report.observer)
        links[pair] = (workedAt: max(links[pair]?.workedAt ?? 0, report.requestedAt), idle: nil)
    }
}

extension NodeSignal {
    /// Whether this signal proves that the console can reach the broker.
    var isAnswered: Bool {
        switch answer {
        case .heartbeat(.refused), .heartbeat(.silent): false
        // A load balancer gives this answer when it has no node left.
        case .heartbeat(.outOfService): !node.isEmpty
        case .heartbeat(.answers), .members, .list: true
        }
    }
}
