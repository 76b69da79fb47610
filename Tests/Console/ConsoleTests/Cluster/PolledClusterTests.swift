import Testing
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit

@testable import WarrenCluster
@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// A RabbitMQ with the quorum queue "orders" on its first three nodes. It answers as 4.3.6 does: the queue's list of
/// members that are online is late, and the last leader stays the leader.
private struct PolledCluster {
    private var nodes: [NodeInfo]
    private var monitor = Fixture.monitor(queues: [])
    private var observer = ClusterObserver()
    private var now = Duration.seconds(60)

    init(nodes count: Int = 3) {
        nodes = (1...count).map { number in
            var node = Fixture.nodes[0]
            node.name = "mq-\(number)"
            return node
        }
    }

    mutating func drain(_ number: Int) { nodes[number - 1].beingDrained = true }
    mutating func stop(_ number: Int) { nodes[number - 1].running = false }

    /// Polls the nodes, and with `leaders` the queue too.
    mutating func poll(leaders: Bool = true) {
        now += .seconds(1)
        let time = Milliseconds(now)
        var queue = Fixture.queue("orders", "quorum", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
        let members = nodes.prefix(3)
        queue.leader = "mq-1"
        queue.members = members.map(\.name)
        queue.online = members.map(\.name)
        let replicas = members.map { node in
            var replica = ReplicaStatus(node: node.name)
            let role = node.name == "mq-1" ? "leader" : "follower"
            let stateIfRunning = node.beingDrained == true ? "noproc" : role
            replica.state = node.running == false ? "noconnection" : stateIfRunning
            return replica
        }
        observer.advance(to: time, wallClock: 0)
        for node in nodes {
            let answer: Heartbeat = node.running == false ? .refused : .answers
            observer.record(NodeSignal(node: node.name, from: time - 100, to: time, answer: .heartbeat(answer)))
        }
        observer.record(NodeSignal(node: "mq-1", from: time - 100, to: time, answer: .init(nodes)))
        if leaders { observer.record([QueueLeadership(queue, replicas: replicas)], from: time - 100) }
        monitor.nodes.value = nodes
        monitor.watched = [queue.id]
        monitor.clusterLog = observer.log
    }

    func console(_ panel: PanelID = .failover) throws -> ConsoleState {
        try Fixture.console(columns: 100, rows: 30, monitor: monitor, panel: panel)
    }

    /// The state of a node, or of a queue's leader, on the Failover panel.
    func word(of name: String) throws -> Substring? {
        let lines = try console().picture().map { $0.split(whereSeparator: "│> ".contains) }
        guard let row = lines.firstIndex(where: { $0.first == name[...] }) else { return nil }
        // A queue has two rows. The second ends with the statuses of its leader and of its deliveries.
        return lines[row].contains("in") ? lines[row + 1].dropLast().last : lines[row].last
    }
}

@Suite("Failover and Nodes on a RabbitMQ in trouble")
struct PolledClusterTests {
    @Test("a quorum queue in a minority is not up, although its last leader says so", arguments: [true, false])
    func minority(pollsLeaders: Bool) throws {
        var cluster = PolledCluster()
        cluster.poll()
        cluster.stop(3)
        cluster.poll(leaders: pollsLeaders)
        #expect(try cluster.word(of: "orders") == "none" && cluster.word(of: "mq-1") == "LEADER")
        cluster.stop(2)
        // A node without a majority proves nothing by itself: the console must be refused twice.
        for _ in 0..<3 { cluster.poll(leaders: pollsLeaders) }
        #expect(try cluster.word(of: "orders") == "minority" && cluster.word(of: "mq-1") != "LEADER")
        #expect(try cluster.console().flowingText.contains(/orders leader lost[^;]*; only 1 of 3 members up/))
    }

    @Test("a queue in a minority is not called safe because most nodes are up, and a drained member is not up")
    func minorityOfMembers() throws {
        var cluster = PolledCluster(nodes: 5)
        cluster.drain(2)
        cluster.stop(3)
        cluster.poll()
        #expect(try cluster.word(of: "orders") == "minority")
        #expect(
            try cluster.console().flowingText.contains("4 of 5 nodes serve, but they hold too few members of orders"))
    }

    @Test("a drained node is in maintenance; once it has stopped it is not up, and has not crashed")
    func drained() throws {
        var cluster = PolledCluster()
        cluster.poll()
        cluster.drain(3)
        cluster.poll()
        var text = try cluster.console().flowingText
        #expect(text.contains("mq-3 is in maintenance") && text.contains("If one more node fails, orders stops"))
        #expect(try cluster.word(of: "mq-3") == "draining")
        cluster.stop(3)
        cluster.poll()
        text = try cluster.console().flowingText
        #expect(text.contains("mq-3 was stopped between") && text.contains("▲ mq-3 stopped"))
        #expect(try cluster.word(of: "mq-3") == "stopped")
        let row = try #require(try cluster.console(.nodes).list.rows.last)
        #expect(row.words.hasPrefix("mq-3: stopped on purpose") && row.role == .warning)
    }

    @Test("a node that is gone for an unknown reason went down: polls cannot tell a crash from a stop")
    func unknownCause() throws {
        var cluster = PolledCluster()
        cluster.poll()
        cluster.stop(3)
        cluster.poll()
        let text = try cluster.console().flowingText
        #expect(text.contains("mq-3 went down between") && !text.contains("crashed"))
    }
}
