import Synchronization
import Testing
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenDrillModel
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenDrills

@Suite("drills on the embedded cluster", .integration)
struct DrillTests {
    /// Runs a drill on a new cluster, and checks that it leaves all nodes up and nothing declared.
    private func run(
        _ drill: Drill, policies: [PolicyInfo] = [], change: (inout DrillTarget) -> Void = { _ in },
        stopsWhen: @escaping @Sendable (RunningCluster) async throws -> Bool = { _ in false },
        stopped: @escaping @Sendable () -> Void = {}
    ) async throws -> DrillReport {
        var options = DrillOptions()
        options.duration = .seconds(1)
        options.measuring = .milliseconds(100)
        let cluster = try await RunningCluster.start(ClusterOptions(allowsFaults: true))
        var target = DrillTarget(
            nodes: try cluster.amqpAddresses.map { try AMQPURI("amqp://\($0)") }, management: [cluster.endpoint],
            control: PowerSwitch(cluster))
        change(&target)
        for policy in policies { try await cluster.endpoint.setPolicy(policy) }
        let running = Task { [target, options] in await drill.run(on: target, options: options) }
        let watch = Task {
            try await eventually("the moment to stop", every: .milliseconds(5)) {
                try await stopsWhen(cluster) ? true : nil
            }
            running.cancel()
            stopped()
        }
        let report = await running.value
        watch.cancel()
        #expect(try await cluster.faults().nodes.allSatisfy { $0.state == .running })
        // The exclusive queue that names a node goes a moment after its connection. Every other is gone already.
        #expect(try await cluster.endpoint.reader.queues(in: nil).filter { $0.exclusive != true }.map(\.name) == [])
        try await eventually("the end of the exclusive queues") {
            try await cluster.endpoint.reader.queues(in: nil).isEmpty ? true : nil
        }

        #expect(try await cluster.endpoint.reader.exchanges(in: nil).allSatisfy { !$0.name.hasPrefix("warren") })
        #expect(try await cluster.endpoint.policies(vhost: nil) == policies)
        try await cluster.stop()
        return report
    }

    @Test("every claim holds", .serialized, arguments: Drill.allCases)
    func holds(_ drill: Drill) async throws {
        let report = try await run(drill)
        #expect(report.verdict == .holds, "\(report)")
        // Only the time limit for an ack needs another configuration.
        #expect(report.checks.count { $0.verdict == .skipped } == (drill == .acks ? 1 : 0))
    }

    /// A broker that loses all its ready messages in each crash.
    private struct Forgetful: NodeControl {
        let control: (any NodeControl)?
        let endpoint: DrillTarget.Endpoint
        let cutsPower = true

        func crash(_ node: DrillNode) async throws {
            _ = try await purgeIfWhole()
            try await control?.crash(node)
        }

        /// A power loss may undo the purge just before it.
        func restart(_ node: DrillNode) async throws {
            try await control?.restart(node)
            try await eventually("all queues") { try? await purgeIfWhole() }
        }

        private func purgeIfWhole() async throws -> Bool? {
            guard try await endpoint.nodes().allSatisfy({ $0.running == true }) else { return nil }
            for queue in try await endpoint.reader.queues(in: nil) {
                _ = try await endpoint.purgeQueue(vhost: queue.vhost, name: queue.name)
            }
            return true
        }
    }

    @Test(
        "a broker that loses confirmed messages fails", .serialized,
        arguments: [Drill.confirms, .durability, .cluster, .mirrored, .quorum])
    func fails(_ drill: Drill) async throws {
        let report = try await run(
            drill, change: { $0.control = Forgetful(control: $0.control, endpoint: $0.management[0]) })
        #expect(report.verdict == .fails, "\(report)")
    }

    @Test("without a way to crash nodes, those steps are skipped with the reason")
    func skips() async throws {
        let report = try await run(
            .cluster,
            change: {
                $0.control = nil
                $0.management = []
                $0.whyNoCrashes = "no command"
            })
        #expect(report.checks.map(\.verdict) == [.holds, .skipped] && report.verdict == .skipped)
        #expect(report.checks.last?.saw == "It requires a crash: no command.")
    }

