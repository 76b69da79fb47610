import Foundation
import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenRecording
import WarrenReports
import WarrenTestSupport

@testable import WarrenCluster
@testable import WarrenMonitor

@Test(
    "all that a console says of a cluster in trouble is true or marked unknown, and it says it in time",
    arguments: TestRun.seeds("FAILOVER", 12, long: 2_000))
func failoverSimulation(seed: UInt64) throws {
    var referee = Referee(console: SimulatedConsole(seed: seed))
    try referee.run()
    #expect(referee.mistakes.isEmpty, "FAILOVER_SEED=\(seed): \(referee.console)\n\(referee.story)")
}

@Test("a console that starts while its node is frozen does not believe that node's first lists")
func startDuringFreeze() throws {
    try failoverSimulation(seed: 1_724)
}

@Test("a heartbeat that was lost in the console's own network does not make a node silent")
func heartbeatLostDuringGap() throws {
    try failoverSimulation(seed: 820)
}

@Test("another member that answers through a load balancer is not taken for a replacement of the first")
func memberBehindBalancer() throws {
    try failoverSimulation(seed: 1_230)
}

@Test("two members that have lost their data are not taken for two brokers behind the load balancer")
func straysBehindBalancer() throws {
    try failoverSimulation(seed: 424)
}

@Test("a repaired link is not shown as cut for longer because the last answer that showed the cut was slow")
func slowReportOfCutLink() throws {
    try failoverSimulation(seed: 678)
}

@Test("an empty list of queues does not make a node safe to stop if that node may have lost its data")
func emptyListOfEmptiedNode() throws {
    try failoverSimulation(seed: 1_536)
}

@Test("a console that always answers \"unknown\" fails the simulation")
func ignorantConsole() throws {
    let console = try #require(
        (1...100).lazy.map { SimulatedConsole(seed: $0) }.first {
            $0.isMonitoring && $0.gap == nil && $0.history.release == .v4_3
        })
    var referee = Referee(console: console) { state in
        state.clusterLog.cluster.nodes = state.cluster.nodes.map { ClusterNode(name: $0.name, state: .unknown) }
    }
    try referee.run()
    #expect(referee.mistakes.contains { $0.contains("all is well again") }, "\(console)")
}

/// Compares with a true history what a console says: every half second the cluster's log, "safe to stop" and "still safe", at
/// each change the header and the diagnosis, and at the end the report.
private struct Referee {
    /// A time in the log may be off by this much, in seconds: the nodes are asked one after the other.
    private static let slack = 1.0

    private(set) var console: SimulatedConsole
    private let history: TrueHistory
    private(set) var mistakes: [String] = []
    /// Plants a fault in what the console says.
    private let distort: (inout MonitorState) -> Void
    private var state: MonitorState
    /// What was said of each node, and of the links, at each look.
    private var looks: [(time: Double, cluster: Cluster)] = []
    private var past = StateHistory()

    init(console: SimulatedConsole, distort: @escaping (inout MonitorState) -> Void = { _ in }) {
        self.console = console
        self.distort = distort
        history = console.history
        state = console.core.state
    }

    private func number(_ name: String) -> Int { history.names.firstIndex(of: name) ?? -1 }

    var story: String {
        let events = state.clusterLog.events.map { event in
            let times = [event.notBefore, event.at].map { $0.map { String(format: "%.1f", console.time($0)) } ?? "" }
            return "  \(times[0])…\(times[1]) \(event.subject): \(event.words)"
        }
        return ShortNames(history.names).shorten((mistakes.prefix(2) + events.prefix(30)).joined(separator: "\n"))
    }

    private mutating func check(_ isRight: Bool, _ what: @autoclosure () -> String) {
        if !isRight { mistakes.append(String(format: "at %.1f: ", console.now) + what()) }
    }

