package import WarrenManagementModel

/// Identifies an object that a panel lists.
package struct ObjectRef: Hashable, Sendable {
    /// The panel that lists it.
    package let panel: PanelID
    /// Its vhost is empty if it belongs to none, such as a node.
    package let id: ObjectID
    /// The kind of object, such as "queue". It distinguishes objects with the same ID: an exchange from the tree of its
    /// bindings, or a policy from an operator policy.
    package let noun: String
    package let presentation: Presentation

    /// What the detail view of a reference shows.
    package enum Presentation: Sendable {
        case object
        /// The tree of bindings that starts at the object.
        case tree
    }

    package init(_ panel: PanelID, _ id: ObjectID, noun: String? = nil, presentation: Presentation = .object) {
        self.panel = panel
        self.id = id
        self.noun = noun ?? panel.noun ?? ""
        self.presentation = presentation
    }

    /// The name that is shown after ``noun``. Two objects have an empty name and get a substitute: the default
    /// exchange, and the binding tree of all exchanges. The tree is recognised by its empty vhost.
    package var name: String {
        guard id.name.isEmpty else { return id.name }
        let isTreeOfAllExchanges = id.vhost.isEmpty
        return isTreeOfAllExchanges ? "of all exchanges" : "(default)"
    }
}

extension ObjectRef {
    package static func queue(_ id: QueueID) -> ObjectRef { ObjectRef(.queues, id) }
    package static func exchange(_ id: ObjectID) -> ObjectRef { ObjectRef(.exchanges, id) }
    package static func stream(_ id: QueueID) -> ObjectRef { ObjectRef(.streams, id) }
    package static func channel(_ name: String) -> ObjectRef { ObjectRef(.channels, ObjectID(vhost: "", name: name)) }
    package static func connection(_ name: String) -> ObjectRef {
        ObjectRef(.connections, ObjectID(vhost: "", name: name))
    }
    package static func node(_ name: String) -> ObjectRef { ObjectRef(.nodes, ObjectID(vhost: "", name: name)) }
    package static func user(_ name: String) -> ObjectRef { ObjectRef(.users, ObjectID(vhost: "", name: name)) }
    package static func vhost(_ name: String) -> ObjectRef { ObjectRef(.vhosts, ObjectID(vhost: "", name: name)) }
}
