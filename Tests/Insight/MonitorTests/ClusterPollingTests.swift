import Synchronization
import Testing
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

private let embedded: EndpointCapabilities = {
    var capabilities = EndpointCapabilities.embedded(version: "1")
    capabilities.injectsFaults = true
    capabilities.recordsTimeline = true
    return capabilities
}()
private let queue = QueueID(vhost: "/", name: "orders")

/// A monitor that watches one queue. All its requests were answered at time 0.
private func rig(_ capabilities: EndpointCapabilities, visible: Set<Resource>) -> MonitorRig {
    var rig = MonitorRig(capabilities, visible: visible)
    rig.queues = [QueueInfo(queue.name, ready: 0)]
    rig.run(until: 0)
    return rig
}

@Test(
    "the timeline of the embedded engine is asked for four times a second while it is shown, once while it is not",
    arguments: [true, false])
func timelinePace(isShown: Bool) {
    var rig = rig(embedded, visible: isShown ? [.timeline] : [])
    #expect(rig.run(until: 1).count { $0 == .timeline(watching: [queue]) } == (isShown ? 4 : 1))
}

@Test(
    "the timeline of another Warren is asked for once a second; while it is not shown less, and its watch list stays",
    arguments: [true, false])
func remoteTimelinePace(isShown: Bool) {
    var rig = rig(
        EndpointCapabilities(product: .warren, version: "1", recordsTimeline: true), visible: isShown ? [.timeline] : []
    )
    #expect(rig.run(until: 5).count { $0 == .timeline(watching: isShown ? [queue] : nil) } == (isShown ? 5 : 1))
}

@Test("an endpoint that records nothing is asked who leads the watched queues, while that is shown")
func leadershipPace() {
    var rig = rig(.rabbit, visible: [.timeline, .leadership])
    #expect(rig.run(until: 1) == [.leadership([queue])])
    #expect((rig.send(.watch([])) + rig.run(until: 4)).isEmpty)
}

@Test("faults and the timeline are requested only from an endpoint that has them")
func optionalResources() {
    func asked(_ capabilities: EndpointCapabilities) -> Set<Query> {
        Set(rig(capabilities, visible: [.faults, .timeline]).sent.map(\.query))
    }
    #expect(asked(embedded).isSuperset(of: [.faults, .timeline(watching: [queue])]))
    #expect(asked(.ownEngine).isDisjoint(with: [.faults, .timeline(watching: [queue])]))
}

@Test("other queues to watch are asked for at once")
func watching() {
    var rig = rig(embedded, visible: [.timeline])
    let other = [QueueID(vhost: "/", name: "mail")]
    #expect(rig.send(.watch(other)) == [.timeline(watching: other)])
    #expect(rig.send(.watch(other)).isEmpty)
}

@Test(
    "an answer that is dropped, because other queues are watched by then, leaves no hole: its time is asked for again")
func droppedAnswer() {
    var rig = rig(embedded, visible: [.timeline])
    rig.run(until: 1)
    rig.roundTrip = 0.1
    rig.run(until: 1.25)
    rig.send(.watch([]))
    #expect(rig.run(until: 1.35) == [.timeline(watching: [])] && rig.core.cluster.timelineAskedAt == .seconds(1))
}

@Test("the queues with the most traffic are watched, replicated ones first, and stay as long as they are there")
func usualWatchList() {
    func info(_ name: String, _ type: QueueType, rate: Double) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(1, rate: rate)
        return queue
    }
    var list = WatchList(places: 5)
    var queues = [
        info("fast", "classic", rate: 900), info("slow", "quorum", rate: 5), info("a", "quorum", rate: 50),
        info("b", "quorum", rate: 50), info("c", "classic", rate: 10), info("d", "classic", rate: 20),
    ]
    for _ in 0..<WatchList.settling { list.update(from: Page(whole: queues), QueuePageRequest()) }
    #expect(list.queues.map(\.name) == ["a", "b", "slow", "fast", "d"])
    queues[4].messageStats?.publish = Measured(1, rate: 9_000)
    list.update(from: Page(whole: queues), QueuePageRequest())
    #expect(list.queues.map(\.name) == ["a", "b", "slow", "fast", "d"])
    queues.removeAll { $0.name == "a" }
    // A filtered list does not prove that a missing queue is gone.
    list.update(from: Page(whole: queues), QueuePageRequest(vhost: "/"))
    #expect(list.queues.map(\.name) == ["a", "b", "slow", "fast", "d"])
    list.update(from: Page(whole: queues), QueuePageRequest())
    #expect(list.queues.map(\.name) == ["b", "slow", "fast", "d", "c"])
    list.choose((0..<20).map { QueueID(vhost: "/", name: "q\($0)") })
    #expect(list.queues.count == ClusterTimeline.watchedMax)
    list.choose(nil)
    #expect(list.queues.map(\.name) == ["b", "slow", "fast", "d", "c"])
}

