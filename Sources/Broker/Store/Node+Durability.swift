internal import AMQP
internal import DequeModule
internal import HeapModule
internal import Journal

/// Something that waits until the journal is durable up to a position.
struct DurabilityWaiter {
    enum Event {
        /// Publishes of a channel are confirmed.
        case confirms(Channel, first: UInt64, last: UInt64)
        /// A change of the topology is answered.
        case answer(Origin, Answer)
        /// A transaction is committed.
        case commit(TransactionEnd)
        /// An outbox may hand over its transactions up to this number.
        case posted(TransactionOutbox, UInt64)
        /// A Raft group's records are durable.
        case raft(RaftReplica, RaftDurability)
        /// A mirror may acknowledge an operation of its leader.
        case mirrored(MirrorCopy, session: UInt64, operation: UInt64)
        /// The dead letter of a mirrored queue's message is on the disk.
        case death(MirroredDeath)
    }

    var position: JournalPosition
    var event: Event
}

/// The durable topology while it is journaled again as a whole.
struct TopologyRewrite {
    /// The segment in which it begins.
    let floor: UInt64
    /// What is still to be written.
    var changes: ArraySlice<IndexedChange>
    var bytes = 0
}

/// Waiting for the journal.
extension Node {
    /// Confirms a publish once everything journaled so far is durable, or earlier if clients have acknowledged the
    /// message in all its queues.
    @inline(__always)
    func confirmWhenDurable(_ channel: Channel, publish number: UInt64, _ record: RecordPosition?) {
        if let record, journal.keepsBytes {
            MessageRecord.setPublish(number, by: publisher(channel), of: segments.bytes(of: record))
        }
        confirmWhenDurable(channel, publish: number)
    }

    /// The channel's number in `publishers`, by which messages in memory name it.
    private func publisher(_ channel: Channel) -> UInt64 {
        if channel.publisher == 0 {
            lastPublisher += 1
            channel.publisher = lastPublisher
            publishers[lastPublisher] = channel.reference
        }
        return channel.publisher
    }

    /// Confirms a publish whose message was acknowledged in all its queues, if the disk does not have it yet.
    @inline(__always)
    func confirmEarly(_ record: UnsafeRawPointer) {
        let (publisher, number) = MessageRecord.publish(of: record)
        if publisher != 0, MessageRecord.location(of: record) >= journal.readable { confirmEarly(publisher, number) }
    }

    private func confirmEarly(_ publisher: UInt64, _ number: UInt64) {
        guard let channel = publishers[publisher].flatMap(channel), channel.phase == .open else { return }
        channel.confirms.settle(number, through: number)
        channel.noteConfirms()
    }

    private func confirmWhenDurable(_ channel: Channel, publish number: UInt64) {
        if let last = awaitingDurability.last, case .confirms(let other, let first, let end) = last.event,
            other === channel, end + 1 == number,
            // Publishes that are on their way to the disk must not wait for this one too.
            last.position > journal.written
        {
            awaitingDurability[awaitingDurability.count - 1] = DurabilityWaiter(
                position: journal.appended, event: .confirms(channel, first: first, last: number))
        } else {
            whenDurable(.confirms(channel, first: number, last: number))
        }
    }

    /// Handles an event once everything journaled so far is durable.
    func whenDurable(_ event: DurabilityWaiter.Event) {
        guard journal.appended > journal.durable else { return happened(event) }
        awaitingDurability.append(DurabilityWaiter(position: journal.appended, event: event))
    }

    /// Writes the journal to the disk: at once if something waits for that, otherwise after a moment, to gather more.
    func flushJournal() {
        journalEnds()
        guard journal.isIdle, journal.hasUnwritten || (!deliveredQueues.isEmpty && journal.keepsBytes) else { return }
        if awaitingDurability.isEmpty, journal.keepsBytes, !isShuttingDown {
            guard !isFlushDue else { return writeJournal() }
            if !isWatchingFlush {
                isWatchingFlush = true
                timers.insert(Timer(deadline: now.advanced(milliseconds: Limits.flushMilliseconds), target: .flush))
            }
            return
        }
        writeJournal()
    }

