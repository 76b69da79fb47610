/// A column of a small table in a box. Unlike the tables of panels, it is neither sorted nor scrolled sideways.
struct BoxColumn<Item> {
    private let head: String
    private var width: Int
    /// A narrow box keeps the columns with the lowest numbers.
    private let need: Int
    private var alignsRight = false
    private var text: ((Item) -> Phrase)?
    private let draw: (Item, Rect, inout Canvas) -> Void
    /// Whether it takes the columns that are left over.
    var grows = false

    /// A column that draws its cells itself.
    init(_ head: String, width: Int, need: Int, draw: @escaping (Item, Rect, inout Canvas) -> Void) {
        (self.head, self.width, self.need, self.draw) = (head, max(width, TextWidth.of(head)), need, draw)
    }

    static func text(_ head: String, need: Int, _ text: @escaping (Item) -> Phrase) -> BoxColumn {
        var column = BoxColumn(head, width: 0, need: need) { _, _, _ in }
        column.text = text
        return column
    }

    /// A column as wide as the longest figure, so that it does not move.
    static func number(_ head: String, need: Int, _ text: @escaping (Item) -> Phrase) -> BoxColumn {
        var column = Self.text(head, need: need, text)
        (column.width, column.alignsRight) = (max(5, column.width), true)
        return column
    }

    /// Draws the heads, and below them a row for each item: its vhost if there are `vhosts`, its name, and the columns that fit beside that.
    static func drawTable(
        _ items: [Item], _ all: [BoxColumn], vhosts: [String] = [], keepsNames: Bool = true, _ canvas: inout Canvas,
        name: (Item) -> Phrase
    ) {
        let (gap, names) = (2, items.map(name))
        let longest = max(4, names.widest(\.text))
        var columns = all
        let vhost = vhosts.isEmpty ? 0 : max(5, min(vhosts.widest { $0 }, canvas.size.columns - longest - 42, 20))
        let start = vhosts.isEmpty ? 0 : vhost + 1
        // The name gets the room first, except that of one figure. The long name of a client gives way sooner.
        var spare =
            canvas.size.columns - start
            - min(longest, keepsNames ? canvas.size.columns - start - 7 : max(12, canvas.size.columns / 2))
        var kept: Set<Int> = []
        for place in all.indices.sorted(by: { all[$0].need < all[$1].need }) {
            if let text = all[place].text {
                columns[place].width = max(all[place].width, items.widest { text($0).text })
            }
            guard columns[place].width + gap <= spare else { continue }
            spare -= columns[place].width + gap
            kept.insert(place)
        }
        columns = kept.sorted().map { columns[$0] }
        let used = columns.reduce(start) { $0 + $1.width + gap }
        let growing = columns.count(where: \.grows)
        let nameWidth = growing == 0 ? canvas.size.columns - used : min(longest, canvas.size.columns - used)
        for (line, text)
            in (vhosts.isEmpty
            ? [] : ["VHOST"] + TextWidth.cutDistinct(vhosts, vhost, cut: { TextWidth.cutEnd($0, $1) })).enumerated()
        {
            canvas.put(text, line == 0 ? .header : .dim, column: 0, row: line)
        }
        canvas.put("NAME", .header, column: start, row: 0)
        for (line, text) in TextWidth.cutDistinct(names.map(\.text), nameWidth).enumerated() {
            canvas.put(text, names[line].role, column: start, row: line + 1)
        }
        var pen = start + nameWidth + gap
        for column in columns {
            let width = column.width + (column.grows ? min(20, (canvas.size.columns - used - nameWidth) / growing) : 0)
            canvas.put(column.head, .header, column: pen, row: 0, cell: width, alignsRight: column.alignsRight)
            for (line, item) in items.enumerated() {
                column.draw(item, Rect(column: pen, row: line + 1, columns: width, rows: 1), &canvas)
                guard let (text, role) = column.text?(item) else { continue }
                // A zero is faint, so that the figures that matter stand out.
                let look = role == .text && (text == "0" || text == Figures.notProvided) ? .dim : role
                canvas.put(text, look, column: pen, row: line + 1, cell: width, alignsRight: column.alignsRight)
            }
            pen += width + gap
        }
    }
}
