import WarrenBasics
import WarrenDiagnosis
import WarrenManagementModel
package import WarrenMonitor

extension ClosedClients {
    /// The prediction reads all connections and consumers, so it is repeated no more often than this.
    private static let minInterval = Duration.seconds(10)

    /// The prediction for one node.
    package static func list(of node: String) -> PolledList<ClosedClients> {
        PolledList("clients", minInterval: minInterval) { endpoint, _ throws(EndpointError) in
            var reader = SideEffectReader(endpoint: endpoint)
            return try await reader.closedClients(of: node)
        }
    }

    /// The prediction for each node of a cluster, by its name. To spare the broker, it is empty unless the queues fit
    /// on one page and one of them could be deleted.
    package static let byNode = PolledList<[String: ClosedClients]>("clients", minInterval: minInterval) {
        endpoint, _ throws(EndpointError) in

        let nodes = try await endpoint.nodes()
        guard nodes.count > 1 else { return [:] }
        let page = try await endpoint.reader.firstQueues(EndpointCapabilities.largestPage, in: nil, with: .counts)
        guard page.isWhole, page.items.contains(where: { $0.autoDelete == true && $0.exclusive != true }) else {
            return [:]
        }
        var reader = SideEffectReader(endpoint: endpoint)
        var predictions: [String: ClosedClients] = [:]
        for node in nodes { predictions[node.name] = try await reader.closedClients(of: node.name) }
        return predictions
    }
}

extension SideEffectReader {
    mutating func closedClients(of node: String) async throws(EndpointError) -> ClosedClients {
        let finder = try await answer { topology throws(TopologyExcerpt.Part) in
            try SideEffectFinder(stopping: node, in: topology)
        }
        let effects = finder.effects
        var otherEffects = SideEffects(overflows: effects.overflows, warnings: effects.warnings)
        // The gate names such queues itself, if they hold messages.
        otherEffects.warnings[.unknownConsumers] = nil
        var notes = otherEffects.sentences
        if !finder.requeuingQueues.isEmpty {
            let names = finder.requeuingQueues.map(\.name).listed
            notes.insert("any messages that its clients hold from \(names) are requeued", at: 0)
        }
        return ClosedClients(
            deletedQueues: effects.autoDeleteQueues.map(\.id),
            consumedElsewhere: try await queuesConsumed(awayFrom: node), notes: notes)
    }

    /// The list of connections may be incomplete, so a consumer counts only if its connection is listed on another
    /// node.
    private mutating func queuesConsumed(awayFrom node: String) async throws(EndpointError) -> Set<QueueID> {
        let connections = try await answer { topology throws(TopologyExcerpt.Part) in try topology.connections() }
        let namesElsewhere = Set(connections.filter { $0.node != nil && $0.node != node }.map(\.name))
        guard !namesElsewhere.isEmpty else { return [] }
        do throws(EndpointError) {
            let consumers = try await endpoint.reader.consumers(in: nil)
            let consumersElsewhere = consumers.filter {
                $0.channelDetails?.connectionName.map(namesElsewhere.contains) == true
            }
            return Set(consumersElsewhere.compactMap(\.queue))
        } catch .refused {
            // RabbitMQ refuses to list consumers while its statistics are switched off.
            return []
        }
    }
}
