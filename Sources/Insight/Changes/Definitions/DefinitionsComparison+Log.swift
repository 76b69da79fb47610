import Foundation
import WarrenBasics
package import WarrenManagementModel

extension DefinitionsComparison {
    /// The differences under a heading for each effect, then the notes and the summary.
    package var lines: [String] {
        // The headings are in the order of `Difference.Effect.label.rank`.
        let headings = [
            "An import adds:", "An import changes (here → source):", "An import cannot change (here → source):",
            "Only on this broker; an import keeps them:",
        ]
        let groups = headings.enumerated().flatMap { rank, heading in
            let lines = differences.filter { $0.effect.label.rank == rank }.map { "  " + $0.line }
            return lines.isEmpty ? [] : [heading] + lines
        }
        return groups + notes + [summary.capitalizedFirst + "."]
    }

    /// What an import sends, for the action log: a count for each kind.
    package var sentCountsByKind: [String: JSONValue] {
        Dictionary(grouping: differences.filter(\.isSent), by: \.item.id.kind.noun).mapValues { .integer($0.count) }
    }
}
