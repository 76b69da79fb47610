internal import AMQP
internal import HeapModule
internal import Journal

/// Bounded memory: publishers are read no faster than there is room.
extension Node {
    /// Memory that counts against the limit: message records, queue entries, messages of quorum queues, buffers of
    /// connections, journal records that wait for the disk.
    var memoryInUse: Int { store.memory.occupiedBytes + otherMemory + store.journal.pendingBytes }

    func noteReadingPaused(_ connection: Connection) {
        readingPaused.append(connection)
        watchMemory()
    }

    func checkMemory() {
        let wasShort = isShort
        if now.milliseconds(since: lastMemoryCheck) >= Limits.memoryCheckMilliseconds {
            lastMemoryCheck = now
            memoryWindow += 1
            checkDisk()
            if quietMemoryChecks < 2 || isShort || !readingPaused.isEmpty || publishAllowance != .max {
                queueCensus.begin(queueList)
            }
        }
        if queueCensus.isRunning, queueCensus.proceed(queueList) {
            measureMemory()
            endGreediest()
            serveRelays()
            store.packing.packIfWorthIt()
            beginMemoryWindow()
            store.cooling.coolUnacked(inMemoryCheck: memoryWindow)
            quietMemoryChecks += 1
        }
        if !isMemoryShort {
            isMemoryShort = memoryInUse > configuration.memoryLimit
            if isMemoryShort { quorum.memoryIsShort() }
        } else if memoryInUse < configuration.memoryLimit / 100 * Limits.memoryResumePercent {
            isMemoryShort = false
        }
        if wasShort, !isShort { resumeReading() }
        if wasShort != isShort { report(.publishersBlocked(reason: isShort ? shortageReason : nil)) }
    }

    /// Called for everything that may change the memory in use. An idle node skips the measurement, which visits every
    /// queue.
    @inline(__always)
    func noteWork() { quietMemoryChecks = 0 }

    private func measureMemory() {
        otherMemory =
            queueCensus.sums.residentBytes
            + connections.values.reduce(0) { $0 + $1.residentBytes }  // order-free: a sum
            + quorum.residentBytes + configuration.memoryElsewhere()
    }

    /// Closes the connection with the most unfinished messages, held-back frames and open transactions, if these take
    /// much memory while publishers wait for some. Only their clients can finish them, and a commit may wait behind a
    /// publish that is not read: otherwise their memory would never be free again.
    private func endGreediest() {
        guard isMemoryShort else { return }
        // Look again even if nothing happens: this closes one connection at a time.
        watchMemory()
        var (all, largestMessage) = (0, 0)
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

    /// Whether publishers are not read: memory or disk is short.
    @inline(__always)
    var isShort: Bool { isMemoryShort || isDiskShort }

    /// Whether the disk or a mirror is so far behind that publishers must wait.
    @inline(__always)
    var isDiskBehind: Bool { store.isBehind || isMirrorBehind }

    /// What is short, in the words that RabbitMQ sends with `connection.blocked`.
    var shortageReason: String {
        switch (isMemoryShort, isDiskShort) {
        case (true, true): "low on memory & disk"
        case (_, true): "low on disk"
        default: "low on memory"
        }
    }

    /// Checks the free disk space regularly; while it is too low, also on an idle node.
    private func checkDisk() {
        guard store.journal.keepsBytes else { return }
        diskFree = configuration.storage.freeBytes
        // Publishers must not take the room that the rest of a snapshot needs.
        isDiskShort =
            diskFree.map {
                $0 / configuration.nodesOnDisk < configuration.diskFreeLimit + replicas.unwrittenBytes
            } ?? false
        guard isDiskShort else { return }
        // Another program may free the space, and no event on this node tells.
        watchMemory()
        // Usually a write starts this, but publishers wait.
        store.space.reclaim()
    }

    private func watchMemory() {
        guard !isWatchingMemory else { return }
        isWatchingMemory = true
        // A timer that fires between two checks would have no effect.
        timers.insert(
            Timer(deadline: lastMemoryCheck.advanced(milliseconds: Limits.memoryCheckMilliseconds), target: .memory))
    }

    /// Looks after relays that are not read because publishers wait. What a client that is gone still holds goes back
    /// to its queues. A message or a transaction that has come in part is read on: only its end frees its memory.
    private func serveRelays() {
        guard isShort else { return }
        for relay in readingPaused where relay.isClientGone && !relay.wantsReading {
            for channel in relay.sortedChannels where channel.unacked.count > 0 || !channel.consumers.isEmpty {
                channel.giveBack()
            }
        }
        let begun = readingPaused.filter { $0.isRelay && $0.unfinished.bytes > 0 }
        readingPaused.removeAll { $0.isRelay && $0.unfinished.bytes > 0 }
        for relay in begun { relay.memoryIsFree() }
    }

    /// When memory is tight, each connection may publish only a small part of the memory that is left until the next
    /// check. This slows down a publisher that floods the node, while the others continue as before.
    private func beginMemoryWindow() {
        // A message takes more memory when a client holds it unacknowledged: expect that of all ready messages.
        let growth = MemoryLayout<UnackedDelivery>.stride - MemoryLayout<QueueEntry>.stride
        let expected = memoryInUse + growth * queueCensus.sums.readyMessages
        let room = configuration.memoryLimit - expected
        let isTight = expected > configuration.memoryLimit / 100 * Limits.memoryTightPercent
        publishAllowance = isTight ? max(room / Limits.memoryShares, Limits.publishedBytesMin) : .max
        if !isShort { resumeReading() }
    }

    func resumeReading() {
        guard !readingPaused.isEmpty else { return }
        let waiting = readingPaused
        readingPaused.removeAll()
        // A connection is in the list once for each channel that had to wait.
        var seen: Set<ConnectionID> = []
        for connection in waiting where seen.insert(connection.id).inserted { connection.memoryIsFree() }
    }
}
