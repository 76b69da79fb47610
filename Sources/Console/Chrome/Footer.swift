import Terminal

/// The last line: the keys that matter here, derived from the actions, as many as fit.
struct Footer {
    /// A key with what it does.
    struct Item: Hashable { var key: String; var label: String }

    var left: [Item]
    var right: [Item]

    /// The footer of a state in a width.
    init(_ state: ConsoleState, width: Int) {
        if let dialog = state.dialog {
            left = dialog.keys
            right = []
        } else if state.opening != nil {
            left = [Item(key: "esc", label: "cancel")]
            right = []
        } else {
            let actions = state.place.actions.filter { !state.settings.keys.keys(of: $0).isEmpty }
            func item(_ action: Action) -> Item { Item(key: state.keyName(of: action), label: action.label) }
            right = actions.filter { $0.footerRank == 0 }.map(item)
            if state.place.isDetail || state.panel == .messages { right = [item(.back)] + right }
            left = actions.filter { ($0.footerRank ?? 0) > 0 && $0 != .show(state.panel) }
                .filter { state.refusal(of: $0) == nil }
                .sorted { ($0.footerRank ?? 0) < ($1.footerRank ?? 0) }.map(item)
        }
        var room = width - 2 - right.reduce(0) { $0 + $1.width + 2 }
        left = Array(
            left.prefix { item in
                room -= item.width + 2
                return room >= 0
            })
    }
}

extension Footer.Item {

    /// Its width in cells.
    var width: Int { TextWidth.of(key) + 1 + TextWidth.of(label) }
}

extension Dialog {
    /// The keys a dialog understands.
    fileprivate var keys: [Footer.Item] {
        func items(_ pairs: [(String, String)]) -> [Footer.Item] {
            pairs.map { Footer.Item(key: $0.0, label: $0.1) }
        }
        switch self {
        case .help: return items([("esc", "close"), ("↑↓", "scroll")])
        case .confirm: return items([("esc", "cancel"), ("tab", "next"), ("enter", "choose")])
        case .sort: return items([("↑↓", "choose"), ("enter", "sort by it"), ("esc", "cancel")])
        case .form(let form):
            let edit: [(String, String)] =
                switch form.focused?.value {
                case .choice, .flag: [("space", "change")]
                default: form.focused?.names == nil ? [] : [("→", "complete")]
                }
            let enter = form.focus == form.cancel ? "cancel" : form.focused == nil ? form.verb : "go to \(form.verb)"
            return items([("esc", "cancel"), ("tab", "next"), ("enter", enter)] + edit)
        case .bulk: return items([("esc", "cancel"), ("tab", "next"), ("enter", "choose")])
        case .messages: return items([("esc", "close"), ("↑↓", "scroll"), ("e", "edit and publish again")])
        case .fault: return items([("↑↓", "choose"), ("←→", "node"), ("enter", "run"), ("esc", "cancel")])
        case .actions: return items([("↑↓", "choose"), ("enter", "run"), ("esc", "cancel")])
        case .vhosts: return items([("↑↓", "choose"), ("enter", "show"), ("esc", "cancel")])
        case .leave: return items([("esc", "stay"), ("tab", "next"), ("enter", "choose"), ("^c", "quit")])
        case .filter:
            return items([
                ("enter", "apply"), ("esc", "cancel"), ("!text", "not"), ("~regex", "match"),
                ("ready>1k", "field"),
            ])
        case .command: return items([("enter", "run"), ("esc", "cancel")])
        }
    }
}
