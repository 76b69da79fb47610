import WarrenAudit
import WarrenChanges
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

extension Action {
    static let fixForUpgrade = Action(
        name: "upgrade-fix", defaultKeys: ["r"], label: "fix",
        description: "enable the flag, convert the queue or change the policy",
        group: .change, isDangerous: true, needsSelection: true, needs: [.fixableItem], footerRank: 2,
        run: { state in state.act(on: state.upgradeRow(state.list.target)?.item.flatMap(state.fix)) { [.confirm($0)] } }
    )

    static let upgradeTarget = Action(
        name: "upgrade-to", defaultKeys: ["n"], label: "target", description: "check the upgrade to another release",
        group: .view,
        needs: [
            Precondition {
                let releaseCount = $0.monitor[UpgradePanel.list].value?.count ?? 0
                return releaseCount > 1 ? nil : "there is no other release to upgrade to"
            }
        ],
        footerRank: 3, run: { _ in [UpgradePanel.change { $0.targetSwitchCount += 1 }, .reset(.upgrade)] })
}

extension Precondition {
    /// Requires that the console has a fix for the selected row, and that the user has the tags to apply it.
    fileprivate static let fixableItem = Precondition { state in
        guard let row = state.upgradeRow(state.list.target) else { return nil }
        switch row.item?.fix {
        case nil:
            return "the console cannot fix this" + (row.item.map { ". \($0.remedy)" } ?? "")
        case .enableFlag: return Precondition.tag(.administrator).refusal(state)
        case .convert: return nil
        case .replacePolicy(let policy):
            return Precondition.tag(policy.isOperator ? .administrator : .policymaker).refusal(state)
        case .changes(let changes): return changes.lazy.compactMap { Precondition.tag($0.tag).refusal(state) }.first
        }
    }
}

extension PanelContext {
    /// The order that fixes an item and thereby takes it off the checklist; nil if the console cannot fix it.
    fileprivate func fix(_ item: UpgradeChecklist.Item) -> ConsoleOrder? {
        var consoleOrder: ConsoleOrder
        switch item.fix {
        case nil: return nil
        case .enableFlag: consoleOrder = .enableFlag(item.id.name)
        case .convert: consoleOrder = conversion(of: item.id)
        case .replacePolicy(let policy): consoleOrder = ConsoleOrder(.stripMirroring(leaving: policy))
        case .changes(let changes):
            consoleOrder = .fix(item.rule.rawValue, of: "queue \(item.id.name)", item.id, by: changes)
        }
        consoleOrder.removes = UpgradeRow.ref(of: item)
        return consoleOrder
    }
}

extension ConsoleOrder {
    static func enableFlag(_ name: String) -> ConsoleOrder { ConsoleOrder(.enableFlag(name)) }

}
