import Testing
import WarrenCluster
import WarrenManagementClient
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenMonitor

@Suite("the broker's health checks")
struct HealthWatchTests {
    private static let closedPort = ClientRefusal(node: "b", reason: .closedPort(5_672))

    private var watch = HealthWatch()

    /// Answers that the port of node b is closed, and returns what the watch concludes.
    private mutating func findClosedPort(at seconds: Int, listedAt: Int, state: NodeState = .running) -> HealthChecks {
        var cluster = Cluster()
        cluster.nodes = [ClusterNode(name: "a", state: .running), ClusterNode(name: "b", state: state)]
        var answer = HealthChecks()
        answer.refusals = [Self.closedPort]
        watch.receive(answer, ownNode: "a", cluster, listedAt: .seconds(listedAt), at: .seconds(seconds))
        return watch.checks(ownNode: "a")
    }

    @Test("a closed port counts once a later list has shown its node as running")
    mutating func suspended() {
        #expect(findClosedPort(at: 1, listedAt: 0).isIncomplete)
        #expect(findClosedPort(at: 4, listedAt: 0).refusals.isEmpty)
        let confirmed = findClosedPort(at: 7, listedAt: 5)
        #expect(confirmed.refusals == [Self.closedPort] && !confirmed.isIncomplete)
    }

    @Test(
        "the closed port of a node that turns out to be drained or down is dropped",
        arguments: [NodeState.draining, .down])
    mutating func leaving(state: NodeState) {
        #expect(findClosedPort(at: 1, listedAt: 0).refusals.isEmpty)
        #expect(findClosedPort(at: 7, listedAt: 5, state: state) == HealthChecks())
    }

    @Test("a healthy broker is asked every 20 seconds, and the checks are incomplete until its first answer")
    mutating func pace() {
        let isFirstAsked = watch.ask(at: .zero)
        #expect(isFirstAsked && watch.checks(ownNode: nil).isIncomplete && watch.dueAt == nil)
        watch.receive(HealthChecks(), ownNode: nil, Cluster(), listedAt: nil, at: .seconds(1))
        #expect(watch.checks(ownNode: nil) == HealthChecks() && watch.dueAt == .seconds(20))
    }

    /// The checks of a broker at which those in `failing` answer 503, and all others `otherStatus`.
    private func checks(failing: [String: String], otherStatus: Int = 200) async throws -> HealthChecks {
        let server = try ScriptedServer { request in
            let body = failing[request.line.replacing("GET /api/health/checks/", with: "")]
            return body.map { .json($0, status: 503) } ?? .json(#"{"status":"ok"}"#, status: otherStatus)
        }
        defer { server.stop() }
        let login = Credentials(user: "guest", password: "guest")
        return try await RemoteEndpoint(EndpointURL(server.url), credentials: login).healthChecks()
    }

    // The bodies are those of RabbitMQ 4.3.6.
    @Test("an alarm and a node at its connection limit are read from the answers")
    func failures() async throws {
        let checks = try await checks(failing: [
            "ready-to-serve-clients":
                #"{"reason":"node connection limit is reached","status":"failed","connections":12}"#,
            "alarms": #"{"status":"failed","alarms":[{"node":"a","resource":"memory"}]}"#,
        ])
        #expect(checks.refusals == [ClientRefusal(node: nil, reason: .reported("node connection limit is reached"))])
        #expect(checks.alarms == ["a": ["memory"]] && !checks.isIncomplete)
    }

    @Test("a drained node is left to the list of nodes")
    func drained() async throws {
        let body = #"{"reason":"the rabbit node is not currently available to serve","status":"failed"}"#
        #expect(try await checks(failing: ["ready-to-serve-clients": body, "is-in-service": body]) == HealthChecks())
    }

    @Test("checks that a broker or its proxy does not offer change nothing", arguments: [401, 403, 404])
    func notOffered(status: Int) async throws {
        #expect(try await checks(failing: [:], otherStatus: status) == HealthChecks())
    }
}
