package import WarrenManagementModel

/// The traffic of one queue in the cells of a timeline, and what it says about the queue's deliveries.
package struct FlowLine: Hashable, Sendable {
    package enum Delivery: Hashable, Sendable {
        /// The longest pause.
        case paused(DeliveryPause)
        /// Consumers got messages, and no message waited for long without a delivery.
        case moving
        /// The queue had steady traffic before the failure, and then none for this long: its clients were away.
        case silent(Milliseconds)
        /// Messages waited without a delivery, but nothing shows that a failure was the cause.
        case waiting
        /// The queue had neither a backlog nor deliveries.
        case idle
        /// Its consumers use a protocol whose deliveries cannot be counted.
        case notMeasured
        /// A pause could have been missed.
        case unknown
    }

    /// Messages per second for each cell; nil if it was not observed, or cannot be counted.
    package let published: [Double?]
    package let finished: [Double?]
    /// The cells in which messages waited without a delivery.
    package let pausedCells: [Int]
    package let delivery: Delivery

    /// Whether a pause would have been seen.
    package var isMeasured: Bool { delivery != .unknown && delivery != .notMeasured }

    /// For how long it had no deliveries, with or without messages.
    package var interruption: Milliseconds {
        if case .silent(let length) = delivery { length } else { pause?.length ?? 0 }
    }

    package var pause: DeliveryPause? { if case .paused(let pause) = delivery { pause } else { nil } }

    /// - Parameter times: The time for which ``delivery`` is judged.
    init(of queue: QueueID, in log: ClusterLog, window: FailoverWindow, judging times: ClosedRange<Milliseconds>) {
        let samples = log.flows[queue: queue]?.samples ?? [:]
        let pauses = log.deliveryPauses(of: queue)
        let middles = (0..<window.count).map { window.time(of: $0) + window.cell * 0.5 }
        // A cell that is wider than a step shows the mean of its steps.
        let reach = max(0, window.cell - QueueFlow.step) * 0.5
        let samplesByCell = middles.map { middle in
            (QueueFlow.index(at: middle - reach)...QueueFlow.index(at: middle + reach)).compactMap { samples[$0] }
        }
        func means(_ figure: (QueueFlow.Sample) -> Double, isPartial: (QueueFlow.Sample) -> Bool?) -> [Double?] {
            samplesByCell.map { samples in
                let rates = samples.filter { figure($0) > 0 || isPartial($0) != true }.map(figure)
                return rates.isEmpty ? nil : rates.reduce(0, +) / Double(rates.count)
            }
        }
        published = means(\.published, isPartial: \.missesPublishes)
        finished = means(\.finished, isPartial: \.missesDeliveries)
        pausedCells = middles.indices.filter { cell in
            !samplesByCell[cell].isEmpty
                && pauses.contains { $0.from - reach <= middles[cell] && middles[cell] < $0.until + reach }
        }
        let judgedPauses = pauses.filter { $0.until > times.lowerBound && $0.from < times.upperBound }
        delivery =
            judgedPauses.max { $0.length < $1.length }.map(Delivery.paused)
            ?? Self.delivery(samples, during: times, now: log.now)
    }

    /// What the samples say about a time in which no pause was found.
    private static func delivery(
        _ samples: [Int: QueueFlow.Sample], during times: ClosedRange<Milliseconds>, now: Milliseconds
    ) -> Delivery {
        let end = min(times.upperBound, times.lowerBound + FlowWatch.retention, now - FlowWatch.reportingDelay)
        let stepCount = Int(((end - times.lowerBound) / QueueFlow.step).rounded(.up).clamped)
        let steps = (0..<max(0, stepCount)).map { samples[QueueFlow.index(at: times.lowerBound) + $0] }
        let observed = steps.compactMap { $0 }.filter(\.isConclusive)
        let longestGap = steps.split { $0?.isConclusive == true }.map(\.count).max() ?? 0
        let minSteps = QueueFlow.index(at: DeliveryPause.minLength)
        guard observed.count > minSteps, longestGap < minSteps else {
            return steps.contains { $0?.isConclusive == false } ? .notMeasured : .unknown
        }
        let longestWait = observed.split { $0.isMoving || $0.depth <= 0 }.map(\.count).max() ?? 0
        if longestWait >= minSteps { return .waiting }
        // The first step began before the failure.
        let firstIndex = QueueFlow.index(at: times.lowerBound)
        let wasBusy = (1...minSteps).allSatisfy { samples[firstIndex - $0]?.isMoving == true }
        let longestSilence = observed.split(whereSeparator: \.isMoving).map(\.count).max() ?? 0
        if wasBusy, longestSilence >= minSteps { return .silent(QueueFlow.step * Double(longestSilence)) }
        return observed.dropFirst().contains(where: \.isMoving) ? .moving : .idle
    }
}
