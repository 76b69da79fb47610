import WarrenBasics
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// A consumer with its channel. Brokers count unacknowledged deliveries and acks for each channel only, so all
/// consumers of a channel show the same figures.
struct ListedConsumer: Sendable {
    /// Made from the consumer tag and the channel's name, because a tag is unique only within its channel.
    let id: ObjectID
    package let info: ConsumerInfo
    /// Nil if the channel is not loaded.
    let channel: ChannelInfo?
    /// Nil if the channel has no unacknowledged deliveries, or the broker does not count its acks.
    var ackWait: AckWait?
    /// Whether the diagnosis blames it for a problem of its queue.
    var isBlamed = false

    /// A period during which a channel has had unacknowledged deliveries and has sent no ack.
    struct AckWait: Hashable, Sendable {
        /// The channel's ack counter during the wait.
        let acks: Int
        /// The time of the first poll that saw this value of the ack counter.
        let since: Duration
        /// Whether the wait was already under way when the channel was first polled, so that it may be much longer.
        let isLowerBound: Bool
        /// The time from ``since`` to the latest poll.
        var length = Duration.zero
    }

    /// Pairs a consumer with its channel. Several AMQP 1.0 links may have the same tag and queue, so
    /// `identicalLinksBefore` is used to keep their IDs distinct.
    init(_ info: ConsumerInfo, channel: ChannelInfo?, identicalLinksBefore: Int = 0) {
        let channelOrQueue = info.channelDetails?.name ?? info.queue?.name ?? ""
        let numberSuffix = identicalLinksBefore > 0 ? " (\(identicalLinksBefore + 1))" : ""
        id = ObjectID(vhost: info.queue?.vhost ?? "", name: "\(info.consumerTag) on \(channelOrQueue)" + numberSuffix)
        self.info = info
        self.channel = channel
    }

    package var ref: ObjectRef { ObjectRef(.consumers, id) }

    /// The client's name, else its product and address.
    var client: String? { info.channelDetails?.clientTitle }

    var ackMode: String? { info.ackRequired.map { $0 ? "manual" : "auto" } }

    /// The unacknowledged deliveries of its channel.
    var unacked: Int? { channel?.messagesUnacknowledged }

    /// Returns a copy with a better estimate of ``ackWait``. If the wait began before the channel was first polled, it
    /// is extended back to the last ack on the consumer's queue. The queue's history can be longer, because queues are
    /// polled on every panel, but consumers only on the Consumers panel.
    func extendingAckWait(from history: History) -> ListedConsumer {
        guard let wait = ackWait, wait.isLowerBound, let points = info.queue.map(history.queue) else { return self }
        guard let newestPoint = points.last, let lastAckTime = points.lastAckTime else { return self }
        // Without rates the history shows no acks at all, which would make the wait look too long.
        let queueReportsRates = newestPoint.ack != nil || newestPoint.deliver != nil
        guard queueReportsRates else { return self }
        var consumer = self
        consumer.ackWait?.length = max(wait.length, newestPoint.time - lastAckTime)
        return consumer
    }

    /// Sets ``ackWait``. The wait of the `previous` poll continues if the ack counter has not moved, and otherwise a
    /// new wait starts. It stays nil for a consumer that owes no ack, or whose channel has no statistics.
    mutating func measureAckWait(previous: ListedConsumer?, at now: Duration) {
        guard info.ackRequired != false, let stats = channel?.messageStats, (unacked ?? 0) > 0 else { return }
        // RabbitMQ leaves out the counter of an event that never happened.
        let acks = stats.ack?.value ?? 0
        if var wait = previous?.ackWait, wait.acks == acks {
            wait.length = now - wait.since
            ackWait = wait
        } else {
            let isFirstPollOfChannel = previous?.channel == nil
            ackWait = AckWait(acks: acks, since: now, isLowerBound: isFirstPollOfChannel)
        }
    }
}

extension ListedConsumer: Encodable {
    private enum CodingKeys: String, CodingKey { case unacked = "channel_messages_unacknowledged" }

    /// Writes the fields of `/api/consumers`, and the unacknowledged deliveries of the channel.
    func encode(to encoder: any Encoder) throws {
        try info.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encodeIfPresent(unacked, forKey: .unacked)
    }
}

extension PolledList<Page<ListedConsumer>> {
    /// The limit on the number of listed consumers, and also on the number of channels that are requested for them.
    static let maxConsumers = Wiring.maxConsumers

    static let consumers = Self(
        "consumers", rowCount: \.items.count,
        fetch: { endpoint, vhost throws(EndpointError) in try await fetchConsumers(endpoint, vhost: vhost) },
        receive: { page, previous, history, now in
            page.measureAckWaits(previous: previous, at: now)
            // Consumers may share a channel, so record each channel only once for the charts.
            let channels = Dictionary(grouping: page.items.compactMap(\.channel), by: \.name)
            history.record(channels: channels.values.compactMap(\.first).sorted { $0.name < $1.name }, at: now)
        })

    /// Requests the consumers, and the channels that they are on.
    static func fetchConsumers(
        _ endpoint: any Inspecting, vhost: String?
    ) async throws(EndpointError) -> Page<ListedConsumer> {
        let consumers = try await endpoint.reader.consumers(in: vhost)
        let channels = consumers.isEmpty ? [] : try await endpoint.reader.noting(ListGaps()).channels(in: vhost)
        return Page(consumers: consumers, channels: channels)
    }
}

extension Page<ListedConsumer> {
    /// Creates a page of at most `maxConsumers` consumers, each paired with its channel.
    init(consumers: [ConsumerInfo], channels: [ChannelInfo]) {
        let channelsByName = Dictionary(channels.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
        var linkCounts: [ConsumerInfo: Int] = [:]
        let items = consumers.prefix(PolledList.maxConsumers).map { info -> ListedConsumer in
            let name = info.channelDetails?.name
            let identicalLinksBefore = linkCounts[info] ?? 0
            if info.isLink { linkCounts[info] = identicalLinksBefore + 1 }
            let channel = name.flatMap { channelsByName[$0] }
            return ListedConsumer(info, channel: channel, identicalLinksBefore: identicalLinksBefore)
        }
        self.init(
            items: items.sorted { $0.id < $1.id }, page: 1, pageSize: PolledList.maxConsumers,
            filteredCount: consumers.count, totalCount: consumers.count)
    }

    /// Updates how long each consumer has gone without an ack, by comparing it with the previous poll.
    mutating func measureAckWaits(previous: Page<ListedConsumer>?, at now: Duration) {
        let previousByID = Dictionary(
            (previous?.items ?? []).map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        for index in items.indices { items[index].measureAckWait(previous: previousByID[items[index].id], at: now) }
    }
}
