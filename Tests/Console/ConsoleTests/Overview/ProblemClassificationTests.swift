import Testing
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// A queue with waiting messages and no consumer. Its type, arguments and policy decide whether that is a problem.
private func waiting(
    _ name: String, _ type: QueueType = "classic", arguments: [String: JSONValue] = [:],
    policy: [String: JSONValue] = [:]
) -> QueueInfo {
    var queue = Fixture.queue(name, type, ready: 57, unacked: 0, rates: (1, 0, 0), consumers: 0)
    queue.arguments = arguments
    queue.effectivePolicyDefinition = policy
    return queue
}

private let meant: [(queue: QueueInfo, words: String)] = [
    (waiting("log", "stream"), "log: 57 messages in the stream, no consumer."),
    (
        waiting(
            "later", arguments: ["x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"],
            policy: ["message-ttl": 5_000]),
        "later: a delay queue, no consumer needed: messages wait 5.0s, then go to queue work."
    ),
]

@Test("streams and delay queues need no consumer: they are no problem anywhere", arguments: meant.indices)
func noConsumerNeeded(index: Int) throws {
    let (queue, words) = meant[index]
    var state = try Fixture.console(columns: 120, monitor: Fixture.monitor(queues: [queue, Fixture.stub("work")]))
    #expect(state.previewLines.first?.dropFirst() == words[...])
    let row = try #require(state.lines.first { $0.hasPrefix(">\(queue.name) ") })
    #expect(!row.contains("0!"), "CONS is not marked")
    _ = state.press(["!"])
    #expect(state.queues.rows.isEmpty)
    _ = state.press(["!", "1"])
    #expect(state.alarms.isEmpty)
}

@Test(
    "a queue that lacks one half of a delay is a problem without a consumer",
    arguments: [[:], ["x-message-ttl": 1000], ["x-dead-letter-exchange": "orders"]] as [[String: JSONValue]])
func consumerNeeded(arguments: [String: JSONValue]) throws {
    let monitor = Fixture.monitor(queues: [waiting("work", arguments: arguments)])
    let state = try Fixture.console(monitor: monitor)
    #expect(state.queues.rows[0].isProblem)
    #expect(state.alarms == ["no-consumer work"])
}

@Test("without rates it is unknown whether a consumer acks: it is not called stuck, and nothing is called healthy")
func unknownRates() throws {
    let monitor = Fixture.monitor({ $0.overview.value?.ratesMode = "none" }, queues: [Fixture.stalled(ready: 20)])
    let state = try Fixture.console(columns: 120, monitor: monitor)
    #expect(!state.queues.rows[0].isUrgent && state.verdict.notChecked.contains(.statisticsOff))
    #expect(state.lines[0].contains("? health unknown"))
}

@Test("the totals over the list of queues are those of its rows")
func totalsOfRows() throws {
    func line(_ state: ConsoleState) -> String { state.texts[2] }
    var state = try Fixture.console(monitor: Fixture.monitor(queues: [waiting("a"), waiting("b"), Fixture.stub("c")]))
    #expect(line(state).hasSuffix("ready 114 unacked 0"), "the broker's 31.2k are not listed")
    _ = state.press(["/", "b", .enter])
    #expect(line(state).hasSuffix("ready 57 unacked 0"))
    let part = Fixture.monitor({ $0.queues.value?.filteredCount = 900 }, queues: [waiting("a")])
    #expect(line(try Fixture.console(monitor: part)).hasSuffix("this page: ready 57 unacked 0"))
    _ = state.press([.escape, "/", "x", "y", .enter])
    #expect(line(state).hasSuffix("ready 0 unacked 0"))
}
