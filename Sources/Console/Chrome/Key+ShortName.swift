import Terminal

extension Key {
    /// The shortest name of the key: `^d`, `↑`, `esc`.
    var shortName: String {
        switch self {
        case .control(let letter): "^\(letter)"
        case .up: "↑"
        case .down: "↓"
        case .left: "←"
        case .right: "→"
        default: name
        }
    }
}

extension ConsoleState {
    /// The shortest name of an action's first key; empty if it has none.
    func keyName(of action: Action) -> String {
        settings.keys.keys(of: action).first?.shortName ?? ":\(action.name)"
    }
}
