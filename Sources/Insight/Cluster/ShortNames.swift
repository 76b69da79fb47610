/// The short name of each node of a cluster: the part of its name that differs from the names of the others.
///
/// | Name | Short name |
/// | --- | --- |
/// | `warren2@localhost` | `warren2` |
/// | `rabbit@mq-2` | `mq-2` |
/// | `rabbit@orders-mq-server-1.orders-mq-nodes.prod` | `server-1` |
package struct ShortNames: Hashable, Sendable {
    private struct Name: Hashable {
        let whole, short: String
    }

    private static let separators: Set<Character> = ["@", ".", "-", "_"]

    /// Full names longer than this are hard to tell apart, so the short names are preferred.
    private static let maxLength = 32

    /// Sorted longest first, so that ``shorten(_:)`` does not replace a name that is only the prefix of another.
    private let names: [Name]

    /// Shortens the full names of all nodes of a cluster. A single node is named after its host, without the domain.
    package init(_ names: [String]) {
        let distinct = Array(Set(names))
        let short = distinct.count == 1 ? distinct.map(Self.host) : Self.differences(of: distinct)
        self.names = zip(distinct, short).filter { !$0.isEmpty && !$1.isEmpty }.map(Name.init)
            .sorted { ($0.whole.count, $0.whole) > ($1.whole.count, $1.whole) }
    }

    /// Whether the full names are so long that the short ones are better even where there is room.
    package var isPreferred: Bool { names.contains { $0.whole.count > Self.maxLength } }

    /// Replaces each full node name in a text with its short name.
    package func shorten(_ text: String) -> String {
        if let name = names.first(where: { $0.whole == text }) { return name.short }
        return names.reduce(text) { shortened, name in shortened.replacing(name.whole, with: name.short) }
    }

    /// The host without its domain: `mq-1` for `rabbit@mq-1.example.com`. A name whose host has no domain, or is an IP
    /// address, is returned unchanged.
    private static func host(of name: String) -> String {
        guard let host = name.split(separator: "@").dropFirst().first, host.first?.isLetter == true, host.contains(".")
        else { return name }
        return String(host.prefix { $0 != "." })
    }

    /// Removes the leading and trailing words that all names have in common. Returns the names unchanged if the results
    /// would not be distinct.
    private static func differences(of names: [String]) -> [String] {
        let wordsByName = names.map(words)
        guard let firstWords = wordsByName.first, let minWordCount = wordsByName.map(\.count).min(), minWordCount > 0
        else { return names }
        // At least one word of each name must remain.
        let sharedPrefix = (0..<minWordCount - 1).prefix { index in
            wordsByName.allSatisfy { nameWords in nameWords[index] == firstWords[index] }
        }
        var start = sharedPrefix.count
        let sharedSuffix = (1..<minWordCount - start).prefix { fromEnd in
            let expectedWord = firstWords[firstWords.count - fromEnd]
            return wordsByName.allSatisfy { nameWords in nameWords[nameWords.count - fromEnd] == expectedWord }
        }
        let suffixLength = sharedSuffix.count
        // A short name should not start with a number, so `mq-2` is not shortened to `2`. Add shared words back until
        // every name starts with a letter, but do not go back past the "@".
        while start > 0, firstWords[start - 1].last != "@",
            wordsByName.contains(where: { $0[start].first?.isLetter != true })
        {
            start -= 1
        }
        let shortNames = wordsByName.map { nameWords in
            let middle = nameWords[start..<nameWords.count - suffixLength].joined()
            // A word includes the separator after it, which must go if the following words were removed.
            let endsWithSeparator = suffixLength > 0
            return endsWithSeparator ? String(middle.dropLast()) : middle
        }
        return Set(shortNames).count == names.count ? shortNames : names
    }

    /// Splits a name into words, each of which includes the separator that follows it.
    private static func words(of name: String) -> [Substring] {
        var words: [Substring] = []
        var rest = name[...]
        while !rest.isEmpty {
            let separatorIndex = rest.firstIndex(where: separators.contains)
            let end = separatorIndex.map(rest.index(after:)) ?? rest.endIndex
            words.append(rest[..<end])
            rest = rest[end...]
        }
        return words
    }
}
