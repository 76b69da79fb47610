import Synchronization
import Testing
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp

extension ObjectList {
    /// The texts of one column, from the first row down.
    func cells(_ place: Int) -> [String] { rows.compactMap { panel.listing?.columns[place].text($0, .max) } }
}

private func lines(_ items: some Sequence<Int>, _ columns: [Column<Int>], in area: Rect) throws -> [String] {
    var canvas = Canvas(Size(columns: 20, rows: 6), theme: try ThemeLibrary.builtIn()[0])
    Table(columns, longestCells: []).draw(items, in: area, selected: 0, &canvas)
    return (0..<6).map { canvas.frame.line($0) }
}

@Test("one declaration gives a column's head, cells, order, filter, help and export")
func oneColumn() throws {
    let column = Column<Int>.count("TEN/s", 6, 0, "ten times") { $0 == 0 ? nil : $0 * 10 }.field("tens")
    let area = Rect(column: 0, row: 0, columns: 20, rows: 3)
    #expect(try lines([2_845, 0], [column], in: area).prefix(3) == ["     TEN/s", ">    28.4k", "         –"])
    #expect(column.sorted([0, 3, 20, 1], descending: true) == [20, 3, 1, 0])
    #expect(column.sorted([0, 3, 20, 1], descending: false) == [1, 3, 20, 0])
    for name in ["tens", "ten/s", "ten"] {
        #expect(try Filter("\(name)<100", columns: [column], searchesColumns: true).passing([0, 3, 20]) == [3])
    }
    #expect(Filter.help(columns: [column], searchesColumns: true).contains { $0 == ("tens", "ten times") })
    #expect(TableExport(name: "", columns: [column], items: [2_845, 0]).text == "ten/s\r\n28450\r\n\r\n")
}

@Test("a column keeps its identifier when its title is reworded")
func columnIdentifiers() {
    let count = Column<Int>.count("TEN/s", 6, 0, "ten times") { $0 * 10 }
    let name = Column<Int>.name("QUEUE", 6, "its name") { "q\($0)" }
    #expect(count.field("tens").titled("TENFOLD").id == "tens")
    #expect(name.titled("TITLE").id == "name")
    let wrapped: Column<String> = count.id("rate").field("tens").titled("TENFOLD").reading { $0.count }
    #expect(wrapped.id == "rate")
}

@Test("a table stays inside a small box, and makes only the cells that it shows")
func smallTable() throws {
    let made = Mutex(0)
    let name = Column<Int>.name("N", 4, "") { number in
        made.withLock { $0 += 1 }
        return "q\(number)"
    }
    let box = Rect(column: 3, row: 1, columns: 8, rows: 3)
    let drawn = try lines(0..<100_000, [name, .count("DROPPED", 9, 1, "") { $0 }], in: box)
    #expect(drawn == ["", "    N", "   >q0", "    q1", "", ""])
    #expect(made.withLock { $0 } == 2)
}
