import Foundation

/// A part of a log. It stays in bytes while it is searched, because most lines are never needed as text.
typealias Bytes = ArraySlice<UInt8>

extension Bytes {
    /// No name or sentence of the log is kept beyond this many bytes.
    static let maxTextCount = 512

    var text: String { String(decoding: prefix(Self.maxTextCount), as: UTF8.self) }

    /// What follows `prefix`; nil if these bytes begin otherwise.
    func after(_ prefix: String) -> Bytes? {
        var prefix = prefix
        let isMatch = prefix.withUTF8 { starts(with: $0) }
        return isMatch ? self[(startIndex + prefix.utf8.count)...] : nil
    }

    /// The bytes on both sides of the first occurrence of `separator`, or of the last.
    func cut(at separator: String, isLast: Bool = false) -> (before: Bytes, after: Bytes)? {
        index(of: separator, isLast: isLast).map { (self[..<$0], self[($0 + separator.utf8.count)...]) }
    }

    /// All bytes if `separator` does not occur.
    func before(_ separator: String) -> Bytes { self[..<(index(of: separator) ?? endIndex)] }

    func between(_ opening: String, and closing: String) -> Bytes? {
        guard let start = index(of: opening).map({ $0 + opening.utf8.count }) else { return nil }
        return self[start..<(index(of: closing, from: start) ?? endIndex)]
    }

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

    /// Where `text` occurs first or last, from the index `start` on.
    func index(of text: String, from start: Int = 0, isLast: Bool = false) -> Int? {
        var text = text
        return text.withUTF8 { wanted in
            withUnsafeBytes { $0.offset(of: wanted, from: Swift.max(0, start - startIndex), isLast: isLast) }
        }.map { startIndex + $0 }
    }
}

extension UnsafeRawBufferPointer {
    fileprivate func offset(of wanted: UnsafeBufferPointer<UInt8>, from start: Int, isLast: Bool) -> Int? {
        guard let base = baseAddress, let text = wanted.baseAddress else { return nil }
        // Spaces are too frequent to search for.
        let anchor = wanted.count > 1 && text[0] == UInt8(ascii: " ") ? 1 : 0
        let end = count - wanted.count + 1
        var found: Int?
        var offset = start
        while offset < end, let match = memchr(base + offset + anchor, Int32(text[anchor]), end - offset) {
            offset = base.distance(to: match) - anchor
            if memcmp(base + offset, text, wanted.count) == 0 { found = offset }
            if found != nil, !isLast { break }
            offset += 1
        }
        return found
    }
}

extension UInt8 {
    var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
    /// Folds the case of an ASCII letter.
    var lowercased: UInt8 { self | 0x20 }
    var isLetter: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(lowercased) }
}
