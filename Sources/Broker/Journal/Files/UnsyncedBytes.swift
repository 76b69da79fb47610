internal import WarrenPOSIX

/// Tracks the bytes of a journal's files that may not be on disk yet, so that a simulated power loss can destroy them.
struct UnsyncedBytes {
    /// Whether the storage syncs every batch, and the directory entry of every new segment.
    private let syncs: Bool
    /// The segments created since the node started, all of which a power loss may remove. Used only if `syncs` is
    /// false.
    private var newSegments: [UInt64] = []
    /// The latest batch, until it has been synced. Used only if `syncs` is true.
    private var unsyncedBatch: (segment: UInt64, bytes: Range<Int>)?

    init(syncs: Bool) { self.syncs = syncs }

    /// Called before a batch is written to the range `bytes` of a segment. A batch at offset 0 begins a new segment.
    ///
    /// If the storage syncs every batch, only this one can be lost. Otherwise every new segment can be lost entirely.
    mutating func written(_ segment: UInt64, _ bytes: Range<Int>) {
        if syncs {
            unsyncedBatch = (segment, bytes)
        } else if bytes.lowerBound == 0 {
            newSegments.append(segment)
        }
    }

    mutating func synced() { unsyncedBatch = nil }

    /// Removes the unsynced bytes from the files, which must be closed. At most `torn` bytes of the last batch are
    /// kept. The rest of that batch is overwritten with zeros, like preallocated space.
    func lose(in directory: DataDirectory, keeping torn: Int) throws(StorageError) {
        try removeNewSegments(in: directory)
        try zeroUnsyncedBatch(in: directory, keeping: torn)
        try SystemCall.syncDirectory(directory.path)
    }

    private func zeroUnsyncedBatch(in directory: DataDirectory, keeping torn: Int) throws(StorageError) {
        guard let unsyncedBatch else { return }
        let name = directory.file(of: unsyncedBatch.segment)
        let file = try SystemCall.open(name, O_WRONLY, doing: "opened")
        defer { SystemCall.close(file) }
        let start = min(unsyncedBatch.bytes.lowerBound + max(0, torn), unsyncedBatch.bytes.upperBound)
        let zeros = [UInt8](repeating: 0, count: unsyncedBatch.bytes.upperBound - start)
        try zeros.withUnsafeBufferPointer { bytes throws(StorageError) in
            try SystemCall.write(UnsafeRawBufferPointer(bytes), to: file, at: start, name)
        }
        try SystemCall.sync(file, name)
    }

    private func removeNewSegments(in directory: DataDirectory) throws(StorageError) {
        // Remove the newest segment first, so that an interruption leaves no gap between segments.
        for segment in newSegments.reversed() {
            let name = directory.file(of: segment)
            // The segment may have been removed already.
            if unlink(name) < 0, errno != ENOENT { throw SystemCall.error("removed", name) }
        }
    }
}
