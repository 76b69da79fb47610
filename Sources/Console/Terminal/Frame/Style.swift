/// How a cell looks: two colours and attributes.
package struct Style: Hashable, Sendable {
    package var foreground: Color
    package var background: Color
    package var attributes: Attributes

    package init(
        foreground: Color = .default, background: Color = .default, attributes: Attributes = []
    ) {
        self.foreground = foreground
        self.background = background
        self.attributes = attributes
    }

    /// The terminal's default colours, without attributes.
    package static let plain = Style()

    package func adding(_ more: Attributes) -> Style {
        Style(foreground: foreground, background: background, attributes: attributes.union(more))
    }

    /// The same style on another background.
    package func on(_ background: Color) -> Style {
        Style(foreground: foreground, background: background, attributes: attributes)
    }
}

extension Style: CustomStringConvertible {
    /// The style as golden files record it, such as `plain` or `bold underline #ff8000 on 4`.
    package var description: String {
        var words: [String] = []
        for (attribute, word) in Self.words where attributes.contains(attribute) { words.append(word) }
        if foreground != .default { words.append(Self.name(foreground)) }
        if background != .default { words.append("on " + Self.name(background)) }
        return words.isEmpty ? "plain" : words.joined(separator: " ")
    }

    private static let words: [(Attributes, String)] = [
        (.bold, "bold"), (.dim, "dim"), (.underline, "underline"), (.reverse, "reverse"), (.italic, "italic"),
    ]

    private static func name(_ color: Color) -> String {
        switch color {
        case .default: return "default"
        case .indexed(let index): return String(index)
        case .rgb(let red, let green, let blue):
            let value = UInt32(red) << 16 | UInt32(green) << 8 | UInt32(blue)
            let digits = String(value, radix: 16)
            return "#" + String(repeating: "0", count: 6 - digits.count) + digits
        }
    }
}