    mutating func run() throws {
        var published = state
        for time in stride(from: console.start, to: history.end, by: 0.5) {
            console.run(until: time)
            // A console that does not run shows nothing.
            guard console.gap.map({ $0.kind == .suspended && $0.times.contains(time) }) != true else { continue }
            state = console.core.state
            distort(&state)
            checkPresent(at: time)
            looks.append((time, state.cluster))
            guard var shown = console.published, shown.headline != published.headline else { continue }
            published = shown
            distort(&shown)
            past.record(shown)
            checkDiagnosis(shown, at: time)
            checkHeader(try renderedHeader(of: shown), of: shown.cluster, at: time)
        }
        past.record(state)
        past.finishPendingMoment()
        checkPast()
        try checkSummary()
        checkTargets()
    }

    // MARK: What is true

    /// Whether a node reaches most of the nodes, as far as RabbitMQ runs on them.
    private func reachesMajority(_ node: Int, at time: Double) -> Bool {
        let reached = history.nodes.count { other in
            if other == node { return true }
            return !history.areApart(node, other, at: time) && ![.dead, .idle].contains(history.phase(other, at: time))
        }
        return reached * 2 > history.nodes.count
    }

    private func isTrue(_ claim: NodeState, of node: Int, isHearsay: Bool, at time: Double) -> Bool {
        let phase = history.phase(node, at: time)
        var isApart: Bool { history.nodes.contains { history.areApart(node, $0, at: time) } }
        // A peer cannot tell a node that it does not reach from one that has failed.
        var mayBeMistaken: Bool { isHearsay && isApart }
        var isApartFromMajority: Bool { isApart && !reachesMajority(node, at: time) }
        return switch claim {
        case .unknown: true
        case .running: phase == .running
        case .draining: phase == .drained
        case .stray: phase == .stray
        case .degraded: [.stray, .drained, .idle].contains(phase)
        case .stopped: phase == .idle
        case .down: [.dead, .idle].contains(phase) || mayBeMistaken
        case .silent: [.frozen, .dead, .idle].contains(phase) || mayBeMistaken
        case .cutOff: mayBeMistaken || isApartFromMajority
        case .minority: !reachesMajority(node, at: time)
        case .starting, .paused, .crashed: false
        }
    }

    /// The oldest time that the present may show: evidence takes its time, and is kept for some.
    private func lately(_ time: Double, _ isTrue: (Double) -> Bool) -> Bool {
        stride(from: time, through: time - (history.release == .v4_3 ? 25 : 45), by: -0.5).contains(where: isTrue)
    }

    private func isSafeToStop(_ node: Int, at time: Double) -> Bool {
        let hasMetadata = history.nodes.contains {
            history.hasMajority($0, of: history.nodes, in: [.running, .drained], without: node, at: time)
        }
        let held = history.queues.filter { $0.home == nil && $0.members.contains(node) }
        // No answer shows whether the other replicas of a stream could take over.
        return hasMetadata
            && held.allSatisfy { queue in
                queue.type != .stream
                    && queue.members.contains { history.hasMajority($0, of: queue.members, without: node, at: time) }
            }
    }

    private mutating func checkPresent(at now: Double) {
        let cluster = state.cluster
        let history = history
        for claim in cluster.nodes where !cluster.isOutOfContact {
            let node = number(claim.name)
            let isRight = lately(now) { time in
                // Without a quorum queue, only the emptied node itself can tell.
                if claim.state == .running, history.phase(node, at: time) == .stray {
                    return cluster.unconfirmedNodes.contains(claim.name) || cluster.nodes.count == 1
                }
                return isTrue(claim.state, of: node, isHearsay: claim.seenFrom != nil, at: time)
            }
            check(isRight, "\(claim.name) is not \(claim.state): \(claim.evidence)")
            guard claim.isServing else { continue }
            let stop = StopCheck(of: claim.name, state)
            guard stop.objections.allSatisfy({ $0.answer == .unavailable }) else { continue }
            let homes = history.queues.filter { $0.home == node }.map(\.name)
            let isSafe = lately(now) { isSafeToStop(node, at: $0) }
            check(isSafe && stop.unavailableQueues.map(\.name) == homes, "\(claim.name) is not safe to stop")
        }
        for ends in cluster.cutLinks.map({ $0.between.map(number) }) {
            check(lately(now) { history.areApart(ends[0], ends[1], at: $0) }, "the link \(ends) is not cut")
        }
        guard state.stillSafe.isSafe else { return }
        let serving = cluster.nodes.filter(\.isServing).map { number($0.name) }
        let areLinked = serving.allSatisfy { one in
            serving.allSatisfy { other in other <= one || lately(now) { !history.areApart(one, other, at: $0) } }
        }
        let haveMajorities = history.queues.filter { $0.home == nil }.allSatisfy { queue in
            lately(now) { time in serving.contains { history.hasMajority($0, of: queue.members, at: time) } }
        }
        // A port that refuses connections tells at once.
        let isAllDown = [now - 3, now].allSatisfy { time in
            history.nodes.allSatisfy { history.phase($0, at: time) == .dead }
        }
        let isHidden = console.gap.map { $0.times.overlaps(now - 6..<now + 1) } == true
        let isVisiblyDown = isAllDown && !isHidden
        check(areLinked && haveMajorities && !isVisiblyDown, "it is not still safe")
    }

