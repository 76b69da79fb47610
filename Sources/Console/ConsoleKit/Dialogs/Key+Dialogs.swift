package import WarrenTerminal

extension Key {
    /// The shortest name of the key: `^d`, `↑`, `esc`.
    package var shortName: String {
        switch self {
        case .control(let letter): "^\(letter)"
        case .up: "↑"
        case .down: "↓"
        case .left: "←"
        case .right: "→"
        default: name
        }
    }

    /// The inverse of ``shortName``; nil if no key has that name.
    init?(shortName: String) {
        let arrows: [Key] = [.up, .down, .left, .right]
        guard let key = arrows.first(where: { $0.shortName == shortName }) ?? Key(name: shortName) else { return nil }
        self = key
    }

    /// Whether it closes a menu without a choice.
    package var closesMenu: Bool { self == .escape || self == "q" || self == .control("c") }

    /// The menu line to which this key moves the cursor, wrapping around at the ends; nil if the key does not move it.
    package func move(_ cursor: Int, inMenuOf count: Int) -> Int? {
        switch self {
        case .up, "k": (cursor + count - 1) % count
        case .down, "j": (cursor + 1) % count
        default: nil
        }
    }

    /// Returns the index of the first visible line after this key scrolls a text. The text has `count` lines, of which
    /// `rows` are visible starting at `top`. Returns nil if the key closes the text.
    package func scroll(_ top: Int, rows: Int, count: Int) -> Int? {
        if closesMenu || self == .enter { return nil }
        let wanted =
            switch self {
            case .up, "k": top - 1
            case .down, "j": top + 1
            case .pageUp: top - rows
            case .pageDown, " ": top + rows
            case .home, "g": 0
            case .end, "G": count
            default: top
            }
        return max(0, min(wanted, count - rows))
    }
}

extension Duration {
    /// A dialog cannot be confirmed for this long after it appears, because the user has not read it yet and the key
    /// that opened it may still be repeating. Keys that type, select or move work immediately.
    package static let confirmDelay: Duration = .milliseconds(300)
}
