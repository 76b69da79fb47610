import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// Commands that take the name of an object, such as `:purge orders.eu`.
extension ConsoleState {
    /// The objects in a panel's list that have been read from the broker so far; empty if the panel has no list.
    func objects(in panel: PanelID) -> [ObjectRef] { panel.listing?.objects(self) ?? [] }

    /// Opens the object that a command names, and performs the action on it.
    mutating func run(_ action: Action, on name: String) -> [Effect] {
        let panels = action.panelsForNameLookup
        // The first panel that has loaded an object of this name decides. Failing that, the object may be unlisted.
        let loadedMatches = panels.map { loadedObjects(named: name, in: $0) }.first { !$0.isEmpty }
        let matches = loadedMatches ?? panels.compactMap { unlistedObject(named: name, in: $0) }
        guard let target = matches.first else { return refuseUnknownName(name, for: action) }
        // Refuse a name that exists in several vhosts. Two matches with the same ID are not ambiguous: they are a
        // policy and an operator policy, and the command applies to the policy, which comes first.
        if let loadedMatches, loadedMatches.contains(where: { $0.id != target.id }) {
            let vhosts = matches.filter { !$0.id.vhost.isEmpty }.map { ":vhost \($0.id.vhost)" }.joined(separator: ", ")
            return refuse("\(matches.count) vhosts contain \(name). Select one first: \(vhosts).")
        }
        let effects = open(target)
        // A command such as `:queues NAME` only opens the object.
        if case .object = action.naming { return effects }
        return effects + perform(action)
    }

    private func loadedObjects(named name: String, in panel: PanelID) -> [ObjectRef] {
        panel.listing?.arranger.objects(named: name, monitor)
            ?? objects(in: panel).filter { $0.id.name.exact == name.exact }
    }

    private mutating func refuseUnknownName(_ name: String, for action: Action) -> [Effect] {
        let nouns = action.panelsForNameLookup.compactMap(\.noun).joined(separator: " or ")
        let hint = Spelling.didYouMean(name, among: action.panelsForNameLookup.flatMap(objects).map(\.id.name))
        // The object may be new: refresh, so that the next attempt finds it.
        return refuse("Unknown \(nouns) \(name). \(hint ?? "Tab lists them all.")") + [.monitor(.refresh)]
    }

    /// A reference to an object that is not in the loaded list but may still exist. Nil if that list is complete and
    /// current, because the object then does not exist. An unverified reference is safe, because the action reads the
    /// object from the broker before it does anything else.
    private func unlistedObject(named name: String, in panel: PanelID) -> ObjectRef? {
        guard let listing = panel.listing else { return nil }
        // Only the open panel's data is polled, so the list of another panel may be out of date.
        let isPolled = panel.resources.isSubset(of: self.panel.resources)
        let isListCompleteAndCurrent =
            isPolled && listing.scope(self)?.isWhole == true && !listing.arranger.isFiltered(monitor)
        if isListCompleteAndCurrent { return nil }
        return listing.unlisted(ObjectID(vhost: pageRequest.vhost ?? "/", name: name))
    }

    /// Returns the fault with full node names. The user may abbreviate a node's name to any unambiguous prefix.
    func withFullNodeNames(_ fault: Fault) -> Fault {
        func fullName(_ name: String) -> String {
            let names = monitor.cluster.nodes.map(\.name)
            if names.contains(name) { return name }
            let matches = names.filter { $0.hasPrefix(name) }
            return matches.count == 1 ? matches[0] : name
        }
        return switch fault {
        case .node(let name, let fault): .node(fullName(name), fault)
        case .link(let one, let other, let fault): .link(fullName(one), fullName(other), fault)
        }
    }

    /// Shows `text` as an error in the status line. Returns no effects, so that a caller can `return refuse(…)`.
    mutating func refuse(_ text: String) -> [Effect] {
        status = StatusMessage(outcome: .failed, text: text)
        return []
    }
}
