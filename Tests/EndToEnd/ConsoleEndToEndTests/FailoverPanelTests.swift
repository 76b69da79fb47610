import Testing
import WarrenTestSupport

/// A RabbitMQ cluster loses a node. `MainUsesTests` has the demo's failover.
@Suite("the Failover panel in a terminal", .integration, .ownThread, .serialized, .timeLimit(.minutes(60)))
struct FailoverPanelTests {
    @Test(
        "a RabbitMQ cluster that loses a process: the next leader, and the outage that a probe measures",
        arguments: RabbitMQRelease.available(.v3_10, .v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let cluster = try await TestBroker.rabbitMQ(release, nodes: 3)
        try Clients.declareQuorum("orders", at: cluster.uri)
        var command = [Repository.warren]
        for port in cluster.httpPorts { command += ["--connect", "http://127.0.0.1:\(port)"] }
        for port in cluster.amqpPorts { command += ["--amqp", "amqp://guest:guest@127.0.0.1:\(port)"] }
        let terminal = try await TmuxSession(command, columns: 100, lines: 40)
        try await terminal.wait(forText: "nodes 3/3")

        // A queue's leader is on the node where the queue was declared.
        try terminal.press("2")
        try await terminal.wait(forText: ">orders")
        try terminal.press("Enter")
        try await terminal.wait(forText: "on rabbit1@localhost  members 3/3")
        try terminal.press("7")
        try await terminal.wait(forText: "P probes confirms")
        try await terminal.wait(for: "rabbit1 leads") {
            FailoverScreen.lane("rabbit1@localhost", on: $0)?.last == "LEADER"
        }
        try terminal.press("P")
        try await terminal.wait(forText: "Start probe?")
        try await terminal.confirm("Start")
        // One cell is one second.
        try await terminal.wait(for: "confirms through each node in five cells") { screen in
            screen.count { $0.contains("127.0.0.1:") && $0.count { $0 == "▅" } >= 5 } == 3
        }

        try await cluster.killNode(1)
        try await terminal.wait(for: "the loss, the next leader and an outage") { screen in
            FailoverScreen.lane("rabbit1@localhost", on: screen)?.last == "down"
                && ["rabbit2@localhost", "rabbit3@localhost"].contains {
                    FailoverScreen.lane($0, on: screen)?.last == "LEADER"
                }
                && screen.contains { $0.contains("leader lost") }
                && screen.contains { $0.contains("elected") }
                && screen.count { $0.contains("127.0.0.1:") && $0.hasSuffix("s… │") } == 1
                && screen.contains { $0.contains("  lost 0  ") }
        }

        try await cluster.killNode(3)
        try await terminal.wait(for: "a queue in a minority, without a leader") { screen in
            screen.contains { $0.contains(" quorum ") && $0.contains(" out ") && $0.contains("minority") }
                && FailoverScreen.lane("rabbit2@localhost", on: screen)?.last != "LEADER"
        }
    }
}
