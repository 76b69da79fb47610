import WarrenBasics
import WarrenChanges
import WarrenCluster
import WarrenClusterPanels
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

extension ConsoleState {
    /// The names from which commands can be completed.
    var commandCandidates: CommandCandidates {
        CommandCandidates(
            vhosts: vhosts, contexts: settings.contexts.map(\.name),
            themes: settings.themes.themes.map(\.name), nodes: monitor.cluster.nodes.map(\.name),
            objects: Dictionary(uniqueKeysWithValues: PanelID.allCases.map { ($0, objects(in: $0).map(\.id.name)) }),
            hidden: hiddenPanels.map(\.name))
    }

    /// Runs a line; an error in it is shown as the status message.
    mutating func run(line: String) -> [Effect] {
        do throws(CommandError) {
            guard let command = try Command.parse(line) else { return [] }
            commandHistory.add(line)
            return run(command)
        } catch {
            commandHistory.add(line)
            status = StatusMessage(outcome: .failed, text: "\(error)")
            return []
        }
    }

    private mutating func run(_ command: Command) -> [Effect] {
        switch command {
        case .quitNow: return [.quit]
        case .action(let action): return run(action)
        case .on(let action, let name): return run(action, on: name)
        case .vhost(let name): return pickVhost(named: name)
        case .context(let name): return switchContext(to: name)
        case .theme(let name): return chooseTheme(named: name)
        case .interval(let interval):
            status = .note("refresh every \(Figures.age(interval)); remote lists at most every 5 s")
            return [.monitor(.setInterval(interval))]
        case .goto(let seconds): return travel(toTimeOfDay: seconds)
        case .unlock(let name): unlock(name)
        case .fault(let fault):
            guard let reason = refusalInAnyPanel(of: .faultMenu) else {
                return confirm(.inject(withFullNodeNames(fault)))
            }
            status = .note("fault: \(reason)")
        case .tour(let isShown): setTour(isShown: isShown)
        }
        return []
    }

    /// Shows only this vhost, or an error if the broker does not list it. From the overview, it also opens the Queues
    /// panel.
    private mutating func pickVhost(named name: String) -> [Effect] {
        if let knownVhosts = monitor.vhosts.value, !knownVhosts.contains(where: { $0.name.exact == name.exact }) {
            let hint =
                Spelling.didYouMean(name, among: knownVhosts.map(\.name))
                ?? "\(keyName(of: .pickVhost)) lists them all."
            status = StatusMessage(
                outcome: .failed, text: "Unknown vhost '\(name)', or hidden from this user. \(hint)")
            // The vhost may be new: refresh, so that the next attempt finds it.
            return [.monitor(.refresh)]
        }
        return (panel == .overview ? show(.queues) : []) + pick(vhost: name)
    }

    private mutating func chooseTheme(named name: String) -> [Effect] {
        guard let namedTheme = settings.themes.themes.first(where: { $0.name == name }) else {
            let names = settings.themes.themes.map(\.name)
            let hint = Spelling.didYouMean(name, among: names) ?? "Choose from \(names.joined(separator: ", "))."
            return refuse("Unknown theme \(name). \(hint)")
        }
        choose(namedTheme)
        return []
    }

    private mutating func setTour(isShown: Bool) {
        if isShown, settings.hasTour {
            tour = tour ?? Tour()
            return
        }
        if isShown { status = .note("the tour is part of 'warren demo'") }
        tour = nil
    }

    /// Performs an action that was typed without an argument, or says where it works if it is not offered here.
    private mutating func run(_ action: Action) -> [Effect] {
        if keyScope.offers(action) { return perform(action) }
        // The open panel may have its own variant of the action: in Exchanges, `:delete` runs `delete-exchange`.
        if let panelAction = keyScope.actions.first(where: { $0.name.hasPrefix(action.name + "-") }) {
            return perform(panelAction)
        }
        let alternative = action.panelsForNameLookup.isEmpty ? "" : ", or when followed by a name"
        return refuse(":\(action.name) works in \(KeyScope.listed(action.places))\(alternative).")
    }

    private mutating func unlock(_ name: String) {
        let isTemporarilyOpen = writeGuard.lock.openFor(at: now) != nil
        let hasNoLock = !writeGuard.lock.isClosed(at: now) && !isTemporarilyOpen
        if writeGuard.isReadOnly {
            status = .note("a read-only console cannot be unlocked")
        } else if hasNoLock {
            status = .note("this endpoint is not locked")
        } else if writeGuard.lock.unlock(name, at: now) {
            status = .note("\(name) is unlocked for \(Figures.age(Lock.openTime))")
        } else {
            status = StatusMessage(
                outcome: .failed, text: "Wrong name '\(name)'. This endpoint is '\(writeGuard.lock.name)'.")
        }
    }
}
