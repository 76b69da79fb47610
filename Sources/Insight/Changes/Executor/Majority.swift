package import WarrenManagementModel

/// Without a majority, RabbitMQ reports a change as failed but applies it when the nodes return. Such a change is
/// therefore not sent.
package enum Majority {
    /// Says how many nodes a cluster without a majority has, and how many it needs.
    package static func shortfall(serving: Int, of total: Int) -> String {
        "the cluster has no majority: \(serving) of \(total) nodes serving, \(total / 2 + 1) needed"
    }

    /// Asks the broker whether an order must wait for a majority. Nil if not, or if the user may not list the nodes.
    static func refusal(of order: ChangeOrder, at endpoint: any Inspecting) async throws(EndpointError) -> String? {
        guard order.needsMajority(on: try await endpoint.capabilities().traits) else { return nil }
        let nodes = try await endpoint.visibleNodes()
        let serving = nodes.count { $0.running != false }
        return nodes.isEmpty || serving * 2 > nodes.count ? nil : shortfall(serving: serving, of: nodes.count)
    }
}

extension ChangeOrder {
    /// Whether the order can be carried out only while most nodes of the cluster are serving.
    package func needsMajority(on broker: BrokerTraits) -> Bool {
        guard broker.has(.raftMetadata), !onlyReads else { return false }
        return operations.contains { operation in
            switch operation {
            // These can repair a cluster, or end a test that is running on it.
            case .injectFault, .endTestTraffic: false
            // These write no metadata.
            case .purgeQueue, .move, .publish, .closeConnection, .restartShovel, .restartLink, .moveLeaders:
                broker.has(.minorityServesNothing)
            default: true
            }
        }
    }
}

extension Inspecting {
    /// The nodes and whether each is running, by the request that a silent node delays least. Empty if the user may not
    /// list them.
    func visibleNodes() async throws(EndpointError) -> [NodeInfo] {
        guard try await capabilities().user?.has(.monitoring) != false else { return [] }
        do throws(EndpointError) {
            if let asking = self as? any NodeAsking { return try await asking.bareNodes() }
            return try await nodes()
        } catch let error where error.isRefusal {
            return []
        }
    }
}
