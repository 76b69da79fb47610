import Foundation
import Testing
import WarrenAMQPClient
import WarrenAMQPServer
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenManagementServer

/// That each check can fail. The behaviours in `management.py` compare the answers of a healthy broker with RabbitMQ's.
@Suite("Health checks", .timeLimit(.minutes(10)), .serialized)
struct HealthTests {
    private static let leaders = "quorum-queues-without-elected-leaders"

    private struct Checks {
        let api: ManagementAPI

        init(_ endpoint: any ServedEndpoint) { api = ManagementAPI(endpoint: endpoint) }

        func ask(_ name: String) async throws -> (status: Int, fields: [String: JSONValue]) {
            let reply = try await api.reply(to: "GET " + (name.hasPrefix("/") ? name : "/api/health/checks/\(name)"))
            return (reply.status, try JSONDecoder().decode([String: JSONValue].self, from: Data(reply.body)))
        }

        /// Waits until the check passes.
        func pass(_ name: String) async throws {
            try await eventually("\(name) to pass") { try await ask(name).status == 200 ? true : nil }
        }

        /// Waits until the check fails, and returns its answer.
        @discardableResult
        func fail(_ name: String) async throws -> [String: JSONValue] {
            try await eventually("\(name) to fail") {
                let (status, fields) = try await ask(name)
                return status == 503 && fields["status"] == "failed" ? fields : nil
            }
        }
    }

    private func withCluster(_ body: (RunningCluster) async throws -> Void) async throws {
        let cluster = try await RunningCluster.start(ClusterOptions(allowsFaults: true))
        do {
            try await body(cluster)
        } catch {
            Issue.record(error)
        }
        try await cluster.stop()
    }

    private func queue(_ name: String, _ type: JSONValue) -> JSONValue {
        [
            "name": .string(name), "virtual_host": "/", "type": type,
            "readable_name": .string("queue '\(name)' in vhost '/'"),
        ]
    }

    @Test("the checks of alarms and the aliveness test fail while memory is short")
    func alarms() async throws {
        var configuration = NodeConfiguration(memoryLimit: 64 << 20, seed: 1)
        configuration.memoryElsewhere = { 65 << 20 }
        let broker = try await RunningBroker.start(configuration, port: nil)
        let checks = Checks(broker.endpoint)
        #expect(try await checks.fail("/api/aliveness-test/%2F")["reason"]?.stringValue?.contains("memory") == true)
        for name in ["alarms", "local-alarms", "/api/healthchecks/node"] {
            #expect(try await checks.fail(name)["alarms"] == [["node": "warren1@localhost", "resource": "memory"]])
        }
        try await broker.stop()
    }

