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

    /// The order that makes the changes which an audit or upgrade rule asks for, in their order. `title` names
    /// `target` in the dialog.
    ///
    /// The changes were computed from an earlier reading of the broker. So that they cannot overwrite a newer policy,
    /// they are checked against the broker before the confirmation, and again before they are sent.
    static func fix(_ rule: String, of title: String, _ target: ObjectID, by changes: [FixStep]) -> ConsoleOrder {
        @Sendable func requireUpToDate(_ endpoint: any Inspecting) async throws(EndpointError) {
            for change in changes { try await change.checkCurrent(at: endpoint) }
        }
        return ConsoleOrder(
            words: Words(
                verb: "fix", inProgress: "Fixing", noun: rule,
                title: title),
            target: target, operations: changes.map(\.operation),
            logged: ["rule": .string(rule), "changes": .array(changes.map { .string($0.sentence) })],
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                try await requireUpToDate(endpoint)
                return BlastRadius { _ in [changes.map(\.sentence).joined(separator: " ")] }
            },
            perform: { context throws(EndpointError) in
                try await requireUpToDate(context.endpoint)
                for change in changes { try await change.send(to: context.endpoint) }
                return .accepted
            })
    }
}
