package import WarrenTerminal

/// A frame to draw on. Callers choose a ``ThemeRole`` instead of a colour, and the theme supplies the colour.
package struct Canvas {
    package private(set) var frame: Frame
    package let theme: Theme
    package var size: Size { frame.size }

    package init(_ size: Size, theme: Theme) {
        self.theme = theme
        frame = Frame(size, style: theme.style(.text))
    }

    /// Writes text and returns the number of columns written.
    @discardableResult
    package mutating func put(
        _ text: some StringProtocol, _ role: ThemeRole, column: Int, row: Int, width: Int? = nil,
        on background: ThemeRole? = nil
    ) -> Int {
        frame.put(text, column: column, row: row, style: style(role, on: background), width: width)
    }

    /// Writes right-aligned text that ends just before the column `end`.
    package mutating func put(
        _ text: String, _ role: ThemeRole, endingAt end: Int, row: Int, on background: ThemeRole? = nil
    ) {
        put(text, role, column: end - TextWidth.of(text), row: row, on: background)
    }

    /// Writes a text into a table cell that is `width` columns wide. Left-aligned text that is too long is cut in the
    /// middle.
    package mutating func put(
        _ text: String, _ role: ThemeRole, column: Int, row: Int, cell width: Int, alignsRight: Bool
    ) {
        let fitted = alignsRight ? TextWidth.padLeft(text, width) : TextWidth.cutMiddle(text, width)
        put(fitted, role, column: column, row: row, width: width)
    }

    /// Writes a text with the foreground and background of a role swapped. This keeps the theme's contrast, and also
    /// stands out on a terminal without colours. Returns the number of columns written.
    @discardableResult
    package mutating func putBadge(_ text: String, _ role: ThemeRole, column: Int, row: Int) -> Int {
        let roleStyle = style(role)
        // The colour of the terminal's default background is unknown, so in that case use reverse video instead of
        // swapping the colours here.
        let badgeStyle =
            roleStyle.background == .default
            ? Style(foreground: roleStyle.foreground, attributes: [.bold, .reverse])
            : Style(foreground: roleStyle.background, background: roleStyle.foreground, attributes: .bold)
        var width = 0
        draw { width = $0.put(text, column: column, row: row, style: badgeStyle) }
        return width
    }

    /// Clears an area, by filling it with spaces in the style of `role`.
    package mutating func fill(_ area: Rect, _ role: ThemeRole) { frame.fill(area, style: theme.style(role)) }

    /// Draws a line across the screen.
    package mutating func rule(row: Int, _ role: ThemeRole = .rule) {
        frame.fill(
            Rect(column: 0, row: row, columns: size.columns, rows: 1), with: "─",
            style: theme.style(role).on(theme.style(.rule).background))
    }

    /// Gives an area the look of a role, keeping its text.
    package mutating func restyle(_ area: Rect, _ role: ThemeRole) {
        let style = theme.style(role)
        frame.restyle(area) { $0 = style }
    }

    /// Gives `body` direct access to the frame, for widgets that do not use theme roles.
    package mutating func draw(_ body: (inout Frame) -> Void) { body(&frame) }

    /// The style of a role, with the background of another role if one is given. If that role uses reverse video, the
    /// result does too.
    package func style(_ role: ThemeRole, on background: ThemeRole? = nil) -> Style {
        let style = theme.style(role)
        guard let background else { return style }
        let backgroundStyle = theme.style(background)
        return style.on(backgroundStyle.background).adding(backgroundStyle.attributes.intersection(.reverse))
    }
}

extension Theme {
    package func style(_ role: ThemeRole) -> Style {
        let look = self[role]
        var attributes: Attributes = []
        if look.isBold { attributes.insert(.bold) }
        if look.isUnderlined { attributes.insert(.underline) }
        if look.isFaint { attributes.insert(.dim) }
        if look.isReversed { attributes.insert(.reverse) }
        return Style(
            foreground: look.foreground.color, background: look.background.color, attributes: attributes)
    }
}

extension ThemeColor {
    fileprivate var color: Color {
        guard let namePlace else { return .rgb(red, green, blue) }
        // `namePlace` is an index into `ThemeColor.names`: "default" comes first, and then the palette from 0 to 7.
        return namePlace == 0 ? .default : .indexed(UInt8(namePlace - 1))
    }
}
