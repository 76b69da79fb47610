import WarrenManagementModel
import WarrenPOSIX

/// Reads the counts of queues from one node's `/metrics/detailed`, piece by piece as the reply arrives
/// (https://prometheus.io/docs/instrumenting/exposition_formats/).
///
/// The reply has 500 bytes for each queue, so the reader buffers only the current unfinished line. Every metric lists
/// the queues in the same order, so the reader can usually predict a line's queue and parse the line without
/// allocating.
struct MetricsReader {
    private typealias Bytes = UnsafeRawBufferPointer

    /// The metric families to read. The raw value is the query string that requests them.
    enum Family: String {
        case counts = "family=queue_coarse_metrics&family=queue_consumer_count&family=queue_delivery_metrics"
        case raft = "family=ra_metrics"
    }

    /// The maximum length of a line, in bytes. This is about twice what a vhost name and a queue name take if both have
    /// 255 bytes and every byte is escaped.
    private static let maxLineLength = 2_048

    /// The name of the node that sent the reply, from `rabbitmq_identity_info`. LavinMQ does not report it.
    private(set) var node: String?
    /// Why the counts cannot be used; nil if they can.
    private(set) var problem: String?

    let family: Family
    /// The Raft term of each quorum queue that has a member on the node.
    private(set) var terms: [QueueID: Int] = [:]

    /// The size of the write-ahead log that the node's quorum queues share; nil if the reply does not report it.
    var writeAheadLog: WriteAheadLog? { logSize.map { WriteAheadLog(size: $0, maxSize: maxLogSize) } }
    private var logSize: Int?
    private var maxLogSize: Int?

    /// The vhosts whose queues are kept; nil for all. The Prometheus endpoint has no login, so it also reports vhosts
    /// that the user may not see.
    private let vhosts: Set<ExactName>?
    private let hasEscapes: Bool
    private var entries: [QueueCounts.Entry] = []
    private var entryIndices: [QueueID: Int] = [:]
    /// The indices in `entries` of the queues for which this node is not the leader.
    private var followerIndices: [Int] = []
    /// The index in `entries` of the queue that the next line is probably about.
    private var expectedIndex = 0
    private var lastVhost = (name: "", isAllowed: false)
    private var unfinishedLine: [UInt8] = []
    private var hasQueues = false

