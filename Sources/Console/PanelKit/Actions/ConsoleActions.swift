import WarrenMonitor
import WarrenTerminal

/// Actions that control the console itself.
extension Action {
    /// All console actions, in the order in which they appear at the end of the help.
    package static let console: [Action] = [
        .stopMove, .pause, .past, .future, .faster, .savePast, .copy, .export, .refresh, .interval, .panels, .actions,
        .command,
        .nextTheme,
        .redraw,
        .suspend, .help, .quit,
    ]

    package static let stopMove = Action(
        name: "stop", defaultKeys: ["S"], label: "stop",
        description: "stop the running message move, drill or tail", scope: .everywhere,
        group: .change, footerRank: 4)

    package static let pause = Action(
        name: "pause", defaultKeys: ["z"], label: "pause view",
        description: "pause or resume refreshing", scope: .everywhere,
        group: .console, footerRank: 7, labelWhileOn: { state in state.monitor.isPaused ? "resume" : nil })

    package static let past = Action(
        name: "past", defaultKeys: [","], label: "earlier",
        description: "go back one refresh", scope: .everywhere,
        group: .console)

    package static let future = Action(
        name: "future", defaultKeys: ["."], label: "later",
        description: "go forward one refresh", scope: .everywhere,
        group: .console)

    package static let copy = Action(
        name: "copy", defaultKeys: ["y"], label: "copy",
        description: "copy the name, or the whole problem, to the clipboard", scope: .listsAndDetails,
        group: .console, needsSelection: true)

    package static let export = Action(
        name: "export", defaultKeys: ["E", .control("s")], label: "export",
        description: "write the listed rows to a CSV file", scope: .lists,
        group: .console)

    package static let refresh = Action(
        name: "refresh", defaultKeys: [.control("r")], label: "refresh",
        description: "refresh now", scope: .everywhere,
        group: .console, footerRank: 10)

    package static let interval = Action(
        name: "interval", defaultKeys: ["R"], label: "interval",
        description: "how often to refresh: 1, 2, 5, 10, 30 s", scope: .everywhere,
        group: .console)

    package static let panels = Action(
        name: "more", defaultKeys: ["o"], label: "more",
        description: "open another panel: users, vhosts, shovels …", scope: .everywhere,
        group: .view)

    package static let actions = Action(
        name: "actions", defaultKeys: ["a", .function(9)], label: "actions",
        description: "list the actions for the selection", scope: .everywhere,
        group: .console, needs: [Precondition { $0.targetObject == nil ? $0.panelType.noTarget : nil }], footerRank: 8)

    package static let command = Action(
        name: "command", defaultKeys: [":"], label: "command",
        description: "type a command, such as :queues or :q", scope: .everywhere,
        group: .console)

    package static let nextTheme = Action(
        name: "theme", defaultKeys: ["T"], label: "theme",
        description: "switch to the next theme", scope: .everywhere,
        group: .console)

    package static let redraw = Action(
        name: "redraw", defaultKeys: [.control("l")], label: "redraw",
        description: "redraw the screen", scope: .everywhere,
        group: .console)

    package static let suspend = Action(
        name: "suspend", defaultKeys: [.control("z")], label: "suspend",
        description: "suspend to the shell; fg resumes", scope: .everywhere,
        group: .console)

    package static let help = Action(
        name: "help", defaultKeys: ["?", .function(1)], label: "help",
        description: "show the keys for this view; / searches all keys", scope: .everywhere,
        group: .console, footerRank: 0)

    package static let quit = Action(
        name: "quit", defaultKeys: ["q", .control("c"), .function(10)], label: "quit",
        description: "quit; asks first if the broker is embedded", scope: .everywhere,
        group: .console, footerRank: 0)
}

extension Action {
    package static let faster = Action(
        name: "faster", defaultKeys: ["]"], label: "faster",
        description: "in a replay: play 1, 4, 16 or 64 times as fast", scope: .everywhere, group: .console,
        needs: [Precondition { $0.isReplay ? nil : "only in warren replay" }])

    package static let savePast = Action(
        name: "save", defaultKeys: [.control("w")], label: "save past",
        description: "save recent history to a file for warren replay", scope: .everywhere, group: .console,
        needs: [Precondition { $0.isReplay ? "this is already a recording" : nil }])

    package static let undo = Action(
        name: "undo", defaultKeys: ["u"], label: "undo",
        description: "restore the last deleted queue or purged messages",
        group: .change, isDangerous: true)
}

extension Action {
    package static let chartSpan = Action(
        name: "span", defaultKeys: ["t"], label: "time range",
        description: "show 1m, 10m, 1h or (totals only) 24h in the charts", group: .view, footerRank: 6)
}
