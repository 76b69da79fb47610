/// Callbacks that can prevent a connection from being opened, and that supply its current login token.
package final class ConnectionHooks: Hashable, Sendable {
    /// Returns why no connection may be opened now, such as a tunnel that is down; nil if there is no such reason.
    let obstacle: @Sendable () -> String?
    /// Returns the current token, which replaces the password; nil if there is none at the moment. An open connection
    /// calls this once a second, so the closure should return a cached token until that is about to expire.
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
