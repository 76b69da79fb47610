/// What a user may do in a vhost: an item of `/api/permissions` (RabbitMQ, "Access Control").
///
/// Each right is a regular expression that matches anywhere in the names of queues and exchanges; an empty one matches
/// no name.
package struct PermissionInfo: Hashable, Sendable, Codable {
    package var user: String
    package var vhost: String
    /// The pattern for the queues and exchanges that the user may declare and delete.
    package var configure: String
    /// The pattern for the exchanges that the user may publish to, and for the destinations of the user's bindings.
    package var write: String
    /// The pattern for the queues that the user may consume from and purge, and for the source exchanges of the user's
    /// bindings.
    package var read: String

    /// Creates a permission, which allows everything by default.
    package init(user: String, vhost: String, configure: String = ".*", write: String = ".*", read: String = ".*") {
        self.user = user
        self.vhost = vhost
        self.configure = configure
        self.write = write
        self.read = read
    }
}

/// Which routing keys a user may use on a topic exchange: an item of `/api/topic-permissions` (RabbitMQ, "Access
/// Control": topic authorisation). A user without a topic permission may use any routing key.
///
/// `{username}` and `{vhost}` in an expression stand for the names of the user and of the vhost.
package struct TopicPermissionInfo: Hashable, Sendable, Codable {
    package var user: String
    /// The exchange's vhost.
    package var vhost: String
    package var exchange: String
    /// The regular expression for the routing keys of publishes.
    package var write: String
    /// The regular expression for the routing keys of bindings.
    package var read: String

    package init(user: String, vhost: String, exchange: String, write: String, read: String) {
        self.user = user
        self.vhost = vhost
        self.exchange = exchange
        self.write = write
        self.read = read
    }
}