/// Twelve queues, spread over three nodes in turn. "q02", "q05", "q08" and "q11" are classic queues on "c".
private func twelve(electing leader: String? = nil) -> [QueueInfo] {
    (0..<12).map { number in
        var queue = QueueInfo(vhost: "/", name: number < 10 ? "q0\(number)" : "q\(number)")
        queue.node = ["a", "b", "c"][number % 3]
        queue.type = number % 3 == 2 ? "classic" : "quorum"
        // RabbitMQ 4.3 reports "running" for a queue on a dead node too.
        queue.state = "running"
        if queue.type == "quorum" {
            queue.leader = queue.node == "b" ? leader ?? "b" : queue.node
            queue.members = ["a", "b", "c"]
        }
        return queue
    }
}

@Test("ten queues are watched, and those that a dead node held alone or led come first, also when others lead them")
func hitQueuesFirst() {
    var list = WatchList()
    func offer(_ queues: [QueueInfo], down: Set<String> = []) {
        list.update(from: Page(whole: queues), QueuePageRequest())
        list.findAffected(queues, down: down)
    }
    offer(twelve())
    #expect(list.queues.count == 10)
    offer(twelve(), down: ["c"])
    #expect(list.queues.count == 10 && list.queues.prefix(4).map(\.name) == ["q02", "q05", "q08", "q11"])
    offer(twelve())
    offer(twelve(electing: "a"), down: ["b"])
    #expect(list.queues.prefix(4).map(\.name) == ["q01", "q04", "q07", "q10"])
    // The node leads again before the list of nodes says that it is back.
    var early = twelve()
    early[0].leader = "b"
    offer(early, down: ["b"])
    #expect(list.queues.prefix(4).map(\.name) == ["q01", "q04", "q07", "q10"])
    // The node is back, but its queues stay watched to show the effect of the loss.
    offer(twelve(electing: "a"))
    #expect(list.queues.prefix(4).map(\.name) == ["q01", "q04", "q07", "q10"])
}

@Test("a watched quorum queue keeps its place during its election, however many classic queues its node has taken down")
func electionStaysWatched() {
    func queues(orders: String, others: String) -> [QueueInfo] {
        (0...12).map { number in
            var queue = QueueInfo(vhost: "/", name: number == 0 ? "orders" : "q\(number)")
            (queue.node, queue.type, queue.state) = number == 0 ? ("a", "quorum", orders) : ("a", "classic", others)
            return queue
        }
    }
    var list = WatchList()
    list.probed = (1...3).map { QueueID(vhost: "/", name: "probe.\($0)") }
    list.update(from: Page(whole: queues(orders: "running", others: "running")), QueuePageRequest())
    let before = Set(list.queues)
    #expect(before.contains(QueueID(vhost: "/", name: "orders")))
    // RabbitMQ 4.3.6 lists a quorum queue as down for a moment, and the classic ones until after their node is back.
    let lists: [(orders: String, others: String, down: Set<String>)] = [
        ("running", "running", ["a"]), ("down", "down", ["a"]), ("running", "down", ["a"]), ("running", "down", []),
    ]
    for (orders, others, down) in lists {
        list.findAffected(queues(orders: orders, others: others), down: down)
        #expect(Set(list.queues) == before)
    }
}

