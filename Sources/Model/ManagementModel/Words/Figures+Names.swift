package import WarrenBasics

extension Figures {
    /// Lists the first `limit` names and counts the rest: "a, b and 3 more".
    package static func some(_ names: [String], limit: Int = 5) -> String {
        names.prefix(limit).joined(separator: ", ") + andMore(names.count - limit)
    }

    /// "and 3 more" between `before` and `after`; empty if `count` is not above 0.
    package static func andMore(_ count: Int, before: String = " ", after: String = "") -> String {
        count > 0 ? "\(before)and \(count.grouped) more\(after)" : ""
    }
}

extension [String] {
    /// "a", "a and b", "a, b and 3 more".
    package var listed: String {
        count > 2 ? Figures.some(self, limit: 2) : joined(separator: " and ")
    }
}
