import WarrenManagementModel

/// What the Prometheus metrics say at one moment, in the terms of the management API. It completes the objects of a
/// RabbitMQ whose statistics are off.
///
/// A new figure is a row of `Series.all`. ``CounterLedger`` adds up the counters of all nodes.
struct BrokerFigures: Sendable {
    /// Why there are no counters, channels and totals, as a clause; nil if all nodes have answered.
    private(set) var problem: String?
    /// The channels of all nodes, sorted by name. The metrics do not show their connections.
    private(set) var channels: [ChannelInfo] = []
    private var ledger: CounterLedger?
    /// These objects have only their names and their gauges.
    private var queues: [QueueID: QueueInfo] = [:]
    private var nodes: [String: NodeInfo] = [:]
    private var consumersByQueue: [QueueID: [ConsumerInfo]] = [:]

    /// Figures without counters. Each node that has answered still supplies its own gauges and those of its queues.
    init(_ metrics: [NodeMetrics] = [], problem: String) {
        self.problem = problem
        for node in metrics { readGauges(of: node) }
    }

    /// The figures of a scrape of all nodes, which has been added to `ledger`.
    init(_ metrics: [NodeMetrics], _ ledger: CounterLedger) {
        self.ledger = ledger
        for node in metrics {
            readGauges(of: node)
            readChannels(of: node)
        }
        channels.sort { $0.name < $1.name }
        addUntracedConsumers()
    }

    // MARK: Completing the broker's answers

    /// The consumers of a vhost, or of all; nil if they are not known.
    func consumers(in vhost: String?) -> [ConsumerInfo]? {
        guard ledger != nil else { return nil }
        return consumersByQueue.keys.filter { vhost == nil || $0.vhost.exact == vhost.exact }.sorted()
            .flatMap { consumersByQueue[$0] ?? [] }
    }

    func complete(_ overview: inout Overview) {
        overview.metricsProblem = problem
        guard let ledger else { return }
        overview.counterSource = ledger.id
        overview.messageStats = ledger.statistics[.broker] ?? MessageStats()
        overview.connectionsCreated = ledger.connectionsCreated
        overview.objectTotals.channels = channels.count
        overview.objectTotals.consumers = queues.values.sum(\.consumers)
        overview.queueTotals = QueueTotals(
            messages: Measured(queues.values.sum(\.messages)),
            messagesReady: Measured(queues.values.sum(\.messagesReady)),
            messagesUnacknowledged: Measured(queues.values.sum(\.messagesUnacknowledged)))
    }

    func complete(_ vhosts: inout [VhostInfo]) {
        guard let ledger else { return }
        let queuesByVhost = Dictionary(grouping: queues.values, by: \.vhost.exact)
        for (index, vhost) in vhosts.enumerated() {
            let vhostQueues = queuesByVhost[vhost.name.exact] ?? []
            vhosts[index].messageStats = ledger.statistics[.vhost(vhost.name.exact)]
            vhosts[index].messages = vhostQueues.sum(\.messages)
            vhosts[index].messagesReady = vhostQueues.sum(\.messagesReady)
            vhosts[index].messagesUnacknowledged = vhostQueues.sum(\.messagesUnacknowledged)
        }
    }

    /// The message counts that the management API has reported stay, because they are newer.
    func complete(_ queue: inout QueueInfo, withConsumers: Bool = false) {
        guard let gauges = queues[queue.id], queue.isServing else { return }
        for case .queue(let figure) in Series.all.map(\.figure) where queue[keyPath: figure] == nil {
            queue[keyPath: figure] = gauges[keyPath: figure]
        }
        guard let ledger else { return }
        queue.messageStats = ledger.statistics[.queue(queue.id)]
        if withConsumers { queue.consumerDetails = consumersByQueue[queue.id] ?? [] }
    }

    func complete(_ exchange: inout ExchangeInfo) {
        exchange.publishIn = ledger?.statistics[.exchange(exchange.id)]?.publish
        exchange.publishOut = ledger?.statistics[.routes(exchange.id)]?.publish
    }

    func complete(_ node: inout NodeInfo) {
        guard let gauges = nodes[node.name], node.running != false else { return }
        for case .node(let figure) in Series.all.map(\.figure) { node[keyPath: figure] = gauges[keyPath: figure] }
    }

    // MARK: Reading

