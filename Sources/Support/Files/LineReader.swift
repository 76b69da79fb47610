package import Foundation

/// Splits a file of any size into lines, in time proportional to its size.
package struct LineReader {
    package enum Failure: Error {
        case tooLong
        /// `errno` has the reason.
        case unreadable
    }

    /// Fills the buffer as `read` does: returns the number of bytes, 0 at the end, and a negative number on failure.
    package typealias Source = (UnsafeMutableRawBufferPointer) -> Int

    private static let chunkBytes = 1 << 18

    /// The number of the line that was read last, from 1.
    package private(set) var line = 0
    /// How many bytes have been read, including those that are still buffered.
    package private(set) var position = 0
    private let maxLineBytes: Int
    private let source: Source
    private var chunk = [UInt8](repeating: 0, count: chunkBytes)
    /// The part of `chunk` that has not been returned yet.
    private var unread = 0..<0

    package init(maxLineBytes: Int, source: @escaping Source) {
        self.maxLineBytes = maxLineBytes
        self.source = source
    }

    /// The next line without its newline, and whether it had one; nil at the end of the file.
    package mutating func next() throws(Failure) -> (text: Data, isEnded: Bool)? {
        var pieces: [Data] = []
        var length = 0
        var isEnded = false
        while !isEnded {
            if unread.isEmpty, !(try readChunk()) { break }
            let newlineIndex = chunk[unread].withUnsafeBytes { $0.firstIndex(of: UInt8(ascii: "\n")) }
            let piece = unread.prefix(newlineIndex ?? unread.count)
            isEnded = newlineIndex != nil
            unread = unread.dropFirst(piece.count + 1)
            length += piece.count
            guard length <= maxLineBytes else { throw .tooLong }
            pieces.append(Data(chunk[piece]))
        }
        guard var text = pieces.first else { return nil }
        text.reserveCapacity(length)
        for piece in pieces.dropFirst() { text.append(piece) }
        line += 1
        return (text, isEnded)
    }

    /// Returns false at the end of the file.
    private mutating func readChunk() throws(Failure) -> Bool {
        let count = chunk.withUnsafeMutableBytes(source)
        guard count >= 0 else { throw .unreadable }
        unread = 0..<count
        position += count
        return count > 0
    }
}

extension Data {
    /// Whether these bytes are only white space, apart from a byte order mark.
    package var isBlank: Bool {
        let byteOrderMark = "\u{FEFF}".utf8
        return dropFirst(starts(with: byteOrderMark) ? byteOrderMark.count : 0).allSatisfy {
            " \t\r\n".utf8.contains($0)
        }
    }
}
