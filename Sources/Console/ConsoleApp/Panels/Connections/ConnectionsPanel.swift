import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID { static let connections = PanelID(ConnectionsPanel.self) }

/// Every client connection.
struct ConnectionsPanel: ListPanel {
    static let title = PanelTitle(name: "connections", tab: "Connections", key: "4", summary: "every client connection")
    static let polls: Set<Resource> = [.list(.connections), .list(.channels)]
    static let hides = HiddenObjects.otherUsers
    static let actions = PanelActions(both: [.closeConnection])

    static let listing = Listing(
        "connection", ConnectionRows.columns, items: { $0.monitor.connections }, ref: { .connection($0.name) },
        unlisted: { .connection($0.name) }, rows: { connections, _ in connections.map(ConnectionRows.row) })

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        let connection = state.monitor.connections.value?.items.first { $0.name == ref.id.name }
        var detail = connection.map { ObjectDetail($0, state.monitor.channels.value?.items ?? []) }
        if let connection { detail?.prepend(sessionsOf: connection, state) }
        return detail
    }

    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget? {
        DetailTarget.sessions(of: ref, state)
    }

    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.object(.connection(ref.id.name))
        return [
            TimeChart(
                subject: .connection(ref.id.name),
                [
                    TimeChart.Series("From the client", .publish, points, at: \.time, \.incoming, .bytesPerSecond),
                    TimeChart.Series("To the client", .deliver, points, at: \.time, \.outgoing, .bytesPerSecond),
                ])
        ]
    }

    static func relatedObjects(_ ref: ObjectRef, _ state: ConsoleState) -> RelatedObjects {
        let own = (state.monitor.channels.value?.items ?? []).filter { $0.connectionName == ref.id.name }
        let channels = own.isEmpty ? [] : [RelatedObjects.List("Its channels", own, ChannelRows.columns)]
        return RelatedObjects(lists: channels + RelatedObjects.queues("Queues", state).lists)
    }

    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? {
        let listed = monitor.connections.value?.items.first { $0.name == ref.id.name }
        return listed.map(Client.init) ?? Client(connection: ref.id.name, name: ref.id.name, vhost: "", user: nil)
    }
}

extension ObjectRef {
    static func connection(_ name: String) -> ObjectRef { ObjectRef(.connections, ObjectID(vhost: "", name: name)) }
}
