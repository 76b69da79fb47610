import WarrenAdminPanels
import WarrenChanges
import WarrenClusterPanels
import WarrenConfig
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// What the visible ``ConsoleState`` needs to know about the other brokers that the user has opened. Each of those
/// brokers has a separate state, which is not on the screen.
struct OtherBrokers: Hashable, Sendable {
    var names: Set<String> = []
    /// Whether one of them runs in this process.
    var hasEmbedded = false
    /// The warning about what the embedded broker loses when this process ends.
    var lossOnQuit: String?
    /// The progress line of a move or other activity on one of those brokers.
    var activity: String?

    /// Summarises the states that are off the screen. If several have an activity, the first one's is shown.
    init(_ states: [ConsoleState] = []) {
        for state in states {
            names.insert(state.contextName)
            if state.isEmbedded {
                hasEmbedded = true
                lossOnQuit = state.lossOnQuit.map { "\($0) This applies to the context \(state.contextName)." }
            }
            guard activity == nil, let line = state.activities.compactMap(\.lineOnOtherBrokers).first else { continue }
            activity = "on \(state.contextName): \(line)"
        }
    }
}

/// A context that is being opened while the user waits.
struct ContextOpening: Hashable, Sendable {
    let name: String
    let ticket: Ticket
    /// The user name that was entered in the login form for this attempt, if any.
    var user: String?
}

/// Switching to another broker. Each broker has its own `ConsoleState`, so a switch hides one state and shows another.
extension ConsoleState {

    /// Switches to a context. If the console is already connected to it, the switch is immediate. Otherwise it happens
    /// once that broker has answered.
    mutating func switchContext(to name: String, login: Login? = nil) -> [Effect] {
        guard settings.contexts.contains(where: { $0.name == name }) else {
            let hint =
                settings.contexts.contains(where: \.isConfigured)
                ? "Tab lists them all." : "\(keyName(of: .addContext)) in :context adds one."
            return refuse("Unknown context \(name). \(hint)")
        }
        guard name != contextName else {
            status = .note("\(name) is already open")
            return panel == .contexts ? show(panelBeforeContexts) : []
        }
        if let reason = switchRefusal { return refuse("Still on \(contextName): \(reason).") }
        let isAlreadyConnected = others.names.contains(name)
        if isAlreadyConnected { return [.showContext(name)] }
        let ticket = nextTicket()
        opening = ContextOpening(name: name, ticket: ticket, user: login?.user)
        status = openingStatus(name)
        return [.openContext(ticket, name, login)]
    }

    /// Why the console cannot switch contexts now; nil if it can. Some work, such as a bulk change, must not continue
    /// out of sight. A message move may continue, because its progress is shown in every context.
    private var switchRefusal: String? {
        if let run = bulkRun {
            return "\(run.verb) is at \(run.done) of \(run.total); wait, or press \(keyName(of: .back)) to stop it"
        }
        if let reason = activities.compactMap(\.switchRefusal).first { return reason }
        guard liveMonitor.probe?.hasEnded == false else { return nil }
        return "the probe is running; \(keyName(of: .probe)) in the Failover panel stops it"
    }

    private var panelBeforeContexts: PanelID { trail.last ?? .overview }

    private func openingStatus(_ name: String) -> StatusMessage {
        StatusMessage(outcome: .pending, text: "Opening \(name) … esc stays on \(contextName)")
    }

    /// Handles a key while a context is being opened. The user may have meant the key for either broker, so it is sent
    /// to neither.
    mutating func press(_ key: Key, while opening: ContextOpening) -> [Effect] {
        let action = action(for: key)
        let cancelsOpening = key == .escape || action == .quit || action == .suspend
        guard cancelsOpening else {
            status = openingStatus(opening.name)
            return action == .redraw ? [.redraw] : []
        }
        self.opening = nil
        status = .note("Still on \(contextName)")
        let onlyCancels = key == .escape || key == .control("c")
        // Any other key that gets here goes on to quit or suspend, as it usually does.
        guard !onlyCancels, let action else { return [] }
        return perform(action)
    }

    /// Handles the result of opening a context: switches to it, asks for a login, or shows the error. The result is
    /// ignored if the user has stopped waiting.
    mutating func finishOpeningContext(_ ticket: Ticket, failure: EndpointError?) -> [Effect] {
        guard let opening, opening.ticket == ticket else { return [] }
        self.opening = nil
        guard let failure else { return [.showContext(opening.name)] }
        let label = settings.contexts.first(where: { $0.name == opening.name })
        guard let label, label.asksForLogin(after: failure) else {
            return refuse("Still on \(contextName): \(opening.name) cannot be opened: \(failure.reason)")
        }
        askForLogin(to: label, user: opening.user ?? label.user, after: failure)
        return []
    }

    private mutating func askForLogin(to label: ContextLabel, user: String?, after failure: EndpointError) {
        // Report a wrong password only if the user's own login was tried. Without a password, no request was sent.
        // Without a user, Warren has tried `guest`, which most brokers refuse.
        let isRefused = failure != .passwordMissing && user != nil
        status = nil
        dialog = Form.login(
            to: label, user: user, refusal: isRefused ? "the broker does not accept this user or password" : nil, self)
    }

    /// Takes this state off the screen. It returns to live data, drops what only the visible state needs (dialog,
    /// status, notifications), and stops the activities that must not run unseen. The state still receives the answers
    /// of its broker.
    mutating func hide() -> [Effect] {
        _ = leavePast()
        closeDialog()
        status = nil
        // A refusal that arrives later must not reopen the form.
        sentForm?.isAwaited = false
        others = OtherBrokers()
        bell = nil
        let stopEffects = activities.filter(\.stopsOnSwitch).flatMap { apply($0.stop) }
        let leaveContextListEffects: [Effect] = panel == .contexts ? show(panelBeforeContexts) : []
        return stopEffects + leaveContextListEffects
    }

    /// Puts this state on the screen in place of another. It inherits only what belongs to the user and the terminal.
    mutating func appear(after other: ConsoleState) -> [Effect] {
        commandHistory = other.commandHistory
        setContexts(other.settings.contexts)
        preferences.columns = other.preferences.columns
        // The first theme in a library is the configured one. A context that names its own theme keeps it.
        let hasSameConfiguredTheme = settings.themes.themes[0] == other.settings.themes.themes[0]
        if hasSameConfiguredTheme { theme = other.theme }
        bell = Bell(settings.notify)
        // A status that was set while this state was hidden, such as the result of a change, is not replaced.
        if status == nil { status = .note("Now on \(contextName)") }
        // Open the panel that the user was looking at, unless that was the list of contexts or is unavailable here.
        let keepsPanel = other.panel == .contexts || other.panel == panel || refusal(of: .show(other.panel)) != nil
        return keepsPanel ? [] : show(other.panel)
    }

    /// Shows the result of a change, or an error, from a broker that is not on the screen. Other events are ignored.
    mutating func showStatus(of event: ConsoleEvent, on context: String) {
        var message: StatusMessage
        switch event {
        case .performed(let consoleOrder, let result): message = .finished(consoleOrder, result)
        case .trouble(let text): message = StatusMessage(outcome: .failed, text: text)
        default: return
        }
        message.text = "On \(context): \(message.text)"
        status = message
    }
}
