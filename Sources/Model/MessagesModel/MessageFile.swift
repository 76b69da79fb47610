import CWarrenZlib
package import Foundation
import WarrenBasics
import WarrenFiles

/// Why a file of messages cannot be read or written: what, where, and what to do.
package struct MessageFileError: Error, Hashable, CustomStringConvertible {
    /// The error text, which does not end with a full stop.
    package let description: String

    /// Whether the disk is full or broken, rather than the path or the contents being wrong.
    package let isDiskFailure: Bool

    package init(_ description: String, isDiskFailure: Bool = false) {
        self.description = description
        self.isDiskFailure = isDiskFailure
    }

    init(damagedNote path: String) {
        self.init(
            "\(path) lists the lines that are already restored, but cannot be read; "
                + "delete it to restore all lines, which may duplicate messages")
    }

    /// Creates the error for a failed system call from `errno`, in the form "cannot read PATH: REASON".
    package init(cannot verb: String, _ path: String) {
        let code = errno
        self.init(
            "cannot \(verb) \(path): \(String(cString: strerror(code)))",
            isDiskFailure: [ENOSPC, EDQUOT, EFBIG, EIO, EROFS].contains(code))
    }
}

private let newline = UInt8(ascii: "\n")

/// Reads a file of ``SavedMessage`` lines from its beginning. Used by one thread at a time.
package final class MessageFileReader: @unchecked Sendable {
    /// The limit of a line, in bytes. It fits the largest body that RabbitMQ can be set to accept, 512 MiB, even as
    /// Base64.
    private static let maxLineLength = 768 << 20
    private static let checksumChunkBytes = 1 << 20

    /// The number of the line that was read last, from 1.
    package var line: Int { lines.line }
    /// A fingerprint of the file (device, inode, size and modification time). It changes when the file is modified.
    package let identity: String
    /// The size of the file when it was opened, in bytes.
    package let size: Int
    /// How many bytes have been read from the file, including those that are still buffered.
    package var position: Int { lines.position }
    private let path: String
    private let descriptor: Int32
    private let decoder = JSONDecoder()
    private var lines: LineReader

    /// Opens the file.
    /// - Throws: If it cannot be read, or is not a regular file.
    package init(path: String) throws(MessageFileError) {
        self.path = path
        descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        lines = LineReader(maxLineBytes: Self.maxLineLength) { [descriptor] in
            read(descriptor, $0.baseAddress, $0.count)
        }
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else { throw MessageFileError(cannot: "read", path) }
        let modifiedAt = (try? FileManager.default.attributesOfItem(atPath: path))?[.modificationDate] as? Date
        identity = "\(status.st_dev)-\(status.st_ino)-\(status.st_size)-\((modifiedAt ?? Date()).timeIntervalSince1970)"
        size = Int(status.st_size)
        guard status.st_mode & S_IFMT == S_IFREG else { throw MessageFileError("\(path) is not a regular file") }
    }

    deinit { close(descriptor) }

    /// The size and the CRC-32 of some whole lines at the start of a file.
    struct Checksum: Hashable, Codable {
        var bytes = 0
        var crc: UInt = 0
    }

    /// The checksum of the whole lines within the first `limit` bytes; a partial line at the end is left out. This does
    /// not move the reader's position.
    func checksum(upTo limit: Int) throws(MessageFileError) -> Checksum {
        var chunk = [UInt8](repeating: 0, count: Self.checksumChunkBytes)
        var allBytesRead = Checksum()
        var wholeLines = Checksum()
        while allBytesRead.bytes < limit {
            let wantedCount = min(chunk.count, limit - allBytesRead.bytes)
            let count = pread(descriptor, &chunk, wantedCount, off_t(allBytesRead.bytes))
            guard count >= 0 else { throw MessageFileError(cannot: "read", path) }
            if count == 0 { break }
            // Extend the running CRC twice: up to the chunk's last newline for the result, and over the whole chunk
            // for the next round.
            if let lastNewline = chunk[..<count].lastIndex(of: newline) {
                wholeLines = Checksum(
                    bytes: allBytesRead.bytes + lastNewline + 1,
                    crc: crc32(allBytesRead.crc, chunk, UInt32(lastNewline + 1)))
            }
            allBytesRead = Checksum(
                bytes: allBytesRead.bytes + count, crc: crc32(allBytesRead.crc, chunk, UInt32(count)))
        }
        return wholeLines
    }

    /// Skips the lines before line number `first`.
    /// - Throws: If the file has fewer lines, or cannot be read.
    package func skip(to first: Int) throws(MessageFileError) {
        while line + 1 < first {
            guard try nextLine() != nil else { throw MessageFileError("\(path) has only \(line) lines") }
        }
    }

    /// The next message; nil at the end. Empty lines are left out.
    /// - Throws: If the line is damaged.
    package func next() throws(MessageFileError) -> SavedMessage? {
        while let (text, isEnded) = try nextLine() {
            if text.isBlank { continue }
            do throws(SavedMessage.Flaw) { return try SavedMessage(line: text, decoder) } catch {
                throw failure(of: text, isEnded: isEnded, error)
            }
        }
        return nil
    }

    private func failure(of text: Data, isEnded: Bool, _ flaw: SavedMessage.Flaw) -> MessageFileError {
        let place = "line \(line) of \(path)"
        // If the first line is not whole, the file may not be one of saved messages at all.
        if !isEnded, line > 1, !JSONExtent(text).isComplete {
            return MessageFileError(
                "line \(line), the last of \(path), is truncated; an interrupted save leaves that message in its queue")
        }
        guard let content = TextFile.text(of: text)?.trimmingCharacters(in: .whitespacesAndNewlines) else {
            return MessageFileError("\(place) is not UTF-8; save the file as UTF-8")
        }
        if content == "{" || content.hasPrefix("[") {
            let filter = content == "{" ? "." : "'.[]'"
            return MessageFileError(
                "\(place) is not a saved message: put one message on each line; use jq -c \(filter)")
        }
        return MessageFileError(
            "\(place) is not a saved message: \(flaw.text); "
                + "fix it and continue with --from-line \(line), or skip it with --from-line \(line + 1)")
    }

    /// The next line, and whether it ended with a newline; nil at the end of the file.
    func nextLine() throws(MessageFileError) -> (text: Data, isEnded: Bool)? {
        do { return try lines.next() } catch .tooLong {
            throw MessageFileError("line \(line + 1) of \(path) is longer than \(Figures.bytes(Self.maxLineLength))")
        } catch {
            throw MessageFileError(cannot: "read", path)
        }
    }
}