    /// Pass false as `hasEscapes` for RabbitMQ 3.10, which, like LavinMQ 2.9, does not escape names in labels.
    init(_ family: Family = .counts, vhosts: Set<ExactName>?, hasEscapes: Bool = true) {
        self.family = family
        self.vhosts = vhosts
        self.hasEscapes = hasEscapes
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

    /// Ends the reply and returns its queues. `name` is recorded as the node of each queue that this node leads.
    mutating func finish(as name: String?) -> [QueueCounts.Entry] {
        if problem == nil, node == nil, !hasQueues { problem = "its response is not RabbitMQ metrics" }
        for index in entries.indices { entries[index].node = name }
        // For a queue that is led elsewhere, drop all figures except the delivery counters, because a former leader of
        // a quorum queue goes on reporting its last message counts for a while.
        for index in followerIndices {
            let old = entries[index]
            entries[index] = QueueCounts.Entry(old.id, type: old.type)
            entries[index].delivered = old.delivered
            entries[index].settled = old.settled
        }
        return entries
    }

    private mutating func appendToUnfinishedLine(_ bytes: Bytes) {
        // Keep one byte more than the limit, so that a line that is too long is still recognised as such.
        unfinishedLine += bytes.prefix(Self.maxLineLength + 1 - unfinishedLine.count)
    }

    // MARK: Lines

    private enum Metric {
        case ready, unacknowledged, total, consumers, info, delivered, acknowledged, autoAcknowledged
    }

    /// Records one line of the reply. Lines of metrics that the console does not use are ignored.
    private mutating func read(line: Bytes) {
        if let rest = line.after("rabbitmq_detailed_queue_") {
            guard let (metric, labels) = Self.parseMetricName(rest) else { return }
            // An overlong line may have been truncated, so it is reported as unreadable.
            guard line.count <= Self.maxLineLength else { return record(metric, nil) }
            // Names without escapes may contain quotation marks, so such labels are parsed by their known order.
            record(metric, hasEscapes ? Labels(labels) : Labels(vhostFirst: labels))
        } else if let rest = line.after("lavinmq_detailed_queue_") {
            // In LavinMQ, every message is either ready or unacknowledged, so the total is not needed.
            guard let (metric, labels) = Self.parseMetricName(rest), metric != .total else { return }
            record(metric, line.count > Self.maxLineLength ? nil : Labels(queueFirst: labels))
        } else if let text = line.after("rabbitmq_detailed_raft_term{")
            ?? line.after("rabbitmq_detailed_raft_term_total{"),
            let labels = Labels(text)
        {
            // RabbitMQ 3.13.7 calls the metric `raft_term_total`.
            recordTerm(labels)
        } else if let labels = line.after("rabbitmq_detailed_raft_current_file_size{") {
            logSize = Labels(labels)?.countOfQuorumQueues ?? logSize
        } else if let labels = line.after("rabbitmq_detailed_raft_max_file_size{") {
            maxLogSize = Labels(labels)?.countOfQuorumQueues ?? maxLogSize
        } else if let labels = line.after("rabbitmq_identity_info{") {
            node = Labels(labels)?.node?.text
        }
    }

    /// Stores the line's value (`labels.count`) as the Raft term of its queue.
    private mutating func recordTerm(_ labels: Labels) {
        // Skip the metadata store's line, which names no queue.
        guard let vhost = labels.vhost?.text, let queue = labels.queue?.text else { return }
        let hasRoom = terms.count < QueueCounts.maxSize
        guard isAllowed(vhost: vhost), hasRoom else { return }
        terms[QueueID(vhost: vhost, name: queue)] = labels.count
    }

    private func isAllowed(vhost: String) -> Bool {
        guard let vhosts else { return true }
        return vhosts.contains(vhost.exact)
    }

    /// Identifies a queue metric from a line without its `…_detailed_queue_` prefix. Returns the metric and the text
    /// after its opening brace; nil for a metric that is not used.
    private static func parseMetricName(_ text: Bytes) -> (Metric, labels: Bytes)? {
        if let labels = text.after("messages_ready{") { return (.ready, labels) }
        if let labels = text.after("messages_unacked{") { return (.unacknowledged, labels) }
        if let labels = text.after("messages{") { return (.total, labels) }
        if let labels = text.after("consumers{") { return (.consumers, labels) }
        if let labels = text.after("messages_delivered_ack_total{") ?? text.after("get_ack_total{") {
            return (.delivered, labels)
        }
        if let labels = text.after("messages_delivered_total{") ?? text.after("get_total{") {
            return (.autoAcknowledged, labels)
        }
        if let labels = text.after("messages_acked_total{") { return (.acknowledged, labels) }
        return text.after("info{").map { (.info, $0) }
    }

    /// Stores a line's value in the entry of its queue. Nil `labels` stand for an unreadable line, which sets
    /// `problem`.
    private mutating func record(_ metric: Metric, _ labels: Labels?) {
        guard let labels, let vhost = labels.vhost, let queue = labels.queue else {
            problem = "a line about a queue cannot be read"
            return
        }
        hasQueues = true
        guard let entryIndex = findOrAddEntry(vhost, queue) else { return }
        switch metric {
        case .ready: entries[entryIndex].ready = labels.count
        case .unacknowledged: entries[entryIndex].unacknowledged = labels.count
        case .total: entries[entryIndex].total = labels.count
        case .consumers: entries[entryIndex].consumers = labels.count
        case .delivered, .acknowledged, .autoAcknowledged:
            let count = labels.count ?? 0
            // A delivery with automatic acknowledgement counts as both delivered and settled.
            let deliveredCount = metric == .acknowledged ? 0 : count
            let settledCount = metric == .delivered ? 0 : count
            entries[entryIndex].delivered = (entries[entryIndex].delivered ?? 0) &+ deliveredCount
            entries[entryIndex].settled = (entries[entryIndex].settled ?? 0) &+ settledCount
        case .info:
            entries[entryIndex].type = labels.type.map(Self.type)
            if let membership = labels.membership, !membership.equals("leader") { followerIndices.append(entryIndex) }
        }
    }

    /// Returns the index of a queue in `entries`, and adds the queue if it is new. Returns nil if its vhost is not
    /// allowed or there is no room. Every metric lists the queues in the same order, so this first tries the entry
    /// after the previous line's (`expectedIndex`), which usually saves a dictionary lookup.
    private mutating func findOrAddEntry(_ vhost: Value, _ queue: Value) -> Int? {
        if !vhost.equals(lastVhost.name) {
            let name = vhost.text
            lastVhost = (name, isAllowed(vhost: name))
        }
        guard lastVhost.isAllowed else { return nil }
        let isExpectedQueue =
            expectedIndex < entries.count && queue.equals(entries[expectedIndex].id.name)
            && entries[expectedIndex].id.vhost.exact == lastVhost.name.exact
        if !isExpectedQueue {
            guard let index = indexOfEntry(addingIfNew: QueueID(vhost: lastVhost.name, name: queue.text)) else {
                return nil
            }
            expectedIndex = index
        }
        let index = expectedIndex
        expectedIndex += 1
        return index
    }

    /// Looks a queue up by its ID. Returns nil if it is new and there is no room for more queues.
    private mutating func indexOfEntry(addingIfNew id: QueueID) -> Int? {
        if let knownIndex = entryIndices[id] { return knownIndex }
        guard entries.count < QueueCounts.maxSize else {
            problem = "it reports more than \(QueueCounts.maxSize) queues"
            return nil
        }
        let index = entries.count
        entryIndices[id] = index
        entries.append(QueueCounts.Entry(id))
        return index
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
    var vhost, queue, type, membership, node, raftSystem: Value?
    /// The line's value; nil if it is not a plausible count.
    var count: Int?

    /// The line's value if its `ra_system` label is `quorum_queues`. Nil for other Raft systems, such as the metadata
    /// store's.
    var countOfQuorumQueues: Int? { raftSystem?.equals("quorum_queues") == true ? count : nil }

    /// Parses the part of a line after its opening brace, `name="value",…} number`; nil if it has another form.
    init?(_ text: UnsafeRawBufferPointer) {
        var rest = text
        while rest.first != UInt8(ascii: "}") {
            guard let equalsSign = rest.firstPosition(of: "="), let afterQuote = rest.from(equalsSign).after("=\""),
                let value = Self.parseValue(afterQuote)
            else { return nil }
            if rest.after("vhost=") != nil {
                vhost = value
            } else if rest.after("queue=") != nil {
                queue = value
            } else if rest.after("queue_type=") != nil {
                type = value
            } else if rest.after("membership=") != nil {
                membership = value
            } else if rest.after("rabbitmq_node=") != nil {
                node = value
            } else if rest.after("ra_system=") != nil {
                raftSystem = value
            }
            // Skip the value and its closing quotation mark.
            rest = afterQuote.from(value.bytes.count + 1)
            rest = rest.after(",") ?? rest
        }
        count = Self.parseCount(rest.from(1))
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
        count = Self.parseCount(rest.from(afterClosingBrace))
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
        count = Self.parseCount(rest.from(afterClosingBrace))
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
    /// it is a whole number in the range of a count.
    private static func parseCount(_ text: UnsafeRawBufferPointer) -> Int? {
        guard let rest = text.after(" ") else { return nil }
        let word = String(decoding: rest.before(rest.firstPosition(of: " ") ?? rest.count), as: UTF8.self)
        return QueueCounts.validCount(Int(word) ?? Double(word).flatMap { Int(exactly: $0) })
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
