import Testing
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp

/// A panel with a state of its own, of which the console knows nothing.
private struct CounterPanel: Panel {
    static let title = PanelTitle(tab: "Counter", summary: "counts")
    private var count = 0

    mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        count += 1
        return [.note("counted")]
    }

    static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        canvas.put("count \(state[Self.self].count) and more than fits", .text, column: 0, row: 0)
    }
}

extension ConsoleState {
    /// The lines of a frame in which some panels are drawn.
    fileprivate func lines(_ size: Size, _ boxes: [(PanelID, Rect)]) -> [String] {
        var canvas = Canvas(size, theme: theme)
        for (panel, area) in boxes { draw(panel, in: area, &canvas) }
        return (0..<size.rows).map(canvas.frame.line)
    }
}

@Test("two panels side by side in one frame look as each does on a screen of its own")
func twoPanelsShareAFrame() throws {
    let queues = try Fixture.console(monitor: Fixture.objects(), panel: .queues)
    let nodes = try Fixture.console(columns: 60, monitor: Fixture.objects(), panel: .nodes)
    let left = Rect(column: 0, row: 1, columns: 80, rows: 20)
    let right = Rect(column: 80, row: 1, columns: 60, rows: 20)
    let lines = queues.lines(Size(columns: 140, rows: 22), [(.nodes, right), (.queues, left)])
    let first = queues.render()
    let second = nodes.render()
    let alone = (2..<22).map { first.line($0) + second.line($0) }
    #expect(lines == [""] + alone + [""])
    #expect(lines[3].contains("invoices") && lines[3].contains("rabbit@mq-1"))
}

@Test(
    "a panel keeps a state of its own, which a copy of the console does not share, and the console carries out its effects"
)
func panelOwnsItsState() throws {
    let before = try Fixture.console()
    var after = before
    #expect(after.perform(.down, in: CounterPanel.self) == [])
    func text(_ state: ConsoleState) -> String {
        var canvas = Canvas(Size(columns: 7, rows: 1), theme: state.theme)
        CounterPanel.draw(state, &canvas)
        return canvas.frame.line(0)
    }
    #expect(text(after) == "count 1" && after.status?.text == "counted")
    #expect(text(before) == "count 0" && before.status == nil)
}

@Test("every panel and its open object draw into an area of any size, and not outside it", arguments: PanelID.allCases)
func panelFitsAnyArea(panel: PanelID) throws {
    let start =
        panel == .failover
        ? try FailoverFixture.console() : try Fixture.console(monitor: Fixture.objects(), panel: panel)
    var opened = start
    _ = opened.press([.enter])
    for state in [start, opened] {
        for (columns, rows) in [(0, 0), (1, 1), (0, 9), (30, 1), (26, 2), (12, 5), (3, 31)] {
            let area = Rect(column: 1, row: 1, columns: columns, rows: rows)
            let lines = state.lines(Size(columns: 40, rows: rows + 2), [(panel, area)])
            #expect(lines.first == "" && lines.last == "" && lines.allSatisfy { TextWidth.of($0) <= columns + 1 })
        }
    }
}