    @Test("a node without an AMQP port, or with all its connections taken, is not ready for clients")
    func ready() async throws {
        let deaf = try await RunningBroker.start(port: nil)
        try await Checks(deaf.endpoint).fail("ready-to-serve-clients")
        try await Checks(deaf.endpoint).fail("protocol-listener/amqp")
        try await deaf.stop()

        let broker = try await RunningBroker.start(NodeConfiguration(connectionLimit: 1, seed: 1), port: 0)
        let checks = Checks(broker.endpoint)
        let names = ["ready-to-serve-clients", "below-node-connection-limit"]
        for name in names { try await checks.pass(name) }
        let connection = try await ClientConnection.open(try AMQPURI("amqp://\(try #require(broker.amqpAddress))"))
        for name in names { #expect(try await checks.fail(name)["reason"] == "node connection limit is reached") }
        await connection.close()
        try await broker.stop()
    }

    @Test("with one node of three down, the others are critical for a quorum queue; a node alone serves nothing")
    func quorum() async throws {
        try await withCluster { cluster in
            let checks = Checks(cluster.endpoint(of: 1))
            let serving = ["is-in-service", "metadata-store/initialized", "virtual-hosts", "/api/healthchecks/node"]
            let leaders = "\(Self.leaders)/all-vhosts"
            try await cluster.endpoint.declareQueue(vhost: "/", name: "q", settings: QueueSettings(type: "quorum"))
            for name in serving + ["node-is-quorum-critical", "reached-target-cluster-size", leaders] {
                try await checks.pass(name)
            }

            try await cluster.inject(.node(cluster.names[2], .crash))
            #expect(try await checks.fail("node-is-quorum-critical")["queues"] == [queue("q", "quorum")])
            #expect(try await checks.fail("reached-target-cluster-size")["online"] == 2)
            try await checks.fail("/api/healthchecks/node/\(cluster.names[2])")
            try await Checks(cluster.endpoint(of: 3)).fail("alarms")
            try await checks.pass(leaders)

            try await cluster.inject(.node(cluster.names[1], .crash))
            for name in serving + ["ready-to-serve-clients", "/api/aliveness-test/%2F"] { try await checks.fail(name) }
            #expect(try await checks.fail("virtual-hosts")["virtual-hosts"] == ["/"])
            #expect(try await checks.fail("\(Self.leaders)/vhost/%2F/pattern/%5Eq")["queues"] == [queue("q", "quorum")])
            try await checks.pass("\(leaders)/pattern/other")
        }
    }

    @Test("a check judges the whole broker for a user without permissions, and names nothing that the user cannot see")
    func withoutPermissions() async throws {
        try await withCluster { cluster in
            let endpoint = cluster.endpoint(of: 1)
            try await endpoint.declareQueue(vhost: "/", name: "q", settings: QueueSettings(type: "quorum"))
            try await endpoint.set([.user(UserInfo(name: "guest", password: "guest", tags: ["management"]))])
            try await endpoint.clear([Setting.ID(.permission, vhost: "/", name: "guest")])
            let checks = Checks(endpoint)
            for name in ["protocol-listener/amqp", "node-is-quorum-critical"] { try await checks.pass(name) }
            try await cluster.inject(.node(cluster.names[2], .crash))
            #expect(try await checks.fail("node-is-quorum-critical")["queues"] == [])
        }
    }

    @Test("a node without a majority refuses a user's request, because its permissions may be old")
    func oldPermissions() async throws {
        try await withCluster { cluster in
            try await cluster.endpoint(of: 1).declareQueue(vhost: "/", name: "q", settings: QueueSettings())
            let isolated = Checks(cluster.endpoint(of: 3))
            try await isolated.pass("/api/aliveness-test/%2F")
            try await cluster.inject(.node(cluster.names[2], .isolate))
            try await isolated.fail("is-in-service")
            #expect(try await isolated.api.reply(to: "DELETE /api/queues/%2F/q/contents").status == 400)
        }
    }

    @Test("the leader of a mirrored queue is critical until the action sync has filled a mirror")
    func mirrors() async throws {
        try await withCluster { cluster in
            let endpoint = cluster.endpoint(of: 1)
            var settings = QueueSettings()
            settings.node = cluster.names[1]
            try await endpoint.declareQueue(vhost: "/", name: "m", settings: settings)
            let leader = cluster.endpoint(of: 2)
            #expect(try await leader.publish(OutgoingMessage(routingKey: "m", payload: [1]), vhost: "/", exchange: ""))
            try await endpoint.setPolicy(PolicyInfo(vhost: "/", name: "p", pattern: "", definition: ["ha-mode": "all"]))
            try await eventually("two mirrors") {
                try await leader.queue(vhost: "/", name: "m").mirrors?.count == 2 ? true : nil
            }
            let name = "node-is-mirror-sync-critical"
            #expect(try await Checks(leader).fail(name)["queues"] == [queue("m", "classic")])
            try await Checks(endpoint).pass(name)
            let reply = try await ManagementAPI(endpoint: endpoint)
                .reply(to: "POST /api/queues/%2F/m/actions", body: #"{"action":"sync"}"#)
            #expect(reply.status == 204)
            try await Checks(leader).pass(name)
        }
    }
}
