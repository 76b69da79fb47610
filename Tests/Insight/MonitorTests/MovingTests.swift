import Testing
import WarrenManagementModel

@testable import WarrenCluster
@testable import WarrenDiagnosis
@testable import WarrenMonitor

/// What the monitor keeps when it moves to another address of a cluster without a timeline recorder.
@Suite struct MovingTests {
    private static let orders = QueueID(vhost: "/", name: "orders")

    /// The cluster that answers all requests.
    private struct Cluster {
        var names = ["rabbit1", "rabbit2", "rabbit3"]
        var leader = "rabbit1"
        var down: String?
        /// The endpoint that no longer answers.
        var deadEndpoint: Int?

        private var nodes: [NodeInfo] {
            names.map { name in
                var node = NodeInfo(name: name)
                node.running = name != down
                return node
            }
        }

        func answer(_ query: Query, at endpoint: Int) -> Result<Answer, EndpointError>? {
            guard endpoint != deadEndpoint else { return .failure(.unreachable("mq", reason: "connection refused")) }
            switch query {
            case .nodes: return .success(.nodes(nodes))
            case .leadership(let ids):
                var info = QueueInfo(vhost: "/", name: "orders")
                info.type = "quorum"
                info.leader = leader
                info.members = names
                return .success(.leadership([QueueLeadership(info)], of: ids))
            case .queues: return .failure(.notFound("the list"))
            default: return nil
            }
        }
    }

    /// Looks at the usual cluster through the first of two addresses for ten seconds, and then at a changed one.
    private func state(after cluster: Cluster) -> MonitorState {
        var rig = MonitorRig(
            EndpointCapabilities(product: .rabbitMQ, version: "3.10.8"), endpoints: 2,
            visible: [.overview, .nodes, .timeline, .leadership])
        rig.script = Cluster().answer
        rig.run(until: 0)
        rig.send(.watch([Self.orders]))
        rig.run(until: 10)
        #expect(rig.state.endpoint == "mq0" && rig.state.clusterLog.incidents.isEmpty)
        rig.script = cluster.answer
        // The first request that fails takes two seconds to do so.
        rig.work = { _ in 2 }
        rig.run(until: 11)
        rig.work = { _ in 0 }
        rig.run(until: 25)
        return rig.state
    }

    @Test("a leader that dies with the node that was asked is a loss, seen through the next address")
    func leaderDies() throws {
        let state = state(after: Cluster(leader: "rabbit3", down: "rabbit1", deadEndpoint: 0))
        #expect(state.endpoint == "mq1")
        let recording = state.clusterLog
        #expect(Set(recording.events.map(\.kind)) == [.leaderLost, .leaderElected, .nodeDown])
        #expect(recording.incidents.count == 1)
        // The loss may have happened at any time since the last look.
        #expect(recording.incidents.first.map { $0.earliest == 10_000 && $0.at >= 13_000 } == true)
        let lanes = FailoverTimeline(recording, width: 40).lanes
        #expect(lanes[0].phases.contains(.leader) && lanes[0].phase == .down && lanes[2].phase == .leader)
    }

    @Test("another address that names other nodes is another cluster: nothing of the first is kept")
    func otherCluster() {

        let other = ["hare1", "hare2", "hare3"]
        let state = state(after: Cluster(names: other, leader: "hare1", deadEndpoint: 0))
        #expect(state.clusterLog.nodes.map(\.name) == other)
        #expect(state.clusterLog.incidents.isEmpty)
    }
}
