/// The identity of a queue or an exchange: its vhost and name. The console remembers a selection by this ID, never by
/// row number.
package struct ObjectID: Hashable, Sendable, Codable, Comparable {
    package var vhost: String
    package var name: String

    package init(vhost: String, name: String) {
        self.vhost = vhost
        self.name = name
    }

    /// Whether both names have the same bytes; see ``ExactName``.
    package static func == (left: ObjectID, right: ObjectID) -> Bool {
        left.name.exact == right.name.exact && left.vhost.exact == right.vhost.exact
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(vhost.exact)
        hasher.combine(name.exact)
    }

    /// Orders IDs by vhost, and then by name.
    package static func < (left: ObjectID, right: ObjectID) -> Bool {
        if left.vhost.exact == right.vhost.exact { return left.name.exact < right.name.exact }
        return left.vhost.exact < right.vhost.exact
    }
}

/// A queue's identity.
package typealias QueueID = ObjectID
