internal import WarrenAMQP
internal import WarrenJournal

/// Sends transactions to their participants.
extension TransactionOutbox {
    // MARK: To a node

    /// Sends steps to the node `home`, starting at index `firstStep`, until this tick's budget is spent or the relay is
    /// backed up. After the last step it sends `tx.commit`, so that the home applies all of them as a single
    /// transaction.
    func send(to home: UInt32, from firstStep: Int) {
        guard let (relay, channel) = connect(to: home) else {
            // The home is unreachable. Try again later, unless the messages have no queue left to go to.
            if areTargetsDeleted { return stepsWereStored() }
            stopWaiting(for: home)
            return node.rollForward.retryLater(in: node)
        }
        var nextStep = firstStep
        // If sending stops early, remember where to resume.
        defer { if case .sending = phase { phase = .sending(next: nextStep) } }
        let end = min(steps.count, firstStep + node.sliceLimit(Limits.sliceEntries))
        while nextStep < end {
            // `relayHasRoomAgain` resumes sending.
            guard !relay.isBackedUp else { return }
            switch steps[nextStep] {
            case .message(let message, _):
                let isSent = send(message, on: channel, of: relay)
                // Otherwise the message is being read from disk, and sending resumes afterwards.
                guard isSent else { return }
            // There is nothing to send, because only quorum queues hold deliveries for a transaction.
            case .settlement: break
            case .end(let transaction):
                relay.send(RelayMark(transaction: transaction, isRepeated: transaction <= repeatsUpTo), on: channel)
            }
            nextStep += 1
        }
        guard nextStep == steps.count else { return node.rollForward.schedule(self) }
        phase = .sent
        // The home may apply these transactions from now on, so they count as repeats if they are sent again.
        if case .end(let lastTransaction)? = steps.last { repeatsUpTo = max(repeatsUpTo, lastTransaction) }
        relay.commit(channel, for: self)
        #if PLANTED_FAULTS
            if node.plantedFault == .settleWhenSent { stepsWereStored() }
        #endif
    }

    /// Sends one message. Returns false if it must be read back from the journal first.
    private func send(_ message: OutboxMessage, on channel: RelayChannel, of relay: Relay) -> Bool {
        // If the entry is missing, the message was transient and was lost in a restart.
        guard let entry = messages.entry(message.sequence) else { return true }
        guard !entry.isCold else {
            let messageIndex = messages.ready.firstPlace(from: message.sequence) { $0.sequence }
            readBack(messages, from: messageIndex)
            return false
        }
        // One message on a relay can name only so many queues, so a message with more targets is sent several times.
        for start in stride(from: 0, to: message.targets.count, by: Limits.relayQueues) {
            let targets = message.targets[start..<min(start + Limits.relayQueues, message.targets.count)]
            for target in targets { if let queue = node.queue(id: target) { relay.requireMetadata(for: queue) } }
            // The relay needs its own reference, because the message also stays in this outbox.
            node.store.memory.retain(entry.record)
            relay.outbox.append(
                entry.record, bodyBytes: Int(entry.bodyBytes), for: Array(targets), on: channel.number,
                kind: message.isDeadLetter ? .deadLetter : .ordinary)
        }
        relay.noteSending()
        return true
    }

    /// The relay and the transactional channel to the home, which are opened if necessary. Nil while the home is
    /// unreachable.
    private func connect(to home: UInt32) -> (relay: Relay, channel: RelayChannel)? {
        if let relay, let channel, !relay.isOver, !channel.isClosing { return (relay, channel) }
        guard let relay = node.cluster?.relays.open(for: self, to: home) else { return nil }
        let channel = relay.openForControl()
        channel.isTransactional = true
        channel.transactions = self
        relay.send(TxSelect(), on: channel)
        self.relay = relay
        self.channel = channel
        return (relay, channel)
    }

    /// Whether all target queues have been deleted: nothing needs to be sent.
    private var areTargetsDeleted: Bool {
        steps.allSatisfy { step in
            guard case .message(let message, _) = step else { return true }
            return message.targets.allSatisfy { node.queue(id: $0) == nil }
        }
    }

    /// Resumes the sending that was paused because too many bytes were waiting on the relay.
    func relayHasRoomAgain() {
        if case .sending = phase, !steps.isEmpty { node.rollForward.schedule(self) }
    }

    // MARK: To a quorum queue

    /// Sends all steps in one command for the queue's log.
    func send(toQuorumQueue id: UInt64) {
        guard let queue = node.quorum.queue(id), !queue.isDeleted else {
            // The queue is deleted, so treat the steps as done.
            return stepsWereStored()
        }
        let areAllInMemory = loadMessages()
        guard areAllInMemory else { return }
        phase = .sent
        queue.enqueue(for: self) { batch in
            batch.transactions { batch in
                for step in steps { add(step, to: &batch) }
            }
        }
    }

    /// Adds a step to the command for a quorum queue. A transient message that was lost in a restart is skipped.
    private func add(_ step: Step, to batch: inout QuorumBatch) {
        switch step {
        case .settlement(let name, let how, let transaction): batch.add(transaction, settling: name, how)
        case .message(let message, let transaction):
            guard let entry = messages.entry(message.sequence) else { return }
            let item = QuorumOutboxItem(
                transaction: transaction, isPersistent: message.isPersistent, lifetime: message.lifetime,
                isDeadLetter: message.isDeadLetter)
            _ = node.store.withJournaledBytes(of: entry.record) { batch.add(item, $0) }
        // Each item names its transaction, so the end of a transaction needs no item.
        case .end: break
        }
    }

    /// Starts reading from disk any of the steps' messages that are not in memory. Returns true if none is missing.
    private func loadMessages() -> Bool {
        var hasAllChunks = true
        for case .message(let message, _) in steps {
            guard let entry = messages.entry(message.sequence) else { continue }
            guard !entry.isCold else {
                let messageIndex = messages.ready.firstPlace(from: message.sequence) { $0.sequence }
                readBack(messages, from: messageIndex)
                // Collect the steps again afterwards, because a message's full size is known only when it is in memory.
                gatherAgain()
                return false
            }
            if !loadChunks(of: entry) { hasAllChunks = false }
        }
        return hasAllChunks
    }

    /// Starts reading a message's chunks from disk if they are not in memory. Returns true if none is missing.
    private func loadChunks(of entry: QueueEntry) -> Bool {
        // The entry's flag covers only chunks in the journal, but a large body is kept in chunks in memory too.
        let hasChunkedBody = entry.isChunked || Int(entry.bodyBytes) > Limits.chunkBytes
        guard hasChunkedBody else { return true }
        var hasAllChunks = true
        let shape = node.store.shape(of: entry.record)
        for index in 0..<shape.chunkCount {
            // If the chunk must be read from disk, the closure resumes sending afterwards.
            let memory = node.store.bodies.chunkMemory(index, of: entry.record, shape) { [self] node in
                node.rollForward.schedule(self)
            }
            if memory == nil { hasAllChunks = false }
        }
        return hasAllChunks
    }
}
