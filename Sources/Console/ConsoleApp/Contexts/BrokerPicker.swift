import WarrenBasics
import WarrenConfig
import WarrenConsoleKit
import WarrenPanelKit
package import WarrenTerminal

/// The list that a plain `warren` starts with if there are contexts. It contacts no broker.
package struct BrokerPicker: Sendable {
    package enum Choice: Hashable, Sendable {
        case context(String)
        case ownBroker
        case end(ConsoleRunner.End)
    }

    private static let ownRow = ["Warren's own broker", "starts on this machine"]
    private static let hints: [KeyHint] = [("↑↓", "choose"), ("enter", "open"), ("q", "quit")]
    /// The box has an upper and a lower border, and the footer is below it.
    private static let chromeRows = 3

    private let contexts: [ContextLabel]
    private let theme: Theme
    private let error: String?
    private var cursor = 0

    /// - Parameter error: Why the contexts cannot be read.
    package init(_ settings: ConsoleSettings, error: String? = nil) {
        self.error = error
        contexts = settings.contexts
        theme = settings.themes.themes[0]
    }

    /// Shows the list until the user has chosen, and restores the terminal. See ``ConsoleRunner/run()``.
    package mutating func run() throws(ScreenError) -> Choice {
        let screen = try Screen(options: Screen.Options(logPath: nil, hasMouse: false), waker: try Waker())
        defer { screen.close() }
        while true {
            screen.draw(render(screen.size))
            for event in screen.events() {
                switch event {
                case .terminate(let signal): return .end(.signal(signal))
                case .suspend, .key(.control("z")): screen.suspend()
                case .key(let key): if let choice = press(key) { return choice }
                default: break
                }
            }
        }
    }

    mutating func press(_ key: Key) -> Choice? {
        if key.closesMenu { return .end(.quit) }
        if key == .enter { return cursor < contexts.count ? .context(contexts[cursor].name) : .ownBroker }
        cursor = key.move(cursor, inMenuOf: contexts.count + 1) ?? cursor
        return nil
    }

    func render(_ size: Size) -> Frame {
        var canvas = Canvas(size, theme: theme)
        let cells = contexts.map { [$0.name, $0.address + ($0.isReadOnly ? "  read-only" : "")] } + [Self.ownRow]
        let lines = TextTable.lines(cells.map { [$0[0].visible + " ", $0[1].visible] })
        let height = max(1, min(lines.count, size.rows - Self.chromeRows))
        let first = max(0, cursor - height + 1)
        let note = height < lines.count ? "\(cursor + 1) of \(lines.count)" : nil
        let box = TitledBox("Which broker?", note: note, isFocused: true)
        canvas.draw(box, in: Rect(size).top(height + Self.chromeRows - 1)) { body in
            for (row, index) in (first..<first + height).enumerated() {
                let role = index < contexts.count ? contexts[index].color?.role : nil
                body.put((index == cursor ? "> " : "  ") + lines[index], role ?? .text, column: 0, row: row)
            }
            body.restyle(Rect(column: 0, row: cursor - first, columns: body.size.columns, rows: 1), .selection)
        }
        let errorLines = error.map {
            TextWidth.wrap("The contexts cannot be read: \($0.visible)", max(1, size.columns - 2), limit: size.rows)
        }
        for (offset, line) in (errorLines ?? []).enumerated() {
            canvas.put(line, .warning, column: 1, row: height + Self.chromeRows + offset)
        }
        Footer(left: Self.hints, width: size.columns).draw(row: size.rows - 1, &canvas)
        return canvas.frame
    }
}
