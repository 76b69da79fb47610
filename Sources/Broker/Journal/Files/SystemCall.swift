internal import WarrenPOSIX

/// The system calls that a journal needs, with errors that a person can act on.
enum SystemCall {
    /// The error for a failed call on a file, with advice that suits the `errno` in `code`. `doing` completes the
    /// sentence "The file could not be …", for example with "opened".
    static func error(_ doing: String, _ path: String, _ code: Int32 = errno) -> StorageError {
        let reason = String(cString: strerror(code))
        let help =
            switch code {
            case ENOSPC, EDQUOT: "Free some space, or choose another directory with --data."
            case EACCES, EPERM, EROFS: "Choose a directory that may be written to with --data."
            case EIO: "The disk reports an error: look at the system's log before using it again."
            default: "Choose another directory with --data if that does not help."
            }
        return StorageError(
            "\(path) could not be \(doing): \(reason). \(help)", isFull: code == ENOSPC || code == EDQUOT)
    }

    /// Opens a file with close-on-exec set, and retries if a signal interrupts the call. `doing` is the verb for the
    /// error message; see `error`.
    static func open(_ path: String, _ flags: Int32, doing: String) throws(StorageError) -> Int32 {
        while true {
            let file = WarrenPOSIX.open(path, flags | O_CLOEXEC, 0o600)
            if file >= 0 { return file }
            if errno != EINTR { throw error(doing, path) }
        }
    }

    /// Closes a file. A failure is ignored: bytes that were not synced may be lost anyway.
    static func close(_ file: Int32) { _ = WarrenPOSIX.close(file) }

    /// Writes all bytes at an offset, continuing after partial writes and interruptions. A write that makes no progress
    /// is reported as an I/O error. `path` is used only in error messages.
    static func write(
        _ bytes: UnsafeRawBufferPointer, to file: Int32, at offset: Int, _ path: String
    ) throws(StorageError) {
        var totalWritten = 0
        while totalWritten < bytes.count {
            let written = pwrite(
                file, bytes.baseAddress.map { $0 + totalWritten }, bytes.count - totalWritten,
                off_t(offset + totalWritten))
            if written > 0 {
                totalWritten += written
            } else if written == 0 || errno != EINTR {
                throw error("written", path, written == 0 ? EIO : errno)
            }
        }
    }

    /// Makes the written bytes durable. A failed sync must not be retried, because it is unknown which bytes reached
    /// the disk.
    static func sync(_ file: Int32, _ path: String) throws(StorageError) {
        #if canImport(Darwin)
            let result = fcntl(file, F_FULLFSYNC)
        #else
            let result = fdatasync(file)
        #endif
        if result < 0 { throw error("synced", path) }
    }

    /// Makes a directory's entries durable.
    static func syncDirectory(_ path: String) throws(StorageError) {
        let directory = try open(path, O_RDONLY, doing: "opened")
        defer { close(directory) }
        if fsync(directory) < 0 { throw error("synced", path) }
    }

    /// Replaces a file's text in one step: after a crash the file has all of the old text or all of the new one. The
    /// new text is on disk when this returns.
    static func replace(_ path: String, with text: String, in directory: String) throws(StorageError) {
        let draft = path + ".new"
        let file = try open(draft, O_WRONLY | O_CREAT | O_TRUNC, doing: "made")
        defer { close(file) }
        try Array(text.utf8).withUnsafeBufferPointer { bytes throws(StorageError) in
            try write(UnsafeRawBufferPointer(bytes), to: file, at: 0, draft)
        }
        try sync(file, draft)
        if rename(draft, path) < 0 { throw error("renamed", draft) }
        try syncDirectory(directory)
    }

    /// Whether there is a file or a directory of that name. If the system cannot tell, the answer is true. Opening the
    /// file then reports the error, which keeps the caller from starting over without the file.
    static func exists(_ path: String) -> Bool {
        if access(path, F_OK) == 0 { return true }
        let isCertainlyMissing = errno == ENOENT || errno == ENOTDIR
        return !isCertainlyMissing
    }

    /// The whole of a file, or its first `limit` bytes. Throws the system's error.
    static func read(_ path: String, atMost limit: Int = .max) throws(StorageError) -> [UInt8] {
        let file = try open(path, O_RDONLY, doing: "read")
        defer { close(file) }
        let end = lseek(file, 0, SEEK_END)
        if end < 0 { throw error("read", path) }
        var bytes = [UInt8](repeating: 0, count: min(Int(end), limit))
        var failure: StorageError?
        let bytesRead = bytes.withUnsafeMutableBytes { target -> Int in
            do throws(StorageError) {
                return try read(file, at: 0, into: target, path)
            } catch {
                failure = error
                return 0
            }
        }
        if let failure { throw failure }
        return bytesRead == bytes.count ? bytes : Array(bytes[..<bytesRead])
    }

    /// Fills a buffer from an offset in a file. Returns the number of bytes read, which is lower if the file ends
    /// first. `path` is used only in error messages.
    static func read(
        _ file: Int32, at offset: Int, into target: UnsafeMutableRawBufferPointer, _ path: String
    ) throws(StorageError) -> Int {
        var bytesRead = 0
        while bytesRead < target.count {
            let count = pread(
                file, target.baseAddress.map { $0 + bytesRead }, target.count - bytesRead, off_t(offset + bytesRead))
            if count == 0 { break }
            if count > 0 {
                bytesRead += count
            } else if errno != EINTR {
                throw error("read", path)
            }
        }
        return bytesRead
    }
}
