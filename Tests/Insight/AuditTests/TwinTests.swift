import Foundation
import Testing
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenAudit
import WarrenChanges
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementClient
import WarrenManagementModel
import WarrenTestSupport

/// `WARREN_AUDIT_RABBITMQ="3.10 4.3"` runs the twins on clusters of these releases too.
@Suite("each rule finds its weakness, and nothing in the twin", .serialized)
struct TwinTests {
    private static let releases = (ProcessInfo.processInfo.environment["WARREN_AUDIT_RABBITMQ"] ?? "")
        .split(separator: " ").compactMap { RabbitMQRelease(rawValue: String($0)) }

    @Test("every rule has twins, except those that need a plugin, a file or another broker and are tested on settings")
    func areComplete() {
        #expect(
            Set(Rule.allCases).subtracting(RuleFixture.all.map(\.rule)) == [
                .shovelWithoutTarget, .forwardingUnconfirmed, .backlogDeleted, .retryOutlivesMessage,
                .commitHidesRefusal, .messagesDiscarded, .brokenBinding, .twoNodes, .selectorLost,
            ])
    }

    @Test("on the embedded cluster")
    func embedded() async throws {
        let cluster = try await RunningCluster.start(ClusterOptions(allowsFaults: true))
        do {
            let port = try AMQPURI("amqp://\(cluster.amqpAddresses[0])").port
            try await check(cluster.endpoint, amqpPort: port) {
                try await cluster.inject(.node(cluster.names[2], .crash))
            }
        } catch {
            Issue.record(error)
        }
        try await cluster.stop()
    }

    @Test(
        "on three nodes of RabbitMQ", .enabled(if: !releases.isEmpty, "WARREN_AUDIT_RABBITMQ names no release"),
        arguments: releases)
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let cluster = try await TestBroker.rabbitMQ(release, nodes: 3)
        defer { cluster.stop() }
        let url = try EndpointURL(try #require(cluster.managementURL))
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        // A node opens its ports before it has finished starting.
        try await eventually("three nodes in steady use", every: .milliseconds(500)) {
            try await endpoint.nodes().count { $0.uptime ?? 0 > 15_000 } == 3 ? true : nil
        }
        try await check(endpoint, amqpPort: cluster.amqpPort) { try await cluster.killNode(3) }
        await endpoint.shutdown()
    }

    /// Plants all twins, audits them, makes the fixes, and prints a table.
    private func check(_ endpoint: TestVhost.Endpoint, amqpPort: Int, crashThirdNode: () async throws -> Void)
        async throws
    {
        let broker = try await endpoint.capabilities()
        var planted: [(twin: RuleFixture, weak: TestVhost, sound: TestVhost)] = []
        for twin in RuleFixture.all where broker.has(.mirroredQueues) || !twin.needsMirrors {
            let weak = try await TestVhost(
                "\(twin.rule.rawValue)\(twin.variant) weak", at: endpoint, amqpPort: amqpPort)
            let sound = try await TestVhost(
                "\(twin.rule.rawValue)\(twin.variant) twin", at: endpoint, amqpPort: amqpPort)
            await #expect(throws: Never.self, "\(twin.rule)") {
                try await twin.plant(sound, false)
                try await twin.plant(weak, true)
            }
            planted.append((twin, weak, sound))
        }
        // Spreading the leaders counts those of all vhosts, and the crash changes all of them.
        let last: [Rule] = [.leadersOnOneNode, .queueDown]
        planted.sort { last.firstIndex(of: $0.twin.rule) ?? -1 < last.firstIndex(of: $1.twin.rule) ?? -1 }
        var table = ["\(broker.productTitle): rule, in the weak topology, in its twin, after the fix"]
        for (twin, weak, sound) in planted {
            if twin.rule == .queueDown { try await crashThirdNode() }
            let found = try await findings(in: weak, are: twin.besides.union([twin.rule]))
            // The statistics of the twin are older than those that have just shown the weakness.
            let inTwin = AuditReport(try await BrokerSnapshot.read(endpoint, vhost: sound.vhost)).findings
            #expect(Set(inTwin.map(\.rule)) == twin.besides, "\(twin.rule): \(inTwin)")
            let finding = try #require(found.first { $0.rule == twin.rule })
            #expect(finding.changes.isEmpty != twin.hasFix(broker), "\(twin.rule)")
            for change in finding.changes { try await change.checkCurrent(at: endpoint) }
            for change in finding.changes { try await change.send(to: endpoint) }
            if !finding.changes.isEmpty {
                let left = try await findings(in: weak, are: twin.besides.union(twin.afterFix))
                #expect(left.filter { twin.afterFix.contains($0.rule) }.allSatisfy { $0.severity == .note })
            }
            let cells = [
                twin.rule.rawValue.padding(toLength: 28, withPad: " ", startingAt: 0), finding.severity.rawValue,
                inTwin.contains { $0.rule == twin.rule } ? "FOUND" : "silent", finding.changes.isEmpty ? "-" : "closed",
            ]
            table.append(cells.joined(separator: "  "))
            for plot in [weak, sound] {
                await plot.close()
                if twin.rule != .queueDown { try await endpoint.deleteVhost(name: plot.vhost) }
            }
        }
        print(table.joined(separator: "\n"))
    }

    /// Waits until exactly these rules find something: a broker's statistics are some seconds late.
    @discardableResult
    private func findings(in plot: TestVhost, are rules: Set<Rule>) async throws -> [Finding] {
        var found: [Finding] = []
        do {
            return try await eventually("\(rules) in \(plot.vhost)", every: .milliseconds(200)) {
                found = AuditReport(try await BrokerSnapshot.read(plot.endpoint, vhost: plot.vhost)).findings
                return Set(found.map(\.rule)) == rules ? found : nil
            }
        } catch let late as DeadlinePassed {
            throw DeadlinePassed(what: late.what, deadline: late.deadline, seen: "\(found.map(\.loss))")
        }
    }
}
