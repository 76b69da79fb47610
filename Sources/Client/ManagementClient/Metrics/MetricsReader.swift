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

    /// The node that the reply names as its own; LavinMQ names none.
    private(set) var node: String?
    /// Why the counts cannot be used; nil if they can.
    private(set) var problem: String?

    let family: Family
    /// The Raft term of each quorum queue that has a member on the node.
    private(set) var terms: [QueueID: Int] = [:]

    /// The write-ahead log of the quorum queues.
    var writeAheadLog: WriteAheadLog? { logSize.map { WriteAheadLog(size: $0, maxSize: maxLogSize) } }
    private var logSize: Int?
    private var maxLogSize: Int?

    /// The vhosts whose queues are kept; nil for all. The Prometheus endpoint has no login, so it also reports vhosts
    /// that the user may not see.
    private let vhosts: Set<ExactName>?
    private let hasEscapes: Bool
    private var entries: [QueueCounts.Entry] = []
    private var places: [QueueID: Int] = [:]
    /// The indices in `entries` of the queues for which this node is not the leader.
    private var unled: [Int] = []
    /// The index in `entries` of the queue that the next line is probably about.
    private var expected = 0
    private var lastVhost = (name: "", isAllowed: false)
    private var unfinished: [UInt8] = []
    private var hasQueues = false

    /// Pass false as `hasEscapes` for RabbitMQ 3.10, which, like LavinMQ 2.9, does not escape names in labels.
    init(_ family: Family = .counts, vhosts: Set<ExactName>?, hasEscapes: Bool = true) {
        self.family = family
        self.vhosts = vhosts
        self.hasEscapes = hasEscapes
    }

    /// Reads the next piece of the reply.
    mutating func read(_ piece: UnsafeRawBufferPointer) {
        var rest = piece
        while let end = rest.place(of: "\n") {
            if unfinished.isEmpty {
                read(line: rest.before(end))
            } else {
                keep(rest.before(end))
                let line = unfinished
                unfinished = []
                line.withUnsafeBytes { read(line: $0) }
            }
            rest = rest.from(end + 1)
        }
        keep(rest)
    }

    /// Ends the reply and returns its queues. `name` is recorded as the node of each queue that this node leads.
    mutating func finish(as name: String?) -> [QueueCounts.Entry] {
        if problem == nil, node == nil, !hasQueues { problem = "its response is not RabbitMQ metrics" }
        for place in entries.indices { entries[place].node = name }
        // Keep only the delivery counters of queues that are led elsewhere. A former leader of a quorum queue goes on
        // reporting its last message counts for a while.
        for place in unled {
            let old = entries[place]
            entries[place] = QueueCounts.Entry(old.id, type: old.type)
            entries[place].delivered = old.delivered
            entries[place].settled = old.settled
        }
        return entries
    }

    private mutating func keep(_ bytes: Bytes) {
        unfinished += bytes.prefix(Self.maxLineLength + 1 - unfinished.count)
    }

    // MARK: Lines

    private enum Metric {
        case ready, unacknowledged, total, consumers, info, delivered, acknowledged, autoAcknowledged
    }

    private mutating func read(line: Bytes) {
        if let rest = line.after("rabbitmq_detailed_queue_") {
            guard let (metric, labels) = Self.metric(rest) else { return }
            guard line.count <= Self.maxLineLength else { return record(metric, nil) }
            record(metric, hasEscapes ? Labels(labels) : Labels(vhostFirst: labels))
        } else if let rest = line.after("lavinmq_detailed_queue_") {
            // In LavinMQ, every message is either ready or unacknowledged, so the total is not needed.
            guard let (metric, labels) = Self.metric(rest), metric != .total else { return }
            record(metric, line.count > Self.maxLineLength ? nil : Labels(queueFirst: labels))
        } else if let labels =
            (line.after("rabbitmq_detailed_raft_term{") ?? line.after("rabbitmq_detailed_raft_term_total{")).flatMap({
                Labels($0)
            })
        {
            // RabbitMQ 3.13.7 calls the metric `raft_term_total`. Skip the metadata store's line, which names no queue.
            guard let vhost = labels.vhost?.text, let queue = labels.queue?.text,
                vhosts?.contains(vhost.exact) != false,
                terms.count < QueueCounts.maxSize
            else { return }
            terms[QueueID(vhost: vhost, name: queue)] = labels.count
        } else if let labels = line.after("rabbitmq_detailed_raft_current_file_size{") {
            logSize = Labels(labels)?.countOfQuorumQueues ?? logSize
        } else if let labels = line.after("rabbitmq_detailed_raft_max_file_size{") {
            maxLogSize = Labels(labels)?.countOfQuorumQueues ?? maxLogSize
        } else if let labels = line.after("rabbitmq_identity_info{") {
            node = Labels(labels)?.node?.text
        }
    }

    private static func metric(_ text: Bytes) -> (Metric, labels: Bytes)? {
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

    private mutating func record(_ metric: Metric, _ labels: Labels?) {
        guard let labels, let vhost = labels.vhost, let queue = labels.queue else {
            problem = "a line about a queue cannot be read"
            return
        }
        hasQueues = true
        guard let place = place(vhost, queue) else { return }
        switch metric {
        case .ready: entries[place].ready = labels.count
        case .unacknowledged: entries[place].unacknowledged = labels.count
        case .total: entries[place].total = labels.count
        case .consumers: entries[place].consumers = labels.count
        case .delivered, .acknowledged, .autoAcknowledged:
            let count = labels.count ?? 0
            // A delivery with automatic acknowledgement counts as both delivered and settled.
            entries[place].delivered = (entries[place].delivered ?? 0) &+ (metric == .acknowledged ? 0 : count)
            entries[place].settled = (entries[place].settled ?? 0) &+ (metric == .delivered ? 0 : count)
        case .info:
            entries[place].type = labels.type.map(Self.type)
            if labels.membership?.equals("leader") == false { unled.append(place) }
        }
    }

    /// The index of a queue in `entries`, where it is added if it is new; nil if the queue is skipped.
    private mutating func place(_ vhost: Value, _ queue: Value) -> Int? {
        if !vhost.equals(lastVhost.name) {
            let name = vhost.text
            lastVhost = (name, vhosts?.contains(name.exact) != false)
        }
        guard lastVhost.isAllowed else { return nil }
        if expected >= entries.count || !queue.equals(entries[expected].id.name)
            || entries[expected].id.vhost.exact != lastVhost.name.exact
        {
            let id = QueueID(vhost: lastVhost.name, name: queue.text)
            if let known = places[id] {
                expected = known
            } else if entries.count < QueueCounts.maxSize {
                expected = entries.count
                places[id] = expected
                entries.append(QueueCounts.Entry(id))
            } else {
                problem = "it reports more than \(QueueCounts.maxSize) queues"
                return nil
            }
        }
        expected += 1
        return expected - 1
    }

    /// The type as the management API names it. Prometheus names the Erlang module.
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

    var text: String {
        guard hasEscapes else { return String(decoding: bytes, as: UTF8.self) }
        var plain: [UInt8] = []
        var isEscaped = false
        for byte in bytes {
            if isEscaped || byte != UInt8(ascii: "\\") {
                plain.append(isEscaped && byte == UInt8(ascii: "n") ? UInt8(ascii: "\n") : byte)
                isEscaped = false
            } else {
                isEscaped = true
            }
        }
        return String(decoding: plain, as: UTF8.self)
    }

    func equals(_ other: String) -> Bool {
        if hasEscapes { return text.exact == other.exact }
        var other = other
        return other.withUTF8 { $0.count == bytes.count && bytes.begins(with: UnsafeRawBufferPointer($0)) }
    }
}

