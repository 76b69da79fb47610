package import WarrenAudit
package import WarrenManagementModel

extension UpgradeChecklist {
    /// The checklist with the side effects of the commands that change policies.
    ///
    /// People run either one command, or all of them from the top. So each is checked both alone and after those above
    /// it.
    /// - Throws: If the broker does not answer.
    package func withSideEffects(at endpoint: any Inspecting) async throws(EndpointError) -> UpgradeChecklist {
        var checked = self
        var reader = SideEffectReader(endpoint: endpoint)
        var printed: [ExactName: [Change]] = [:]
        for (place, item) in items.enumerated() {
            guard case .replacePolicy(let rest) = item.fix else { continue }
            let change: Change =
                rest.definition.isEmpty ? .clearPolicy(rest.id, isOperator: rest.isOperator) : .setPolicy(rest)
            var effects = try await reader.effects(of: [change])
            if !effects.mayDestroyMessages, let earlier = printed[rest.vhost.exact] {
                let together = try await reader.effects(of: earlier + [change])
                if together.mayDestroyMessages { effects = together }
            }
            checked.items[place].sideEffects = effects.sentences
            checked.items[place].isFixDestructive = effects.mayDestroyMessages
            if !effects.mayDestroyMessages { printed[rest.vhost.exact, default: []].append(change) }
        }
        return checked
    }
}
