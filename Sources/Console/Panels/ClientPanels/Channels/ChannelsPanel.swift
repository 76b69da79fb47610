import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

package struct ChannelsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Channels", key: "5", summary: "every channel")
    package static let polls: Set<Resource> = [.channels]
    package static let actions = PanelActions(both: [.closeConnection])

    package static let listing = Listing(
        ChannelRows.columns, items: { $0.monitor.channels }, ref: { .channel($0.name) },
        unlisted: { .channel($0.name) },
        rows: { channels, state in channels.map { ChannelRows.row($0).explained(by: state.problems.of($0)) } })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let listedChannel = state.monitor.channels.value?.items.first(where: { $0.name == ref.id.name }) else {
            return nil
        }
        // Only the response for a single channel lists its consumers.
        guard let channel = state.monitor.detail.value?.channel, channel.name == listedChannel.name else {
            return ObjectDetail(listedChannel)
        }
        return ObjectDetail(channel)
    }

    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? { .channel(ref.id.name) }

    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.object(.channel(ref.id.name))
        // The subject says whose history to request from the broker, so only the first chart needs one.
        return [
            TimeChart(
                "Publishes",
                subject: .channel(ref.id.name),
                [
                    .init("published", .publish, points, at: \.time, \.incoming),
                    .init("confirmed", .confirm, points, at: \.time, \.confirmed),
                ]),
            TimeChart(
                "Deliveries",
                [
                    .init("delivered", .deliver, points, at: \.time, \.outgoing),
                    .init("acked", .ack, points, at: \.time, \.acknowledged),
                ]),
            TimeChart(
                "Unacked",
                [
                    .init("unacked", .unacked, points, at: \.time, \.level, .count)
                ]),
        ]
    }

    package static func clients(_ state: any PanelContext) -> [Client] { clients(of: state.list.target, state.monitor) }

    /// The client that owns the channel `ref`, as a list of one; empty if its connection is unknown.
    package static func clients(of ref: ObjectRef?, _ monitor: MonitorState) -> [Client] {
        guard let name = ref?.id.name else { return [] }
        // If the channel is not listed, its name alone still tells which connection it belongs to.
        let channel = monitor.channels.value?.items.first { $0.name == name } ?? ChannelInfo(name: name)
        guard let connection = channel.connectionName else { return [] }
        let title = channel.connectionDetails?.clientTitle ?? connection
        return [Client(connection: connection, name: title, vhost: channel.vhost ?? "", user: channel.user)]
    }
}

extension ShownProblems {
    /// Problems are diagnosed for whole connections. This returns those that the channel's own counters show it to be
    /// involved in.
    package func of(_ channel: ChannelInfo) -> [Problem] {
        guard let connection = channel.connectionName else { return [] }
        return self[.connection(connection)].filter { problem in
            switch problem.kind {
            case .unroutable:
                (channel.messageStats?.dropUnroutable?.value ?? 0) > 0
                    || (channel.messageStats?.returnUnroutable?.value ?? 0) > 0
            case .unconfirmed: (channel.messagesUnconfirmed ?? 0) > 0
            case .silentPublisher: (channel.messageStats?.publish?.value ?? 0) > 0
            // Any other problem, such as a stuck consumer, is attributed to the channels that hold deliveries.
            default: (channel.messagesUnacknowledged ?? 0) > 0
            }
        }
    }
}
