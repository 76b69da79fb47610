package import WarrenManagementModel

extension Balance {
    /// How far apart in time a broker takes the figures of one reading.
    package struct Timing: Sendable {
        /// In seconds.
        let lag: Double
        /// How many readings in a row must show a difference.
        let readings: Int

        /// For a broker that computes its figures for each request. One reading may catch a message on its way.
        package static let live = Timing(lag: 1, readings: 2)

        /// For a broker that collects statistics now and then, so that its figures are up to `lag` seconds apart. A burst
        /// can spoil two readings as it arrives and two as it leaves, so the fifth is sure to be clean.
        package static func sampled(lag: Double) -> Timing { Timing(lag: max(lag, live.lag), readings: 5) }

        /// The most seconds that a missing message takes to show in a balance.
        var delay: Double { Double(readings) * lag }
    }
}

/// RabbitMQ sometimes forgets the deliveries and acks of a channel's last seconds when it closes. Those messages are then
/// missing from a balance, although they were finished.
extension Balance.Timing {
    /// Since when all deliveries of a queue can have gone to channels that are still open; minus infinity if always.
    ///
    /// - Parameters:
    ///   - deliveries: The queue's running count in the last ten minutes, the oldest first.
    ///   - byOpenChannels: The sum of the open channels' own counts, and `time` when they were read.
    package func openSince(_ deliveries: [(time: Double, count: Int)], byOpenChannels: Int, asOf time: Double) -> Double
    {
        // The queue's count may be newer than the channels', so an earlier one is taken unless no channel is open.
        let comparableTime = byOpenChannels > 0 ? time - 2 * lag : .infinity
        guard let first = deliveries.first, let counted = deliveries.last(where: { $0.time <= comparableTime }) else {
            return -.infinity
        }
        let byClosedChannels = counted.count - byOpenChannels
        guard byClosedChannels - first.count > Balance.tolerance else { return -.infinity }
        let firstByOpenChannel = deliveries.first { $0.count > byClosedChannels }
        return (firstByOpenChannel?.time ?? .infinity) + 2 * lag
    }

    /// Whether a loss has also grown while the channels of its queues stayed open.
    package func confirms(_ loss: Loss, channelsOpenSince time: Double) -> Bool {
        let earlierCount = loss.rises.last { $0.time <= time + delay + lag }?.count ?? 0
        return (loss.rises.last?.count ?? 0) - earlierCount > Balance.tolerance
    }
}

extension ChannelInfo {
    /// Whether it may take the messages of a queue of its vhost: as one of its `consumers`, or with `basic.get`.
    package func mayTakeMessages(of queue: QueueInfo?, consumers: [ConsumerInfo]) -> Bool {
        if consumers.contains(where: { $0.channelDetails?.name == name }) { return true }
        return queue?.messageStats?.hasGets == true && messageStats?.hasGets == true
    }
}

extension MessageStats {
    fileprivate var hasGets: Bool { self.get?.value ?? 0 > 0 || getNoAck?.value ?? 0 > 0 }
}