    @Test("a drill that is stopped while a node is down starts the node again and deletes its queues")
    func stopped() async throws {
        let report = try await run(
            .endToEnd, stopsWhen: { try await $0.faults().nodes.contains { $0.state == .crashed } })
        #expect(report.verdict == .unfinished && report.problems == ["The drill was stopped."])
    }

    /// Does what a test says after each crash.
    private struct Scripted: NodeControl {
        let control: (any NodeControl)?
        let afterCrash: @Sendable () async throws -> Void
        let cutsPower = true

        func crash(_ node: DrillNode) async throws {
            try await control?.crash(node)
            try await afterCrash()
        }

        func restart(_ node: DrillNode) async throws { try await control?.restart(node) }
    }

    @Test("a drill that is stopped between two crashes crashes no further node")
    func stoppedBetween() async throws {
        final class Counts: Sendable {
            let crashes = Mutex(0)
            let isStopped = Mutex(false)
        }
        let counts = Counts()
        let report = try await run(
            .durability,
            change: {
                $0.control = Scripted(control: $0.control) {
                    counts.crashes.withLock { $0 += 1 }
                    try await eventually("the stop") { counts.isStopped.withLock { $0 } ? true : nil }
                }
            }, stopsWhen: { _ in counts.crashes.withLock { $0 > 0 } },
            stopped: { counts.isStopped.withLock { $0 = true } })
        let count = counts.crashes.withLock { $0 }
        #expect(report.verdict == .unfinished && count == 1)
    }

    @Test("end-to-end counts a confirmed message that its consumers never get as lost")
    func stolen() async throws {
        let report = try await run(
            .endToEnd,
            change: { target in
                target.control = Thief(control: target.control, uri: target.nodes[0], endpoint: target.management[0])
            })
        #expect(report.verdict == .fails && report.checks[0].figures["lost"] ?? 0 > 0, "\(report)")
    }

    /// Takes some messages out of the drill's queue before a crash.
    private struct Thief: NodeControl {
        let control: (any NodeControl)?
        let uri: AMQPURI
        let endpoint: DrillTarget.Endpoint
        let cutsPower = true

        func crash(_ node: DrillNode) async throws {
            if try await endpoint.nodes().allSatisfy({ $0.running == true }) {
                let thief = try await DrillClient(DrillNode(index: 0, name: "", uri: uri))
                try await thief.consume(try await endpoint.reader.queues(in: nil)[0].name, acks: .automatic)
                _ = try await thief.takeDeliveries(atLeast: 100, waitingFor: "the loot")
                await thief.close()
            }
            try await control?.crash(node)
        }

        func restart(_ node: DrillNode) async throws { try await control?.restart(node) }
    }

    @Test("a node is started again although its crash command has failed")
    func failedCommand() async throws {
        let report = try await run(
            .cluster, change: { $0.control = Scripted(control: $0.control) { throw EndpointError.cancelled } })
        #expect(report.verdict == .unfinished && report.problems.count == 1)
    }

    @Test("the broker's policies do not apply to the queues of a drill")
    func shielded() async throws {
        let policy = PolicyInfo(vhost: "/", name: "all", pattern: "", definition: ["max-length": 5])
        let report = try await run(.acks, policies: [policy])
        #expect(report.verdict == .holds, "\(report)")
    }

    @Test("the same node twice is refused before any experiment")
    func sameNode() async throws {
        let report = try await run(
            .quorum, change: { $0 = DrillTarget(nodes: [$0.nodes[0], $0.nodes[0]], management: $0.management) })
        #expect(report.checks.isEmpty && report.problems.first?.contains("lead to the same node") == true)
    }

    @Test("the ledger counts a confirmed message without a delivery as lost, and a second delivery once")
    func ledger() {
        var ledger = Traffic.Ledger()
        for number in ledger.newNumbers(4).dropLast() { ledger.confirm(number, at: .now) }
        for number in [0, 0, 0, 2, 99] { ledger.process(number) }
        #expect(
            [ledger.sent, ledger.confirmed, ledger.delivered, ledger.duplicated, ledger.missing] == [4, 3, 2, 1, 1])
    }
}
