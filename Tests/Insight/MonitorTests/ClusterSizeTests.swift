import Testing
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

private let five = ["a", "b", "c", "d", "e"]

private func status(_ members: [String], silent: [String] = []) -> [ReplicaStatus] {
    members.map { name in
        var member = ReplicaStatus(node: name)
        member.state = silent.contains(name) ? "unknown" : "follower"
        return member
    }
}

extension ClusterObserver {
    /// An observer that has heard each node list all of them.
    fileprivate init(of names: [String], uptime: Int? = nil) {
        self = .asking
        for name in names { list(names, by: name, uptime: uptime, at: 0) }
    }

    fileprivate mutating func list(
        _ names: [String], by node: String, gone: [String] = [], uptime: Int? = nil, at time: Milliseconds
    ) {
        let reaches = Dictionary(
            uniqueKeysWithValues: names.map { ($0, gone.contains($0) ? NodeSignal.Reach.gone : .up) })
        let statistics = uptime.map { uptime in NodeSignal.Statistics(uptimes: reaches.mapValues { _ in uptime }) }
        take(NodeSignal(node: node, from: time, to: time, answer: .list(reaches, drained: [], statistics: statistics)))
    }

    fileprivate mutating func beat(_ names: [String], _ answer: Heartbeat = .answers, at time: Milliseconds) {
        for name in names { take(NodeSignal(node: name, from: time, to: time, answer: .heartbeat(answer))) }
    }

    /// Each node answers its heartbeat, and reports some queues with the members of the other side as silent.
    fileprivate mutating func round(_ names: [String], apart: [String], queues: [[String]], at time: Milliseconds) {
        beat(names, at: time)
        for name in names {
            let silent = names.filter { apart.contains($0) != apart.contains(name) }
            let answer = NodeSignal.Answer(queues.map { status($0, silent: silent) }, by: name)
            take(NodeSignal(node: name, from: time, to: time, answer: answer))
        }
    }
}

