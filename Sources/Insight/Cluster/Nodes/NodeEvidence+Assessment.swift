import WarrenBasics
import WarrenManagementModel

/// The rules that turn responses into node states. A node is never blamed for one late response, for a failure of the
/// console's own network, or only on the report of a node that has no majority.
///
/// A report "finds" a node if it shows the node as reachable, and "misses" it if it shows the node as unreachable. In
/// these functions, `old` is the node as it was last judged, and `misses` are the reports in which a majority has
/// missed it, oldest first.
extension NodeEvidence {
    /// A state that the evidence shows.
    struct Assessment {
        var state: NodeState
        /// The times of the first and of the latest evidence for the state.
        var since, seenAt: Milliseconds
        /// When the node was last seen to be healthy.
        var notBefore: Milliseconds?
        /// See ``ClusterNode/evidence`` and ``ClusterNode/seenFrom``.
        var evidence = ""
        var seenFrom: String?
    }

    /// The minimum time between two answers for their order to be trusted. If they are closer together, either one may
    /// show the earlier state.
    private static let orderMargin: Milliseconds = 500
    /// How long a node that answers again may take to reach the others.
    static let reconnectTime: Milliseconds = 4_000
    /// How long a node that has returned may take to join the others and to start its members.
    private static let joinTime: Milliseconds = 10_000
    /// If one peer cannot reach a node that another peer has just reached, wait this long for the second peer's next
    /// report before blaming the node. That report takes longer if a link is cut.
    private static let peerWait: (usual: Milliseconds, acrossCutLink: Milliseconds) = (2_000, 12_000)
    /// How many reports must miss a node before it is blamed. More are required behind a load balancer, because the
    /// next report may come from a peer that reaches the node.
    private static let minMisses = (ifGone: 1, ifSilent: 2, viaBalancer: 3, viaBalancerAcrossCutLink: 12)
    /// A link counts as working for this long after it was last seen to work.
    private static let linkLifetime: Milliseconds = 20_000
    /// How long a node may refuse connections, without a report from a peer, before its state is unknown.
    private static let refusalWait: (usual: Milliseconds, whileStalled: Milliseconds) = (5_000, 15_000)
    /// A node counts as stopped on purpose if its queue members stopped just before it disappeared: within
    /// `afterRunning` of when they were last seen running, and at most `beforeMiss` before the node was first missed.
    private static let cleanStop: (afterRunning: Milliseconds, beforeMiss: Milliseconds) = (6_000, 3_000)
    /// How long to wait for a report of the members, which shows whether a missing node was stopped on purpose.
    private static let memberReportWait: Milliseconds = 2_000
    /// A node that was down counts as cut off only if it reports a minority at least this long afterwards, because
    /// until then it may just be starting.
    private static let minCutOffDelay: Milliseconds = 2_000
    /// How long a node's queue members must have been stopped for the node to count as degraded.
    private static let degradedAfter: (ifRunning: Milliseconds, otherwise: Milliseconds) = (4_000, 1_500)
    /// A node that returns counts as running after it has been found for this long, even without proof that it has its
    /// data.
    private static let dataProofWait: Milliseconds = 6_000
    /// A link is cut if lists have shown it without traffic for this long.
    private static let minIdleTime: Milliseconds = 4_000
    /// A list of nodes that shows a link without traffic remains evidence of a cut for this long.
    private static let maxIdleAge: Milliseconds = 8_000
    /// A link without traffic counts as cut only if neither of its nodes has changed its state within this time.
    private static let trafficSettleTime: Milliseconds = 15_000
    /// A link is assumed to have been cut this long before a list first showed it without traffic.
    private static let idleLead: Milliseconds = 5_000
    /// A report remains evidence of a cut link, or of stalled lists, for this long.
    private static let maxTroubleAge: Milliseconds = 15_000
    /// However long a report took, it remains evidence of a cut link for this long after it has arrived. That is how
    /// long the next list waits for a silent node.
    private static let slowReportLifetime: Milliseconds = 10_000
    /// While a link is cut, a load balancer may lead to nodes that the cut does not delay. So this many node lists must
    /// arrive promptly through it to show that a stall is over.
    private static let minPromptListsViaBalancer = 8
    /// This many of the latest reports are searched for one that came through a load balancer.
    private static let recentReportCount = 12
    private static let outOfService = "reports that it is not in service"
    /// Stands for an observer whose name is not known, such as one behind a load balancer.
    private static let unknownObserver = ""

    /// The state that the evidence shows for a node; nil while the evidence is inconclusive. The first rule that
    /// applies decides.
    ///
    /// - Parameters:
    ///   - old: The node as it was last judged.
    ///   - lastSeenAt: The time of the latest evidence for its last known state.
    ///   - wasServing: Whether that state was running or draining.
    ///   - cluster: All nodes as they were last judged.
    func assessment(on old: ClusterNode, lastSeenAt: Milliseconds, wasServing: Bool, in cluster: Cluster) -> Assessment?
    {
        let misses = sureMisses(of: old, in: cluster)
        if let assessment = strayAssessment(old, misses) { return assessment }
        if let assessment = unresponsiveAssessment(old, misses) { return assessment }
        if let assessment = splitBrainAssessment(old) { return assessment }
        if let assessment = missedAssessment(old, misses, lastSeenAt: lastSeenAt) { return assessment }
        if let assessment = minorityAssessment(old, in: cluster) { return assessment }
        return misses.isEmpty ? servingAssessment(old, lastSeenAt: lastSeenAt, wasServing: wasServing) : nil
    }