/// The labels of a line that the reader needs, and the line's value.
private struct Labels {
    var vhost, queue, type, membership, node, raftSystem: Value?
    /// The line's value; nil if it is not a plausible count.
    var count: Int?

    /// The value if the line is about the Raft system of quorum queues; nil for others, such as the metadata store's.
    var countOfQuorumQueues: Int? { raftSystem?.equals("quorum_queues") == true ? count : nil }

    /// Reads `name="value",…} number`; nil for anything else.
    init?(_ text: UnsafeRawBufferPointer) {
        var rest = text
        while rest.first != UInt8(ascii: "}") {
            guard let sign = rest.place(of: "="), let quoted = rest.from(sign).after("=\""),
                let value = Self.value(quoted)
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
            rest = quoted.from(value.bytes.count + 1)
            rest = rest.after(",") ?? rest
        }
        count = Self.count(rest.from(1))
    }

    /// Reads `vhost="…",queue="…"} number` of RabbitMQ 3.10, without escapes.
    init?(vhostFirst text: UnsafeRawBufferPointer) {
        let separator: StaticString = "\",queue=\""
        guard let rest = text.after("vhost=\""), let end = rest.lastPlace(of: "\"} "),
            let middle = (0..<end).first(where: { rest.before(end).from($0).after(separator) != nil })
        else { return nil }
        vhost = Value(bytes: rest.before(middle))
        queue = Value(bytes: rest.before(end).from(middle + separator.utf8CodeUnitCount))
        count = Self.count(rest.from(end + 2))
    }