/// Adds ``SavedMessage`` lines to a file of mode 0600. Used by one thread at a time.
package final class MessageFileWriter: @unchecked Sendable {
    /// How many bytes are copied at a time from one file to another.
    private static let copyChunkBytes = 16 << 20

    package let path: String
    private var descriptor: Int32
    private let encoder = SavedMessage.makeEncoder()
    /// The size in bytes of the complete lines in the file, all of which have been synced to disk.
    private var size: off_t = 0
    /// Whether this writer created the file and has not written to it yet.
    private var isNew = false

    /// Creates the file, and locks it against other saves. With `mayExist`, an existing file of saved messages is
    /// appended to.
    /// - Throws: If the file has other contents, if another save is writing to it, or if it cannot be written.
    package init(path: String, mayExist: Bool) throws(MessageFileError) {
        self.path = path
        let existed = access(path, F_OK) == 0
        let exclusiveFlag: Int32 = mayExist ? 0 : O_EXCL
        descriptor = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | exclusiveFlag, 0o600)
        guard descriptor >= 0 else {
            throw errno == EEXIST ? MessageFileError("\(path) exists; choose a new name") : .init(cannot: "write", path)
        }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            throw MessageFileError("another save is writing to \(path)")
        }
        isNew = !existed
        if existed {
            try repairLastLine()
            // Update the modification time, even if this save adds nothing. `RestoreNotes` relies on it to notice that
            // the file has been saved to again.
            guard futimens(descriptor, nil) == 0 else { throw MessageFileError(cannot: "write", path) }
        }
        // Sync the directory too. Otherwise a power failure could lose the file's directory entry.
        let directory = open(URL(filePath: path).deletingLastPathComponent().path(percentEncoded: false), O_RDONLY)
        defer { Foundation.close(directory) }
        guard fchmod(descriptor, 0o600) == 0, fsync(directory) == 0 else {
            throw MessageFileError(cannot: "write", path)
        }
    }

    /// Creates a new file, and its directory with mode 0700 if that is missing.
    package static func creating(_ path: String) throws(MessageFileError) -> MessageFileWriter {
        FileManager.default.createPrivateDirectory(
            URL(filePath: path).deletingLastPathComponent().path(percentEncoded: false))
        return try MessageFileWriter(path: path, mayExist: false)
    }

    deinit { close() }

    /// Releases the file for other saves. A new file to which no message was written is removed again.
    package func close() {
        if descriptor >= 0, isNew, size == 0 { unlink(path) }
        Foundation.close(descriptor)
        descriptor = -1
    }

    /// Checks an existing file, and removes a partial last line. A killed save may have left such a line. Removing it
    /// is safe, because that message is still in its queue.
    private func repairLastLine() throws(MessageFileError) {
        let reader = try MessageFileReader(path: path)
        size = lseek(descriptor, 0, SEEK_END)
        let unendedLine = try bytesAfterLastNewline()
        // The keys are sorted, so every line that a save writes begins with the body.
        let messagePrefix = #"{"body"#.utf8
        let beginsLikeMessage = unendedLine.starts(with: messagePrefix.prefix(unendedLine.count))
        let isTruncated = beginsLikeMessage && !JSONExtent(unendedLine).isComplete
        let hasOnlyTruncatedLine = isTruncated && unendedLine.count >= size
        if !hasOnlyTruncatedLine {
            // Refuse to append to a file that does not begin with a saved message.
            do { _ = try reader.next() } catch { throw MessageFileError("\(path) has other contents; use a new name") }
        }
        if unendedLine.isEmpty { return }
        // Remove a truncated message. Any other last line is kept, and gets its missing newline.
        guard isTruncated else { return try write(Data([newline])) }
        size -= off_t(unendedLine.count)
        guard ftruncate(descriptor, size) == 0 else { throw MessageFileError(cannot: "write", path) }
    }

    /// The bytes after the file's last newline, or the whole file if it has none. It reads backwards from the end, in
    /// chunks that double in size.
    private func bytesAfterLastNewline() throws(MessageFileError) -> Data {
        let minReadBytes = 4_096
        var start = size
        var tail = Data()
        while start > 0, !tail.contains(newline) {
            let count = Int(min(start, off_t(max(minReadBytes, tail.count))))
            var bytes = [UInt8](repeating: 0, count: count)
            start -= off_t(count)
            guard pread(descriptor, &bytes, count, start) == count else { throw MessageFileError(cannot: "read", path) }
            tail = bytes + tail
        }
        return Data(tail.split(separator: newline, omittingEmptySubsequences: false).last ?? Data())
    }

    /// Appends messages, and returns once they are on the disk.
    /// - Throws: If they cannot be written, or if the file was removed, replaced or shortened. The file then ends with
    ///   the lines that it had before.
    package func append(_ messages: [SavedMessage]) throws(MessageFileError) {
        var lines = Data()
        for message in messages {
            do { lines += try message.line(encoder) } catch {
                throw MessageFileError("a message has properties that cannot be read")
            }
            lines.append(newline)
        }
        if let shortage = DiskSpace(at: path)?.shortage(forBytes: lines.count) {
            throw MessageFileError("cannot write \(path): \(shortage)", isDiskFailure: true)
        }
        try write(lines)
    }

    /// Appends bytes and syncs them to disk. If that fails, the file is cut back to its previous size.
    private func write(_ bytes: Data) throws(MessageFileError) {
        var bytesWritten = 0
        while bytesWritten < bytes.count {
            let count = bytes.withUnsafeBytes {
                Foundation.write(descriptor, $0.baseAddress.map { $0 + bytesWritten }, $0.count - bytesWritten)
            }
            guard count > 0 else { break }
            bytesWritten += count
        }
        guard bytesWritten == bytes.count, fsync(descriptor) == 0 else {
            let failure = MessageFileError(cannot: "write", path)
            // If this fails too, the next save removes the partial line.
            _ = ftruncate(descriptor, size)
            throw failure
        }
        try checkStillInPlace(size: size + off_t(bytesWritten))
        size += off_t(bytesWritten)
    }

    /// Checks after a write that the file has the `expected` size, and that ``path`` still refers to it. This is needed
    /// because writing to a deleted file succeeds, but its contents vanish when it is closed.
    /// - Throws: If another program has changed, moved or deleted the file. The earlier contents of a deleted file are
    ///   first copied to a new one.
    private func checkStillInPlace(size expected: off_t) throws(MessageFileError) {
        var openFile = stat()
        var fileAtPath = stat()
        guard fstat(descriptor, &openFile) == 0 else { throw MessageFileError(cannot: "write", path) }
        // Even if a check below fails, `close` must not remove `path`, which may now be another program's file.
        isNew = false
        guard openFile.st_size == expected else {
            throw MessageFileError("another program changed \(path), so the messages saved so far may be lost")
        }
        let isInPlace =
            stat(path, &fileAtPath) == 0 && fileAtPath.st_dev == openFile.st_dev && fileAtPath.st_ino == openFile.st_ino
        if isInPlace { return }
        // Undo the last write, which is reported as failed. `size` does not include it yet.
        _ = ftruncate(descriptor, size)
        let wasDeleted = openFile.st_nlink == 0
        guard wasDeleted, size > 0 else {
            throw MessageFileError("\(path) was moved or removed during the save")
        }
        throw rescueDeletedFile()
    }

    /// Copies the contents of the deleted file through its open descriptor, and returns the error that reports this.
    private func rescueDeletedFile() -> MessageFileError {
        let rescuePath = path + ".rescued"
        do throws(MessageFileError) { try copy(to: MessageFileWriter(path: rescuePath, mayExist: false)) } catch {
            return MessageFileError(
                "\(path) was removed during the save, and the messages saved so far are lost (\(error))")
        }
        return MessageFileError(
            "\(path) was removed during the save; the messages saved so far are now in \(rescuePath)")
    }

    private func copy(to other: MessageFileWriter) throws(MessageFileError) {
        while other.size < size {
            var bytes = [UInt8](repeating: 0, count: Int(min(size - other.size, off_t(Self.copyChunkBytes))))
            guard pread(descriptor, &bytes, bytes.count, other.size) == bytes.count else {
                throw MessageFileError(cannot: "read", path)
            }
            try other.write(Data(bytes))
        }
    }

    /// Closes the file, and keeps only the messages at these positions, which count from 0. If `positions` is empty,
    /// the file is removed.
    package func close(keeping positions: Set<Int>) throws(MessageFileError) {
        close()
        guard !positions.isEmpty else {
            guard unlink(path) == 0 || errno == ENOENT else { throw MessageFileError(cannot: "remove", path) }
            return
        }
        // Copy the kept lines to a new file, and then rename that over the old one.
        let reader = try MessageFileReader(path: path)
        let replacement = try MessageFileWriter(path: path + ".new", mayExist: false)
        defer { unlink(replacement.path) }
        var batch = Data()
        while let (text, _) = try reader.nextLine() {
            let position = reader.line - 1
            if positions.contains(position) { batch += text + [newline] }
            if batch.count > Self.copyChunkBytes {
                try replacement.write(batch)
                batch = Data()
            }
        }
        try replacement.write(batch)
        guard rename(replacement.path, path) == 0 else { throw MessageFileError(cannot: "write", path) }
    }
}

extension FileManager {
    /// Creates a directory with mode 0700. An error is ignored, because opening a file in the directory then fails and
    /// reports the reason.
    package func createPrivateDirectory(_ path: String) {
        try? createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }
}
