import WarrenDiagnosis
import WarrenMonitor
import WarrenTerminal

/// Gives the nodes in a text their short names where the full ones do not fit.
package struct NodeNames: Hashable, Sendable {
    private let short: ShortNames

    package init(_ names: [String]) { short = ShortNames(names) }

    /// A text with full node names if it fits in a width, else with short ones.
    package func fit(_ text: String, _ width: Int) -> String {
        short.isPreferred || TextWidth.of(text) > width ? short.shorten(text) : text
    }
}

extension PanelContext {
    /// The full and short names of the nodes.
    package var nodeNames: NodeNames { NodeNames(monitor.cluster.nodes.map(\.name)) }
}