    /// Reads `queue="…", vhost="…"} number` of LavinMQ 2.9, without escapes.
    init?(queueFirst text: UnsafeRawBufferPointer) {
        let separator: StaticString = "\", vhost=\""
        guard let rest = text.after("queue=\""), let end = rest.lastPlace(of: "\"} "),
            let middle = rest.before(end).lastPlace(of: separator)
        else { return nil }
        queue = Value(bytes: rest.before(middle))
        vhost = Value(bytes: rest.before(end).from(middle + separator.utf8CodeUnitCount))
        count = Self.count(rest.from(end + 2))
    }

    /// Reads a label's value up to its closing quotation mark. Returns nil for an unknown escape sequence, which shows
    /// that the broker does not escape names, so unescaping would produce a wrong name.
    private static func value(_ text: UnsafeRawBufferPointer) -> Value? {
        guard let end = text.place(of: "\"") else { return nil }
        if text.before(end).place(of: "\\") == nil { return Value(bytes: text.before(end)) }
        var place = 0
        while place < text.count, text[place] != UInt8(ascii: "\"") {
            if text[place] == UInt8(ascii: "\\") {
                place += 1
                guard place < text.count, #"\"n"#.utf8.contains(text[place]) else { return nil }
            }
            place += 1
        }
        return place < text.count ? Value(bytes: text.before(place), hasEscapes: true) : nil
    }

    /// Reads a space and a number. A time stamp may follow.
    private static func count(_ text: UnsafeRawBufferPointer) -> Int? {
        guard let rest = text.after(" ") else { return nil }
        let word = String(decoding: rest.before(rest.place(of: " ") ?? rest.count), as: UTF8.self)
        return QueueCounts.count(Int(word) ?? Double(word).flatMap { Int(exactly: $0) })
    }
}

extension QueueCounts {
    /// Returns a number that a broker has sent, or nil if it cannot be a count.
    static func count(_ number: Int?) -> Int? { number.flatMap { (0...maxCount).contains($0) ? $0 : nil } }
}

extension UnsafeRawBufferPointer {
    fileprivate func before(_ end: Int) -> Self { Self(rebasing: self[..<end]) }

    fileprivate func from(_ start: Int) -> Self { Self(rebasing: self[start...]) }

    fileprivate func place(of letter: Unicode.Scalar) -> Int? {
        guard let start = baseAddress, let found = memchr(start, Int32(letter.value), count) else { return nil }
        return UnsafeRawPointer(found) - start
    }

    fileprivate func lastPlace(of text: StaticString) -> Int? { indices.last { from($0).after(text) != nil } }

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
