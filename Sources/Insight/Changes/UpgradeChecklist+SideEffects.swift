package import WarrenAudit
package import WarrenManagementModel

extension UpgradeChecklist {
    /// Returns the checklist with the side effects of each fix that changes a policy.
    ///
    /// People run either one fix, or all of them from the top. So each fix is checked alone, and then together with the
    /// earlier fixes of its vhost that destroy no messages.
    /// - Throws: If the broker does not answer.
    package func withSideEffects(at endpoint: any Inspecting) async throws(EndpointError) -> UpgradeChecklist {
        var checklist = self
        var reader = SideEffectReader(endpoint: endpoint)
        var safeChangesByVhost: [ExactName: [BrokerOperation]] = [:]
        for (index, item) in items.enumerated() {
            guard case .replacePolicy(let policy) = item.fix else { continue }
            let change: BrokerOperation =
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
