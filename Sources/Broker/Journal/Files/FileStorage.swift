internal import Synchronization
internal import WarrenPOSIX

/// Keeps a journal's segments in files. One thread writes and syncs the batches, another reads records back, and a
/// third prepares the next segment.
///
/// Everything else runs on the event loop of the storage's owner.
package final class FileStorage: Storage, @unchecked Sendable {
    /// When a batch counts as durable.
    package enum Sync: String, Sendable, CaseIterable {
        /// A batch is durable once it is synced to disk. It then survives a power loss.
        case always
        /// A batch is durable once the operating system has it. It then survives a crash of the process, but not of the
        /// machine.
        case os
    }

    private let directory: DataDirectory
    private let sync: Sync
    private let roomBytes: Int
    private let post: @Sendable (@escaping @Sendable () -> Void) -> Void
    private let writer = WorkerThread(name: "journal")
    private let reader = WorkerThread(name: "journal reading")
    private let preparer = WorkerThread(name: "journal room")

    /// The completion handler of the write in progress. Accessed only on the event loop.
    private var pendingCompletion: ((StorageError?) -> Void)?

    /// Whether the owner has ended. Nothing is written and no callback is called after that.
    private let isAbandoned = Atomic(false)

    /// `file`, `fileName`, `failure` and `unsynced` are accessed only on the writer thread, or after it has ended.
    private var file: Int32 = -1
    private var fileName = ""
    private var failure: StorageError?
    var unsynced: UnsyncedBytes

    /// Only touched on the reader's thread.
    private let segmentFiles: SegmentFiles

    /// Creates a storage in a directory. `post` must run its closure on the owner's event loop. `roomBytes` is the size
    /// of the file that is preallocated for the next segment.
    package init(
        _ directory: DataDirectory, sync: Sync, roomBytes: Int = preallocatedBytes(for: Journal.segmentBytes),
        post: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void
    ) {
        self.directory = directory
        self.sync = sync
        self.roomBytes = roomBytes
        self.post = post
        segmentFiles = SegmentFiles(directory)
        unsynced = UnsyncedBytes(syncs: sync == .always)
        prepareNextSegment()
    }

    package var keepsBytes: Bool { true }

    /// Free bytes in the file system for this user.
    package var freeBytes: Int? { directory.freeBytes }

    /// Writes and syncs a batch on the writer thread, then calls `completed` on the owner's event loop.
    package func write(_ batch: JournalBatch, completed: @escaping (StorageError?) -> Void) {
        pendingCompletion = completed
        writer.run { [self] in
            let error = writeAndSync(batch)
            post { [self] in
                let completed = pendingCompletion
                pendingCompletion = nil
                if !hasEnded { completed?(error) }
            }
        }
    }

    /// Removes the segment's file on the reader thread, after all reads that were requested earlier.
    package func remove(segment: UInt64) { reader.run { [segmentFiles] in segmentFiles.remove(segment) } }

    /// Reads the requested records on the reader thread, then calls `completed` on the owner's event loop.
    package func fetch(_ fetch: JournalFetch, completed: @escaping () -> Void) {
        runOnReader(then: completed) { [segmentFiles, directory] in
            fetch.carryOut(
                { (segment, offset, target) throws(StorageError) in try segmentFiles.read(segment, offset, target) },
                describe: directory.storageError(for:))
        }
    }

    /// Reads the first `byteCount` bytes of a segment on the reader thread, then calls `completed` on the owner's event
    /// loop.
    package func read(_ contents: SegmentContents, byteCount: Int, completed: @escaping () -> Void) {
        runOnReader(then: completed) { [segmentFiles, directory] in
            contents.carryOut(
                { () throws(StorageError) in try segmentFiles.readAll(contents.segment, byteCount) },
                describe: directory.storageError(for:))
        }
    }

    /// Runs `work` on the reader thread, then calls `completed` on the owner's event loop unless the owner has ended.
    private func runOnReader(then completed: @escaping () -> Void, _ work: @escaping @Sendable () -> Void) {
        let onLoop = LoopCallback(completed)
        reader.run { [post] in
            work()
            post { [self] in
                if !hasEnded { onLoop.call() }
            }
        }
    }

    private var hasEnded: Bool { isAbandoned.load(ordering: .acquiring) }

    /// Stops all writes and callbacks, because the owner has gone. To be called on the owner's loop.
    package func abandon() {
        isAbandoned.store(true, ordering: .releasing)
        pendingCompletion = nil
    }

    /// Waits until all batches have been written, and closes the files. Blocks; nothing may be written afterwards.
    package func close() {
        writer.stop()
        reader.stop()
        preparer.stop()
        if file >= 0 { closeFile() }
        directory.release()
    }

    /// Simulates a crash of the process. Bytes that were handed to the operating system are kept, and all others are
    /// lost. Blocks.
    package func crash() {
        isAbandoned.store(true, ordering: .releasing)
        close()
    }

    /// Simulates a power loss. All bytes that were not synced are lost, except for at most `torn` bytes of the batch
    /// that was being written. Blocks.
    /// - Throws: The system's error.
    package func losePower(torn: Int) throws(StorageError) {
        isAbandoned.store(true, ordering: .releasing)
        for worker in [writer, reader, preparer] { worker.stop() }
        if file >= 0 { closeFile() }
        defer { directory.release() }
        try unsynced.lose(in: directory, keeping: torn)
    }

    // MARK: On the writer's thread

    /// Writes a batch, syncs it if `sync` requires that, and returns any error. After a failure, every later batch
    /// fails with the same error. After the owner has ended, batches are dropped.
    private func writeAndSync(_ batch: JournalBatch) -> StorageError? {
        if let failure { return failure }
        if hasEnded { return nil }
        batch.seal()
        do throws(StorageError) {
            if batch.offset == 0 { try begin(segment: batch.segment) }
            unsynced.written(batch.segment, batch.offset..<batch.offset + batch.byteCount)
            try SystemCall.write(batch.bytes, to: file, at: batch.offset, fileName)
            // After `crash` or `losePower` nothing is synced.
            if sync == .always, !hasEnded {
                try SystemCall.sync(file, fileName)
                unsynced.synced()
            }
            return nil
        } catch {
            failure = error
            return error
        }
    }

    /// Closes the current segment's file, opens the file of a new segment, and starts to preallocate the next one.
    private func begin(segment: UInt64) throws(StorageError) {
        if file >= 0 { closeFile() }
        fileName = directory.file(of: segment)
        // The prepared file becomes the segment. If it is not ready, the segment is a new file that grows.
        let hasPreparedFile = rename(preparedName, fileName) == 0
        if hasPreparedFile {
            file = try SystemCall.open(fileName, O_RDWR, doing: "opened")
        } else {
            file = try SystemCall.open(fileName, O_RDWR | O_CREAT | O_EXCL, doing: "made")
        }
        if sync == .always { try SystemCall.syncDirectory(directory.path) }
        prepareNextSegment()
    }

    private func closeFile() {
        SystemCall.close(file)
        file = -1
    }

    // MARK: Preallocation

    /// The number of bytes to preallocate for a segment. This is a little more than `segmentBytes`, because a segment's
    /// last batch extends beyond that limit.
    package static func preallocatedBytes(for segmentBytes: Int) -> Int { segmentBytes + segmentBytes / 32 }

    private var preparedName: String { directory.path + "/prepared" }

    /// The minimum free disk space for preallocating a segment, as a multiple of the preallocated size. The margin is
    /// needed because the other nodes of a cluster preallocate at the same moment, and a node stops if a write finds
    /// the disk full.
    private static let minFreeSpaceFactor = 16

    /// Preallocates the next segment by filling a file with zeros, because writing into existing blocks costs the disk
    /// half as much as growing a file. If this fails, or the disk is nearly full, the next segment starts empty and
    /// grows.
    private func prepareNextSegment() {
        let name = preparedName
        let draft = preparedName + ".new"
        let directory = directory
        let sync = sync
        let roomBytes = roomBytes
        preparer.run {
            let isAlreadyPrepared = access(name, F_OK) == 0
            if isAlreadyPrepared { return }
            if let freeBytes = directory.freeBytes, freeBytes / Self.minFreeSpaceFactor < roomBytes { return }
            guard let file = try? SystemCall.open(draft, O_WRONLY | O_CREAT, doing: "made") else { return }
            let isComplete = Self.fillWithZeros(file, named: draft, count: roomBytes, sync: sync)
            SystemCall.close(file)
            if isComplete { rename(draft, name) } else { unlink(draft) }
        }
    }

    /// Writes `count` zeros to a file, a mebibyte at a time, and returns whether that succeeded.
    private static func fillWithZeros(_ file: Int32, named name: String, count: Int, sync: Sync) -> Bool {
        let zeros = [UInt8](repeating: 0, count: min(count, 1 << 20))
        var isComplete = true
        for offset in stride(from: 0, to: count, by: zeros.count) where isComplete {
            isComplete = zeros.prefix(count - offset).withUnsafeBytes { chunk in
                (try? SystemCall.write(chunk, to: file, at: offset, name)) != nil
            }
        }
        if sync == .always, isComplete { isComplete = (try? SystemCall.sync(file, name)) != nil }
        return isComplete
    }
}

/// A callback that passes through another thread, and is called on the owner's loop.
private struct LoopCallback: @unchecked Sendable {
    let call: () -> Void
    init(_ call: @escaping () -> Void) { self.call = call }
}