    // MARK: Reading the reports

    /// The reports that came after the last one in which a majority reached the node. `isList` selects node lists or
    /// reports of queue members.
    private func reports(sinceFinding name: String, isList: Bool) -> [Report] {
        let newestFirst = reports.reversed().lazy.filter { $0.isList == isList }
        return newestFirst.prefix { !($0.isOfMajority && $0.finds(name)) }.reversed()
    }

    /// The reports in which a majority has missed a node since it was last found, oldest first; empty if there are too
    /// few to be sure. Node lists and reports of queue members are counted separately, because a node may be listed as
    /// not running while its members run, and vice versa.
    private func sureMisses(of node: ClusterNode, in cluster: Cluster) -> [Report] {
        let name = node.name
        guard reports.contains(where: { $0.misses(name) }) else { return [] }
        let isInCutLink = isEndOfCutLink(name, in: cluster)
        let memberMisses = sureMisses(of: node, inLists: false, isInCutLink: isInCutLink)
        let listMisses = sureMisses(of: node, inLists: true, isInCutLink: isInCutLink)
        return (memberMisses + listMisses).sorted { $0.requestedAt < $1.requestedAt }
    }

    /// Whether a node is known, or seems, to be at one end of a cut link.
    private func isEndOfCutLink(_ name: String, in cluster: Cluster) -> Bool {
        if cluster.cutLinks.contains(where: { $0.between.contains(name) }) { return true }
        // Behind a load balancer, the two ends of a cut link take turns to miss each other.
        return reports.contains { report in
            guard report.isViaBalancer, report.isOfMajority, report.finds(name) else { return false }
            return cluster.nodes.contains { peer in
                let wasServingAtReport = peer.isServing && (peer.since ?? 0) < report.requestedAt
                return wasServingAtReport && report.misses(peer.name)
            }
        }
    }

    /// The reports that show a node as unreachable from a majority; empty if there are too few to be sure. `isList`
    /// selects node lists or reports of queue members.
    private func sureMisses(of node: ClusterNode, inLists isList: Bool, isInCutLink: Bool) -> [Report] {
        let name = node.name
        let misses = reports(sinceFinding: name, isList: isList).filter { $0.isOfMajority && $0.misses(name) }
        guard let firstMiss = misses.first, let lastMiss = misses.last else { return [] }
        // A node that is already known to be away needs no further proof.
        if node.isAway { return misses }
        // Ignore misses in member reports if a node list has found the node since, because a single queue member may
        // just be slow.
        if !isList {
            let isInLaterList = reports.contains {
                $0.isList && $0.finds(name) && $0.requestedAt >= firstMiss.requestedAt
            }
            if isInLaterList { return [] }
        }
        // If another peer has just found the node, wait for that peer's next report before blaming the node.
        let wait = isInCutLink ? Self.peerWait.acrossCutLink : Self.peerWait.usual
        let awaitsPeer = hasPeerJustFound(name, despite: misses, within: wait)
        let failsHeartbeats = heartbeatRuns[name]?.fails == true
        if awaitsPeer, !failsHeartbeats { return [] }

        let hasKnownObserver = misses.contains { !$0.isViaBalancer }
        let requiredMisses =
            if hasKnownObserver {
                lastMiss.reaches[name] == .gone ? Self.minMisses.ifGone : Self.minMisses.ifSilent
            } else {
                isInCutLink ? Self.minMisses.viaBalancerAcrossCutLink : Self.minMisses.viaBalancer
            }
        if misses.count >= requiredMisses { return misses }
        // Fewer misses are enough if one report waited for a silent node, unless a cut link explains the wait.
        let hasTimedOut = misses.contains(where: \.wasStalled) && !isInCutLink
        return hasTimedOut ? misses : []
    }

    /// Whether a peer that still answers the console reached the node less than `wait` before the last of these misses,
    /// and has not missed it since.
    private func hasPeerJustFound(_ name: String, despite misses: [Report], within wait: Milliseconds) -> Bool {
        guard let lastMiss = misses.last else { return false }
        return reports.contains { report in
            let isFromPeer = !report.isViaBalancer && report.observer != name
            guard report.isList == lastMiss.isList, report.isOfMajority, isFromPeer, report.finds(name) else {
                return false
            }
            let isRecent = lastMiss.requestedAt - report.requestedAt < wait
            let hasPeerFailed = heartbeatRuns[report.observer]?.fails == true
            guard isRecent, !hasPeerFailed else { return false }
            let peerMayHaveMissedIt = misses.contains { $0.observer == report.observer || $0.isViaBalancer }
            return !peerMayHaveMissedIt
        }
    }

    /// The reports that show a node on a side without a majority, since the last one that showed it with a majority,
    /// oldest first. Node lists and reports of queue members are searched separately.
    private func minorityReports(of name: String) -> [Report] {
        guard reports.contains(where: { $0.standing == .minority }) else { return [] }
        // Unlike `finds`, this also accepts a slow list that shows the node as reachable.
        let decidedReports = reports.filter { $0.standing != .undecided && $0.reaches[name]?.isMiss == false }
        var latestInMinority: [Report] = []
        for isList in [false, true] {
            let newestFirst: [Report] = decidedReports.reversed().filter { $0.isList == isList }
            latestInMinority += newestFirst.prefix { $0.standing == .minority }
        }
        return latestInMinority.sorted { $0.requestedAt < $1.requestedAt }
    }

