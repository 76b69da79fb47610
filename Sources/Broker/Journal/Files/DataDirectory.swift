internal import WarrenPOSIX

/// A node's data directory: its lock, the version of its format, its segments.
///
///     lock              held as long as a node uses the directory; contains its process id
///     format            the version of the directory's format
///     00000001.journal  segments by number
///     prepared          a file of zeros, preallocated to become the next segment
///     incarnation       identifies the node's latest run; only cluster members have this file
package final class DataDirectory: Sendable {
    /// The version of the format that this program writes and reads.
    package static let format = 6

    package let path: String
    private let lock: Int32

    /// Opens a directory for this process alone, and creates it if it is missing. `isMember` says whether it belongs to
    /// a cluster member or to a single node.
    /// - Throws: If the directory cannot be used, is in use, was written by a newer program, or is of the other kind.
    package init(path: String, isMember: Bool = false) throws(StorageError) {
        self.path = path
        if isMember { try Self.checkIsMember(path) } else { try Self.checkIsAlone(path) }
        try Self.make(path)
        let name = path + "/lock"
        let file = try Self.acquireLock(name, in: path)
        lock = file
        // All properties are set, so `deinit` closes the lock file if one of these throws.
        try Self.writeProcessID(to: file, name)
        try checkAndUpdateFormat()
    }

    private static func writeProcessID(to file: Int32, _ name: String) throws(StorageError) {
        ftruncate(file, 0)
        try Array("\(getpid())".utf8).withUnsafeBufferPointer { bytes throws(StorageError) in
            try SystemCall.write(UnsafeRawBufferPointer(bytes), to: file, at: 0, name)
        }
    }

    /// Locks the lock file `name` and returns its descriptor. Throws if another process holds the lock.
    private static func acquireLock(_ name: String, in path: String) throws(StorageError) -> Int32 {
        let file = try SystemCall.open(name, O_RDWR | O_CREAT, doing: "opened")
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            let holder = (try? SystemCall.read(name)).map { String(decoding: $0, as: UTF8.self) } ?? ""
            close(file)
            throw StorageError(
                "\(path) is in use by process \(holder.isEmpty ? "?" : holder). Stop it first, or choose another directory "
                    + "with --data.", isInUse: true)
        }
        return file
    }

    deinit {
        // Unlock explicitly. If another thread is just starting a child process, the child would keep the lock after
        // `close`.
        release()
        close(lock)
    }

    /// Unlocks the directory for other processes, even if this object is still in use.
    func release() { flock(lock, LOCK_UN) }

    /// Creates a directory and any missing parent directories.
    static func make(_ path: String) throws(StorageError) {
        // The loop puts a slash before each component, so an absolute path starts from the empty string.
        var directory = path.hasPrefix("/") ? "" : "."
        for component in path.split(separator: "/") {
            let parent = directory + "/"
            directory = parent + component
            if mkdir(directory, 0o700) == 0 {
                // Sync the parent, so that the new directory survives a power loss.
                try SystemCall.syncDirectory(parent)
            } else if errno != EEXIST {
                throw SystemCall.error("made", directory)
            }
        }
    }

    /// Checks that this program can read the directory's format. Writes the current version to the format file if the
    /// directory is new or has an older version.
    private func checkAndUpdateFormat() throws(StorageError) {
        let name = path + "/format"
        if SystemCall.exists(name) {
            let version = try readSupportedFormat(from: name)
            // This program can read the older format. Raise the version, so that an older program refuses the records
            // that are written from now on.
            if version < Self.format { try SystemCall.replace(name, with: "\(Self.format)\n", in: path) }
            return
        }
        guard try segments().isEmpty else {
            throw StorageError("\(path) holds segments but no format. Choose another directory with --data.")
        }
        try SystemCall.replace(name, with: "\(Self.format)\n", in: path)
    }

    /// Reads the version from the format file. Throws if it is unreadable or newer than this program.
    private func readSupportedFormat(from name: String) throws(StorageError) -> Int {
        let text = String(decoding: try SystemCall.read(name), as: UTF8.self)
        guard let version = Int(text.filter { !$0.isWhitespace }) else {
            throw StorageError("\(name) does not hold a version. Choose another directory with --data.")
        }
        guard version <= Self.format else {
            throw StorageError(
                "\(path) was written by a newer Warren (format \(version), this one knows \(Self.format)). Use that one, "
                    + "or choose another directory with --data.")
        }
        return version
    }

    /// Free bytes in the file system for this user; nil if unknown.
    var freeBytes: Int? {
        var fileSystem = statvfs()
        guard statvfs(path, &fileSystem) == 0 else { return nil }
        return Int(clamping: UInt64(fileSystem.f_bavail) &* UInt64(fileSystem.f_frsize))
    }

    func file(of segment: UInt64) -> String { Self.file(of: segment, in: path) }

    /// The path of a segment's file, whose name is the segment's number padded to eight digits.
    private static func file(of segment: UInt64, in path: String) -> String {
        let digits = String(segment)
        return path + "/" + String(repeating: "0", count: max(0, 8 - digits.count)) + digits + ".journal"
    }

    /// The numbers of the existing segments, in ascending order.
    func segments() throws(StorageError) -> [UInt64] { try Self.segments(in: path) }

    static func segments(in path: String) throws(StorageError) -> [UInt64] {
        guard let directory = opendir(path) else { throw SystemCall.error("listed", path) }
        defer { closedir(directory) }
        var numbers: [UInt64] = []
        while true {
            errno = 0
            guard let entry = readdir(directory) else { break }
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name.hasSuffix(".journal"), let number = UInt64(name.dropLast(".journal".count)) {
                numbers.append(number)
            }
        }
        // An error must not be mistaken for the end of the listing, or the unlisted segments would be overwritten.
        if errno != 0 { throw SystemCall.error("listed", path) }
        return numbers.sorted()
    }

    /// Whether a directory holds at least one complete batch. The existence of a segment file is not enough, because
    /// the file is created before its first batch is written, and that write may have failed.
    static func hasJournal(in path: String) throws(StorageError) -> Bool {
        for segment in try segments(in: path) {
            if try hasBatch(inSegment: segment, in: path) { return true }
        }
        return false
    }

    /// Whether a segment's file holds at least one complete batch. Damaged bytes are skipped.
    private static func hasBatch(inSegment segment: UInt64, in path: String) throws(StorageError) -> Bool {
        let name = file(of: segment, in: path)
        // A segment is large, and its first mebibyte is usually enough to find a batch.
        for limit in [1 << 20, Int.max] {
            let bytes: [UInt8]
            do throws(StorageError) {
                bytes = try SystemCall.read(name, atMost: limit)
            } catch {
                // Ignore the error if the file is gone. A running node may have removed the segment since the listing,
                // and the caller then finds a later one.
                guard !SystemCall.exists(name) else { throw error }
                break
            }
            var reader = JournalReader(salvages: true)
            let readableBytes = bytes.withUnsafeBytes { try? reader.read(segment: segment, $0) { _ in } }
            if let readableBytes, readableBytes > 0 { return true }
        }
        return false
    }

    /// The progress of a recovery.
    package struct Progress: Hashable, Sendable {
        /// The number of segments read so far.
        package var segments: Int
        /// The number of segments in the journal.
        package var total: Int
    }

    /// Reads the whole journal, oldest record first, and truncates an incomplete batch at its end, so that writing can
    /// continue. Everything that was read is synced to disk when this returns.
    ///
    /// - Parameters:
    ///   - salvages: Whether to skip damaged bytes instead of throwing.
    ///   - progress: Called before each segment, and once at the end.
    ///   - visit: Called with each record. Its payload is valid only during the call.
    /// - Throws: `StorageError` if a file cannot be read or synced, or with the location of damaged bytes.
    package func recover(
        salvages: Bool = false, progress: (Progress) -> Void = { _ in }, _ visit: (JournalRecord) -> Void
    ) throws(StorageError) -> RecoveredJournal {
        var reader = JournalReader(salvages: salvages)
        let numbers = try segments()
        let filesToTruncate = try readSegments(numbers, with: &reader, progress: progress, visit)
        var recovered: RecoveredJournal
        do throws(JournalDamage) {
            recovered = try reader.finish()
        } catch {
            throw storageError(for: error)
        }
        // A new journal begins at a random position, so that no client can forge a batch; see
        // `JournalReader.nextBatch`. Starting below 2^60 leaves ample room, as the reader accepts positions up to 2^62.
        if recovered.end == .zero { recovered.end = JournalPosition(UInt64.random(in: 0..<(1 << 60))) }
        for (name, readableBytes) in filesToTruncate { try truncateFile(name, to: readableBytes) }
        // The previous process may not have synced everything that it wrote. Sync it now, because everything that was
        // recovered counts as durable from here on.
        for number in numbers { try sync(file(of: number)) }
        try SystemCall.syncDirectory(path)
        return recovered
    }

    /// Passes the segments to `reader`. Returns the files that must be truncated, each with the number of bytes to
    /// keep: those that end in preallocated zeros, and those that end in a partly written (torn) batch.
    private func readSegments(
        _ numbers: [UInt64], with reader: inout JournalReader, progress: (Progress) -> Void,
        _ visit: (JournalRecord) -> Void
    ) throws(StorageError) -> [(name: String, readableBytes: Int)] {
        var preallocatedFiles: [(name: String, readableBytes: Int)] = []
        var tornFiles: [(name: String, readableBytes: Int)] = []
        for (index, number) in numbers.enumerated() {
            progress(Progress(segments: index, total: numbers.count))
            let name = file(of: number)
            let bytes = try SystemCall.read(name)
            let readableBytes: Int
            do throws(JournalDamage) {
                readableBytes = try bytes.withUnsafeBufferPointer { bytes throws(JournalDamage) in
                    try reader.read(segment: number, UnsafeRawBufferPointer(bytes), visit)
                }
            } catch {
                throw storageError(for: error)
            }
            let hasWholeBatch = readableBytes > 0
            // If this segment has a whole batch, unreadable bytes in earlier segments were damage, not a torn end.
            // Damage is not truncated, so that the next start finds it too.
            if hasWholeBatch { tornFiles.removeAll() }
            guard readableBytes < bytes.count else { continue }
            if bytes.withUnsafeBytes({ JournalReader.isZero($0, from: readableBytes) }) {
                preallocatedFiles.append((name, readableBytes))
            } else {
                tornFiles.append((name, readableBytes))
            }
        }
        progress(Progress(segments: numbers.count, total: numbers.count))
        return preallocatedFiles + tornFiles
    }

    func storageError(for damage: JournalDamage) -> StorageError {
        StorageError(
            "\(file(of: damage.segment)) is damaged at byte \(damage.offset): \(damage.reason). Nothing was changed. Restore "
                + "\(path) from a copy, or start with --salvage to go on without what cannot be read.")
    }

    package var missingJournalError: StorageError {
        StorageError(
            "\(path) holds no journal, though the rest of the cluster has been used. Restore it from a copy, or start with "
                + "--salvage: the node begins anew with what was agreed upon, and without what was in classic queues on it."
        )
    }

    /// Truncates a file after its last complete batch. A torn batch that is followed by new batches would look like
    /// damage.
    private func truncateFile(_ name: String, to count: Int) throws(StorageError) {
        let file = try SystemCall.open(name, O_WRONLY, doing: "cut")
        defer { close(file) }
        if ftruncate(file, off_t(count)) < 0 { throw SystemCall.error("cut", name) }
    }

    private func sync(_ name: String) throws(StorageError) {
        let file = try SystemCall.open(name, O_WRONLY, doing: "synced")
        defer { close(file) }
        try SystemCall.sync(file, name)
    }
}
