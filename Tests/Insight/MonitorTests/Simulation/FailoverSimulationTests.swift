import Foundation
import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenMonitor

/// The header, Nodes, Failover, Events, `warren check` and the report only put the cluster's log into words. So this compares
/// the log, "safe to stop" and "still safe" with a true history, every half second.
@Test(
    "all that a console says of a cluster in trouble is true or marked unknown, and it says it in time",
    arguments: TestRun.seeds("FAILOVER", 12, long: 2_000))
func failoverSimulation(seed: UInt64) {
    var referee = Referee(console: SimulatedConsole(seed: seed))
    referee.run()
    #expect(referee.mistakes.isEmpty, "FAILOVER_SEED=\(seed): \(referee.console)\n\(referee.story)")
}

private struct Referee {
    /// A time in the log may be off by this much, in seconds: the nodes are asked one after the other.
    private static let slack = 1.0

    var console: SimulatedConsole
    private(set) var mistakes: [String] = []
    /// What was said of each node, and of the links, at each look.
    private var looks: [(time: Double, cluster: Cluster)] = []

    init(console: SimulatedConsole) { self.console = console }

    private var history: TrueHistory { console.history }
    private var state: MonitorState { console.core.state }
    private func number(_ name: String) -> Int { TrueHistory.nodes.first { TrueHistory.name($0) == name } ?? -1 }

    var story: String {
        let events = state.clusterLog.events.map { event in
            let times = [event.notBefore, event.at].map { $0.map { String(format: "%.1f", console.time($0)) } ?? "" }
            return "  \(times[0])…\(times[1]) \(event.subject): \(event.words)"
        }
        return (mistakes.prefix(2) + events.prefix(30)).joined(separator: "\n")
    }

    private mutating func check(_ isRight: Bool, _ what: @autoclosure () -> String) {
        if !isRight { mistakes.append(String(format: "at %.1f: ", console.now) + what()) }
    }

    mutating func run() {
        for time in stride(from: console.start, to: history.end, by: 0.5) {
            console.run(until: time)
            // A console that does not run shows nothing.
            guard console.gap.map({ $0.kind == .suspended && $0.times.contains(time) }) != true else { continue }
            looks.append((time, state.cluster))
            checkPresent(at: time)
        }
        checkPast()
        checkTargets()
    }

    // MARK: What is true

    private func isTrue(_ claim: NodeState, of node: Int, isHearsay: Bool, at time: Double) -> Bool {
        let phase = history.phase(node, at: time)
        let others = TrueHistory.nodes.filter { $0 != node }
        let isApart = others.contains { history.areApart(node, $0, at: time) }
        let isAlone = others.allSatisfy {
            history.areApart(node, $0, at: time) || [.dead, .idle].contains(history.phase($0, at: time))
        }
        return switch claim {
        case .unknown: true
        case .running: phase == .running
        case .draining: phase == .drained
        case .stray: phase == .stray
        case .degraded: [.stray, .drained, .idle].contains(phase)
        case .stopped: phase == .idle
        case .down: [.dead, .idle].contains(phase) || isHearsay && isApart
        case .silent: [.frozen, .dead, .idle].contains(phase) || isHearsay && isApart
        case .cutOff: isApart && (isAlone || isHearsay)
        case .minority: isAlone
        case .starting, .paused, .crashed: false
        }
    }

    /// The oldest time that the present may show: evidence takes its time, and is kept for some.
    private func lately(_ time: Double, _ isTrue: (Double) -> Bool) -> Bool {
        stride(from: time, through: time - (history.release == .v4_3 ? 25 : 45), by: -0.5).contains(where: isTrue)
    }

