import WarrenManagementModel
import WarrenPOSIX

/// Reads one node's `/metrics/detailed`, piece by piece as the reply arrives
/// (https://prometheus.io/docs/instrumenting/exposition_formats/). It keeps the series of ``Series/all``.
///
/// The reply has 500 bytes or more for each queue, so the reader buffers only the current unfinished line. Every series
/// of a family lists its objects in the same order, so the reader can usually predict a line's row and parse the line
/// without allocating.
struct MetricsReader {
    private typealias Bytes = UnsafeRawBufferPointer

    /// The maximum length of a line, in bytes. This leaves room for four names of 255 bytes that are all escaped.
    private static let maxLineLength = 4_096
    private static let indexByName = Dictionary(uniqueKeysWithValues: Series.all.enumerated().map { ($1.name, $0) })
    private static let dropMetrics = DropCause.allCases.map { (name: $0.metricName, cause: $0) }

    /// Without any family, the reader is for the ``NodeTotals`` in `/metrics`.
    let families: [Series.Family]
    /// What has been read so far.
    private(set) var metrics = NodeMetrics()
    /// The vhosts whose objects are kept; nil for all. The Prometheus endpoint also reports vhosts that the user may
    /// not see.
    private let vhosts: Set<ExactName>?
    private let hasEscapes: Bool
    private var rowBySubject: [NodeMetrics.Subject: Int] = [:]
    /// The row that the next line is probably about.
    private var expectedRow = 0
    private var lastSeries: (name: String, index: Int?) = ("", nil)
    private var lastVhost = (name: "", isAllowed: false)
    private var unfinishedLine: [UInt8] = []
    private var hasKnownSeries = false
    private var lineProblem: String?

    /// Pass false as `hasEscapes` for RabbitMQ 3.10, which, like LavinMQ 2.9, does not escape names in labels.
    init(_ families: [Series.Family] = Series.Family.counts, vhosts: Set<ExactName>?, hasEscapes: Bool = true) {
        self.families = families
        self.vhosts = vhosts
        self.hasEscapes = hasEscapes
    }

    var readsTotals: Bool { families.isEmpty }

    /// Why a complete reply cannot be used; nil if it can.
    var problem: String? {
        lineProblem ?? (metrics.node == nil && !hasKnownSeries ? "its response is not RabbitMQ metrics" : nil)
    }

    /// Parses the complete lines in the next piece of the reply, and keeps an unfinished last line for the next call.
    mutating func read(_ piece: UnsafeRawBufferPointer) {
        var rest = piece
        while let end = rest.firstPosition(of: "\n") {
            if unfinishedLine.isEmpty {
                read(line: rest.before(end))
            } else {
                appendToUnfinishedLine(rest.before(end))
                let line = unfinishedLine
                unfinishedLine = []
                line.withUnsafeBytes { read(line: $0) }
            }
            rest = rest.from(end + 1)
        }
        appendToUnfinishedLine(rest)
    }

    private mutating func appendToUnfinishedLine(_ bytes: Bytes) {
        // Keep one byte more than the limit, so that a line that is too long is still recognised as such.
        unfinishedLine += bytes.prefix(Self.maxLineLength + 1 - unfinishedLine.count)
    }

    // MARK: Lines

    /// Records one line of the reply. Lines of series that the console does not use are ignored.
    private mutating func read(line: Bytes) {
        if let labels = line.after("rabbitmq_identity_info{") {
            metrics.node = Labels(labels)?.node?.text
            return
        }
        if readsTotals { return readTotal(line) }
        let lavinMQText = line.after("lavinmq_detailed_")
        guard let text = lavinMQText ?? line.after("rabbitmq_detailed_"),
            let nameEnd = text.firstPosition(of: "{") ?? text.firstPosition(of: " "),
            let series = indexOfSeries(named: Value(bytes: text.before(nameEnd)))
        else { return }
        // In LavinMQ, every message is either ready or unacknowledged, so the total is not needed.
        if lavinMQText != nil, lastSeries.name == "queue_messages" { return }
        // An overlong line may have been truncated.
        guard line.count <= Self.maxLineLength, let labels = parse(text.from(nameEnd), isLavinMQ: lavinMQText != nil)
        else {
            lineProblem = "a line of \(lastSeries.name) cannot be read"
            return
        }
        record(series, labels)
    }

