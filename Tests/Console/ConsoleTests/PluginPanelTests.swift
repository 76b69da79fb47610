import Testing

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

@Test(
    "the confirmation of a restart says when messages can be lost",
    arguments: [
        (JSONValue.object(["src-queue": "a"]), "may get them twice"),
        (JSONValue.object(["src-queue": "a", "ack-mode": "no-ack"]), "may be lost: its ack mode is no-ack"),
        (JSONValue.object(["src-exchange": "a"]), "Its temporary queue is deleted"),
    ])
private func shovelLoss(definition: JSONValue, warning: String) {
    var report = ShovelInfo(vhost: "/", name: "s")
    report.state = "running"
    let parameter = ParameterInfo(vhost: "/", component: "shovel", name: "s", value: definition)
    let shovel = ShovelInfo.list(reports: [report], parameters: [parameter])[0]
    #expect(BlastRadius.restarting(shovel).describe("").last?.contains(warning) == true)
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
    #expect(state.flowingText.contains("queue mail from up: no messages arrive from upstream up: refused."))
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
    "Warren has no shovels, links or flags, and says so", arguments: [PanelID.shovels, .federationLinks, .featureFlags])
private func notOnWarren(panel: PanelID) throws {
    let state = try console(.queues) { $0.capabilities = .embedded(version: "1") }
    #expect(state.refusal(of: .show(panel))?.hasPrefix("Warren has no ") == true)
}

@Test("only a disabled stable flag is a problem, and an enabled flag cannot be enabled")
private func flagRows() throws {
    var state = try console(.featureFlags)
    #expect(state.list.rows.map(\.isProblem) == [true, false, false])
    _ = state.press(["G", "c"])
    #expect(state.dialog == nil && state.status?.text.contains("quorum_queue is already enabled") == true)
}

@Test("the confirmation of a flag says that it cannot be undone, and warns first of an experimental one")
private func flagConfirmation() {
    let texts = Fixture.featureFlags.map { BlastRadius.enabling($0).describe("") }
    #expect(texts[0][0].hasPrefix("This cannot be undone.") && texts[1][1] == texts[0][0])
    #expect(texts[1][0].hasPrefix("EXPERIMENTAL. A later version may be unable to upgrade"))
}

@Test("a broker without a list of deprecated features is searched for those that RabbitMQ 4 drops")
private func deprecationsOnOldBrokers() async throws {
    var channel = ChannelInfo(name: "a -> b (1)")
    channel.globalPrefetchCount = 10
    let uses = try await DeprecatedUse.read(FixtureEndpoint(version: "3.10.8", channelList: [channel]))
    #expect(uses.count == 5 && uses.allSatisfy { $0.isUsed == ($0.feature.name == "global_qos") })
    var state = try console(.deprecatedFeatures) { $0[.deprecatedFeatures].value = uses }
    _ = state.press(["!", .enter, "G", .enter])
    #expect(state.panel == .channels && state.list.opened?.name == channel.name)
}

@Test("an exclusive transient queue is no user of the deprecated feature")
private func transientQueues() {
    let queues: [QueueInfo] = Fixture.decoded(
        #"""
        [{"vhost":"/","name":"a","durable":false,"exclusive":true},{"vhost":"/","name":"b","durable":false},
         {"vhost":"/","name":"c","durable":true,"exclusive":null}]
        """#)
    let feature = DeprecatedFeature(name: "transient_nonexcl_queues")
    #expect(DeprecatedUse(feature, DeprecationSearch(queues: queues), usedByBroker: []).users.map(\.ref.name) == ["b"])
}

@Test("a feature that neither the broker nor the console could check is not called unused")
private func unknownUse() {
    let search = DeprecationSearch(gaps: [.channels: "not read", .queues: "too many"])
    func isUsed(_ name: String, _ used: Set<String>?) -> Bool? {
        DeprecatedUse(DeprecatedFeature(name: name), search, usedByBroker: used).isUsed
    }
    #expect(isUsed("global_qos", []) == nil && isUsed("a_future_one", []) == nil)
    let transient = "transient_nonexcl_queues"
    #expect([isUsed(transient, nil), isUsed(transient, []), isUsed(transient, [transient])] == [nil, false, true])
}
