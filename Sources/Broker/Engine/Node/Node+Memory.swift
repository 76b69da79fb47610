internal import WarrenAMQP
internal import WarrenJournal

/// Bounded memory: publishers are read no faster than there is room.
extension Node {
    /// Memory that counts against the limit: message records, queue entries, messages of quorum queues, buffers of
    /// connections, journal records that wait for the disk.
    var memoryInUse: Int { store.memory.occupiedBytes + alarms.otherMemory + store.journal.pendingBytes }

    func noteReadingPaused(_ connection: Connection) {
        alarms.pause(connection)
        watchMemory()
    }

    func checkMemory() {
        let wasShort = alarms.isShort
        if alarms.beginCheck(at: now) {
            checkDisk()
            alarms.beginScanUnlessIdle(topology.queues)
        }
        if alarms.queueScan.isRunning, alarms.continueScan(topology.queues) {
            measureMemory()
            endGreediest()
            serveRelays()
            store.defragmentation.beginIfWorthIt()
            alarms.shareRoom(memoryInUse: memoryInUse)
            if !alarms.isShort { resumeReading() }
            store.eviction.evictUnacked(inMemoryCheck: alarms.memoryWindow)
            alarms.endMeasurement()
        }
        if alarms.update(memoryInUse: memoryInUse) { quorum.memoryIsShort() }
        if wasShort, !alarms.isShort { resumeReading() }
        if wasShort != alarms.isShort {
            report(.publishersBlocked(reason: alarms.isShort ? alarms.shortageReason : nil))
        }
    }

    private func measureMemory() {
        let buffers = connections.values.reduce(0) { $0 + $1.residentBytes }  // order-free: a sum
        alarms.measure(bytesOutsideQueues: buffers + quorum.residentBytes + configuration.memoryElsewhere())
    }

    /// Closes the connection with the most unfinished messages, held-back frames and open transactions, if these take
    /// much memory while publishers wait for some. Only their clients can finish them, and a commit may wait behind a
    /// publish that is not read: otherwise their memory would never be free again.
    private func endGreediest() {
        guard alarms.isMemoryShort else { return }
        // Look again even if nothing happens: this closes one connection at a time.
        watchMemory()
        var all = 0
        var largestMessage = 0
        for connection in connections.values where !connection.isRelay {  // order-free: a sum and a maximum
            let unfinished = connection.unfinished
            all += unfinished.bytes
            largestMessage = max(largestMessage, unfinished.largestMessage)
        }
        let limit = configuration.memoryLimit
        // Far above the limit less is too much: bodies that have begun are still read. A single message may be larger
        // than the limit.
        guard all - largestMessage > (memoryInUse > limit + limit / 4 ? limit / 4 : limit / 2) else { return }
        let greediest = clientConnections.max { $0.unfinished.bytes < $1.unfinished.bytes }
        greediest?.fail(
            ProtocolException(
                .resourceError, "memory is short, and this connection has the most unfinished messages and transactions"
            ))
    }

    /// Whether the disk or a mirror is so far behind that publishers must wait.
    @inline(__always)
    var isDiskBehind: Bool { store.isBehind || isMirrorBehind }

    /// Checks the free disk space regularly; while it is too low, also on an idle node.
    private func checkDisk() {
        guard store.journal.keepsBytes else { return }
        // Publishers must not take the room that the rest of a snapshot needs.
        alarms.update(
            diskFree: configuration.storage.freeBytes, sharedBy: configuration.nodesOnDisk,
            needed: configuration.diskFreeLimit + replicas.unwrittenBytes)
        guard alarms.isDiskShort else { return }
        // Another program may free the space, and no event on this node tells.
        watchMemory()
        // Usually a write starts this, but publishers wait.
        store.space.reclaim()
    }

    private func watchMemory() {
        if let deadline = alarms.requestTimer() { timers.insert(Timer(deadline: deadline, target: .memory)) }
    }

    /// Looks after relays that are not read because publishers wait. What a client that is gone still holds goes back
    /// to its queues. A message or a transaction that has come in part is read on: only its end frees its memory.
    private func serveRelays() {
        guard alarms.isShort else { return }
        for relay in alarms.paused where relay.isClientGone && !relay.wantsReading {
            for channel in relay.sortedChannels where channel.unacked.count > 0 || !channel.consumers.isEmpty {
                channel.giveBack()
            }
        }
        let begun = alarms.removePaused { $0.isRelay && $0.unfinished.bytes > 0 }
        for relay in begun { relay.memoryIsFree() }
    }

    func resumeReading() {
        guard !alarms.paused.isEmpty else { return }
        let waiting = alarms.removePaused { _ in true }
        var seen: Set<ConnectionID> = []
        for connection in waiting where seen.insert(connection.id).inserted { connection.memoryIsFree() }
    }
}
