import WarrenManagementModel

/// What one node has answered: a table with a row for each set of labels, and a column for each ``Series``.
struct NodeMetrics: Sendable {
    /// The labels of a row. The default exchange has an empty name.
    struct Subject: Hashable, Sendable {
        var vhost, queue, exchange: ExactName?
        /// The Erlang process of a channel, which is unique only on its node.
        var channel: ExactName?

        var queueID: QueueID? { id(of: queue) }
        var exchangeID: ObjectID? { id(of: exchange) }

        private func id(of name: ExactName?) -> ObjectID? {
            guard let vhost, let name else { return nil }
            return ObjectID(vhost: vhost.wrappedValue, name: name.wrappedValue)
        }
    }

    /// Nil on LavinMQ, which does not name itself.
    var node: String?
    var replyTime = Duration.zero
    /// Empty unless `/metrics` was read.
    var totals = NodeTotals()
    var rows: [Subject] = []
    /// The types of the queues, by their row.
    var queueTypes: [QueueType?] = []
    /// The rows of the queues that another node leads. A former leader goes on reporting their old counts for a while.
    var followerRows: Set<Int> = []
    /// The values by series and by row. A column ends with its last value.
    private var columns = [[Int?]](repeating: [], count: Series.all.count)

    subscript(series: Int, row: Int) -> Int? {
        get { row < columns[series].count ? columns[series][row] : nil }
        set {
            while columns[series].count <= row { columns[series].append(nil) }
            columns[series][row] = newValue
        }
    }

    /// Calls `body` with each value of the series that has this index in ``Series/all``.
    func forEachValue(of series: Int, _ body: (_ row: Int, _ value: Int) -> Void) {
        for (row, value) in columns[series].enumerated() {
            if let value { body(row, value) }
        }
    }

    /// The Raft term of each quorum queue that has a member on the node.
    var terms: [QueueID: Int] {
        var terms: [QueueID: Int] = [:]
        for (index, series) in Series.all.enumerated() {
            guard case .raftTerm = series.figure else { continue }
            // The metadata store has a term too, but is no queue.
            forEachValue(of: index) { row, term in if let id = rows[row].queueID { terms[id] = term } }
        }
        return terms
    }

    /// The size of the write-ahead log that the node's quorum queues share; nil if the reply does not report it.
    var writeAheadLog: WriteAheadLog? {
        var size: Int?
        var maxSize: Int?
        for (index, series) in Series.all.enumerated() {
            if case .logSize = series.figure { forEachValue(of: index) { size = $1 } }
            if case .maxLogSize = series.figure { forEachValue(of: index) { maxSize = $1 } }
        }
        return size.map { WriteAheadLog(size: $0, maxSize: maxSize) }
    }

    /// The counts of each queue, from the families ``Series/Family/counts``. A queue that another node leads has only
    /// its type and the deliveries to this node's clients.
    var entries: [QueueCounts.Entry] {
        var entries = rows.indices.map { row in
            rows[row].queueID.map {
                QueueCounts.Entry($0, type: queueTypes[row], node: followerRows.contains(row) ? nil : node)
            }
        }
        for (index, series) in Series.all.enumerated() {
            switch series.figure {
            case .queue(let figure):
                guard let count = QueueCounts.Entry.count(for: figure) else { continue }
                forEachValue(of: index) { if !followerRows.contains($0) { entries[$0]?[keyPath: count] = $1 } }
            case .messages(.delivered, let counters):
                let delivers = counters.contains { $0 == \.deliverGet }
                let settles = counters.contains { $0 == \.ack || $0 == \.deliverNoAck || $0 == \.getNoAck }
                forEachValue(of: index) { entries[$0]?.add(delivered: delivers ? $1 : 0, settled: settles ? $1 : 0) }
            default: break
            }
        }
        return entries.compactMap { $0 }
    }
}

extension QueueCounts.Entry {
    /// The count that holds a figure of a queue; nil if an entry does not keep that figure.
    fileprivate static func count(for figure: WritableKeyPath<QueueInfo, Int?>) -> WritableKeyPath<Self, Int?>? {
        switch figure {
        case \.messagesReady: \.ready
        case \.messagesUnacknowledged: \.unacknowledged
        case \.messages: \.total
        case \.consumers: \.consumers
        default: nil
        }
    }

    mutating func add(delivered: Int, settled: Int) {
        self.delivered = (self.delivered ?? 0) &+ delivered
        self.settled = (self.settled ?? 0) &+ settled
    }
}
