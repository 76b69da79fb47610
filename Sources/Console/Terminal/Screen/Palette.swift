import WarrenPOSIX

/// xterm's 256 colours as red, green and blue.
enum Palette {
    private static let ansi: [(UInt8, UInt8, UInt8)] = [
        (0, 0, 0), (205, 0, 0), (0, 205, 0), (205, 205, 0), (0, 0, 238), (205, 0, 205), (0, 205, 205), (229, 229, 229),
        (127, 127, 127), (255, 0, 0), (0, 255, 0), (255, 255, 0), (92, 92, 255), (255, 0, 255), (0, 255, 255),
        (255, 255, 255),
    ]
    /// The six levels that each channel can have in the colour cube.
    private static let cube: [UInt8] = [0, 95, 135, 175, 215, 255]

    /// The red, green and blue of a palette index. Indices 0 to 15 are the ANSI colours, 16 to 231 are a 6×6×6 colour
    /// cube, and 232 to 255 are a ramp of greys.
    static func components(_ index: UInt8) -> (UInt8, UInt8, UInt8) {
        if index < 16 { return ansi[Int(index)] }
        if index >= 232 {
            let darkestGrey: UInt8 = 8
            let greyStep: UInt8 = 10
            let grey = darkestGrey + greyStep * (index - 232)
            return (grey, grey, grey)
        }
        // Written in base 6, the index within the cube has one digit each for red, green and blue.
        let cubeIndex = Int(index) - 16
        return (cube[cubeIndex / 36], cube[cubeIndex / 6 % 6], cube[cubeIndex % 6])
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
        var hue: UInt8 = 0
        if Int(red) > middle { hue |= 1 }
        if Int(green) > middle { hue |= 2 }
        if Int(blue) > middle { hue |= 4 }
        let isPale = low > 90
        let isIntense = high > 230
        return isPale || isIntense ? hue + 8 : hue
    }

    /// The minimum difference between a colour's highest and lowest RGB channel. Below it, the colour counts as grey.
    private static let leastChroma: UInt8 = 40
    /// The minimum contrast ratio at which text counts as legible.
    private static let minContrast = 3.0

    /// Returns the ANSI colour `index` if text in it is legible on `background`, and otherwise black or white.
    static func legible(_ index: UInt8, on background: UInt8) -> UInt8 {
        let back = luminance(background)
        // The contrast ratio as WCAG 2.2 defines it, from 1 to 21.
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

    /// The palette index in `range` whose colour is nearest. The distance is the "redmean" formula, which weights the
    /// channels as the eye does.
    static func nearest(_ red: UInt8, _ green: UInt8, _ blue: UInt8, in range: ClosedRange<UInt8>) -> UInt8 {
        var nearestIndex = range.lowerBound
        var leastDistance = Int.max
        for index in range {
            let (r, g, b) = components(index)
            let meanRed = (Int(red) + Int(r)) / 2
            let dr = Int(red) - Int(r)
            let dg = Int(green) - Int(g)
            let db = Int(blue) - Int(b)
            // Green has the weight 4. Red and blue have weights from 2 to 3, depending on how red the colours are.
            let distance = (512 + meanRed) * dr * dr / 256 + 4 * dg * dg + (767 - meanRed) * db * db / 256
            if distance < leastDistance {
                nearestIndex = index
                leastDistance = distance
            }
        }
        return nearestIndex
    }
}
