import WarrenMonitor
import WarrenTerminal

/// Actions that control the console itself.
extension Action {
    /// These come last in the help.
    static let console: [Action] = [
        .stopMove, .pause, .past, .future, .faster, .savePast, .copy, .export, .refresh, .interval, .panels, .actions,
        .command,
        .nextTheme,
        .redraw,
        .suspend, .help, .quit,
    ]

    static let stopMove = Action(
        name: "stop", defaultKeys: ["S"], label: "stop",
        description: "stop the running move of messages, the drill or the tail", scope: .everywhere,
        group: .change, needs: [.runningActivity], footerRank: 4,
        run: { $0.stopActivity() })

    static let pause = Action(
        name: "pause", defaultKeys: ["z"], label: "pause",
        description: "pause or resume refreshing", scope: .everywhere,
        group: .console, footerRank: 7,
        run: { state in
            state.playback?.isPlaying.toggle()
            return state.leavePast() ? [] : [.monitor(.pause(!state.monitor.isPaused))]
        })

    static let past = Action(
        name: "past", defaultKeys: [","], label: "earlier",
        description: "go back one refresh", scope: .everywhere,
        group: .console,
        run: { state in
            state.travel(-1)
            return []
        })

    static let future = Action(
        name: "future", defaultKeys: ["."], label: "later",
        description: "go forward one refresh", scope: .everywhere,
        group: .console,
        run: { state in
            state.travel(1)
            return []
        })

    static let copy = Action(
        name: "copy", defaultKeys: ["y"], label: "copy",
        description: "copy the name to the terminal's clipboard", scope: .listsAndDetails,
        group: .console, needsSelection: true,
        run: { $0.copyName() })

    static let export = Action(
        name: "export", defaultKeys: ["E", .control("s")], label: "export",
        description: "write the rows that are listed to a CSV file", scope: .lists,
        group: .console,
        run: { $0.export() })

    static let refresh = Action(
        name: "refresh", defaultKeys: [.control("r")], label: "refresh",
        description: "refresh now", scope: .everywhere,
        group: .console, footerRank: 10,
        run: { _ in [.monitor(.refresh)] })

    static let interval = Action(
        name: "interval", defaultKeys: ["R"], label: "interval",
        description: "how often to refresh: 1, 2, 5, 10, 30 s", scope: .everywhere,
        group: .console,
        run: { [$0.nextInterval()] })

    static let panels = Action(
        name: "more", defaultKeys: ["o"], label: "more",
        description: "open another panel: users, vhosts, shovels …", scope: .everywhere,
        group: .view,
        run: { state in
            state.dialog = ActionMenu.panels(state)
            return []
        })

    static let actions = Action(
        name: "actions", defaultKeys: ["a", .function(9)], label: "actions",
        description: "list the actions on the selection", scope: .everywhere,
        group: .console, needs: [Precondition { $0.targetObject == nil ? $0.panel.type.noTarget : nil }], footerRank: 8,
        run: { state in
            state.dialog = ActionMenu.onSelection(state)
            return []
        })

    static let command = Action(
        name: "command", defaultKeys: [":"], label: "command",
        description: "type a command, such as :queues or :q", scope: .everywhere,
        group: .console,
        run: { state in
            state.dialog = CommandPrompt(history: state.commandHistory)
            return []
        })

    static let nextTheme = Action(
        name: "theme", defaultKeys: ["T"], label: "theme",
        description: "the next theme", scope: .everywhere,
        group: .console,
        run: { state in
            state.nextTheme()
            return []
        })

    static let redraw = Action(
        name: "redraw", defaultKeys: [.control("l")], label: "redraw",
        description: "redraw the screen", scope: .everywhere,
        group: .console,
        run: { _ in [.redraw] })

    static let suspend = Action(
        name: "suspend", defaultKeys: [.control("z")], label: "suspend",
        description: "back to the shell; fg returns", scope: .everywhere,
        group: .console,
        run: { $0.leave(.suspend) })

    static let help = Action(
        name: "help", defaultKeys: ["?", .function(1)], label: "help",
        description: "the keys of this place; / searches all keys", scope: .everywhere,
        group: .console, footerRank: 0,
        run: { state in
            state.dialog = HelpScreen()
            return []
        })

    static let quit = Action(
        name: "quit", defaultKeys: ["q", .control("c"), .function(10)], label: "quit",
        description: "quit; asks first if the broker is embedded", scope: .everywhere,
        group: .console, footerRank: 0,
        run: { $0.leave(.quit) })
}
