extension Sequence {
    /// The first element for each key, in the order of the sequence.
    package func uniqued<Key: Hashable>(on key: (Element) -> Key) -> [Element] {
        var seen: Set<Key> = []
        return filter { seen.insert(key($0)).inserted }
    }

    package func uniqued() -> [Element] where Element: Hashable { uniqued { $0 } }
}
