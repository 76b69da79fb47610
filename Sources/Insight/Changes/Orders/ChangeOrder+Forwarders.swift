import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

extension ChangeOrder {
    package static func restartShovel(_ id: ObjectID) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "restart", inProgress: "Restarting", noun: "shovel", title: id.name),
            target: id, operations: [.restartShovel(id)],
            readBlastRadius: { source, _ throws(EndpointError) in
                guard let shovel = try await source.endpoint.forwarding().shovels().first(where: { $0.id == id }) else {
                    throw .notFound("shovel '\(id.name)' in vhost '\(id.vhost)'")
                }
                if let reason = shovel.restartRefusal { throw .notBegun("the restart", reason: reason) }
                return .restarting(shovel)
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any Forwarding).self).restartShovel(id)
                return .accepted
            })
    }

    /// Restarts a federation link on the node that runs it at that moment.
    package static func restartLink(_ id: ObjectID) -> ChangeOrder {
        @Sendable func readLink(_ endpoint: any Inspecting) async throws(EndpointError) -> FederationLink {
            let links = try await endpoint.forwarding().federationLinks().distinct
            if let link = links.first(where: { $0.identity == id }) { return link }
            throw .notFound("the link of \(id.name) in vhost '\(id.vhost)'")
        }
        return ChangeOrder(
            words: Words(verb: "restart", inProgress: "Restarting", noun: "federation link", title: id.name),
            target: id, operations: [.restartLink(id)],
            readBlastRadius: { source, _ throws(EndpointError) in
                let link = try await readLink(source.endpoint)
                return BlastRadius { age in
                    [
                        "Its state is \(link.status ?? "unknown") (\(age)). It reconnects to \(link.upstreamTitle)."
                    ]
                }
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint(as: (any Forwarding).self).restart(readLink(clients.endpoint))
                return .accepted
            })
    }
}

extension BlastRadius {
    package static func restarting(_ shovel: ShovelInfo) -> BlastRadius {
        BlastRadius { age in
            [
                "Its state is \(shovel.stateText) (\(age)).",
                "It reconnects and moves messages from \(shovel.source.words) to \(shovel.destination.words).",
            ]
        }
    }
}