    /// Whether a node answered the console's heartbeats both before and after one of these reports was requested, which
    /// proves that it was running at the time of that report.
    private func hasAnswered(_ name: String, during reports: [Report]) -> Bool {
        guard let run = heartbeatRuns[name], run.answer == .answers else { return false }
        return reports.contains {
            run.since + Self.orderMargin < $0.requestedAt && run.askedAt > $0.requestedAt + Self.orderMargin
        }
    }

    /// The latest report of queue members that mentions a node.
    private func lastMemberReport(_ name: String) -> Report? { reports.last { !$0.isList && $0.reaches[name] != nil } }

    /// The one node that made all of these reports; nil if several did, and empty if the observer is unknown.
    private func soleObserver(of reports: [Report]) -> String? {
        let knownObservers = Set(reports.map(\.observer)).subtracting([""])
        return knownObservers.count > 1 ? nil : knownObservers.first ?? ""
    }

    // MARK: States, in order of precedence

    /// The assessment for a node that has left its cluster and lists only itself. Nil if its peers have reported it as
    /// unreachable since then, or if it has stopped answering heartbeats.
    private func strayAssessment(_ old: ClusterNode, _ misses: [Report]) -> Assessment? {
        let hasPeers = names.count > 1
        guard hasPeers, let times = listedAloneTimes[old.name] else { return nil }
        let wasMissedSince = (misses.last?.requestedAt ?? 0) > times.upperBound
        let failsHeartbeats = heartbeatRuns[old.name]?.isFailureConfirmed == true
        guard !wasMissedSince, !failsHeartbeats else { return nil }
        return Assessment(
            state: .stray, since: times.lowerBound, seenAt: times.upperBound, notBefore: dataProvenAt[old.name],
            evidence: "lists only itself, as after a start with an empty data directory")
    }

    /// The assessment for a node that fails the console's heartbeats, and that no peer has reached since. Nil if the
    /// heartbeats succeed, or if the failure is not certain yet.
    private func unresponsiveAssessment(_ old: ClusterNode, _ misses: [Report]) -> Assessment? {
        guard let run = heartbeatRuns[old.name], run.fails else { return nil }
        // A heartbeat that was sent while no node answered may have been lost in the console's own network.
        if run.answer == .silent, run.askedAt < inContactSince { return nil }
        // A heartbeat that got no answer does not show exactly when the node failed, so allow a margin.
        let failingSince = run.since + (run.answer == .silent ? Self.orderMargin : 0)
        // Look for a peer that confirms the failure. A peer without a majority counts only once several heartbeats have
        // failed.
        let lossByAnyPeer = firstPeerLoss(of: old.name, during: run)
        let missByMajority = misses.first { $0.receivedAt >= run.since }
        let miss = missByMajority ?? (run.isFailureConfirmed ? lossByAnyPeer : nil)
        let isMissed = miss != nil
        // Without such a peer, the heartbeats must have failed repeatedly, and no peer may have reached the node since
        // they began to fail.
        if !isMissed {
            guard run.isFailureConfirmed else { return nil }
            if reports.contains(where: { $0.requestedAt >= failingSince && $0.finds(old.name) }) { return nil }
        }
        // Date the failure from the first failed heartbeat if the heartbeats alone prove it, or else from the miss.
        let isProvenByHeartbeats = run.isFailureConfirmed && (foundAt[old.name] ?? 0) < failingSince
        let decisiveMiss = isProvenByHeartbeats ? nil : miss
        let since = max(run.since, decisiveMiss?.requestedAt ?? 0)
        let lastHealthyAt = [run.answeredAt, foundAt[old.name]].compactMap { $0 }.max()
        let silentAssessment = Assessment(
            state: .silent, since: since, seenAt: run.askedAt, notBefore: lastHealthyAt,
            evidence: isMissed ? "is unreachable from this console and from its peers" : "does not answer this console")
        guard run.answer == .refused || isKnownNotToRun(old) else { return silentAssessment }
        return notRunningAssessment(old, misses, refining: silentAssessment, run: run, isMissed: isMissed)
    }

    /// Whether a node was judged to be down or stopped on more than the report of a single observer.
    private func isKnownNotToRun(_ node: ClusterNode) -> Bool {
        [.down, .stopped].contains(node.state) && node.seenFrom == nil
    }

    /// The assessment for an unresponsive node that refuses connections, or that is already known not to run: `down`,
    /// `stopped`, or `unknown` if nothing confirms the refusals. Nil while waiting for a peer's report.
    ///
    /// - Parameters:
    ///   - silentAssessment: Supplies the times of the failure.
    ///   - isMissed: Whether a peer has also reported the node as unreachable.
    private func notRunningAssessment(
        _ old: ClusterNode, _ misses: [Report], refining silentAssessment: Assessment, run: HeartbeatRun, isMissed: Bool
    ) -> Assessment? {
        var assessment = silentAssessment
        // A refused connection alone does not prove that the node is down, because a drained node refuses them too. It
        // does if the node is not listed as drained, and a request has since failed because a member's node was gone.
        let isGoneUndrained = memberGoneAt > run.since && drained[old.name] == nil
        guard isMissed || isKnownNotToRun(old) || isGoneUndrained else {
            assessment.state = .unknown
            assessment.since = run.askedAt
            assessment.evidence = "refuses connections; no peer has reported whether it is down or in maintenance"
            // While reports are stalled, a peer's report takes longer to arrive.
            let wait = reports.contains(where: \.wasStalled) ? Self.refusalWait.whileStalled : Self.refusalWait.usual
            return run.askedAt - run.since > wait ? assessment : nil
        }
        guard let state = stoppedOrDown(old, misses) else { return nil }
        assessment.state = state
        assessment.evidence =
            isMissed ? "refuses connections, and is unreachable from its peers" : "refuses connections"
        return assessment
    }

