/// Finds the routing keys that two topic patterns both match: `order.*` and `*.eu` share `order.eu`.
struct TopicOverlap {
    private typealias Words = ArraySlice<Substring>

    /// The remaining steps of the search. It is limited because the work doubles with each `#`.
    private var stepsLeft = 2_000
    private var sharedPatterns: Set<[Substring]> = []

    /// The patterns that together match exactly the keys that both patterns match; empty if there are no such keys. Nil
    /// if the search runs out of steps, or if a result is too long for a binding key.
    static func patterns(_ one: String, _ other: String) -> Set<String>? {
        var overlap = TopicOverlap()
        overlap.walk(words(one), words(other), after: [])
        // Discard the pattern that consists of one empty word. It cannot be written as a binding key, because "" means
        // a key with no words at all.
        let patterns = Set(overlap.sharedPatterns.subtracting([[""]]).map { $0.joined(separator: ".") })
        let isComplete = overlap.stepsLeft >= 0
        let maxKeyBytes = 255
        guard isComplete, patterns.allSatisfy({ $0.utf8.count <= maxKeyBytes }) else { return nil }
        return patterns
    }

    private static func words(_ pattern: String) -> Words {
        pattern.isEmpty ? [] : pattern.split(separator: ".", omittingEmptySubsequences: false)[...]
    }

    /// Matches the remaining words of both patterns against each other, and adds each complete match to
    /// ``sharedPatterns``. `shared` is the common pattern built so far.
    private mutating func walk(_ one: Words, _ other: Words, after shared: [Substring]) {
        stepsLeft -= 1
        guard stepsLeft >= 0 else { return }
        switch (one.first, other.first) {
        case (nil, nil): sharedPatterns.insert(shared)
        case ("#", "#"):
            // Both patterns are at a `#`, so the shared pattern gets a `#` too. Either `#` may then end first, so try
            // both.
            let shared = shared.last == "#" ? shared : shared + ["#"]
            walk(one.dropFirst(), other, after: shared)
            walk(one, other.dropFirst(), after: shared)
        case ("#", let word):
            // The `#` either ends here, or matches the other pattern's word.
            walk(one.dropFirst(), other, after: shared)
            if let word { walk(one, other.dropFirst(), after: shared + [word]) }
        case (_, "#"): walk(other, one, after: shared)
        case (let left?, let right?) where left == right || left == "*" || right == "*":
            let moreSpecificWord = left == "*" ? right : left
            walk(one.dropFirst(), other.dropFirst(), after: shared + [moreSpecificWord])
        default: break
        }
    }
}
