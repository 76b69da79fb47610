import WarrenBasics
import WarrenManagementModel

/// An object as it was last listed, with its figures over time.
struct Tracked<Info: Sendable>: Sendable {
    @Indirect var info: Info
    var history = Timeline<StatsSample>()
    /// Whether the broker has been asked for the history that it stores for this object.
    var hasPast = false
    /// Whether that request brought no samples.
    var lacksSamples = false
    /// When the object was last requested alone, and when such a request was last answered.
    var askedAt, answeredAt: Seconds?
}

extension Dictionary {
    /// Keeps exactly the objects of a list. Those that were there keep their history. If several items have the same key,
    /// only the first counts.
    ///
    /// - Parameters:
    ///   - new: Creates the entry for an item that is not in the table yet.
    ///   - update: Applies an item to its entry, whether that entry is new or not.
    mutating func replace<Item>(
        by list: [Item], key: (Item) -> Key, new: (Item) -> Value, update: (inout Value, Item) -> Void
    ) {
        var listedKeys = Set<Key>(minimumCapacity: list.count)
        for item in list {
            let key = key(item)
            if listedKeys.insert(key).inserted { update(&self[key, default: new(item)], item) }
        }
        guard count > listedKeys.count else { return }
        for key in keys.filter({ !listedKeys.contains($0) }) { self[key] = nil }
    }
}
