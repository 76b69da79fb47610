import WarrenManagementModel
import WarrenMonitor

/// Identifies an object that a panel lists.
struct ObjectRef: Hashable, Sendable {
    /// The panel that lists it.
    let panel: PanelID
    /// Its vhost is empty if it belongs to none, such as a node.
    let id: ObjectID
    /// Its kind. It distinguishes an exchange from the tree that starts there, and a policy from an operator policy of
    /// the same name.
    let noun: String

    init(_ panel: PanelID, _ id: ObjectID, noun: String? = nil) {
        self.panel = panel
        self.id = id
        self.noun = noun ?? panel.noun ?? ""
    }

    func charts(_ monitor: MonitorState) -> [TimeChart] { panel.list?.charts(self, monitor) ?? [] }

    func relatedObjects(_ state: ConsoleState) -> RelatedObjects {
        panel.list?.relatedObjects(self, state) ?? .queues("Queues", state)
    }

    /// Its name for a person. Only the default exchange and the tree of all exchanges have none.
    var name: String {
        guard id.name.isEmpty else { return id.name }
        return id.vhost.isEmpty ? "of all exchanges" : "(default)"
    }
}
