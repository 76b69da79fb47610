internal import WarrenAMQP
internal import WarrenJournal

/// Keeps memory bounded by reading from publishers only as fast as there is room.
extension Node {
    /// Memory that counts against the limit: message records, queue entries, messages of quorum queues, buffers of
    /// connections, journal records that wait for the disk.
    var memoryInUse: Int { store.memory.occupiedBytes + alarms.otherMemory + store.journal.pendingBytes }

    /// Called when a connection stops reading from a publisher. Schedules a memory check, which may resume it.
    func noteReadingPaused(_ connection: Connection) {
        alarms.pause(connection)
        scheduleAlarmCheck()
    }

    /// Called in every tick. Starts or continues the periodic measurement of memory and disk space, and then raises or
    /// clears the alarms. Publishers resume when the last alarm clears.
    func checkMemory() {
        let wasRaised = alarms.isRaised
        let isCheckDue = alarms.beginCheck(at: now)
        if isCheckDue {
            checkDisk()
            alarms.beginScanUnlessIdle(topology.queues)
        }
        if alarms.queueScan.isRunning {
            let hasScanEnded = alarms.continueScan(topology.queues)
            if hasScanEnded { finishMemoryScan() }
        }
        let didRaiseMemoryAlarm = alarms.update(memoryInUse: memoryInUse)
        // Quorum queues can free the memory of their logs by writing snapshots.
        if didRaiseMemoryAlarm { quorum.memoryIsShort() }
        if wasRaised, !alarms.isRaised { resumeReading() }
        if wasRaised != alarms.isRaised {
            report(.publishersBlocked(reason: alarms.isRaised ? alarms.shortageReason : nil))
        }
    }

    /// Measures the memory once all queues have been scanned, and frees memory or slows down publishers as needed.
    private func finishMemoryScan() {
        measureMemory()
        // Each of the next three steps first checks whether it is needed.
        closeConnectionHoldingMostMemory()
        freeMemoryOfPausedRelays()
        store.defragmentation.beginIfWorthIt()
        // Publishers get a new allowance, so those that had used up the last one may continue.
        alarms.updatePublishAllowance(memoryInUse: memoryInUse)
        if !alarms.isRaised { resumeReading() }
        let memoryCheckNumber = alarms.memoryWindow
        store.eviction.evictUnacked(inMemoryCheck: memoryCheckNumber)
        alarms.endMeasurement()
    }

    private func measureMemory() {
        // order-free: a sum is the same in any order.
        let buffers = connections.values.reduce(0) { $0 + $1.residentBytes }
        alarms.measure(bytesOutsideQueues: buffers + quorum.residentBytes + configuration.memoryElsewhere())
    }

    /// Frees memory during a memory alarm, if the clients' unfinished work takes a large part of the limit: closes the
    /// connection that holds most of it. Unfinished work is partly received messages, held-back frames and open
    /// transactions.
    ///
    /// Only the clients can finish that work, and a commit may be stuck behind a publish that the node does not read.
    /// Without this, the memory would never be freed.
    private func closeConnectionHoldingMostMemory() {
        guard alarms.isMemoryShort else { return }
        // Closing one connection may not be enough, and an idle node would not check again by itself.
        scheduleAlarmCheck()
        guard isUnfinishedWorkTooLarge else { return }
        let largestHolder = clientConnections.max { $0.unfinished.bytes < $1.unfinished.bytes }
        largestHolder?.fail(
            ProtocolException(
                .resourceError, "memory is short, and this connection has the most unfinished messages and transactions"
            ))
    }

    /// Whether the clients' unfinished messages, held-back frames and open transactions take too much of the limit.
    private var isUnfinishedWorkTooLarge: Bool {
        var totalUnfinishedBytes = 0
        var largestMessage = 0
        // order-free: a sum and a maximum are the same in any order.
        for connection in connections.values where !connection.isRelay {
            let unfinished = connection.unfinished
            totalUnfinishedBytes += unfinished.bytes
            largestMessage = max(largestMessage, unfinished.largestMessage)
        }
        let limit = configuration.memoryLimit
        // Partly received bodies are still read during an alarm, so memory can keep growing. Tolerate fewer unfinished
        // bytes once usage is far above the limit.
        let isFarAboveLimit = memoryInUse > limit + limit / 4
        let toleratedBytes = isFarAboveLimit ? limit / 4 : limit / 2
        // The largest message does not count, because a single message may be larger than the limit.
        return totalUnfinishedBytes - largestMessage > toleratedBytes
    }

    /// Whether the disk or a mirror is so far behind that publishers must wait.
    @inline(__always)
    var isDiskBehind: Bool { store.isBehind || isMirrorBehind }

    /// Checks the free disk space. During a disk alarm, the check repeats even on an idle node.
    private func checkDisk() {
        let usesDisk = store.journal.keepsBytes
        guard usesDisk else { return }
        // Also reserve space for the unwritten parts of snapshots, so that publishers cannot use it up.
        alarms.update(
            diskFree: configuration.storage.freeBytes, sharedBy: configuration.nodesOnDisk,
            needed: configuration.diskFreeLimit + replicas.unwrittenBytes)
        guard alarms.isDiskShort else { return }
        // Keep polling, because this node is not notified if another program frees up space.
        scheduleAlarmCheck()
        // Journal space is normally reclaimed after a write, but there may be no writes while publishers are blocked.
        store.space.reclaim()
    }

    private func scheduleAlarmCheck() {
        if let deadline = alarms.requestTimer() { timers.insert(Timer(deadline: deadline, target: .memory)) }
    }

    /// Frees memory on the relays from other nodes that an alarm has paused. If a relay's client has disconnected, its
    /// deliveries are requeued. If a relay has a partly received message or transaction, reading resumes, because only
    /// finishing that work frees its memory.
    private func freeMemoryOfPausedRelays() {
        guard alarms.isRaised else { return }
        // `alarms.paused` may still list a relay that has resumed reading since.
        for relay in alarms.paused where relay.isClientGone && !relay.wantsReading {
            for channel in relay.sortedChannels where channel.unacked.count > 0 || !channel.consumers.isEmpty {
                channel.cancelConsumersAndRequeue()
            }
        }
        let unfinishedRelays = alarms.removePaused { $0.isRelay && $0.unfinished.bytes > 0 }
        for relay in unfinishedRelays { relay.resumePublishing() }
    }

    /// Resumes all paused connections. Each is resumed only once, although it may be in the list several times.
    func resumeReading() {
        guard !alarms.paused.isEmpty else { return }
        let pausedConnections = alarms.removePaused { _ in true }
        var resumedIDs: Set<ConnectionID> = []
        for connection in pausedConnections {
            let isFirstOccurrence = resumedIDs.insert(connection.id).inserted
            if isFirstOccurrence { connection.resumePublishing() }
        }
    }
}
