/// A name with its generated parts replaced by `*`: `reply.*` for `reply.3f2a9c1e-77b0`.
struct NamePattern {
    let text: String
    /// Whether a part is random, and not merely a number that a person may have chosen.
    let isRandom: Bool

    private static let serverNamed = "amq.gen-"
    /// A name counts as random if its generated parts total at least this many characters. A person may have chosen a
    /// shorter number.
    private static let minRandomLength = 8
    private static let wildcard = UInt8(ascii: "*")

    /// Replaces each word of the name that contains a digit, and the random part of a server-generated name, with `*`.
    /// Nil if no part of the name looks generated.
    init?(_ name: String) {
        if name.hasPrefix(Self.serverNamed) {
            text = Self.serverNamed + "*"
            isRandom = true
            return
        }
        guard name.utf8.contains(where: \.isDigit) else { return nil }
        var pattern: [UInt8] = []
        var generatedLength = 0
        for word in name.utf8.split(omittingEmptySubsequences: false, whereSeparator: \.isSeparator) {
            // The pattern so far ends with a separator, so look at the byte before that.
            let followsWildcard = pattern.dropLast().last == Self.wildcard
            let hasDigit = word.contains(where: \.isDigit)
            if hasDigit { generatedLength += word.count }
            if followsWildcard, hasDigit || Self.mayBeGroupOfUUID(word) {
                // Consecutive generated words share one wildcard, so remove the separator between them.
                pattern.removeLast()
            } else {
                pattern += hasDigit ? [Self.wildcard] : Array(word)
            }
            let followingSeparator = name.utf8[word.endIndex...].prefix(1)
            pattern += followingSeparator
        }
        text = String(decoding: pattern, as: UTF8.self)
        isRandom = generatedLength >= Self.minRandomLength
    }

    /// Whether a word could be a four-digit group of a UUID. Such a group can consist of letters alone.
    private static func mayBeGroupOfUUID(_ word: some Collection<UInt8>) -> Bool {
        word.count == 4 && word.allSatisfy { Character(Unicode.Scalar($0)).isHexDigit }
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }

    /// Whether this is an ASCII character other than a letter or a digit.
    fileprivate var isSeparator: Bool { self < 0x80 && !isDigit && !isLetter }

    private var isLetter: Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(self)
    }
}
