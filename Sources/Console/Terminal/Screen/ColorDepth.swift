/// How many colours a terminal shows, from the fewest to the most.
package enum ColorDepth: Int, Comparable, Sendable, CaseIterable {
    /// None, or `NO_COLOR` is set (https://no-color.org).
    case mono
    /// The eight ANSI colours; bright ones become bold.
    case ansi8
    /// The eight ANSI colours and their bright variants.
    case ansi16
    /// The 256 colours of xterm's palette.
    case indexed256
    /// Any 24-bit RGB colour.
    case direct

    package static func < (left: ColorDepth, right: ColorDepth) -> Bool { left.rawValue < right.rawValue }

    /// The depth of a terminal. `colors` is the number in its terminfo description, `isDirect` is whether its colour
    /// numbers are RGB values, and `noColor` is the value of the environment variable `NO_COLOR`.
    package static func of(colors: Int, isDirect: Bool, noColor: String?) -> ColorDepth {
        if let noColor, !noColor.isEmpty { return .mono }
        switch colors {
        case ..<8: return .mono
        case ..<16: return .ansi8
        case ..<256: return .ansi16
        default: return isDirect ? .direct : .indexed256
        }
    }

    /// The name of the 24-bit colour variant of a terminfo entry, such as `xterm-direct` for `xterm-256color`. Returns
    /// `nil` if `NO_COLOR` is set, if `COLORTERM` does not announce such colours, or if `term` is that variant already.
    package static func directTerm(for term: String, colorTerm: String?, noColor: String?) -> String? {
        if let noColor, !noColor.isEmpty { return nil }
        guard let colorTerm, ["truecolor", "24bit"].contains(colorTerm.lowercased()),
            !term.hasSuffix("-direct")
        else { return nil }
        var base = term[...]
        for suffix in ["-256color", "-88color", "-16color"] where base.hasSuffix(suffix) {
            base = base.dropLast(suffix.count)
        }
        return base + "-direct"
    }

    /// The style as this depth shows it: each colour is replaced by the nearest one available.
    ///
    /// With 16 colours or fewer, text that would be hard to read on its background becomes black or white. To keep a
    /// selection visible, a background is shown as reverse video if there are no colours, or if it would look the same
    /// as `plain`, the background of the screen.
    package func adapt(_ style: Style, plain: Color = .default) -> Style {
        if self == .mono { return Self.withoutColors(style, plain: plain) }
        var adapted = style
        adapted.foreground = nearest(style.foreground)
        adapted.background = nearestBackground(style.background)
        guard self < .indexed256 else { return adapted }
        // Text that was given its background's colour is left invisible.
        if style.foreground != style.background { makeLegible(&adapted) }
        // With 8 colours, a bright foreground is shown as the normal colour in bold.
        if self == .ansi8, case .indexed(let index) = adapted.foreground, index >= Self.firstBright {
            adapted.foreground = .indexed(index - Self.firstBright)
            adapted.attributes.insert(.bold)
        }
        // With so few colours, two different backgrounds may become the same.
        let wasHighlighted = style.background != plain && style.background != .default
        if wasHighlighted, adapted.background == nearestBackground(plain) { adapted.attributes.insert(.reverse) }
        return adapted
    }

    /// The index of bright black. The ANSI colours 8 to 15 are the bright variants of the colours 0 to 7.
    private static let firstBright: UInt8 = 8

    /// Removes the colours. A background other than `plain` becomes reverse video.
    private static func withoutColors(_ style: Style, plain: Color) -> Style {
        var style = style
        if style.background != .default, style.background != plain { style.attributes.insert(.reverse) }
        style.foreground = .default
        style.background = .default
        return style
    }

    /// Makes text in an ANSI colour black or white if it would be hard to read on its background.
    private func makeLegible(_ style: inout Style) {
        guard case .indexed(let front) = style.foreground, case .indexed(let back) = style.background else { return }
        // With 8 colours, bright black is shown as bold black, which may look black: check it as black.
        let isShownAsBoldBlack = self == .ansi8 && front == Self.firstBright
        let black: UInt8 = 0
        let effectiveFront = isShownAsBoldBlack ? black : front
        style.foreground = .indexed(Palette.legible(effectiveFront, on: back))
    }

    /// The nearest background available: with 8 colours there are no bright ones.
    private func nearestBackground(_ color: Color) -> Color {
        let nearest = nearest(color)
        guard self == .ansi8, case .indexed(let index) = nearest, index >= Self.firstBright else { return nearest }
        return .indexed(index - Self.firstBright)
    }

    /// The nearest colour available. With 8 colours the result may still be a bright one: ``adapt(_:plain:)`` makes it
    /// bold.
    package func nearest(_ color: Color) -> Color {
        switch (self, color) {
        case (.mono, _), (_, .default): return .default
        // A direct-colour terminal reads every number from 8 on as an RGB value, so such an index must be converted.
        case (.direct, .indexed(let index)) where index >= 8:
            let (red, green, blue) = Palette.components(index)
            return .rgb(red, green, blue)
        case (.direct, _), (.indexed256, .indexed): return color
        case (.indexed256, .rgb(let red, let green, let blue)):
            // The first 16 colours are left out, because they depend on the terminal's theme.
            return .indexed(Palette.nearest(red, green, blue, in: 16...255))
        // The remaining depths have only the ANSI colours, which are the indices below 16.
        case (_, .indexed(let index)) where index < 16: return color
        case (_, .indexed(let index)):
            let (red, green, blue) = Palette.components(index)
            return .indexed(Palette.ansi(red, green, blue))
        case (_, .rgb(let red, let green, let blue)):
            return .indexed(Palette.ansi(red, green, blue))
        }
    }
}
