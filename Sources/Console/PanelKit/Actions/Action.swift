package import WarrenChanges
package import WarrenTerminal

/// Something the user can do with a key or a command: its keys, texts, conditions and code. The footer, the help, the
/// menu and the commands are derived from the actions.
///
/// A panel declares its own actions in its folder. Two actions are equal if their names are.
package final class Action: Sendable {
    /// Identifies the action in key files and in `:` commands.
    package let name: String
    /// Its keys, unless the key file binds others. The first one is shown on the screen.
    package let defaultKeys: [Key]
    /// One or two words, for the footer.
    package let label: String
    /// For a key that switches something on and off: returns the footer's label while it is on, and otherwise nil.
    package let labelWhileOn: @Sendable (any PanelContext) -> String?
    /// One line, for the help.
    package let description: String
    /// Where the action is available, in addition to the panels that list it explicitly.
    package let scope: Scope
    /// The heading under which the help lists it.
    package let group: Group
    /// Whether it changes the broker: a read-only console refuses it.
    package let isDangerous: Bool
    /// What it does to the broker, if it changes it.
    package let operation: BrokerOperation.Kind
    /// Whether a row must be selected.
    package let needsSelection: Bool
    /// Further conditions. If one is not met, the action is not offered, and its key shows the reason.
    package let needs: [Precondition]
    /// Its position in the footer, with lower ranks first; nil if the footer does not show it. An action of rank 0 is
    /// always shown, at the right end.
    package let footerRank: Int?
    /// Whether its command accepts the name of an object, as in `:delete NAME`, and what it does with that object.
    package let naming: Naming
    /// Returns another action to run in place of this one for the current selection, or nil. That action's own
    /// conditions then apply.
    package let substitute: @Sendable (any PanelContext) -> Action?
    /// The movement of the selection, for an action such as "page down"; nil for any other action.
    package let step: Step?
    /// Runs the action, after the console has checked the conditions. Nil for the actions that the console implements
    /// itself.
    package let run: (@Sendable (any PanelContext) -> [PanelEffect])?

    package init(
        name: String, defaultKeys: [Key], label: String, description: String, scope: Scope = .panelsThatNameIt,
        group: Group, isDangerous: Bool = false, operation: BrokerOperation.Kind = .other, needsSelection: Bool = false,
        needs: [Precondition] = [],
        footerRank: Int? = nil, naming: Naming = .none,
        labelWhileOn: @escaping @Sendable (any PanelContext) -> String? = { _ in nil },
        substitute: @escaping @Sendable (any PanelContext) -> Action? = { _ in nil },
        step: Step? = nil, run: (@Sendable (any PanelContext) -> [PanelEffect])? = nil
    ) {
        self.name = name
        self.defaultKeys = defaultKeys
        self.label = label
        self.labelWhileOn = labelWhileOn
        self.description = description
        self.scope = scope
        self.group = group
        self.isDangerous = isDangerous
        self.operation = operation
        self.needsSelection = needsSelection
        self.needs = needs
        self.footerRank = footerRank
        self.naming = naming
        self.step = step
        self.substitute = substitute
        self.run = run
    }

    /// Where an action is available. With `panelsThatNameIt`, only the panels that list it in their actions offer it.
    package enum Scope: Sendable { case panelsThatNameIt, everywhere, lists, details, listsAndDetails }

    /// What an action's command does with an object name that follows it.
    package enum Naming: Sendable {
        case none
        /// The command opens the object, then runs the action on it.
        case target
        /// The action shows a panel, and the command only opens the named object in that panel.
        case object
    }

    /// The headings of the help.
    package enum Group: String, CaseIterable, Sendable {
        case view = "View"
        case move = "Move"
        case list = "List"
        case change = "Change the broker"
        case console = "Console"
    }

    /// A movement of the selection.
    package enum Step: Sendable {
        case up, down, pageUp, pageDown, first, last

        /// How many lines the selection moves in a window of the given height; negative for up.
        package func lines(height: Int) -> Int {
            switch self {
            case .up: -1
            case .down: 1
            case .pageUp: -max(1, height - 1)
            case .pageDown: max(1, height - 1)
            // Further than any list is long, but small enough that adding it to a row number cannot overflow.
            case .first: -Int(Int32.max)
            case .last: Int(Int32.max)
            }
        }
    }
}

extension Action: Hashable {
    package static func == (left: Action, right: Action) -> Bool { left.name == right.name }

    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