    private mutating func checkDiagnosis(_ shown: MonitorState, at now: Double) {
        // A problem ends some seconds after its cause.
        let wasLately = { [self] (isTrue: (Double) -> Bool) in lately(now, isTrue) || lately(now - 25, isTrue) }
        // The screen marks a stale problem as no longer known.
        for problem in shown.problems.open where problem.freshness != .stale {
            let node = number(problem.subject.name)
            let isRight =
                switch problem.kind {
                case .nodeDown, .partition:
                    wasLately { time in
                        history.phase(node, at: time) != .running || !reachesMajority(node, at: time)
                            || history.nodes.contains { history.areApart(node, $0, at: time) }
                    }
                case .queueDown:
                    history.queues.contains { queue in
                        queue.name == problem.subject.name && wasLately { history.isImpaired(queue, at: $0) }
                    }
                case .brokerUnreachable:
                    wasLately { time in
                        console.gap?.times.contains(time) == true
                            || history.faults.contains { ($0.start...$0.end).contains(time) }
                    }
                default: false
                }
            check(isRight, "the diagnosis is wrong: \(problem.subject.name): \(problem.cause.summary)")
        }
    }

    private mutating func checkHeader(_ header: String, of cluster: Cluster, at now: Double) {
        check(!header.contains(/\S…|\d alarms/), "the header cuts a name, or counts nodes as alarms: \(header)")
        if let (_, up, all) = header.firstMatch(of: /nodes (\d+)\/(\d+)/)?.output {
            let isKnown = !cluster.hasUnknownNodes && Int(up) == cluster.nodes.count(where: \.isServing)
            let isTotalPlausible = Int(all) == history.nodes.count || history.faults.contains { $0.kind == .empty }
            check(isKnown && isTotalPlausible, "the header is wrong: \(header)")
        }
        if header.contains("no majority") {
            let isRight = lately(now) { time in
                !history.nodes.allSatisfy { reachesMajority($0, at: time) && history.phase($0, at: time) == .running }
            }
            check(isRight && cluster.lacksMajority, "the header is wrong: \(header)")
        }
        if header.contains("✓") {
            check(
                lately(now) { time in
                    history.nodes.allSatisfy { [.running, .stray].contains(history.phase($0, at: time)) }
                }, "the header is wrong: \(header)")
        }
    }

