import CWarrenNcurses

/// Allocates the colour pairs of curses on demand.
struct ColorPairs {
    /// A style in the form that curses takes.
    struct Look: Equatable {
        var attributes: UInt32
        var pair: Int32
    }

    /// Whether curses has run out of colour pairs. The caller must then call ``reset()`` and draw everything again.
    private(set) var areExhausted = false
    /// The background of the screen. Without colours, every other background is shown as reverse video.
    var plain = Color.default {
        didSet {
            if plain != oldValue {
                last = nil
                looks = [:]
            }
        }
    }
    private let depth: ColorDepth
    private let limit: Int32
    /// The number of the next pair to allocate.
    private var next: Int32 = 1
    /// The allocated pairs. A key has the foreground's number in its upper half and the background's in its lower half.
    private var pairs: [UInt64: Int32] = [:]
    private var looks: [Style: Look] = [:]
    /// The latest look-up, which spares a dictionary access for a run of cells in one style.
    private var last: (style: Style, look: Look)?

    /// The caller must have initialised curses' colours with `start_color()`.
    init(depth: ColorDepth) {
        self.depth = depth
        limit = depth == .mono ? 0 : warren_color_pairs()
    }

    /// Converts a style to curses' attributes and colour pair, and caches the result.
    mutating func look(of style: Style) -> Look {
        if let last, last.style == style { return last.look }
        let look = looks[style] ?? makeAndCacheLook(of: style)
        last = (style, look)
        return look
    }

    private mutating func makeAndCacheLook(of style: Style) -> Look {
        let adapted = depth.adapt(style, plain: plain)
        let look = Look(attributes: Self.bits(adapted.attributes), pair: pair(for: adapted))
        looks[style] = look
        return look
    }

    /// Forgets all pairs: they are created again when they are needed.
    mutating func reset() {
        pairs.removeAll(keepingCapacity: true)
        next = 1
        last = nil
        looks = [:]
        areExhausted = false
    }

    /// The number of the pair with the style's colours, which is allocated if it is new. If no pair is left, sets
    /// ``areExhausted`` and returns 0.
    private mutating func pair(for style: Style) -> Int32 {
        let foreground = Self.number(style.foreground)
        let background = Self.number(style.background)
        // Pair 0 is predefined as the terminal's default colours.
        let hasDefaultColors = foreground < 0 && background < 0
        if hasDefaultColors { return 0 }
        let upperHalf = UInt64(UInt32(bitPattern: foreground)) << 32
        let lowerHalf = UInt64(UInt32(bitPattern: background))
        let key = upperHalf | lowerHalf
        if let existingPair = pairs[key] { return existingPair }
        guard next < limit, init_extended_pair(next, foreground, background) == OK else {
            areExhausted = true
            return 0
        }
        let newPair = next
        pairs[key] = newPair
        next += 1
        return newPair
    }

    /// The number by which curses knows a colour: -1 for the default, else the palette index or the RGB value.
    private static func number(_ color: Color) -> Int32 {
        switch color {
        case .default: return -1
        case .indexed(let index): return Int32(index)
        case .rgb(let red, let green, let blue):
            let value = Int32(red) << 16 | Int32(green) << 8 | Int32(blue)
            // Direct-colour terminfo entries such as xterm-direct reserve the numbers below 8 for the ANSI colours, so
            // use 8 for the RGB values 1 to 7.
            return value > 0 && value < 8 ? 8 : value
        }
    }

    private static func bits(_ attributes: Attributes) -> UInt32 {
        var bits: UInt32 = 0
        if attributes.contains(.bold) { bits |= warren_a_bold }
        if attributes.contains(.dim) { bits |= warren_a_dim }
        if attributes.contains(.underline) { bits |= warren_a_underline }
        if attributes.contains(.reverse) { bits |= warren_a_reverse }
        if attributes.contains(.italic) { bits |= warren_a_italic }
        return bits
    }
}
