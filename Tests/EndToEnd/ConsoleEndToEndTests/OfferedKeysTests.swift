import Testing
import WarrenAMQPClient
import WarrenClientPanels
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels
@testable import WarrenRecording

/// Presses every key in every place, on every kind of object. An offered action must work; any
/// other must say why it is not possible.
@Suite("every key that is offered does what it says", .integration, .ownThread)
struct OfferedKeysTests {
    @Test("on a RabbitMQ", arguments: RabbitMQRelease.available)
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        // Only a cluster has nodes where a queue member can be added.
        let broker = try await TestBroker.rabbitMQ(release, nodes: release == .v4_3 ? 3 : 1)
        let members: Set<Action> = release == .v4_3 ? [] : [.addReplica, .removeReplica]
        try await walk(broker, ["classic", "quorum", "stream"], never: members.union([.transferLeader, .faultMenu]))
    }

    @Test("on a Warren")
    func warren() async throws {
        try await walk(try await TestBroker.warren(["--nodes", "3", "--faults"]), ["classic", "quorum"], never: [])
    }

    private func walk(_ broker: TestBroker, _ types: [String], never: Set<Action>) async throws {
        let uri = try AMQPURI(broker.uri)
        let headless = try HeadlessConsole(try #require(broker.managementURL), mover: MessageMover { () in [uri] })
        var walk = Walk(headless: headless, uri: broker.uri)
        do {
            try await walk.visitAll(types.map(QueueType.init(rawValue:)))
        } catch {
            await headless.close()
            throw error
        }
        await headless.close()
        let offered = Set(Action.all.filter { $0.group == .change }).intersection(walk.offered)
        #expect(offered.isDisjoint(with: never))
        let missing = Walk.changes.subtracting(offered).subtracting(never)
        #expect(missing.isEmpty, "never offered")
    }
}

/// Goes from place to place and presses the keys there.
private struct Walk {
    /// Changes that every broker must offer, unless the test excludes them. Four are left out: the probe needs AMQP (a
    /// terminal test presses its key), a restart needs a node that is down, a stop needs a running move, and admitting
    /// needs a refused client (`test_refusals.py` has one).
    /// The changes of panels without a key have tests of their own.
    static let changes: Set<Action> = {
        let panels = PanelID.allCases.filter { $0.key != nil }
        let actions: [Action] = panels.flatMap { KeyScope.panel($0).actions + KeyScope.detail($0).actions }
        let leftOut: [Action] = [.probe, .restartNode, .stopMove, .admit]
        return Set(actions.filter { $0.group == .change }).subtracting(leftOut)
    }()

    /// Input for the empty fields of forms, by label.
    private static let inputs = [
        "name": "new", "queue": "walk.classic", "exchange": "walk", "to": "walk.target", "body": "by hand",
        "definition": "max-length=100000",
    ]

    let headless: HeadlessConsole
    let uri: String
    /// Actions that were offered in at least one place.
    private(set) var offered: Set<Action> = []

    init(headless: HeadlessConsole, uri: String) {
        self.headless = headless
        self.uri = uri
    }

    mutating func visitAll(_ types: [QueueType]) async throws {
        try await headless.wait(for: "the broker") { $0.monitor.status == .live }
        for type in types { try await visit(.queues, "walk.\(type)", type) }
        try await visit(.exchanges, "walk")
        try await visit(.policies, "walk")
        try await visitClients(.connections)
        try await visitClients(.channels)
        try await visitClients(.consumers)
        let node = try #require(headless.state.monitor.cluster.nodes.last?.name)
        try await visit(.nodes, node)
        for action in actions(in: .panel(.failover)) {
            try await close()
            await headless.run("failover")
            try await press(action, on: "the cluster")
        }
    }

    /// Presses all keys for one object, open and in its list.
    private mutating func visit(_ panel: PanelID, _ name: String, _ type: QueueType? = nil) async throws {
        for place in [KeyScope.panel(panel), .detail(panel)] {
            try await declare(type)
            // Actions that change nothing do not depend on the queue type: press them for one type.
            for action in actions(in: place) where action.group == .change || type == nil || type == "classic" {
                if action.group == .change { try await declare(type) }
                try await go(to: name, in: panel, place)
                try await press(action, on: name)
            }
        }
    }

