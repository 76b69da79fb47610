import WarrenBasics
import WarrenClientPanels
import WarrenClusterPanels
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// What the channels report about publisher confirms. Publishes and confirms are compared on confirming channels only.
struct ConfirmSummary: Sendable {
    /// The number of channels in confirm mode.
    private(set) var confirmingChannelCount = 0
    /// The confirms per second of all those channels together.
    private(set) var rate: Double?
    /// Publishes that are waiting for a confirm. Nil on LavinMQ, where this cannot be computed: it counts only confirm
    /// frames (acks and nacks alike), and one frame may cover many publishes.
    private(set) var waiting: Int?
    private(set) var overdueChannelCount = 0
    /// Publishes per second that get a nack.
    private(set) var refused = 0.0
    /// Channels that publish without confirms or transactions, the busiest first.
    private(set) var channelsWithoutConfirms: [ChannelInfo] = []

    /// Sums up the loaded channels. Returns nil if there is no recent list of channels, or if the broker's statistics
    /// are off.
    init?(_ monitor: MonitorState) {
        guard let page = monitor.recent(monitor.channels), !monitor.areStatisticsOff else { return nil }
        // The user's own channels say nothing about the publishers whose confirms the box shows.
        guard monitor.ownerOfTotals == nil else { return nil }
        if monitor.capabilities?.has(.countsConfirmFrames) != true { waiting = 0 }
        overdueChannelCount = monitor.problems.open.count { $0.kind == .unconfirmed }
        for channel in page.items {
            if channel.confirm == true {
                confirmingChannelCount += 1
                waiting? &+= channel.messagesUnconfirmed ?? 0
                if let confirms = channel.messageStats?.confirm?.rate { rate = (rate ?? 0) + confirms }
                refused += channel.refusedRate ?? 0
            } else if channel.publishRate > 0, channel.transactional != true {
                channelsWithoutConfirms.append(channel)
            }
        }
        channelsWithoutConfirms.sort { $0.publishRate > $1.publishRate }
    }
}

extension ChannelInfo {
    var publishRate: Double { messageStats?.publish?.rate ?? 0 }
}

extension MonitorState {
    /// The sample's value; nil if it is much older than the broker's overview. That happens to a list that is polled
    /// only while certain panels are open.
    func recent<Value>(_ sample: Sample<Value>) -> Value? {
        guard let (listSampledAt, totalsSampledAt) = both(sample.sampledAt, overview.sampledAt) else {
            return sample.value
        }
        let twoPolls = sample.interval * 2
        let shortestMaxAge = Duration.seconds(10)
        let maxAge = max(twoPolls, shortestMaxAge)
        return totalsSampledAt - listSampledAt <= maxAge ? sample.value : nil
    }

    /// The first memory or disk alarm of any node. Such an alarm blocks all publishers.
    var blockingAlarm: NodeRows.Alarm? {
        (nodes.value ?? []).flatMap(NodeRows.Alarm.all).first(where: \.blocksPublishers)
    }

    /// Why the broker gives no rates; nil if it does.
    var noRatesReason: String? {
        if areStatisticsOff { return "statistics are off" }
        return overview.value?.ratesMode == "none" ? "rates_mode is none" : nil
    }

    /// A rate of the whole broker. A counter that is missing on RabbitMQ counts as 0, because RabbitMQ leaves out the
    /// counters of events that never happened.
    func rate(_ counter: (MessageStats) -> Measured?) -> Double? {
        guard let stats = overview.value?.messageStats, noRatesReason == nil else { return nil }
        if let measured = counter(stats) { return measured.rate }
        return capabilities?.has(.omitsZeroCounters) == true ? 0 : nil
    }
}
