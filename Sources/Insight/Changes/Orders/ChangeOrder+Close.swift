import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

extension ChangeOrder {
    /// Closes the connection called `name`. Dialogs show the client's name, `client`, if it is given. The broker passes
    /// `reason` on to the client.
    package static func closeConnection(_ name: String, of client: String? = nil, reason: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "close", inProgress: "Closing", noun: "connection", title: client ?? name),
            target: ObjectID(vhost: "", name: name), operations: [.closeConnection(name)],
            logged: ["reason": .string(reason)],
            readBlastRadius: { source, _ throws(EndpointError) in
                guard let connection = try await source.endpoint.reader.connection(named: name) else {
                    throw .notFound("connection '\(name)'")
                }
                return .closing(connection)
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.closeConnection(name: name, reason: reason)
                return .accepted
            }, evidence: .targetIsGone)
    }
}

extension BlastRadius {
    package static let closingCaveat =
        "Deliveries that await a manual ack are requeued. Many workers then exit or stop consuming, so restart the worker instead if you can."

    package static func closing(_ connection: ConnectionInfo) -> BlastRadius {
        let channels = connection.channels.map { $0.counting("channel") }
        // Several connections may have the same client name, so add the address unless the title already contains it.
        var addressNote = ""
        if let address = connection.address, !connection.title.contains(address) { addressNote = " at " + address }
        let client = "\(connection.title)\(addressNote) (user \(connection.user ?? "–"))"
        return BlastRadius { age in
            [
                "\(client) loses \(channels ?? "its channels") (\(age)).",
                closingCaveat, ClientLibrary(connection)?.closingRisk,
            ].compactMap { $0 }
        }
    }
}
