import Foundation
import ManagementModel
import Testing

@testable import Monitor

/// What the nodes of a real RabbitMQ have answered during an incident of `Tests/incidents`, and what was done to them.
private struct Incident: Decodable {
    struct Fault: Decodable {
        let node: String
        let state: ClusterNode.State
        let at, within: Double
    }

    let faults: [Fault]
    let signals: [NodeSignal]

    static let folder = URL(filePath: #filePath).appending(path: "../../Integration/incidents").standardized
}

@Test("in real incidents each node is named in time, no other node is blamed, and all run again at the end")
func realIncidents() throws {
    let files = try FileManager.default.contentsOfDirectory(at: Incident.folder, includingPropertiesForKeys: nil)
    try #require(!files.isEmpty)
    for file in files {
        let (incident, name) = (
            try JSONDecoder().decode(Incident.self, from: Data(contentsOf: file)), file.lastPathComponent
        )
        var (evidence, links) = (NodeEvidence(), Set<[String]>())
        var said: [(at: Double, node: ClusterNode)] = []
        for signal in incident.signals {
            evidence.see(signal)
            links.formUnion(evidence.cutLinks)
            said += evidence.nodes.values.filter { $0.state != .running }.map { (signal.to, $0) }
        }
        for fault in incident.faults {
            let named = said.first { $0.at >= fault.at && $0.node.name == fault.node && $0.node.state == fault.state }
            #expect(named?.at ?? .infinity <= fault.at + fault.within, "\(name): \(fault)")
        }
        let blamed = said.first { at, node in
            !incident.faults.contains {
                $0.node == node.name && $0.at <= at
                    && [$0.state, .starting, $0.state == .silent ? .cutOff : .silent].contains(node.state)
            }
        }
        #expect(blamed == nil, "\(name)")
        #expect(links == (name == "4.3-link.json" ? [["rabbit1@localhost", "rabbit2@localhost"]] : []), "\(name)")
        #expect(evidence.nodes.count == 3 && evidence.nodes.values.allSatisfy { $0.state == .running }, "\(name)")
    }
}

private typealias Answers = [(node: String, at: Double, NodeSignal.Answer)]

private let names = ["a", "b", "c"]

private func evidence(_ answers: Answers) -> NodeEvidence {
    var evidence = NodeEvidence()
    evidence.see(NodeSignal(node: "a", from: 0, to: 0, answer: .list(["a": .up, "b": .up, "c": .up], drained: [])))
    for name in names { evidence.see(NodeSignal(node: name, from: 1, to: 2, answer: .heartbeat(.answers))) }
    for (node, time, answer) in answers {
        evidence.see(NodeSignal(node: node, from: time, to: time + 1, answer: answer))
    }
    return evidence
}

@Test("no node is blamed for the console's own network, for one late answer, or for a closed management port")
func noFalseAlarm() {
    func heartbeats(_ answer: Heartbeat, at time: Double) -> Answers { names.map { ($0, time, .heartbeat(answer)) } }
    let ownNetwork = heartbeats(.silent, at: 5_000) + heartbeats(.silent, at: 8_000)
    let lateHeartbeat: Answers = [("b", 5_000, .heartbeat(.silent)), ("a", 6_000, .heartbeat(.answers))]
    let lateMember: Answers =
        [("a", 5_000, .members(["a": .up, "b": .silent, "c": .silent]))] + heartbeats(.answers, at: 8_000)
    let closedPort: Answers = [
        ("b", 5_000, .heartbeat(.refused)), ("a", 5_100, .members(["a": .up, "b": .up, "c": .up])),
        ("a", 7_000, .heartbeat(.answers)), ("b", 7_000, .heartbeat(.refused)),
    ]
    for answers in [ownNetwork, lateHeartbeat, lateMember, closedPort] {
        #expect(evidence(answers).nodes.values.allSatisfy { $0.state == .running }, "\(answers)")
    }
}

@Test("behind a load balancer a member that is missed twice is silent, and the console says what it cannot know")
func loadBalancer() {
    var evidence = evidence([])
    for name in names { evidence.forget(name) }
    for time in [5_000.0, 7_000] {
        #expect(evidence.nodes["b"]?.state == .running)
        evidence.see(
            NodeSignal(node: "", from: time, to: time + 2_000, answer: .members(["a": .up, "b": .silent, "c": .up])))
    }
    #expect(evidence.nodes["b"]?.state == .silent && evidence.hasHangingLists)
    #expect(evidence.nodes["b"]?.evidence.contains("cannot be known") == true)
}

@Test("when the console's own network returns, the nodes that have not answered again yet are not blamed")
func ownNetworkReturns() {
    let blackout: Answers = [5_000.0, 8_000, 11_000].flatMap { time in names.map { ($0, time, .heartbeat(.silent)) } }
    let back: Answers = [
        ("a", 14_000, .heartbeat(.answers)), ("b", 13_900, .heartbeat(.silent)), ("a", 14_200, .heartbeat(.answers)),
    ]
    #expect(evidence(blackout + back).nodes.values.allSatisfy { $0.state == .running })
}

@Test("behind a load balancer the small side of a partition is named, in any order the nodes answer", arguments: 1..<27)
func balancedPartition(order: Int) {
    var evidence = evidence([])
    for name in names { evidence.forget(name) }
    // Node a answers in the turns whose digit in base 3 is 0, but never three times in a row.
    let turns = [order % 3, order / 3 % 3, order / 9, 1].map { $0 == 0 }
    for step in 0..<60 {
        let time = 5_000 + Double(step) * 1_000
        let small: NodeSignal.Answer = .members(["a": .up, "b": .silent, "c": .silent])
        evidence.see(
            NodeSignal(
                node: "", from: time, to: time + 500,
                answer: turns[step % 4] ? small : .members(["a": .silent, "b": .up, "c": .up])))
        #expect(evidence.nodes["b"]?.state == .running && evidence.nodes["c"]?.state == .running)
        if step > 7 { #expect(evidence.nodes["a"]?.state == (turns.contains(true) ? .cutOff : .silent)) }
    }
    evidence.see(NodeSignal(node: "", from: 70_000, to: 70_001, answer: .members(["a": .up, "b": .up, "c": .up])))
    #expect(evidence.nodes.values.allSatisfy { $0.state == .running } && !evidence.isDivided)
}

@Test("a node that is the only one to answer behind a load balancer is believed at its third answer")
func lastSurvivor() {
    var evidence = evidence([])
    for name in names { evidence.forget(name) }
    let believed = (5..<9).map { second in
        evidence.see(
            NodeSignal(
                node: "", from: Double(second) * 1_000, to: Double(second) * 1_000,
                answer: .members(["a": .up, "b": .gone, "c": .gone])))
    }
    #expect(
        believed == [false, false, true, true] && names.map { evidence.nodes[$0]?.state } == [.running, .down, .down])
}

@Test("a node that lists only itself while its peers run is a cluster of its own, until its members run again")
func strayNode() {
    let all: NodeSignal.Answer = .list(["a": .up, "b": .up, "c": .up], drained: [])
    let stray: Answers = [
        ("", 5_000, .list(["c": .up], drained: [])), ("", 10_000, all),
        ("", 11_000, .members(["a": .up, "b": .up, "c": .stopped])),
    ]
    let during = evidence(stray)
    #expect(
        during.nodes.count == 3 && during.nodes["c"]?.evidence.contains("a cluster of its own") == true
            && !during.hasHangingLists)
    #expect(evidence(stray + [("", 90_000, .members(["a": .up, "b": .up, "c": .up]))]).nodes["c"]?.state == .running)
}

