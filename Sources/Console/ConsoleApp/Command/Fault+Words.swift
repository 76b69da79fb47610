import WarrenManagementModel

/// Faults as they are typed: "crash warren2", "cut warren1 warren2".
extension Fault {
    /// The verbs that take two nodes.
    static let linkVerbs: [String: LinkFault] = ["cut": .cut, "slow": .slow, "heal": .heal]

    /// All verbs, in the order in which Tab offers them. "heal" is already among those for a node.
    static let verbs = NodeFault.allCases.map(\.rawValue) + ["cut", "slow"]

    /// Parses a typed fault; nil if the words do not describe one.
    init?(words: String) {
        let parts = words.split(whereSeparator: \.isWhitespace).map(String.init)
        guard let verb = parts.first else { return nil }
        if let fault = NodeFault(rawValue: verb), parts.count == 2 {
            self = .node(parts[1], fault)
        } else if let fault = Self.linkVerbs[verb], parts.count == 3, parts[1] != parts[2] {
            self = .link(parts[1], parts[2], fault)
        } else {
            return nil
        }
    }
}
