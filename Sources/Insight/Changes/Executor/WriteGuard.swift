import WarrenBasics
package import WarrenConfig

/// Decides whether changes to the broker are allowed at all, before any confirmation.
package struct WriteGuard: Hashable, Sendable {
    /// Whether the console was opened read-only.
    package var isReadOnly: Bool
    /// While it is closed, changes are refused. The user opens it for a limited time with `:unlock`.
    package var lock: Lock
    /// The name of the context, if its configuration makes it read-only.
    package var readOnlyContext: String?

    package init(isReadOnly: Bool, lock: Lock, readOnlyContext: String? = nil) {
        self.isReadOnly = isReadOnly
        self.lock = lock
        self.readOnlyContext = readOnlyContext
    }

    /// Why changes are refused at a time; `nil` if they are allowed.
    package func refusal(at now: Duration) -> String? {
        if let readOnlyContext { return "\(readOnlyContext) is read-only (read_only in config.yaml)" }
        if isReadOnly { return "this console is read-only (--read-only)" }
        if lock.isClosed(at: now) { return "\(lock.name) is locked; \(unlockHint)" }
        return nil
    }

    private var unlockHint: String { ":unlock \(lock.name) unlocks it for \(Figures.age(Lock.openTime))" }
}