@Test("what a person added stays on the watch list whatever is hit, and what was taken away does not come back")
func chosenByHandStays() {
    var list = WatchList()
    list.update(from: Page(whole: twelve()), QueuePageRequest())
    let idle = twelve().map(\.id).filter { !list.queues.contains($0) }
    list.choose(list.queues + idle)
    #expect(list.queues.count == 10 && idle.allSatisfy(list.queues.contains))
    list.findAffected(twelve(), down: ["a", "b", "c"])
    #expect(list.queues.count == 10 && idle.allSatisfy(list.queues.contains))
    list.findAffected(twelve(), down: ["c"])
    #expect(list.queues.first?.name == "q02")
    list.choose(list.queues.filter { $0.name != "q02" })
    list.findAffected(twelve(), down: ["c"])
    #expect(!list.queues.contains(QueueID(vhost: "/", name: "q02")))
    #expect(list.queues.first?.name == "q05")
}

@Test("a queue without any traffic gives its place on the watch list to one that has some")
func idleWatched() {
    func info(_ name: String, _ type: QueueType, rate: Double?) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(1, rate: rate)
        return queue
    }
    func offer(_ rates: [Double?], to list: inout WatchList) {
        let queues = ["a", "b", "c", "d", "e", "f", "g"].enumerated().map { place, name in
            info(name, name == "g" ? "quorum" : "classic", rate: rates[place])
        }
        list.update(from: Page(whole: queues), QueuePageRequest())
    }
    var list = WatchList(places: 5)
    offer([nil, nil, nil, nil, nil, nil, nil], to: &list)
    #expect(list.queues.map(\.name) == ["g", "a", "b", "c", "d"])
    offer([0, 0, 7, 0, 0, 0, 0], to: &list)
    #expect(list.queues.map(\.name) == ["g", "a", "b", "c", "d"], "one that is watched already moves nothing")
    offer([0, 0, 0, 0, 30, 20, 0], to: &list)
    #expect(list.queues.map(\.name) == ["g", "e", "f", "c", "a"])
    offer([9, 9, 9, 9, 9, 9, 9], to: &list)
    #expect(list.queues.map(\.name) == ["g", "e", "f", "c", "a"])
}

@Test("classic queues that confirm are watched beside the replicated ones, rather one whose node leads none of those")
func watchedBesideReplicated() {
    func info(_ name: String, _ type: QueueType, on node: String, rate: Double?) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.node = node
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(1, rate: rate)
        return queue
    }
    func queues(areRatesKnown: Bool) -> Page<QueueInfo> {
        func rate(_ rate: Double) -> Double? { areRatesKnown ? rate : nil }
        return Page(
            whole: (1...5).map { info("wide\($0)", "quorum", on: "a", rate: rate(100)) } + [
                info("audit", "classic", on: "a", rate: rate(60)), info("invoices", "classic", on: "b", rate: rate(90)),
                info("mail", "classic", on: "a", rate: rate(150)), info("rare", "classic", on: "c", rate: rate(0.5)),
            ])
    }
    var list = WatchList(places: 5)
    list.update(from: queues(areRatesKnown: false), QueuePageRequest())
    list.update(from: queues(areRatesKnown: true), QueuePageRequest())
    #expect(list.queues.map(\.name) == ["wide1", "wide2", "wide3", "wide4", "invoices"])
    // The node of "invoices" is down: the queue must stay watched.
    var hurt = queues(areRatesKnown: true)
    hurt.items[6].messageStats = nil
    list.update(from: hurt, QueuePageRequest())
    #expect(list.queues.map(\.name) == ["wide1", "wide2", "wide3", "wide4", "invoices"])
    var few = queues(areRatesKnown: true)
    few.items.removeAll { ["wide3", "wide4", "wide5"].contains($0.name) }
    list = WatchList(places: 5)
    list.update(from: few, QueuePageRequest())
    #expect(list.queues.map(\.name) == ["wide1", "wide2", "invoices", "mail", "audit"])
}

