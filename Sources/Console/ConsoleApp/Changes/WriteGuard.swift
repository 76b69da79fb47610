/// Decides whether changes of the broker are allowed at all, before any confirmation.
struct WriteGuard: Hashable, Sendable {
    /// Whether the console was opened read-only.
    var isReadOnly: Bool
    /// The endpoint's lock.
    var lock: Lock
    /// The name of the context, if its configuration makes it read-only.
    var readOnlyContext: String?

    /// Why changes are refused at a time; `nil` if they are allowed.
    func refusal(at now: Duration) -> String? {
        if let readOnlyContext { return "\(readOnlyContext) is read-only (read_only in config.yaml)" }
        if isReadOnly { return "this console is read-only (--read-only)" }
        if lock.isClosed(at: now) { return "\(lock.name) is locked; \(opening)" }
        return nil
    }

    /// How the user opens the lock.
    private var opening: String { ":unlock \(lock.name) opens it for \(Figures.age(Lock.openTime))" }
}
