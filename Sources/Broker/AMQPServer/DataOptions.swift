package import WarrenJournal

/// Where a node keeps its durable state, and how safely.
package struct DataOptions: Sendable {
    /// The directory; created if missing.
    package var path: String
    /// When a write counts as durable.
    package var sync: FileStorage.Sync
    /// Whether to start without the damaged parts of the journal instead of refusing to start.
    package var salvages: Bool

    package init(path: String, sync: FileStorage.Sync = .always, salvages: Bool = false) {
        self.path = path
        self.sync = sync
        self.salvages = salvages
    }
}
