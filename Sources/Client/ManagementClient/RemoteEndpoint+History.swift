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
        for (span, step) in subject.resolutions {
            let query = series.map { "\($0)_age=\(span)&\($0)_incr=\(step)" }.joined(separator: "&")
            let answer: JSONValue = try await get("\(path)?\(query)", "the history", tag: "management")
            // The newest sample of a coarse series is up to one step old. The finest series has the time.
            let newestTime = KeptSample.newestTime(in: answer)
            brokerTime = brokerTime ?? newestTime
            let delay = min(max((brokerTime ?? 0) - (newestTime ?? 0), -Double(step)), Double(step))
            let coveredAge = samples.first?.age
            let older = KeptSample.all(in: answer, span: span, step: step)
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
    /// The seconds between the values in a log of LavinMQ.
    private static let logStep = 5

    /// Extracts the samples from the API's reply about one object, oldest first. They cover the last `span` seconds, at
    /// intervals of `step` seconds.
    ///
    /// RabbitMQ sends `samples` of gauges and counters, newest first, with timestamps from its own clock. That clock
    /// may differ from the local one, so the newest sample counts as now. LavinMQ sends a `log` of gauges and rates,
    /// oldest first, without timestamps.
    static func all(in answer: JSONValue, span: Int = KeptSample.minuteSpan, step: Int = 5) -> [KeptSample] {
        let parts = [answer, answer["message_stats"], answer["queue_totals"]].compactMap { $0 }
        var reportedSeries: [TimedSeries] = []
        var figuresByAge = [[Figure: Double]](repeating: [:], count: span / step)
        for figure in Figure.allCases {
            let details = parts.compactMap { $0[figure.rawValue + "_details"] }.first
            let log = details?["log"] ?? parts.compactMap { $0[figure.rawValue + "_log"] }.first
            // LavinMQ's log has a fixed interval, so it can be used only if that is the requested step.
            if let log, step == logStep {
                for (stepsAgo, value) in zip(figuresByAge.indices, log.items.reversed()) {
                    figuresByAge[stepsAgo][figure] = value.chartValue
                }
            }
            let samples = timedSamples(in: details)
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
    fileprivate static func newestTime(in answer: JSONValue) -> Double? {
        let parts = [answer, answer["message_stats"], answer["queue_totals"]].compactMap { $0 }
        let details = Figure.allCases.flatMap { figure in parts.map { $0[figure.rawValue + "_details"] } }
        return details.compactMap { timedSamples(in: $0).first?.time }.min()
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

    /// The `samples` in one of RabbitMQ's `…_details` objects, with their times in seconds.
    private static func timedSamples(in details: JSONValue?) -> [(time: Double, value: Double)] {
        (details?["samples"]?.items ?? []).compactMap { sample -> (time: Double, value: Double)? in
            guard let milliseconds = sample["timestamp"]?.chartValue, let value = sample["sample"]?.chartValue else {
                return nil
            }
            return (milliseconds / 1000, value)
        }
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

extension JSONValue {
    fileprivate subscript(name: String) -> JSONValue? {
        if case .object(let fields) = self { fields[name] } else { nil }
    }

    fileprivate var items: [JSONValue] { if case .array(let items) = self { items } else { [] } }

    /// The value as a number; nil if it is not a number, is negative, or is too large for a chart.
    fileprivate var chartValue: Double? {
        let number = if case .number(let number) = self { number } else { integerValue.map(Double.init) }
        return number.flatMap { (0...1e18).contains($0) ? $0 : nil }
    }
}
