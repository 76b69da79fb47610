import WarrenBasics

extension Key {
    /// The key's name for the help and for `keys.yaml`: `a`, `space`, `enter`, `ctrl-d`, `F1`.
    package var name: String {
        switch self {
        case .character(" "): return "space"
        case .character(let character): return String(character)
        case .function(let number): return "F\(number)"
        case .control(" "): return "ctrl-space"
        case .control(let character): return "ctrl-\(character)"
        default: return Self.names.first { $0.key == self }?.name ?? "?"
        }
    }

    /// Parses a key's name; `nil` if no key has that name. Only single-character names are case-sensitive.
    ///
    /// Control keys that a terminal cannot tell from others are refused: ctrl-i is Tab, ctrl-m and ctrl-j are Enter,
    /// ctrl-h is Backspace and ctrl-[ is Escape.
    package init?(name: String) {
        if name.count == 1, let character = name.first {
            guard TextWidth.of(name) > 0, Self.isPrintable(character) else { return nil }
            self = .character(character)
            return
        }
        let lowercased = name.lowercased()
        if lowercased == "space" {
            self = " "
        } else if let entry = Self.names.first(where: { $0.name == lowercased || $0.aliases.contains(lowercased) }) {
            self = entry.key
        } else if let function = Self.function(named: lowercased) {
            self = function
        } else if let control = Self.control(named: lowercased) {
            self = control
        } else {
            return nil
        }
    }

    /// The highest supported function key. Terminals cannot tell higher ones apart.
    static let highestFunction = 24

    /// The control keys that cannot be bound, because terminals send the same code for another key: ctrl-i is Tab.
    package static let indistinguishable: [(letter: Character, same: Key)] = [
        ("i", .tab), ("m", .enter), ("j", .enter), ("h", .backspace), ("[", .escape),
    ]

    private static func function(named name: String) -> Key? {
        guard name.first == "f", let number = Int(name.dropFirst()), (1...highestFunction).contains(number) else {
            return nil
        }
        // Refuse other spellings of the number, such as "f01".
        return name == "f\(number)" ? .function(number) : nil
    }

    /// Parses a name such as `ctrl-d`, `control-d` or `^d`; nil unless a terminal can send that key as a distinct code.
    private static func control(named name: String) -> Key? {
        for prefix in ["ctrl-", "control-", "^"] where name.hasPrefix(prefix) {
            let rest = name.dropFirst(prefix.count)
            if rest == "space" { return .control(" ") }
            guard rest.count == 1, let letter = rest.first else { return nil }
            guard !indistinguishable.contains(where: { $0.letter == letter }) else { return nil }
            let hasControlCode = ("a"..."z").contains(letter) || "\\]^_".contains(letter)
            guard hasControlCode else { return nil }
            return .control(letter)
        }
        return nil
    }

    /// Whether the character is shown as itself, unlike a control character or an invisible one.
    static func isPrintable(_ character: Character) -> Bool {
        character.unicodeScalars.allSatisfy { $0.visible == $0 }
    }

    private static let names: [(key: Key, name: String, aliases: [String])] = [
        (.enter, "enter", ["return"]), (.escape, "esc", ["escape"]), (.tab, "tab", []),
        (.backTab, "shift-tab", ["backtab"]), (.backspace, "backspace", []), (.delete, "delete", ["del"]),
        (.insert, "insert", ["ins"]), (.up, "up", []), (.down, "down", []), (.left, "left", []),
        (.right, "right", []), (.home, "home", []), (.end, "end", []), (.pageUp, "pgup", ["pageup"]),
        (.pageDown, "pgdn", ["pagedown", "pgdown"]),
    ]
}
