import Foundation
import Testing
import WarrenDrillModel
import WarrenManagementModel
import WarrenTestSupport

@Suite("drills and the audit in the built program", .integration, .ownThread, .serialized)
struct ReliabilityCommandTests {
    private func drill(_ arguments: [String]) throws -> (status: Int32, reports: [DrillReport]) {
        let outcome = try Command.run(
            [Repository.warren, "drill", "run", "--format", "json", "--measure", "0.1"] + arguments)
        return (outcome.status, try JSONDecoder().decode([DrillReport].self, from: Data(outcome.output.utf8)))
    }

    @Test(
        "RabbitMQ's transactions fail as documented, and the audit finds a planted weakness",
        arguments: RabbitMQRelease.available(.v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let broker = try await TestBroker.rabbitMQ(release)
        defer { broker.stop() }
        let url = try #require(broker.managementURL)
        let (status, reports) = try drill([
            "transactions", "acks", "mirrored", "--uri", broker.uri, "--management", url,
        ])
        // RabbitMQ 4 has no mirrors, so that claim cannot be tested.
        #expect(status == 69 && reports.map(\.verdict) == [.failsAsDocumented, .holds, .skipped], "\(reports)")

        let audit = [Repository.warren, "audit", "--connect", url]
        // The broker's statistics may still list the drills' clients, which are unsafe on purpose.
        try await eventually("an audit without findings", every: .seconds(1)) {
            try Command.run(audit).status == 0 ? true : nil
        }
        let body = #"{"durable": true, "arguments": {"x-queue-type": "quorum"}}"#
        _ = try Command.output(["curl", "-fsu", "guest:guest", "-X", "PUT", "-d", body, url + "/api/queues/%2F/q"])
        let found = try Command.run(audit)
        #expect(found.status == 1 && found.output.contains("WARNING  delivery-limit  q") && found.errors.isEmpty)
        #expect(try Command.run(audit + ["--fail-on", "critical"]).status == 0)
    }

    @Test("a crash calls the user's commands with the node's name, and a command that fails ends the drill")
    func commands() async throws {
        let cluster = try await TestBroker.warren(["--nodes", "3", "--faults"])
        defer { cluster.stop() }
        let url = try #require(cluster.managementURL)
        func command(_ fault: String) -> String {
            #"inject() { curl -fsu guest:guest -d "{\"node\": \"$1\", \"fault\": \"\#(fault)\"}" \#(url)/api/warren/faults; }; inject"#
        }
        let nodes = cluster.amqpPorts.flatMap { ["--uri", "amqp://127.0.0.1:\($0)"] } + ["--management", url]
        let good = try drill(
            ["cluster", "--crash-command", command("crash"), "--restart-command", command("restart")] + nodes)
        #expect(good.status == 0 && good.reports.first?.checks.map(\.verdict) == [.holds, .holds], "\(good)")
        let bad = try drill(["cluster", "--crash-command", "false", "--restart-command", "true"] + nodes)
        #expect(bad.status == 69)
        #expect(
            bad.reports.first?.problems == [
                "The drill was aborted: --crash-command for warren3@localhost: ended with status 1."
            ])
    }

    @Test("a drill does not run on its own cluster when the user has named another broker")
    func wrongOption() throws {
        let outcome = try Command.run([Repository.warren, "drill", "run", "--connect", "http://127.0.0.1:1"])
        #expect(outcome.status == 2 && outcome.errors.contains("a drill takes its broker from --uri"))
    }

    @Test("the embedded cluster shows the time limit for an ack")
    func timeLimit() throws {
        let (status, reports) = try drill(["acks"])
        #expect(status == 0 && reports.first?.checks.map(\.verdict) == [.holds, .holds, .holds], "\(reports)")
    }

    @Test("in the demo a key closes a path, and a key runs a drill")
    func panels() async throws {
        let state = try TemporaryFolder()
        let terminal = try await TmuxSession([Repository.warren, "demo"], environment: ["XDG_STATE_HOME": state.path])
        try await terminal.wait(forText: "invoices")
        try terminal.type(":audit")
        try terminal.press("Enter")
        try await terminal.wait(forText: "drop-head")
        try terminal.type("/rule=drop-head invoices")
        try terminal.press("Enter", "r")
        try await terminal.wait(forText: "Sets the policy audit.queue.invoices")
        try await terminal.confirm("Fix")
        try terminal.press("8")
        try await terminal.wait(forText: "audit.queue.invoices")
        try terminal.type(":run-drill cluster")
        try terminal.press("Enter")
        try await terminal.wait(forText: "drill cluster: holds")
    }
}
