import Testing
import WarrenManagementModel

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
        /// The address that no longer answers.
        var deadAddress: String?

        private var nodes: [NodeInfo] {
            names.map { name in
                var node = NodeInfo(name: name)
                node.running = name != down
                return node
            }
        }

        func answer(_ resource: Resource) -> (any Sendable)? {
            switch resource {
            case .capabilities: return EndpointCapabilities(product: .rabbitMQ, version: "3.10.8")
            case .overview: return Overview()
            case .nodes: return nodes
            case .leadership:
                var info = QueueInfo(vhost: "/", name: "orders")
                info.type = "quorum"
                info.leader = leader
                info.members = names
                return [QueueLeadership(info)]
            case .queues: return Page<QueueInfo>(whole: [])
            default: return nil
            }
        }
    }

    /// A core that has looked at a cluster through the first of two addresses until the tenth second.
    private func core(_ cluster: Cluster) -> MonitorCore {
        var core = MonitorCore(
            addresses: ["a", "b"], interval: .seconds(1), visible: [.overview, .nodes, .timeline, .leadership],
            queues: QueuePageRequest())
        answer(&core, core.apply(.started, at: .zero), cluster, at: .zero)
        answer(&core, core.apply(.command(.watch([Self.orders])), at: .zero), cluster, at: .zero)
        look(&core, cluster, from: 1, to: 10)
        return core
    }

    private func look(_ core: inout MonitorCore, _ cluster: Cluster, from: Int, to: Int) {
        for second in from...to {
            answer(&core, core.apply(.woken, at: .seconds(second)), cluster, at: .seconds(second))
        }
    }

    private func answer(_ core: inout MonitorCore, _ actions: [Poller.Action], _ cluster: Cluster, at now: Duration) {
        var open = actions.fetches
        while !open.isEmpty {
            let request = open.removeFirst()
            if core.state.endpoint == cluster.deadAddress {
                let error = EndpointError.unreachable(core.state.endpoint, reason: "connection refused")
                open = core.apply(.finished(request.id, .failure(error)), at: now).fetches
                continue
            }
            guard let answer = cluster.answer(request.resource) else { continue }
            open += core.apply(.finished(request.id, .success(answer)), at: now).fetches
        }
    }

    @Test("a leader that dies with the node that was asked is a loss, seen through the next address")
    func leaderDies() throws {
        var core = core(Cluster())
        #expect(core.state.endpoint == "a" && core.state.clusterLog.incidents.isEmpty)
        look(&core, Cluster(leader: "rabbit3", down: "rabbit1", deadAddress: "a"), from: 13, to: 25)
        #expect(core.state.endpoint == "b")
        let recording = core.state.clusterLog
        #expect(Set(recording.events.map(\.kind)) == [.leaderLost, .leaderElected, .nodeDown])
        #expect(recording.incidents.count == 1)
        // The loss may have happened at any time since the last look.
        #expect(recording.incidents.first.map { $0.earliest == 10_000 && $0.at >= 13_000 } == true)
        let lanes = FailoverTimeline(recording, width: 40).lanes
        #expect(lanes[0].phases.contains(.leader) && lanes[0].phase == .down && lanes[2].phase == .leader)
    }

    @Test("another address that names other nodes is another cluster: nothing of the first is kept")
    func otherCluster() {
        var core = core(Cluster())
        let other = ["hare1", "hare2", "hare3"]
        look(&core, Cluster(names: other, leader: "hare1", deadAddress: "a"), from: 13, to: 25)
        #expect(core.state.clusterLog.nodes.map(\.name) == other)
        #expect(core.state.clusterLog.incidents.isEmpty)
    }
}
