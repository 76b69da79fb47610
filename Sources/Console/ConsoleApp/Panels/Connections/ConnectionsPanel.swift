import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID { static let connections = PanelID(ConnectionsPanel.self) }

/// Every client connection.
struct ConnectionsPanel: Panel {
    static let title = PanelTitle(name: "connections", tab: "Connections", key: "4", summary: "every client connection")
    static let polls: Set<Resource> = [.list(.connections), .list(.channels)]
    static let hides = HiddenObjects.otherUsers
    static let actions = PanelActions(both: [.closeConnection])

    static let listing: Listing? = Listing(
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

    static func surroundings(_ ref: ObjectRef, _ state: ConsoleState) -> Surroundings {
        let own = (state.monitor.channels.value?.items ?? []).filter { $0.connectionName == ref.id.name }
        let channels = own.isEmpty ? [] : [Surroundings.List("Its channels", own, ChannelRows.columns)]
        return Surroundings(lists: channels + Surroundings.queues("Queues", state).lists)
    }

    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? {
        let listed = monitor.connections.value?.items.first { $0.name == ref.id.name }
        return listed.map(Client.init) ?? Client(connection: ref.id.name, name: ref.id.name, vhost: "", user: nil)
    }
}

extension PolledList<Page<ConnectionInfo>> {
    static let connections = Self(
        "connections", isCachedByBroker: true, rowCount: \.items.count,
        readings: { $0.isWhole ? [.connections($0.items)] : [] },
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.connections(ListRequest(vhost: vhost)) },
        receive: { page, _, history, now in history.record(connections: page.items, at: now) })
}

extension MonitorState {
    var connections: Sample<Page<ConnectionInfo>> {
        get { self[.connections] }
        set { self[.connections] = newValue }
    }
}

extension ObjectRef {
    static func connection(_ name: String) -> ObjectRef { ObjectRef(.connections, ObjectID(vhost: "", name: name)) }
}
