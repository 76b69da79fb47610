import WarrenPOSIX

/// xterm's 256 colours as red, green and blue.
enum Palette {
    private static let ansi: [(UInt8, UInt8, UInt8)] = [
        (0, 0, 0), (205, 0, 0), (0, 205, 0), (205, 205, 0), (0, 0, 238), (205, 0, 205), (0, 205, 205), (229, 229, 229),
        (127, 127, 127), (255, 0, 0), (0, 255, 0), (255, 255, 0), (92, 92, 255), (255, 0, 255), (0, 255, 255),
        (255, 255, 255),
    ]
    private static let cube: [UInt8] = [0, 95, 135, 175, 215, 255]

    static func components(_ index: UInt8) -> (UInt8, UInt8, UInt8) {
        if index < 16 { return ansi[Int(index)] }
        if index >= 232 {
            let grey = 8 + 10 * (index - 232)
            return (grey, grey, grey)
        }
        let place = Int(index) - 16
        return (cube[place / 36], cube[place / 6 % 6], cube[place % 6])
    }

    /// Returns the one of the 16 ANSI colours that has the same hue. Choosing by distance instead would turn a pale red
    /// into a grey.
    static func ansi(_ red: UInt8, _ green: UInt8, _ blue: UInt8) -> UInt8 {
        let high = max(red, green, blue)
        let low = min(red, green, blue)
        guard high - low >= leastChroma else {
            // The ANSI colours 0, 8, 7 and 15 are black, dark grey, light grey and white.
            switch high {
            case ..<64: return 0
            case ..<140: return 8
            case ..<210: return 7
            default: return 15
            }
        }
        // An ANSI colour number has one bit each for red, green and blue. Adding 8 selects the bright variant.
        let middle = (Int(high) + Int(low)) / 2
        let hue: UInt8 =
            (Int(red) > middle ? 1 : 0) | (Int(green) > middle ? 2 : 0) | (Int(blue) > middle ? 4 : 0)
        let isBright = low > 90 || high > 230
        return isBright ? hue + 8 : hue
    }

    /// The minimum difference between a colour's highest and lowest RGB channel. Below it, the colour counts as grey.
    private static let leastChroma: UInt8 = 40
    /// The minimum contrast ratio at which text counts as legible.
    private static let minContrast = 3.0

    /// Returns the ANSI colour `index` if text in it is legible on `background`, and otherwise black or white.
    static func legible(_ index: UInt8, on background: UInt8) -> UInt8 {
        let back = luminance(background)
        func contrast(_ index: UInt8) -> Double {
            let front = luminance(index)
            return (max(front, back) + 0.05) / (min(front, back) + 0.05)
        }
        if contrast(index) >= minContrast { return index }
        let black: UInt8 = 0
        let white: UInt8 = 7
        return contrast(black) > contrast(white) ? black : white
    }

    /// How bright a colour is, 0 to 1 (WCAG 2.2, "relative luminance").
    private static func luminance(_ index: UInt8) -> Double {
        func linear(_ channel: UInt8) -> Double {
            let value = Double(channel) / 255
            return value <= 0.04045 ? value / 12.92 : pow((value + 0.055) / 1.055, 2.4)
        }
        let (red, green, blue) = components(index)
        return 0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue)
    }

    /// The index in a range whose colour is nearest, by a distance weighted for the eye ("redmean").
    static func nearest(_ red: UInt8, _ green: UInt8, _ blue: UInt8, in range: ClosedRange<UInt8>) -> UInt8 {
        var nearestIndex = range.lowerBound
        var leastDistance = Int.max
        for index in range {
            let (r, g, b) = components(index)
            let mean = (Int(red) + Int(r)) / 2
            let dr = Int(red) - Int(r)
            let dg = Int(green) - Int(g)
            let db = Int(blue) - Int(b)
            let distance = (512 + mean) * dr * dr / 256 + 4 * dg * dg + (767 - mean) * db * db / 256
            if distance < leastDistance {
                nearestIndex = index
                leastDistance = distance
            }
        }
        return nearestIndex
    }
}
