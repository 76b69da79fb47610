import Management
import Monitor
import Terminal

extension Panel {
    /// Every channel.
    public static let channels = Panel(
        "channels", tab: "Chan", key: "5", summary: "every channel", resources: [.list(.channels)], hides: .otherUsers,
        listing: channelListing, detail: channelDetail, request: { ref, _ in .channel(ref.id.name) },
        charts: channelCharts, client: channelClient, actions: [.closeConnection])
}

extension PolledList<Page<ChannelInfo>> {
    static let channels = Self(
        "channels", rowCount: \.items.count,
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.channels(ListRequest(vhost: vhost)) },
        receive: { page, _, history, now in history.record(channels: page.items, at: now) })
}

extension MonitorState {
    var channels: Sample<Page<ChannelInfo>> {
        get { self[.channels] }
        set { self[.channels] = newValue }
    }
}

extension ObjectRef {
    static func channel(_ name: String) -> ObjectRef { ObjectRef(.channels, ObjectID(vhost: "", name: name)) }
}

private let channelListing = Listing(
    "channel", ChannelRows.columns, items: { $0.channels }, ref: { .channel($0.name) },
    unlisted: { .channel($0.name) }, rows: { channels, _ in channels.map(ChannelRows.row) })

private func channelDetail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
    guard let listed = state.monitor.channels.value?.items.first(where: { $0.name == ref.id.name }) else { return nil }
    // Only the channel by itself has its consumers.
    guard let channel = state.monitor.detail.value?.channel, channel.name == listed.name else {
        return ObjectDetail(listed)
    }
    return ObjectDetail(channel)
}

private func channelCharts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
    let points = monitor.history.object(.channel(ref.id.name))
    return [
        TimeChart(
            title: "per second",
            lines: [
                TimeChart.Line("published", .publish, points, at: \.time, \.incoming),
                TimeChart.Line("confirmed", .depth, points, at: \.time, \.confirmed),
                TimeChart.Line("delivered", .deliver, points, at: \.time, \.outgoing),
                TimeChart.Line("acked", .ack, points, at: \.time, \.acknowledged),
            ]),
        TimeChart(
            title: "deliveries", lines: [TimeChart.Line("unacked", .ack, points, at: \.time, \.level, Figures.whole)]),
    ]
}

private func channelClient(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? {
    let name = ref.id.name
    let channel = monitor.channels.value?.items.first { $0.name == name }
    // A channel's name is "CONNECTION (NUMBER)".
    let fromName = name.lastIndex(of: "(").map { String(name[..<$0].dropLast()) }
    let connection = channel?.connectionDetails?.connectionName ?? channel?.connectionDetails?.name ?? fromName
    return connection.map { Client(connection: $0, user: channel?.user) }
}
