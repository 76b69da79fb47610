/// One metric of nodes, queues, channels or other subjects.
struct Metric<Subject>: Sendable {
    /// The metric's name without a prefix such as "rabbitmq_".
    let name: String
    let help: String
    /// The metric's value for a subject; nil if it is not known.
    let value: @Sendable (Subject) -> Int?
    /// Whether `value` returns milliseconds, which must be converted to seconds for Prometheus.
    var isInMilliseconds = false

    init(_ name: String, _ help: String, isInMilliseconds: Bool = false, _ value: @escaping @Sendable (Subject) -> Int?)
    {
        self.name = name
        self.help = help
        self.isInMilliseconds = isInMilliseconds
        self.value = value
    }

    /// The Prometheus type, which follows from the name: only a counter ends in "_total" (Prometheus, "Metric and label
    /// naming").
    var type: String { name.hasSuffix("_total") ? "counter" : "gauge" }
}

/// Metrics in Prometheus' text format 0.0.4 (https://prometheus.io/docs/instrumenting/exposition_formats/).
struct MetricsText {
    typealias Labels = KeyValuePairs<String, String>

    private(set) var bytes: [UInt8] = []

    /// Adds a line for each metric and subject.
    mutating func add<Subject>(
        _ metrics: [Metric<Subject>], of subjects: [Subject], prefix: String, labels: (Subject) -> Labels
    ) {
        guard !metrics.isEmpty else { return }
        let encodedLabels = subjects.map { Self.encode(labels($0)) }
        for metric in metrics {
            let name = addHeader(metric, prefix)
            for (subject, labels) in zip(subjects, encodedLabels) {
                if let value = metric.value(subject) { addLine(name, labels, value, metric.isInMilliseconds) }
            }
        }
    }

    /// Adds one line for each metric, with the sum over the subjects.
    mutating func addSums<Subject>(_ metrics: [Metric<Subject>], of subjects: [Subject], prefix: String) {
        for metric in metrics {
            let name = addHeader(metric, prefix)
            let sum = subjects.reduce(0) { sum, subject in sum &+ (metric.value(subject) ?? 0) }
            addLine(name, [], sum, metric.isInMilliseconds)
        }
    }

    /// Writes a metric's type and help, and returns its whole name.
    private mutating func addHeader(_ metric: Metric<some Any>, _ prefix: String) -> [UInt8] {
        let name = prefix + metric.name
        bytes += "# TYPE \(name) \(metric.type)\n# HELP \(name) \(metric.help)\n".utf8
        return Array(name.utf8)
    }

    /// Adds the line "name{labels} value". A value in milliseconds is converted to seconds.
    private mutating func addLine(_ name: [UInt8], _ labels: [UInt8], _ value: Int, _ isInMilliseconds: Bool) {
        bytes += name
        bytes += labels
        bytes.append(UInt8(ascii: " "))
        bytes += (isInMilliseconds ? String(Double(value) / 1000) : String(value)).utf8
        bytes.append(UInt8(ascii: "\n"))
    }

    /// Encodes labels like `{vhost="/",queue="orders"}`, with their values escaped. The result is empty if there are no
    /// labels.
    private static func encode(_ labels: Labels) -> [UInt8] {
        var text: [UInt8] = []
        for (name, value) in labels {
            let isFirstLabel = text.isEmpty
            text.append(UInt8(ascii: isFirstLabel ? "{" : ","))
            text += name.utf8
            text += "=\"".utf8
            for byte in value.utf8 {
                switch Unicode.Scalar(byte) {
                case "\\", "\"": text += [UInt8(ascii: "\\"), byte]
                case "\n": text += "\\n".utf8
                default: text.append(byte)
                }
            }
            text.append(UInt8(ascii: "\""))
        }
        if !text.isEmpty { text.append(UInt8(ascii: "}")) }
        return text
    }
}