@Test("a queue that never confirms what is published to it gives its place on the watch list to one that may")
func silentWatched() {
    func info(_ name: String, rate: Double) -> QueueInfo {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = "classic"
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(1, rate: rate)
        return queue
    }
    let infos = [info("audit", rate: 60)] + (1...4).map { info("q\($0)", rate: 50) } + [info("mail", rate: 40)]
    let page = Page(whole: infos)
    func recording(_ milliseconds: Int) -> ClusterLog {
        var recording = ClusterLog()
        var answer = ClusterTimeline(now: Milliseconds(milliseconds), wallClock: 0)
        answer.queues = ["audit", "q1"].map { name in
            ClusterTimeline.Queue(
                vhost: "/", name: name, type: "classic", start: 0,
                confirms: [Int](repeating: name == "audit" ? 0 : 1, count: milliseconds / 10))
        }
        recording.merge(answer)
        return recording
    }
    var list = WatchList(places: 5)
    for _ in 0..<10 { list.update(from: page, QueuePageRequest()) }
    #expect(list.queues.map(\.name) == ["audit", "q1", "q2", "q3", "q4"])
    list.findSilentQueues(in: recording(4_000))
    list.update(from: page, QueuePageRequest())
    #expect(list.queues.map(\.name).contains("audit"))
    list.findSilentQueues(in: recording(6_000))
    list.update(from: page, QueuePageRequest())
    #expect(list.queues.map(\.name) == ["q1", "q2", "q3", "q4", "mail"])
    // No other queue is left: a queue without confirms is better than none.
    list.update(from: Page(whole: Array(infos.dropLast())), QueuePageRequest())
    #expect(list.queues.map(\.name) == ["q1", "q2", "q3", "q4", "audit"])
}

@Test("a console that shows very many queues part by part does not remember all of them")
func forgottenQueues() {
    var list = WatchList()
    for page in 1...50 {
        let queues = (1...1_000).map { number in
            var queue = QueueInfo(vhost: "/", name: "q\(page).\(number)")
            queue.node = "a"
            queue.messageStats = MessageStats()
            queue.messageStats?.publish = Measured(1, rate: 1)
            return queue
        }
        list.update(
            from: Page(items: queues, page: page, pageSize: 1_000, filteredCount: 50_000, totalCount: 50_000),
            QueuePageRequest(page: page))
        list.findAffected(queues, down: [])
        #expect(list.rememberedCount <= WatchList.maxRemembered + 2_000)
    }
}

@Test("a member's lag is what it has not written of the leader's log")
func lag() {
    func status(_ node: String, _ state: String, term: Int, last: Int, written: Int?) -> ReplicaStatus {
        var status = ReplicaStatus(node: node)
        status.state = state
        status.term = term
        status.lastLogIndex = last
        status.lastWritten = written
        return status
    }
    var info = QueueInfo(vhost: "/", name: "q")
    info.leader = "b"
    let seen = QueueLeadership(
        info,
        replicas: [
            status("a", "leader", term: 8, last: 120, written: 118),
            status("b", "leader", term: 7, last: 90, written: 90),
            status("c", "follower", term: 8, last: 100, written: nil), ReplicaStatus(node: "d"),
        ])
    // Two members claim to lead: the one with the later term is right.
    #expect(seen.leader == "a" && seen.term == 8)
    #expect(seen.lag.map(\.node) == ["a", "b", "c"])
    #expect(seen.lag.map(\.entries) == [2, 30, 20])
}

