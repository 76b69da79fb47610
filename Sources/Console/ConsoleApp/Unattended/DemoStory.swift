package import WarrenChanges
import WarrenCluster
import WarrenClusterPanels
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// The script that the demo runs when there is no terminal. It shows the diagnosis, declares a queue, purges another,
/// and crashes and restarts a node.
///
/// Each step waits until the broker reports the expected state, so a slow machine runs the same steps.
package struct DemoStory {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private static let size = Size(columns: 110, rows: 32)
    /// How long a step may take on a busy machine.
    private static let patience = Duration.seconds(300)
    /// How long to collect data for the charts before printing the overview.
    private static let timeBeforeOverview = Duration.seconds(15)
    /// How much of the timeline the printed screen shows before and after the crash.
    private static let timeBeforeCrash: Milliseconds = 3_000
    private static let timeAfterCrash: Milliseconds = 6_000
    /// The minimum cluster size for the step that crashes a node. A smaller cluster would lose its majority.
    private static let minNodesForCrash = 3
    private static let newQueue = QueueID(vhost: "/", name: "reports")

    private let console: UnattendedConsole
    private let say: (String) -> Void

    /// Runs the script on the demo's broker. On a read-only console it only shows the overview.
    ///
    /// - Parameter say: Receives the output: a single line, or a whole screen as one string.
    /// - Throws: ``Failure``, or `CancellationError`.
    package static func run(on broker: ConsoleBroker, actionLog: ActionLog, say: @escaping (String) -> Void)
        async throws
    {
        let console = UnattendedConsole(
            broker, actionLog: actionLog, patience: patience, panel: .overview, size: size)
        defer { console.close() }
        let story = DemoStory(console: console, say: say)
        try await story.step("A small shop is running, and Warren says what is wrong with it", story.diagnose)
        guard !broker.settings.isReadOnly else { return }
        try await story.step("Declare a queue (key c)", story.declare)
        try await story.step("Purge the queue that is filling up (key p)", story.purge)
        let nodes = console.state.monitor.cluster.nodes.map(\.name)
        guard nodes.count >= minNodesForCrash else { return }
        // The second node leads a quorum queue and two mirrored queues, and has a classic queue without a mirror.
        let secondNode = nodes[1]
        try await story.step("Crash a node while clients publish (key f)") { try await story.crash(secondNode) }
        try await story.step("Restart the node (key r)") { try await story.restart(secondNode) }
    }

    /// Prints a heading and runs a step. An error of the endpoint or a refusal becomes a ``Failure`` that names the
    /// step.
    private func step(_ title: String, _ work: () async throws -> Void) async throws {
        say("== \(title)")
        do {
            try await work()
        } catch let error as EndpointError {
            throw Failure(description: "the step '\(title)' failed: \(error.message)")
        } catch let refusal as UnattendedConsole.Refusal {
            throw Failure(description: "the step '\(title)' failed: \(refusal)")
        }
        say("")
    }

    /// Waits until the diagnosis has found the demo's stuck queue and its full queue, and then prints the overview.
    private func diagnose() async throws {
        try await console.wait { state in
            let troubledObjects = state.verdict.alarms.flatMap(\.problems).map(\.subject.id)
            let isReady = state.now >= Self.timeBeforeOverview && state.monitor.isComplete(for: state.panel.resources)
            return isReady && [Tour.stuck, Tour.full].allSatisfy(troubledObjects.contains)
        }
        say(console.screen)
        say("✓ \(Tour.stuck.name) and \(Tour.full.name) need attention")
    }

    private func declare() async throws {
        say("✓ " + (try await console.carryOut(.declareQueue(Self.newQueue, QueueSettings()))))
    }

    private func purge() async throws {
        say("✓ " + (try await console.carryOut(.purgeQueue(Tour.full))))
    }

    /// Crashes a node, waits until every replicated queue has a leader on another node, and prints the Failover panel
    /// with some time before and after the crash.
    private func crash(_ node: String) async throws {
        console.show(.failover)
        try await console.wait { !$0.monitor.watched.isEmpty && $0.monitor.isComplete(for: [.queues, .timeline]) }
        try await watchTimeline(for: Self.timeBeforeCrash)
        _ = try await console.carryOut(.inject(.node(node, .crash)))
        try await console.wait { state in
            let replicatedQueues = state.monitor.clusterLog.queues.filter { $0.members.count > 1 }
            return state.monitor.deadNode == node
                && replicatedQueues.allSatisfy { $0.leader != nil && $0.leader != node }
        }
        try await watchTimeline(for: Self.timeAfterCrash)
        say(console.screen)
        say("✓ \(node) has crashed, and its replicated queues have new leaders")
    }

    /// Restarts a node, and waits until all nodes are serving and every queue has a leader and all its members.
    private func restart(_ node: String) async throws {
        _ = try await console.carryOut(.inject(.node(node, .restart)))
        try await console.wait { state in
            let log = state.monitor.clusterLog
            return log.nodes.allSatisfy(\.isServing)
                && log.queues.allSatisfy { $0.leader != nil && $0.online.count == $0.members.count }
        }
        say("✓ \(node) is back, and every queue has all its members")
    }

    /// Waits until the cluster's timeline has advanced by this time.
    private func watchTimeline(for span: Milliseconds) async throws {
        let end = console.state.monitor.clusterLog.now + span
        try await console.wait { $0.monitor.clusterLog.now >= end }
    }
}
