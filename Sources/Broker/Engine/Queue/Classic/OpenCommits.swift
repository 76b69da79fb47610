/// The messages that unfinished commits have put into a queue. A large commit takes several ticks.
///
/// A crash undoes an unfinished commit, but would not bring back messages that were dropped to make room for it. So the
/// commit's messages do not count towards the queue's length yet, and are not dead-lettered.
struct OpenCommits {
    private struct Part {
        let commit: UInt64
        /// The arrival number of the commit's first message in this queue.
        let firstArrival: UInt64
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
    var firstArrival: UInt64 { parts.first?.firstArrival ?? .max }

    /// Counts a message that a commit is putting into the queue. `arrival` is the message's arrival number. Returns
    /// whether it is the commit's first message in this queue.
    mutating func add(_ arrival: UInt64, bodyBytes: Int, of commit: UInt64) -> Bool {
        let existingIndex = parts.firstIndex { $0.commit == commit }
        if existingIndex == nil { parts.append(Part(commit: commit, firstArrival: arrival)) }
        let index = existingIndex ?? parts.count - 1
        parts[index].count += 1
        parts[index].bytes += bodyBytes
        count += 1
        bytes += bodyBytes
        return existingIndex == nil
    }

    /// Stops counting the messages of a commit that is complete.
    mutating func end(_ commit: UInt64) {
        guard let index = parts.firstIndex(where: { $0.commit == commit }) else { return }
        let part = parts.remove(at: index)
        count -= part.count
        bytes -= part.bytes
    }
}

extension ClassicQueue {
    /// Whether a message is certainly committed, because it arrived before the first message of every unfinished
    /// commit.
    func isCommitted(_ entry: QueueEntry) -> Bool { entry.arrival < openCommits.firstArrival }

    /// Called when a commit that has put messages into this queue is complete. These messages now count towards the
    /// length limit, so the limit is checked again.
    func committed(_ number: UInt64) {
        openCommits.end(number)
        checkLengthLimit()
    }
}
