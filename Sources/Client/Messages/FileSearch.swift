internal import Foundation
internal import Synchronization
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// The messages in a file that match a filter. The search stays only a little ahead of the caller, so the file may have
/// any size.
final class FileSearch: MessageSource {
    private struct Contents {
        var pendingMatches: [ReadMessage] = []
        /// The approximate memory that `pendingMatches` take, in bytes.
        var weight = 0
        var status = SearchStatus()
        var failure: String?
        var isClosed = false
    }

    /// The search pauses while more than this many bytes of matches are waiting to be dequeued.
    private static let maxWeight = 1 << 20
    /// How long the search sleeps before it checks again whether the caller has dequeued matches, in seconds.
    private static let pauseSeconds = 0.05

    private let contents = Mutex(Contents())

    /// Opens the file and starts searching it in the background. If the file has a record of which messages were
    /// already restored (`TakenFile`), those messages are skipped.
    init(path: String, only selection: MessageSelection) throws(MessageFileError) {
        let reader = try MessageFileReader(path: path)
        let restored = TakenFile(path: path)?.restored ?? []
        // Use a dedicated thread, because the search can keep a thread busy for a minute.
        Thread.detachNewThread { [self] in
            do throws(MessageFileError) { try search(reader, skipping: restored, selection) } catch {
                contents.withLock { $0.failure = error.description }
            }
        }
    }

    /// Reads the file to its end, or until the search is closed, and collects the matches. It blocks its thread while
    /// the waiting matches exceed ``maxWeight``.
    private func search(_ reader: MessageFileReader, skipping restoredLines: IndexSet, _ selection: MessageSelection)
        throws(MessageFileError)
    {
        let now = Int(Date().timeIntervalSince1970 * 1_000)
        var missingFields = MissingFields(of: selection)
        while !contents.withLock({ $0.isClosed }), let savedMessage = try reader.next() {
            guard !restoredLines.contains(reader.line) else { continue }
            let message = ReadMessage(savedMessage, line: reader.line, receivedAt: now)
            let isMatch = selection.matches(message)
            missingFields.look(at: message)
            contents.withLock { contents in
                contents.status.searched += 1
                contents.status.missingFields = missingFields
                contents.status.share = min(1, Double(reader.position) / Double(max(1, reader.size)))
                guard isMatch else { return }
                contents.pendingMatches.append(message)
                contents.weight += message.weight
            }
            while contents.withLock({ $0.weight > Self.maxWeight && !$0.isClosed }) {
                Thread.sleep(forTimeInterval: Self.pauseSeconds)
            }
        }
        contents.withLock { $0.status.isDone = true }
    }

    /// The progress of the search. It counts as done only when the caller has also dequeued all matches.
    var search: SearchStatus? {
        contents.withLock { contents in
            var status = contents.status
            status.isDone = status.isDone && contents.pendingMatches.isEmpty
            return status
        }
    }

    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage] {
        try contents.withLock { contents throws(EndpointError) in
            if contents.pendingMatches.isEmpty, let failure = contents.failure {
                throw .unreachable("the file", reason: .other(failure))
            }
            let messages = Array(contents.pendingMatches.prefix(count))
            contents.pendingMatches.removeFirst(messages.count)
            contents.weight -= messages.reduce(0) { $0 + $1.weight }
            return messages
        }
    }

    func close() async { contents.withLock { $0.isClosed = true } }
}
