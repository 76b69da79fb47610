import WarrenBasics
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

/// The help screen. It lists the keys of the current panel or detail view, then the common keys and the meanings of the
/// columns. `/` searches it.
struct HelpScreen: ConsoleDialog {
    enum Line: Hashable {
        case head(String)
        /// One line of a help entry. `isBarred` is true if the entry's action is unavailable now, which dims the line.
        case item(keys: String, text: String, isBarred: Bool)
        case empty
    }

    /// A help entry before it is wrapped into lines. `name` is the action's name, which is searched but not shown.
    private typealias Item = (keys: String, text: String, isBarred: Bool, name: String)
    private typealias Section = (title: String, items: [Item])

    /// The box has a border and a blank column on each side.
    private static let borderColumns = 4
    /// An entry is indented by this many columns below its heading.
    private static let entryIndent = 1
    private static let maxInnerWidth = 100
    private static let maxKeyWidth = 16

    /// The index of the first visible line.
    var top = 0
    /// The search field; nil until the user presses `/`.
    var search: TextField?

    var hints: [KeyHint] {
        search == nil
            ? [("/", "search"), ("↑↓", "scroll"), ("esc", "close")] : [("↑↓", "scroll"), ("esc", "all keys")]
    }

    func handle(_ key: Key, _ state: inout ConsoleState) -> [Effect] {
        var next = self
        switch (key, search) {
        case ("/", nil): next = HelpScreen(search: TextField())
        case (.escape, _?): next = HelpScreen()
        // These keys scroll or close the help even during a search. Without a search, all other keys come here too.
        case (.up, _), (.down, _), (.pageUp, _), (.pageDown, _), (.enter, _), (.control("c"), _), (_, nil):
            let count = Self.lines(for: state, width: state.size.columns, matching: search?.text ?? "").count
            // The help closes on `?`, which opened it, and on any key for which `scroll` returns nil.
            guard key != "?", let top = key.scroll(top, rows: rows(in: state.size), count: count) else {
                state.closeDialog()
                return []
            }
            next.top = top
        default:
            next.search?.handle(key)
            next.top = 0
        }
        state.dialog = next
        return []
    }

    mutating func paste(_ line: String) {
        var field = search ?? TextField()
        field.insert(line)
        self = HelpScreen(search: field)
    }

    /// How many lines of help fit. The header, the footer and the two borders take four rows, and a search one more.
    private func rows(in size: Size) -> Int { max(1, size.rows - (search == nil ? 4 : 5)) }

    func draw(_ state: ConsoleState, _ canvas: inout Canvas) {
        let size = canvas.size
        let lines = Self.lines(for: state, width: size.columns, matching: search?.text ?? "").dropFirst(top)
        let (innerWidth, keyWidth) = Self.widths(size.columns)
        let boxWidth = innerWidth + Self.borderColumns
        // The box leaves the header and the footer free.
        let area = Rect(column: (size.columns - boxWidth) / 2, row: 1, columns: boxWidth, rows: size.rows - 2)
        canvas.putBox("Keys: \(state.keyScope.title)", in: area, hidden: lines.count - rows(in: size))
        let innerColumn = area.column + Self.borderColumns / 2
        if let search {
            let searchRow = area.row + 1
            let promptWidth = "/ ".count
            canvas.put("/", .key, column: innerColumn, row: searchRow, on: .dialog)
            canvas.put(
                field: search, column: innerColumn + promptWidth, row: searchRow, width: innerWidth - promptWidth)
        }
        let bottomBorder = area.endRow - 1
        let firstRow = bottomBorder - rows(in: size)
        for (row, line) in zip(firstRow..<bottomBorder, lines) {
            Self.drawLine(line, column: innerColumn, row: row, keyWidth: keyWidth, &canvas)
        }
    }

    /// Draws a heading at `column`, or an entry that is indented by one more.
    private static func drawLine(_ line: Line, column: Int, row: Int, keyWidth: Int, _ canvas: inout Canvas) {
        switch line {
        case .head(let text): canvas.put(text, .header, column: column, row: row, on: .dialog)
        case .item(let keys, let text, let isBarred):
            canvas.put(keys, .key, column: column + entryIndent, row: row, width: keyWidth - 1, on: .dialog)
            canvas.put(text, isBarred ? .dim : .dialog, column: column + entryIndent + keyWidth, row: row, on: .dialog)
        case .empty: break
        }
    }

    /// The inner width of the help box and the width of its key column, for a screen that is `columns` wide.
    private static func widths(_ columns: Int) -> (inside: Int, keys: Int) {
        let inside = min(maxInnerWidth, columns - borderColumns)
        return (inside, min(maxKeyWidth, inside / 3))
    }

