import Testing
import WarrenBasics
import WarrenManagementModel
import WarrenReports

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// `warren check --safe-to-stop a` on five nodes.
@Suite struct NodeGateTests {
    private static let nodes = ["a", "b", "c", "d", "e"]
    private static let orders = QueueInfo.placed("orders", .quorum, on: ["a", "b", "c"])

    private var state = MonitorState(endpoints: [])

    init() {
        state.status = .live
        state.time = .seconds(100)
        tell([])
    }

    private mutating func tell(_ events: [ClusterTimeline.Event], down: [String] = []) {
        let nodes = Self.nodes.map { ClusterTimeline.Node(name: $0, state: down.contains($0) ? .down : .running) }
        state.clusterLog = ClusterLog()
        state.clusterLog.merge(ClusterTimeline(now: 1_000_000, wallClock: 0, nodes: nodes, events: events))
    }

    /// - Parameter behind: For each node, by how many entries its member of `orders` is behind.
    private func gate(
        _ question: NodeGate.Question = .safeToStop, _ others: [QueueInfo] = [], behind: [String: Int] = [:],
        accepting risks: [String] = [], omission: String? = nil, earlierLogEnd: Int? = 9_000,
        clients: ClosedClients? = nil, inflows: [DeadLetterInflow] = []
    ) -> NodeGate {
        let replicas = ["a", "b", "c"].map { node in
            var replica = ReplicaStatus(node: node)
            replica.state = behind[node] == nil && node != "c" ? "leader" : "follower"
            replica.lastLogIndex = 9_000
            replica.lastWritten = 9_000 - (behind[node] ?? 0)
            return replica
        }
        var status = QueueLeadership(Self.orders, replicas: replicas)
        status.earlierLogEnd = earlierLogEnd
        let census = ReplicaCensus(
            queues: [Self.orders] + others, statuses: [status],
            unverified: [], omission: omission, inflows: inflows)
        return NodeGate(
            question, node: "a", accepting: risks.compactMap { AcceptedRisk($0) }, state,
            census: Sample(value: census, sampledAt: state.time), clients: Sample(value: clients))
    }

    @Test("it says yes if every queue of the node keeps a majority that has caught up")
    func yes() {
        #expect(gate().lines == ["a safe to stop: yes"] && gate(.caughtUp).isYes)
    }

