import WarrenBasics

/// Protects a broker from accidental changes. While the lock is closed, nothing can be changed there.
///
/// Brokers on other machines start locked. The user unlocks one by typing its name.
package struct Lock: Hashable, Sendable {
    /// How long an endpoint stays unlocked.
    package static let openTime: Duration = .seconds(15 * 60)

    /// The lock for an endpoint that may always be changed. It never closes.
    package static let open = Lock(name: "", closes: false)

    /// The name that `:unlock` requires: the context's name, or the endpoint's host.
    package let name: String
    /// False for an endpoint that is never locked.
    private let closes: Bool
    private var openUntil: Duration?

    private init(name: String, closes: Bool) {
        self.name = name
        self.closes = closes
    }

    /// Creates a lock that is closed unless the endpoint is on this machine. The context's `locked` setting overrides
    /// that.
    package init(name: String, isLoopback: Bool, locked: Bool? = nil) {
        let isLockedByDefault = !isLoopback
        self.init(name: name, closes: locked ?? isLockedByDefault)
    }

    /// Whether the lock is closed at the time `now`, so that changes are refused.
    package func isClosed(at now: Duration) -> Bool { closes && openFor(at: now) == nil }

    /// Why a command must not change the broker; nil if it may. `unlock` lists the names given with `--unlock`.
    package func refusal(unlock: [String]) -> String? {
        closes && !unlock.contains(name) ? "\(name) is locked; add --unlock \(name.shellWord)" : nil
    }

    /// The time left until the lock closes again; `nil` if it is closed already or never closes.
    package func openFor(at now: Duration) -> Duration? {
        guard closes, let openUntil, openUntil > now else { return nil }
        return openUntil - now
    }

    /// Opens the lock for ``openTime`` if the name matches. Returns whether it matched.
    package mutating func unlock(_ name: String, at now: Duration) -> Bool {
        guard name == self.name else { return false }
        openUntil = now + Self.openTime
        return true
    }
}
