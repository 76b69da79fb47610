import WarrenChanges
import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let rebalance = Action(
        name: "rebalance", defaultKeys: ["B"], label: "spread leaders",
        description: "spread the leaders of quorum queues evenly over the nodes",
        group: .change, isDangerous: true, operation: .moveLeaders, needs: [.leaderSpreading, .tag(.administrator)],
        run: { _ in [.confirm(.rebalance)] })
}

extension Precondition {
    fileprivate static let leaderSpreading = Precondition.endpoint { endpoint, _ in
        endpoint.has(.spreadsLeaders) ? nil : "\(endpoint.productTitle) has no quorum queues"
    }
}

extension ConsoleOrder {
    package static let rebalance = ConsoleOrder(.rebalance)
}
