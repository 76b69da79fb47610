import Testing
import WarrenChanges
import WarrenManagementModel
import WarrenPanelKit

@testable import WarrenCluster
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenOverviewPanels

/// "Safe to stop" is a promise.
@Suite struct SafeToStopTests {
    private static let nodes = Fixture.nodes.map(\.name)

    private func answer(_ change: (inout MonitorState) -> Void = { _ in }) -> String? {
        var queue = Fixture.queue("orders", "quorum", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
        queue.leader = Self.nodes[0]
        queue.members = Self.nodes
        queue.online = Self.nodes
        return StopAnswer(Self.nodes[0], Fixture.monitor(change, queues: [queue]))?.text
    }

    @Test("it says yes only on complete and fresh evidence from a cluster whose nodes agree")
    func doubts() {
        #expect(answer() == "yes: no queue would stop")
        let doubtful: [(inout MonitorState) -> Void] = [
            { $0.listedQueues.vhost = "/" }, { $0.queues.value?.filteredCount = 900 }, { $0.queues.isStale = true },
            { $0.nodes.error = .unreachable("mq", reason: "no route") }, { $0.isPaused = true },
            { $0.queues.value?.items[0].online = nil }, { $0.time += .seconds(25) },
            { $0.nodes.value?[0].partitions = [Self.nodes[2]] },
        ]
        for (place, change) in doubtful.enumerated() {
            #expect(answer(change)?.hasPrefix("unknown: ") == true, "\(place)")
        }
    }

    @Test("a node whose member of a watched queue does not run counts for no other queue either")
    func emptiedNode() {
        let text = answer { monitor in
            let replicas = zip(Self.nodes, ["leader", "follower", "noproc"]).map { node, state in
                var replica = ReplicaStatus(node: node)
                replica.state = state
                return replica
            }
            monitor.leadership.value = [QueueLeadership(QueueInfo(vhost: "/", name: "watched"), replicas: replicas)]
        }
        #expect(text == "wait: orders would have no majority, until rabbit@mq-3 has caught up")
    }

    @Test("a node that is still joining does not count for the majority, also without a quorum queue")
    func joiningNode() {
        var monitor = Fixture.monitor(queues: [])
        monitor.clusterLog.cluster.nodes[2].state = .starting
        #expect(
            StopAnswer(Self.nodes[0], monitor)?.text
                == "wait: the cluster would have no majority until rabbit@mq-3 is serving")
    }

    @Test("it says what would be unavailable, and what would be lost")
    func losses() {
        let text = answer { monitor in
            var replies = Fixture.queue("replies", "classic", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
            replies.durable = false
            monitor.queues.value = Page(whole: [replies])
        }
        #expect(
            text
                == "1 unavailable: replies would be lost (exclusive or not durable)"
        )
    }

    @Test("the header says when the releases of the nodes differ", arguments: [60, 200])
    func mixedReleases(columns: Int) throws {
        let monitor = Fixture.monitor(
            { for place in 0..<3 { $0.nodes.value?[place].version = place == 0 ? "4.3.6" : "4.2.5" } }, queues: [])
        #expect(
            try Fixture.console(columns: columns, monitor: monitor).lines[0].contains(
                /mixed releases|RabbitMQ 4.2.5 \+ 4.3.6/))
    }
}

extension FixtureEndpoint: FeatureInspecting {
    func featureFlags() -> [FeatureFlag] {
        Fixture.decoded(#"[{"name": "harmless", "state": "disabled", "stability": "stable"}]"#)
    }

    func usedDeprecatedFeatures() -> [FeatureFlag] { [] }

    func enableFeatureFlag(_ name: String) { Issue.record("a flag was enabled without a confirmation") }
}

@Test("no feature flag is enabled while the releases of the nodes differ, or while one of them is unknown")
func flagsDuringUpgrade() async throws {
    func refusal(_ releases: [String?]) async -> String? {
        var endpoint = FixtureEndpoint()
        for (place, release) in releases.enumerated() {
            endpoint.nodeList[place].version = release
            endpoint.nodeList[place].running = release != nil
        }
        do throws(EndpointError) {
            _ = try await ConsoleOrder.enableFlag("harmless").order.readConsequences(PlanSource(endpoint)).get()
            return nil
        } catch {
            return error.message
        }
    }
    #expect(await refusal(["4.3.6", "4.3.6", "4.3.6"]) == nil)
    #expect(await refusal(["4.3.6", "4.2.5", "4.2.5"])?.contains("the nodes run 4.2.5 and 4.3.6") == true)
    #expect(await refusal(["4.3.6", "4.3.6", nil])?.contains("rabbit@mq-3 is not running") == true)
}
