import Synchronization
import WarrenManagementModel

/// Corrects the replies of LavinMQ 2.9 whose meaning differs from RabbitMQ's.
extension RemoteEndpoint {
    /// The last overview; nil unless the broker is LavinMQ.
    private var lavinMQOverview: Overview? {
        recent.withLock { $0.overview?.lavinmqVersion == nil ? nil : $0.overview }
    }

    /// Fills in the queue's node, which LavinMQ omits, so that the queue does not appear to be down. In LavinMQ, the
    /// node that answers hosts all queues.
    func addNode(to queue: inout QueueInfo) {
        if queue.node == nil { queue.node = lavinMQOverview?.node }
    }

    /// Gives LavinMQ's node a disk alarm if a connection is in the state `flow`, which is its only sign that it refuses
    /// publishes. Without connections, the alarm stays unknown.
    func addDiskAlarm(to nodes: inout [NodeInfo]) async throws(EndpointError) {
        guard lavinMQOverview != nil else { return }
        // All AMQP connections have that state at once. A few are read, in case some use MQTT or are closing.
        let sample = try await connections(ListRequest(pageSize: 20)).items.filter { !$0.isMQTT }
        guard !sample.isEmpty else { return }
        for index in nodes.indices { nodes[index].diskFreeAlarm = sample.contains { $0.state == "flow" } }
    }

    /// Translates LavinMQ's names for the default exchange and for the argument `alternate-exchange`.
    func translateNames(of exchange: inout ExchangeInfo) {
        // This cannot affect another exchange, because no broker lets a client declare that name.
        if exchange.name == "amq.default" { exchange.name = "" }
        if lavinMQOverview != nil {
            exchange.aliasedAlternateExchange = exchange.arguments["x-alternate-exchange"]?.stringValue
        }
    }

    /// Removes LavinMQ's count of a vhost's unroutable messages, which is always 0.
    func removeUnroutableCount(from vhost: inout VhostInfo) {
        if lavinMQOverview != nil { vhost.messageStats?.returnUnroutable = nil }
    }

    /// On LavinMQ, moves the count of returned messages to the count of dropped ones, so that a loss never looks
    /// harmless. LavinMQ counts every unroutable message as returned, although it returns only the mandatory ones.
    func countReturnsAsDrops(in stats: inout MessageStats) {
        let isLavinMQ = lavinMQOverview != nil
        let alreadyCountsDrops = stats.dropUnroutable != nil
        guard isLavinMQ, !alreadyCountsDrops else { return }
        stats.dropUnroutable = stats.returnUnroutable
        stats.returnUnroutable = nil
    }

    /// On LavinMQ, returns the channel with its returned messages counted as dropped (see
    /// ``countReturnsAsDrops(in:)``). On any other broker, the channel is unchanged.
    func correctingLavinMQReturns(in channel: ChannelInfo) -> ChannelInfo {
        guard var stats = channel.messageStats else { return channel }
        countReturnsAsDrops(in: &stats)
        var channel = channel
        channel.messageStats = stats
        return channel
    }
}
