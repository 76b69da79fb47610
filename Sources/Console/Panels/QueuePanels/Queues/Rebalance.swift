import WarrenChanges
import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let rebalance = Action(
        name: "rebalance", defaultKeys: ["B"], label: "spread leaders",
        description: "spread the leaders of quorum queues evenly over the nodes",
        group: .change, isDangerous: true, needs: [.leaderSpreading, .tag(.administrator)],
        run: { _ in [.confirm(.rebalance)] })
}

extension Precondition {
    fileprivate static let leaderSpreading = Precondition.endpoint { endpoint, _ in
        endpoint.has(.spreadsLeaders) ? nil : "\(endpoint.productTitle) has no quorum queues"
    }
}

extension ConsoleOrder {
    /// Moves leaders of quorum queues until no node leads many more than another.
    package static let rebalance = ConsoleOrder(
        words: Words(verb: "spread", inProgress: "Spreading", noun: "leaders", title: "the leaders of quorum queues"),
        target: ObjectID(vhost: "", name: "the leaders of quorum queues"), operations: [.moveLeaders],
        readBlastRadius: { endpoint, _ throws(EndpointError) in
            .rebalancing(try await ClusterSnapshot.readLeaders(endpoint))
        },
        perform: { context throws(EndpointError) in
            try await context.endpoint(as: (any ReplicaInspecting).self).rebalanceLeaders()
            return .accepted
        })
}

extension BlastRadius {
    static func rebalancing(_ cluster: ClusterSnapshot) -> BlastRadius {
        BlastRadius { cluster.leaderSentences(age: $0) }
    }
}
