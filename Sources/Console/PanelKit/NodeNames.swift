/// The names of a cluster's nodes, each with a short name that is still unique: "warren2" of "warren2@localhost",
/// "mq-2" of "rabbit@mq-2".
package struct NodeNames: Hashable, Sendable {
    private struct Name: Hashable { var whole: String; var short: String }

    private let names: [Name]

    package init(_ names: [String]) {
        let parts = names.map { $0.split(separator: "@", maxSplits: 1) }
        guard names.count > 1, parts.allSatisfy({ $0.count == 2 }) else {
            self.names = []
            return
        }
        let isOneHost = Set(parts.map { $0[1] }).count == 1
        let isOneUser = Set(parts.map { $0[0] }).count == 1
        guard isOneHost || isOneUser else {
            self.names = []
            return
        }
        self.names = zip(names, parts).map { Name(whole: $0, short: String($1[isOneHost ? 0 : 1])) }
    }

    /// A text with full node names if it fits in a width, else with short ones.
    package func fit(_ text: String, _ width: Int) -> String {
        guard TextWidth.of(text) > width else { return text }
        return names.first { $0.whole == text }?.short ?? names.reduce(text) { $0.replacing($1.whole, with: $1.short) }
    }
}

extension PanelContext {
    /// The full and short names of the nodes.
    package var nodeNames: NodeNames { NodeNames(monitor.cluster.nodes.map(\.name)) }
}
