internal import WarrenAMQP
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Tests confirms, a quorum queue, manual acks and a prefetch together, while nodes and clients crash at random.
struct EndToEndDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    func run() async throws {
        let victims = bench.target.control == nil ? "publishers and consumers" : "nodes, publishers and consumers"
        try await bench.check(
            "With confirms, a quorum queue and manual acks, no confirmed message is lost.",
            did: "Ran two publishers and two consumers for \(bench.options.duration.words), and crashed \(victims) at "
                + "random (seed \(bench.options.seed)).", checkRandomCrashes)
        // If nodes cannot be crashed, add a check that is always skipped, so that the report shows what was not tested.
        guard bench.target.control == nil else { return }
        try await bench.check(
            "The same holds when nodes crash.", did: "Crashed nodes at random.", needs: [.crashes], isMain: true,
            checkRandomCrashes)
    }

    /// Runs publishers and consumers against a quorum queue while crashing them, and nodes if possible. The claim holds
    /// if every confirmed message is delivered.
    private func checkRandomCrashes() async throws -> Outcome {
        let nodes = bench.nodes
        // A consumer that crashes again and again must not use up RabbitMQ 4's delivery limit of 20.
        let arguments = FieldTable.quorum(members: nodes.count).with(["x-delivery-limit": .int32(10_000)])
        let queue = try await bench.declareQueue("orders", on: bench.last, arguments)
        let traffic = Traffic(bench, queue: queue, exchange: try await bench.declareExchange("orders", to: [queue]))
        try await bench.pauseBeforeCrashes()
        let canCrashNodes = bench.target.control != nil
        var crashes = Crashes()
        let middleNode = nodes[nodes.count / 2]
        try await traffic.run(publishers: [bench.first, bench.last], consumers: [middleNode, bench.last]) {
            let end = ContinuousClock.now + bench.options.duration
            // The crashes come in rounds, so that even a short run has one of each kind.
            repeat {
                for victim in Victim.allCases where victim != .node || canCrashNodes {
                    try await pauseAtRandom()
                    try await crash(victim, in: traffic, counting: &crashes)
                    let remainingTime = max(.zero, end - .now)
                    bench.reportProgress(
                        "\(remainingTime.words) left, seed \(bench.options.seed). \(crashes.summary) "
                            + "\(traffic.ledger.confirmed.grouped) confirmed.")
                }
            } while .now < end
        }
        return outcome(of: traffic.ledger, after: crashes)
    }

    private func outcome(of ledger: Traffic.Ledger, after crashes: Crashes) -> Outcome {
        let counts = [
            ("sent", ledger.sent), ("confirmed", ledger.confirmed), ("delivered", ledger.delivered),
            ("lost", ledger.missing),
            ("delivered twice", ledger.duplicated),
        ]
        var figures = Dictionary(
            uniqueKeysWithValues: counts.map { name, count in (name.replacing(" ", with: "_"), count) })
        figures["node_crashes"] = crashes.nodes
        figures["client_crashes"] = crashes.publishers + crashes.consumers
        return Outcome(
            holds: ledger.missing == 0,
            "\(crashes.summary) \(ledger.missing.grouped) lost; the longest time without a confirm was "
                + "\(ledger.longestPause.words).",
            figures: figures,
            table: DrillReport.Table(
                ["messages", "count"], rows: counts.map { name, count in [name, count.grouped] },
                bars: counts.map { _, count in Double(count) }))
    }

    private func crash(_ victim: Victim, in traffic: Traffic, counting crashes: inout Crashes) async throws {
        switch victim {
        case .publisher:
            try await traffic.crash(.publisher)
            crashes.publishers += 1
        case .consumer:
            try await traffic.crash(.consumer)
            crashes.consumers += 1
        case .node:
            try await crashNodes(counting: &crashes.nodes)
            // Let the queue recover before the next crash.
            try await traffic.waitForConfirms(100)
        }
    }

    /// How many crashes of each kind there have been.
    private struct Crashes {
        var nodes = 0
        var publishers = 0
        var consumers = 0

        var summary: String {
            "\(nodes.counting("node")), \(publishers.counting("publisher")) and "
                + "\(consumers.counting("consumer")) crashed."
        }
    }

    private enum Victim: CaseIterable { case publisher, consumer, node }

    private func pauseAtRandom() async throws { try await Task.sleep(for: .milliseconds(bench.random(in: 100...1200))) }

    /// Crashes one node, and in one of four cases a second node while the first is down. Then restarts them.
    private func crashNodes(counting count: inout Int) async throws {
        let victimCount = bench.random(in: 1...4) == 1 ? 2 : 1
        for _ in 0..<min(bench.nodes.count, victimCount) {
            let runningNodes = bench.running
            try await bench.crash(runningNodes[bench.random(in: 0...runningNodes.count - 1)])
            count += 1
            try await pauseAtRandom()
        }
        try await bench.restartAll()
    }
}
