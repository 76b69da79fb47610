/// Callbacks through which a connection gets information that changes over time.
package final class ConnectionHooks: Hashable, Sendable {
    /// Returns why no connection may be opened now, such as a tunnel that is down; nil if there is no such reason.
    let obstacle: @Sendable () -> String?
    /// Returns the current token, which replaces the password; nil if there is none at the moment. It is called once a
    /// second, so it must cache the token until shortly before it expires.
    let token: (@Sendable () async -> String?)?

    /// Both closures may be called from any thread.
    package init(obstacle: @escaping @Sendable () -> String?, token: (@Sendable () async -> String?)? = nil) {
        self.obstacle = obstacle
        self.token = token
    }

    /// Closures cannot be compared, so only the same object is equal.
    package static func == (left: ConnectionHooks, right: ConnectionHooks) -> Bool { left === right }
    /// Hashes the object's identity, to be consistent with `==`.
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
