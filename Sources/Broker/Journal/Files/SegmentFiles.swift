internal import WarrenPOSIX

/// Reads and deletes the files of segments. The most recently used ones stay open. Belongs to one thread.
final class SegmentFiles: @unchecked Sendable {
    private static let maxOpenFiles = 16
    private let directory: DataDirectory
    /// The open files, with the most recently used one last.
    private var files: [(segment: UInt64, file: Int32)] = []
    /// Segments whose files are to be removed, the oldest first.
    private var segmentsToRemove: [UInt64] = []

    init(_ directory: DataDirectory) { self.directory = directory }

    deinit {
        for (_, file) in files { SystemCall.close(file) }
    }

    /// Fills a buffer from an offset in a segment; returns the number of bytes read.
    func read(
        _ segment: UInt64, _ offset: Int, _ target: UnsafeMutableRawBufferPointer
    ) throws(StorageError) -> Int {
        try SystemCall.read(try file(of: segment), at: offset, into: target, directory.file(of: segment))
    }

    /// Reads up to `count` bytes from the beginning of a segment. Closes the file afterwards, because a whole segment
    /// is read only once.
    func readAll(_ segment: UInt64, _ count: Int) throws(StorageError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        let file = try file(of: segment)
        defer { close(segment) }
        // The closure would lose the error's type if it threw, so it passes the error out in this variable.
        var failure: StorageError?
        let bytesRead = bytes.withUnsafeMutableBytes { target -> Int in
            do throws(StorageError) {
                return try SystemCall.read(file, at: 0, into: target, directory.file(of: segment))
            } catch {
                failure = error
                return 0
            }
        }
        if let failure { throw failure }
        return bytesRead == count ? bytes : Array(bytes[..<bytesRead])
    }

    /// The descriptor of a segment's file, which is opened if necessary. If too many files are open, the least recently
    /// used one is closed.
    private func file(of segment: UInt64) throws(StorageError) -> Int32 {
        if let index = files.firstIndex(where: { $0.segment == segment }) {
            let entry = files.remove(at: index)
            files.append(entry)
            return entry.file
        }
        let file = try SystemCall.open(directory.file(of: segment), O_RDONLY, doing: "read")
        if files.count == Self.maxOpenFiles { SystemCall.close(files.removeFirst().file) }
        files.append((segment, file))
        return file
    }

    /// Removes a segment's file. Segments must be removed oldest first. If a removal fails, that file and all later
    /// ones stay until the next call, because the next start would treat a gap between segments as damage.
    func remove(_ segment: UInt64) {
        segmentsToRemove.append(segment)
        while let oldest = segmentsToRemove.first {
            // Close the file first, because the disk space of an open file is not freed.
            close(oldest)
            guard unlink(directory.file(of: oldest)) == 0 || errno == ENOENT else { return }
            segmentsToRemove.removeFirst()
        }
    }

    private func close(_ segment: UInt64) {
        guard let index = files.firstIndex(where: { $0.segment == segment }) else { return }
        SystemCall.close(files.remove(at: index).file)
    }
}
