import WarrenBasics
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
        case .otherUsers: return ownerOfTotals.map { restrictedUser in "only for user \(restrictedUser)" }
        case .otherVhosts:
            let listsAllVhosts = wantedQueues.vhost == nil
            guard listsAllVhosts, let vhosts = vhosts.value else { return nil }
            let forbiddenVhosts = vhosts.filter(\.isClosed).map(\.name)
            guard let first = forbiddenVhosts.first else {
                if vhosts.isEmpty { return "no permission in any vhost" }
                // Without the tag 'monitoring' the broker does not name the other vhosts.
                return ownerOfTotals.map { restrictedUser in "only the vhosts of user \(restrictedUser)" }
            }
            return "no permission in vhost \(first)"
                + Figures.andMore(forbiddenVhosts.count - 1)
        }
    }

    /// The text of an empty list. It names any reason why there may be objects that are not listed: the broker's
    /// statistics are disabled, or the user lacks a tag or a permission.
    package func emptyText(_ panel: PanelID) -> String {
        let plural = panel.plural
        let listsClients = panel.hides == .otherUsers
        if areStatisticsOff, listsClients {
            let reportedCount = panel == .connections ? overview.value?.objectTotals.connections : nil
            let total = reportedCount.map { " It reports \($0.grouped) in total." } ?? ""
            let areKnownToBeNone = reportedCount == 0
            if !areKnownToBeNone { return "The broker lists no \(plural): its statistics are disabled.\(total)" }
        }
        // A user without the `monitoring` tag sees only their own clients and vhosts.
        if let restrictedUser = ownerOfTotals {
            if listsClients {
                return "User \(restrictedUser) has no \(plural). The 'monitoring' tag is required to see others."
            }
            if vhosts.value?.isEmpty == false {
                return "There are no \(plural) in the vhosts of user \(restrictedUser)."
            }
        }
        if let hidden = hidden(from: panel) { return "No \(plural) are visible to this user: \(hidden)." }
        // The user's permissions are known only once the vhosts have arrived.
        let areVhostsPending = vhosts.sampledAt == nil && vhosts.error == nil
        if capabilities?.user != nil, areVhostsPending { return "Loading …" }
        return "There are no \(plural)."
    }
}