    /// Records a line of `/metrics` if it belongs to the ``NodeTotals``.
    private mutating func readTotal(_ line: Bytes) {
        guard let text = line.after("rabbitmq_"),
            let nameEnd = text.firstPosition(of: "{") ?? text.firstPosition(of: " ")
        else { return }
        let name = Value(bytes: text.before(nameEnd))
        let rest = text.from(nameEnd)
        if name.equals("erlang_uptime_seconds") {
            let seconds = Double(String(decoding: rest.dropFirst(), as: UTF8.self))
            metrics.totals.uptime = seconds.flatMap { Int(exactly: ($0 * 1_000).rounded()) }
        } else if let counter = NodeTotals.Counter.allCases.first(where: { name.equals($0.rawValue) }) {
            guard let labels = parse(rest, isLavinMQ: false), labels.protocol?.equals("amqp091") != false else {
                return
            }
            metrics.totals.counters[counter] = labels.count
        } else if let cause = Self.dropMetrics.first(where: { name.equals($0.name) })?.cause {
            guard let labels = parse(rest, isLavinMQ: false), labels.strategy?.equals("disabled") == true,
                let count = labels.count
            else { return }
            metrics.totals.drops[cause, default: 0] &+= count
        }
    }

    private mutating func indexOfSeries(named name: Value) -> Int? {
        if !name.equals(lastSeries.name) { lastSeries = (name.text, Self.indexByName[name.text]) }
        return lastSeries.index
    }

    /// Parses a line from the end of its name.
    private func parse(_ text: Bytes, isLavinMQ: Bool) -> Labels? {
        guard let labels = text.after("{") else { return Labels(onlyValue: text) }
        if isLavinMQ { return Labels(queueFirst: labels) }
        // Names without escapes may contain quotation marks, so a queue's labels are parsed by their known order.
        return hasEscapes ? Labels(labels) : Labels(vhostFirst: labels) ?? Labels(labels)
    }

    private mutating func record(_ series: Int, _ labels: Labels) {
        hasKnownSeries = true
        guard isAllowed(labels.vhost), let row = row(for: labels) else { return }
        switch Series.all[series].figure {
        case .queueRole:
            metrics.queueTypes[row] = labels.type.map(Self.type)
            if labels.membership?.equals("leader") == false { metrics.followerRows.insert(row) }
        // The metadata store has a log of its own.
        case .logSize, .maxLogSize:
            if labels.raftSystem?.equals("quorum_queues") == true { metrics[series, row] = labels.count }
        case .node: metrics[series, row] = labels.size
        default: metrics[series, row] = labels.count
        }
    }

    private mutating func isAllowed(_ vhost: Value?) -> Bool {
        guard let vhost, let vhosts else { return true }
        if !vhost.equals(lastVhost.name) { lastVhost = (vhost.text, vhosts.contains(vhost.text.exact)) }
        return lastVhost.isAllowed
    }

    /// Returns the row for a line's labels, and adds it if it is new. Returns nil if there is no room. The row after
    /// that of the previous line is tried first, which usually saves a dictionary lookup.
    private mutating func row(for labels: Labels) -> Int? {
        let isExpected = expectedRow < metrics.rows.count && labels.name(metrics.rows[expectedRow])
        guard let row = isExpected ? expectedRow : row(addingIfNew: labels.subject) else { return nil }
        expectedRow = row + 1
        return row
    }

    private mutating func row(addingIfNew subject: NodeMetrics.Subject) -> Int? {
        if let knownRow = rowBySubject[subject] { return knownRow }
        guard metrics.rows.count < QueueCounts.maxSize else {
            lineProblem = "it reports more than \(QueueCounts.maxSize) objects"
            return nil
        }
        rowBySubject[subject] = metrics.rows.count
        metrics.rows.append(subject)
        metrics.queueTypes.append(nil)
        return metrics.rows.count - 1
    }

    /// Converts the Erlang module name that the metrics give as a queue's type, such as `rabbit_quorum_queue`.
    private static func type(_ module: Value) -> QueueType {
        if module.equals("rabbit_classic_queue") { return .classic }
        if module.equals("rabbit_quorum_queue") { return .quorum }
        return module.equals("rabbit_stream_queue") ? .stream : QueueType(rawValue: module.text)
    }
}