    /// The first report that shows a node as gone while its heartbeats fail. Even a peer without a majority can confirm
    /// the failure, provided that it could reach the node until the failure began.
    private func firstPeerLoss(of name: String, during run: HeartbeatRun) -> Report? {
        let newestFirst = reports.reversed().filter { $0.reaches[name] != nil && $0.receivedAt >= run.since }
        let reportsSinceLastFound: [Report] = newestFirst.prefix { !$0.finds(name) }.reversed()
        return reportsSinceLastFound.first { report in
            guard report.reaches[name] == .gone else { return false }
            let linkWorkedAt = links[Pair(report.observer, name)]?.workedAt ?? 0
            return linkWorkedAt > run.since - Self.linkLifetime
        }
    }

    /// Decides whether a node that no longer runs was `stopped` on purpose or is `down`. Nil while waiting for a report
    /// of its queue members, which would show the difference.
    private func stoppedOrDown(_ old: ClusterNode, _ misses: [Report]) -> NodeState? {
        if old.state == .stopped || old.state == .draining || drained[old.name] != nil { return .stopped }
        guard old.state == .running, let memberReport = lastMemberReport(old.name), let firstMiss = misses.first,
            let lastMiss = misses.last
        else { return .down }
        // If its members stopped just before the node disappeared, RabbitMQ has stopped before its Erlang VM, as in
        // `rabbitmqctl stop_app` or a shutdown.
        if let stoppedTimes = stopped[old.name] {
            let lastRanAt = dataProvenAt[old.name] ?? 0
            let ranUntilStop = stoppedTimes.lowerBound - lastRanAt < Self.cleanStop.afterRunning
            let disappearedAfterStop = firstMiss.requestedAt - stoppedTimes.upperBound < Self.cleanStop.beforeMiss
            if ranUntilStop, disappearedAfterStop { return .stopped }
        }
        let awaitsMemberReport =
            memberReport.requestedAt < firstMiss.requestedAt
            && lastMiss.requestedAt - memberReport.requestedAt < Self.memberReportWait
        return awaitsMemberReport ? nil : .down
    }

    /// The assessment for a node that is still separated from at least half of the cluster after a partition has ended
    /// (split brain).
    private func splitBrainAssessment(_ old: ClusterNode) -> Assessment? {
        guard let separatedPeers = partitions[old.name], Quorum(of: names.count).isBlocked(by: separatedPeers.count),
            let listedAt
        else {
            return nil
        }
        return Assessment(
            state: .cutOff, since: listedAt, seenAt: listedAt,
            evidence: "has not rejoined \(separatedPeers.listed) since a partition")
    }

    /// The assessment for a node that a majority cannot reach; nil if there are no misses, or while they are inconclusive.
    /// The node is cut off if its own reports or its heartbeats show that it still runs. If the console cannot poll it,
    /// it is silent, down or stopped. `lastSeenAt` is the time of the latest evidence for its last known state.
    private func missedAssessment(_ old: ClusterNode, _ misses: [Report], lastSeenAt: Milliseconds) -> Assessment? {
        let name = old.name
        guard let firstMiss = misses.first, let lastMiss = misses.last else { return nil }
        // A response that was stalled by another node may describe any moment until it arrived, so date it by its end.
        let wasStalledByAnother = firstMiss.wasStalled && wasAnotherMissed(than: name, before: firstMiss)
        var assessment = Assessment(
            state: .cutOff, since: wasStalledByAnother ? firstMiss.receivedAt : firstMiss.requestedAt,
            seenAt: lastMiss.requestedAt, notBefore: foundAt[name],
            evidence: "answers this console, but not its peers")

        if let ownReport = reportShowingCutOff(old, firstMiss: firstMiss, lastMiss: lastMiss, lastSeenAt: lastSeenAt) {
            // Without answered heartbeats, the node is known to have run only until its own report.
            if !hasAnswered(name, during: misses) {
                assessment.seenAt = min(lastMiss.requestedAt, ownReport.requestedAt)
            }
            let wasNotRunning = old.state == .down || old.state == .stopped
            let mayBeStarting = wasNotRunning && ownReport.requestedAt - lastSeenAt < Self.minCutOffDelay
            return mayBeStarting ? nil : assessment
        }

        // If several peers miss a node that the console does not poll, they are treated as one unknown observer.
        let isPolled = heartbeatRuns[name] != nil
        assessment.seenFrom = soleObserver(of: misses) ?? (isPolled ? nil : Self.unknownObserver)
        let observer: String =
            if let peer = assessment.seenFrom {
                peer == Self.unknownObserver ? "the nodes that were asked" : peer
            } else {
                "the other nodes"
            }
        // If the console polls the node directly, the heartbeats show whether it is running.
        if let run = heartbeatRuns[name] {
            if run.answer == .outOfService, [.down, .stopped, .starting].contains(old.state) {
                return Assessment(state: .starting, since: run.since, seenAt: run.askedAt, evidence: Self.outOfService)
            }
            // A node that has just returned answers before it has joined the others.
            let isJoining = old.isAway && old.state != .cutOff && lastMiss.requestedAt - run.since < Self.reconnectTime
            assessment.evidence = "answers this console, but not \(observer)"
            return hasAnswered(name, during: misses) && !isJoining ? assessment : nil
        }

        // Only the peers' reports are left to tell a silent node from one that is down. A stalled list does not say
        // which of the missing nodes it waited for, so it may have been this one.
        let mayHaveStalledList = lastMiss.wasStalled && ![.down, .stopped].contains(old.state)
        let isSilent = lastMiss.reaches[name] == .silent || mayHaveStalledList || old.state == .silent
        let decidedState: NodeState? = isSilent ? .silent : stoppedOrDown(old, misses)
        guard let state = decidedState else { return nil }
        assessment.state = state
        assessment.evidence =
            state == .stopped
            ? "is listed as not running"
            : "does not answer \(observer); add its address to check whether it is running"
        return assessment
    }

