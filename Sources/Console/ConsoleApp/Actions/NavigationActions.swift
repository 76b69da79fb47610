import WarrenManagementModel
import WarrenTerminal

/// Actions that move the selection and arrange a list.
extension Action {
    /// These come first in the help. The actions for marks are missing: a panel that uses marks names them.
    static let navigation: [Action] = [
        .open, .back, .lastView, .up, .down, .pageUp, .pageDown, .first, .last, .columnsLeft, .columnsRight, .nextPane,
        .previousPane, .filter, .problemsOnly, .sortMenu, .sortLeft, .sortRight, .sortInvert, .allColumns,
        .chooseColumns, .follow,
        .pickVhost, .allVhosts,
    ]

    static let open = Action(
        name: "open", defaultKeys: [.enter], label: "open",
        description: "show the details of the selected row", scope: .everywhere,
        group: .view, needsSelection: true, footerRank: 1,
        run: { $0.openSelected() })

    static let back = Action(
        name: "back", defaultKeys: [.escape, .backspace], label: "back",
        description: "close, clear the filter or go back; never quits", scope: .everywhere,
        group: .view,
        run: { $0.back() })

    static let lastView = Action(
        name: "last-view", defaultKeys: ["-"], label: "last view",
        description: "go to the previous panel", scope: .everywhere,
        group: .view,
        run: { state in state.trail.last.map { state.show($0) } ?? [] })

    static let up = Action(
        name: "up", defaultKeys: [.up, "k"], label: "up",
        description: "up", scope: .everywhere,
        group: .move, step: .up,
        run: { $0.move(.up) })

    static let down = Action(
        name: "down", defaultKeys: [.down, "j"], label: "down",
        description: "down; past the end, the next page", scope: .everywhere,
        group: .move, step: .down,
        run: { $0.move(.down) })

    static let pageUp = Action(
        name: "page-up", defaultKeys: [.pageUp, "K"], label: "page up",
        description: "one screen up", scope: .everywhere,
        group: .move, step: .pageUp,
        run: { $0.move(.pageUp) })

    static let pageDown = Action(
        name: "page-down", defaultKeys: [.pageDown, "J"], label: "page down",
        description: "one screen down", scope: .everywhere,
        group: .move, step: .pageDown,
        run: { $0.move(.pageDown) })

    static let first = Action(
        name: "first", defaultKeys: ["g", .home], label: "top",
        description: "to the first row", scope: .everywhere,
        group: .move, step: .first,
        run: { $0.move(.first) })

    static let last = Action(
        name: "last", defaultKeys: ["G", .end], label: "end",
        description: "to the last row", scope: .everywhere,
        group: .move, step: .last,
        run: { $0.move(.last) })

    static let columnsLeft = Action(
        name: "columns-left", defaultKeys: [.left, "h"], label: "left",
        description: "columns to the left", scope: .lists,
        group: .move,
        run: { state in
            state.scrollColumns(-1)
            return []
        })

    static let columnsRight = Action(
        name: "columns-right", defaultKeys: [.right, "l"], label: "right",
        description: "columns to the right", scope: .lists,
        group: .move,
        run: { state in
            state.scrollColumns(1)
            return []
        })

    static let nextPane = Action(
        name: "next-pane", defaultKeys: [.tab], label: "section",
        description: "next section: consumers, bindings, arguments …", scope: .details,
        group: .move,
        run: { state in
            state.turnPane(1)
            return []
        })

    static let previousPane = Action(
        name: "previous-pane", defaultKeys: [.backTab], label: "previous section",
        description: "previous section", scope: .details,
        group: .move,
        run: { state in
            state.turnPane(-1)
            return []
        })

    static let filter = Action(
        name: "filter", defaultKeys: ["/", .function(4)], label: "filter",
        description: "filter by a part of the name, !without, ~regex, or fields such as ready>1k", scope: .lists,
        group: .list, footerRank: 5,
        run: { state in
            state.dialog = FilterPrompt(field: TextField(text: state.list.filter))
            return []
        })

    static let problemsOnly = Action(
        name: "problems", defaultKeys: ["!"], label: "problems",
        description: "only rows that need attention", scope: .lists,
        group: .list, footerRank: 8,
        run: { state in
            state.list.problemsOnly.toggle()
            state.updateRows()
            return []
        })

    static let mark = Action(
        name: "mark", defaultKeys: [" "], label: "mark",
        description: "mark the row, to purge or delete several queues",
        group: .list, needsSelection: true,
        run: { state in
            state.list.toggleMark()
            state.list.move(by: 1)
            return []
        })

    static let markRange = Action(
        name: "mark-range", defaultKeys: ["V"], label: "range",
        description: "mark from the last mark to here",
        group: .list, needsSelection: true,
        run: { state in
            state.list.markRange()
            return []
        })

    static let markAll = Action(
        name: "mark-all", defaultKeys: ["*"], label: "mark all",
        description: "mark every row that is listed",
        group: .list,
        run: { state in
            state.list.markAll()
            return []
        })

    static let invertMarks = Action(
        name: "invert-marks", defaultKeys: ["~"], label: "invert marks",
        description: "invert the marks",
        group: .list,
        run: { state in
            state.list.invertMarks()
            return []
        })

    static let sortMenu = Action(
        name: "sort", defaultKeys: ["s", .function(6)], label: "sort",
        description: "choose what to sort by", scope: .lists,
        group: .list, footerRank: 6,
        run: { state in
            state.dialog = ChoiceMenu.sortOrders(state)
            return []
        })

    static let sortLeft = Action(
        name: "sort-left", defaultKeys: ["<"], label: "sort left",
        description: "sort by the column to the left", scope: .lists,
        group: .list,
        run: { $0.sort(towards: -1) })

    static let sortRight = Action(
        name: "sort-right", defaultKeys: [">"], label: "sort right",
        description: "sort by the column to the right", scope: .lists,
        group: .list,
        run: { $0.sort(towards: 1) })

    static let sortInvert = Action(
        name: "sort-invert", defaultKeys: ["I"], label: "invert",
        description: "reverse the sort order", scope: .lists,
        group: .list,
        run: { $0.invertSort() })

    static let allColumns = Action(
        name: "all-columns", defaultKeys: ["w"], label: "all columns",
        description: "show all columns; → scrolls them", scope: .lists,
        group: .list,
        run: { state in
            state.showsAllColumns.toggle()
            state.status = .note(
                state.showsAllColumns ? "all columns; ←→ scroll them" : "only the most important columns")
            return []
        })

    static let chooseColumns = Action(
        name: "columns", defaultKeys: ["C"], label: "columns",
        description: "choose and order the columns", scope: .lists,
        group: .list,
        run: { state in
            state.dialog = ColumnMenu(state)
            return []
        })

    static let follow = Action(
        name: "follow", defaultKeys: ["F"], label: "follow",
        description: "keep the selected row in place", scope: .lists,
        group: .list, needsSelection: true,
        run: { state in
            state.toggleFollowing()
            return []
        })

    static let pickVhost = Action(
        name: "pick-vhost", defaultKeys: ["v"], label: "vhost",
        description: "choose a vhost", scope: .everywhere,
        group: .list,
        run: { state in
            state.dialog = ChoiceMenu.vhosts(state)
            return []
        })

    static let allVhosts = Action(
        name: "all-vhosts", defaultKeys: ["0"], label: "all vhosts",
        description: "show all vhosts", scope: .everywhere,
        group: .list,
        run: { $0.pick(vhost: nil) })
}