    /// Presses all keys for a client. Closing ends the client, so each place gets a new one.
    private mutating func visitClients(_ panel: PanelID) async throws {
        try await declare("classic")
        for place in [KeyScope.detail(panel), .panel(panel)] {
            // Only these clients subscribe: RabbitMQ lists the consumer of a closed connection for a while.
            let held = panel == .consumers ? 1 : 0
            let (client, holder) = try await Clients.hold(held, of: "walk.classic", prefetch: 1, at: uri)
            defer { client.kill() }
            await headless.run(panel.name)
            // RabbitMQ may still list the clients before this one.
            func newClient(in state: ConsoleState) -> String? {
                state.objects(in: panel).map(\.id.name).first {
                    $0.contains(":\(holder.port) -> ")
                }
            }
            try await headless.wait(for: "a client") { newClient(in: $0) != nil }
            let name = try #require(newClient(in: headless.state))
            for action in actions(in: place) {
                try await go(to: name, in: panel, place)
                try await press(action, on: name)
            }
        }
    }

    /// All actions of a place that have a key, without quit and suspend. Actions that remove the object come last.
    private func actions(in place: KeyScope) -> [Action] {
        let away: [Action] = [.unbind, .deleteQueue, .undo, .deleteExchange, .clearPolicy, .closeConnection]
        let actions = Action.all.filter { action in
            action.places.contains(place) && !action.defaultKeys.isEmpty && ![.quit, .suspend].contains(action)
        }
        return actions.filter { !away.contains($0) } + actions.filter { away.contains($0) }
    }

    /// Declares the objects that an earlier key may have deleted.
    private func declare(_ type: QueueType?) async throws {
        let endpoint = headless.client.endpoint

        for type in Set(["classic", type ?? "classic"]) {
            // Two members on three nodes, so that one can be added and one removed.
            let arguments: [String: JSONValue] = type == "quorum" ? ["x-quorum-initial-group-size": .integer(2)] : [:]
            try await endpoint.declareQueue(
                vhost: "/", name: "walk.\(type)",
                settings: QueueSettings(durable: true, autoDelete: false, type: type, arguments: arguments))
        }
        try await endpoint.declareQueue(
            vhost: "/", name: "walk.target",
            settings: QueueSettings(durable: true, autoDelete: false, type: "classic", arguments: [:]))
        try await endpoint.declareExchange(
            vhost: "/", name: "walk",
            settings: ExchangeSettings(
                type: "fanout", durable: true, autoDelete: false, internal: false, arguments: [:]))
        for type in Set(["classic", type ?? "classic"]) {
            try await endpoint.bind(
                BindingInfo(
                    vhost: "/", source: "walk", destination: "walk.\(type)", destinationType: .queue, routingKey: "",
                    arguments: [:]))
        }
        try await endpoint.setPolicy(
            PolicyInfo(vhost: "/", name: "walk", pattern: "^walk", definition: ["max-length": .integer(100_000)]))
        _ = try await endpoint.publish(OutgoingMessage(routingKey: "", payload: [0x6D]), vhost: "/", exchange: "walk")
    }

    /// Selects an object in its list, or opens it.
    private func go(to name: String, in panel: PanelID, _ place: KeyScope) async throws {
        try await close()
        if headless.state.keyScope == place, headless.state.targetObject?.id.name == name, place != .detail(.exchanges)
        {
            return
        }
        await headless.run(panel.name)
        if !headless.state.objects(in: panel).contains(where: { $0.id.name == name }) { await headless.run("refresh") }
        try await headless.wait(for: "\(name) in the list") { $0.objects(in: panel).contains { $0.id.name == name } }
        await headless.run("\(panel.name) \(name)")
        if place == .panel(panel) { await headless.press([.escape]) }
        guard place == .detail(.exchanges) else { return }
        try await headless.press("G", until: "a binding is chosen") { $0.targetBinding != nil }
    }

    /// Closes any open dialog.
    private func close() async throws {
        try await headless.answer { _ in .escape }
    }