    /// The latest report that shows a node without a majority, if it proves that the node was running while its peers
    /// missed it, and so is cut off rather than down or frozen. Otherwise nil.
    private func reportShowingCutOff(_ old: ClusterNode, firstMiss: Report, lastMiss: Report, lastSeenAt: Milliseconds)
        -> Report?
    {
        let ownReports = minorityReports(of: old.name)
        let failsHeartbeats = heartbeatRuns[old.name]?.fails == true
        guard let latest = ownReports.last, latest.receivedAt > firstMiss.requestedAt, !failsHeartbeats
        else { return nil }
        // A silent node may have been frozen, and a report from before or after the freeze proves nothing. So the
        // report must be newer than the last evidence of silence, or one must fall entirely within the silence.
        if old.state != .silent || latest.requestedAt > lastSeenAt { return latest }
        let hasReportedWhileSilent = ownReports.contains {
            $0.requestedAt > (old.since ?? 0) && $0.receivedAt < lastMiss.requestedAt
        }
        return hasReportedWhileSilent ? latest : nil
    }

    /// Whether another node was already unreachable just before `report` was requested, while `name` was still reached.
    private func wasAnotherMissed(than name: String, before report: Report) -> Bool {
        reports.contains { earlier in
            let isJustBefore =
                earlier.requestedAt < report.requestedAt && earlier.receivedAt > report.requestedAt - Self.minStallTime
            return isJustBefore && earlier.hasMiss && earlier.finds(name)
        }
    }

    /// The assessment for a node that cannot reach a majority, or that is missed only by nodes without a majority. It is
    /// `cutOff` if a peer that it cannot reach is known to run, and `minority` if that is not known. Nil if neither
    /// applies, or while the reports are inconclusive.
    private func minorityAssessment(_ old: ClusterNode, in cluster: Cluster) -> Assessment? {
        let sightings = minorityReports(of: old.name)
        // Behind a load balancer, a report may have come from any node that it finds.
        let ownReports = sightings.filter { $0.isViaBalancer ? showsOneSide($0) : $0.observer == old.name }
        if ownReports.isEmpty, !sightings.isEmpty { return besideMinorityAssessment(old, foundIn: sightings) }
        guard let first = ownReports.first, let last = ownReports.last else {
            return stillAwayAssessment(old)
        }
        // A single report is enough only if it waited for a silent peer.
        let hasEnoughReports = ownReports.count > 1 || last.wasStalled
        let failsHeartbeats = heartbeatRuns[old.name]?.fails == true
        guard hasEnoughReports, !failsHeartbeats else { return nil }
        let missedPeers = cluster.nodes.filter { last.misses($0.name) }
        var assessment = Assessment(
            state: .cutOff, since: first.requestedAt, seenAt: last.requestedAt, notBefore: foundAt[old.name])
        // If a peer that this node cannot reach is known to be running, the network between them is cut.
        let livePeers = missedPeers.filter { peer in
            let wasUp = [.running, .draining, .cutOff].contains(peer.state) && (peer.since ?? 0) < last.requestedAt
            if wasUp, hasAnswered(peer.name, during: ownReports) { return true }
            // To keep a node cut off, it is enough that a majority has found the peer since the node's first report.
            let wasFoundByMajority = (foundAt[peer.name] ?? 0) > first.requestedAt
            return old.state == .cutOff && wasFoundByMajority
        }
        if !livePeers.isEmpty {
            assessment.evidence = "answers this console, but cannot reach \(livePeers.map(\.name).listed)"
            return assessment
        }
        // A node list that still misses the peers keeps the node in its minority. In a split brain, the node lists them
        // as not running even though their queue members respond to it.
        if old.state == .minority, last.isList {
            assessment.state = old.state
            assessment.evidence = old.evidence
            return assessment
        }
        // If nothing shows whether an unreachable peer is running, all that is known is that this node has no majority.
        let hasUncheckedPeer = missedPeers.contains {
            heartbeatRuns[$0.name] == nil && (foundAt[$0.name] ?? 0) <= last.requestedAt
        }
        guard hasUncheckedPeer else { return nil }
        assessment.state = .minority
        assessment.evidence = "cannot reach \(missedPeers.map(\.name).listed), which may or may not be running"
        return assessment
    }

