import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

private let orders = PolicyInfo(
    vhost: "/", name: "orders", pattern: "^orders", definition: ["max-length": 100_000, "message-ttl": 60_000])
private let cap: PolicyInfo = {
    var cap = PolicyInfo(vhost: "/", name: "orders", pattern: ".*", definition: ["max-length": 50_000])
    cap.isOperator = true
    return cap
}()

/// `count` queues, of which the first has both policies.
private func queues(_ count: Int) -> [QueueInfo] {
    (0..<count).map { number in
        var queue = Fixture.queue(
            "orders.\(number)", "classic", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 1)
        queue.policy = "orders"
        queue.effectivePolicyDefinition = ["max-length": 100_000, "message-ttl": 60_000]
        if number == 0 {
            queue.operatorPolicy = "orders"
            queue.effectivePolicyDefinition?["max-length"] = 50_000
            queue.arguments = ["x-max-priority": 5]
        }
        return queue
    }
}

private func console(
    _ panel: PanelID, listed: Int = 2, _ change: (inout MonitorState) -> Void = { _ in }
) throws -> ConsoleState {
    let monitor = Fixture.monitor(
        { monitor in
            monitor.policies = Sample(value: [orders, cap], sampledAt: .seconds(60))
            monitor.everyQueue = Sample(value: Page(whole: queues(12)), sampledAt: .seconds(60))
            change(&monitor)
        }, queues: queues(listed))
    return try Fixture.console(monitor: monitor, panel: panel)
}

@Test("a queue's settings are those that hold, each with the policy it comes from")
func settingsInForce() throws {
    var state = try console(.queues) { monitor in
        var detail = Detail(target: .queue(QueueID(vhost: "/", name: "orders.0")))
        detail.policies = [orders, cap]
        monitor.detail = Sample(value: detail, sampledAt: .seconds(60))
    }
    _ = state.press([.enter, .tab, .tab, .tab])
    #expect(state.lines.contains { $0.contains("[SETTINGS 3]") })
    let expected = [
        "   x-max-priority  5      argument",
        "   max-length      50000  operator policy orders, instead of 100000",
        "   message-ttl     60000  policy orders",
    ]
    let first = try #require(state.lines.firstIndex { $0.contains("x-max-priority") })
    #expect(state.lines[first..<first + 3].map { $0.replacing(">", with: " ") } == expected)
    _ = state.press(["j", .enter])
    #expect(state.panel == .policies && state.texts[2] == "operator policy orders")
}

@Test("panel 8 counts all queues, whatever panel 2 lists")
func countedQueues() throws {
    var state = try console(.policies, listed: 1)
    #expect(state.lines[4].hasPrefix(">orders ") && state.lines[4].hasSuffix(" 12"))
    #expect(state.lines[5].hasPrefix(" orders (operator) ") && state.lines[5].hasSuffix(" 1"))
    #expect(state.lines.contains { $0.contains("it applies to 12 of 12 queues.") })
    _ = state.press(["2", "/", "n", "o", "n", "e", .enter, "8"])
    #expect(state.lines[4].hasSuffix(" 12"))
}

@Test("where the queues cannot be counted the console says so instead of a wrong figure")
func uncountedQueues() throws {
    let many = try console(.policies) { monitor in
        monitor.everyQueue.value = Page(items: [], page: 1, pageSize: 1, filteredCount: 34_000, totalCount: 34_000)
    }
    #expect(many.lines[4].hasSuffix(" –"))
    #expect(many.lines.joined().contains("to an unknown number of the 34,000 queues."))
    // The list of RabbitMQ 3.10 and 4.0 does not name the operator's policy.
    let old = try console(.policies) { monitor in
        for place in 0..<12 {
            monitor.everyQueue.value?.items[place].operatorPolicy = nil
            monitor.everyQueue.value?.items[place].effectivePolicyDefinition = nil
        }
    }
    #expect(old.lines[4].hasSuffix(" 12") && old.lines[5].hasSuffix(" –"))
    #expect(try console(.policies, { $0.everyQueue = Sample() }).lines[4].hasSuffix(" –"))
}

@Test("a policy with long settings keeps them when it is set again, and one that a line cannot hold is not offered")
func setAgain() throws {
    var long = orders
    long.definition["dead-letter-routing-key"] = .string(String(repeating: "k", count: 2_000))
    var state = try console(.policies) { $0.policies.value = [long] }
    let asked = state.press([.enter, "e", .enter])
    let effects = state.answer(asked)
    #expect(effects.contains(.perform(.setPolicy(long))))
    var tabbed = orders
    tabbed.pattern = "^orders\t"
    state = try console(.policies) { $0.policies.value = [tabbed] }
    _ = state.press([.enter, "e"])
    #expect(state.dialog == nil && state.status?.text.contains("the form cannot edit") == true)
}

@Test("an operator's policy is not cleared under the name of another one")
func operatorPolicyStays() throws {
    var state = try console(.policies)
    let selected = state.press(["j", .control("d"), .escape])
    #expect(selected.contains { if case .reread(_, .clearOperatorPolicy(cap.id)) = $0 { true } else { false } })
    let effects = state.press(":clear-policy orders".map(Key.character) + [.enter])
    #expect(effects.contains { if case .reread(_, .clearPolicy(orders.id)) = $0 { true } else { false } })
}

@Test("a new policy does not replace one of the same name")
func takenPolicyName() throws {
    var state = try console(.policies) { $0.policies.value = [orders] }
    state.enter(text: "c" + orders.name)
    _ = state.press(Array(repeating: .tab, count: 5))
    state.enter(text: "max-length=77")
    #expect(state.form?.problem == Form.Problem(.name, "this policy already exists; select it to edit it"))
}

@Test(
    "typing replaces a field's first text, and a space or an editing key keeps it",
    arguments: [
        (["x"], "x"), ([" ", "x"], "max-length=100000 message-ttl=60000 x"),
        ([.end, "0"], "max-length=100000 message-ttl=600000"),
        ([.backspace, "1"], "max-length=100000 message-ttl=60001"),
    ] as [([Key], String)])
func prefilledField(keys: [Key], text: String) throws {
    var state = try console(.policies) { $0.policies.value = [orders] }
    _ = state.press(["e"])
    for _ in 0..<5 where state.form?.focused?.text.hasPrefix("max-length") == false { _ = state.press([.tab]) }
    #expect(state.lines[23].contains("end keep and edit"))
    _ = state.press(keys)
    #expect(state.form?.focused?.text == text)
    #expect(!state.lines[23].contains("end keep and edit"))
}
