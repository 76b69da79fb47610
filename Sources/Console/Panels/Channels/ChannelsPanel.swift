import ManagementModel
import Monitor
import Terminal

extension PanelID { static let channels = PanelID(ChannelsPanel.self) }

/// Every channel.
struct ChannelsPanel: Panel {
    static let title = PanelTitle(name: "channels", tab: "Channels", key: "5", summary: "every channel")
    static let polls: Set<Resource> = [.list(.channels)]
    static let hides = HiddenObjects.otherUsers
    static let actions = PanelActions(both: [.closeConnection])

    static let listing: Listing? = Listing(
        "channel", ChannelRows.columns, items: { $0.monitor.channels }, ref: { .channel($0.name) },
        unlisted: { .channel($0.name) }, rows: { channels, _ in channels.map(ChannelRows.row) })

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        guard let listed = state.monitor.channels.value?.items.first(where: { $0.name == ref.id.name }) else {
            return nil
        }
        // Only the channel by itself has its consumers.
        guard let channel = state.monitor.detail.value?.channel, channel.name == listed.name else {
            return ObjectDetail(listed)
        }
        return ObjectDetail(channel)
    }

    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget? { .channel(ref.id.name) }

    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.object(.channel(ref.id.name))
        return [
            TimeChart(
                subject: .channel(ref.id.name),
                [
                    TimeChart.Series("Published", .publish, points, at: \.time, \.incoming),
                    TimeChart.Series("Confirmed", .confirm, points, at: \.time, \.confirmed),
                ]),
            TimeChart(
                [
                    TimeChart.Series("Delivered", .deliver, points, at: \.time, \.outgoing),
                    TimeChart.Series("Acked", .ack, points, at: \.time, \.acknowledged),
                ]),
            TimeChart(
                [
                    TimeChart.Series("Unacked", .unacked, points, at: \.time, \.level, .count)
                ]),
        ]
    }

    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? {
        let channel = monitor.channels.value?.items.first { $0.name == ref.id.name } ?? ChannelInfo(name: ref.id.name)
        return channel.connectionName.map {
            Client(connection: $0, user: channel.user, title: channel.connectionDetails?.clientTitle)
        }
    }
}

extension PolledList<Page<ChannelInfo>> {
    /// Only the channels tell of late and refused confirms, which the header counts on every panel.
    static let channels = Self(
        "channels", isPolledWhileHidden: true, isCachedByBroker: true, rowCount: \.items.count,
        fetch: { endpoint, vhost throws(EndpointError) in try await fetchChannels(endpoint, vhost: vhost) },
        receive: { page, _, history, now in history.record(channels: page.items, at: now) })

    /// At most this many pages are searched for the publishers of unroutable messages.
    private static let maxPages = 20

    /// Requests the first page of channels. If the broker counts unroutable messages that these channels do not
    /// explain, adds their publishers from the other pages.
    static func fetchChannels(
        _ endpoint: any Inspecting, vhost: String?
    ) async throws(EndpointError) -> Page<ChannelInfo> {
        var request = ListRequest(vhost: vhost)
        var first = try await endpoint.channels(request)
        guard !first.isWhole, let total = try await endpoint.overview().messageStats.unroutableRate else {
            return first
        }
        // The rates are sampled at different moments, so they never add up exactly.
        while first.items.reduce(0, { $0 + ($1.unroutableRate ?? 0) }) < total / 2,
            request.page < min(first.pageCount, maxPages)
        {
            request.page += 1
            let known = Set(first.items.map(\.name))
            first.items += try await endpoint.channels(request).items.filter {
                ($0.unroutableRate ?? 0) > 0 && !known.contains($0.name)
            }
        }
        return first
    }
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
