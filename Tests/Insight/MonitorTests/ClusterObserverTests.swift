import Testing
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// Looks at a cluster of three nodes through node "c". Each look takes 100 ms.
private struct Watcher {
    private var observer = ClusterObserver()
    /// Milliseconds since each node started; nil if the broker does not report it.
    var uptimes: [String: Int] = [:]

    var isMailDurable = true

    init() { observer.nodeListInterval = 60_000 }

    var log: ClusterLog { observer.log }

    /// Looks at nodes and queues at a second. `hidesMail`: the broker says that "mail" does not exist.
    mutating func see(
        _ second: Double, orders: String?, mail: String? = "a", down: String? = nil, hidesMail: Bool = false
    ) {
        seeNodes(second, down: down)
        let queues = [queue(true, orders)] + (hidesMail ? [] : [queue(false, mail)])
        observer.record(queues.map { QueueLeadership($0) }, from: Milliseconds(seconds: second) - 100)
        let members = ["a", "b", "c"].map { name in
            var member = ReplicaStatus(node: name)
            let role = name == orders ? "leader" : "follower"
            member.state = name == down ? "noconnection" : role
            return member
        }
        observer.record(members, of: queues[0].id, from: Milliseconds(seconds: second) - 100)
    }

    /// Looks at the nodes alone.
    mutating func seeNodes(_ second: Double, down: String? = nil) {
        let nodes = ["a", "b", "c"].map { name in
            var node = NodeInfo(name: name)
            node.running = name != down
            node.uptime = uptimes[name]
            return node
        }
        let time = Milliseconds(seconds: second)
        observer.advance(to: time, wallClock: second)
        observer.record(NodeSignal(node: "c", from: time - 100, to: time, answer: .init(nodes)))
    }

    mutating func watchNothing() { observer.watch([]) }

    /// Reads a list of queues.
    mutating func list(_ second: Double, orders: String?) {
        observer.advance(to: Milliseconds(seconds: second), wallClock: second)
        observer.record(
            [queue(true, orders), queue(false, "a")].map { QueueLeadership($0) },
            from: Milliseconds(seconds: second) - 100)
    }

    private func queue(_ isQuorum: Bool, _ leader: String?) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: isQuorum ? "orders" : "mail")
        queue.type = isQuorum ? "quorum" : "classic"
        queue.leader = isQuorum ? leader : nil
        queue.node = leader
        queue.durable = isQuorum || isMailDurable
        queue.members = isQuorum ? ["a", "b", "c"] : nil
        // A broker reports "running" even for a queue on a dead node.
        queue.state = "running"
        return queue
    }

    func line(_ name: String) -> FailoverTimeline.QueueLine? {
        FailoverTimeline(log, width: 40).queues.first { $0.id.name == name }
    }
}

@Test("a loss is known to lie between two looks, and a time without a leader to lie between two bounds")
func boundsOfLoss() throws {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    watcher.see(2, orders: "a")
    watcher.see(3, orders: nil, down: "a")
    watcher.see(4, orders: nil, down: "a")
    watcher.see(5, orders: "b", down: "a")
    let incident = try #require(watcher.log.incidents.first)
    #expect(watcher.log.incidents.count == 1 && incident.cause.kind == .nodeDown && incident.cause.node == "a")
    #expect(incident.earliest == 1_900 && incident.at == 2_900)
    // Without a leader from 2.9 s, or up to 1.0 s earlier, until a time between 3.9 s and 5.0 s.
    #expect(watcher.line("orders")?.leaderlessTime == .init(least: 1_000, most: 3_100))
    #expect(watcher.line("orders")?.outage == .notMeasured)
    // The broker still reports the queue as running.
    #expect(watcher.line("mail")?.leader == nil)
    #expect(watcher.line("mail")?.leaderlessTime == .init(least: 2_000))
}

@Test("the outage of a queue that was not watched for a while is not said to last")
func unwatchedDuringOutage() throws {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    for second in [2.0, 3] { watcher.see(second, orders: nil, down: "a") }
    watcher.watchNothing()
    for second in [8.0, 9] { watcher.see(second, orders: "b", down: "a") }
    let orders = try #require(watcher.log.queues.first { $0.id.name == "orders" })
    #expect(watcher.log.periods(of: orders).map(\.end?.state) == [.unknown])
    #expect(watcher.line("orders")?.leaderlessTime == .init(least: 1_000))
}

