import Testing
import WarrenClientPanels
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// An action that is not possible in some state, and the reason that the console gives.
private struct Impossible: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var action: Action
    var reason: String
    /// The keys that lead to the object.
    var keys: [Key]
    var change: @Sendable (inout MonitorState) -> Void

    init(
        _ title: String, _ action: Action, _ reason: String, after keys: [Key] = ["2"],
        _ change: @escaping @Sendable (inout MonitorState) -> Void = { _ in }
    ) {
        testDescription = title
        self.action = action
        self.reason = reason
        self.keys = keys
        self.change = change
    }

    func state() throws -> ConsoleState {
        var state = try Fixture.console(columns: 190, rows: 50, monitor: Fixture.objects(change))
        _ = state.press(keys)
        return state
    }
}

/// Changes the queue that is selected at the start.
private func first(_ change: @escaping @Sendable (inout QueueInfo) -> Void) -> @Sendable (inout MonitorState) -> Void {
    { monitor in if var page = monitor.queues.value { change(&page.items[0]); monitor.queues.value = page } }
}

private func broker(
    _ product: EndpointCapabilities.Product, _ version: String, _ tags: Set<EndpointUser.Tag>? = nil
) -> @Sendable (inout MonitorState) -> Void {
    { monitor in
        monitor.capabilities = EndpointCapabilities(product: product, version: version, hasPolicies: true)
        monitor.capabilities?.user = tags.map { EndpointUser(name: "ops", tags: $0) }
    }
}

private let stream = first { $0.type = "stream" }
private let exclusive = first { $0.exclusive = true }
private let minority = first { $0.state = "minority" }

private let impossible = [
    Impossible("purge a stream", .purgeQueue, "streams cannot be purged; they drop messages by age and size", stream),
    Impossible("move out of a stream", .move, "messages cannot be removed from a stream", stream),
    Impossible("purge an exclusive queue", .purgeQueue, "exclusive to the connection", exclusive),
    Impossible("delete an exclusive queue", .deleteQueue, "exclusive to the connection", exclusive),
    Impossible("get from an exclusive queue", .browse, "exclusive to the connection", exclusive),
    Impossible("bind an exclusive queue", .bind, "exclusive to the connection", exclusive),
    Impossible("purge a queue in a minority", .purgeQueue, "most members are unreachable", minority),
    Impossible("get where the node is down", .browse, "its node rabbit@mq-1 is down") { monitor in
        monitor.nodes.value?[0].running = false
    },
    Impossible("take back what was not deleted", .undo, "nothing to undo; U lists the safety copies"),
    Impossible(
        "add a member on 3.12", .addReplica, "the console requires 3.13 or later", after: ["2", .enter],
        broker(.rabbitMQ, "3.12.1")
    ),
    Impossible(
        "add a member of a classic queue", .addReplica, "only the members of a quorum queue", after: ["2", .enter]
    ) { monitor in
        broker(.rabbitMQ, "4.3.6")(&monitor)
        first { $0.type = "classic" }(&monitor)
    },
    Impossible("remove the only member", .removeReplica, "the queue has only one member", after: ["2", .enter]) {
        monitor in
        broker(.rabbitMQ, "4.3.6")(&monitor)
        first { $0.members = ["rabbit@mq-1"] }(&monitor)
    },
    Impossible(
        "remove a member when the others are no majority", .removeReplica, "too few members are up",
        after: ["2", .enter]
    ) { monitor in
        broker(.rabbitMQ, "4.3.6")(&monitor)
        first {
            $0.members = Fixture.nodes.map(\.name)
            $0.online = ["rabbit@mq-1"]
        }(&monitor)
    },
    Impossible("add a member to all", .addReplica, "every node already has a member", after: ["2", .enter]) { monitor in
        broker(.rabbitMQ, "4.3.6")(&monitor)
        first { $0.members = Fixture.nodes.map(\.name) }(&monitor)
    },
    Impossible(
        "move a leader of RabbitMQ", .transferLeader, "cannot move one leader over HTTP; B in Nodes",
        after: ["2", .enter], broker(.rabbitMQ, "4.3.6")),
    Impossible(
        "spread leaders without being administrator", .rebalance, "requires the administrator tag", after: ["6"],
        broker(.rabbitMQ, "4.3.6", [.monitoring, .policymaker])),
    Impossible("spread leaders of LavinMQ", .rebalance, "no quorum queues", after: ["6"], broker(.lavinMQ, "2.9.1")),
    Impossible("hurt a RabbitMQ", .faultMenu, "only Warren's own cluster", after: ["6"], broker(.rabbitMQ, "4.3.6")),
    Impossible("delete the default exchange", .deleteExchange, "built-in exchanges", after: ["3"]),
    Impossible("delete amq.topic", .deleteExchange, "built-in exchanges", after: ["3", "=", "G"]),
    Impossible("bind from the default exchange", .bind, "cannot be bound", after: ["3"]),
    Impossible("publish to an internal exchange", .publish, "only other exchanges publish", after: ["3", "j"]) {
        $0.exchanges.value?.items[2].internal = true
    },
    Impossible("unbind nothing", .unbind, "choose a binding", after: ["3", .enter]),
    Impossible(
        "set a policy with monitoring alone", .setPolicy, "the user ops requires the policymaker tag", after: ["8"],
        broker(.rabbitMQ, "4.3.6", [.monitoring])),
    Impossible(
        "clear a policy with management alone", .clearPolicy, "requires the policymaker tag", after: ["8"],
        broker(.rabbitMQ, "4.3.6", [.management])),
    Impossible(
        "close another user's connection", .closeConnection, "the connection belongs to orders", after: ["4", "j"],
        broker(.rabbitMQ, "4.3.6", [.monitoring])),
    Impossible(
        "close another user's channel", .closeConnection, "the connection belongs to orders", after: ["5", "j"],
        broker(.rabbitMQ, "4.3.6", [.monitoring])),
]

