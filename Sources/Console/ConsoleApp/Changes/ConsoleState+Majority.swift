import WarrenAdminPanels
import WarrenChanges
import WarrenClientPanels
import WarrenClusterPanels
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels

extension ConsoleState {
    /// The actions that can repair a cluster, and so are allowed without a majority.
    private static let repairs: Set<Action> = [.faultMenu, .restartNode]
    /// The actions that change the broker without writing to RabbitMQ's metadata store. All other changes write to it.
    private static let withoutMetadata: Set<Action> = [
        .purgeQueue, .browse, .move, .publish, .closeConnection, .restartShovel, .restartLink, .transferLeader,
        .rebalance, .moveMessages, .dropMessages, .editMessage,
    ]

    /// Why the cluster cannot change its definitions; nil if it can, or if the nodes are not known.
    var missingMajority: String? {
        let monitor = liveMonitor
        guard monitor.capabilities?.has(.raftMetadata) == true else { return nil }
        let nodes = monitor.cluster.nodes
        // With a single endpoint the console cannot switch nodes, so the node that it talks to must be in the majority.
        if let name = monitor.overview.value?.node, monitor.endpoints.count == 1,
            [.cutOff, .minority].contains(monitor.cluster[name]?.state)
        {
            return "\(name) is cut off from the majority; connect to another node"
        }
        let servingCount = nodes.count(where: \.isServing)
        guard nodes.count > 1, monitor.cluster.lacksMajority else { return nil }
        return Majority.shortfall(serving: servingCount, of: nodes.count)
    }

    /// Why an order must wait for the majority of the cluster; nil if it need not.
    func majorityRefusal(of order: ChangeOrder) -> String? {
        order.needsMajority(on: liveMonitor.capabilities?.traits ?? .unknown) ? missingMajority : nil
    }

    /// Why a key is not offered until the cluster has a majority; nil if it is. Its order is not known yet.
    func majorityRefusal(of action: Action) -> String? {
        guard action.isDangerous, !Self.repairs.contains(action) else { return nil }
        // A running probe can always be stopped.
        if action == .probe, liveMonitor.probe?.hasEnded == false { return nil }
        // A change that writes no metadata needs no majority on RabbitMQ. On Warren it does, because nodes in a
        // minority serve no requests at all.
        if Self.withoutMetadata.contains(action), monitor.capabilities?.has(.minorityServesNothing) != true {
            return nil
        }
        return missingMajority
    }
}