@Test("a leader that is there again at the next look was away for less than lies between the looks")
func quickElection() {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    watcher.see(2.4, orders: "b", down: "a")
    #expect(watcher.log.events.filter { $0.queue == "orders" }.map(\.kind) == [.leaderLost, .leaderElected])
    #expect(watcher.line("orders")?.leaderlessTime == .init(least: 0, most: 1_500))
}

@Test("leaders that are spread over nodes that run are no loss")
func spreading() {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    watcher.see(2, orders: "b")
    #expect(watcher.log.incidents.isEmpty)
    #expect(watcher.log.events.map(\.kind) == [.leaderElected])
}

@Test("a queue that has no leader at one look, with all nodes up, is no loss; at the second it is")
func caughtWhileSpreading() {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    watcher.see(2, orders: nil)
    watcher.see(3, orders: "b")
    #expect(watcher.log.events.map(\.kind) == [.leaderElected])
    watcher.see(4, orders: nil)
    #expect(watcher.log.incidents.isEmpty)
    watcher.see(5, orders: nil)
    #expect(watcher.log.incidents.map(\.cause.kind) == [.leaderLost])
}

@Test("a leader whose node is seen to be down one look later is one loss with its node")
func nodeSeenLate() {
    var watcher = Watcher()
    watcher.see(1, orders: "a")
    watcher.see(2, orders: nil)
    watcher.see(3, orders: "b", down: "a")
    #expect(watcher.log.incidents.map(\.cause.node) == ["a"])
    #expect(watcher.log.events.filter { $0.queue == "orders" }.map(\.kind) == [.leaderLost, .leaderElected])
}

@Test("a queue that is watched only since its node went down was lost with the node, also once it is back")
func watchedSinceLoss() throws {
    var watcher = Watcher()
    watcher.seeNodes(1)
    watcher.seeNodes(2, down: "a")
    watcher.see(5, orders: "b", down: "a")
    #expect(watcher.line("mail")?.leaderlessTime == .init(least: 3_000))
    watcher.see(9, orders: "b", down: "a")
    watcher.see(10, orders: "b")
    #expect(watcher.line("mail")?.leaderlessTime == .init(least: 7_000, most: 9_100))
    // The node was down at the first look: the queue had no leader until the node was back.
    var late = Watcher()
    late.see(10, orders: "b", down: "a")
    for second in [11.0, 12] { late.see(second, orders: "b") }
    let cells = try #require(late.line("mail")).leaderless
    #expect(cells.contains(true) && cells.last == .some(false))
}

@Test(
    "a queue that the broker hides while its node is down is back with that node if it is durable",
    arguments: [true, false])
func hiddenWhileDown(isDurable: Bool) {
    var watcher = Watcher()
    watcher.isMailDurable = isDurable
    watcher.see(1, orders: "b")
    watcher.see(2, orders: "b", down: "a", hidesMail: true)
    watcher.see(3, orders: "b", down: "a", hidesMail: true)
    #expect(watcher.line("mail")?.leaderlessTime == .init(least: 1_000))
    watcher.see(4, orders: "b", hidesMail: true)
    #expect(watcher.line("mail")?.leaderlessTime == .init(least: 1_000, most: isDurable ? 3_100 : nil))
    #expect(watcher.line("mail")?.isLeaderUnknown == !isDurable)
}

