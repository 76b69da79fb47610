import Synchronization
package import WarrenManagementModel

/// The recent history of metrics, which RabbitMQ and LavinMQ keep as samples.
extension RemoteEndpoint: HistoryKeeping {
    /// Reads the broker's samples for a chart, oldest first. They cover the last day for the overview, an hour for a
    /// queue's one-hour chart, and the last minute otherwise.
    /// - Throws: `notFound` if the object does not exist.
    package func keptSamples(of subject: ChartSubject) async throws(EndpointError) -> [KeptSample] {
        let (path, series) =
            switch subject {
            case .overview: ("/api/overview", ["lengths", "msg_rates"])
            case .queue(let id), .queueHour(let id): (Self.path("queues", id), ["lengths", "msg_rates"])
            case .exchange(let id): (Self.path("exchanges", id), ["msg_rates"])
            case .connection(let name): ("/api/connections/\(name.percentEncoded)", ["data_rates"])
            case .channel(let name): ("/api/channels/\(name.percentEncoded)", ["msg_rates"])
            case .node(let name): ("/api/nodes/\(name.percentEncoded)", ["node_stats"])
            }
        var samples: [KeptSample] = []
        var brokerTime: Double?
        let logInterval = statisticsPace.withLock(\.interval) ?? EndpointCapabilities.usualInterval
        for (span, step) in subject.resolutions {
            let query = series.map { "\($0)_age=\(span)&\($0)_incr=\(step)" }.joined(separator: "&")
            let answer: Samples = try await get("\(path)?\(query)", "the history", tag: "management")
            // The newest sample of a coarse series is up to one step old. The finest series has the time.
            let newestTime = KeptSample.newestTime(in: answer)
            brokerTime = brokerTime ?? newestTime
            let delay = min(max((brokerTime ?? 0) - (newestTime ?? 0), -Double(step)), Double(step))
            let coveredAge = samples.first?.age
            let older = KeptSample.all(in: answer, span: span, step: step, logInterval: logInterval)
                .map { KeptSample(age: $0.age + .seconds(delay), figures: $0.figures) }
                .filter { sample in coveredAge.map { sample.age > $0 } ?? true }
            samples = older + samples
        }
        return samples
    }
}

extension ChartSubject {
    /// The seconds to request and the seconds between their samples, the finest first. These follow RabbitMQ's default
    /// retention (https://www.rabbitmq.com/docs/management#sample-retention). A reply has only one resolution.
    fileprivate var resolutions: [(span: Int, step: Int)] {
        switch self {
        case .overview: [(600, 5), (3_600, 60), (86_400, 1_800)]
        case .queueHour: [(600, 5), (3_600, 60)]
        default: [(KeptSample.minuteSpan, 5)]
        }
    }
}

extension KeptSample {
    private typealias TimedSeries = (figure: Figure, samples: [(time: Double, value: Double)])

    /// The span of a one-minute chart, in seconds: 13 steps of 5 s, for the samples that are from 0 to 60 s old.
    static let minuteSpan = 65
    /// Extracts the samples from the API's reply about one object, oldest first. They cover the last `span` seconds, at
    /// intervals of `step` seconds.
    /// The broker's clock may differ from the local one, so the newest sample counts as now. `logInterval` is the time
    /// between the values in a log of LavinMQ.
    static func all(
        in answer: Samples, span: Int = KeptSample.minuteSpan, step: Int = 5,
        logInterval: Duration = EndpointCapabilities.usualInterval
    ) -> [KeptSample] {
        var reportedSeries: [TimedSeries] = []
        var figuresByAge = [[Figure: Double]](repeating: [:], count: span / step)
        for figure in Figure.allCases {
            // LavinMQ's log has a fixed interval, so it can be used only if that is the requested step.
            if let log = answer.logs[figure.rawValue], logInterval == .seconds(step) {
                for (stepsAgo, value) in zip(figuresByAge.indices, log.reversed()) {
                    figuresByAge[stepsAgo][figure] = value
                }
            }
            let samples = timedSamples(of: figure, in: answer)
            if !samples.isEmpty { reportedSeries.append((figure, samples)) }
        }
        let timedSeries: [TimedSeries] = withoutPadding(reportedSeries).map { figure, samples in
            (figure, figure.isGauge ? samples : rates(of: samples))
        }
        storeByAge(timedSeries, in: &figuresByAge, step: step)
        return figuresByAge.enumerated().reversed().filter { !$0.element.isEmpty }.map { stepsAgo, figures in
            KeptSample(age: .seconds(stepsAgo * step), figures: figures)
        }
    }

    /// The time that ``all(in:span:step:)`` counts as now, in seconds on the broker's clock.
    fileprivate static func newestTime(in answer: Samples) -> Double? {
        Figure.allCases.compactMap { timedSamples(of: $0, in: answer).first?.time }.min()
    }

    /// Drops the samples from before the first one in which any figure was above zero.
    ///
    /// RabbitMQ reports zeros for the time before it began to measure, for example before a node restarted. Nothing
    /// distinguishes them from real zeros, so both count as unknown.
    private static func withoutPadding(_ series: [TimedSeries]) -> [TimedSeries] {
        let nonzeroSamples = series.flatMap(\.samples).filter { $0.value > 0 }
        guard let measuredSince = nonzeroSamples.map(\.time).min() else { return [] }
        return series.map { figure, samples in (figure, samples.filter { $0.time >= measuredSince }) }
    }

    /// Stores each timed sample under its age, which is counted in steps.
    private static func storeByAge(_ timedSeries: [TimedSeries], in figuresByAge: inout [[Figure: Double]], step: Int) {
        // Each series begins with its newest sample, but for a queue's gauges that one may be dated in the future. So
        // take the time of each series' newest sample, and treat the earliest of those as now.
        let now = timedSeries.compactMap { $0.samples.first?.time }.min() ?? 0
        for (figure, samples) in timedSeries {
            for (time, value) in samples {
                let stepsAgo = Int(exactly: ((now - time) / Double(step)).rounded())
                if let stepsAgo, figuresByAge.indices.contains(stepsAgo) { figuresByAge[stepsAgo][figure] = value }
            }
        }
    }

    /// RabbitMQ's samples of a figure, with their times in seconds.
    private static func timedSamples(of figure: Figure, in answer: Samples) -> [(time: Double, value: Double)] {
        (answer.series[figure.rawValue] ?? []).map { ($0.timestamp / 1_000, $0.sample) }
    }

    /// Converts a counter's samples, newest first, into rates per second. A sample gets no rate if the counter was
    /// reset since the one before, or if the two are less than a second apart.
    private static func rates(of samples: [(time: Double, value: Double)]) -> [(time: Double, value: Double)] {
        zip(samples, samples.dropFirst()).compactMap { new, old in
            guard new.time - old.time >= 1, new.value >= old.value else { return nil }
            return (new.time, (new.value - old.value) / (new.time - old.time))
        }
    }
}

extension KeptSample.Figure {
    fileprivate var isGauge: Bool { [.ready, .unacknowledged, .memory, .freeDisk].contains(self) }
}
