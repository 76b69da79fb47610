import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

extension ConsoleState {
    /// Carries out an action that is common to all panels.
    mutating func performCommon(_ action: Action) -> [Effect] {
        if let step = action.step { return move(step) }
        // An action that is named after a panel shows that panel, and closes any detail view that was open in it.
        if let panel = PanelID(rawValue: action.name) {
            self[panel].opened = nil
            return show(panel)
        }
        switch action {
        case .open: return openSelected()
        case .back: return back()
        case .lastView: return trail.last.map { show($0) } ?? []
        case .columnsLeft, .columnsRight: scrollColumns(action == .columnsLeft ? -1 : 1)
        case .nextPane, .previousPane: turnPane(action == .nextPane ? 1 : -1)
        case .filter: dialog = FilterPrompt(field: TextField(text: list.filter))
        case .problemsOnly:
            list.problemsOnly.toggle()
            updateRows()
        case .mark:
            list.toggleMark()
            list.move(by: 1)
        case .markRange: list.markRange()
        case .markAll, .invertMarks:
            if action == .markAll { list.markAll() } else { list.invertMarks() }
            if let note = partialListNote { status = .note("marks cover \(note)") }
        case .sortMenu: dialog = ChoiceMenu.sortOrders(self)
        case .sortLeft, .sortRight: return sort(towards: action == .sortLeft ? -1 : 1)
        case .sortInvert: return invertSort()
        case .allColumns:
            showsAllColumns.toggle()
            status = .note(showsAllColumns ? "showing all columns; ←→ to scroll" : "showing only the main columns")
        case .chooseColumns: dialog = ColumnMenu(self)
        case .chartSpan: chosenSpan = chartSpan == .hour && panel != .overview ? .minute : chartSpan.next
        case .follow: toggleFollowing()
        case .pickVhost: dialog = ChoiceMenu.vhosts(self)
        case .allVhosts: return pick(vhost: nil)
        case .undo: return askUndo()
        case .stopMove: return stopActivity()
        case .pause:
            playback?.isPlaying.toggle()
            // If the screen shows an earlier state, the key returns to live data. If not, it pauses or resumes polling.
            let wasShowingPast = leavePast()
            return wasShowingPast ? [] : [.monitor(.pause(!monitor.isPaused))]
        case .past, .future: return travel(action == .past ? -1 : 1)
        case .faster: playback?.speedUp()
        case .savePast: return savePast()
        case .copy: return copyName()
        case .export: return export()
        case .refresh: return [.monitor(.refresh)]
        case .interval: return [nextInterval()]
        case .panels: dialog = ActionMenu.panels(self)
        case .actions: dialog = ActionMenu.onSelection(self)
        case .command: dialog = CommandPrompt(history: commandHistory)
        case .nextTheme: nextTheme()
        case .redraw: return [.redraw]
        case .suspend: return quitOrSuspend(.suspend)
        case .help: dialog = HelpScreen()
        case .quit: return quitOrSuspend(.quit)
        default: assertionFailure("the action \(action.name) has no code")
        }
        return []
    }

    /// Saves the recent states of the broker, and the events of the same period, as a recording.
    private mutating func savePast() -> [Effect] {
        var past = past
        past.finishPendingMoment()
        guard let oldestState = past.moments.first?.state else { return refuse("The broker has not answered yet.") }
        let events = eventHistory.events.filter { $0.time >= oldestState.wallClock }
        return [.save(SavePast(past: past, events: events, broker: brokerName))]
    }
}