    /// Confirms the state of an unavailable node that the console cannot poll directly, if the reports still show it as
    /// unreachable and none has reached it since that state began.
    private func stillAwayAssessment(_ old: ClusterNode) -> Assessment? {
        let isPolled = heartbeatRuns[old.name] != nil
        guard [.down, .stopped, .silent].contains(old.state), !isPolled,
            let last = reports.last(where: { $0.misses(old.name) })
        else { return nil }
        let wasReachedSince = reports.contains { $0.finds(old.name) && $0.requestedAt > (old.since ?? 0) }
        guard !wasReachedSince else { return nil }
        return Assessment(
            state: old.state, since: last.requestedAt, seenAt: last.requestedAt, evidence: old.evidence,
            seenFrom: last.observer)
    }

    /// Whether all the nodes that a report reaches are on the same side of a partition. They are not if another report
    /// reaches only some of them and also a node that this report misses, as happens when a single link is cut.
    private func showsOneSide(_ report: Report) -> Bool {
        let foundNodes = report.reaches.keys.filter(report.finds)
        let missedNodes = report.reaches.keys.filter(report.misses)
        return !reports.contains { other in
            let splitsFoundNodes = foundNodes.contains(where: other.finds) && foundNodes.contains(where: other.misses)
            return splitsFoundNodes && missedNodes.contains(where: other.finds)
        }
    }

    /// The assessment for a node that is reached only by a peer without a majority. Its state is unknown, because it may
    /// still reach the nodes that the peer cannot. Nil if the peer is not known, or if this node is polled too, because
    /// then its own answer will decide.
    private func besideMinorityAssessment(_ old: ClusterNode, foundIn sightings: [Report]) -> Assessment? {
        guard let first = sightings.first, let last = sightings.last else { return nil }
        // A single report is enough only if it waited for a silent peer.
        let hasEnoughReports = sightings.count > 1 || last.wasStalled
        let reportsForItself = reports.contains { $0.observer == old.name }
        guard hasEnoughReports, !last.isViaBalancer, !reportsForItself else { return nil }
        return Assessment(
            state: .unknown, since: first.requestedAt, seenAt: last.requestedAt,
            evidence: "answers \(last.observer), which has no majority; add its address to check what it reaches")
    }

    /// The assessment for a node that responds to the console, or that a peer reaches: `draining`, `starting`, `degraded`
    /// or `running`. Nil if there is no sign of life, or if a change of state is not certain yet.
    private func servingAssessment(_ old: ClusterNode, lastSeenAt: Milliseconds, wasServing: Bool) -> Assessment? {
        let name = old.name
        let run = heartbeatRuns[name].flatMap { $0.fails ? nil : $0 }
        let lastSighting = reports.last { $0.finds(name) }
        guard let lastSignAt = [run?.askedAt, lastSighting?.requestedAt].compactMap({ $0 }).max() else { return nil }
        let since = max(run?.since ?? 0, lastSighting?.receivedAt ?? 0)
        if let drainedSince = drained[name], let listedAt {
            return Assessment(
                state: .draining, since: drainedSince, seenAt: listedAt, notBefore: dataProvenAt[name],
                evidence: "is listed as drained")
        }
        // Both a starting and a drained node give this answer. Only one that was unavailable is taken to be starting.
        if run?.answer == .outOfService {
            return old.isAway
                ? Assessment(state: .starting, since: since, seenAt: lastSignAt, evidence: Self.outOfService)
                : nil
        }
        // The node is reachable, but its queue members were stopped. It is degraded once that has lasted long enough.
        // An old report of stopped members counts only for a degraded node, because they may have started since.
        let isStopReportRecent = stopped[name].map { lastSignAt - $0.upperBound < Self.joinTime } ?? false
        if let times = stopped[name], isStopReportRecent || old.state == .degraded {
            let wait = old.state == .running ? Self.degradedAfter.ifRunning : Self.degradedAfter.otherwise
            let stoppedFor = times.upperBound - times.lowerBound
            guard stoppedFor > wait else { return nil }
            return Assessment(
                state: .degraded, since: times.lowerBound, seenAt: times.upperBound, notBefore: dataProvenAt[name],
                evidence: "is connected, but its quorum queue members are not running")
        }
        guard wasServing || hasReturned(old, lastSighting: lastSighting, awayAt: lastSeenAt) else { return nil }
        let failsHeartbeats = heartbeatRuns[name]?.isFailureConfirmed == true
        return Assessment(
            state: .running, since: since, seenAt: lastSignAt,
            evidence: failsHeartbeats ? "answers the other nodes, but not this console" : "")
    }

    /// Whether `lastSighting`, the last report that reached an unavailable node, proves that the node serves again.
    /// `awayAt` is the time of the latest evidence that it was unavailable.
    private func hasReturned(_ old: ClusterNode, lastSighting: Report?, awayAt: Milliseconds) -> Bool {
        let name = old.name
        guard let lastSighting, lastSighting.receivedAt > awayAt else { return false }
        let requiresMajority = [.cutOff, .minority, .unknown].contains(old.state)
        if requiresMajority, !lastSighting.isOfMajority { return false }
        // Peers list a node that was wiped as running, so one that returns should show that it has its data. Without
        // that proof, it must have been found for longer than `dataProofWait`.
        if let dataProvenAt = dataProvenAt[name], dataProvenAt < awayAt {
            let hasWaitedForProof = reports.contains {
                $0.finds(name) && $0.requestedAt > awayAt
                    && lastSighting.requestedAt - $0.requestedAt > Self.dataProofWait
            }
            guard hasWaitedForProof else { return false }
        }
        // The node stays in a minority until more than half of the nodes are up. Peers whose members are still
        // starting do not count.
        let upCount = lastSighting.reaches.values.count { $0 == .up }
        return old.state != .minority || Quorum(of: lastSighting.reaches.count).isMet(by: upCount)
    }

