import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID { static let channels = PanelID(ChannelsPanel.self) }

/// Every channel.
struct ChannelsPanel: ListPanel {
    static let title = PanelTitle(name: "channels", tab: "Channels", key: "5", summary: "every channel")
    static let polls: Set<Resource> = [.list(.channels)]
    static let hides = HiddenObjects.otherUsers
    static let actions = PanelActions(both: [.closeConnection])

    static let listing = Listing(
        "channel", ChannelRows.columns, items: { $0.monitor.channels }, ref: { .channel($0.name) },
        unlisted: { .channel($0.name) },
        rows: { channels, state in channels.map { ChannelRows.row($0).explained(by: state.problems.of($0)) } })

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
            Client(
                connection: $0, name: channel.connectionDetails?.clientTitle ?? $0, vhost: channel.vhost ?? "",
                user: channel.user)
        }
    }
}

extension ShownProblems {
    /// Those problems of its connection in which a channel takes part.
    func of(_ channel: ChannelInfo) -> [Problem] {
        (channel.connectionName.map { self[.connection($0)] } ?? []).filter { problem in
            switch problem.kind {
            case .unroutable:
                channel.messageStats?.dropUnroutable?.value ?? 0 > 0
                    || channel.messageStats?.returnUnroutable?.value ?? 0 > 0
            case .unconfirmed: channel.messagesUnconfirmed ?? 0 > 0
            case .silentPublisher: channel.messageStats?.publish?.value ?? 0 > 0
            default: channel.messagesUnacknowledged ?? 0 > 0
            }
        }
    }
}

extension ObjectRef {
    static func channel(_ name: String) -> ObjectRef { ObjectRef(.channels, ObjectID(vhost: "", name: name)) }
}