    private func writeJournal() {
        guard journal.isIdle else { return }
        isFlushDue = false
        if journal.keepsBytes { journalDeliveries() }
        guard let (storage, batch) = journal.beginFlush() else { return }
        // Not weak: weak references to the node would slow down all its reference counting.
        storage.write(batch) { [self] in written(batch, $0) }
    }

    private func written(_ batch: JournalBatch, _ error: StorageError?) {
        journal.completed(batch, error)
        if let error {
            storageFailed(error)
            return tellWritten()
        }
        while let waiter = awaitingDurability.first, waiter.position <= journal.durable {
            awaitingDurability.removeFirst()
            happened(waiter.event)
        }
        recorder?.becameDurable(journal.durable, at: now)
        if isShuttingDown {
            flushJournal()
            // Mirrors may wait for what the disk has now.
            cluster?.sendLast()
            tellWritten()
            return
        }
        goOnWriting()
        if !readingPaused.isEmpty, !isShort, !isDiskBehind { resumeReading() }
        reclaim()
        if !isTicking { wake?() }
    }

    /// Resumes work that waited for the disk or for mirrors.
    func goOnWriting() {
        let waiting = awaitingWritten
        awaitingWritten = []
        for goOn in waiting { goOn(self) }
    }

    /// Calls `done` once the disk has taken everything that was journaled, or has failed.
    public func whenWritten(_ done: @escaping () -> Void) {
        onWritten = done
        tellWritten()
    }

    private func tellWritten() {
        // A node that has shut down ticks no more, but a read that ends late may still add records.
        if isShuttingDown { flushJournal() }
        guard !journal.isBusy, let done = onWritten else { return }
        onWritten = nil
        done()
    }

    private func happened(_ event: DurabilityWaiter.Event) {
        switch event {
        case .confirms(let channel, let first, let last):
            guard channel.phase == .open else { return }
            channel.confirms.settle(first, through: last)
            channel.noteConfirms()
        case .answer(let origin, let answer): self.answer(origin, answer)
        case .commit(let end): end.durable(in: self)
        case .posted(let outbox, let number): outbox.isDurable(upTo: number)
        case .raft(let replica, let event): replica.happened(event)
        case .mirrored(let copy, let session, let operation): copy.durable(session, operation)
        case .death(let death): death.goOn(isDone: true)
        }
    }

    /// Handles a failed disk: refuses the publishes that wait for it, answers the control plane with the error, and
    /// closes all connections. The node cannot be used any more (fail-stop).
    func storageFailed(_ error: StorageError) {
        guard storageFailure == nil else { return }
        storageFailure = error
        while let waiter = awaitingDurability.popFirst() {
            switch waiter.event {
            case .confirms(let channel, let first, let last):
                guard channel.phase == .open else { continue }
                channel.confirms.settle(first, through: last, refused: true)
                channel.sayConfirms()
            case .answer(.control(let number), _):
                answerControl(number, .failed(ProtocolException(.internalError, error.description)))
            case .answer, .commit, .posted, .raft, .mirrored, .death: break
            }
        }
        cluster?.metadata.abandon()
        for connection in sortedConnections {
            connection.fail(ProtocolException(.internalError, "the broker's disk failed"))
            noteDirty(connection)
        }
        onStorageFailure?(error)
        if !isTicking { wake?() }
    }

    // MARK: Space