/// The value of a label, as it is written in the line.
private struct Value {
    let bytes: UnsafeRawBufferPointer
    var hasEscapes = false

    /// The value with its escape sequences (`\n`, `\"` and `\\`) resolved.
    var text: String {
        guard hasEscapes else { return String(decoding: bytes, as: UTF8.self) }
        var plain: [UInt8] = []
        var isEscaped = false
        for byte in bytes {
            if isEscaped {
                plain.append(byte == UInt8(ascii: "n") ? UInt8(ascii: "\n") : byte)
                isEscaped = false
            } else if byte == UInt8(ascii: "\\") {
                isEscaped = true
            } else {
                plain.append(byte)
            }
        }
        return String(decoding: plain, as: UTF8.self)
    }

    /// Compares byte for byte. It creates no string unless the value has escapes.
    func equals(_ other: String) -> Bool {
        if hasEscapes { return text.exact == other.exact }
        var other = other
        return other.withUTF8 { $0.count == bytes.count && bytes.begins(with: UnsafeRawBufferPointer($0)) }
    }
}

/// One parsed line of Prometheus metrics: its value, and those of its labels that ``MetricsReader`` uses.
private struct Labels {
    var vhost, queue, exchange, channel, type, membership, node, raftSystem, `protocol`, strategy: Value?
    /// The line's value; nil unless it is a whole number that is not negative.
    var size: Int?

    /// The line's value; nil if it is not a plausible count.
    var count: Int? { QueueCounts.validCount(size) }

    var subject: NodeMetrics.Subject {
        NodeMetrics.Subject(
            vhost: vhost?.text.exact, queue: queue?.text.exact, exchange: exchange?.text.exact,
            channel: channel?.text.exact)
    }

    /// Whether these are the labels of a row. It creates no string.
    func name(_ row: NodeMetrics.Subject) -> Bool {
        func matches(_ value: Value?, _ name: ExactName?) -> Bool {
            guard let value, let name else { return value == nil && name == nil }
            return value.equals(name.wrappedValue)
        }
        return matches(queue, row.queue) && matches(channel, row.channel) && matches(exchange, row.exchange)
            && matches(vhost, row.vhost)
    }

    /// Parses the part of a line without labels after its name.
    init(onlyValue text: UnsafeRawBufferPointer) { size = Self.parseNumber(text) }

    /// Parses the part of a line after its opening brace, `name="value",…} number`; nil if it has another form.
    init?(_ text: UnsafeRawBufferPointer) {
        var rest = text
        while rest.first != UInt8(ascii: "}") {
            guard let equalsSign = rest.firstPosition(of: "="), let afterQuote = rest.from(equalsSign).after("=\""),
                let value = Self.parseValue(afterQuote)
            else { return nil }
            if rest.after("vhost=") != nil || rest.after("queue_vhost=") != nil {
                vhost = value
            } else if rest.after("queue=") != nil {
                queue = value
            } else if rest.after("exchange=") != nil {
                exchange = value
            } else if rest.after("channel=") != nil {
                channel = value
            } else if rest.after("queue_type=") != nil {
                type = value
            } else if rest.after("membership=") != nil {
                membership = value
            } else if rest.after("rabbitmq_node=") != nil {
                node = value
            } else if rest.after("ra_system=") != nil {
                raftSystem = value
            } else if rest.after("protocol=") != nil {
                `protocol` = value
            } else if rest.after("dead_letter_strategy=") != nil {
                strategy = value
            }
            // Skip the value and its closing quotation mark.
            rest = afterQuote.from(value.bytes.count + 1)
            rest = rest.after(",") ?? rest
        }
        size = Self.parseNumber(rest.from(1))
    }

