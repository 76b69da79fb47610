import Testing
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenConsoleKit

@Suite("Tables")
struct TableTests {
    private let table: Table<Int>
    private let theme: Theme

    init() throws {
        let names = ["invoices", "orders.eu.dead-letter", "mail"]
        let columns: [Column<Int>] = [
            .name("NAME", 10, "") { names[$0] }, .text("T", 1, 3, "") { _ in "Q" },
            .count("READY", 6, 0, "") { $0 * 7 }.styled(.critical), .count("HELD", 6, 1, "") { $0 },
            .text("NODE", 4, 2, "") { _ in "one" },
        ]
        var table = Table(columns, longestCells: Table.longestCells(of: [0, 1, 2], in: columns))
        table.sort = (2, true)
        self.table = table
        theme = try ThemeLibrary.builtIn()[0]
    }

    private func picture(width: Int) -> Frame {
        var canvas = Canvas(Size(columns: width, rows: 4), theme: theme)
        table.draw(0..<3, in: Rect(canvas.size), selected: 1, isMarked: { $0 == 2 }, &canvas)
        return canvas.frame
    }

    @Test("on a narrow screen columns go by priority, and names are cut in the middle")
    func widths() {
        #expect(
            picture(width: 43).text == """
                 NAME                  T READY▼   HELD NODE
                 invoices              Q      0      0 one
                >orders.eu.dead-letter Q      7      1 one
                *mail                  Q     14      2 one

                """)
        #expect(
            picture(width: 31).text == """
                 NAME        READY▼   HELD NODE
                 invoices         0      0 one
                >order…etter      7      1 one
                *mail            14      2 one

                """)
        #expect(table.layout(width: 26).places.map(\.index) == [0, 2, 3])
        #expect(table.layout(width: 20).places.map(\.index) == [0, 2])
        #expect(table.layout(width: 20).dropped == 3)
    }

    @Test("any width and selection draws inside the area", arguments: [-1, 0, 2, 3, Int.max / 2])
    func anyWidth(selected: Int) {
        for width in -1...60 {
            var canvas = Canvas(Size(columns: 64, rows: 6), theme: theme)
            table.draw(0..<3, in: Rect(column: 2, row: 1, columns: width, rows: 4), selected: selected, &canvas)
            let frame = canvas.frame
            #expect(frame.line(0).isEmpty && frame.line(5).isEmpty)
            for row in 0..<6 { #expect(frame[1, row] == frame[0, 0] && frame[2 + max(width, 0), row] == frame[0, 0]) }
        }
    }

    @Test("scrolled sideways, the name stays and the first other columns leave")
    func scrolled() {
        var table = table
        table.firstColumn = 2
        #expect(table.layout(width: 44).places.map(\.index) == [0, 3, 4] && table.layout(width: 44).dropped == 0)
        table.firstColumn = .max
        #expect(table.layout(width: 44).places.map(\.index) == [0])
    }

    @Test("a click on the head finds its column")
    func clicks() {
        let layout = table.layout(width: 44)
        #expect(layout.index(at: 0) == nil, "the marker")
        #expect(layout.index(at: 1) == 0)
        #expect(layout.index(at: layout.places[2].column) == 2)
    }

    @Test("the window keeps the selected row in sight and moves as little as possible")
    func window() {
        #expect(RowWindow.top(previous: 0, selected: 9, visible: 10, count: 100) == 0)
        #expect(RowWindow.top(previous: 0, selected: 10, visible: 10, count: 100) == 1)
        #expect(RowWindow.top(previous: 50, selected: 20, visible: 10, count: 100) == 20)
        #expect(RowWindow.top(previous: 95, selected: nil, visible: 10, count: 100) == 90)
        #expect(RowWindow.top(previous: 5, selected: 3, visible: 10, count: 4) == 0)
        #expect(RowWindow.top(previous: 5, selected: 7, visible: 0, count: 0) == 0)
    }

    @Test("the selection colours the row and leaves a problem its colour")
    func selection() {
        let frame = picture(width: 18)
        let name = frame[1, 2].style
        let ready = frame[17, 2].style
        #expect(name.background == theme.style(.selection).background && ready.background == name.background)
        #expect(ready.foreground == theme.style(.critical).foreground && name.foreground != ready.foreground)
    }
}
