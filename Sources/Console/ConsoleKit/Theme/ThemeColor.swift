import Foundation

/// A colour of a theme: sRGB, or one of the terminal's own.
package struct ThemeColor: Hashable, Sendable {
    /// The names of the terminal's own colours: its default foreground or background, then its palette from 0 to 7.
    package static let names = ["default", "black", "red", "green", "yellow", "blue", "magenta", "cyan", "white"]

    /// The index in ``names`` if this is one of the terminal's own colours. Its red, green and blue are then unknown,
    /// and set to 0.
    package private(set) var namePlace: Int?
    package var red: UInt8
    package var green: UInt8
    package var blue: UInt8

    /// The colour written as `#rrggbb`; `nil` for any other text.
    package init?(hex: String) {
        let digits = hex.dropFirst()
        guard hex.first == "#", digits.utf8.count == 6, digits.allSatisfy(\.isHexDigit),
            let value = UInt32(digits, radix: 16)
        else { return nil }
        red = UInt8(truncatingIfNeeded: value >> 16)
        green = UInt8(truncatingIfNeeded: value >> 8)
        blue = UInt8(truncatingIfNeeded: value)
    }

    /// The terminal's colour with one of the ``names``; `nil` for any other text.
    package init?(name: String) {
        guard let place = Self.names.firstIndex(of: name) else { return nil }
        red = 0
        green = 0
        blue = 0
        namePlace = place
    }

    /// Contrast against another colour, 1 to 21: WCAG 2.2, "contrast ratio"
    /// (https://www.w3.org/TR/WCAG22/#dfn-contrast-ratio).
    package func contrast(to other: ThemeColor) -> Double {
        let darker = min(luminance, other.luminance)
        let lighter = max(luminance, other.luminance)
        return (lighter + 0.05) / (darker + 0.05)
    }

    /// The brightness from 0 for black to 1 for white. The formula is from WCAG 2.2, "relative luminance".
    private var luminance: Double {
        func linear(_ channel: UInt8) -> Double {
            let value = Double(channel) / 255
            return value <= 0.04045 ? value / 12.92 : pow((value + 0.055) / 1.055, 2.4)
        }
        return 0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue)
    }
}
