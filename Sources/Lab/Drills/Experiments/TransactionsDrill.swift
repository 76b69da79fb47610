internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenDrillModel
internal import WarrenLoad
internal import WarrenManagementModel

/// Tests whether transactions are atomic, and measures their cost (RabbitMQ, "Broker Semantics").
struct TransactionsDrill {
    let bench: DrillRun

    /// The number of messages that one transaction publishes to each queue.
    private static let messagesPerTransaction = 100
    /// How many times a node is crashed during a commit.
    private static let crashCount = 5
    private static let commitsToFullQueue = 50
    private static let limitOfFive: FieldTable = ["x-max-length": .int32(5), "x-overflow": .string("reject-publish")]

    func run() async throws {
        try await bench.check(
            "A commit puts all messages into their queues, and none arrives before it.",
            did: "Published \(Self.messagesPerTransaction) messages to each of three queues in one transaction.",
            checkCommit)
        try await bench.check(
            "A rollback leaves no trace.",
            did: "Published 10 messages and acknowledged 10 deliveries, rolled back, and committed nothing.",
            checkRollback)
        try await bench.check(
            "A commit is all or nothing when one queue is full.",
            did: "Committed 10 messages to each of two queues; one is limited to 5 and rejects the rest.",
            checkFullQueue)
        try await bench.check(
            "A commit that succeeds has stored its message, even in a full quorum queue.",
            did:
                "Committed \(Self.commitsToFullQueue) messages, one at a time, to a quorum queue that is limited to 5 and rejects the rest.",
            checkFullQuorumQueue)
        try await bench.check(
            "A crash during a commit leaves all or nothing.",
            did: "Committed to three queues without a pause, and \(bench.crashVerb) the client's node, up to "
                + "\(Self.crashCount) times.",
            needs: [.crashes], checkCrashDuringCommit)
        try await bench.check(
            "What do transactions cost? RabbitMQ's guide says that they are 250 times slower.",
            did:
                "Measured persistent messages per second in transactions, and with confirms in equally large batches.",
            measureRates)
    }

    /// Declares three queues, on different nodes if there are enough. The first queue is on the last node.
    private func declareQueues(_ name: String) async throws -> [String] {
        var queues: [String] = []
        for index in 0..<3 {
            let node = bench.nodes.reversed()[index % bench.nodes.count]
            queues.append(try await bench.declareQueue("\(name)-\(index + 1)", on: node))
        }
        return queues
    }

    private func transactionalClient(at node: DrillNode) async throws -> DrillClient {
        let client = try await bench.connect(to: node)
        try await client.call(TxSelect())
        return client
    }

    private func checkCommit() async throws -> Outcome {
        let queues = try await declareQueues("commit")
        let client = try await transactionalClient(at: bench.first)
        func counts() async throws -> [Int] {
            var counts: [Int] = []
            for queue in queues { counts.append(try await client.count(queue)) }
            return counts
        }
        for queue in queues { client.publish(0..<Self.messagesPerTransaction, to: .queue(queue)) }
        let before = try await counts()
        try await client.call(TxCommit())
        let after = try await counts()
        return Outcome(
            holds: before.allSatisfy { $0 == 0 } && after.allSatisfy { $0 == Self.messagesPerTransaction },
            "The queues had \(before.listed) messages before the commit, and \(after.listed) after it.")
    }

    /// Acknowledges the messages 0 to 9 and publishes 10 to 19 in one transaction, and rolls it back. Afterwards the
    /// queue must hold the first ten messages and none of the others.
    private func checkRollback() async throws -> Outcome {
        let queue = try await bench.declareQueue("rollback", on: bench.first)
        try await bench.publisher(at: bench.first).fill(0..<10, to: .queue(queue))
        let client = try await transactionalClient(at: bench.first)
        try await client.consume(queue, prefetch: 10, acks: .byHand)
        let deliveries = try await client.takeDeliveries(atLeast: 10, waitingFor: "10 deliveries")
        client.acknowledge(through: deliveries[9])
        client.publish(10..<20, to: .queue(queue))
        // The commit after the rollback would apply anything that the rollback has failed to discard.
        try await client.call(TxRollback())
        try await client.call(TxCommit())
        await client.close()
        // Give the broker time to requeue the deliveries of the closed connection.
        _ = try await bench.count(queue, at: bench.first, becoming: 10)
        let remaining = try await bench.drain(queue, at: bench.first)
        let requeuedCount = remaining.count { $0 < 10 }
        let publishedCount = remaining.count { $0 >= 10 }
        return Outcome(
            holds: requeuedCount == 10 && publishedCount == 0,
            "\(publishedCount) of the published messages arrived; \(requeuedCount) of the acknowledged ones were still in the queue."
        )
    }