    /// The last time at which a node was reached by a majority or answered a heartbeat; `-infinity` if never.
    func lastSign(of name: String) -> Milliseconds {
        max(foundAt[name] ?? -.infinity, heartbeatRuns[name]?.answeredAt ?? -.infinity)
    }

    /// Whether a majority has missed a node after a time, even if not often enough for an assessment.
    func isMissed(_ name: String, after time: Milliseconds) -> Bool {
        reports.contains { $0.requestedAt > time && $0.isOfMajority && $0.misses(name) }
    }

    /// Since when a node has answered the console's heartbeats; nil if it does not.
    func answeringSince(_ name: String) -> Milliseconds? { heartbeatRuns[name].flatMap { $0.fails ? nil : $0.since } }

    // MARK: Links

    /// The links that are cut between serving nodes, each with the times of its first and latest evidence. A cut is
    /// shown either by a lack of traffic, or by reports in which one node misses the other. The latest evidence wins.
    func cutLinks(in cluster: Cluster, at now: Milliseconds) -> [Pair: (since: Milliseconds, seenAt: Milliseconds)] {
        let servingNodes = cluster.nodes.filter(\.isServing)
        var cuts: [Pair: Sightings] = [:]
        let misses = reports.filter { $0.isOfMajority && $0.hasMiss }
        for node in servingNodes {
            for other in servingNodes where other.name != node.name {
                let pair = Pair(node.name, other.name)
                if cuts[pair] == nil { cuts[pair] = cutShownByTraffic(between: node, and: other, at: now) }
                let isAlreadyCut = cluster.cutLinks.contains { $0.between == [pair.one, pair.other] }
                for isList in [false, true] where !misses.isEmpty {
                    let inquiry = LinkInquiry(
                        pair: pair, isAlreadyCut: isAlreadyCut, isList: isList, misses: misses, now: now)
                    guard let times = cutShownByReports(from: node, to: other, inquiry) else { continue }
                    let sinceReturn = times.seenAt - max(node.since ?? -.infinity, other.since ?? -.infinity)
                    guard isAlreadyCut || sinceReturn > Self.rejoinTime else { continue }
                    if times.seenAt > (cuts[pair]?.seenAt ?? -.infinity) { cuts[pair] = times }
                }
            }
        }
        return cuts
    }

    /// A node that returns reconnects to its peers one after another within this time, so a miss proves no cut yet.
    private static let rejoinTime: Milliseconds = 5_000

    /// The times of the first and of the latest evidence that a link is cut.
    private typealias Sightings = (since: Milliseconds, seenAt: Milliseconds)

    /// A search for a cut of one link in one kind of report: node lists, or reports of queue members.
    private struct LinkInquiry {
        let pair: Pair
        let isAlreadyCut: Bool
        let isList: Bool
        /// The reports of either kind in which a majority has missed a node.
        let misses: [Report]
        let now: Milliseconds
    }

    /// The times of a cut that is shown by a lack of traffic between two nodes; nil unless the link has been idle for
    /// long enough, was seen idle recently, and joins nodes whose states have settled.
    private func cutShownByTraffic(between node: ClusterNode, and other: ClusterNode, at now: Milliseconds)
        -> Sightings?
    {
        guard let idle = links[Pair(node.name, other.name)]?.idle else { return nil }
        let isLongEnough = idle.upperBound - idle.lowerBound > Self.minIdleTime
        let isRecent = now - idle.upperBound < Self.maxIdleAge
        let haveNodesSettled = idle.upperBound - max(node.since ?? 0, other.since ?? 0) > Self.trafficSettleTime
        guard isLongEnough, isRecent, haveNodesSettled else { return nil }
        // Both times are moved back, because traffic figures lag behind the lists that contain them.
        let assumedCutAt = idle.lowerBound - Self.idleLead
        let lastMeasuredAt = idle.upperBound - Self.trafficAge
        return (since: assumedCutAt, seenAt: lastMeasuredAt)
    }

    /// The times of a cut that is shown by reports in which `node` cannot reach `other` although that is running; nil
    /// if the reports show no such cut.
    private func cutShownByReports(from node: ClusterNode, to other: ClusterNode, _ inquiry: LinkInquiry) -> Sightings?
    {
        if let times = disputedMisses(of: other, by: node.name, inquiry) { return times }
        // Behind a load balancer the observer is unknown, so a cut link shows as alternating reports that miss one end
        // and then the other.
        guard let otherMissed = disputedMisses(of: other, by: Self.unknownObserver, inquiry),
            let nodeMissed = disputedMisses(of: node, by: Self.unknownObserver, inquiry)
        else { return nil }
        let since = max(otherMissed.since, nodeMissed.since)
        let seenAt = min(otherMissed.seenAt, nodeMissed.seenAt)
        let doMissesOverlap = since < seenAt
        return doMissesOverlap || inquiry.isAlreadyCut ? (since, seenAt) : nil
    }

