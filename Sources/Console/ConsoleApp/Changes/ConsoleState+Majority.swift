import WarrenAdminPanels
import WarrenChanges
import WarrenClientPanels
import WarrenCluster
import WarrenClusterPanels
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels

extension ConsoleState {

    /// Why the cluster cannot change its definitions; nil if it can, or if the nodes are not known.
    var missingMajority: String? {
        let monitor = liveMonitor
        guard monitor.capabilities?.has(.raftMetadata) == true else { return nil }
        let nodes = monitor.cluster.nodes
        // With a single endpoint the console cannot switch nodes, so the node that it talks to must be in the majority.
        if let name = monitor.overview.value?.node, monitor.endpoints.count == 1,
            monitor.cluster[name]?.isApart == true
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
        guard action.isDangerous else { return nil }
        // A running probe can always be stopped.
        let stopsProbe = action == .probe && liveMonitor.probe?.hasEnded == false
        let operation = stopsProbe ? .endTestTraffic : action.operation
        return operation.needsMajority(on: liveMonitor.capabilities?.traits ?? .unknown) ? missingMajority : nil
    }
}
