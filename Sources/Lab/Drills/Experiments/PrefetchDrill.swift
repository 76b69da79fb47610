internal import WarrenAMQP
internal import WarrenDrillModel
internal import WarrenManagementModel

/// Tests the prefetch limit, `basic.qos`, and measures its effect on rate and memory (RabbitMQ, "Consumer Prefetch").
struct PrefetchDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    /// The prefetch value that means no limit.
    private static let unlimited = 0
    /// The prefetch values whose rates are measured.
    private static let prefetchValues = [1, 10, 100, 1000, unlimited]
    /// A prefetch is large enough if it reaches this fraction of the best measured rate.
    private static let goodEnoughShare = 0.95

    func run() async throws {
        try await bench.check(
            "A consumer gets no more than its prefetch until it acknowledges.",
            did: "Consumed 100 messages with a prefetch of 10, and acknowledged the first 3.", checkLimit)
        try await bench.check(
            "Which prefetch is large enough?",
            did: "Emptied a backlog three times with each prefetch, with an ack for each message, and took the median.",
            measureRates)
        try await bench.check(
            "Without a prefetch, a backlog moves into the memory of a slow consumer.",
            did: "Attached a consumer that is stuck on its first message to 10,000 messages of 1 kB.",
            checkConsumerMemory)
    }

    private func checkLimit() async throws -> Outcome {
        let queue = try await bench.declareQueue("limit", on: bench.first)
        try await bench.publisher(at: bench.first).fill(0..<100, to: .queue(queue))
        let consumer = try await bench.connect(to: bench.first)
        try await consumer.consume(queue, prefetch: 10, acks: .byHand)
        let firstDeliveries = try await newDeliveries(to: consumer, from: queue, atLeast: 10)
        let thirdDelivery = firstDeliveries[2]
        consumer.acknowledge(through: thirdDelivery)
        let laterDeliveries = try await newDeliveries(to: consumer, from: queue, atLeast: 3)
        // Of the 100 messages, 10 + 3 should have been delivered, which leaves 87.
        let readyCount = try await consumer.count(queue)
        return Outcome(
            holds: firstDeliveries.count == 10 && laterDeliveries.count == 3 && readyCount == 87,
            "It got \(firstDeliveries.count), and after the acks \(laterDeliveries.count) more; "
                + "\(readyCount) stayed in the queue."
        )
    }

    /// Waits for at least `count` new deliveries, and returns all that the broker has sent. A passive `queue.declare`
    /// makes sure that none is still in transit, because the broker's reply arrives after the deliveries sent before
    /// it.
    private func newDeliveries(to consumer: DrillClient, from queue: String, atLeast count: Int) async throws
        -> [DrillClient.Delivery]
    {
        let awaitedDeliveries = try await consumer.takeDeliveries(atLeast: count, waitingFor: "\(count) deliveries")
        _ = try await consumer.count(queue)
        return awaitedDeliveries + consumer.takeDeliveries()
    }

    private func measureRates() async throws -> Outcome {
        let rates = try await medianRates()
        let bestRate = rates.max() ?? 0
        let firstGoodIndex = rates.firstIndex { $0 >= bestRate * Self.goodEnoughShare } ?? 0
        let smallestGoodPrefetch = Self.prefetchValues[firstGoodIndex]
        var figures = Dictionary(
            uniqueKeysWithValues: zip(Self.prefetchValues, rates).map { prefetch, rate in
                ("prefetch_\(prefetch)_per_second", rate.whole)
            })
        figures["smallest_good_prefetch"] = smallestGoodPrefetch
        return Outcome(
            measured: smallestGoodPrefetch == Self.unlimited
                ? "Even a prefetch of 1,000 stays below 95 % of the unlimited rate."
                : "The smallest prefetch with 95 % of the best rate is \(smallestGoodPrefetch.grouped).",
            figures: figures,
            table: DrillReport.Table(
                ["prefetch", "messages/s", "of the best"],
                rows: zip(Self.prefetchValues, rates).map { prefetch, rate in
                    [Self.label(of: prefetch), rate.whole.grouped, "\((rate / bestRate * 100).whole) %"]
                }, bars: rates))
    }

    /// Measures the delivery rate with each of `prefetchValues` three times, and returns the median for each.
    private func medianRates() async throws -> [Double] {
        let queue = try await bench.declareQueue("curve", on: bench.first)
        let publisher = try await bench.publisher(at: bench.first)
        // The backlog is 40,000 messages for each second of measuring time.
        let minBacklog = 2000
        let backlog = max(minBacklog, (bench.options.measuring / .seconds(1) * 40_000).whole)
        var samples = Self.prefetchValues.map { _ in [Double]() }
        // Each round measures every prefetch once, so that other work on the machine disturbs all results equally.
        for round in 1...3 {
            for (index, size) in Self.prefetchValues.enumerated() {
                bench.reportProgress("Round \(round) of 3, prefetch \(Self.label(of: size)).")
                let missingCount = max(0, backlog - (try await publisher.count(queue)))
                try await publisher.fill(0..<missingCount, to: .init(key: queue, isPersistent: false))
                samples[index].append(try await rate(of: queue, backlog: backlog, prefetch: size))
            }
        }
        return samples.map { threeRates in threeRates.sorted()[1] }
    }

    /// Measures deliveries per second with one prefetch value, until the backlog is consumed or half of the drill's
    /// measuring time has passed.
    private func rate(of queue: String, backlog: Int, prefetch: Int) async throws -> Double {
        try await bench.withConnection(to: bench.first) { consumer in
            let begin = ContinuousClock.now
            try await consumer.consume(queue, prefetch: prefetch, acks: .atOnce)
            try await consumer.wait(for: "deliveries") { seen in
                let isTimeUp = !seen.deliveries.isEmpty && .now - begin > bench.options.measuring / 2
                return seen.deliveries.count >= backlog || isTimeUp
            }
            let count = consumer.takeDeliveries().count
            // Wait until the broker has handled the acks. Without a prefetch limit they lag behind the deliveries.
            _ = try await consumer.count(queue)
            return Double(count) / ((.now - begin) / .seconds(1))
        }
    }

    /// Compares how much of a backlog is sent to a consumer that never acknowledges, with a prefetch of 100 and without
    /// a limit.
    private func checkConsumerMemory() async throws -> Outcome {
        let count = 10_000
        let bytes = 1000
        let prefetches = [100, Self.unlimited]
        var heldCounts: [Int] = []
        for prefetch in prefetches {
            let queue = try await bench.declareQueue("memory-\(prefetch)", on: bench.first)
            try await bench.publisher(at: bench.first).fill(
                0..<count, to: .init(key: queue, isPersistent: false, bodyBytes: bytes))
            let consumer = try await bench.connect(to: bench.first)
            try await consumer.consume(queue, prefetch: prefetch, acks: .byHand)
            let expectedCount = prefetch == Self.unlimited ? count : prefetch
            heldCounts.append(try await newDeliveries(to: consumer, from: queue, atLeast: expectedCount).count)
        }
        let megabytes = heldCounts.map { (Double($0 * bytes) / 1e6).roundedText }
        return Outcome(
            holds: heldCounts == [100, count],
            "Its client had to keep \(megabytes[0]) MB of bodies with a prefetch, and \(megabytes[1]) MB without.",
            figures: ["bytes_with_prefetch": heldCounts[0] * bytes, "bytes_without_prefetch": heldCounts[1] * bytes],
            table: DrillReport.Table(
                ["prefetch", "held", "bodies, MB"],
                rows: prefetches.indices.map {
                    [Self.label(of: prefetches[$0]), heldCounts[$0].grouped, megabytes[$0]]
                },
                bars: heldCounts.map(Double.init)))
    }

    private static func label(of prefetch: Int) -> String { prefetch == unlimited ? "unlimited" : prefetch.grouped }
}