    @Test("with one node down it refuses only where a queue would lose its majority, and that cannot be accepted")
    mutating func oneNodeDown() {
        tell([], down: ["e"])
        #expect(gate().isYes)
        tell([], down: ["b"])
        #expect(
            gate(accepting: AcceptedRisk.Kind.ofStops.map(\.rawValue)).lines == [
                "a safe to stop: no", "  no: orders would have no majority",
            ])
    }

    @Test("a peer that refuses new clients does not count as serving")
    mutating func refusingPeers() {
        state.health.refusals = [ClientRefusal(node: "d", reason: .closedPort(5_672))]
        #expect(gate().lines == ["a safe to stop: yes", "  note: d refuses new clients (its port 5672 is closed)"])
        state.health.refusals.append(ClientRefusal(node: "e", reason: .reported("node connection limit is reached")))
        #expect(gate().lines[1].hasPrefix("  no: too few nodes could take over its clients: d refuses"))
        state.health = HealthChecks()
        state.health.isIncomplete = true
        #expect(gate().lines.first == "a safe to stop: unknown")
    }

    @Test("it waits while other members are behind, also if all of them are", arguments: [["b"], ["b", "c"]])
    func membersBehind(nodes: [String]) {
        let lines = gate(behind: Dictionary(uniqueKeysWithValues: nodes.map { ($0, 5_000) })).lines
        #expect(lines.last == "  wait: orders would have no majority, until b has caught up")
    }

    @Test("a restarted node has caught up only when it serves and its members have the leader's log")
    mutating func caughtUp() {
        #expect(
            gate(.caughtUp, behind: ["a": 5_000]).lines == [
                "a caught up: wait", "  wait: its members of orders have not caught up",
            ])
        tell([], down: ["a"])
        #expect(gate(.caughtUp).lines.last == "  wait: it is down")
    }

    /// RabbitMQ 4.3.6 lists a replica that has stopped replicating as online, and `node-is-quorum-critical` passes.
    @Test("a stream is never verified: the answer names the command that can, and the risk that accepts it")
    func stream() {
        let log = QueueInfo.placed("log", .stream, on: Self.nodes)
        let refused = gate(.safeToStop, [log])
        #expect(refused.lines.first == "a safe to stop: unknown")
        #expect(refused.lines[1].hasSuffix("'rabbitmq-streams stream_status' does (--accept unverified-streams)"))
        #expect(gate(.safeToStop, [log], accepting: ["unverified-streams"]).isYes)
    }

    @Test("accepting that queues are unavailable does not accept that others are lost")
    func risks() {
        var replies = QueueInfo.placed("replies", on: ["a"])
        replies.durable = false
        let queues = [.placed("mail", on: ["a"]), replies]
        #expect(
            gate(.safeToStop, queues, accepting: ["unavailable-queues"]).lines == [
                "a safe to stop: no",
                "  unavailable: replies would be lost (exclusive or not durable) (--accept transient-queues)",
                "  accepted: mail would be unavailable until it is back",
            ])
    }

    @Test(
        "a member has caught up once it has written what the leader had at the reading before, and not one entry less")
    func earlierLogEnd() {
        #expect(gate(behind: ["b": 5_000], earlierLogEnd: 4_000).isYes)
        #expect(gate(behind: ["b": 1]).lines.first == "a safe to stop: wait")
        #expect(
            gate(behind: ["b": 1], earlierLogEnd: nil).lines == [
                "a safe to stop: unknown", "  unknown: the members of orders have been read only once",
            ])
    }

    @Test("a risk that is accepted for some names still stops the script for a new queue")
    func acceptedNames() {
        let queues: [QueueInfo] = [.placed("mail.eu", on: ["a"]), .placed("scratch", .quorum, on: ["a"])]
        #expect(
            gate(.safeToStop, queues, accepting: ["unavailable-queues=mail.*", "transient-queues=scratch"]).lines == [
                "a safe to stop: no",
                "  unavailable: scratch would be unavailable until it is back (--accept unavailable-queues)",
                "  accepted: mail.eu would be unavailable until it is back",
            ])
        #expect(
            gate(.safeToStop, queues, accepting: ["unavailable-queues=mail.*", "unavailable-queues=scratch"]).isYes)
    }

    @Test("an unknown risk or an empty name is refused", arguments: ["", "=", "mail", "deleted-queues="])
    func badRisk(text: String) { #expect(AcceptedRisk(text) == nil) }

    @Test("an auto-delete queue on another node matters if it holds messages and may lose its last consumer")
    func autoDelete() {
        var feed = QueueInfo.placed("feed", on: ["b"])
        feed.autoDelete = true
        feed.messages = 500
        let deleting = ClosedClients(deletedQueues: [feed.id])
        func answer(_ clients: ClosedClients?) -> String { gate(.safeToStop, [feed], clients: clients).lines[0] }
        #expect(answer(deleting) == "a safe to stop: no")
        #expect(answer(nil) == "a safe to stop: unknown")
        #expect(answer(ClosedClients()) == "a safe to stop: unknown")
        #expect(answer(ClosedClients(consumedElsewhere: [feed.id])) == "a safe to stop: yes")
        feed.messages = 0
        #expect(answer(deleting) == "a safe to stop: yes")
    }

    @Test("an empty auto-delete queue matters while messages arrive, unless its framework can do without them")
    func busyAutoDelete() {
        func lines(_ name: String) -> [String] {
            var feed = QueueInfo.placed(name, on: ["b"])
            feed.autoDelete = true
            feed.messages = 0
            feed.messageStats = MessageStats()
            feed.messageStats?.publish = Measured(90, rate: 2)
            return gate(.safeToStop, [feed], clients: ClosedClients(deletedQueues: [feed.id])).lines
        }
        #expect(lines("feed").last?.hasPrefix("  no: feed would be deleted while messages arrive") == true)
        #expect(lines("celeryev.1c0a") == ["a safe to stop: yes"])
    }

    @Test("accepting that a queue waits does not accept that its transient messages are lost")
    func transientMessages() {
        var mail = QueueInfo.placed("mail", on: ["a"])
        mail.messageBytes = 900
        mail.messageBytesPersistent = 400
        #expect(
            gate(.safeToStop, [mail], accepting: ["unavailable-queues"]).lines.prefix(2) == [
                "a safe to stop: no", "  no: the transient messages in mail would be lost (--accept lost-messages)",
            ])
        #expect(gate(.safeToStop, [mail], accepting: ["unavailable-queues", "lost-messages=mail"]).isYes)
        mail.messageBytesPersistent = 900
        #expect(gate(.safeToStop, [mail], accepting: ["unavailable-queues"]).isYes)
        mail.messages = 3
        mail.messageBytesPersistent = nil
        #expect(gate(.safeToStop, [mail], accepting: ["unavailable-queues"]).lines[0] == "a safe to stop: unknown")
    }

    @Test(
        "dead letters for a queue of the node are a loss if they flow, and a note if their route is quiet",
        arguments: [
            (true, "no", "  no: dead letters keep arriving in orders.dlq"),
            (false, "yes", "  note: no dead letters are arriving in orders.dlq"),
            (nil, "unknown", "  unknown: dead letters for orders.dlq would be lost"),
        ] as [(Bool?, String, String)])
    func deadLetters(isFlowing: Bool?, answer: String, line: String) {
        let target = QueueInfo.placed("orders.dlq", on: ["a"])
        let neighbour = QueueInfo.placed("mail", on: ["a"])
        func lines(from source: QueueInfo) -> [String] {
            let inflow = DeadLetterInflow(target: target.id, sources: [source.id], isFlowing: isFlowing)
            return gate(.safeToStop, [target, neighbour], accepting: ["unavailable-queues"], inflows: [inflow]).lines
        }
        #expect(lines(from: Self.orders)[0] == "a safe to stop: \(answer)")
        #expect(lines(from: Self.orders).contains { $0.hasPrefix(line) })
        #expect(!lines(from: neighbour).joined().contains("dead letters"), "a source on the same node stops too")
    }

    @Test("what happens to stream readers and MQTT publishers on other nodes is a note")
    func clientsElsewhere() {
        let queues: [QueueInfo] = [
            .placed("log", .stream, on: Self.nodes), .placed("mqtt-subscription-7qos1", on: ["a"]),
        ]
        let lines = gate(.safeToStop, queues, accepting: ["unverified-streams", "unavailable-queues"]).lines
        #expect(lines[0] == "a safe to stop: yes")
        #expect(lines.contains { $0.hasPrefix("  note: readers of log lose their subscriptions") })
        #expect(lines.contains { $0.hasPrefix("  note: MQTT 3.1.1 publishers on all nodes get no PUBACK") })
    }

    @Test("an alarm on a peer is named, and does not change the answer")
    mutating func peerAlarm() {
        var peer = NodeInfo(name: "b")
        peer.diskFreeAlarm = true
        state.nodes.value = [peer]
        #expect(
            gate().lines == ["a safe to stop: yes", "  note: b has a disk alarm, which blocks publishers on all nodes"])
    }

    @Test("what the user may not read is unknown, whatever is accepted")
    func closedVhost() {
        #expect(
            gate(accepting: AcceptedRisk.Kind.ofStops.map(\.rawValue), omission: "vhost shop is closed").lines.first
                == "a safe to stop: unknown")
    }

    @Test(
        "a peer that has just been frozen is not relied on, and the longer the more often it was",
        arguments: [([10.0], false), ([70], true), ([130, 110, 90, 70], false), ([320, 300, 280, 260], true)])
    mutating func freezes(secondsAgo: [Double], isSafe: Bool) {
        tell(
            secondsAgo.map { Milliseconds(seconds: 1_000 - $0) }.flatMap { end in
                [
                    .init(at: end - 8_000, kind: .nodeDown, node: "e", state: .silent),
                    .init(at: end, kind: .nodeServing, node: "e", state: .running),
                ]
            })
        #expect(gate().isYes == isSafe, "\(gate().lines)")
    }

    @Test("one restart of a peer, as in a rolling restart, does not hold up the next")
    mutating func oneRestart() {
        tell([
            .init(at: 980_000, kind: .nodeDown, node: "e", state: .down),
            .init(at: 990_000, kind: .nodeServing, node: "e", state: .running),
        ])
        #expect(gate().isYes)
    }
}
