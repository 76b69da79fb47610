import WarrenConsoleKit
import WarrenMonitor
import WarrenTerminal

@testable import WarrenConsoleApp

/// The first line of a console of 120 columns.
func renderedHeader(of monitor: MonitorState) throws -> String {
    let settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
    let state = ConsoleState(settings: settings, monitor: monitor, size: Size(columns: 120, rows: 36))
    var canvas = Canvas(Size(columns: state.size.columns, rows: 1), theme: state.theme)
    Header(state).draw(row: 0, &canvas)
    return canvas.frame.line(0)
}
