import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// A cluster of three nodes. warren2 crashes at 10,000 ms while publishers send to five queues.
enum FailoverFixture {
    static let incident: Milliseconds = 10_000
    static let nodes = ["warren1", "warren2", "warren3"]

    /// A queue's confirms from `start` to `now`: `count` every `every` milliseconds, none during `silent`.
    static func confirms(
        _ name: String, _ type: QueueType, count: Int = 8, every: Milliseconds = 10,
        silent: ClosedRange<Milliseconds>? = nil,
        leader: String?, members: [String]? = nil, online: [String]? = nil, from start: Milliseconds = 5_000,
        now: Milliseconds
    ) -> ClusterTimeline.Queue {
        let buckets = Int((now - start) / 10)
        let confirms = (0..<buckets).map { bucket -> Int in
            let time = start + Milliseconds(bucket) * 10
            if let silent, silent.contains(time) { return 0 }
            return every * (time / every).rounded() == time ? count : 0
        }
        return ClusterTimeline.Queue(
            vhost: "/", name: name, type: type, leader: leader, members: members ?? nodes,
            online: online ?? members ?? nodes, start: start, confirms: confirms)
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

    /// The endpoint's answer at a time, with the crash of warren2 in it.
    static func answer(now: Milliseconds = 17_000, from start: Milliseconds = 5_000) -> ClusterTimeline {
        let isBefore = now < incident
        var answer = ClusterTimeline(now: now, wallClock: 1_764_241_334 + (now - incident) / 1_000)
        answer.nodes = nodes.map {
            ClusterTimeline.Node(name: $0, state: $0 == "warren2" && !isBefore ? .crashed : .running)
        }
        let online = isBefore ? nodes : ["warren1", "warren3"]
        answer.queues = [
            confirms(
                "orders.eu", "quorum", silent: 10_000...10_079, leader: isBefore ? "warren2" : "warren1",
                online: online,
                from: start, now: now),
            confirms(
                "payments", "mirrored", count: 3, silent: 10_000...10_139, leader: isBefore ? "warren2" : "warren3",
                online: online, from: start, now: now),
            confirms(
                "mail", "classic", count: 2, silent: 10_000...99_000, leader: isBefore ? "warren2" : nil,
                members: ["warren2"], online: isBefore ? ["warren2"] : [], from: start, now: now),
        ]
        let events = [
            event(0, .nodeDown, "warren2", by: true, "process died, links closed"),
            event(2, .leaderLost, "warren2", queue: "orders.eu", "37 publishes wait"),
            event(61, .leaderElected, "warren1", queue: "orders.eu", term: 8),
            event(141, .promoted, "warren3", queue: "payments", "10 unacked requeued"),
            event(142, .unavailable, "warren2", queue: "mail", "404 until it returns"),
        ]
        answer.events = events.filter { $0.at <= now }
        answer.clients = ClusterTimeline.Clients(confirmed: 24_812, lost: 0, duplicated: 0)
        return answer
    }

    static func recording(now: Milliseconds = 17_000) -> ClusterLog {
        var recording = ClusterLog()
        recording.merge(answer(now: min(now, 9_750)))
        if now > 9_750 { recording.merge(answer(now: now)) }
        return recording
    }
}

extension QueueInfo {
    /// A durable queue whose members are all online. The first leads it.
    static func placed(_ name: String, _ type: QueueType = .classic, on members: [String]) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.durable = true
        queue.node = members.first
        guard type != .classic else { return queue }
        queue.leader = members.first
        queue.members = members
        queue.online = members
        return queue
    }
}
