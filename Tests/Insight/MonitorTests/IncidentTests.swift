import Foundation
import Testing
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// What the nodes of a real RabbitMQ have answered during an incident of `Tests/Tools/incidents`, and what was done to them.
private struct RecordedIncident: Decodable {
    struct Fault: Decodable {
        let node: String
        /// The state of the node, or words of an event; "|" separates alternatives.
        let state: String
        let at, within: Milliseconds
    }

    let faults: [Fault]
    let signals: [NodeSignal]

    static let folder = Repository.root.appending(path: "Tests/EndToEnd/Integration/incidents")
}

extension ClusterObserver {
    static var asking: Self {
        var observer = Self()
        observer.isAsked = true
        return observer
    }

    mutating func take(_ signal: NodeSignal) {
        advance(to: max(log.now, signal.to), wallClock: 0)
        record(signal)
    }

    var states: [NodeState] { cluster.nodes.map(\.state) }
}

@Test(
    "in real incidents each node is named in time, no other node is blamed, and all run again at the end",
    arguments: try FileManager.default.contentsOfDirectory(atPath: RecordedIncident.folder.path()).sorted())
func realIncident(name: String) throws {
    let incident = try JSONDecoder().decode(
        RecordedIncident.self, from: Data(contentsOf: RecordedIncident.folder.appending(path: name)))
    var observer = ClusterObserver.asking
    var said: [(at: Milliseconds, node: String, what: String)] = []
    for signal in incident.signals {
        let known = observer.log.events
        observer.take(signal)
        said += observer.cluster.nodes.map { (signal.to, $0.name, $0.state.rawValue) }
        said += observer.log.events.filter { !known.contains($0) }.map { (signal.to, $0.node, $0.words) }
        for node in observer.cluster.nodes where node.state != .running && node.state != .unknown {
            try #require(incident.faults.contains { $0.node == node.name && $0.at <= signal.to }, "\(node)")
        }
    }
    for fault in incident.faults {
        let named = said.first { at, node, what in
            at >= fault.at && node == fault.node && fault.state.split(separator: "|").contains { what.contains($0) }
        }
        #expect(named?.at ?? .infinity <= fault.at + fault.within, "\(fault)")
    }
    // After a split, TCP retransmits on each link in its own time, so one of them may stay cut for some seconds longer.
    let smallSide = name.contains("-split") ? Set(incident.faults.map(\.node)) : []
    let cutLinks = observer.log.linkPeriods.filter { $0.begin.link?.intersection(smallSide).count != 1 }
    #expect(cutLinks.count == (name.hasSuffix("-link.json") ? 1 : 0))
    #expect(observer.log.unobserved.count == (name.contains("-own-network") || name.contains("-total-outage") ? 1 : 0))
    #expect(!observer.states.isEmpty && observer.states.allSatisfy { $0 == .running })
}

private typealias Answers = [(node: String, at: Milliseconds, NodeSignal.Answer)]

private let names = ["a", "b", "c"]

/// An observer that has seen three nodes run, and then these answers. `isBalanced`: it does not know who answers.
private func observer(after answers: Answers = [], isBalanced: Bool = false) -> ClusterObserver {
    var observer = ClusterObserver.asking
    let all = NodeSignal.Answer.list(["a": .up, "b": .up, "c": .up], drained: [])
    observer.take(NodeSignal(node: isBalanced ? "" : "a", from: 0, to: 0, answer: all))
    for name in names where !isBalanced {
        observer.take(NodeSignal(node: name, from: 1, to: 2, answer: .heartbeat(.answers)))
    }
    for (node, time, answer) in answers {
        observer.take(NodeSignal(node: node, from: time, to: time + 1, answer: answer))
    }
    return observer
}