@Test("a link is cut if its two ends keep missing each other while both answer")
func cutLink() {
    let rounds: Answers = [5_000.0, 8_000].flatMap { time -> Answers in
        [
            ("a", time, .members(["a": .up, "b": .silent, "c": .up])),
            ("b", time, .members(["a": .silent, "b": .up, "c": .up])),
        ]
            + names.map { ($0, time + 2_000, .heartbeat(.answers)) }
    }
    #expect(evidence(Array(rounds.prefix(5))).cutLinks.isEmpty && evidence(rounds).cutLinks == [["a", "b"]])
    #expect(evidence(rounds).nodes.values.allSatisfy { $0.state == .running })
}

@Test(
    "a console whose first overview hangs names the silent node, without a time, and starts anew when the lists answer")
func lateStart() throws {
    var core = MonitorCore(
        addresses: ["a"], interval: .seconds(1), visible: [.overview, .nodes], queues: QueuePageRequest())
    core.mayAskNodes = true
    func questions(_ actions: [Poller.Action]) -> [NodeWatch.Question] {
        actions.compactMap { if case .ask(let question) = $0 { question } else { nil } }
    }
    #expect(questions(core.apply(.started, at: .zero)).isEmpty)
    let asked = questions(core.apply(.woken, at: .milliseconds(500)))
    try #require(asked.map(\.kind) == [.firstMembers, .firstNodes])
    let broker = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")
    let next = core.apply(
        .heard(asked[0], .firstLook(broker, .members(["a": .up, "b": .silent, "c": .up]))), at: .milliseconds(2_600))
    #expect(
        core.state.cluster["b"]?.state == .silent && core.state.cluster["b"]?.since == nil && core.state.status == .live
    )
    #expect(next.fetches.map(\.resource) == [.nodes])
    let again = try #require(questions(next).first)
    let back = core.apply(.heard(again, .firstLook(broker, .members(["a": .up, "b": .up, "c": .up]))), at: .seconds(4))
    #expect(core.state.cluster["b"]?.state == .running && back.fetches.map(\.resource) == [.capabilities])
}

