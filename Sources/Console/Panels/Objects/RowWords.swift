import Terminal

/// The explanation of a row for the user.
struct RowWords: Hashable {
    var text: String
    /// A second sentence, shown if there is room.
    var more: String?
    var role: ThemeRole

    /// The text in at most `limit` lines; the second sentence only if it fits completely.
    func lines(width: Int, limit: Int) -> [String] {
        if let more {
            let all = TextWidth.wrap(text + " " + more, width, limit: limit + 1)
            if all.count <= limit { return all }
        }
        let lines = TextWidth.wrap(text, width, limit: limit + 1)
        guard lines.count > limit, limit > 0 else { return lines }
        return lines.prefix(limit - 1) + [TextWidth.cutEnd(lines[limit - 1] + " …", width)]
    }
}
