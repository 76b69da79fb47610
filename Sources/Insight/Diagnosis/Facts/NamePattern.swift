/// A name with its generated parts replaced by `*`: `reply.*` for `reply.3f2a9c1e-77b0`.
struct NamePattern {
    let text: String
    /// Whether a part is random, and not merely a number that a person may have chosen.
    let isRandom: Bool

    private static let serverNamed = "amq.gen-"

    /// Nil if no part of the name looks generated.
    init?(_ name: String) {
        if name.hasPrefix(Self.serverNamed) {
            (text, isRandom) = (Self.serverNamed + "*", true)
            return
        }
        func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }
        guard name.utf8.contains(where: isDigit) else { return nil }
        var (pattern, word, generated): ([UInt8], [UInt8], Int) = ([], [], 0)
        for byte in Array(name.utf8) + [0] {
            guard !isDigit(byte), !(97...122).contains(byte | 32), byte < 128 else {
                word.append(byte)
                continue
            }
            if word.contains(where: isDigit) {
                generated += word.count
                // Several such words in a row, as in a UUID, are one part.
                if pattern.dropLast().last == 42 { pattern.removeLast() } else { pattern.append(42) }
            } else if !(word.count == 4 && pattern.dropLast().last == 42 && word.allSatisfy { $0 | 32 <= 102 }) {
                pattern += word
            } else {
                pattern.removeLast()
            }
            pattern.append(byte)
            word = []
        }
        (text, isRandom) = (String(decoding: pattern.dropLast(), as: UTF8.self), generated >= 8)
    }
}
