import WarrenCluster
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// An embedded cluster of three nodes. The user crashes warren2 at 10,000 ms.
enum FailoverFixture {
    static let incident: Milliseconds = 10_000
    static let nodes = ["warren1", "warren2", "warren3"]

    static func queue(
        _ name: String, _ type: QueueType, _ pattern: [Int], silent: Range<Milliseconds>?, leader: String?,
        members: [String],
        online: [String], now: Milliseconds
    ) -> ClusterTimeline.Queue {
        let start = max(4_000, now - 8_000)
        let confirms = (0..<Int((now - start) / 10)).map { bucket -> Int in
            let time = start + Milliseconds(bucket) * 10
            return silent?.contains(time) == true ? 0 : pattern[Int(time / 10) % pattern.count]
        }
        return ClusterTimeline.Queue(
            vhost: "/", name: name, type: type, leader: leader, members: members, online: online, start: start,
            confirms: confirms)
    }

    static func event(
        _ offset: Milliseconds, _ kind: ClusterTimeline.Event.Kind, _ node: String, queue: String? = nil,
        term: Int? = nil,
        by person: Bool = false, _ text: String = ""
    ) -> ClusterTimeline.Event {
        ClusterTimeline.Event(
            at: incident + offset, kind: kind, node: node, vhost: queue.map { _ in "/" }, queue: queue, term: term,
            isInjected: person, text: text)
    }

    /// A queue of the common fixture, moved to the nodes of this cluster so that no crash stops it.
    private static func mirrored(_ listed: QueueInfo) -> QueueInfo {
        var queue = listed
        queue.type = .classic
        queue.node = nodes[0]
        queue.mirrors = Array(nodes.dropFirst())
        queue.members = nil
        queue.online = nil
        return queue
    }

    /// The queues as listed before the crash.
    static var infos: [QueueInfo] {
        var orders = Fixture.queue("orders.eu", "quorum", ready: 1, unacked: 0, rates: (1, 1, 1), consumers: 1)
        orders.leader = "warren2"
        orders.members = nodes
        orders.online = nodes
        var payments = Fixture.queue("payments", "classic", ready: 1, unacked: 0, rates: (1, 1, 1), consumers: 1)
        payments.node = "warren2"
        payments.mirrors = ["warren1", "warren3"]
        payments.synchronisedMirrors = ["warren3"]
        var mail = Fixture.queue("mail", "classic", ready: 1, unacked: 0, rates: (1, 1, 1), consumers: 1)
        mail.node = "warren2"
        return [orders, payments, mail]
    }

    /// The recorder's answer at a time.
    static func answer(now: Milliseconds) -> ClusterTimeline {
        let isBefore = now < incident
        // 2025-11-27 11:02:14 UTC.
        var answer = ClusterTimeline(now: now, wallClock: 1_764_241_334 + (now - incident) / 1_000)
        answer.nodes = nodes.map { .init(name: $0, state: $0 == "warren2" && !isBefore ? .crashed : .running) }
        let online = isBefore ? nodes : ["warren1", "warren3"]
        let leaderAfterCrash = now < incident + 61 ? nil : "warren1"
        answer.queues = [
            queue(
                "orders.eu", "quorum", [8, 9, 8, 10, 8], silent: 10_000..<10_080,
                leader: isBefore ? "warren2" : leaderAfterCrash, members: nodes,
                online: online, now: now),
            queue(
                "payments", "mirrored", [3, 3, 4], silent: 10_000..<10_140, leader: isBefore ? "warren2" : "warren3",
                members: nodes, online: online, now: now),
            queue(
                "mail", "classic", [2, 3, 2], silent: 10_000..<99_000, leader: isBefore ? "warren2" : nil,
                members: ["warren2"], online: isBefore ? ["warren2"] : [], now: now),
        ]
        answer.events = [
            event(0, .nodeDown, "warren2", by: true, "process died, links closed"),
            event(2, .leaderLost, "warren2", queue: "orders.eu", "37 publishes wait"),
            event(61, .leaderElected, "warren1", queue: "orders.eu", term: 8),
            event(84, .caughtUp, "warren3", queue: "orders.eu", "the 37 confirmed, none twice"),
            event(141, .promoted, "warren3", queue: "payments", "10 unacked requeued"),
            event(142, .unavailable, "warren2", queue: "mail", "404 until it returns"),
        ].filter { $0.at <= now }
        answer.clients = .init(confirmed: 24_812, lost: 0, duplicated: 0)
        return answer
    }

