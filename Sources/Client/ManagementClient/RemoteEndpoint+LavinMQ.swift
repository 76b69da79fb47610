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
