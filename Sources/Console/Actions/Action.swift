import Terminal

/// Something the user can do with a key or a command: its keys, texts, conditions and code. The footer, the help, the
/// menu and the commands are derived from the actions.
///
/// A panel declares its own actions in its folder. Two actions are equal if their names are.
struct Action: Sendable {
    /// Its name in key files and commands.
    let name: String
    /// Its keys unless the key file names others; the first one is shown.
    let defaultKeys: [Key]
    /// One or two words, for the footer.
    let label: String
    /// One line, for the help.
    let description: String
    /// Where it applies, besides the panels that name it.
    var scope = Scope.panelsThatNameIt
    /// The heading under which the help lists it.
    let group: Group
    /// Whether it changes the broker: a read-only console refuses it.
    var isDangerous = false
    /// Whether a row must be selected.
    var needsSelection = false
    /// Further conditions. If one is not met, the action is grey and its key tells why.
    var needs: [Need] = []
    /// Its place in the footer, the smallest first; `nil` keeps it out.
    var footerRank: Int?
    /// The panels whose objects its command takes by name: `:purge orders.eu`.
    var naming = Naming.none
    /// The action that runs instead on the selected object, with its own conditions; nil if none does.
    var standIn: @Sendable (ConsoleState) -> Action? = { _ in nil }
    /// How it moves a selection; nil if it moves none.
    var step: Step?
    /// Does it. ``ConsoleState/perform(_:)`` has checked the conditions before.
    let run: @Sendable (inout ConsoleState) -> [Effect]

    /// The places of an action that is not a panel's own.
    enum Scope { case panelsThatNameIt, everywhere, lists, details, listsAndDetails }

    /// Which objects a command can name.
    enum Naming {
        case none
        /// The command opens the object, then runs the action on it.
        case target
        /// The command only opens an object of this panel.
        case object(of: Panel)
    }

    /// The headings of the help.
    enum Group: String, CaseIterable, Sendable {
        case view = "View"
        case move = "Move"
        case list = "List"
        case change = "Change the broker"
        case console = "Console"
    }

    /// A movement of the selection.
    enum Step {
        case up, down, pageUp, pageDown, first, last

        /// The number of lines in a window of some height; negative for up.
        func lines(height: Int) -> Int {
            switch self {
            case .up: -1
            case .down: 1
            case .pageUp: -max(1, height - 1)
            case .pageDown: max(1, height - 1)
            case .first: -Int(Int32.max)
            case .last: Int(Int32.max)
            }
        }
    }
}

extension Action: Hashable {
    static func == (left: Action, right: Action) -> Bool { left.name == right.name }

    func hash(into hasher: inout Hasher) { hasher.combine(name) }
}

extension Action {
    /// Every action, once.
    static let all: [Action] = {
        var seen: Set<Action> = []
        return Place.all.flatMap(\.actions).filter { seen.insert($0).inserted }
    }()

    /// The action with a name.
    static func named(_ name: String) -> Action? { all.first { $0.name == name } }

    /// The action that opens a panel.
    static func show(_ panel: Panel) -> Action {
        Action(
            name: panel.name, defaultKeys: panel.key.map { [$0] } ?? [], label: panel.name, description: panel.summary,
            scope: .everywhere, group: .view, needs: panel.needs, footerRank: 9,
            naming: panel.listing == nil ? .none : .object(of: panel),
            run: { state in
                state[panel].opened = nil
                return state.show(panel)
            })
    }

    /// Where it applies.
    var places: [Place] { Place.all.filter { $0.offers(self) } }

    /// The panels whose objects its command takes by name.
    var namedIn: [Panel] {
        switch naming {
        case .none: []
        case .target: Panel.all.filter { Place.detail($0).offers(self) }
        case .object(let panel): [panel]
        }
    }
}
