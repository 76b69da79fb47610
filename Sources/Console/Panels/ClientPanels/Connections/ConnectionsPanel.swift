import WarrenConsoleKit
package import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

package struct ConnectionsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Connections", key: "4", summary: "every client connection")
    package static let polls: Set<Resource> = [.connections, .channels]
    package static let actions = PanelActions(both: [.closeConnection])

    package static let listing = Listing(
        ConnectionRows.columns, items: { $0.monitor.connections }, ref: { .connection($0.name) },
        unlisted: { .connection($0.name) }, rows: { connections, _ in connections.map(ConnectionRows.row) })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        let connections = state.monitor.connections.value?.items ?? []
        guard let connection = connections.first(where: { $0.name == ref.id.name }) else { return nil }
        var detail = ObjectDetail(connection, state.monitor.channels.value?.items ?? [])
        detail.prepend(sessionsOf: connection, state)
        return detail
    }

    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        DetailTarget.sessions(of: ref, state)
    }

    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.object(.connection(ref.id.name))
        return [
            TimeChart(
                "Traffic",
                subject: .connection(ref.id.name),
                [
                    .init("from the client", .publish, points, at: \.time, \.incoming, .bytesPerSecond),
                    .init("to the client", .deliver, points, at: \.time, \.outgoing, .bytesPerSecond),
                ])
        ]
    }

    package static func relatedObjects(_ ref: ObjectRef, _ state: any PanelContext) -> RelatedObjects {
        let ownChannels = (state.monitor.channels.value?.items ?? []).filter { $0.connectionName == ref.id.name }
        let channels =
            ownChannels.isEmpty ? [] : [RelatedObjects.List("Its channels", ownChannels, ChannelRows.columns)]
        return RelatedObjects(lists: channels)
    }

    /// The client of the selected connection. If the connection is not loaded, only its name is known.
    package static func clients(_ state: any PanelContext) -> [Client] {
        guard let name = state.list.target?.id.name else { return [] }
        let connectionInfo = state.monitor.connections.value?.items.first { $0.name == name }
        return [connectionInfo.map(Client.init) ?? Client(connection: name, name: name, vhost: "", user: nil)]
    }
}
