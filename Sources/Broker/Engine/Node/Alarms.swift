/// The node's memory and disk alarms, and the publishers that they block. `Node.checkMemory` supplies the measurements.
struct Alarms {
    private(set) var isMemoryShort = false
    private(set) var isDiskShort = false
    /// Free bytes on the disk, if known.
    private(set) var diskFree: Int?
    /// The number of the current window, which is the interval between two memory checks. When memory is tight, each
    /// connection may publish only `publishAllowance` bytes per window.
    private(set) var memoryWindow: UInt64 = 0
    /// Bytes that each connection may publish in this window.
    private(set) var publishAllowance = Int.max
    /// The memory used outside the message store at the last measurement, in bytes.
    private(set) var otherMemory = 0
    private(set) var queueScan = QueueMemoryScan()
    /// Connections from which the node has stopped reading. A connection appears once for each channel that had to
    /// wait.
    private(set) var paused: [Connection] = []

    private let memoryLimit: Int
    private var lastCheck: Instant
    private var hasTimer = false
    /// The number of measurements since the node last did any work.
    private var quietChecks = 0
    /// The node counts as idle after this many measurements without any work in between. One is not enough, because a
    /// measurement only sees the effect of the ticks before it.
    private static let quietChecksUntilIdle = 2

    init(memoryLimit: Int, now: Instant) {
        self.memoryLimit = memoryLimit
        lastCheck = now
    }

    /// Whether the memory alarm or the disk alarm is raised. The node does not read from publishers during an alarm.
    @inline(__always)
    var isRaised: Bool { isMemoryShort || isDiskShort }

    /// The reason for the alarm, as RabbitMQ sends it with `connection.blocked`.
    var shortageReason: String {
        switch (isMemoryShort, isDiskShort) {
        case (true, true): "low on memory & disk"
        case (_, true): "low on disk"
        default: "low on memory"
        }
    }

    // MARK: Checks

    /// Called for everything that may change the memory in use.
    @inline(__always)
    mutating func noteWork() { quietChecks = 0 }

    /// Returns whether a memory check is due. If it is, this also starts the next `memoryWindow`.
    mutating func beginCheck(at now: Instant) -> Bool {
        guard now.milliseconds(since: lastCheck) >= Limits.memoryCheckMilliseconds else { return false }
        lastCheck = now
        memoryWindow += 1
        return true
    }

    /// Starts measuring the memory of all queues. An idle node skips this scan, because it visits every queue. The scan
    /// is never skipped while publishers are blocked or slowed down, because they may be waiting for a new measurement.
    mutating func beginScanUnlessIdle(_ queues: borrowing SlotList<Queue>) {
        let limitsPublishers = isRaised || !paused.isEmpty || publishAllowance != .max
        if quietChecks < Self.quietChecksUntilIdle || limitsPublishers { queueScan.begin(queues) }
    }

    /// Measures the next batch of queues, and returns whether the scan has ended.
    mutating func continueScan(_ queues: borrowing SlotList<Queue>) -> Bool { queueScan.proceed(queues) }

    /// Records the memory in use outside the message store: what the last scan found in the queues, plus
    /// `bytesOutsideQueues`.
    mutating func measure(bytesOutsideQueues: Int) { otherMemory = queueScan.sums.residentBytes + bytesOutsideQueues }

    /// Sets `publishAllowance`. When memory is tight, each connection may fill only a small part of the remaining
    /// memory before the next check. This slows down a publisher that floods the node, while the others continue as
    /// before.
    mutating func updatePublishAllowance(memoryInUse: Int) {
        // An unacknowledged message takes more memory than a ready one. Assume that all ready messages will be
        // delivered.
        let growthPerMessage = MemoryLayout<UnackedDelivery>.stride - MemoryLayout<QueueEntry>.stride
        let expectedBytes = memoryInUse + growthPerMessage * queueScan.sums.readyMessages
        let isTight = expectedBytes > memoryLimit / 100 * Limits.memoryTightPercent
        let allowance = max((memoryLimit - expectedBytes) / Limits.memoryShares, Limits.minPublishedBytes)
        publishAllowance = isTight ? allowance : .max
    }

    /// Counts a finished measurement. After a few of them without any work in between, the node counts as idle.
    mutating func endMeasurement() { quietChecks += 1 }

    /// Raises the memory alarm above the limit, and clears it when usage has fallen well below the limit. Returns
    /// whether this call raised the alarm.
    mutating func update(memoryInUse: Int) -> Bool {
        let wasShort = isMemoryShort
        if wasShort {
            let resumeBytes = memoryLimit / 100 * Limits.memoryResumePercent
            isMemoryShort = memoryInUse >= resumeBytes
        } else {
            isMemoryShort = memoryInUse > memoryLimit
        }
        return isMemoryShort && !wasShort
    }

    /// Raises or clears the disk alarm. It is raised if this node's share of the free bytes is less than `needed`, and
    /// never while the free space is unknown.
    mutating func update(diskFree: Int?, sharedBy nodes: Int, needed: Int) {
        self.diskFree = diskFree
        isDiskShort = if let diskFree { diskFree / nodes < needed } else { false }
    }

    /// Returns the deadline for a timer that triggers the next check, or nil if such a timer is already set.
    mutating func requestTimer() -> Instant? {
        guard !hasTimer else { return nil }
        hasTimer = true
        // Aim for the time of the next check, because `beginCheck` would refuse an earlier one.
        return lastCheck.advanced(milliseconds: Limits.memoryCheckMilliseconds)
    }

    mutating func timerFired() { hasTimer = false }

    // MARK: Publishers that wait

    mutating func pause(_ connection: Connection) { paused.append(connection) }

    /// Removes and returns the paused connections that meet a condition.
    @discardableResult
    mutating func removePaused(where condition: (Connection) -> Bool) -> [Connection] {
        let removed = paused.filter(condition)
        paused.removeAll(where: condition)
        return removed
    }
}
