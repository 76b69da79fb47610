package import Foundation
import WarrenFiles

extension URL {
    /// Appends JSON lines to a file that only its owner may read. It makes one `write` in
    /// append mode, so that the lines of several consoles do not mix. `name` is what an error message calls the file,
    /// such as "the action log".
    package func appendLines(_ lines: [some Encodable], called name: String) throws {
        let path = path(percentEncoded: false)
        func failure(_ what: String) -> CocoaError {
            let reason = String(cString: strerror(errno))
            let text = "cannot \(what) \(name) \(path): \(reason)"
            return CocoaError(
                .fileWriteUnknown,
                userInfo: [
                    NSFilePathErrorKey: path, NSLocalizedDescriptionKey: text, NSLocalizedFailureReasonErrorKey: reason,
                ])
        }
        try FileManager.default.createDirectory(
            at: deletingLastPathComponent(), withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let data = try lines.flatMap { try encoder.encodePrintably($0) + [UInt8(ascii: "\n")] }
        let descriptor = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("open") }
        defer { close(descriptor) }
        // A partial write sets no error, and means that the disk is full.
        errno = ENOSPC
        guard write(descriptor, data, data.count) == data.count else { throw failure("write") }
    }
}
