internal import HeapModule

struct Timer: Comparable {
    enum Target: Comparable {
        case connection(ConnectionID)
        /// Message expiry or a dead-lettering retry in the classic queue with this id.
        case queue(UInt64)
        /// The `x-expires` check of the classic queue with this id.
        case queueUse(UInt64)
        case quorumQueue(UInt64)
        case memory
        case statistics
        case deliveryAcks
        case flush
        case deadLetters
        case rollForward
        /// The timeout of the control plane's request with this number.
        case control(UInt64)
    }

    let deadline: Instant
    let target: Target

    static func < (left: Timer, right: Timer) -> Bool {
        (left.deadline, left.target) < (right.deadline, right.target)
    }
}

/// The timers of a node, the earliest first.
struct Timers {
    private var heap = Heap<Timer>()
    /// With more timers than this, those that are no longer needed are dropped.
    private var limit = Limits.maxTimers

    var count: Int { heap.count }
    var nextDeadline: Instant? { heap.min?.deadline }

    mutating func insert(_ timer: Timer) { heap.insert(timer) }

    mutating func popDue(at now: Instant) -> Timer? {
        guard let nextDeadline, nextDeadline <= now else { return nil }
        return heap.popMin()
    }

    /// Removes the timers that are no longer needed, once there are more than `limit`. Timers are never cancelled, so
    /// they would otherwise pile up when a client sets deadlines years ahead and then deletes the messages or queues.
    @inline(__always)
    mutating func dropIdle(keeping isNeeded: (Timer) -> Bool) {
        guard heap.count > limit else { return }
        heap.removeAll { !isNeeded($0) }
        // Wait until the number of timers has doubled, so that many needed timers do not cause a scan in every tick.
        limit = max(Limits.maxTimers, 2 * heap.count)
    }
}