    /// Removes the oldest segments in which nothing is needed. First everything journaled so far must be durable:
    /// otherwise a crash could lose the ends of their messages.
    func reclaim() {
        guard journal.keepsBytes else { return }
        if let (last, position) = reclaiming {
            guard position <= journal.durable else { return }
            reclaiming = nil
            journal.removeSegments(through: last)
            segmentUse.forget(through: last)
            if let damagedThrough, last >= damagedThrough { self.damagedThrough = nil }
        }
        var last: UInt64?
        for size in journal.segmentSizes {
            guard size.segment < journal.segment, segmentUse.count(in: size.segment) == 0 else { break }
            last = size.segment
        }
        guard openTransactions == 0 else { return }
        guard let last else { return compact() }
        // Until this node has joined its Raft groups, any segment may hold records of theirs.
        guard !storedGroups.isHeld else { return }
        // The topology before it was last written as a whole can go, and the records of Raft groups before their last
        // snapshots. A cluster's topology is a Raft group.
        let topology = cluster == nil ? topologyFloor : .max
        let floor = min(topology, replicas.floor ?? .max)
        let below = journal.segmentSizes.last { $0.segment <= last && $0.segment < floor }
        if let below { return reclaiming = (below.segment, journal.appended) }
        // Messages behind these segments may keep garbage in the journal until these are gone: all of it counts.
        let size = damagedThrough == nil ? journal.byteCount : .max
        #if PLANTED_FAULTS
            if plantedFault == .unreadableFirstIndex, last >= topology { return rewriteTopology() }
        #endif
        if last >= topology, size > topologyBytes * Limits.snapshotGain {
            rewriteTopology()
        } else {
            replicas.rewrite(through: last, freeing: size)
        }
    }

    /// Journals the whole durable topology again, so that the segments with its old records can be removed.
    private func rewriteTopology() {
        guard topologyRewrite == nil else { return }
        topologyRewrite = TopologyRewrite(floor: journal.segment, changes: durableTopology[...])
        later(.control { $0.rewriteTopology(atMost: Limits.listedPerSlice) })
        if !isTicking { wake?() }
    }

    /// Journals the next changes; returns whether those were the last.
    @discardableResult
    func rewriteTopology(atMost count: Int) -> Bool {
        guard var rewrite = topologyRewrite else { return true }
        for (index, change) in rewrite.changes.prefix(count) { rewrite.bytes += write(change, index: index) }
        rewrite.changes = rewrite.changes.dropFirst(count)
        guard rewrite.changes.isEmpty else {
            topologyRewrite = rewrite
            return false
        }
        topologyRewrite = nil
        (topologyFloor, topologyBytes) = (rewrite.floor, rewrite.bytes)
        return true
    }

    /// The changes that make the durable topology, in an order in which they can be applied.
    private var durableTopology: [IndexedChange] {
        var changes: [IndexedChange] = []
        if virtualHosts["/"] == nil { changes.append((topologyIndex, .deleteVirtualHost(name: "/"))) }
        for host in sortedVirtualHosts {
            changes.append((topologyIndex, .declareVirtualHost(name: host.name)))
            for policy in host.policies.sorted {
                changes.append((topologyIndex, .setPolicy(virtualHost: host.name, policy)))
            }
            let exchanges = host.sortedExchanges.filter { $0.settings.isDurable && !$0.isSystem }
            for exchange in exchanges {
                changes.append(
                    (
                        topologyIndex,
                        .declareExchange(virtualHost: host.name, name: exchange.name, settings: exchange.settings)
                    ))
            }
            for queue in host.queues.values.sorted(by: { $0.id < $1.id }) where queue.isDurable {
                changes.append(
                    (queue.id, .declareQueue(virtualHost: host.name, name: queue.name, settings: queue.settings)))
            }
            for exchange in host.sortedExchanges where exchange.settings.isDurable {
                for binding in exchange.bindings where isDurable(binding.destination, in: host) {
                    changes.append(
                        (topologyIndex, .bind(virtualHost: host.name, exchange: exchange.name, binding)))
                }
            }
        }
        return changes
    }

    func isDurable(_ destination: Destination, in host: VirtualHost) -> Bool {
        switch destination {
        case .queue(let name): host.queues[name]?.isDurable == true
        case .exchange(let name): host.exchanges[name]?.settings.isDurable == true
        }
    }
}
