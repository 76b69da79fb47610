/// Reads the Failover panel from the lines of a screen.
enum FailoverScreen {
    /// The words of a node's line on the panel; the last word is the node's current state.
    static func lane(_ node: String, on screen: [String]) -> [Substring]? {
        screen.map { $0.split(whereSeparator: "│ ".contains) }.first { words in
            words.count > 2 && words[0] == node && words[1].allSatisfy { "█▒─·×+!/?".contains($0) }
        }
    }

    /// The outage times at the right of the queues: "84 ms", or "3.3 s…" while the outage lasts.
    static func outages(on screen: [String]) -> [String] {
        screen.compactMap { line in
            let words = line.split(whereSeparator: "│ ".contains)
            guard words.contains(where: { ["quorum", "classic", "mirrored"].contains($0) }), words.count > 3,
                words.last == "ms" || words.last == "s" || words.last?.hasSuffix("…") == true,
                Double(words[words.count - 2]) != nil
            else { return nil }
            return words.suffix(2).joined(separator: " ")
        }
    }
}
