import WarrenCluster
import WarrenDiagnosis
import WarrenMonitor
import WarrenTerminal

/// Shortens the node names in a text when the full names do not fit.
package struct NodeNames: Hashable, Sendable {
    private let short: ShortNames

    package init(_ names: [String]) { short = ShortNames(names) }

    /// Returns the text with short node names if it is wider than `width` or short names are preferred, and otherwise
    /// unchanged. Pass a width of 0 to always shorten the names.
    package func fit(_ text: String, _ width: Int) -> String {
        short.isPreferred || TextWidth.of(text) > width ? short.shorten(text) : text
    }
}

extension PanelContext {
    package var nodeNames: NodeNames { NodeNames(monitor.cluster.nodes.map(\.name)) }
}
