package import WarrenBasics

extension Figures {
    /// Lists the first `limit` names and counts the rest: "a, b and 3 more".
    package static func some(_ names: [String], limit: Int = 5) -> String {
        names.prefix(limit).joined(separator: ", ")
            + (names.count > limit ? " and \((names.count - limit).grouped) more" : "")
    }
}