@Test(
    "what cannot be done is not in the footer, the menu or the help; a search, its command and its key give the reason",
    arguments: impossible)
private func leftOut(_ case: Impossible) throws {
    var state = try `case`.state()
    let action = `case`.action
    #expect(action.places.contains(state.keyScope))
    #expect(!Footer(state, width: 1_000).left.contains { $0.label == action.label })

    let help = HelpScreen.lines(for: state, width: 190)
    #expect(!help.contains { if case .item(_, _, isBarred: true) = $0 { true } else { false } })
    let barred = HelpScreen.lines(for: state, width: 190, matching: action.name).compactMap {
        if case .item(_, let text, isBarred: true) = $0 { text } else { nil }
    }
    #expect(barred.joined(separator: " ").contains(`case`.reason))

    var menu = state
    _ = menu.press(["a"])
    #expect((menu.dialog as? ActionMenu)?.actions.contains(action) != true)
    // A lock hides every change, so the menu says why.
    if let refusal = state.changeRefusal { #expect(menu.shows("No changes: \(refusal.prefix(20))")) }

    var command = state
    _ = command.press([":"] + action.name.map { Key.character($0) })
    #expect(command.lines.contains { $0.contains(`case`.reason) })

    let effects = state.press([action.defaultKeys[0]])
    #expect(state.dialog == nil && !effects.contains { if case .reread = $0 { true } else { false } })
    #expect(state.status?.text.contains(`case`.reason) == true, "\(state.status?.text ?? "no receipt")")
}

@Test("of marked queues those that can be purged are, and the others are named")
private func markedStream() throws {
    var state = try Fixture.console(monitor: Fixture.objects(stream))
    _ = state.press([" ", " ", "p"])
    guard let question = state.dialog as? ConfirmDialog else {
        Issue.record("no question")
        return
    }
    #expect(question.consoleOrder == .purgeQueue(QueueID(vhost: "/", name: "orders.eu")))
    #expect(
        question.consoleOrder.omission
            == "Left out: invoices (streams cannot be purged; they drop messages by age and size).")
}

@Test("RabbitMQ 4 is not asked for mirrored queues")
private func mirroring() {
    let endpoint = EndpointCapabilities(product: .rabbitMQ, version: "4.0.5")
    var form = Form.setPolicy(nil, vhost: "/", endpoint: endpoint, at: .zero)
    form.fields[0] = .text(FieldKey("name"), "ha")
    form.fields[5] = .text(FieldKey("definition"), "ha-mode=all")
    #expect(form.problem?.text == "RabbitMQ 4.0.5 does not mirror queues: use quorum queues instead")
    guard case .choice(let targets, 0) = form.fields[3].value else {
        Issue.record("what it applies to is no choice")
        return
    }
    #expect(targets.contains("quorum_queues"))
}
