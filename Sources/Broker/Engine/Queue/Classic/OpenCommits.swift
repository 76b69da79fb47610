/// The messages that unfinished commits have put into a queue. A large commit takes several ticks.
///
/// A crash undoes an unfinished commit, but would not bring back messages that were dropped to make room for it. So the
/// commit's messages do not count towards the queue's length yet, and are not dead-lettered.
struct OpenCommits {
    private struct Part {
        let commit: UInt64
        /// The arrival number of the commit's first message in this queue.
        let first: UInt64
        var count = 0
        var bytes = 0
    }

    /// One part for each unfinished commit, in the order in which their first messages arrived.
    private var parts: [Part] = []
    /// The number and total body size of the unfinished commits' messages, including those that have left the queue
    /// again.
    private(set) var count = 0
    private(set) var bytes = 0

    /// The arrival number of the oldest uncommitted message, or `.max` if there is none. All earlier messages are
    /// committed.
    var firstArrival: UInt64 { parts.first?.first ?? .max }

    /// Counts a message; returns whether it is the commit's first one in this queue.
    mutating func add(_ arrival: UInt64, bodyBytes: Int, of commit: UInt64) -> Bool {
        let existingPlace = parts.firstIndex { $0.commit == commit }
        if existingPlace == nil { parts.append(Part(commit: commit, first: arrival)) }
        let place = existingPlace ?? parts.count - 1
        parts[place].count += 1
        parts[place].bytes += bodyBytes
        count += 1
        bytes += bodyBytes
        return existingPlace == nil
    }

    /// Stops counting the messages of a commit that has completed.
    mutating func end(_ commit: UInt64) {
        guard let place = parts.firstIndex(where: { $0.commit == commit }) else { return }
        let part = parts.remove(at: place)
        count -= part.count
        bytes -= part.bytes
    }
}

extension ClassicQueue {
    /// Whether a message of this queue is certainly committed.
    func isCommitted(_ entry: QueueEntry) -> Bool { entry.arrival < openCommits.firstArrival }

    /// A commit that has put messages into this queue is complete.
    func committed(_ number: UInt64) {
        openCommits.end(number)
        noteLength()
    }
}
