import Foundation

/// A part of a log. It stays in bytes while it is searched, because most lines are never needed as text.
typealias Bytes = ArraySlice<UInt8>

extension Bytes {
    /// No name or sentence of the log is kept beyond this many bytes.
    static let maxTextCount = 512

    var text: String { String(decoding: prefix(Self.maxTextCount), as: UTF8.self) }

    /// What follows `prefix`; nil if these bytes begin otherwise.
    func after(_ prefix: String) -> Bytes? {
        self.prefix(prefix.utf8.count).range(of: prefix).map { self[$0.upperBound...] }
    }

    /// The bytes on both sides of the first occurrence of `separator`, or of the last.
    func cut(at separator: String, isLast: Bool = false) -> (before: Bytes, after: Bytes)? {
        range(of: separator, isLast: isLast).map { (self[..<$0.lowerBound], self[$0.upperBound...]) }
    }

    /// All bytes if `separator` does not occur.
    func before(_ separator: String) -> Bytes { cut(at: separator)?.before ?? self }

    func between(_ opening: String, and closing: String) -> Bytes? { cut(at: opening)?.after.before(closing) }

    /// The texts that the asterisks in `template` stand for, each as short as possible; nil if it does not match.
    func captures(_ template: String) -> [String]? {
        let literals = template.split(separator: "*", omittingEmptySubsequences: false).map(String.init)
        guard var rest = literals[0].isEmpty ? self : after(literals[0]) else { return nil }
        var captures: [String] = []
        for literal in literals.dropFirst() {
            guard let parts = literal.isEmpty ? (rest, []) : rest.cut(at: literal) else { return nil }
            captures.append(parts.before.text)
            rest = parts.after
        }
        return captures
    }

    private func range(of text: String, isLast: Bool = false) -> Range<Int>? {
        var text = text
        return text.withUTF8 { needle in
            withUnsafeBufferPointer { bytes in
                guard let wanted = needle.baseAddress, let base = bytes.baseAddress, needle.count <= bytes.count else {
                    return nil
                }
                let lastOffset = bytes.count - needle.count
                for step in 0...lastOffset {
                    let offset = isLast ? lastOffset - step : step
                    guard base[offset] == wanted[0], memcmp(base + offset, wanted, needle.count) == 0 else { continue }
                    return (startIndex + offset)..<(startIndex + offset + needle.count)
                }
                return nil
            }
        }
    }
}

extension UInt8 {
    var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
    /// Folds the case of an ASCII letter.
    var lowercased: UInt8 { self | 0x20 }
    var isLetter: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(lowercased) }
}
