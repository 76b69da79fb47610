package import WarrenBasics

extension Figures {
    /// Lists the first `limit` names and counts the rest: "a, b and 3 more".
    package static func some(_ names: [String], limit: Int = 5) -> String {
        let listedNames = names.prefix(limit).joined(separator: ", ")
        guard names.count > limit else { return listedNames }
        return "\(listedNames) and \((names.count - limit).grouped) more"
    }
}
