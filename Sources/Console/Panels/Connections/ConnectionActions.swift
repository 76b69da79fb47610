import ManagementModel
import Monitor
import Terminal

/// The connection that a row belongs to.
struct Client: Sendable {
    /// The name of the connection.
    let connection: String
    /// Its user; nil if that is unknown.
    let user: String?
    /// What the panels call it; nil if that is unknown.
    let title: String?
}

extension Client {
    init?(_ details: ChannelDetails) {
        guard let name = details.connectionName else { return nil }
        self.init(connection: name, user: details.user, title: details.clientTitle)
    }
}

extension Action {
    /// Every panel that declares ``PanelID/client`` can offer it.
    static let closeConnection = Action(
        name: "close-connection", defaultKeys: ["x"], label: "close",
        description: "close the client's connection",
        group: .change, isDangerous: true, needsSelection: true, needs: [.closableConnection], footerRank: 2,
        naming: .target,
        run: { state in
            state.act(on: state.targetClient) {
                $0.confirm(.closeConnection($1.connection, of: $1.title, reason: "closed by hand"))
            }
        })
}

extension Precondition {
    fileprivate static let closableConnection = Precondition.endpoint { endpoint, state in
        guard let user = endpoint.user, !user.has(.administrator), let owner = state.targetClient?.user,
            owner !== user.name
        else { return nil }
        return "the connection belongs to \(owner); \(user.name) needs the tag administrator to close it"
    }
}

extension ConsoleState {
    fileprivate var targetClient: Client? { targetInRows.flatMap { panel.type.client($0, monitor) } }
}

extension Mutation {
    /// Closes a client's connection by its name.
    static func closeConnection(_ name: String, of client: String? = nil, reason: String) -> Mutation {
        Mutation(
            words: Words(verb: "close", inProgress: "Closing", noun: "connection", title: client ?? name),
            target: ObjectID(vhost: "", name: name),
            logged: ["reason": .string(reason)],
            readBlastRadius: { endpoint throws(EndpointError) in
                let page = try await endpoint.connections(ListRequest(nameFilter: name))
                guard let connection = page.items.first(where: { $0.name == name }) else {
                    throw .notFound("connection '\(name)'")
                }
                return .closing(connection, effects: try await .read(.close([connection]), at: endpoint))
            },
            perform: { context throws(EndpointError) in
                try await context.endpoint.closeConnection(name: name, reason: reason)
                return .accepted
            }, evidence: .targetIsGone)
    }
}

extension BlastRadius {
    static func closing(_ connection: ConnectionInfo, effects: SideEffects = SideEffects()) -> BlastRadius {
        let channels = connection.channels.map { $0 == 1 ? "1 channel" : "\(Figures.exact($0)) channels" }
        // Several connections may have one name.
        let address = connection.address.flatMap { connection.title.contains($0) ? nil : " at " + $0 } ?? ""
        return BlastRadius(effects: effects) { age in
            [
                "\(connection.title)\(address) (user \(connection.user ?? "–")) loses \(channels ?? "its channels") (\(age)).",
                "Its unacknowledged deliveries are requeued. Most clients reconnect.",
            ]
        }
    }
}
