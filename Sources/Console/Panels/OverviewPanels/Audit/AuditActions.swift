import WarrenAudit
import WarrenChanges
import WarrenManagementModel
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

extension Action {
    static let fix = Action(
        name: "fix", defaultKeys: ["r"], label: "fix", description: "apply the change that prevents this loss",
        group: .change, isDangerous: true, needsSelection: true, needs: [.selectedFinding, .fixableFinding],
        footerRank: 2,
        run: { state in
            state.act(on: state.targetFinding) { finding in
                let onlySpreadsLeaders = finding.changes == [.spreadLeaders]
                return [.confirm(onlySpreadsLeaders ? .rebalance : .fix(finding))]
            }
        })

    static let showDrill = Action(
        name: "show-drill", defaultKeys: ["D"], label: "drill", description: "open the drill that shows this loss",
        group: .view, needsSelection: true, needs: [.selectedFinding], footerRank: 3,
        run: { state in state.act(on: state.targetFinding) { [.open(.drill($0.rule.drill))] } })
}

extension Precondition {
    fileprivate static let selectedFinding = Precondition { state in
        state.list.target != nil && state.targetFinding == nil ? "this row is not a finding" : nil
    }

    /// Requires that the console has a fix for the selected finding, and that the user has the tags to apply it.
    fileprivate static let fixableFinding = Precondition { state in
        guard let finding = state.targetFinding else { return nil }
        if finding.changes.isEmpty { return "the console cannot fix this. \(finding.remedy)" }
        return finding.changes.lazy.compactMap { Precondition.tag($0.tag).refusal(state) }.first
    }
}

extension PanelContext {
    fileprivate var targetFinding: Finding? { auditItem(list.target)?.finding }
}

extension ConsoleOrder {
    /// The order that prevents the loss which a finding describes.
    static func fix(_ finding: Finding, byAlternative: Bool = false) -> ConsoleOrder {
        let chosen = byAlternative ? finding.alternative : nil
        var consoleOrder = fix(
            finding.rule.rawValue, of: finding.subject.title, finding.subject.id, by: chosen?.changes ?? finding.changes
        )
        if let label = finding.alternative?.label {
            consoleOrder.options = [
                Option(label: label, isOn: byAlternative, isCondition: false) {
                    fix(finding, byAlternative: !byAlternative)
                }
            ]
        }
        // The finding no longer exists after the fix, so its detail is to be closed.
        consoleOrder.removes = AuditResults.Item(content: .finding(finding)).ref
        return consoleOrder
    }

    static func fix(_ rule: String, of title: String, _ target: ObjectID, by changes: [FixStep]) -> ConsoleOrder {
        ConsoleOrder(.fix(rule, of: title, target, by: changes))
    }
}
