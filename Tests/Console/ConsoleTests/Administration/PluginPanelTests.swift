import Testing
import WarrenConsoleKit
import WarrenFiles
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor

private func console(_ panel: PanelID, _ change: (inout MonitorState) -> Void = { _ in }) throws -> ConsoleState {
    try Fixture.console(columns: 160, rows: 48, monitor: Fixture.objects(change), panel: panel)
}

@Test("a shovel that is only defined is listed, and every shovel that does not run is a problem")
private func shovelProblems() throws {
    var state = try console(.shovels)
    #expect(state.list.rows.count == 5)
    _ = state.press(["!"])
    #expect(state.list.rows.map(\.ref.name) == ["refused", "silent", "static on rabbit@mq-2"])
    #expect(state.flowingText.contains("refused terminated queue mail queue archive"))
    #expect(state.flowingText.contains("Terminated: failed to connect to destination."))
    #expect(state.flowingText.contains("silent no status queue mail"))
}

@Test("the password of a shovel reaches no screen, export, snapshot or confirmation")
private func shovelPasswords() throws {
    var state = try console(.shovels)
    var texts = [TableExport(state.list).text, try SnapshotDocument(state).printableJSON()]
    for _ in Fixture.shovels {
        for key: Key in [.enter, .escape, "j"] {
            _ = state.press([key])
            texts.append(state.flowingText)
        }
    }
    texts += Fixture.shovels.flatMap { BlastRadius.restarting($0).describe("") }
    #expect(texts.contains { $0.contains("amqp://bob:***@mq-b/") } && !texts.contains { $0.contains("s3cret") })
}

@Test(
    "a restart that the broker would refuse is not offered",
    arguments: [("silent", "no node reports this shovel"), ("static on rabbit@mq-1", "a static shovel restarts only")])
private func shovelRefusals(name: String, reason: String) throws {
    var state = try console(.shovels)
    _ = state.run(.restartShovel, on: name)
    #expect(state.dialog == nil && state.status?.text.contains(reason) == true)
}

@Test("LavinMQ's shovels and links are read in its own words, and offer no restart")
private func lavinMQForms() throws {
    var state = try console(.shovels) { monitor in
        monitor.capabilities = EndpointCapabilities(product: .lavinMQ, version: "2.9.1")
        monitor[.shovels].value = Fixture.decoded(
            #"[{"name":"good","vhost":"/","state":"Running","error":null,"message_count":25}]"#)
        monitor[.federationLinks].value = Fixture.decoded(
            #"[{"upstream":"up","vhost":"/","type":"queue","resource":"mail","error":"refused","status":"stopped"}]"#)
    }
    #expect(state.flowingText.contains("good running – – 25") && !state.list.rows[0].isProblem)
    #expect(state.refusal(of: .restartShovel)?.hasPrefix("LavinMQ cannot restart it on request") == true)
    _ = state.show(.federationLinks)
    #expect(state.flowingText.lowercased().ranges(of: "no messages arrive from upstream up: refused.").count == 1)
}

@Test("a federation link with an error is a problem, and its detail opens the federated exchange")
private func federationLink() throws {
    var state = try console(.federationLinks)
    #expect(state.flowingText.contains("mail queue up running 2.4 12"))
    _ = state.press(["!"])
    #expect(state.list.rows.map(\.words) == ["exchange orders from gone: no messages arrive from mq-c/: econnrefused."])
    _ = state.press([.enter, .enter])
    #expect(state.panel == .exchanges && state.list.opened?.name == "orders")
}

@Test(
    "Warren has no shovels or links, and says so", arguments: [PanelID.shovels, .federationLinks])
private func notOnWarren(panel: PanelID) throws {
    let state = try console(.queues) { $0.capabilities = .embedded(version: "1") }
    #expect(state.refusal(of: .show(panel))?.hasPrefix("Warren has no ") == true)
}

@Test("the upgrade checklist offers no experimental flag, and keeps ha-mode until the policy's queue is converted")
private func upgradeChecklist() throws {
    var state = try console(.upgrade)
    #expect(!state.flowingText.contains("khepri_db"))
    _ = state.press(["/"] + "ha-billing".map(Key.character) + [.enter, "r"])
    #expect(state.dialog == nil && state.status?.text.contains("First convert its 1 mirrored queue") == true)
    #expect(state.flowingText.contains("WHAT TO DO") && !state.flowingText.contains("Remove the mirroring keys"))
}

@Test("the box under the checklist describes an item once and in full", arguments: [80, 110])
private func upgradeItemOnce(columns: Int) throws {
    var state = try console(.upgrade)
    _ = state.update(.resize(Size(columns: columns, rows: 30)), at: state.now)
    _ = state.press(["/"] + "orders".map(Key.character) + [.enter])
    #expect(state.flowingText.ranges(of: "has no dead-letter exchange, so such messages will be dropped").count == 1)
}

@Test(
    "the dialog that removes ha-mode says which queues lose their mirrors, and which quorum queues get the rest of the policy"
)
private func removingMirrors() async throws {
    var policy = PolicyInfo(
        vhost: "/", name: "ha", pattern: "^jobs", definition: ["ha-mode": "all", "message-ttl": 60_000])
    let queues: [QueueInfo] = Fixture.decoded(
        #"[{"vhost":"/","name":"jobs.old","type":"classic"},{"vhost":"/","name":"jobs.new","type":"quorum"}]"#)
    let endpoint = FixtureEndpoint(version: "3.13.7", policyList: [policy], queueList: queues)
    policy.definition = policy.definition.withoutMirroring
    let text = try await ConsoleOrder.setPolicy(policy).order.readConsequences(PlanSource(endpoint)).get().sentences(
        at: .zero
    )
    .joined(
        separator: " ")
    #expect(text.contains("on one node only: jobs.old.") && text.contains("these quorum queues: jobs.new."))
}

@Test("a new default queue type names the classic queues whose clients would fail")
private func defaultQueueType() async throws {
    let queues: [QueueInfo] = Fixture.decoded(
        #"[{"vhost":"/","name":"old","type":"classic","durable":true},{"vhost":"/","name":"new","type":"quorum"}]"#)
    let effects = try await SideEffects.read(
        [.set(.vhost(VhostMetadata(name: "/", defaultQueueType: "quorum")))],
        at: FixtureEndpoint(version: "3.13.7", queueList: queues))
    #expect(
        effects.sentences == [
            "Clients that declare an existing classic queue without x-queue-type will fail (406): old."
        ]
    )
}