    /// Commits 10 messages to each of two queues, one of which has room for only 5. The transaction is atomic if both
    /// queues get all 10, or if the commit fails and both stay empty.
    private func checkFullQueue() async throws -> Outcome {
        let freeQueue = try await bench.declareQueue("free", on: bench.first)
        let fullQueue = try await bench.declareQueue("full", on: bench.first, FieldTable.classic.with(Self.limitOfFive))
        let client = try await transactionalClient(at: bench.first)
        for queue in [freeQueue, fullQueue] { client.publish(0..<10, to: .queue(queue)) }
        var answer = "succeeded"
        var expectedCount = 10
        do {
            try await client.call(TxCommit())
        } catch ClientError.refused(let code, let text) {
            answer = "failed with \(code) \(text)"
            expectedCount = 0
        }
        let counts = [
            try await bench.count(freeQueue, at: bench.first) ?? 0,
            try await bench.count(fullQueue, at: bench.first) ?? 0,
        ]
        let fullQueueCount = counts[1]
        let overflowNote = fullQueueCount > 5 ? " The commit went beyond the limit." : ""
        return atomicityOutcome(
            counts == [expectedCount, expectedCount],
            "The commit \(answer); the queues have \(counts.listed) messages.\(overflowNote)")
    }

    /// Commits until the broker refuses, and then counts the messages in the queue.
    private func checkFullQuorumQueue() async throws -> Outcome {
        let arguments = FieldTable.quorum(members: bench.nodes.count).with(Self.limitOfFive)
        let queue = try await bench.declareQueue("full-quorum", on: bench.first, arguments)
        let client = try await transactionalClient(at: bench.first)
        var committed = 0
        var refusal = ""
        do {
            while committed < Self.commitsToFullQueue {
                client.publish(committed..<committed + 1, to: .queue(queue))
                try await client.call(TxCommit())
                committed += 1
            }
        } catch ClientError.refused(let code, let text) {
            refusal = " The next commit failed with \(code) \(text)."
        }
        let lost = committed - (try await bench.count(queue, at: bench.first, becoming: committed) ?? 0)
        return atomicityOutcome(
            lost == 0, "\(committed) commits succeeded, and \(lost) of their messages were lost.\(refusal)",
            figures: ["committed": committed, "lost": lost])
    }

    /// Returns the outcome of an atomicity check; `saw` is the observation for the report. Only Warren promises that a
    /// transaction is atomic, so on other brokers a partial transaction "fails as documented".
    private func atomicityOutcome(_ isAtomic: Bool, _ saw: String, figures: [String: Int] = [:]) -> Outcome {
        var outcome = Outcome(holds: isAtomic, saw, figures: figures)
        if !isAtomic, !bench.broker.has(.atomicTransactions) {
            outcome.verdict = .failsAsDocumented
            outcome.saw +=
                bench.broker.has(.disclaimsAtomicTransactions)
                ? " RabbitMQ promises no atomic transactions (\"Broker Semantics\")."
                : " AMQP 0-9-1 promises them only for one queue (class tx)."
        }
        return outcome
    }

    /// Crashes a node several times while a client commits. After each crash, every answered commit must be in all
    /// queues. The open transaction, whose commit got no answer, must be either complete in all queues or absent from
    /// all.
    private func checkCrashDuringCommit() async throws -> Outcome {
        let queues = try await declareQueues("crash")
        var timesComplete = 0
        var timesAbsent = 0
        var totalCommits = 0
        for round in 1...Self.crashCount {
            let commitCount = try await commitUntilCrash(queues)
            totalCommits += commitCount
            try await bench.restartAll()
            let numbersByQueue = try await contents(of: queues)
            let lostCount = Self.countLost(in: numbersByQueue, afterCommits: commitCount)
            guard lostCount == 0 else {
                return Outcome(
                    holds: false, "Crash \(round) lost \(lostCount.grouped) committed messages.",
                    figures: ["lost": lostCount])
            }
            // Transactions are counted from 0, so `commitCount` is the index of the one that was open at the crash.
            let openNumbers = Self.messageNumbers(ofTransaction: commitCount)
            let openCounts = numbersByQueue.map { $0.count(where: openNumbers.contains) }
            if openCounts.allSatisfy({ $0 == 0 }) {
                timesAbsent += 1
            } else if openCounts.allSatisfy({ $0 == Self.messagesPerTransaction }) {
                timesComplete += 1
            } else {
                return atomicityOutcome(
                    false,
                    "Crash \(round) left a part of the open transaction: "
                        + "\(openCounts.listed) of \(Self.messagesPerTransaction) messages. "
                        + "The \(totalCommits.grouped) committed ones were complete.",
                    figures: ["crashes": round, "lost": 0, "partial": 1])
            }
            bench.reportProgress("\(round) of \(Self.crashCount) crashes: all or nothing so far.")
        }
        return Outcome(
            holds: true,
            "The open transaction was complete after \(timesComplete) of \(Self.crashCount) crashes, "
                + "and absent after \(timesAbsent). "
                + "The \(totalCommits.grouped) committed ones were complete."
                + (bench.broker.has(.atomicTransactions)
                    ? "" : " That may be luck: AMQP 0-9-1 promises it only for one queue."),
            figures: ["crashes": Self.crashCount, "lost": 0, "partial": 0])
    }