@Test("when five nodes split into three and two, the two are cut off, although they are the majority of a queue")
func fiveNodesSplit() {
    var observer = ClusterObserver(of: five)
    for second in 1...30 {
        observer.round(
            five, apart: ["d", "e"], queues: [["a", "b", "d"], ["c", "d", "e"]], at: Milliseconds(second) * 1_000)
        #expect(observer.states.prefix(3).allSatisfy { $0 == .running })
        if second >= 4 { #expect(observer.states.suffix(2) == [.cutOff, .cutOff], "after \(second) s") }
    }
    #expect(observer.cluster.sides == [["d", "e"], ["a", "b", "c"]] && observer.cluster.cutLinks.isEmpty)
}

@Test("the status of one queue on three of five nodes blames no node")
func partialStatus() {
    var observer = ClusterObserver(of: five)
    for second in 1...10 {
        let answer = NodeSignal.Answer([status(["c", "d", "e"], silent: ["c"])], by: "d")
        observer.take(
            NodeSignal(node: "d", from: Milliseconds(second) * 1_000, to: Milliseconds(second) * 1_000, answer: answer))
    }
    #expect(observer.states.map(\.isAway) == [false, false, false, false, false])
}

@Test("when four nodes split into halves, neither half has a majority, and that does not flip")
func evenSplit() {
    let four = Array(five.prefix(4))
    var observer = ClusterObserver(of: four)
    for second in 1...20 {
        observer.round(
            four, apart: ["c", "d"], queues: [["a", "b", "c"], ["b", "c", "d"]], at: Milliseconds(second) * 1_000)
        if second >= 4 { #expect(observer.states.allSatisfy { $0 == .cutOff }, "after \(second) s") }
    }
    #expect(observer.cluster.lacksMajority && observer.cluster.sides == [["a", "b"], ["c", "d"]])
}

@Test("when the follower of two nodes is killed, the queue's failure is put on that node")
func oneOfTwoKilled() {
    var observer = ClusterObserver(of: ["a", "b"])
    observer.record([QueueLeadership(.placed("orders", .quorum, on: ["a", "b"]))], from: 0)
    for time in [Milliseconds(1_000), 2_000, 3_000] {
        observer.beat(["b"], .refused, at: time)
        observer.list(["a", "b"], by: "a", gone: ["b"], at: time)
    }
    #expect(observer.states == [.running, .down])
    #expect(observer.log.events.map { "\($0.subject) on \($0.node)" } == ["b on b", "orders on b"])
}

@Test("when all nodes refuse connections nothing is safe, and their uptimes later give the outage as a range")
func totalOutage() throws {
    let three = Array(five.prefix(3))
    var observer = ClusterObserver(of: three, uptime: 900_000)
    observer.record([QueueLeadership(.placed("mail", on: ["a"]))], from: 0)
    observer.beat(three, at: 1_000)
    for second in 2...56 {
        observer.beat(three, .refused, at: Milliseconds(second) * 1_000)
        #expect(observer.cluster.hasUnknownNodes && StillSafe(observer.log).sentence.hasPrefix("Safety is unknown"))
    }
    observer.beat(three, at: 57_000)
    for name in three { observer.list(three, by: name, uptime: 9_000, at: 58_000) }

    let incident = try #require(observer.log.incidents.last)
    #expect(observer.log.incidents.count == 1 && observer.log.restarts(in: incident).map(\.node) == three)
    #expect(incident.earliest <= 1_000 && (57_000...58_000).contains(incident.at))
    let timeline = FailoverTimeline(observer.log, width: 60, showsRepair: true)
    #expect(timeline.queues.map(\.wasDown) == [true] && timeline.queues[0].downTime?.most ?? 0 >= 55_000)
    let middle = try #require(timeline.window.place(of: 30_000))
    #expect(timeline.lanes.map { $0.phases[middle] } == [.unknown, .unknown, .unknown])
}

@Test("the watched queues have a member on every node, also if the busiest ones do not")
func watchedQueuesCoverAllNodes() {
    let busy = (1...12).map { number -> QueueInfo in
        var queue = QueueInfo.placed("busy.\(number)", .quorum, on: ["a", "b", "c"])
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(1_000, rate: 100)
        return queue
    }
    var list = WatchList()
    list.update(from: Page(whole: busy + [.placed("quiet", .quorum, on: ["c", "d", "e"])]), QueuePageRequest())
    #expect(list.queues.count == ClusterTimeline.watchedMax && list.queues.contains { $0.name == "quiet" })
}

@Test("a queue that is not watched keeps the cluster from being safe, if most of its members are away")
func unwatchedQueueWithoutMajority() {
    var log = ClusterLog()
    log.merge(
        ClusterTimeline(
            now: 1, wallClock: 0, nodes: five.map { .init(name: $0, state: $0 < "d" ? .running : .crashed) }))
    let safe = StillSafe(log, listed: [.placed("orders", .quorum, on: ["c", "d", "e"])])
    #expect(!safe.isSafe && safe.sentence.contains("too few members of orders"))
    #expect(!StillSafe(log, hasAllQueues: false).isSafe && StillSafe(log).isSafe)
    let withStream = StillSafe(log, listed: [.placed("log", .stream, on: five)])
    #expect(!withStream.isSafe && withStream.sentence.contains("rabbitmq-streams stream_status"))
}

@Test(
    "a queue that is not watched is not called safe with a stopped member, or with members on nodes that were removed")
func unwatchedQueueWithMissingMembers() {
    var log = ClusterLog()
    log.merge(ClusterTimeline(now: 1, wallClock: 0, nodes: five.map { .init(name: $0, state: .running) }))
    var orders = QueueInfo.placed("orders", .quorum, on: ["a", "b", "c"])
    #expect(StillSafe(log, listed: [orders]).sentence.hasSuffix("If one node fails, no replicated queue stops."))
    orders.online = ["a", "b"]
    let withStoppedMember = StillSafe(log, listed: [orders])
    #expect(
        !withStoppedMember.isSafe && withStoppedMember.sentence.hasPrefix("A member of orders is listed as offline"))
    let withOneRemoved = StillSafe(log, listed: [.placed("orders", .quorum, on: ["a", "b", "x"])])
    #expect(withOneRemoved.sentence.hasSuffix("If one more node fails, orders stops."))
    #expect(StillSafe(log, listed: [.placed("orders", .quorum, on: ["a", "x", "y"])]).inMinority == ["orders"])
}

@Test("members on Warren's own nodes in a minority do not count, although those nodes run")
func embeddedSplit() {
    var timeline = ClusterTimeline(
        now: 1, wallClock: 0, nodes: five.map { .init(name: $0, state: $0 < "d" ? .running : .minority) })
    timeline.queues = [
        .init(
            vhost: "/", name: "orders", type: .quorum, leader: "d", members: ["c", "d", "e"], online: ["c", "d", "e"])
    ]
    var log = ClusterLog()
    log.merge(timeline)
    #expect(StillSafe(log).inMinority == ["orders"] && log.queues[0].leader == nil)
}

@Test("healing a node ends the cuts of its links, and of no others")
func healedLinks() {
    let events: [ClusterTimeline.Event] = [
        .init(at: 1, kind: .cut, node: "a", fault: .link("a", "d", .cut)),
        .init(at: 2, kind: .cut, node: "b", fault: .link("b", "e", .cut)),
        .init(at: 9, kind: .healed, node: "d", fault: .node("d", .heal)),
    ]
    var log = ClusterLog()
    log.merge(ClusterTimeline(now: 10, wallClock: 0, events: events))
    #expect(log.linkPeriods.map(\.end?.at) == [9, nil])
}

@Test("a console that is opened after a crash does not draw today's leader as the leader before it")
func openedAfterCrash() {
    var answer = FailoverFixture.answer()
    answer.events = [FailoverFixture.event(0, .nodeDown, "warren2", by: true)]
    var log = ClusterLog()
    log.merge(answer)
    let lanes = FailoverTimeline(log, width: 43).lanes
    #expect(lanes[0].phase == .leader && !lanes[0].phases.contains(.leader))
}

@Test("the selection goes to a queue whose leader has changed")
func focusAfterIncident() {
    var answer = FailoverFixture.answer()
    answer.queues.insert(FailoverFixture.confirms("calm", "quorum", leader: "warren3", now: 17_000), at: 0)
    var log = ClusterLog()
    log.merge(answer)
    #expect(log.defaultFocus?.id.name == "orders.eu")
}

@Test(
    "an incident with its repair takes at least a third of the width, with some time before it",
    arguments: [Milliseconds(1_000), 5_200, 14_000, 45_000])
func incidentFillsWidth(length: Milliseconds) throws {
    var answer = FailoverFixture.answer(now: FailoverFixture.incident + length + 100)
    answer.nodes[1].state = .running
    answer.events.append(FailoverFixture.event(length, .nodeServing, "warren2"))
    var log = ClusterLog()
    log.merge(answer)
    for width in [43, 70, 140] {
        let window = FailoverTimeline(log, width: width, showsRepair: true).window
        let begin = try #require(window.place(of: FailoverFixture.incident))
        let end = try #require(window.place(of: FailoverFixture.incident + length))
        #expect(begin >= width / 12 && (end - begin) * 3 >= width, "\(width) cells of \(window.cell) ms")
    }
}

@Test(
    "a node's short name is the part that differs from the other nodes",
    arguments: [
        (["warren1@localhost", "warren2@localhost"], "warren2"), (["rabbit@mq-1", "rabbit@mq-10"], "mq-10"),
        ((1...2).map { "rabbit@orders-mq-server-\($0).orders-mq-nodes.payments-prod" }, "server-2"),
        (["rabbit@10.0.1.17", "rabbit@10.0.1.18"], "10.0.1.18"),
        (["rabbit@ip-10-0-1-7.ec2.internal", "rabbit@ip-10-0-2-9.ec2.internal"], "ip-10-0-2-9"),
        (["rabbit@mq.paris.example", "rabbit@mq.lyon.example"], "lyon"), (["one@a", "two@b"], "two@b"),
        (["rabbit@mq", "rabbit@mq-2"], "mq-2"),
        (["rabbit@orders-mq-server-0.orders-mq-nodes.prod"], "orders-mq-server-0"), (["", "@"], "@"),
    ])
func shortNames(names: [String], last: String) {
    #expect(ShortNames(names).shorten("\(names[names.count - 1]) is down") == "\(last) is down")
}
