import WarrenAdminPanels
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenPanelKit

/// Calls into the panels and applies the effects that they return. This is the only way for a panel to change the
/// console.
extension ConsoleState {
    /// Lets `body` change a panel's state, and applies the effects that it returns. Returns nil if `body` does, which
    /// means that the panel did not handle the input.
    mutating func run<Own: Panel>(_: Own.Type, _ body: (inout Own, any PanelContext) -> [PanelEffect]?) -> [Effect]? {
        var panelState = self[Own.self]
        let effects = body(&panelState, self)
        self[Own.self] = panelState
        return effects.map { apply($0) }
    }

    /// Offers an action to the panel of a type. Returns nil if the panel does not override it.
    mutating func perform(_ action: Action, in type: (some Panel).Type) -> [Effect]? {
        run(type) { $0.perform(action, $1) }
    }

    /// Offers a click to the panel of a type. Returns nil if the panel does not handle it.
    mutating func click(column: Int, row: Int, in type: (some Panel).Type) -> [Effect]? {
        run(type) { $0.click(column: column, row: row, $1) }
    }

    /// Lets a background panel react after the console has handled an event.
    mutating func afterEvent(in type: (some BackgroundPanel).Type) -> [Effect] { run(type) { $0.afterEvent($1) } ?? [] }

    /// Tells a background panel about new data. `hasSameLists` says that only the totals and the nodes have changed.
    mutating func monitorDidUpdate<Own: BackgroundPanel>(in _: Own.Type, hasSameLists: Bool) {
        var panelState = self[Own.self]
        panelState.monitorDidUpdate(self, hasSameLists: hasSameLists)
        self[Own.self] = panelState
    }

    /// Applies the effects that a panel returned to this state, and returns the work that remains for the runner.
    mutating func apply(_ effects: [PanelEffect]) -> [Effect] {
        // A panel can only peek at the next ticket (`newTicket`). It may have used that ticket, so take it now.
        if !effects.isEmpty { _ = nextTicket() }
        return effects.flatMap { apply($0) }
    }

    private mutating func apply(_ effect: PanelEffect) -> [Effect] {
        switch effect {
        case .update(let change):
            let (panelState, effects) = change(self)
            store(panelState)
            return apply(effects)
        case .status(let message): status = message
        case .appendToStatus(let text): status?.text += text
        case .dialog(let next?): dialog = next
        case .dialog(nil): closeDialog()
        case .form(let form): open(form)
        case .confirm(let consoleOrder): return confirm(consoleOrder)
        case .send(let consoleOrder): return send(consoleOrder)
        case .stop(let job): return [.stop(job)]
        case .show(let panel): return show(panel)
        case .open(let ref): return open(ref)
        case .enter(let panel, let ref): return enter(panel, at: ref)
        case .reveal(let ref): return reveal(ref)
        case .travel(let time, let panel): return travel(to: time, orLater: true, showing: panel)
        case .perform(let action): return perform(action)
        case .pickVhost(let vhost): return pick(vhost: vhost)
        case .sort(let key): return sort(byKey: key)
        case .switchContext(let name, let login): return switchContext(to: name, login: login)
        case .reload(let panel?): updateList(of: panel)
        case .reload(nil): updateRows()
        case .toggleFoldedRows:
            list.isUnfolded.toggle()
            updateList(of: panel)
        case .reset(let panel): resetList(of: panel)
        case .await(let ref, let panel): self[panel].pendingSelection = ref
        case .selectionMoved: selectedAt = now
        case .monitor(let command): return [.monitor(command)]
        case .request(let request): return [.request(AnyRequest(base: request))]
        case .copy(let text): return [.copy(text)]
        case .edit(let text, let isJSON): return [.edit(text, isJSON: isJSON)]
        case .mute(let change): changeMutes(change)
        case .addContext(let label): setContexts(settings.contexts + [label])
        }
        return []
    }

    /// Shows a panel's list so that going back returns to the current panel. If `ref` is given, selects that object's
    /// row, or opens the object if it has no row.
    private mutating func enter(_ panel: PanelID, at ref: ObjectRef?) -> [Effect] {
        self[panel].opened = nil
        guard let ref else { return show(panel, by: .intoObject) }
        let effects = show(panel, by: .intoObject, selecting: ref)
        let isListed = list.selection == ref
        return isListed ? effects : effects + open(ref)
    }

    /// Shows a list and selects an object, even if the list would otherwise hide its row.
    private mutating func show(_ panel: PanelID, by step: Trail.Step, selecting ref: ObjectRef) -> [Effect] {
        self[panel].pendingSelection = ref
        let effects = show(panel, by: step)
        list.pendingSelection = nil
        list.select(ref)
        return effects
    }

    /// Shows an object's list without its filter, and selects the object.
    private mutating func reveal(_ ref: ObjectRef) -> [Effect] {
        self[ref.panel].opened = nil
        self[ref.panel].filter = ""
        return show(ref.panel, by: .direct, selecting: ref)
    }

    /// Discards a list's selection, marks, filter and sort order, and rebuilds its rows.
    private mutating func resetList(of panel: PanelID) {
        self[panel] = ObjectList(panel, type: panel.list)
        // A new list has a default sort order. Clear that too, so that the rows keep the order in which they come.
        self[panel].order = nil
        updateRows()
    }

    /// Changes which problems are muted on this broker, in the preferences, and updates the screen.
    private mutating func changeMutes(_ change: (inout Mutes) -> Void) {
        var mutesByBroker = preferences.mutes ?? [:]
        change(&mutesByBroker[brokerName, default: Mutes()])
        preferences.mutes = mutesByBroker
        updateRows()
    }

    /// Replaces the list of contexts after a context was added, and gives the new one a line in the Contexts panel.
    mutating func setContexts(_ contexts: [ContextLabel]) {
        guard contexts != settings.contexts else { return }
        settings.contexts = contexts
        self[ContextsPanel.self].extend(to: broker)
        updateList(of: .contexts)
    }
}