    /// The lines of the help for the current place, wrapped to the width of the screen. A search keeps the entries that
    /// have all of its words. It also finds the keys of other panels, and the actions that cannot be done now.
    static func lines(for state: ConsoleState, width columns: Int, matching search: String = "") -> [Line] {
        let (inside, keyWidth) = widths(columns)
        let words = search.lowercased().split(separator: " ")
        var lines: [Line] = []
        let searchedSections = sections(state) + (words.isEmpty ? [] : otherPanels(state))
        for section in searchedSections {
            let items = section.items.filter { words.isEmpty ? !$0.isBarred : matches($0, words: words) }
            if items.isEmpty { continue }
            if !lines.isEmpty { lines.append(.empty) }
            lines.append(.head(section.title))
            lines += items.flatMap { wrappedLines(of: $0, textWidth: inside - entryIndent - keyWidth) }
        }
        guard lines.isEmpty else { return lines }
        let hint = Spelling.didYouMean(search, among: Action.all.map(\.name))
        return [.head("Nothing found.")] + (hint.map { [.head($0)] } ?? [])
    }

    /// Whether an entry contains all the words of a search, which are in lower case.
    private static func matches(_ item: Item, words: [Substring]) -> Bool {
        let text = "\(item.keys) \(item.text) \(item.name)".lowercased()
        return words.allSatisfy { text.contains($0) }
    }

    /// The lines of an entry. Only the first one shows the keys.
    private static func wrappedLines(of item: Item, textWidth: Int) -> [Line] {
        TextWidth.wrap(item.text, textWidth).enumerated().map {
            .item(keys: $0.offset == 0 ? item.keys : "", text: $0.element, isBarred: item.isBarred)
        }
    }

    /// The entry for an action: its keys, or its command if it has no key, and its description with any `refusal`.
    private static func item(_ action: Action, _ state: ConsoleState, refusal: String? = nil) -> Item {
        let keys = state.settings.keys.keys(of: action).map(\.shortName).joined(separator: " ")
        let text = refusal.map { "\(action.description) – not now: \($0)" } ?? action.description
        return (keys.isEmpty ? ":\(action.name)" : keys, text, refusal != nil, action.name)
    }

    /// The sections for the current view: its own actions, the sort column, the common actions by group, the legend,
    /// and for a list its columns and filter syntax.
    private static func sections(_ state: ConsoleState) -> [Section] {
        func items(_ actions: [Action]) -> [Item] { actions.map { item($0, state, refusal: state.refusal(of: $0)) } }
        func terms(_ terms: [(String, String)]) -> [Item] {
            terms.map { term, meaning in (keys: term, text: meaning, isBarred: false, name: "") }
        }
        let panelActions = (state.keyScope.isDetail ? [] : [Action.open]) + state.keyScope.panelActions
        let commonActions = state.shownActions.filter { !panelActions.contains($0) }
        let listing = state.panel.listing
        let listActions = panelActions.filter { $0.group == .list }
        let otherActions = panelActions.filter { $0.group != .list }
        var sections: [Section] = [("Here", items(otherActions + listActions))]
        if let refusal = state.changeRefusal { sections.append(("No changes", terms([("", refusal)]))) }
        if state.keyScope.isList, let column = state.sortColumn.flatMap({ listing?.columns[$0] }) {
            sections.append(("Sorted by", terms([(column.title, column.meaning)])))
        }
        for group in [Action.Group.list, .move, .view, .change, .console] {
            sections.append((group.rawValue, items(commonActions.filter { $0.group == group })))
        }
        sections.append(("On the screen", terms(state.panel.type.legend.map { ($0.part, $0.meaning) })))
        if let listing {
            sections.append(("Columns", terms(listing.columns.map { ($0.title, $0.meaning) })))
            sections.append(("Filter", terms(listing.filterHelp.map { ($0.form, $0.meaning) })))
        }
        return sections
    }

    /// The actions that the current view does not offer, each listed under the first view that does.
    private static func otherPanels(_ state: ConsoleState) -> [Section] {
        var listedActions = Set(state.keyScope.actions)
        let hiddenPlaces = state.hiddenPanels.flatMap { [KeyScope.panel($0), .detail($0)] }
        // The overview comes last, because it only repeats actions that belong to other panels.
        let places = KeyScope.all.filter { !hiddenPlaces.contains($0) && $0 != .panel(.overview) } + [.panel(.overview)]
        return places.map { place in
            // Keep only the actions that no earlier section has listed.
            let actions = place.panelActions.filter { listedActions.insert($0).inserted }
            return ("In \(place.title)", actions.map { item($0, state) })
        }
    }
}
