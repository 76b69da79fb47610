internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Tests how a quorum queue handles crashed members and poison messages (RabbitMQ, "Quorum Queues").
struct QuorumDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    private static let messageCount = 500
    /// How many messages are published to a queue that has lost its majority.
    private static let countWithoutMajority = 100
    /// The delivery limit of the queues that get a poison message.
    private static let deliveryLimit: Int32 = 2
    /// The limit counts only redeliveries, so it allows the first delivery as well.
    private static let allowedDeliveries = Int(deliveryLimit) + 1
    /// How long the drill waits for confirms from a queue that has lost its majority.
    private static let observationTime = Duration.seconds(5)
    private static let needs: [DrillRun.Precondition] = [.nodes(3), .crashes]

    func run() async throws {
        try await bench.check(
            "When the leader dies, another member takes over, and nothing confirmed is lost.",
            did: "Published with confirms through another node, and \(bench.crashVerb) the leader.", needs: Self.needs,
            isMain: true, checkLeaderCrash)
        try await bench.check(
            "With a minority of its members down, the queue stays available.",
            did: "First \(bench.crashVerb) as many members as the queue can spare, then published and consumed.",
            needs: Self.needs, checkMinorityDown)
        try await bench.check(
            "With a majority down it stops: it confirms nothing, and loses nothing.",
            did: "Had \(Self.messageCount) messages confirmed, \(bench.crashVerb) a majority, published "
                + "\(Self.countWithoutMajority) more, and started the nodes again.", needs: Self.needs,
            checkMajorityDown)
        try await bench.check(
            "A message that crashes its consumers is dropped at the delivery limit, unless it is dead-lettered.",
            did: "Let consumers die on one message in queues with a delivery limit of \(Self.deliveryLimit).",
            checkPoisonMessages)
    }

    /// Declares a queue with a member on each node, and returns it with its leader.
    private func declare(_ name: String, _ arguments: FieldTable = [:]) async throws -> (
        queue: String, leader: DrillNode
    ) {
        guard bench.broker.has(.quorumQueues) else { throw DrillError.skipped("\(bench.product) has no quorum queues") }
        let queue = try await bench.declareQueue(
            name, on: bench.last, FieldTable.quorum(members: bench.nodes.count).with(arguments))
        return (queue, try await bench.home(of: queue, declaredOn: bench.last))
    }

    /// Declares a queue and waits until all its members are online. The wait is needed because the declaration succeeds
    /// as soon as a majority is online.
    private func declareWithAllMembers(_ name: String) async throws -> (queue: String, leader: DrillNode) {
        let (queue, leader) = try await declare(name)
        try await bench.pauseBeforeCrashes()
        // Only the management API shows which members are online.
        guard !bench.target.management.isEmpty else { return (queue, leader) }
        let members = try await bench.wait(for: "the members of the queue") {
            let onlineMembers = try await bench.describe(queue)?.online
            return onlineMembers?.count == bench.nodes.count ? onlineMembers : nil
        }
        if let unknownNode = Set(members).subtracting(bench.nodes.map(\.name)).min() {
            throw DrillError.skipped("the broker has put a member on \(unknownNode), whose address was not given")
        }
        return (queue, leader)
    }

    private func checkLeaderCrash() async throws -> Outcome {
        let (queue, leader) = try await declareWithAllMembers("leader")
        let traffic = Traffic(bench, queue: queue)
        let followers = bench.nodes.filter { $0 != leader }
        try await traffic.run(publishers: Array(followers.prefix(1))) {
            try await traffic.waitForConfirms(Self.messageCount)
            traffic.beginOutage()
            try await bench.crash(leader)
            // Wait for more confirms than the old leader can have had in flight, so that some come from the new leader.
            let confirmsAfterCrash = 2 * Self.messageCount
            try await traffic.waitForConfirms(confirmsAfterCrash)
        }
        let ledger = traffic.ledger
        return Outcome(
            holds: ledger.missing == 0,
            "Nothing was confirmed for \(ledger.longestPause.words). Of \(ledger.confirmed.grouped) confirmed messages "
                + "\(ledger.missing.grouped) were lost, and \(ledger.duplicated.grouped) were in the queue twice.",
            figures: [
                "outage_ms": ledger.longestPause.milliseconds.whole, "confirmed": ledger.confirmed,
                "lost": ledger.missing,
                "duplicated": ledger.duplicated,
            ])
    }

    private func checkMinorityDown() async throws -> Outcome {
        let (queue, _) = try await declareWithAllMembers("minority")
        // Crash the largest possible minority.
        for node in bench.nodes.suffix(Quorum(of: bench.nodes.count).toleratedFailures) { try await bench.crash(node) }
        let traffic = Traffic(bench, queue: queue)
        let secondRunningNode = bench.running[1]
        try await traffic.run(publishers: [bench.first], consumers: [secondRunningNode]) {
            try await traffic.waitForConfirms(Self.messageCount)
        }
        let ledger = traffic.ledger
        return Outcome(
            holds: ledger.missing == 0,
            "With \(bench.running.count) of \(bench.nodes.count) nodes, \(ledger.confirmed.grouped) were confirmed and "
                + "\(ledger.delivered.grouped) delivered.",
            figures: ["confirmed": ledger.confirmed, "lost": ledger.missing])
    }

    private func checkMajorityDown() async throws -> Outcome {
        let (queue, _) = try await declareWithAllMembers("majority")
        let client = try await bench.publisher(at: bench.first)
        try await client.fill(0..<Self.messageCount, to: .queue(queue))
        // Crash just enough nodes to leave no majority: half of them, rounded up.
        let crashCount = Quorum(of: bench.nodes.count).toleratedFailures + 1
        for node in bench.nodes.suffix(crashCount).reversed() { try await bench.crash(node) }
        let runningCount = bench.running.count
        let (answers, symptom) = try await publishWithoutMajority(to: queue, with: client)
        await client.crash()
        try await bench.restartAll()
        let drainedNumbers = Set(try await bench.drain(queue, at: bench.first))
        // The messages that were published without a majority have higher numbers, and are not counted.
        let recovered = drainedNumbers.count { $0 < Self.messageCount }
        return Outcome(
            holds: answers.confirmed == 0 && recovered == Self.messageCount,
            "With \(runningCount) of \(bench.nodes.count) nodes \(answers.confirmed) were confirmed; \(symptom). "
                + "After the restart \(recovered) of \(Self.messageCount) were back.",
            figures: ["confirmed_without_majority": answers.confirmed, "lost": Self.messageCount - recovered])
    }

    /// Publishes to a queue that has lost its majority, and waits a limited time for the answers. Returns those
    /// that came, and a clause for the report that says what the client saw.
    private func publishWithoutMajority(to queue: String, with client: DrillClient) async throws -> (
        answers: [DrillClient.Answer], symptom: String
    ) {
        client.publish(Self.messageCount..<Self.messageCount + Self.countWithoutMajority, to: .queue(queue))
        let deadline = ContinuousClock.now + Self.observationTime
        try await client.wait(for: "the observation to end") { seen in
            let isChannelClosed = seen.end != nil
            return isChannelClosed || seen.answers.count >= Self.countWithoutMajority || .now > deadline
        }
        let answers = client.takeAnswers()
        let symptom =
            if client.end != nil {
                "the broker closed the connection"
            } else if answers.isEmpty {
                "no answer came for \(Self.observationTime.words)"
            } else {
                "\(answers.refused + answers.returned) were refused"
            }
        return (answers, symptom)
    }

    /// Crashes consumers on one message until it reaches the delivery limit. The message must then leave the queue, and
    /// reach the dead-letter queue if there is one.
    private func checkPoisonMessages() async throws -> Outcome {
        let deadLetterQueue = try await declare("dead").queue
        let deadLettering: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string(deadLetterQueue),
            "x-dead-letter-strategy": .string("at-least-once"), "x-overflow": .string("reject-publish"),
        ]
        var table = DrillReport.Table(["queue", "deliveries", "kept", "dead letters"])
        var holds = true
        let cases: [(title: String, arguments: FieldTable, deadLetters: Int)] = [
            ("no dead-letter exchange", [:], 0), ("dead-letters at least once", deadLettering, 1),
        ]
        for (title, arguments, expectedDeadLetters) in cases {
            let limitedArguments = arguments.with(["x-delivery-limit": .int32(Self.deliveryLimit)])
            let queue = try await declare("poison-\(expectedDeadLetters)", limitedArguments).queue
            let poisonMessageNumber = 0
            try await bench.publisher(at: bench.last).fill([poisonMessageNumber], to: .queue(queue))
            let deliveries = try await crashConsumers(of: queue)
            let keptCount = try await bench.drain(queue, at: bench.last).count
            let deadLetterCount =
                try await bench.count(deadLetterQueue, at: bench.last, becoming: expectedDeadLetters) ?? 0
            let leftAtLimit = deliveries == Self.allowedDeliveries && keptCount == 0
            holds = holds && leftAtLimit && deadLetterCount == expectedDeadLetters
            table.rows.append([title] + [deliveries, keptCount, deadLetterCount].map(\.grouped))
        }
        return Outcome(
            holds: holds,
            holds ? "After the third crash the message left each queue." : "A queue did not do what its settings say.",
            table: table)
    }

    /// Lets up to `allowedDeliveries` consumers in turn receive the queue's message and crash without an ack. Returns
    /// how many of them received it.
    private func crashConsumers(of queue: String) async throws -> Int {
        for crashes in 0..<Self.allowedDeliveries {
            let consumer = try await bench.connect(to: bench.last)
            try await consumer.consume(queue, prefetch: 1, acks: .byHand)
            do {
                try await consumer.wait(for: "a delivery", within: .seconds(10)) { !$0.deliveries.isEmpty }
            } catch DrillError.late {
                return crashes
            }
            await consumer.crash()
        }
        return Self.allowedDeliveries
    }
}
