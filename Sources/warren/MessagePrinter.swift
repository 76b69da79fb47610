import Foundation
import Synchronization
import WarrenFiles
import WarrenManagementModel
import WarrenMessagesModel

/// Prints messages to standard output in the format of `save`. It has a thread of its own, because the reader of a pipe
/// may block it for any time, and the broker must not wait for that.
final class MessagePrinter: Sendable {
    /// Returns the messages that are waiting, or nil after the last.
    typealias Source = @Sendable () -> [ReadMessage]?

    enum End: Equatable {
        case sourceEnded, countReached, readerGone
        case failed(String)
    }

    struct Status {
        var printed = 0
        /// The messages that were to be printed, but were not.
        var unprinted = 0
        var end: End?
    }

    /// How long the printer sleeps when no message is waiting.
    private static let idleMilliseconds: Int32 = 10
    /// How often a caller looks whether the printer has ended.
    private static let waitInterval = Duration.milliseconds(10)

    private static let bytesPerWrite = 32 << 10
    /// How long the reader may take no message after a signal, before the rest is left out.
    private static let patienceAfterSignal = Duration.seconds(2)

    private let state = Mutex(Status())

    var status: Status { state.withLock { $0 } }

    /// Starts to print at most `limit` messages, as if they were saved from `queue`.
    init(queue: QueueID, limit: Int? = nil, source: @escaping Source) {
        // A closed pipe must make a write fail, and not end the program before it has cleaned up.
        signal(SIGPIPE, SIG_IGN)
        signal(SIGXFSZ, SIG_IGN)
        Thread.detachNewThread { [self] in
            let end = run(queue: queue, limit: limit ?? .max, source: source)
            state.withLock { $0.end = end }
        }
    }

    /// Returns when the printer has ended, when `limit` has passed, or when the task is cancelled.
    func wait(atMost limit: Duration? = nil) async {
        let deadline = limit.map { ContinuousClock.now + $0 }
        while status.end == nil, deadline.map({ .now < $0 }) ?? true {
            do { try await Task.sleep(for: Self.waitInterval) } catch { return }
        }
    }

    /// Waits for the messages that are left. After a signal, it waits only while the reader takes them.
    func finish() async {
        await wait()
        while status.end == nil {
            let before = status.printed
            await Task { await wait(atMost: Self.patienceAfterSignal) }.value
            if status.printed == before { return }
        }
    }

    private func run(queue: QueueID, limit: Int, source: Source) -> End {
        let encoder = SavedMessage.makeEncoder()
        while status.printed < limit {
            guard let messages = source()?.prefix(limit - status.printed) else { return .sourceEnded }
            if messages.isEmpty {
                if isReaderGone() { return .readerGone }
                continue
            }
            state.withLock { $0.unprinted += messages.count }
            var unwritten = messages
            while !unwritten.isEmpty {
                if let end = writeSome(of: &unwritten, from: queue, encoder) { return end }
            }
        }
        return .countReached
    }

    /// Sleeps briefly, and notices a closed pipe even though there is nothing to write.
    private func isReaderGone() -> Bool {
        var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&output, 1, Self.idleMilliseconds) > 0
    }

    /// Prints the first messages, and removes them. Returns why that has failed; nil if it has not.
    private func writeSome(of messages: inout ArraySlice<ReadMessage>, from queue: QueueID, _ encoder: JSONEncoder)
        -> End?
    {
        var text = Data()
        var lineCount = 0
        while text.count < Self.bytesPerWrite, let message = messages.popFirst() {
            // A message whose properties cannot be read stays counted as unprinted.
            guard let line = try? SavedMessage(message, from: queue).line(encoder) else { continue }
            text.append(line)
            text.append(UInt8(ascii: "\n"))
            lineCount += 1
        }
        do { try FileHandle.standardOutput.write(contentsOf: text) } catch {
            return isReaderGone() ? .readerGone : .failed(error.systemReason)
        }
        state.withLock {
            $0.printed += lineCount
            $0.unprinted -= lineCount
        }
        return nil
    }

    /// - Throws: If standard output could not be written, for another reason than a closed pipe.
    func checkOutput() throws(Failure) {
        guard case .failed(let reason)? = status.end else { return }
        throw Failure("standard output cannot be written: \(reason)", .ioError)
    }
}
