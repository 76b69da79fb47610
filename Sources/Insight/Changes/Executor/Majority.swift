package import WarrenManagementModel

/// Without a majority, RabbitMQ reports a change as failed but applies it when the nodes return. Such a change is
/// therefore not sent.
package enum Majority {
    /// Says how many nodes a cluster without a majority has, and how many it needs.
    package static func shortfall(serving: Int, of total: Int) -> String {
        "the cluster has no majority: \(serving) of \(total) nodes serving, \(Quorum(of: total).majority) needed"
    }

    /// Asks the broker whether an order must wait for a majority. Nil if not, or if the user may not list the nodes.
    static func refusal(of order: ChangeOrder, at endpoint: any Inspecting) async throws(EndpointError) -> String? {
        guard order.needsMajority(on: try await endpoint.capabilities().traits) else { return nil }
        let nodes = try await endpoint.visibleNodes()
        return nodes.lacksMajority ? shortfall(serving: nodes.count { !$0.isListedAsDown }, of: nodes.count) : nil
    }
}

extension ChangeOrder {
    /// Whether the order can be carried out only while most nodes of the cluster are serving.
    package func needsMajority(on broker: BrokerTraits) -> Bool {
        !onlyReads && operations.contains { $0.kind.needsMajority(on: broker) }
    }
}

extension BrokerOperation {
    /// An operation without its objects, as far as a key must know it before it has made its order.
    package enum Kind: Sendable {
        case injectFault, endTestTraffic
        case purgeQueue, move, publish, closeConnection, restartShovel, restartLink, moveLeaders
        case other

        /// Whether it can be carried out only while most nodes of the cluster are serving.
        package func needsMajority(on broker: BrokerTraits) -> Bool {
            guard broker.has(.raftMetadata) else { return false }
            return switch self {
            // These can repair a cluster, or end a test that is running on it.
            case .injectFault, .endTestTraffic: false
            // These write no metadata.
            case .purgeQueue, .move, .publish, .closeConnection, .restartShovel, .restartLink, .moveLeaders:
                broker.has(.minorityServesNothing)
            case .other: true
            }
        }
    }

    fileprivate var kind: Kind {
        switch self {
        case .injectFault: .injectFault
        case .endTestTraffic: .endTestTraffic
        case .purgeQueue: .purgeQueue
        case .move: .move
        case .publish: .publish
        case .closeConnection: .closeConnection
        case .restartShovel: .restartShovel
        case .restartLink: .restartLink
        case .moveLeaders: .moveLeaders
        default: .other
        }
    }
}