    private mutating func readGauges(of metrics: NodeMetrics) {
        var node = NodeInfo(name: metrics.node ?? "")
        var ownQueues: [QueueID: QueueInfo] = [:]
        for (index, series) in Series.all.enumerated() {
            metrics.forEachValue(of: index) { row, value in
                if case .node(let figure) = series.figure { node[keyPath: figure] = value }
                guard case .queue(let figure) = series.figure, !metrics.followerRows.contains(row),
                    let id = metrics.rows[row].queueID
                else { return }
                ownQueues[id, default: QueueInfo(vhost: id.vhost, name: id.name)][keyPath: figure] = value
            }
        }
        nodes[node.name] = node
        // A deleted queue keeps its count of consumers for a while, but not its depth. RabbitMQ 3 does not say which
        // node leads a queue, so the larger depth wins.
        queues.merge(ownQueues.filter { $0.value.messages != nil }) { $0.messages ?? 0 >= $1.messages ?? 0 ? $0 : $1 }
    }

    /// Lists a node's channels. One that has consumers and has had deliveries from a queue is its consumer.
    private mutating func readChannels(of metrics: NodeMetrics) {
        var channelsByName: [String: ChannelInfo] = [:]
        var needsAcksByRow: [Int: Bool] = [:]
        for (index, series) in Series.all.enumerated() {
            metrics.forEachValue(of: index) { row, value in
                switch series.figure {
                case .channel(let figure):
                    guard let name = metrics.channelName(in: row) else { return }
                    channelsByName[name, default: ChannelInfo(name: name)][keyPath: figure] = value
                case .messages(.delivered, let counters) where value > 0:
                    if counters[0] == \.deliver { needsAcksByRow[row] = true }
                    if counters[0] == \.deliverNoAck { needsAcksByRow[row] = needsAcksByRow[row] ?? false }
                default: break
                }
            }
        }
        for (row, subject) in metrics.rows.enumerated() {
            guard let name = metrics.channelName(in: row), let vhost = subject.vhost else { continue }
            channelsByName[name]?.vhost = vhost.wrappedValue
            guard let channel = channelsByName[name], channel.consumerCount != 0, let needsAcks = needsAcksByRow[row],
                let id = subject.queueID, (queues[id]?.consumers ?? 0) > 0
            else { continue }
            var consumer = ConsumerInfo(unnamedOf: id, on: ChannelDetails(name: name, number: 0, node: metrics.node))
            consumer.ackRequired = needsAcks
            consumer.prefetchCount = channel.prefetchCount
            consumersByQueue[id, default: []].append(consumer)
        }
        channels += channelsByName.values.map { withStatistics($0, on: metrics.node) }
    }

    /// The metrics do not show a channel's mode, so it is inferred from what the channel has done.
    private func withStatistics(_ listed: ChannelInfo, on node: String?) -> ChannelInfo {
        var channel = listed
        channel.node = node
        channel.messageStats = ledger?.statistics[.channel(channel.name)]
        let isConfirming = (channel.messageStats?.confirm?.value ?? 0) > 0 || (channel.messagesUnconfirmed ?? 0) > 0
        if channel.messageStats?.publish != nil { channel.confirm = isConfirming }
        if (channel.messagesUncommitted ?? 0) > 0 || (channel.acksUncommitted ?? 0) > 0 { channel.transactional = true }
        return channel
    }

    /// Adds the consumers that no delivery leads to. If the channels account for all consumers of the broker, these have
    /// merely had no message yet. Otherwise they may use a protocol whose deliveries are not counted.
    private mutating func addUntracedConsumers() {
        let areAllOnChannels = channels.sum(\.consumerCount) >= queues.values.sum(\.consumers)
        let channel = areAllOnChannels ? ChannelDetails(number: 0) : nil
        var room = QueueCounts.maxSize
        for (id, queue) in queues {
            let count = min(room, (queue.consumers ?? 0) - (consumersByQueue[id]?.count ?? 0))
            guard count > 0 else { continue }
            room -= count
            consumersByQueue[id, default: []] += repeatElement(ConsumerInfo(unnamedOf: id, on: channel), count: count)
        }
    }
}

extension ConsumerInfo {
    /// The metrics have no consumer tags.
    fileprivate init(unnamedOf queue: QueueID, on channel: ChannelDetails?) {
        self.init(consumerTag: "")
        self.queue = queue
        channelDetails = channel
    }
}

extension Sequence {
    fileprivate func sum(_ count: (Element) -> Int?) -> Int { compactMap(count).reduce(0, &+) }
}