    /// Presses a key. An offered action is carried out; any other must say why it is not possible.
    private mutating func press(_ action: Action, on name: String) async throws {
        let what = "\(action.name) on \(name) in \(headless.state.keyScope.title)"
        let reason = headless.state.refusal(of: action)
        // The Failover panel keeps its picture by itself, some time after a crash.
        let wasLive = headless.state.isLive
        headless.clearStatus()
        let group = (action.substitute(headless.state) ?? action).group
        await headless.press([action.defaultKeys[0]])
        if let reason {
            #expect(headless.state.dialog == nil && headless.state.status?.text.contains(reason) == true, "\(what)")
            return
        }
        offered.insert(action)
        guard group == .change else {
            #expect(headless.statusAfterKey?.outcome != .failed, "\(what): \(headless.statusAfterKey?.text ?? "")")
            try await close()
            // Undo what the key has switched.
            if [.problemsOnly, .follow, .allColumns].contains(action) { await headless.press([action.defaultKeys[0]]) }
            if action == .interval { await headless.run("refresh 1") }
            if action == .pause {
                try await headless.wait(for: wasLive ? "a pause" : "the end of the pause") { $0.isLive != wasLive }
            }
            try await headless.press("z", until: "the present") { $0.isLive }
            return
        }
        // An edit would give the queue a policy of its own, which the next keys do not expect. `test_edit.py` sends it.
        if action == .editQueue {
            return try await headless.wait(for: "the form") { ($0.dialog as? Form)?.title.contains(name) == true }
        }
        try await headless.answer { dialog in
            switch dialog {
            case let form as Form: Self.next(in: form)
            case let confirmation as ConfirmDialog: Self.next(in: confirmation)
            // The console talks to the first node: choose the last one.
            case let menu as FaultMenu: menu.node == menu.nodes.last ? .enter : .right
            default: .escape
            }
        }
        if action == .copies {
            return try await headless.wait(for: "the empty list") { $0.status?.text.contains("no copies") == true }
        }
        if headless.state.panel == .messages, headless.state.feed?.isQueue == true { return try await putBack() }
        let status = headless.statusAfterKey
        #expect(status?.outcome == .accepted, "\(what): \(status?.text ?? "nothing was said")")
        try await settle(action, name)
    }

    /// Waits for the messages that the browser holds, and returns them to their queue.
    private func putBack() async throws {
        try await headless.wait(for: "held messages") { $0.feed?.hold?.isReading == false }
        await headless.press([.escape])
        try await headless.wait(for: "their return") { $0.status?.outcome == .accepted }
    }

    /// The next key for a form: fills the next empty field that has an input, then presses the button.
    private static func next(in form: Form) -> Key {
        guard form.fields.indices.contains(form.focus) else { return form.focus == form.submit ? .enter : .tab }
        let field = form.fields[form.focus]
        guard let input = inputs[field.label], input.hasPrefix(field.text), field.text != input else { return .tab }
        return .character(Array(input)[field.text.count])
    }

    /// The next key for a confirmation: types the name if it is required, then presses the button.
    private static func next(in confirmation: ConfirmDialog) -> Key {
        let name = confirmation.textToType
        let typed = confirmation.typedName.text
        if confirmation.focus == .name, typed != name { return .character(Array(name)[typed.count]) }
        return confirmation.focus == .confirm && confirmation.canConfirm ? .enter : .tab
    }

    /// Waits until the console shows the change, because the next key depends on it.
    private func settle(_ action: Action, _ name: String) async throws {
        switch action {
        case .addReplica:
            try await headless.wait(for: "a third member") { ($0.targetRow?.queue.members ?? []).count == 3 }
        case .removeReplica:
            try await headless.wait(for: "two members") { ($0.targetRow?.queue.members ?? []).count == 2 }
        case .convert:
            // The next keys expect the classic queue again.
            try await headless.wait(for: "a quorum queue") { $0.targetRow?.queue.type == .quorum }
            try await headless.client.endpoint.deleteQueue(vhost: "/", name: name, ifEmpty: false, ifUnused: false)
            try await declare(nil)
            try await headless.wait(for: "the classic queue") { state in
                state.targetRow.map { $0.id.name != name || $0.queue.type == .classic } ?? true
            }
        case .tail, .tailQueue:
            await headless.press([.escape])
            // A RabbitMQ 4.3 that is too busy to delete the queue in time may nack the next publish.
            try await eventually("the end of the tail's queue") { [endpoint = headless.client.endpoint] in
                try await endpoint.reader.queues(in: "/").contains { $0.exclusive == true } ? nil : true
            }
        case .faultMenu:
            try await headless.wait(for: "a node that is down") { !$0.monitor.cluster.nodes.allSatisfy(\.isServing) }
        case .restartNode:
            try await headless.wait(for: "all nodes") { $0.monitor.cluster.nodes.allSatisfy(\.isServing) }
        default: break
        }
    }
}

extension ConsoleState {
    /// Whether the screen shows the present.
    fileprivate var isLive: Bool {
        guard past.shownTime == nil, !monitor.isPaused else { return false }
        guard panel == .failover else { return true }
        return failover.frozen == nil && failoverTimeline(panelSize).isLive
    }
}