@Test("nothing is drawn of the time before the first look, nor of the time to come")
func beforeFirstLook() throws {
    var watcher = Watcher()
    watcher.see(100, orders: "b", down: "a")
    let first = FailoverTimeline(watcher.log, width: 40, focus: QueueID(vhost: "/", name: "orders"))
    for lane in first.lanes {
        #expect(lane.phases.dropLast().allSatisfy { $0 == nil } && lane.phases.last != .some(nil))
    }
    #expect(first.lanes.map { $0.phases.last } == [.down, .leader, .follower])
    for line in first.queues { #expect(line.leaderless.dropLast().allSatisfy { $0 == nil }) }
    #expect(first.queues.map { $0.leaderless.last } == [true, false], "the worst queue comes first")
    watcher.see(101, orders: "b", down: "a")
    watcher.see(102, orders: "c", down: "b")
    let incident = FailoverTimeline(watcher.log, width: 40)
    let now = try #require(incident.window.place(of: 102_000))
    #expect(incident.queues.allSatisfy { $0.leaderless[(now + 1)...].allSatisfy { $0 == nil } })
}

@Test("a node that was down and up again between two looks has restarted")
func missedRestart() {
    var watcher = Watcher()
    watcher.uptimes = ["a": 90_000, "b": 80_000]
    watcher.see(1, orders: "a")
    watcher.uptimes = ["a": 4_000, "b": 105_000]
    watcher.see(26, orders: "b")
    #expect(watcher.log.events.filter { $0.kind == .restarted }.map { "\($0.node) \($0.at.count)" } == ["a 26000.0"])
}

@Test(
    "a loss is noticed from nodes and lists alone, while no queue is looked at; an old list ends none")
func noticedElsewhere() {
    var watcher = Watcher()
    watcher.seeNodes(1)
    watcher.list(2, orders: "a")
    watcher.seeNodes(6, down: "a")
    #expect(watcher.log.events.map(\.kind) == [.nodeDown, .leaderLost, .unavailable])
    // A list can be some seconds old: it does not end the loss.
    watcher.list(7, orders: "a")
    #expect(watcher.log.events.count == 3)
    watcher.list(12, orders: "b")
    #expect(watcher.line("orders")?.leaderlessTime == .init(least: 0, most: 11_100))
}

@Test("a classic queue is back with its node, also while only lists are read")
func backWithItsNode() {
    var watcher = Watcher()
    watcher.seeNodes(1)
    watcher.list(2, orders: "b")
    for second in [6.0, 50] { watcher.seeNodes(second, down: "a") }
    watcher.seeNodes(54)
    for second in [55.0, 160] { watcher.list(second, orders: "b") }
    #expect(watcher.log.events.map(\.kind) == [.nodeDown, .unavailable, .nodeServing, .available])
    #expect(watcher.log.events.last?.at == 54_000)
}

@Test("a first look sees what is down, not when that began")
func firstPoll() {
    var watcher = Watcher()
    watcher.see(1, orders: "b", down: "a")
    #expect(watcher.log.incidents.isEmpty)
    #expect(watcher.line("mail")?.leader == nil && watcher.line("mail")?.leaderless.contains(true) == true)
    var state = MonitorState(endpoints: [])
    state.clusterLog = watcher.log
    let report = FailoverReport(state)
    #expect(report.down == ["a"] && report.incident == nil)
    #expect(report.queues.map(\.leader) == [nil, "b"])
    #expect(report.stillSafe.contains("mail is down."))
}

@Test("a queue on the small side is available through all of its members there, even if one is found cut off later")
func smallSideFoundNodeByNode() {
    var observer = ClusterObserver()
    observer.nodeListInterval = 60_000
    observer.isAsked = true
    let names = ["a", "b", "c", "d", "e"]
    var ledger = QueueInfo(vhost: "/", name: "ledger")
    ledger.type = "quorum"
    ledger.leader = "e"
    ledger.members = ["a", "d", "e"]
    func hear(_ answer: NodeSignal.Answer, from node: String) {
        observer.record(NodeSignal(node: node, from: observer.log.now - 100, to: observer.log.now, answer: answer))
    }
    for second in 1...8 {
        let isSplit = second > 2
        observer.advance(to: Milliseconds(seconds: Double(second)), wallClock: Double(second))
        var reaches = Dictionary(uniqueKeysWithValues: names.map { ($0, NodeSignal.Reach.up) })
        if !isSplit {
            hear(.list(reaches, drained: []), from: "a")
            observer.record([QueueLeadership(ledger)], from: observer.log.now - 100)
        }
        for name in names { hear(.heartbeat(.answers), from: name) }
        if isSplit { reaches["e"] = .gone }
        hear(.members(reaches), from: "b")
        // The majority misses the second node only in its last report.
        if second == 8 { reaches["d"] = .silent }
        hear(.members(reaches), from: "a")
    }
    let members = ["a": "noconnection", "d": "follower", "e": "leader"].sorted(by: <).map { node, state in
        var member = ReplicaStatus(node: node)
        member.state = state
        return member
    }
    observer.record(members, of: ledger.id, from: observer.log.now - 50)
    #expect(observer.log.cluster.sides.first == ["e"])
    #expect(observer.log.events.filter { $0.kind == .confined }.map(\.text) == ["d and e"])
}