    /// The times of the first and the last report in which `observer` could not reach a node, provided that another
    /// report reached the node in between or that the link is already known to be cut. Nil otherwise, or if the
    /// last miss is too old.
    private func disputedMisses(of node: ClusterNode, by observer: String, _ inquiry: LinkInquiry) -> Sightings? {
        let linkWorkedAt = observer == Self.unknownObserver ? 0 : links[inquiry.pair]?.workedAt ?? 0
        // Ignore misses from before the node's last change of state, or from before the link was last seen to work.
        let after = max(node.since ?? 0, linkWorkedAt)
        let ownMisses = inquiry.misses.filter {
            $0.isList == inquiry.isList && $0.observer == observer && $0.misses(node.name) && $0.requestedAt > after
        }
        guard let first = ownMisses.first, let last = ownMisses.last else { return nil }
        // A report may show the link as it was at the request, however late the answer arrives.
        let isRecent = inquiry.now - last.requestedAt < Self.maxTroubleAge
        let hasJustArrived = inquiry.now - last.receivedAt < Self.slowReportLifetime
        guard isRecent || hasJustArrived else { return nil }
        let wasReachedMeanwhile = reports.contains { report in
            guard report.isList == inquiry.isList, report.isOfMajority, report.finds(node.name) else { return false }
            let isAfterFirstMiss = report.requestedAt > first.requestedAt + Self.orderMargin
            let isBeforeLastRequest = report.receivedAt < last.requestedAt
            let isWellBeforeLastAnswer = report.receivedAt < last.receivedAt - Self.orderMargin
            let isBeforeLastMiss = isBeforeLastRequest || isWellBeforeLastAnswer
            return isAfterFirstMiss && isBeforeLastMiss
        }
        return wasReachedMeanwhile || inquiry.isAlreadyCut ? (first.requestedAt, last.requestedAt) : nil
    }

    /// Whether a link is known to work: it has worked recently, and since then it has not been idle and no report has
    /// missed only one of its ends.
    func isConfirmed(_ pair: Pair, at now: Milliseconds) -> Bool {
        guard let link = links[pair], let workedAt = link.workedAt else { return false }
        let hasWorkedRecently = now - workedAt < Self.linkLifetime
        guard hasWorkedRecently, link.idle == nil else { return false }
        return !reports.contains { report in
            let missesOnlyOneEnd = report.misses(pair.one) != report.misses(pair.other)
            return report.requestedAt > workedAt && missesOnlyOneEnd
        }
    }

    /// Whether the broker's lists are stalled because the nodes are still waiting for a silent peer. It takes them a
    /// minute to give up on it.
    func hasHangingLists(_ cluster: Cluster, at now: Milliseconds) -> Bool {
        let isWaiting = reports.contains { showsOngoingStall($0, in: cluster, at: now) }
        let hasKnownFault = !cluster.cutLinks.isEmpty || cluster.nodes.contains { $0.state != .running }
        // One silent queue member is not enough, unless a fault is known or an answer has really been delayed.
        if isWaiting, hasKnownFault || reports.contains(where: \.wasStalled) { return true }
        // After a node has gone silent, assume that lists are stalled until one arrives promptly.
        return cluster.nodes.contains { node in
            guard node.state == .silent else { return false }
            let hasPromptList = reports.contains { $0.isList && !$0.wasStalled && $0.requestedAt > (node.since ?? 0) }
            return !hasPromptList
        }
    }

    /// Whether a recent report has waited for a silent node, and too few prompt lists have followed it.
    private func showsOngoingStall(_ report: Report, in cluster: Cluster, at now: Milliseconds) -> Bool {
        let hasWaitedForSilentNode = report.wasStalled || report.reaches.values.contains(.silent)
        let isRecent = now - report.receivedAt < Self.maxTroubleAge
        guard hasWaitedForSilentNode, isRecent else { return false }
        let promptListCount = reports.count {
            $0.observer == report.observer && $0.isList && !$0.wasStalled && $0.requestedAt > report.requestedAt
        }
        // Behind a load balancer, a prompt list may come from a node that is not at either end of the cut link.
        let mayAlternate = report.isViaBalancer && !cluster.cutLinks.isEmpty
        let requiredLists = mayAlternate ? Self.minPromptListsViaBalancer : 1
        return promptListCount < requiredLists
    }

    /// Whether responses through a load balancer alternate between nodes that have different views of the cluster.
    func isDivided(_ cluster: Cluster) -> Bool {
        let usesBalancer = reports.suffix(Self.recentReportCount).contains { $0.isViaBalancer }
        guard usesBalancer else { return false }
        // A cut-off or stray node still answers, with its own view. A claim by a single observer is not proof of that.
        return cluster.nodes.contains { node in
            let isClaimOfOneObserver = node.seenFrom != nil
            return [.cutOff, .stray].contains(node.state) && !isClaimOfOneObserver
        }
    }

    /// What a node has reported directly: the result of its last heartbeat and, unless that failed, which peers it
    /// reaches according to its latest reports.
    func contact(_ name: String) -> Cluster.Contact {
        var contact = Cluster.Contact(
            heartbeat: heartbeatRuns[name]?.answer, replyTime: heartbeatRuns[name]?.replyTime ?? 0)
        guard heartbeatRuns[name]?.fails != true else { return contact }
        for report in reports where report.observer == name {
            for other in report.reaches.keys where other != name {
                guard report.misses(other) || report.finds(other) else { continue }
                contact.reaches[other] = report.finds(other)
            }
        }
        return contact
    }
}
