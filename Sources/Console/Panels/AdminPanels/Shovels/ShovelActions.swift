import WarrenChanges
package import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let restartShovel = Action(
        name: "restart-shovel", defaultKeys: ["r"], label: "restart", description: "stop the shovel and start it again",
        group: .change, isDangerous: true, operation: .restartShovel, needsSelection: true,
        needs: [.forwarding, .restarting, .restartableShovel],
        footerRank: 2, naming: .target,
        run: { state in state.act(on: state.list.target) { [.confirm(.restartShovel($0.id))] } })
}

extension Precondition {
    fileprivate static let restartableShovel = Precondition { $0.monitor.shovel($0.list.target)?.restartRefusal }
}

extension ConsoleOrder {
    package static func restartShovel(_ id: ObjectID) -> ConsoleOrder { ConsoleOrder(.restartShovel(id)) }
}
