/// A simple pattern in which `*` matches any text, such as "metrics.*".
package struct Glob: Hashable, Sendable {
    /// The texts between the stars.
    private let parts: [[UInt8]]

    /// Parses a pattern. This cannot fail, because every text is a valid glob.
    package init(_ text: some StringProtocol) {
        parts = Array(text.utf8).split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false).map(Array.init)
    }

    /// Whether the whole text matches, byte for byte.
    package func matches(_ text: String) -> Bool {
        guard parts.count > 1, let prefix = parts.first, let suffix = parts.last else {
            // The pattern has no star, so the text must equal it.
            return parts.first?.elementsEqual(text.utf8) == true
        }
        guard text.utf8.starts(with: prefix) else { return false }
        var rest = Array(text.utf8).dropFirst(prefix.count)
        // Find the middle parts in order. Taking the earliest match of each leaves the most text for the others.
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let range = rest.firstRange(of: part) else { return false }
            rest = rest[range.upperBound...]
        }
        return rest.suffix(suffix.count).elementsEqual(suffix)
    }
}
