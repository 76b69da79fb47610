internal import WarrenAMQP
internal import WarrenJournal

/// Priorities of messages (RabbitMQ, "Classic Queues Support Priorities").
///
/// A message's priority is a part of its sequence; see `QueueEntry.sequence`. A queue with priorities keeps all its
/// messages in `sorted`. So the journal and the mirrors keep the order without knowing about priorities.
extension ClassicQueue {
    /// The priority levels. Level 0 holds the messages with the highest priority.
    var levels: Range<Int> { 0..<Int(maxPriority) + 1 }

    /// The message's priority level, which is stored in the high bits of its sequence. Level 0 is the highest priority.
    @inline(__always)
    func level(of entry: QueueEntry) -> Int { min(Int(entry.sequence >> QueueEntry.levelShift), Int(maxPriority)) }

    /// Builds a sequence from its two parts: the priority level in the high bits, and the arrival number below them.
    func sequence(ofArrival arrival: UInt64, in level: Int) -> UInt64 {
        UInt64(level) << QueueEntry.levelShift | arrival
    }

    /// The highest sequence that a message can have if its arrival number is at most `arrival`.
    func highestSequence(ofArrival arrival: UInt64) -> UInt64 { sequence(ofArrival: arrival, in: Int(maxPriority)) }

    /// The sequence for a new message. A missing priority counts as 0, and a priority above the queue's maximum counts
    /// as the maximum.
    @inline(never)
    func nextSequence(byPriorityOf record: RecordPosition) -> UInt64 {
        let priority = (try? ContentHeaderScan(payload: node.store.header(of: record)))?.priority ?? 0
        // Lower sequences are delivered first, so the highest priority gets level 0.
        let priorityLevel = Int(maxPriority - min(priority, maxPriority))
        return sequence(ofArrival: lastArrival + 1, in: priorityLevel)
    }

    /// Computes `readyRanges` for a queue with priorities. Each level gets one range for its messages that have never
    /// left the queue, and one more range for each requeued message.
    var readyRangesByLevel: [ClosedRange<UInt64>] {
        var ranges: [ClosedRange<UInt64>] = []
        for level in levels {
            sorted.visit(after: sequence(ofArrival: 0, in: level)) { entry in
                guard self.level(of: entry) == level else { return false }
                let wasTakenBefore = entry.sequence <= takenUpTo[level]
                if wasTakenBefore {
                    // A requeued message gets a range of its own, because its neighbours may be unacknowledged.
                    ranges.append(entry.sequence...entry.sequence)
                    return true
                }
                // One range covers the rest of this level, so stop visiting it.
                ranges.append(entry.sequence...sequence(ofArrival: lastArrival, in: level))
                return false
            }
        }
        return ranges
    }
}
