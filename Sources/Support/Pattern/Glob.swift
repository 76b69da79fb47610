/// A text in which `*` stands for any text.
package struct Glob: Hashable, Sendable {
    /// The texts between the stars.
    private let parts: [[UInt8]]

    /// Every text is a valid glob.
    package init(_ text: some StringProtocol) {
        parts = Array(text.utf8).split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false).map(Array.init)
    }

    /// Whether the whole text matches, byte for byte.
    package func matches(_ text: String) -> Bool {
        guard parts.count > 1, let first = parts.first, let last = parts.last else {
            return parts.first?.elementsEqual(text.utf8) == true
        }
        guard text.utf8.starts(with: first) else { return false }
        var rest = Array(text.utf8).dropFirst(first.count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.suffix(last.count).elementsEqual(last)
    }
}