    /// Parses `vhost="…",queue="…"} number` from RabbitMQ 3.10. Names are not escaped and may contain quotation marks,
    /// so the vhost ends at the first `",queue="` and the queue at the last `"} `.
    init?(vhostFirst text: UnsafeRawBufferPointer) {
        let separator: StaticString = "\",queue=\""
        guard let rest = text.after("vhost=\""), let closingQuote = rest.lastPosition(of: "\"} ") else { return nil }
        let bothNames = rest.before(closingQuote)
        guard let separatorStart = bothNames.firstPosition(ofText: separator) else { return nil }
        vhost = Value(bytes: bothNames.before(separatorStart))
        queue = Value(bytes: bothNames.from(separatorStart + separator.utf8CodeUnitCount))
        let afterClosingBrace = closingQuote + 2
        size = Self.parseNumber(rest.from(afterClosingBrace))
    }

    /// Parses `queue="…", vhost="…"} number` from LavinMQ 2.9. Names are not escaped and may contain quotation marks,
    /// so the queue ends at the last `", vhost="` and the vhost at the last `"} `.
    init?(queueFirst text: UnsafeRawBufferPointer) {
        let separator: StaticString = "\", vhost=\""
        guard let rest = text.after("queue=\""), let closingQuote = rest.lastPosition(of: "\"} ") else { return nil }
        let bothNames = rest.before(closingQuote)
        guard let separatorStart = bothNames.lastPosition(of: separator) else { return nil }
        queue = Value(bytes: bothNames.before(separatorStart))
        vhost = Value(bytes: bothNames.from(separatorStart + separator.utf8CodeUnitCount))
        let afterClosingBrace = closingQuote + 2
        size = Self.parseNumber(rest.from(afterClosingBrace))
    }

    /// Reads a label's value up to its closing quotation mark. Returns nil for an unknown escape sequence, which shows
    /// that the broker does not escape names, so unescaping would produce a wrong name.
    private static func parseValue(_ text: UnsafeRawBufferPointer) -> Value? {
        guard let end = text.firstPosition(of: "\"") else { return nil }
        if text.before(end).firstPosition(of: "\\") == nil { return Value(bytes: text.before(end)) }
        var index = 0
        while index < text.count, text[index] != UInt8(ascii: "\"") {
            if text[index] == UInt8(ascii: "\\") {
                index += 1
                // A backslash may be followed only by another backslash, a quotation mark or the letter n.
                guard index < text.count, #"\"n"#.utf8.contains(text[index]) else { return nil }
            }
            index += 1
        }
        return index < text.count ? Value(bytes: text.before(index), hasEscapes: true) : nil
    }

    /// Parses the number after the space that follows the labels, and ignores a timestamp after it. Returns nil unless
    /// it is a whole number that is not negative.
    private static func parseNumber(_ text: UnsafeRawBufferPointer) -> Int? {
        guard let rest = text.after(" ") else { return nil }
        let word = String(decoding: rest.before(rest.firstPosition(of: " ") ?? rest.count), as: UTF8.self)
        guard let number = Int(word) ?? Double(word).flatMap({ Int(exactly: $0) }), number >= 0 else { return nil }
        return number
    }
}

extension QueueCounts {
    /// Returns a number that a broker has sent, or nil if it is negative or implausibly large.
    static func validCount(_ number: Int?) -> Int? { number.flatMap { (0...maxCount).contains($0) ? $0 : nil } }
}

extension UnsafeRawBufferPointer {
    fileprivate func before(_ end: Int) -> Self { Self(rebasing: self[..<end]) }

    fileprivate func from(_ start: Int) -> Self { Self(rebasing: self[start...]) }

    fileprivate func firstPosition(of letter: Unicode.Scalar) -> Int? {
        guard let start = baseAddress, let found = memchr(start, Int32(letter.value), count) else { return nil }
        return UnsafeRawPointer(found) - start
    }

    fileprivate func firstPosition(ofText text: StaticString) -> Int? { indices.first { from($0).after(text) != nil } }

    fileprivate func lastPosition(of text: StaticString) -> Int? { indices.last { from($0).after(text) != nil } }

    fileprivate func begins(with other: Self) -> Bool {
        guard let start = baseAddress, let wanted = other.baseAddress else { return other.isEmpty }
        return count >= other.count && memcmp(start, wanted, other.count) == 0
    }

    /// The bytes after a prefix; nil if they do not begin with it.
    fileprivate func after(_ prefix: StaticString) -> Self? {
        let length = prefix.utf8CodeUnitCount
        return begins(with: Self(start: prefix.utf8Start, count: length)) ? from(length) : nil
    }
}
