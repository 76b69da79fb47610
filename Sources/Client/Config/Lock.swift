/// The lock of an endpoint: while it is closed, nothing there can be changed. Endpoints on other machines start locked,
/// to prevent changes in production by mistake: the user must type its name first.
package struct Lock: Hashable, Sendable {
    /// How long an endpoint stays unlocked.
    package static let openTime: Duration = .seconds(15 * 60)

    /// An endpoint that is never locked.
    package static let open = Lock(name: "", closes: false)

    /// The name that `:unlock` requires: the context's name, or the endpoint's host.
    package let name: String
    /// Whether there is a lock at all.
    private let closes: Bool
    private var openUntil: Duration?

    private init(name: String, closes: Bool) {
        self.name = name
        self.closes = closes
    }

    /// The lock of an endpoint at the start: closed unless the endpoint is on this machine. `locked` from the context
    /// overrides that.
    package init(name: String, isLoopback: Bool, locked: Bool? = nil) {
        self.init(name: name, closes: locked ?? !isLoopback)
    }

    /// Whether it is closed at a time.
    package func isClosed(at now: Duration) -> Bool { closes && openFor(at: now) == nil }

    /// How long it remains open; `nil` if it is closed or never locked.
    package func openFor(at now: Duration) -> Duration? {
        guard closes, let openUntil, openUntil > now else { return nil }
        return openUntil - now
    }

    /// Opens it for ``openTime`` if the name is right. Returns whether it is.
    package mutating func unlock(_ name: String, at now: Duration) -> Bool {
        guard name == self.name else { return false }
        openUntil = now + Self.openTime
        return true
    }
}
