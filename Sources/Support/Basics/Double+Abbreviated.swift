extension Double {
    /// Parses a decimal number, with at most one of k, M, G and T after it. These suffixes stand for the first four
    /// powers of `unit`. Nil for anything else, including the exponents and hexadecimal that `Double` accepts.
    package init?(abbreviated text: String, unit: Double = 1_000) {
        let suffixes: [Character] = ["k", "m", "g", "t"]
        var digits = text.lowercased()
        var scale = 1.0
        if let last = digits.last, let index = suffixes.firstIndex(of: last) {
            digits.removeLast()
            for _ in 0...index { scale *= unit }
        }
        let unsigned = digits.hasPrefix("-") ? digits.dropFirst() : digits[...]
        let maxLength = 18
        let isPlainDecimal = unsigned.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
        let hasPointAtEdge = unsigned.first == "." || unsigned.last == "."
        guard isPlainDecimal, !hasPointAtEdge, unsigned.utf8.count <= maxLength, let value = Double(digits) else {
            return nil
        }
        self = value * scale
    }
}
