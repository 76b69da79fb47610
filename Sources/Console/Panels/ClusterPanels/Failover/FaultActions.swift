import WarrenChanges
package import WarrenManagementModel
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// Injecting and repairing faults. The Nodes panel offers these actions too.
extension Action {
    package static let faultMenu = Action(
        name: "fault", defaultKeys: ["f"], label: "fault",
        description: "inject a fault: crash, power loss, pause, isolate, cut, slow",
        group: .change, isDangerous: true, operation: .injectFault, needs: [.faults], footerRank: 1,
        run: { state in
            guard let menu = FaultMenu(state.monitor, node: state.faultTarget) else {
                return [.note("fault: no node is known yet")]
            }
            return [.dialog(menu)]
        })

    package static let restartNode = Action(
        name: "restart", defaultKeys: ["r"], label: "restart",
        description: "repair a node: restart, resume or heal it",
        group: .change, isDangerous: true, operation: .injectFault, needs: [.faults], footerRank: 2, naming: .target,
        run: { $0.repair() })
}

extension Precondition {
    fileprivate static let faults = Precondition.endpoint { endpoint, _ in
        endpoint.injectsFaults
            ? nil : "only Warren's own cluster supports faults (warren demo, or serve --faults)"
    }
}

extension ConsoleOrder {
    package static func inject(_ fault: Fault) -> ConsoleOrder {
        ConsoleOrder(
            .inject(fault),
            resources: FaultMenu.resources, willStart: { $0.showFailover(before: fault) })
    }
}

extension FaultState.Link {
    var isCutOrSlow: Bool { isCut || slowMilliseconds > 0 }
}