    /// The monitor of the embedded engine at a time of the recorder. The monitor's own clock is 50 s ahead.
    static func monitor(
        now: Milliseconds = 17_000, _ change: (inout MonitorState) -> Void = { _ in }
    ) -> MonitorState {
        var capabilities = EndpointCapabilities.embedded(version: "1")
        capabilities.injectsFaults = true
        capabilities.recordsTimeline = true
        let time = Duration(recorded: 50_000 + now)
        return Fixture.monitor(
            { monitor in
                monitor.endpoint = "demo@local"
                monitor.endpoints = ["demo@local"]
                monitor.nodes.value = nodes.map { name in
                    var node = Fixture.nodes[0]
                    node.name = name
                    node.running = name != "warren2" || now < incident
                    return node
                }
                monitor.faults = Sample(value: faults(isCrashed: now >= incident), sampledAt: time)
                monitor.clusterLog.merge(answer(now: min(now, 9_750)))
                if now > 9_750 { monitor.clusterLog.merge(answer(now: now)) }
                monitor.timeline = Sample(value: answer(now: now), sampledAt: time)
                monitor.timeline.interval = .milliseconds(250)
                monitor.watched = monitor.clusterLog.queues.map(\.id)
                let listed = (monitor.queues.value?.items ?? []).filter { $0.name != "reports" }
                monitor.queues.value?.items = listed.map { monitor.watched.contains($0.id) ? $0 : mirrored($0) }
                monitor.time = time
                change(&monitor)
            }, capabilities: capabilities)
    }

    /// The state that a confirmation reads again, while all nodes run.
    static func cluster(_ state: ConsoleState) -> ClusterSnapshot {
        ClusterSnapshot(
            queues: infos, queueCount: infos.count, nodes: state.monitor.cluster.nodes,
            links: faults(isCrashed: false).links)
    }

    static func faults(isCrashed: Bool) -> FaultState {
        FaultState(
            nodes: nodes.map { .init(name: $0, state: $0 == "warren2" && isCrashed ? .crashed : .running) },
            links: [["warren1", "warren2"], ["warren1", "warren3"], ["warren2", "warren3"]].map { .init(between: $0) })
    }

    /// A console that has watched the cluster until `now`, with an update every 250 ms.
    static func console(
        now: Milliseconds = 17_000, columns: Int = 80, rows: Int = 24, isReadOnly: Bool = false,
        panel: PanelID = .failover, _ change: (inout MonitorState) -> Void = { _ in }
    ) throws -> ConsoleState {
        let settings = ConsoleSettings(themes: try Fixture.themes.get(), isReadOnly: isReadOnly)
        let first = monitor(now: 9_500, change)
        var state = ConsoleState(
            settings: settings, monitor: first, size: Size(columns: columns, rows: rows), panel: panel)
        state[FailoverPanel.self].faultedNodes = ["warren2"]
        var examiner = Examiner()
        for time in stride(from: 9_500, through: now.count, by: 250).map({ Milliseconds($0) }) {
            var next = monitor(now: time, change)
            next.clusterLog = state.monitor.clusterLog
            if time > 9_500 { next.clusterLog.merge(answer(now: time)) }
            change(&next)
            examiner.examine(&next)
            _ = state.update(.monitor(next), at: next.time)
        }
        return state
    }
}

extension ConsoleState {
    /// The lines of the Failover panel alone, at a size that does not depend on the parts around it.
    func picture(columns: Int = 80, rows: Int = 20) -> [String] {
        var canvas = Canvas(Size(columns: columns, rows: rows), theme: theme)
        draw(.failover, in: Rect(canvas.size), &canvas)
        return (0..<rows).map { String(canvas.frame.line($0).reversed().drop { $0 == " " }.reversed()) }
    }

    /// The first line of that picture with a text.
    func pictured(_ text: String) -> String { picture().first { $0.contains(text) } ?? "" }

    /// Whether the picture shows the present.
    var isPictureLive: Bool { picture().contains { $0.contains(/\bnow +(CONFIRMS|OUTAGE|NO LEADER)/) } }
}
