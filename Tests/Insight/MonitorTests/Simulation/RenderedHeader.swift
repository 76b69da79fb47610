import WarrenConsoleKit
import WarrenMonitor
import WarrenTerminal

@testable import WarrenConsoleApp

/// Reading the themes takes much longer than drawing a header, so all seeds share them.
private let themes = Result { try ThemeLibrary(wanted: nil, environment: [:]) }

/// The first line of a console of 120 columns.
func renderedHeader(of monitor: MonitorState) throws -> String {
    let settings = ConsoleSettings(themes: try themes.get())
    let state = ConsoleState(settings: settings, monitor: monitor, size: Size(columns: 120, rows: 36))
    var canvas = Canvas(Size(columns: state.size.columns, rows: 1), theme: state.theme)
    Header(state).draw(row: 0, &canvas)
    return canvas.frame.line(0)
}