    /// The numbers of the messages that a transaction publishes to each queue. Transactions are counted from 0.
    private static func messageNumbers(ofTransaction index: Int) -> Range<Int> {
        let firstNumber = index * messagesPerTransaction
        return firstNumber..<(firstNumber + messagesPerTransaction)
    }

    /// How many committed messages are missing, summed over the queues.
    private static func countLost(in numbersByQueue: [Set<Int>], afterCommits commitCount: Int) -> Int {
        let committedNumbers = 0..<commitCount * Self.messagesPerTransaction
        let lostPerQueue = numbersByQueue.map {
            committedNumbers.count - $0.count(where: committedNumbers.contains)
        }
        return lostPerQueue.reduce(0, +)
    }

    /// Commits one transaction after another, and crashes the client's node after a random delay. Returns the number of
    /// commits that the broker answered.
    private func commitUntilCrash(_ queues: [String]) async throws -> Int {
        let client = try await transactionalClient(at: bench.last)
        let delay = Duration.microseconds(bench.random(in: 20_000...100_000))
        @Sendable func commit(_ index: Int) async throws {
            for queue in queues { client.publish(Self.messageNumbers(ofTransaction: index), to: .queue(queue)) }
            try await client.call(TxCommit())
        }
        // Complete one transaction before the delay starts, so that the crash never comes before the first commit.
        try await commit(0)
        async let committed: Int = {
            var count = 1
            // The crash ends the loop with a connection error.
            while (try? await commit(count)) != nil { count += 1 }
            return count
        }()
        try await Task.sleep(for: delay)
        try await bench.crash(bench.last)
        return await committed
    }

    /// Drains the queues and returns the message numbers in each. A restarted node may still be completing a
    /// transaction, so this first waits a while for all queues to reach the same length.
    private func contents(of queues: [String]) async throws -> [Set<Int>] {
        let firstLength = try await bench.wait(for: "the restarted node's queue") {
            try await bench.count(queues[0], at: bench.last)
        }
        for queue in queues.dropFirst() { _ = try await bench.count(queue, at: bench.last, becoming: firstLength) }
        var numbersByQueue: [Set<Int>] = []
        for queue in queues { numbersByQueue.append(Set(try await bench.drain(queue, at: bench.last))) }
        return numbersByQueue
    }

    /// Measures the publish rate for several transaction sizes. Each is compared with waiting for confirms in batches
    /// of the same size, and with asynchronous confirms.
    private func measureRates() async throws -> Outcome {
        let asynchronousRate = try await bench.asynchronousRate()
        var table = DrillReport.Table(["size", "tx msg/s", "batch msg/s", "batch/tx", "async/tx"])
        var figures = ["asynchronous_per_second": asynchronousRate.whole]
        var singleMessageComparison = ""
        for size in [1, 10, 100, 1000] {
            let transactionRate = try await bench.rate { $0.transactionSize = size }
            let batchRate = try await bench.rate(confirmingBatchesOf: size)
            let batchRatio = "\((batchRate / transactionRate).roundedText)×"
            let asyncRatio = "\((asynchronousRate / transactionRate).roundedText)×"
            table.rows.append([
                size.grouped, transactionRate.whole.grouped, batchRate.whole.grouped, batchRatio, asyncRatio,
            ])
            table.bars.append(transactionRate)
            figures["tx_\(size)_per_second"] = transactionRate.whole
            figures["confirms_\(size)_per_second"] = batchRate.whole
            if size == 1 {
                singleMessageComparison =
                    "\(asyncRatio) slower than asynchronous confirms (\(asynchronousRate.whole.grouped)/s), and \(batchRatio)"
            }
        }
        return Outcome(
            measured:
                "One message in each transaction is \(singleMessageComparison) slower than waiting for each confirm.",
            figures: figures,
            table: table)
    }
}

extension [Int] {
    /// The numbers as an English list, such as "1, 2 and 3".
    var listed: String {
        let texts = map(\.grouped)
        guard texts.count > 1, let lastText = texts.last else { return texts.joined() }
        return texts.dropLast().joined(separator: ", ") + " and " + lastText
    }
}