    private mutating func checkPresent(at now: Double) {
        let (cluster, history) = (state.cluster, history)
        for claim in cluster.nodes {
            let node = number(claim.name)
            let isRight = lately(now) { time in
                // Without a quorum queue, only the emptied node itself can tell.
                if claim.state == .running, history.phase(node, at: time) == .stray {
                    return cluster.unconfirmedNodes.contains(claim.name) || cluster.nodes.count == 1
                }
                return isTrue(claim.state, of: node, isHearsay: claim.seenFrom != nil, at: time)
            }
            check(isRight, "\(claim.name) is not \(claim.state): \(claim.evidence)")
            guard claim.isServing, cluster.nodes.count > 1, state.queues.value != nil else { continue }
            let stop = StopCheck(of: claim.name, state)
            guard stop.doubt == nil, !stop.impact.stopsCluster, stop.impact.losesMajority.isEmpty else { continue }
            let isSafe = lately(now) { time in
                let others = TrueHistory.nodes.filter { $0 != node }
                let hasQuorumQueues = history.queues.contains { $0.home == nil }
                return !history.areApart(others[0], others[1], at: time)
                    && others.allSatisfy {
                        history.phase($0, at: time) == .running
                            || !hasQuorumQueues && history.phase($0, at: time) == .drained
                    }
            }
            let homes = history.queues.filter { $0.home == node }.map(\.name)
            check(isSafe && stop.impact.unavailable.map(\.name) == homes, "\(claim.name) is not safe to stop")
        }
        for ends in cluster.cutLinks.map({ $0.between.map(number) }) {
            check(lately(now) { history.areApart(ends[0], ends[1], at: $0) }, "the link \(ends) is not cut")
        }
        if StillSafe(state.clusterLog).isSafe {
            let serving = cluster.nodes.filter(\.isServing).map { number($0.name) }
            let isSafe = serving.allSatisfy { one in
                serving.allSatisfy { other in lately(now) { !history.areApart(one, other, at: $0) } }
            }
            check(isSafe, "it is not still safe")
        }
    }

    /// The report.
    private mutating func checkPast() {
        let (log, history) = (state.clusterLog, history)
        func times(_ from: Double, _ to: Double, widened by: Double) -> StrideThrough<Double> {
            stride(from: console.time(from) - by, through: console.time(to) + by, by: 0.25)
        }
        /// A period is true throughout, and has not begun earlier nor ended later than it says.
        func verify(_ period: ClusterLog.Period, _ what: String, isTrue: (Double) -> Bool, isWell: (Double) -> Bool) {
            let span = String(format: "%@ from %.1f", what, console.time(period.from))
            let wrong = times(period.from, period.until, widened: -Self.slack).first { time in
                // The newest part of a period that lasts is the present.
                ![time - Self.slack, time, time + Self.slack].contains(where: isTrue)
                    && (period.end != nil || !lately(time, isTrue))
            }
            check(wrong == nil, "\(span) is not so at \(wrong ?? 0)")
            if let earliest = period.begin.notBefore, period.begin.kind != .observed {
                check(times(earliest, earliest, widened: Self.slack).contains(where: isWell), "\(span) began earlier")
            }
            if let end = period.end, period.most != nil, end.state ?? .running == .running {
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
        let (fault, hasQuorumQueues) = (history.faults[0], history.queues.contains { $0.home == nil })
        guard console.isMonitoring || hasQuorumQueues else { return }
        if history.split(at: history.end) == nil, console.gap?.times.upperBound ?? 0 < history.end - 40 {
            let cluster = state.cluster
            check(
                cluster.nodes.count == 3 && cluster.nodes.allSatisfy { $0.state == .running }
                    && cluster.cutLinks.isEmpty
                    && !cluster.hasHangingLists && !cluster.isDivided,
                "all is well again, but not in the log: \(cluster)")
            // A list that has taken long is not asked for again for a minute.
            if console.isMonitoring, hasQuorumQueues, console.gap?.times.upperBound ?? 0 < history.end - 65,
                state.queues.interval < .seconds(20)
            {
                let doubt = StopCheck(of: TrueHistory.name(0), state).doubt
                check(doubt == nil, "a node may be stopped again, but \(doubt ?? "")")
            }
        }
        let isLate = console.start > fault.start
        let knowsQueue = hasQuorumQueues && (console.hasPrometheus || !isLate)
        guard history.release == .v4_3, history.faults.count == 1, console.gap == nil,
            knowsQueue || console.isMonitoring
        else { return }
        if case .one(let node, _) = console.addresses, node == fault.node || fault.kind == .link { return }
        let from = max(fault.start, console.start)
        // Without a quorum queue, an open console reads the nodes every 5 s, and the answer then takes 10 s.
        var limit = (knowsQueue ? isLate ? 5.0 : 6 : isLate ? 12 : 17) + (console.addresses == .balancer ? 5 : 0)
        switch fault.kind {
        case .link where console.addresses == .all && knowsQueue: limit = 15
        case .freeze, .partition, .kill: break
        default: return
        }
        let name = TrueHistory.name(fault.node)
        let silence = looks.first { look in
            look.time >= from + limit && look.time < fault.end - 2
                && (fault.kind == .link ? look.cluster.cutLinks.isEmpty : look.cluster[name]?.isAway != true)
        }
        check(silence == nil, "the \(fault.kind) is not named at \(silence?.time ?? 0)")
    }
}
