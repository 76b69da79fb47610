internal import WarrenPOSIX

/// The bytes of a journal's files that may not be on disk: a loss of power may destroy them.
struct UnsyncedBytes {
    /// Whether every batch is synced, and every new segment's name.
    private let syncs: Bool
    /// If nothing is synced: the segments begun since the start. A loss of power may remove all of them.
    private var begun: [UInt64] = []
    /// If batches are synced: the one that is being written, or is not synced yet.
    private var last: (segment: UInt64, bytes: Range<Int>)?

    init(syncs: Bool) { self.syncs = syncs }

    mutating func written(_ segment: UInt64, _ bytes: Range<Int>) {
        if syncs {
            last = (segment, bytes)
        } else if bytes.lowerBound == 0 {
            begun.append(segment)
        }
    }

    mutating func synced() { last = nil }

    /// Removes the unsynced bytes from the closed files. At most `torn` bytes of the last batch stay; the rest becomes
    /// zeros, as in prepared room.
    func lose(in directory: DataDirectory, keeping torn: Int) throws(StorageError) {
        // Remove the newest segment first, so that an interruption leaves no gap between segments.
        for segment in begun.reversed() {
            let name = directory.file(of: segment)
            // The segment may have been removed already.
            if unlink(name) < 0, errno != ENOENT { throw SystemCall.error("removed", name) }
        }
        if let last {
            let name = directory.file(of: last.segment)
            let file = try SystemCall.open(name, O_WRONLY, doing: "opened")
            defer { SystemCall.close(file) }
            let start = min(last.bytes.lowerBound + max(0, torn), last.bytes.upperBound)
            let zeros = [UInt8](repeating: 0, count: last.bytes.upperBound - start)
            try zeros.withUnsafeBufferPointer { bytes throws(StorageError) in
                try SystemCall.write(UnsafeRawBufferPointer(bytes), to: file, at: start, name)
            }
            try SystemCall.sync(file, name)
        }
        try SystemCall.syncDirectory(directory.path)
    }
}
