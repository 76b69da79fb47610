package import WarrenAudit
package import WarrenManagementModel

extension UpgradeChecklist {
    /// The checklist with the side effects of the commands that change policies.
    ///
    /// People run either one command, or all of them from the top. So each is checked both alone and after those above
    /// it.
    /// - Throws: If the broker does not answer.
    package func withSideEffects(at endpoint: any Inspecting) async throws(EndpointError) -> UpgradeChecklist {
        var checklist = self
        var reader = SideEffectReader(endpoint: endpoint)
        var safeChangesByVhost: [ExactName: [Change]] = [:]
        for (index, item) in items.enumerated() {
            guard case .replacePolicy(let policy) = item.fix else { continue }
            let change: Change =
                policy.definition.isEmpty ? .clearPolicy(policy.id, isOperator: policy.isOperator) : .setPolicy(policy)
            var effects = try await reader.effects(of: [change])
            if !effects.mayDestroyMessages, let earlierChanges = safeChangesByVhost[policy.vhost.exact] {
                let combinedEffects = try await reader.effects(of: earlierChanges + [change])
                if combinedEffects.mayDestroyMessages { effects = combinedEffects }
            }
            checklist.items[index].sideEffects = effects.sentences
            checklist.items[index].isFixDestructive = effects.mayDestroyMessages
            if !effects.mayDestroyMessages { safeChangesByVhost[policy.vhost.exact, default: []].append(change) }
        }
        return checklist
    }
}