@Test("no node is blamed for the console's own network, for one late answer, or for a closed management port")
func noFalseAlarm() {
    func heartbeats(_ answer: Heartbeat, at time: Milliseconds) -> Answers {
        names.map { ($0, time, .heartbeat(answer)) }
    }
    let ownNetwork = heartbeats(.silent, at: 5_000) + heartbeats(.silent, at: 8_000)
    let lateHeartbeat: Answers = [("b", 5_000, .heartbeat(.silent)), ("a", 6_000, .heartbeat(.answers))]
    let lateMember: Answers =
        [("a", 5_000, .members(["a": .up, "b": .silent, "c": .silent]))] + heartbeats(.answers, at: 8_000)
    let closedPort: Answers = [
        ("b", 5_000, .heartbeat(.refused)), ("a", 5_100, .members(["a": .up, "b": .up, "c": .up])),
        ("a", 7_000, .heartbeat(.answers)), ("b", 7_000, .heartbeat(.refused)),
    ]
    for answers in [ownNetwork, lateHeartbeat, lateMember, closedPort] {
        #expect(observer(after: answers).states == [.running, .running, .running], "\(answers)")
    }
}

@Test("a node that one peer misses is not blamed while the next answer of a peer that has just found it is awaited")
func awaitedPeer() {
    let missing = NodeSignal.Answer.members(["a": .up, "b": .silent, "c": .up])
    let found: Answers = [("c", 5_000, .members(["a": .up, "b": .up, "c": .up]))]
    let misses: Answers = [("a", 5_600, missing), ("a", 6_500, missing)]
    let lateMiss: Answers = [("a", 7_500, missing)]
    // Without heartbeats of its own, the node is judged only by what its peers say.
    func state(after answers: Answers) -> NodeState? { observer(after: answers, isBalanced: true).cluster["b"]?.state }
    #expect(state(after: misses) == .silent)
    #expect(state(after: found + misses) == .running)
    #expect(state(after: found + misses + lateMiss) == .silent)
}

@Test("behind a load balancer a member that is missed three times is silent, and the console says what it cannot know")
func loadBalancer() {
    var observer = observer(isBalanced: true)
    for time in [Milliseconds(5_000), 6_000, 7_000] {
        #expect(observer.cluster["b"]?.state == .running)
        observer.take(
            NodeSignal(node: "", from: time, to: time + 2_000, answer: .members(["a": .up, "b": .silent, "c": .up])))
    }
    #expect(observer.cluster["b"]?.state == .silent && observer.cluster.hasHangingLists)
    #expect(observer.cluster["b"]?.evidence.contains("add its address to check whether it is running") == true)
}

@Test("when the console's own network returns, no node is blamed, and the time between is not observed")
func ownNetworkReturns() {
    let blackout: Answers = [Milliseconds(5_000), 8_000, 11_000].flatMap { time in
        names.map { ($0, time, .heartbeat(.silent)) }
    }
    let back: Answers = [
        ("a", 14_000, .heartbeat(.answers)), ("b", 13_900, .heartbeat(.silent)), ("a", 14_200, .heartbeat(.answers)),
    ]
    let observer = observer(after: blackout + back)
    #expect(!observer.cluster.nodes.contains(where: \.isAway) && observer.log.incidents.isEmpty)
    #expect(observer.log.unobserved.map(\.from) == [2])
}

