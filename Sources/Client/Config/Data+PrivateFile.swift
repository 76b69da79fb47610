package import Foundation

extension Data {
    /// Writes a new file that only its owner can read at any time. After a failure no partial file is left.
    /// - Throws: `POSIXError.EEXIST` if the path exists, or another error whose `systemReason` says what failed.
    package func writePrivateFile(_ path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        do {
            try file.write(contentsOf: self)
            try file.synchronize()
        } catch {
            unlink(path)
            throw error
        }
    }
}
