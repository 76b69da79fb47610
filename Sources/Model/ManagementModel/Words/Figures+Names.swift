package import WarrenBasics

extension Figures {
    /// The first few names; the others are counted.
    package static func some(_ names: [String], limit: Int = 5) -> String {
        names.prefix(limit).joined(separator: ", ")
            + (names.count > limit ? " and \((names.count - limit).grouped) more" : "")
    }
}
