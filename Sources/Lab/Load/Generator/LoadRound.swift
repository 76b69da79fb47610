internal import Dispatch
internal import WarrenAMQPClient

/// One round of load, from the first publish until every message is confirmed and consumed.
struct LoadRound {
    /// The round fails if messages are missing and nothing has been published, confirmed or delivered for this long.
    private static let drainTimeoutNanoseconds: UInt64 = 10_000_000_000
    /// The time between two checks whether everything has arrived.
    private static let checkInterval = Duration.milliseconds(2)
    /// While draining, progress is reported after this many checks, which is about once a second.
    private static let checksPerProgress = 500
    private static let nanosecondsPerSecond = 1e9
    private static let microsecondsPerSecond = 1e6

    let plan: LoadPlan
    /// The broker's address, as "HOST:PORT".
    let broker: String
    let product: String
    let serverProcess: Int32?
    var publishers: [LoadPublisher] = []
    var consumers: [LoadConsumer] = []
    /// All connections of the publishers and consumers; they are closed at the end.
    var connections: [ClientConnection] = []

    init(plan: LoadPlan, broker: String, product: String, serverProcess: Int32?) {
        self.plan = plan
        self.broker = broker
        self.product = product
        self.serverProcess = serverProcess
    }

    /// Publishes for the planned time, waits until everything is confirmed and consumed, and creates the report. Throws
    /// the error that ended a channel, or `LoadError` if the counts do not match.
    func run(progress: (LoadProgress) -> Void, every interval: Duration) async throws -> LoadReport {
        let cpuBefore = serverProcess.flatMap(ProcessTime.seconds)
        let begin = DispatchTime.now().uptimeNanoseconds
        for publisher in publishers { publisher.start() }
        var meter = Meter(begin: begin)
        try await waitForPlannedTime(from: begin, checkingEvery: interval) {
            progress(meter.measure(.publishing, published: published, consumed: consumed))
        }

        // The publish and consume rates cover only the planned time, so take their counts before draining.
        let stopTime = DispatchTime.now().uptimeNanoseconds
        let publishedInTime = published
        let consumedInTime = consumed
        for publisher in publishers { await publisher.stop() }
        // Without their rate limit, the consumers empty the queues quickly.
        for consumer in consumers { consumer.liftRate() }
        try await drain { progress(meter.measure(.draining, published: published, consumed: consumed)) }
        let lastEventTime = lastEvent ?? begin
        let cpuAfter = serverProcess.flatMap(ProcessTime.seconds)
        for connection in connections { await connection.close() }

        let publishingSeconds = Double(stopTime - begin) / Self.nanosecondsPerSecond
        var report = LoadReport(
            plan: plan, broker: broker, product: product, published: published,
            confirmed: confirmed, refused: refused,
            consumed: consumed, seconds: Double(lastEventTime - begin) / Self.nanosecondsPerSecond,
            publishRate: Double(publishedInTime) / publishingSeconds,
            consumeRate: Double(consumedInTime) / publishingSeconds)
        await addLatencies(to: &report)
        let accepted = published - refused
        if let cpuBefore, let cpuAfter, accepted > 0 {
            let cpuMicroseconds = (cpuAfter - cpuBefore) * Self.microsecondsPerSecond
            report.serverMicrosecondsPerMessage = cpuMicroseconds / Double(accepted)
        }
        return report
    }

    /// Waits while the publishers run. After each `interval` it calls `progress`, and throws if a channel has failed.
    private func waitForPlannedTime(from begin: UInt64, checkingEvery interval: Duration, progress: () -> Void)
        async throws
    {
        let end = begin + UInt64(plan.seconds * Self.nanosecondsPerSecond)
        while DispatchTime.now().uptimeNanoseconds < end {
            let now = DispatchTime.now().uptimeNanoseconds
            // The end may have passed since the check above, and the unsigned subtraction would then trap.
            let timeLeft = Duration.nanoseconds(Int64(now < end ? end - now : 0))
            try await Task.sleep(for: min(timeLeft, interval))
            progress()
            try checkFailures()
        }
    }

    /// Adds the combined confirm latency of all publishers and the combined delivery latency of all consumers.
    private func addLatencies(to report: inout LoadReport) async {
        var confirmLatencies: [LatencyRecorder] = []
        for publisher in publishers { confirmLatencies.append(await publisher.latency()) }
        report.confirmLatency = LatencyRecorder.merged(confirmLatencies)
        var deliveryLatencies: [LatencyRecorder] = []
        for consumer in consumers { deliveryLatencies.append(await consumer.latency()) }
        report.deliveryLatency = LatencyRecorder.merged(deliveryLatencies)
    }

    private var published: UInt64 { publishers.reduce(0) { $0 + $1.published } }
    private var confirmed: UInt64 { publishers.reduce(0) { $0 + $1.confirmed } }
    private var refused: UInt64 { publishers.reduce(0) { $0 + $1.refused } }
    private var consumed: UInt64 { consumers.reduce(0) { $0 + $1.consumed } }
    /// The time of the latest publish, confirm or delivery, in nanoseconds of uptime.
    private var lastEvent: UInt64? { (publishers.map(\.lastEvent) + consumers.map(\.lastEvent)).max() }

    private func checkFailures() throws {
        if let failure = publishers.lazy.compactMap(\.failure).first { throw failure }
        if let failure = consumers.lazy.compactMap(\.failure).first { throw failure }
    }

    /// Waits until the broker has answered every publish, and has delivered as many messages as it has accepted.
    /// - Throws: The error that ended a channel, or `LoadError` if too many messages arrive or the rest stops arriving.
    private func drain(progress: () -> Void) async throws {
        var checks = 0
        while true {
            // Read `published` last, so that it is never lower than the confirmed and consumed messages.
            let refused = refused
            let settled = confirmed + refused
            let consumed = consumed
            let published = published
            let expectsConfirms = plan.confirmWindow != 0 || plan.transactionSize != 0
            let isConfirmed = !expectsConfirms || settled == published
            if consumed > published {
                throw LoadError.miscounted("\(consumed) messages were consumed and \(published) published")
            }
            // A refused message may or may not be delivered.
            let isConsumed = plan.consumers == 0 || consumed + refused >= published
            if isConfirmed, isConsumed { return }
            try checkFailures()
            let hasStalled = DispatchTime.now().uptimeNanoseconds > (lastEvent ?? 0) + Self.drainTimeoutNanoseconds
            if hasStalled {
                throw LoadError.miscounted(
                    "of \(published) messages published, \(settled) were confirmed or nacked, and \(consumed) consumed; then "
                        + "nothing came for \(Self.drainTimeoutNanoseconds / 1_000_000_000) s")
            }
            checks += 1
            if checks % Self.checksPerProgress == 0 { progress() }
            try await Task.sleep(for: Self.checkInterval)
        }
    }

    /// Turns totals into progress with rates.
    private struct Meter {
        private var latest = LoadProgress(.publishing)
        private var time: UInt64

        init(begin: UInt64) { time = begin }

        /// Returns the progress for these totals, with the rates since the previous call.
        mutating func measure(_ phase: LoadProgress.Phase, published: UInt64, consumed: UInt64) -> LoadProgress {
            let now = DispatchTime.now().uptimeNanoseconds
            let seconds = Double(now - time) / LoadRound.nanosecondsPerSecond
            latest = latest.next(phase, published: published, consumed: consumed, seconds: seconds)
            time = now
            return latest
        }
    }
}
