internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenDrillModel
internal import WarrenManagementModel

/// What survives a restart (RabbitMQ, "Queues": durability), and what a durable queue drops even without a restart.
struct DurabilityDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    private static let messagesPerCase = 10

    func run() async throws {
        try await bench.check(
            "A message survives a restart if it is persistent and its queue is durable.",
            did: "Had \(Self.messagesPerCase) messages confirmed in each of 8 cases, \(bench.crashVerb) each given "
                + "node, and started them again.",
            needs: [.crashes], isMain: true, checkRestart)
        try await bench.check(
            "A durable queue drops confirmed messages by its own rules, unless a dead-letter queue takes them.",
            did: "Had \(Self.messagesPerCase) persistent messages confirmed in durable queues with different "
                + "settings.",
            checkQueueRules)
    }

    // MARK: Restart

    private struct Case {
        let isExchangeDurable: Bool
        let isQueueDurable: Bool
        let isPersistent: Bool
        /// The exchange and the queue that were declared; nil if the broker refuses transient queues, as RabbitMQ 4.3
        /// may.
        var names: (exchange: String, queue: String)?

        /// The table cells that describe the exchange, the queue and the messages.
        var cells: [String] {
            [
                isExchangeDurable ? "durable" : "transient", isQueueDurable ? "durable" : "transient",
                isPersistent ? "persistent" : "transient",
            ]
        }
    }

    /// Declares the exchange and the queue of one of the eight cases, and fills the queue. From the highest to the
    /// lowest, the three bits of `number` make the exchange, the queue and the messages transient.
    private func prepare(_ number: Int) async throws -> Case {
        var testCase = Case(
            isExchangeDurable: number & 4 == 0, isQueueDurable: number & 2 == 0, isPersistent: number & 1 == 0)
        let queue: String
        do {
            queue = try await bench.declareQueue("case-\(number)", on: bench.first, isDurable: testCase.isQueueDurable)
        } catch ClientError.refused(_, let text)
            where !testCase.isQueueDurable && text.contains("transient_nonexcl_queues")
        {
            // RabbitMQ 4.3 may refuse transient queues. The case then has no `names`, and is reported as refused.
            return testCase
        }
        let exchange = try await bench.declareExchange(
            "case-\(number)", to: [queue], isDurable: testCase.isExchangeDurable)
        try await bench.publisher(at: bench.first)
            .fill(0..<Self.messagesPerCase, to: .init(exchange: exchange, isPersistent: testCase.isPersistent))
        testCase.names = (exchange, queue)
        return testCase
    }

    private func checkRestart() async throws -> Outcome {
        var cases: [Case] = []
        for number in 0..<8 { cases.append(try await prepare(number)) }
        // The first node stays up longest, because it may serve the only management API that the user gave.
        for node in bench.nodes.reversed() { try await bench.crash(node) }
        try await bench.restartAll()
        var table = DrillReport.Table(["exchange", "queue", "message", "what came back"])
        var lostItems = 0
        var transientKept = 0
        for testCase in cases {
            let survival = try await survival(of: testCase)
            lostItems += survival.lostItems
            transientKept += survival.transientKept
            table.rows.append(testCase.cells + [survival.text])
        }
        let durableText =
            lostItems == 0
            ? "Everything durable came back." : "\(lostItems.counting("durable item")) did not come back."
        let transientText =
            transientKept == 0
            ? " Nothing transient came back." : " Some transient items came back; do not rely on that."
        return Outcome(
            holds: lostItems == 0, durableText + transientText,
            figures: ["lost": lostItems, "transient_kept": transientKept], table: table)
    }

    /// What is left of a case after the restart: how many durable items were lost, how many transient items were
    /// kept, and a list of the survivors for the report.
    private func survival(of testCase: Case) async throws -> (lostItems: Int, transientKept: Int, text: String) {
        guard let names = testCase.names else { return (0, 0, "refused: no transient queues") }
        let (hasExchange, queueLength, isBound) = try await inspect(
            exchange: names.exchange, queue: names.queue, isQueueDurable: testCase.isQueueDurable)
        let hasQueue = queueLength != nil
        let messageCount = queueLength ?? 0
        let isBindingDurable = testCase.isExchangeDurable && testCase.isQueueDurable
        let areMessagesDurable = testCase.isQueueDurable && testCase.isPersistent
        let items: [(name: String, isDurable: Bool, survived: Bool)] = [
            ("exchange", testCase.isExchangeDurable, hasExchange),
            ("queue", testCase.isQueueDurable, hasQueue),
            ("binding", isBindingDurable, isBound),
            (messageCount.counting("message"), areMessagesDurable, messageCount > 0),
        ]
        let isMissingSomeMessages = areMessagesDurable && messageCount > 0 && messageCount != Self.messagesPerCase
        var lostItems = items.count { $0.isDurable && !$0.survived }
        if isMissingSomeMessages { lostItems += 1 }
        let transientKept = items.count { !$0.isDurable && $0.survived }
        let survivors = items.filter(\.survived).map(\.name)
        return (lostItems, transientKept, survivors.isEmpty ? "nothing" : survivors.joined(separator: ", "))
    }

    /// Finds out whether the exchange exists, how many messages the queue has (nil if it is gone), and whether the two
    /// are still bound. The binding is tested by publishing a message.
    private func inspect(exchange: String, queue: String, isQueueDurable: Bool) async throws -> (
        hasExchange: Bool, count: Int?, isBound: Bool
    ) {
        var count = try await bench.count(queue, at: bench.first)
        if count == nil, isQueueDurable {
            // A node accepts clients before all its queues have started. If this one never does, it counts as lost.
            count = try? await bench.wait(for: "a queue", within: .seconds(10)) {
                try await bench.count(queue, at: bench.first)
            }
            // `try?` has also swallowed any cancellation.
            try Task.checkCancellation()
        }
        let client = try await bench.publisher(at: bench.first)
        do {
            try await client.call(ExchangeDeclare(exchange: exchange, passive: true))
        } catch ClientError.refused(code: 404, _) {
            return (hasExchange: false, count: count, isBound: false)
        }
        let answers = try await client.publishAndWait([0], to: .init(exchange: exchange))
        return (hasExchange: true, count: count, isBound: answers.confirmed == 1)
    }

    // MARK: Rules of queues

    private func checkQueueRules() async throws -> Outcome {
        let deadLetterQueue = try await bench.declareQueue("dead", on: bench.first)
        let unboundExchange = try await bench.declareExchange("unbound", to: [])
        let boundExchange = try await bench.declareExchange("dead", to: [deadLetterQueue])
        let cases = ruleCases(unboundExchange: unboundExchange, boundExchange: boundExchange)
        var table = DrillReport.Table(["queue", "kept", "dead letters", "lost"])
        var failedCases: [String] = []
        for (number, testCase) in cases.enumerated() {
            let keptCount = try await keptMessages(
                "rule-\(number)", testCase.arguments, isAutoDelete: testCase.isAutoDelete, expected: testCase.kept)
            let deadLetterCount =
                try await bench.count(deadLetterQueue, at: bench.first, becoming: testCase.deadLetters) ?? 0
            if keptCount != testCase.kept || deadLetterCount != testCase.deadLetters {
                failedCases.append(testCase.title)
            }
            table.rows.append([
                testCase.title, "\(keptCount ?? 0)", "\(deadLetterCount)",
                "\(Self.messagesPerCase - (keptCount ?? 0) - deadLetterCount)",
            ])
        }
        return Outcome(
            holds: failedCases.isEmpty,
            failedCases.isEmpty
                ? "Each queue dropped what its settings say, and the publisher was not notified."
                : "These did not do what their settings say: \(failedCases.joined(separator: "; ")).", table: table)
    }

    /// A queue's settings, and what RabbitMQ's guides say they do to its messages.
    private struct RuleCase {
        let title: String
        var arguments: FieldTable = [:]
        var isAutoDelete = false
        /// The number of messages that stay in the queue; nil if the queue is deleted.
        let kept: Int?
        /// The number of messages that reach the dead-letter queue.
        var deadLetters = 0
    }

    /// The queue settings to test. Only `boundExchange` routes to the dead-letter queue.
    private func ruleCases(unboundExchange: String, boundExchange: String) -> [RuleCase] {
        func expiring(to exchange: String) -> FieldTable {
            ["x-message-ttl": .int32(100), "x-dead-letter-exchange": .string(exchange)]
        }
        return [
            RuleCase(title: "no limit", kept: Self.messagesPerCase),
            RuleCase(title: "max-length 4", arguments: ["x-max-length": .int32(4)], kept: 4),
            RuleCase(title: "auto-delete, its consumer leaves", isAutoDelete: true, kept: nil),
            RuleCase(title: "expires after 2 s", arguments: ["x-expires": .int32(2000)], kept: nil),
            RuleCase(title: "TTL 0.1 s", arguments: ["x-message-ttl": .int32(100)], kept: 0),
            RuleCase(
                title: "TTL, dead-letter exchange is missing", arguments: expiring(to: bench.prefix + "missing"),
                kept: 0),
            RuleCase(title: "TTL, dead-letter exchange is unbound", arguments: expiring(to: unboundExchange), kept: 0),
            RuleCase(title: "TTL, dead-letters to itself", arguments: expiring(to: ""), kept: 0),
            RuleCase(
                title: "TTL, dead-letter queue", arguments: expiring(to: boundExchange), kept: 0,
                deadLetters: Self.messagesPerCase),
        ]
    }

    /// Declares and fills a queue, and waits for its settings to leave `expected` messages in it. Returns the number
    /// that is actually left; nil if the queue was deleted.
    private func keptMessages(_ name: String, _ arguments: FieldTable, isAutoDelete: Bool, expected: Int?) async throws
        -> Int?
    {
        let client = try await bench.publisher(at: bench.first)
        let queue = try await bench.declareQueue(
            name, on: bench.first, FieldTable.classic.with(arguments), isAutoDelete: isAutoDelete)
        try await client.fill(0..<Self.messagesPerCase, to: .queue(queue))
        // An auto-delete queue is deleted only after it has had a consumer.
        if isAutoDelete { try await client.consume(queue, prefetch: 1, acks: .byHand) }
        await client.close()
        // Wait for the expiry before counting, because counting uses the queue and would keep it from expiring.
        if let expiryMilliseconds = arguments["x-expires"]?.integer {
            let expiryWithMargin = Duration.milliseconds(expiryMilliseconds) * 2
            try await Task.sleep(for: expiryWithMargin)
        }
        return try await bench.count(queue, at: bench.first, becoming: expected)
    }
}