@Test("behind a load balancer the small side of a partition is named, in any order the nodes answer", arguments: 1..<27)
func balancedPartition(order: Int) {
    var observer = observer(isBalanced: true)
    // Node a answers in the turns whose digit in base 3 is 0.
    let turns = [order % 3, order / 3 % 3, order / 9, 1].map { $0 == 0 }
    for step in 0..<60 {
        let time = 5_000 + Milliseconds(step) * 1_000
        let small: NodeSignal.Answer = .members(["a": .up, "b": .silent, "c": .silent])
        observer.take(
            NodeSignal(
                node: "", from: time, to: time + 500,
                answer: turns[step % 4] ? small : .members(["a": .silent, "b": .up, "c": .up])))
        #expect(observer.cluster["b"]?.isAway == false && observer.cluster["c"]?.isAway == false)
        if step > 11 { #expect(observer.states == [turns.contains(true) ? .cutOff : .silent, .running, .running]) }
    }
    observer.take(NodeSignal(node: "", from: 66_000, to: 66_001, answer: .members(["a": .up, "b": .up, "c": .up])))
    #expect(observer.states == [.running, .running, .running] && !observer.cluster.isDivided)
}

@Test("a node that is the only one to answer, and misses the others, proves nothing about them")
func lastSurvivor() {
    let alone: Answers = (5..<14).map { ("", Milliseconds($0) * 1_000, .members(["a": .up, "b": .gone, "c": .gone])) }
    #expect(observer(after: alone, isBalanced: true).states == [.minority, .unknown, .unknown])
}

@Test("a node that lists only itself while its peers run is a cluster of its own, until its members run again")
func strayNode() {
    let all: NodeSignal.Answer = .list(["a": .up, "b": .up, "c": .up], drained: [])
    let stray: Answers = [
        ("", 5_000, .list(["c": .up], drained: [])), ("", 10_000, all),
        ("", 11_000, .members(["a": .up, "b": .up, "c": .stopped])),
    ]
    var observer = observer(after: stray, isBalanced: true)
    #expect(observer.states == [.running, .running, .stray] && !observer.cluster.hasHangingLists)
    observer.take(NodeSignal(node: "", from: 15_000, to: 15_001, answer: .members(["a": .up, "b": .up, "c": .up])))
    #expect(observer.cluster["c"]?.state == .running)
}

@Test("the last node of a cluster whose silent peers were forgotten is no stray")
func shrunkenCluster() {
    var observer = ClusterObserver.asking
    let lists: [[String: NodeSignal.Reach]] = [["a": .up, "b": .up], ["a": .up, "b": .gone], ["a": .up]]
    for (step, list) in lists.enumerated() {
        let time = Milliseconds(step) * 9_000
        observer.take(
            NodeSignal(node: "a", from: time - (step == 1 ? 8_000 : 0), to: time, answer: .list(list, drained: [])))
    }
    #expect(observer.states == [.running] && observer.log.events.map(\.state) == [.silent, nil])
    #expect(observer.log.events.last?.kind == .removed)
}

@Test("many elections do not push the failure of a node out of the log")
func manyElections() {
    var log = ClusterLog()
    var timeline = ClusterTimeline(now: 1_000, wallClock: 0)
    timeline.events =
        [.init(at: 0, kind: .nodeDown, node: "a")]
        + (1...500).map { .init(at: Milliseconds($0), kind: .leaderElected, node: "b", queue: "q") }
    log.merge(timeline)
    #expect(log.events.first?.kind == .nodeDown && log.events.count == ClusterLog.maxEvents && log.hasDroppedEvents)
}

@Test("a link is cut if its two ends keep missing each other while the third node reaches both")
func cutLink() {
    let rounds: Answers = [Milliseconds(5_000), 8_000].flatMap { time -> Answers in
        [
            ("a", time, .members(["a": .up, "b": .silent, "c": .up])),
            ("b", time, .members(["a": .silent, "b": .up, "c": .up])),
            ("c", time + 1_000, .members(["a": .up, "b": .up, "c": .up])),
        ]
            + names.map { ($0, time + 2_000, .heartbeat(.answers)) }
    }
    #expect(observer(after: Array(rounds.prefix(6))).cluster.cutLinks.isEmpty)
    #expect(observer(after: rounds).cluster.cutLinks.map(\.between) == [["a", "b"]])
    #expect(observer(after: rounds).states == [.running, .running, .running])
}

@Test("in calm each node gets a heartbeat a second, and the cluster one question with a login")
func calmPace() {
    var watch = NodeWatch(endpoints: 3)
    for (index, name) in names.enumerated() { _ = watch.identify(name, at: index) }
    let queues = (1...10).map { QueueID(vhost: "/", name: "q\($0)") }
    let situation = NodeWatch.Situation(
        cluster: observer().cluster, queues: queues.map { QueueLeadership(.placed($0.name, .quorum, on: names)) },
        leaderless: [], endpoint: 0)
    var now = Duration.zero
    var asked = [NodeWatch.Question]()
    while now < .seconds(30) {
        let (questions, wake) = watch.plan(situation, at: now)
        for question in questions { _ = watch.finish(question, .members([:]), at: now) }
        now = wake
        asked = asked + questions
    }
    #expect(asked.count { $0.kind == .heartbeat(neighbour: nil) } == 90)
    #expect(asked.count { $0.kind == .members } == 30)
    #expect(asked.count { $0.kind == .nodes } == 3)
    #expect(Set(asked.flatMap(\.queues)) == Set(queues))
}

@Test("behind a load balancer a late question about members is followed by others, one a second")
func lateQuestion() {
    var watch = NodeWatch(endpoints: 1)
    for name in names { _ = watch.identify(name, at: 0) }
    let situation = NodeWatch.Situation(
        cluster: observer(isBalanced: true).cluster, queues: [QueueLeadership(.placed("q", .quorum, on: names))],
        leaderless: [],
        endpoint: 0)
    var now = Duration.zero
    var times = [Duration]()
    while now < .seconds(8) {
        let (questions, wake) = watch.plan(situation, at: now)
        times = times + questions.filter { $0.kind == .members }.map { _ in now }
        now = wake
    }
    #expect(times == (0..<8).map(Duration.seconds))
}

@Test("a queue that is deleted while a node is away has not lost its leader")
func deletedInOutage() {
    let missed: Answers = [Milliseconds(1_000), 2_000].map {
        ("a", $0, .list(["a": .up, "b": .up, "c": .gone], drained: []))
    }
    var observer = observer(after: [("c", 500, .heartbeat(.refused))] + missed)
    var queue = QueueInfo(vhost: "/", name: "q")
    queue.type = "quorum"
    queue.leader = "a"
    queue.members = names
    queue.online = names
    observer.record([QueueLeadership(queue)], from: 2_000)
    let members = names.map { name in
        var member = ReplicaStatus(node: name)
        member.state = name == "c" ? "unknown" : "noproc"
        return member
    }
    for _ in 0..<2 { observer.record(members, of: queue.id, from: 2_000) }
    #expect(observer.log.queues.map(\.leader) == ["a"] && observer.log.events.map(\.subject) == ["c"])
}

@Test("while lists hang only the nodes are requested")
func heldLists() throws {
    var console = try #require(
        (0..<100).lazy.map { SimulatedConsole(seed: $0) }.first { console in
            var console = console
            console.run(until: console.history.end)
            return !console.sentWhileHeld.isEmpty && !console.core.cluster.precautions.suspendsLists
        })
    while console.sentWhileHeld.isEmpty || console.core.cluster.precautions.suspendsLists {
        console.run(until: console.now + 60, events: 1)
    }
    #expect(console.sentWhileHeld.subtracting([.capabilities]) == [.nodes])
}

@Test("an upgrade that is first seen while lists are held makes the monitor read the capabilities afterwards")
func upgradeWhileListsAreHeld() {
    var upgradedSeeds: [UInt64] = []
    for seed in UInt64(0)..<6 {
        var console = SimulatedConsole(seed: seed)
        func run(whileHeld isHeld: Bool) {
            var time = console.now
            while console.core.cluster.precautions.suspendsLists == isHeld, time < console.history.end {
                time += 0.1
                console.run(until: time)
            }
        }
        console.nodeVersion = "4.2.0"
        run(whileHeld: false)
        guard console.core.state.releases == ["4.2.0"] else { continue }
        console.nodeVersion = "4.3.6"
        let requestsBefore = console.capabilityRequests
        run(whileHeld: true)
        console.run(until: console.history.end)
        guard console.core.state.releases == ["4.3.6"], !console.core.cluster.precautions.suspendsLists else {
            continue
        }
        upgradedSeeds.append(seed)
        #expect(console.capabilityRequests > requestsBefore, "seed \(seed)")
    }
    #expect(!upgradedSeeds.isEmpty)
}
