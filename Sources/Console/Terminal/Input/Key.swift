/// A key as the console knows it, whatever bytes the terminal sends for it.
package enum Key: Hashable, Sendable {
    /// A letter, digit, sign or space.
    case character(Character)
    /// Enter, on the main keys or the keypad.
    case enter
    case escape
    case tab
    /// Shift and Tab.
    case backTab
    case backspace
    /// Delete (to the right of the cursor).
    case delete
    case insert
    case up
    case down
    case left
    case right
    case home
    case end
    case pageUp
    case pageDown
    /// A function key, from 1.
    case function(Int)
    /// Control and a lower-case letter, or one of `\`, `]`, `^`, `_` and space.
    case control(Character)
}

extension Key: ExpressibleByExtendedGraphemeClusterLiteral {
    /// Creates a character key from a literal, so that key bindings can be written as `"a"`.
    package init(extendedGraphemeClusterLiteral value: Character) {
        self = .character(value)
    }
}
