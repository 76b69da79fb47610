/// The colours of the console.
package struct Theme: Hashable, Sendable {
    /// The colours and text attributes that a theme gives to one ``ThemeRole``.
    package struct Look: Hashable, Sendable {
        package var foreground: ThemeColor
        package var background: ThemeColor
        package var isBold: Bool
        package var isUnderlined: Bool
        /// Whether the terminal draws the text with reduced intensity.
        package var isFaint = false
        /// Whether the terminal swaps the two colours.
        package var isReversed = false

        package init(foreground: ThemeColor, background: ThemeColor, isBold: Bool, isUnderlined: Bool) {
            self.foreground = foreground
            self.background = background
            self.isBold = isBold
            self.isUnderlined = isUnderlined
        }
    }

    /// The name by which `--theme` selects this theme.
    package let name: String
    private let looks: [ThemeRole: Look]

    package subscript(role: ThemeRole) -> Look {
        guard let look = looks[role] else { preconditionFailure("a theme without \(role) is never built") }
        return look
    }

    /// A theme in which every role has a look; `nil` if one is missing.
    package init?(name: String, looks: [ThemeRole: Look]) {
        guard ThemeRole.allCases.allSatisfy({ looks[$0] != nil }) else { return nil }
        self.name = name
        self.looks = looks
    }
}
