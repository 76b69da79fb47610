import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

extension Client {
    /// The client of a consumer's channel; nil if the details name no connection. They include no vhost, so that is
    /// left empty.
    init?(_ details: ChannelDetails) {
        guard let name = details.connectionName else { return nil }
        self.init(connection: name, name: details.clientTitle ?? name, vhost: "", user: details.user)
    }
}

extension Action {
    /// Closes the connections of the selected row. Any panel that implements ``Panel/clients(_:)`` can offer this
    /// action.
    package static let closeConnection = Action(
        name: "close-connection", defaultKeys: ["x"], label: "close",
        description: "close the client's connection",
        group: .change, isDangerous: true, operation: .closeConnection, needsSelection: true,
        needs: [.closableConnection], footerRank: 2,
        naming: .target,
        run: { state in
            let clients = state.panelType.clients(state)
            let changes = clients.map {
                ConsoleOrder.closeConnection($0.connection, of: $0.name, reason: "closed by hand")
            }
            guard changes.count > 1 else { return state.act(on: changes.first) { [.confirm($0)] } }
            let lines = clients.map { "\($0.name) (user \($0.user ?? Figures.notProvided))" }
            return [.confirm(.all(changes, summary: [BlastRadius.closingCaveat], lines: lines))]
        })
}

extension Precondition {
    fileprivate static let closableConnection = Precondition.endpoint { endpoint, state in
        if state.monitor.overview.value?.counterSource != nil, state.panelType.clients(state).isEmpty {
            return "the statistics are off, and the metrics do not show which connection a channel belongs to"
        }
        guard let user = endpoint.user, !user.has(.administrator) else { return nil }
        let owners = state.panelType.clients(state).compactMap(\.user)
        guard let owner = owners.first(where: { $0.exact != user.name.exact }) else { return nil }
        return "the connection belongs to \(owner); \(user.name) requires the administrator tag to close it"
    }
}

extension ConsoleOrder {
    package static func closeConnection(_ name: String, of client: String? = nil, reason: String) -> ConsoleOrder {
        ConsoleOrder(.closeConnection(name, of: client, reason: reason))
    }
}