    /// Each node that the summary of the report blames was in that state at that time.
    private mutating func checkSummary() throws {
        guard !past.moments.isEmpty else { return }
        let path = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID()).jsonl.gz").path()
        defer { try? FileManager.default.removeItem(atPath: path) }
        let writer = try RecordingWriter(path: path)
        try writer.add(past, [], of: "mq")
        writer.close()
        let summary = try Recording(path: path).report(utcOffset: .zero).split(separator: "\n## ")[0]
        let short = history.names.map(ShortNames(state.cluster.nodes.map(\.name)).shorten)
        func node(_ name: Substring) -> Int? {
            history.names.firstIndex(of: String(name)) ?? short.firstIndex(of: String(name))
        }
        func seconds(_ clock: Substring) -> Double {
            clock.split(separator: ":").reduce(0) { $0 * 60 + (Double($1) ?? 0) }
        }
        for match in summary.matches(of: /(\S+) was ([a-z ]+?) from (?:before )?([\d:.]+\d)/) {
            guard let node = node(match.1), let claim = NodeState(rawValue: String(match.2)) else { continue }
            let isRight = lately(seconds(match.3) + Self.slack) { isTrue(claim, of: node, isHearsay: true, at: $0) }
            check(isRight, "the report is wrong: \(match.0)")
        }
        let restarts = summary.matches(of: /(\S+) restarted between ([\d:.]+\d) and ([\d:.]+\d)/)
        for match in restarts {
            let times = seconds(match.2) - Self.slack...seconds(match.3) + Self.slack
            let isRight = history.faults.contains { fault in
                // An emptied node answers until its operator stops it.
                let stoppedAt = fault.kind == .empty ? fault.end - TrueHistory.rejoinTime : fault.start
                return fault.nodes.contains(node(match.1) ?? -1) && times.contains(stoppedAt)
                    && times.contains(fault.end)
            }
            check(isRight, "the report is wrong: \(match.0)")
        }
        // After a total outage the uptimes begin again, so the report must mention it even if no node answered meanwhile.
        for outage in history.faults where outage.kind == .totalOutage && console.isMonitoring && console.gap == nil {
            guard history.faults.count == 1, console.start < outage.start - 10 else { continue }
            check(!summary.contains("No node was seen to fail"), "the report has no outage: \(summary)")
        }
    }

    /// The report.
    private mutating func checkPast() {
        let log = state.clusterLog
        let history = history
        func times(_ from: Milliseconds, _ to: Milliseconds, widened by: Double) -> StrideThrough<Double> {
            stride(from: console.time(from) - by, through: console.time(to) + by, by: 0.25)
        }
        /// A period is true throughout, and has not begun earlier nor ended later than it says.
        func verify(_ period: ClusterLog.Period, _ what: String, isTrue: (Double) -> Bool, isWell: (Double) -> Bool) {
            let span = String(format: "%@ from %.1f", what, console.time(period.from))
            let wrong = times(period.from, period.until, widened: -Self.slack).first { time in
                if [time - Self.slack, time, time + Self.slack].contains(where: isTrue) { return false }
                // The newest part of a period that lasts is the present.
                return period.end != nil || !lately(time, isTrue)
            }
            check(wrong == nil, "\(span) is not so at \(wrong ?? 0)")
            if let earliest = period.begin.notBefore, period.begin.kind != .observed {
                check(times(earliest, earliest, widened: Self.slack).contains(where: isWell), "\(span) began earlier")
            }
            if let end = period.end, period.maxLength != nil, end.state ?? .running == .running {
                check(times(end.earliest, end.at, widened: Self.slack).contains(where: isWell), "\(span) ended later")
            }
        }
        for name in log.nodes.map(\.name) {
            let node = number(name)
            for period in log.periods(ofNode: name) {
                guard let claim = period.state, claim != .unknown else { continue }
                let isHearsay =
                    looks.contains { $0.cluster[name].map { $0.since == period.from && $0.seenFrom != nil } == true }
                    || !looks.contains { $0.cluster[name]?.since == period.from }
                verify(period, "\(name) \(claim)") {
                    isTrue(claim, of: node, isHearsay: isHearsay, at: $0)
                } isWell: {
                    !isTrue(claim, of: node, isHearsay: false, at: $0)
                }
            }
        }
        for period in log.linkPeriods {
            let ends = (period.begin.link ?? []).map(number).sorted()
            verify(period, "link \(ends)") {
                history.areApart(ends[0], ends[1], at: $0)
            } isWell: {
                !history.areApart(ends[0], ends[1], at: $0)
            }
        }
        for queue in log.queues {
            guard let truth = history.queues.first(where: { $0.name == queue.id.name }) else { continue }
            for period in log.periods(of: queue) {
                verify(period, "\(truth.name) without a leader") {
                    history.isImpaired(truth, at: $0)
                } isWell: { time in
                    // Nothing shows that an emptied node has lost a classic queue.
                    if let home = truth.home {
                        return ![.dead, .idle, .frozen].contains(history.phase(home, at: time))
                    }
                    return history.leader(of: truth, at: time).node != nil
                }
            }
        }
        if let gap = console.gap, gap.times.upperBound - gap.times.lowerBound > 22,
            gap.times.upperBound < history.end - 1,
            looks.last(where: { $0.time < gap.times.lowerBound })?.cluster.nodes.isEmpty == false
        {
            let isListed = log.unobserved.contains {
                console.time($0.from) < gap.times.lowerBound + 2
                    && console.time($0.until) >= min(gap.times.upperBound, console.now) - 1
            }
            check(isListed, "the gap is not listed as not observed")
        }
    }

    // MARK: What must be said

    private mutating func checkTargets() {
        let fault = history.faults[0]
        let hasQuorumQueues = history.hasQuorumQueues
        let membersShowAllNodes = history.nodes.count == 3 && hasQuorumQueues
        guard console.isMonitoring || membersShowAllNodes else { return }
        if history.split(at: history.end) == nil, console.gap?.times.upperBound ?? 0 < history.end - 40 {
            let cluster = state.cluster
            check(
                cluster.nodes.count == history.nodes.count && cluster.nodes.allSatisfy { $0.state == .running }
                    && cluster.cutLinks.isEmpty
                    && !cluster.hasHangingLists && !cluster.isDivided,
                "all is well again, but not in the log: \(cluster)")
            // A list that has taken long is not asked for again for a minute.
            if console.isMonitoring, hasQuorumQueues, console.gap?.times.upperBound ?? 0 < history.end - 65,
                state.queues.interval < .seconds(20)
            {
                let covered =
                    Set(history.queues.filter { $0.type == .quorum }.flatMap(\.members)).count == history.nodes.count
                let doubt = StopCheck(of: history.name(0), state).objections.first {
                    $0.answer == .unknown && $0.risk == nil
                }
                let mayLackEvidence = !covered && console.addresses != .all
                check(doubt == nil || mayLackEvidence, "a node may be stopped again, but \(doubt?.reason ?? "")")
            }
        }
        guard history.release == .v4_3, history.faults.count == 1, history.nodes.count > 2, console.gap == nil else {
            return
        }
        if case .one(let node, _) = console.addresses, fault.nodes.contains(node) || fault.kind == .link { return }
        let isLate = console.start > fault.start
        // Statuses tell of the whole cluster if it is known who answers, or if each has every node.
        let members = history.queues.filter { $0.type == .quorum }.map(\.members)
        let canJoin = console.addresses != .balancer && !isLate && Set(members.joined()).count == history.nodes.count
        let canFindQueue = console.hasPrometheus || !isLate
        let hasWholeStatus = hasQuorumQueues && members.allSatisfy { $0.count == history.nodes.count } && canFindQueue
        let oneStatusShowsFault = hasWholeStatus && fault.nodes.count == 1
        let knowsQueue = oneStatusShowsFault || canJoin
        guard knowsQueue || console.isMonitoring else { return }
        // Without a status, an open console reads the nodes every 5 s, and the answer then takes 10 s.
        var limit: Double = if knowsQueue { isLate ? 5 : 6 } else { isLate ? 12 : 17 }
        if console.addresses == .balancer { limit += 5 }
        switch fault.kind {
        case .link where console.addresses == .all && knowsQueue: limit = 15
        // A status waits for one silent member after the other.
        case .partition where fault.nodes.count > 1:
            guard fault.nodes.count * 2 < history.nodes.count else { return }
            limit = max(limit, 10)
        case .freeze, .partition, .kill: break
        default: return
        }
        let from = max(fault.start, console.start)
        let silence = looks.first { look in
            guard look.time >= from + limit, look.time < fault.end - 2 else { return false }
            guard fault.kind != .link else { return look.cluster.cutLinks.isEmpty }
            return look.cluster.nodes.filter(\.isAway).map { number($0.name) }.sorted() != fault.nodes.sorted()
        }
        check(silence == nil, "the \(fault.kind) is not named at \(silence?.time ?? 0)")
    }
}

extension MonitorState {
    /// What the header and the report depend on.
    fileprivate var headline: [AnyHashable] {
        [
            cluster.nodes, cluster.isOutOfContact, clusterLog.events.count, problems.open.map(\.key),
            problems.notChecked, status == .live,
        ]
    }
}
