import WarrenTerminal

/// Actions that move the selection and arrange a list.
extension Action {
    /// The navigation actions, in the order in which they appear at the top of the help. The actions for marking rows
    /// are not included, because a panel that supports marks lists them itself.
    package static let navigation: [Action] = [
        .open, .back, .lastView, .up, .down, .pageUp, .pageDown, .first, .last, .columnsLeft, .columnsRight, .nextPane,
        .previousPane, .filter, .problemsOnly, .sortMenu, .sortLeft, .sortRight, .sortInvert, .allColumns,
        .chooseColumns, .follow,
        .pickVhost, .allVhosts,
    ]

    package static let open = Action(
        name: "open", defaultKeys: [.enter], label: "open",
        description: "show the details of the selected row", scope: .everywhere,
        group: .view, needsSelection: true, footerRank: 1)

    package static let back = Action(
        name: "back", defaultKeys: [.escape, .backspace], label: "back",
        description: "close, clear the filter or go back; never quits", scope: .everywhere,
        group: .view)

    package static let lastView = Action(
        name: "last-view", defaultKeys: ["-"], label: "last view",
        description: "go to the previous panel", scope: .everywhere,
        group: .view)

    package static let up = Action(
        name: "up", defaultKeys: [.up, "k"], label: "up",
        description: "up", scope: .everywhere,
        group: .move, step: .up)

    package static let down = Action(
        name: "down", defaultKeys: [.down, "j"], label: "down",
        description: "down; at the end, go to the next page", scope: .everywhere,
        group: .move, step: .down)

    package static let pageUp = Action(
        name: "page-up", defaultKeys: [.pageUp, "K"], label: "page up",
        description: "one screen up", scope: .everywhere,
        group: .move, step: .pageUp)

    package static let pageDown = Action(
        name: "page-down", defaultKeys: [.pageDown, "J"], label: "page down",
        description: "one screen down", scope: .everywhere,
        group: .move, step: .pageDown)

    package static let first = Action(
        name: "first", defaultKeys: ["g", .home], label: "top",
        description: "to the first row", scope: .everywhere,
        group: .move, step: .first)

    package static let last = Action(
        name: "last", defaultKeys: ["G", .end], label: "end",
        description: "to the last row", scope: .everywhere,
        group: .move, step: .last)

    package static let columnsLeft = Action(
        name: "columns-left", defaultKeys: [.left, "h"], label: "left",
        description: "scroll the columns left", scope: .lists,
        group: .move)

    package static let columnsRight = Action(
        name: "columns-right", defaultKeys: [.right, "l"], label: "right",
        description: "scroll the columns right", scope: .lists,
        group: .move)

    package static let nextPane = Action(
        name: "next-pane", defaultKeys: [.tab], label: "section",
        description: "next section: consumers, bindings, arguments …", scope: .details,
        group: .move)

    package static let previousPane = Action(
        name: "previous-pane", defaultKeys: [.backTab], label: "previous section",
        description: "previous section", scope: .details,
        group: .move)

    package static let filter = Action(
        name: "filter", defaultKeys: ["/", .function(4)], label: "filter",
        description: "filter by part of the name, !exclude, ~regex, or fields such as ready>1k", scope: .lists,
        group: .list, footerRank: 5)

    package static let problemsOnly = Action(
        name: "problems", defaultKeys: ["!"], label: "problems",
        description: "show only rows that need attention", scope: .lists,
        group: .list, footerRank: 8)

    package static let mark = Action(
        name: "mark", defaultKeys: [" "], label: "mark",
        description: "mark the row, to purge or delete several queues",
        group: .list, needsSelection: true)

    package static let markRange = Action(
        name: "mark-range", defaultKeys: ["V"], label: "range",
        description: "mark from the last mark to here",
        group: .list, needsSelection: true)

    package static let markAll = Action(
        name: "mark-all", defaultKeys: ["*"], label: "mark all",
        description: "mark all listed rows",
        group: .list)

    package static let invertMarks = Action(
        name: "invert-marks", defaultKeys: ["~"], label: "invert marks",
        description: "invert the marks",
        group: .list)

    package static let sortMenu = Action(
        name: "sort", defaultKeys: ["s", .function(6)], label: "sort",
        description: "choose what to sort by", scope: .lists,
        group: .list, footerRank: 6)

    package static let sortLeft = Action(
        name: "sort-left", defaultKeys: ["<"], label: "sort left",
        description: "sort by the column to the left", scope: .lists,
        group: .list)

    package static let sortRight = Action(
        name: "sort-right", defaultKeys: [">"], label: "sort right",
        description: "sort by the column to the right", scope: .lists,
        group: .list)

    package static let sortInvert = Action(
        name: "sort-invert", defaultKeys: ["I"], label: "invert",
        description: "reverse the sort order", scope: .lists,
        group: .list)

    package static let allColumns = Action(
        name: "all-columns", defaultKeys: ["w"], label: "all columns",
        description: "show all columns; → scrolls them", scope: .lists,
        group: .list)

    package static let chooseColumns = Action(
        name: "columns", defaultKeys: ["C"], label: "columns",
        description: "choose and order the columns", scope: .lists,
        group: .list)

    package static let follow = Action(
        name: "follow", defaultKeys: ["F"], label: "follow",
        description: "keep the selected row in place", scope: .lists,
        group: .list, needsSelection: true)

    package static let pickVhost = Action(
        name: "pick-vhost", defaultKeys: ["v"], label: "vhost",
        description: "choose a vhost", scope: .everywhere,
        group: .list)

    package static let allVhosts = Action(
        name: "all-vhosts", defaultKeys: ["0"], label: "all vhosts",
        description: "show all vhosts", scope: .everywhere,
        group: .list)
}
