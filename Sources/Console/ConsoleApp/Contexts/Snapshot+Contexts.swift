import WarrenAdminPanels
import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
package import WarrenTerminal

extension Snapshot {
    /// Reads a summary of every context concurrently, and renders the Contexts panel at the given size. A context that
    /// cannot be read is listed with its error.
    package static func contexts(of directory: BrokerDirectory, settings: ConsoleSettings, size: Size) async -> Snapshot
    {
        var state = ConsoleState(settings: settings, monitor: MonitorState(endpoints: []), size: size, panel: .contexts)
        state.isSnapshot = true
        let start = ContinuousClock.now
        await withTaskGroup(of: (String, Result<BrokerSummary, EndpointError>).self) { group in
            for name in settings.contexts.map(\.name) {
                group.addTask {
                    var reader = BrokerSummaryReader()
                    return (name, await directory.readSummary(of: name, with: &reader).map(\.summary))
                }
            }
            for await (name, result) in group {
                _ = state.update(.news([.storeSummary(of: name, result)]), at: .now - start)
            }
        }
        return Snapshot(state: state, replacementText: contextsText(state, columns: size.columns))
    }

    /// The table of contexts, followed by their problems. The header is left out, because it is about one broker.
    private static func contextsText(_ state: ConsoleState, columns: Int) -> String {
        var canvas = Canvas(Size(columns: columns, rows: state.list.rows.count + 1), theme: state.theme)
        let area = Rect(column: 0, row: 0, columns: canvas.size.columns, rows: canvas.size.rows)
        ObjectListView.drawTable(state.list, state, in: area, offset: 0, selected: nil, &canvas)
        let problems = state.contextList.lines.flatMap { line in
            line.problems.map { " ! \(line.label.name): \($0.problem.sentence)".visible }
        }
        return ([canvas.frame.text] + problems).joined(separator: "\n")
    }
}
