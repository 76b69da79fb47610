/// The messages that unfinished commits have put into a queue. A large commit takes several ticks.
///
/// A crash undoes an unfinished commit, but not its side effects, such as dropped messages. So its messages do not
/// count towards the queue's length yet, and are not dead-lettered.
struct OpenCommits {
    private struct Part {
        let commit: UInt64
        /// Arrival of its first message.
        let first: UInt64
        var count = 0
        var bytes = 0
    }

    /// In the order of their first messages.
    private var parts: [Part] = []
    /// Number and bytes of their messages, including those that have left the queue again.
    private(set) var count = 0
    private(set) var bytes = 0

    /// All messages that have arrived earlier are committed.
    var firstArrival: UInt64 { parts.first?.first ?? .max }

    /// Counts a message; returns whether it is the commit's first one in this queue.
    mutating func add(_ arrival: UInt64, bodyBytes: Int, of commit: UInt64) -> Bool {
        let known = parts.firstIndex { $0.commit == commit }
        if known == nil { parts.append(Part(commit: commit, first: arrival)) }
        let place = known ?? parts.count - 1
        parts[place].count += 1
        parts[place].bytes += bodyBytes
        count += 1
        bytes += bodyBytes
        return known == nil
    }

    /// The commit is complete.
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
