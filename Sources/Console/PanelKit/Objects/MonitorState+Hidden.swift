import WarrenManagementModel
package import WarrenMonitor

/// Explains what the user's permissions hide, so that an empty list is not mistaken for a broker without objects.
extension MonitorState {
    /// The name of the logged-in user, if the broker counts and lists only that user's connections and channels. Nil if
    /// the user has the `monitoring` tag and so sees those of all users.
    package var ownerOfTotals: String? {
        guard let user = capabilities?.user, !user.has(.monitoring) else { return nil }
        return user.name
    }

    /// A note that says which objects the user's permissions hide from a panel; nil if nothing is known to be hidden.
    package func hidden(from panel: PanelID) -> String? {
        switch panel.hides {
        case .nothing: return nil
        case .otherUsers: return ownerOfTotals.map { "only for user \($0)" }
        case .otherVhosts:
            guard wantedQueues.vhost == nil, let vhosts = vhosts.value else { return nil }
            let closedVhosts = vhosts.filter(\.isClosed).map(\.name)
            guard let first = closedVhosts.first else {
                // Without the tag 'monitoring' the broker does not name the other vhosts.
                return vhosts.isEmpty
                    ? "no permission in any vhost" : ownerOfTotals.map { "only the vhosts of user \($0)" }
            }
            return "no permission in vhost \(first)"
                + (closedVhosts.count == 1 ? "" : " and \(closedVhosts.count - 1) more")
        }
    }

    /// The text of an empty list.
    package func emptyText(_ panel: PanelID) -> String {
        let things = panel.plural
        if areStatisticsOff, panel.hides == .otherUsers {
            let count = panel == .connections ? overview.value?.objectTotals.connections : nil
            let total = count.map { " It reports \($0.grouped) in total." } ?? ""
            if count != 0 { return "The broker lists no \(things): its statistics are disabled.\(total)" }
        }
        if let owner = ownerOfTotals {
            if panel.hides == .otherUsers {
                return "User \(owner) has no \(things). The 'monitoring' tag is required to see others."
            }
            if vhosts.value?.isEmpty == false { return "There are no \(things) in the vhosts of user \(owner)." }
        }
        if let hidden = hidden(from: panel) { return "No \(things) are visible to this user: \(hidden)." }
        // The user's permissions are known only once the vhosts have arrived.
        if capabilities?.user != nil, vhosts.sampledAt == nil, vhosts.error == nil { return "Loading …" }
        return "There are no \(things)."
    }
}
