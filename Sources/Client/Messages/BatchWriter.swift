internal import Dispatch
internal import Synchronization
internal import WarrenMessagesModel

/// Writes messages to a file without blocking the event loop. While one batch is written and synced, the next is
/// collected.
final class BatchWriter: Sendable {
    typealias Open = @Sendable () throws(MessageFileError) -> MessageFileWriter

    private let open: Open
    private let disk = DispatchQueue(label: "warren.messages.file")
    private let batch = Mutex<(messages: [SavedMessage], bytes: Int)>(([], 0))
    /// Nil until the file is opened. After one failure every later batch fails too.
    private let file = Mutex<Result<MessageFileWriter, MessageFileError>?>(nil)

    /// Creates a writer that calls `open` only when it has its first message to write.
    init(open: @escaping Open) { self.open = open }

    init(_ writer: MessageFileWriter) {
        open = { writer }
        file.withLock { $0 = .success(writer) }
    }

    /// The total body size of the messages that were added since the last flush.
    var waitingBytes: Int { batch.withLock { $0.bytes } }

    func add(_ message: SavedMessage) {
        batch.withLock { batch in
            batch.messages.append(message)
            batch.bytes += message.body.count
        }
    }

    /// Calls `done` once all messages added so far are on disk, or with the error that prevented this. The callbacks
    /// run in the order of the `flush` calls.
    func flush(then done: @escaping @Sendable (MessageFileError?) -> Void) {
        let messages = batch.withLock { exchange(&$0, with: ([], 0)).messages }
        disk.async { [self] in done(write(messages)) }
    }

    /// Appends messages to the file, which is opened first if necessary. Returns the error of this batch or of an
    /// earlier one; nil on success.
    private func write(_ messages: [SavedMessage]) -> MessageFileError? {
        file.withLock { file in
            do throws(MessageFileError) {
                guard !messages.isEmpty else { return file?.failure }
                let openedFile = file ?? Result(catching: open)
                let writer = try openedFile.get()
                file = .success(writer)
                try writer.append(messages)
                return nil
            } catch {
                if case .success(let writer) = file { writer.close() }
                file = .failure(error)
                return error
            }
        }
    }

    /// Writes the remaining messages, then returns the file's writer or the error that ended the writing; nil if the
    /// file was never opened.
    func finish() async -> Result<MessageFileWriter, MessageFileError>? {
        await withCheckedContinuation { continuation in
            flush { [self] _ in continuation.resume(returning: file.withLock { $0 }) }
        }
    }
}

extension Result {
    fileprivate var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}
