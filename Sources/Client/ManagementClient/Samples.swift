import WarrenManagementModel

/// The past values in the API's reply about one object, or about the whole broker.
///
/// RabbitMQ sends `samples` of gauges and counters, with timestamps from its own clock. LavinMQ sends a `log` of gauges
/// and rates, without timestamps.
struct Samples: Decodable {
    struct Sample: Decodable {
        let sample: Double
        /// In milliseconds.
        let timestamp: Double
    }

    private struct Details: Decodable {
        let samples: [Lenient<Sample>]?
        let log: [Lenient<Double>]?
    }

    /// A value that is nil if it is malformed, so that the others in its array are kept.
    private struct Lenient<Value: Decodable>: Decodable {
        let value: Value?

        init(from decoder: any Decoder) { value = try? Value(from: decoder) }
    }

    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    /// The range of a value or a timestamp that is not nonsense.
    private static let validRange = 0...1e18
    /// The metrics that the diagnosis and the audit use.
    private static let counterNames = [
        "messages", "messages_ready", "messages_unacknowledged", "mem_used", "disk_free", "fd_used", "publish",
        "confirm",
        "deliver_get", "deliver_no_ack", "get_no_ack", "get_empty", "ack", "redeliver", "drop_unroutable",
        "return_unroutable",
    ]
    private static let names = Set(counterNames + KeptSample.Figure.allCases.map(\.rawValue))

    /// RabbitMQ's samples by the name of their metric, the newest first. A metric without samples is left out.
    private(set) var series: [String: [Sample]] = [:]
    /// LavinMQ's values by the name of their metric, the oldest first. An invalid value is nil.
    private(set) var logs: [String: [Double?]] = [:]
    private var hasCounters = false

    init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Name.self)
        let stats = try? object.nestedContainer(keyedBy: Name.self, forKey: Name(stringValue: "message_stats"))
        let totals = try? object.nestedContainer(keyedBy: Name.self, forKey: Name(stringValue: "queue_totals"))
        hasCounters = stats != nil
        for container in [totals, stats, object].compactMap({ $0 }) {
            for name in Self.names { read(name, from: container) }
        }
    }

    private mutating func read(_ name: String, from container: KeyedDecodingContainer<Name>) {
        let details = try? container.decodeIfPresent(Details.self, forKey: Name(stringValue: name + "_details"))
        if let samples = details?.samples {
            series[name] = samples.compactMap(\.value).filter {
                Self.validRange.contains($0.sample) && Self.validRange.contains($0.timestamp)
            }
        }
        let logKey = Name(stringValue: name + "_log")
        if let log = details?.log ?? (try? container.decodeIfPresent([Lenient<Double>].self, forKey: logKey)) {
            logs[name] = log.map { $0.value.flatMap { Self.validRange.contains($0) ? $0 : nil } }
        }
    }

    /// The samples up to now, so that the same index means the same time in every series.
    var counters: KeptCounters {
        let cutoff = cutoff
        let figures = counterSeries.mapValues { samples in samples.drop { $0.timestamp > cutoff }.map { Int($0.sample) }
        }
        return KeptCounters(figures: figures).withoutPadding
    }

    /// The timestamp of the newest sample in ``counters``.
    var timestamp: Int? {
        let cutoff = cutoff
        return counterSeries.values.joined().map(\.timestamp).filter { $0 <= cutoff }.max().map(Int.init)
    }

    private var counterSeries: [String: [Sample]] { series.filter { Self.counterNames.contains($0.key) } }

    /// The timestamp after which samples lie in the future. A queue's gauges have one more sample than its counters, and
    /// that sample's timestamp is in the future.
    private var cutoff: Double {
        let newestTimestamps = Set(counterSeries.values.compactMap(\.first?.timestamp))
        guard let earliest = newestTimestamps.min() else { return .infinity }
        // Without counters, the newest timestamp is that of the gauges' future sample.
        return hasCounters || newestTimestamps.count > 1 ? earliest : earliest - 1
    }
}

extension KeptCounters {
    /// The samples without the zeros that RabbitMQ reports for the time before it began to measure, for example before
    /// a node restarted.
    ///
    /// Nothing marks those zeros. They are recognised by the sample that follows them: if it has more messages than
    /// were published, the messages may have been there all along.
    var withoutPadding: KeptCounters {
        let oldestNonzeroIndices = figures.values.compactMap { samples in samples.lastIndex { $0 > 0 } }
        guard let firstMeasured = oldestNonzeroIndices.max() else { return self }
        func firstValue(of name: String) -> Int { figures[name]?.dropFirst(firstMeasured).first ?? 0 }
        guard firstValue(of: "messages") > firstValue(of: "publish") else { return self }
        return KeptCounters(figures: figures.mapValues { Array($0.prefix(firstMeasured + 1)) })
    }
}