@Test("in calm each node gets a heartbeat a second, and the cluster one question with a login")
func calmPace() {
    var watch = NodeWatch(endpoints: 3)
    for (index, name) in names.enumerated() { _ = watch.see(name, at: index) }
    let queues = (1...10).map { QueueID(vhost: "/", name: "q\($0)") }
    let situation = NodeWatch.Situation(evidence: evidence([]), queues: queues, leaderless: [], endpoint: 0)
    var (now, asked) = (Duration.zero, [NodeWatch.Question]())
    while now < .seconds(30) {
        let (questions, wake) = watch.plan(situation, at: now)
        for question in questions { _ = watch.finish(question, .failed(nil), at: now) }
        (now, asked) = (wake, asked + questions)
    }
    #expect(asked.count { $0.kind == .heartbeat(neighbour: nil) } == 90)
    #expect(asked.count { $0.kind == .members } == 30 && asked.count == 123)
    #expect(Set(asked.compactMap(\.queue)) == Set(queues))
}

@Test("behind a load balancer a late question about members is followed by others, one a second")
func lateQuestion() {
    var watch = NodeWatch(endpoints: 1)
    for name in names { _ = watch.see(name, at: 0) }
    let situation = NodeWatch.Situation(
        evidence: evidence([]), queues: [QueueID(vhost: "/", name: "q")], leaderless: [], endpoint: 0)
    var (now, times) = (Duration.zero, [Duration]())
    while now < .seconds(8) {
        let (questions, wake) = watch.plan(situation, at: now)
        (times, now) = (times + questions.filter { $0.kind == .members }.map { _ in now }, wake)
    }
    #expect(times == [0, 1, 2, 3].map(Duration.seconds))
}

@Test("a queue that is deleted while a node is away has not lost its leader")
func deletedInOutage() {
    var (log, queue) = (LeadershipLog(), QueueInfo(vhost: "/", name: "q"))
    (queue.type, queue.leader, queue.members, queue.online) = ("quorum", "a", names, names)
    log.see(judged: names.map { ClusterNode(name: $0, state: $0 == "c" ? .silent : .running) }, .init(from: 0, to: 1))
    log.learn([queue], watched: [queue.id], .init(from: 0, to: 1))
    let members = names.map { name in
        var member = ReplicaStatus(node: name)
        member.state = name == "c" ? "unknown" : "noproc"
        return member
    }
    for time in [2.0, 3] { log.see(members, of: queue.id, .init(from: time, to: time)) }
    #expect(log[queue.id]?.leader == "a" && log.timeline(at: .seconds(1), wallClock: 0, probe: nil).events.isEmpty)
}

@Test("while lists hang only the nodes are requested, and a list that RabbitMQ caches is suspect afterwards")
func heldLists() throws {
    let list = Resource.list(PolledList("connections", isCachedByBroker: true) { _, _ in 0 })
    var poller = Poller(endpoints: 1, visible: [.nodes, list])
    let first = try #require(poller.wake(at: .zero).fetches.first)
    let open = poller.finish(first.id, .capabilities(.init(product: .rabbitMQ, version: "4.3.6")), at: .zero).fetches
    #expect(open.map(\.resource) == [.nodes, list])
    _ = poller.take(Poller.Care(holdsLists: true), endpoint: nil, at: .seconds(3))
    let next = open.flatMap {
        poller.finish($0.id, .failed(.timedOut("a", after: .seconds(20))), at: .seconds(20)).fetches
    }
    #expect(next.map(\.resource) == [.nodes] && poller.capabilities != nil)
    let again = try #require(poller.take(Poller.Care(), endpoint: nil, at: .seconds(63)).fetches.first)
    #expect(poller.suspect(again.id, at: .seconds(64)) == list && poller.suspect(again.id, at: .seconds(500)) == nil)
}