@Suite(.timeLimit(.minutes(10))) struct ClusterPollingClientTests {
    @Test("a recorder is told what to watch once, and again when it has begun anew")
    func recorderIsTold() async throws {
        let endpoint = ScriptedEndpoint("demo@local")
        endpoint.script.withLock {
            $0.capabilities = embedded
            var info = QueueInfo(vhost: "/", name: "orders")
            info.type = "quorum"
            $0.queues = [info]
            $0.timeline = ClusterTimeline(
                now: 1_000, wallClock: 0, queues: [.init(vhost: "/", name: "orders", type: "quorum")])
            $0.faults = FaultState(nodes: [.init(name: "warren1", state: .paused)], links: [])
            $0.timeline.nodes = [.init(name: "warren1", state: .paused)]
        }
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self)
        let client = PollingClient(
            endpoints: [endpoint], interval: .milliseconds(500), visible: [.overview, .queues, .timeline, .faults]
        ) { publish.yield($0) }
        let task = Task { await client.run() }
        defer { task.cancel() }
        _ = await states.first { $0.clusterLog.queues.first?.id == queue && $0.faults.value != nil }
        let told = endpoint.script.withLock { $0.watches }
        // The client must never send an empty watch list: that would stop the recording for another console.
        #expect(told == [[queue]])
        #expect(endpoint.script.withLock { $0.secondsAsked.first } == ClusterTimeline.secondsMax)
        // The recorder starts again and forgets what to watch.
        endpoint.script.withLock {
            $0.timeline.queues = []
            $0.watches = []
        }
        _ = await states.first { _ in endpoint.script.withLock { $0.watches.contains([queue]) } }
        let node = await states.first { _ in true }?.cluster.nodes.first
        #expect(node == ClusterNode(name: "warren1", state: .paused))
        #expect((endpoint.script.withLock { $0.secondsAsked.last } ?? 30) < ClusterTimeline.secondsMax)
    }

    @Test("the queues on the screen keep their confirms when another console watches other queues")
    func twoConsoles() async throws {
        let endpoint = ScriptedEndpoint("demo@local")
        endpoint.script.withLock {
            $0.capabilities = embedded
            $0.queues = [QueueInfo(vhost: "/", name: "orders")]
            $0.timeline = ClusterTimeline(
                now: 1_000, wallClock: 0,
                queues: [
                    .init(vhost: "/", name: "orders", type: "classic", start: 980, confirms: [3, 4]),
                    .init(vhost: "/", name: "mail", type: "classic"),
                ])
        }
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self)
        let client = PollingClient(
            endpoints: [endpoint], interval: .milliseconds(500), visible: [.overview, .queues, .timeline]
        ) { publish.yield($0) }
        let task = Task { await client.run() }
        defer { task.cancel() }
        _ = await states.first { $0.clusterLog.queues.first?.id == queue }
        endpoint.script.withLock {
            $0.watches.append([QueueID(vhost: "/", name: "mail")])
            $0.timeline.now = 2_000
            // The endpoint records the queue anew and has no confirms of it yet.
            $0.timeline.queues[0].confirms = []
        }
        let recording = await states.first { $0.clusterLog.now == 2_000 }?.clusterLog
        #expect(recording?.queues.map(\.id) == [queue])
        #expect(recording?.queues.first?.track?.buckets == [3, 4])
        // The other console must not lose its queue either.
        #expect(endpoint.script.withLock { $0.watches.last } == [queue, QueueID(vhost: "/", name: "mail")])
    }

    @Test("without room for the queues of two consoles, the first one shows the other's, and those that its user added")
    func fullWatchList() async throws {
        let all = (10...21).map { QueueID(vhost: "/", name: "q\($0)") }
        let endpoint = ScriptedEndpoint("demo@local")
        endpoint.script.withLock {
            $0.capabilities = embedded
            $0.queues = all.map { QueueInfo(vhost: "/", name: $0.name) }
            $0.timeline.queues = all.map { .init(vhost: "/", name: $0.name, type: "classic") }
        }
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self)
        let client = PollingClient(
            endpoints: [endpoint], interval: .milliseconds(500), visible: [.overview, .queues, .timeline]
        ) { publish.yield($0) }
        let task = Task { await client.run() }
        defer { task.cancel() }
        /// Waits until the console shows these queues.
        func showing(_ numbers: [Int]) async {
            let queues = numbers.map { QueueID(vhost: "/", name: "q\($0)") }
            _ = await states.first { $0.clusterLog.queues.map(\.id) == queues }
        }
        await showing(Array(10...19))
        // The user adds a queue, which takes the place of the last one.
        client.send(.watch(Array(all.prefix(11))))
        await showing(Array(10...18) + [20])
        endpoint.script.withLock { $0.watches.append(Array(all[1...9]) + [all[11]]) }
        await showing([20] + Array(11...19))
        // The other console finds all its queues but one.
        #expect(endpoint.script.withLock { $0.watches.last } == [all[10]] + Array(all[1...9]))
    }
}
