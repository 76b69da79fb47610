internal import WarrenAMQP
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Publisher confirms (RabbitMQ, "Consumer Acknowledgements and Publisher Confirms").
struct ConfirmsDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    func run() async throws {
        try await bench.check(
            "A message is confirmed only when all its queues have it.",
            did: "Published 100 transient and 100 persistent messages one by one to two queues, and counted after "
                + "each confirm.",
            checkConfirmFollowsEnqueue)
        try await bench.check(
            "A persistent message is confirmed only when it is written.",
            did: "Published with confirms, \(bench.crashVerb) the queue's node meanwhile, and started it again.",
            needs: [.crashes], checkConfirmFollowsWrite)
        try await bench.check(
            "A queue that refuses a message answers with a nack.",
            did: "Published 15 messages to a queue limited to 10 (overflow reject-publish).", checkNacks)
        try await bench.check(
            "A message that reaches no queue is confirmed too; only mandatory brings it back.",
            did: "Published 10 messages without mandatory and 10 with it to an exchange without bindings.",
            checkUnroutableMessages)
        try await bench.check(
            "A publisher that resends unconfirmed messages loses nothing, but may create duplicates.",
            did: "Cut the publisher's connection five times while confirms were under way.", checkResending)
        try await bench.check(
            "What does waiting for confirms cost?",
            did: "Measured persistent messages per second with three ways to wait for confirms.", measureRates)
    }

    private func checkConfirmFollowsEnqueue() async throws -> Outcome {
        let perKind = 100
        let (earlyConfirms, waits) = try await publishOneByOne(countPerKind: perKind)
        // The transient messages were published first.
        let transientMedian = waits[..<perKind].sorted()[perKind / 2]
        let persistentMedian = waits[perKind...].sorted()[perKind / 2]
        var outcome = Outcome(
            holds: earlyConfirms == 0,
            "\(earlyConfirms) confirms came before the message was in a queue. The median confirm took "
                + "\(transientMedian.words) for transient messages and \(persistentMedian.words) for persistent ones.",
            figures: ["early": earlyConfirms])
        // These two are added separately, because the initialiser takes only whole numbers.
        outcome.figures["transient_ms"] = transientMedian.milliseconds
        outcome.figures["persistent_ms"] = persistentMedian.milliseconds
        return outcome
    }

    /// Publishes transient and then persistent messages to two queues. Returns how often a queue lacked a message
    /// that was already confirmed, and how long each confirm took.
    private func publishOneByOne(countPerKind: Int) async throws -> (earlyConfirms: Int, waits: [Duration]) {
        let queues = [
            try await bench.declareQueue("near", on: bench.first), try await bench.declareQueue("far", on: bench.last),
        ]
        let exchange = try await bench.declareExchange("both", to: queues)
        let client = try await bench.publisher(at: bench.first)
        let witness = try await bench.connect(to: bench.last)
        var earlyConfirms = 0
        var waits: [Duration] = []
        for number in 0..<2 * countPerKind {
            let answers = try await client.publishAndWait(
                [number], to: .init(exchange: exchange, isPersistent: number >= countPerKind))
            waits += answers.map(\.waited)
            // Numbers start at 0, so each queue must hold `number + 1` messages by now.
            for queue in queues {
                let messageCount = try await witness.count(queue)
                if messageCount < number + 1 { earlyConfirms += 1 }
            }
        }
        return (earlyConfirms, waits)
    }

    /// Crashes a queue's node while a publisher is getting confirms, and checks that every confirmed message is still
    /// there after the restart.
    private func checkConfirmFollowsWrite() async throws -> Outcome {
        let queue = try await bench.declareQueue("stored", on: bench.last)
        let home = try await bench.home(of: queue, declaredOn: bench.last)
        let traffic = Traffic(bench, queue: queue)
        var confirmedBeforeCrash = 0
        try await traffic.run(publishers: [home]) {
            try await traffic.waitForConfirms(1000)
            try await bench.crash(home)
            confirmedBeforeCrash = traffic.ledger.confirmed
            try await bench.restartAll()
        }
        let lost = traffic.ledger.missing
        let caveat =
            bench.target.control?.cutsPower == true ? "" : " Only a crash of the whole machine tests the disk itself."
        return Outcome(
            holds: lost == 0,
            "\(confirmedBeforeCrash.grouped) messages were confirmed before the crash; "
                + "\(lost.grouped) were lost.\(caveat)",
            figures: ["confirmed": confirmedBeforeCrash, "lost": lost])
    }

    private func checkNacks() async throws -> Outcome {
        let limit: FieldTable = ["x-max-length": .int32(10), "x-overflow": .string("reject-publish")]
        let queue = try await bench.declareQueue("full", on: bench.first, FieldTable.classic.with(limit))
        let client = try await bench.publisher(at: bench.first)
        let answers = try await client.publishAndWait(0..<15, to: .queue(queue))
        let count = try await client.count(queue)
        return Outcome(
            holds: answers.confirmed == 10 && answers.refused == 5 && count == 10,
            "\(answers.confirmed) acks and \(answers.refused) nacks came; the queue has \(count) messages.")
    }

    private func checkUnroutableMessages() async throws -> Outcome {
        let exchange = try await bench.declareExchange("unbound", to: [])
        let client = try await bench.publisher(at: bench.first)
        let plainAnswers = try await client.publishAndWait(0..<10, to: .init(exchange: exchange, isMandatory: false))
        let mandatoryAnswers = try await client.publishAndWait(10..<20, to: .init(exchange: exchange))
        return Outcome(
            holds: plainAnswers.confirmed == 10 && mandatoryAnswers.returned == 10,
            "Without mandatory \(plainAnswers.confirmed) were confirmed and silently dropped. "
                + "With it \(mandatoryAnswers.returned) came back before their confirm.")
    }

    /// Crashes a publisher five times. It resends its unconfirmed messages each time, so every message must arrive at
    /// least once.
    private func checkResending() async throws -> Outcome {
        let traffic = Traffic(bench, queue: try await bench.declareQueue("resent", on: bench.first))
        try await traffic.run(publishers: [bench.first]) {
            for _ in 0..<5 {
                try await traffic.waitForConfirms(200)
                try await traffic.crash(.publisher)
            }
        }
        let ledger = traffic.ledger
        return Outcome(
            holds: ledger.delivered == ledger.sent,
            "\(ledger.sent.grouped) sent, \(ledger.resent.grouped) sent again, \(ledger.missing.grouped) lost, "
                + "\(ledger.duplicated.grouped) in the queue twice.",
            figures: [
                "sent": ledger.sent, "resent": ledger.resent, "lost": ledger.missing, "duplicated": ledger.duplicated,
            ])
    }

    private func measureRates() async throws -> Outcome {
        let strategies: [(title: String, key: String, rate: Double)] = [
            ("one by one", "single", try await bench.rate(confirmingBatchesOf: 1)),
            ("batches of 100", "batches", try await bench.rate(confirmingBatchesOf: 100)),
            ("asynchronously", "asynchronous", try await bench.asynchronousRate()),
        ]
        let singleRate = strategies[0].rate
        let asynchronousRate = strategies[2].rate
        return Outcome(
            measured: "Asynchronous confirms are \((asynchronousRate / singleRate).roundedText) times as fast.",
            figures: Dictionary(uniqueKeysWithValues: strategies.map { ("\($0.key)_per_second", $0.rate.whole) }),
            table: DrillReport.Table(
                ["confirms", "messages/s", "faster by"],
                rows: strategies.map { [$0.title, $0.rate.whole.grouped, "\(($0.rate / singleRate).roundedText)×"] },
                bars: strategies.map(\.rate)))
    }
}
