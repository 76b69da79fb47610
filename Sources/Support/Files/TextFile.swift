package import Foundation
import WarrenBasics

/// The one place where the bytes of a user's file become text.
package enum TextFile {
    /// The largest file that people write by hand, such as a configuration.
    package static let defaultMaxBytes = 1 << 20

    /// Reads a whole file. This blocks the calling thread.
    ///
    /// - Parameter allowsPipe: Whether the path may name a pipe or a device, whose reading may never end.
    /// - Throws: If the file cannot be read, is larger than `maxBytes`, or is not UTF-8.
    package static func read(_ path: String, maxBytes: Int = defaultMaxBytes, allowsPipe: Bool = true)
        throws(FileError) -> String
    {
        func failure(_ reason: String) -> FileError { FileError(file: path, reason: "the file \(reason)") }
        // Without O_NONBLOCK, opening a pipe waits for its writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | (allowsPipe ? 0 : O_NONBLOCK))
        guard descriptor >= 0 else {
            throw failure(errno == ENOENT ? "does not exist" : "cannot be read: \(String(cString: strerror(errno)))")
        }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        var status = stat()
        let isRegular = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        guard isRegular || allowsPipe else { throw failure("is not a regular file") }
        let data: Data
        do {
            // One byte more than the limit shows that the file is too large.
            data = try file.read(upToCount: maxBytes + 1) ?? Data()
        } catch {
            throw failure("cannot be read: \(error.systemReason)")
        }
        guard data.count <= maxBytes else { throw failure("is larger than \(Figures.bytes(maxBytes))") }
        if let text = text(of: data) { return text }
        // Decoding replaces what is not UTF-8, so the first byte that differs is in the first bad line.
        let goodBytes = zip(data, String(decoding: data, as: UTF8.self).utf8).lazy.prefix { $0 == $1 }
        let lineBreakCount = goodBytes.count { byte, _ in byte == UInt8(ascii: "\n") }
        throw FileError(file: path, line: lineBreakCount + 1, reason: notUTF8)
    }

    package static let notUTF8 = "this line is not UTF-8; save the file as UTF-8"

    /// The text of some bytes, without a byte order mark; nil if they are not UTF-8.
    package static func text(of bytes: Data) -> String? {
        guard var text = bytes.withUnsafeBytes({ String(validating: $0.bindMemory(to: UInt8.self), as: UTF8.self) })
        else {
            return nil
        }
        if text.unicodeScalars.first == "\u{FEFF}" { text.unicodeScalars.removeFirst() }
        return text
    }
}
