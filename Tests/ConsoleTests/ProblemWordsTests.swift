import ManagementModel
import Terminal
import Testing

@testable import Console
@testable import Monitor

/// A queue with waiting messages and no consumer. Its type, arguments and policy decide whether that is a problem.
private func waiting(
    _ name: String, _ type: String = "classic", arguments: [String: JSONValue] = [:],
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
        waiting("retry", arguments: ["x-message-ttl": 30_000, "x-dead-letter-exchange": "orders"]),
        "retry: a delay queue, no consumer needed: messages wait 30s, then go to exchange orders."
    ),
    (
        waiting("wait", "quorum", policy: ["message-ttl": 60_000, "dead-letter-exchange": ""]),
        "wait: a delay queue, no consumer needed: messages wait 60s, then go to the queue named by their routing key."
    ),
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
    #expect(state.lines.contains { $0.contains(words) }, "under the table")
    let row = try #require(state.lines.first { $0.hasPrefix(">\(queue.name) ") })
    #expect(!row.contains("0!"), "CONS is not marked")
    _ = state.press(["!"])
    #expect(state.queues.rows.isEmpty)
    _ = state.press(["!", "1"])
    #expect(Attention(state).items.isEmpty)
}

@Test(
    "a queue that lacks one half of a delay is a problem without a consumer",
    arguments: [[:], ["x-message-ttl": 1000], ["x-dead-letter-exchange": "orders"]] as [[String: JSONValue]])
func consumerNeeded(arguments: [String: JSONValue]) throws {
    let monitor = Fixture.monitor(queues: [waiting("work", arguments: arguments)])
    let state = try Fixture.console(monitor: monitor)
    #expect(state.queues.rows[0].isProblem)
    #expect(Attention(state).items.count == 1)
}

@Test("a queue that was filled at once grows no more")
func filledAtOnce() throws {
    var points = Ring<QueuePoint>(capacity: 12)
    for step in 0..<12 {
        let queue = Fixture.queue(
            "work", "classic", ready: step < 3 ? 0 : 900, unacked: 0, rates: (0, 0, 0), consumers: 1)
        points.append(QueuePoint(queue, at: .seconds(step * 5)))
    }
    let full = Fixture.queue("work", "classic", ready: 900, unacked: 0, rates: (0, 0, 0), consumers: 1)
    #expect(QueueFinding.all(of: full, limit: nil, seen: points).isEmpty)
}

@Test("without rates it is unknown whether a consumer acks: it is not called stuck")
func unknownRates() throws {
    var queue = Fixture.stalled(ready: 20)
    var channel = Fixture.channels[2]
    for isMeasured in [true, false] {
        if !isMeasured { (queue.messageStats, channel.messageStats) = (nil, nil) }
        let state = try Fixture.console(monitor: Fixture.monitor(queues: [queue]))
        #expect(state.queues.rows[0].isUrgent == isMeasured)
        #expect((ChannelRows.finding(channel) == .full) == isMeasured)
    }
}

@Test("a stuck consumer comes first, whatever else there is")
func stuckFirst() throws {
    var down = waiting("lost")
    down.state = "down"
    let queues = [down, waiting("long"), Fixture.stalled(ready: 20)]
    let monitor = Fixture.monitor({ $0.nodes.value?[0].running = false }, queues: queues)
    var state = try Fixture.console(monitor: monitor, panel: .overview)
    let texts = Attention(state).items.map(\.text)
    #expect(texts.count == 3 && texts[0].hasPrefix("payments: prefetch 10 is full"))
    #expect(texts[1].contains("rabbit@mq-1") && texts[2].hasPrefix("long:"), "then what is worst: \(texts)")
    #expect(state.attention.items[1].brief == "down; lost is unavailable", "the queue is down because its node is")
    _ = state.press(["2", "!"])
    #expect(state.queues.rows.map(\.ref.name).first == "payments")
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
