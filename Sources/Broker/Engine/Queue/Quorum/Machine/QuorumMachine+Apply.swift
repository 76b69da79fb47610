/// How a log entry changes the queue.
extension QuorumMachine {
    /// Applies a batch. Returns false if the bytes are malformed; then nothing changes, on any member.
    mutating func apply(_ batch: [UInt8], effects: inout QuorumEffects) -> Bool {
        batch.withUnsafeBytes { bytes in
            guard let header = QuorumBatchHeader(bytes), header.isFollowedByCommands(bytes) else { return false }
            effects.begin()
            if header.time > now { now = header.time }
            // Messages are not copied out of the batch. Each enqueued message retains the batch, so the `release` below
            // frees it only if it holds none.
            let slot = batches.add(batch)
            if hasExpiring { dropExpired() }
            let isFromLeader = header.node == 0
            if isFromLeader {
                applyLeaderCommands(bytes, header, effects: &effects)
            } else {
                applyNodeCommands(bytes, header, slot: slot, effects: &effects)
            }
            batches.release(slot)
            return true
        }
    }

    /// Applies the leader's own commands. They have no numbers, so a repeated command is applied again.
    private mutating func applyLeaderCommands(
        _ bytes: UnsafeRawBufferPointer, _ header: QuorumBatchHeader, effects: inout QuorumEffects
    ) {
        var offset = QuorumBatch.headerBytes
        for _ in 0..<header.count {
            guard let command = QuorumCommand(bytes, at: offset) else { return }
            offset = command.end
            switch command.kind {
            case .limit: applyLimits(command, bytes, effects: &effects)
            case .deadLettersTaken: deadLettersTaken(upTo: command.number(bytes))
            case .nodeDown: applyNodeDown(command, bytes, effects: &effects)
            // A `tick` only carries the batch's time, and the leader sends no other commands.
            default: break
            }
        }
    }

    /// Adopts new limits, unless they come from older metadata than the current ones.
    private mutating func applyLimits(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, effects: inout QuorumEffects
    ) {
        guard let newLimits = QuorumLimits(command.limits(bytes)), newLimits.metadataIndex >= limits.metadataIndex
        else { return }
        limits = newLimits
        serve(effects: &effects)
    }

    /// Ends the consumers of a node that is down, unless a later incarnation of the node has sent commands since.
    private mutating func applyNodeDown(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, effects: inout QuorumEffects
    ) {
        let lastIncarnation = command.number(bytes)
        let downNode = command.size  // A `nodeDown` command keeps the node's number in this field.
        guard let origin = origin(downNode), origin.incarnation <= lastIncarnation else { return }
        effects.end(origin.consumers)
        // Deliveries that come back because of a failure do not count towards the delivery limit. Every `nodeDown`
        // command has this flag, unless an earlier version of Warren wrote it to the log.
        let isFailure = command.flags & QuorumBatch.Flags.failure != 0
        endConsumers(of: origin, isFailure ? .lost : .client)
        #if PLANTED_FAULTS
            while plantedFault == .forgetPreparations, let prepared = origin.prepared.popLast() {
                end(prepared)
            }
        #endif
        origin.forgetAnswers()
        serve(effects: &effects)
    }

    /// Applies a node's numbered commands. A command that was applied before is not applied again, but its answer is
    /// repeated. A batch from before the node's latest restart is ignored. `slot` is the batch's slot in `batches`.
    private mutating func applyNodeCommands(
        _ bytes: UnsafeRawBufferPointer, _ header: QuorumBatchHeader, slot: UInt32, effects: inout QuorumEffects
    ) {
        // Even a batch that is skipped advances the clock, so every exit calls `serve` to deliver and drop messages.
        guard let origin = registerSender(of: header, effects: &effects) else { return serve(effects: &effects) }
        defer { serve(effects: &effects) }
        guard header.first <= origin.next else {
            // Earlier commands were lost, so skip this batch and ask the node to resend from the first missing one.
            let firstMissingCommand = QuorumEffects.Place(
                node: header.node, incarnation: header.incarnation, number: origin.next)
            return effects.gap(firstMissingCommand)
        }
        origin.raiseFloor(to: header.floor)
        let firstNewNumber = origin.next
        var offset = QuorumBatch.headerBytes
        for number in header.first..<header.end {
            guard let command = QuorumCommand(bytes, at: offset) else { return }
            offset = command.end
            #if PLANTED_FAULTS
                if plantedFault == .forgetDuplicates, command.kind == .enqueue {
                    apply(command, bytes, number, of: origin, slot: slot, effects: &effects)
                    continue
                }
            #endif
            if number < firstNewNumber {
                answerAgain(command, bytes, number, of: origin, effects: &effects)
            } else {
                apply(command, bytes, number, of: origin, slot: slot, effects: &effects)
            }
        }
        origin.next = max(firstNewNumber, header.end)
        confirmAppliedCommands(of: origin, effects: &effects)
    }

    /// Tells a node the number of its last applied command, if there is one. This confirms all earlier commands too.
    private func confirmAppliedCommands(of origin: QuorumOrigin, effects: inout QuorumEffects) {
        guard origin.next > 1 else { return }
        let lastApplied = origin.next - 1
        effects.confirm(QuorumEffects.Place(node: origin.node, incarnation: origin.incarnation, number: lastApplied))
    }

    /// Applies one new command of a node, and then delivers or drops messages as needed.
    ///
    /// - Parameters:
    ///   - bytes: The batch that contains the command.
    ///   - number: The command's number, to which an answer refers.
    ///   - slot: The batch's slot in `batches`.
    @inline(__always)
    private mutating func apply(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ number: UInt64, of origin: QuorumOrigin,
        slot: UInt32, effects: inout QuorumEffects
    ) {
        switch command.kind {
        case .enqueue: enqueue(command, bytes, number, of: origin, slot: slot, effects: &effects)
        case .settle: settle(command, bytes, of: origin)
        case .attach: attach(command, bytes, number, of: origin, effects: &effects)
        case .detach:
            if let consumer = origin.consumer(command.consumerID(bytes)) {
                detach(consumer, delivered: command.lastDelivered(bytes))
            }
        case .end:
            if let consumer = origin.remove(command.consumerID(bytes)) {
                end(consumer, delivered: command.lastDelivered(bytes))
            }
        case .get: get(command, bytes, number, of: origin, effects: &effects)
        case .purge:
            let purgedCount = purge()
            answer(number, of: origin, .purged, UInt64(purgedCount), effects: &effects)
        case .deleteIf: answerDeleteIf(command, number, of: origin, effects: &effects)
        case .prepare: prepare(command, bytes, number, of: origin, effects: &effects)
        case .abort: if let name = PreparedName(bytes.dropFirst(command.offset)) { abort(name, of: origin) }
        case .transactions: enqueueTransactions(command, bytes, of: origin, slot: slot, effects: &effects)
        // Only the leader sends these commands; see `applyLeaderCommands`.
        case .nodeDown, .tick, .limit, .deadLettersTaken: break
        }
        let mayDeliverOrDrop = !rotation.isEmpty || limits.limitsLength || hasExpiring
        if mayDeliverOrDrop { serve(effects: &effects) }
    }

    // MARK: Answers

    /// Answers the command with this number, and stores the answer in case the node sends the command again. The
    /// meaning of `value` and `second` depends on `kind`; see `QuorumAnswer`.
    func answer(
        _ number: UInt64, of origin: QuorumOrigin, _ kind: QuorumAnswer, _ value: UInt64 = 0, _ second: UInt64 = 0,
        effects: inout QuorumEffects
    ) {
        origin.store(QuorumOrigin.Stored(number: number, kind: kind, value: value, second: second))
        emitAnswer(number, of: origin, kind, value, second, effects: &effects)
    }

    /// Adds an answer to the effects without storing it.
    private func emitAnswer(
        _ number: UInt64, of origin: QuorumOrigin, _ kind: QuorumAnswer, _ value: UInt64 = 0, _ second: UInt64 = 0,
        effects: inout QuorumEffects
    ) {
        let place = QuorumEffects.Place(node: origin.node, incarnation: origin.incarnation, number: number)
        effects.answer(QuorumEffects.Answer(place: place, kind: kind, value: value, second: second))
    }

    /// Repeats the answer to a command that was applied already. The node has sent the command again because it
    /// received no answer.
    private func answerAgain(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ number: UInt64, of origin: QuorumOrigin,
        effects: inout QuorumEffects
    ) {
        // The node has reported that it received the answers to all commands numbered below `floor`.
        guard number >= origin.floor else { return }
        switch command.kind {
        case .attach, .get, .purge, .deleteIf, .prepare:
            guard let storedAnswer = origin.answer(to: number), let kind = storedAnswer.kind else {
                return emitAnswer(number, of: origin, .forgotten, effects: &effects)
            }
            emitAnswer(number, of: origin, kind, storedAnswer.value, storedAnswer.second, effects: &effects)
            // The delivery of a `get` may have been lost with its answer, so resend it if it is still unacknowledged.
            guard kind == .got, let consumer = origin.consumer(command.consumerID(bytes)) else { return }
            let deliveredSequence = storedAnswer.value
            if let delivery = consumer.held.first(from: deliveredSequence), delivery.sequence == deliveredSequence {
                effects.deliver(delivery.entry, in: batches, to: consumer, delivery.sequence)
            }
        // These commands have no answer to repeat. A refused publish is reported again with every confirm.
        case .enqueue, .detach, .end, .settle, .nodeDown, .tick, .limit, .deadLettersTaken, .transactions, .abort: break
        }
    }

    // MARK: Messages in

    /// Appends the message of an `enqueue` command to the queue, or records its refusal if the queue is full. The
    /// message's bytes stay in the batch at `slot`.
    @inline(__always)
    private mutating func enqueue(
        _ command: QuorumCommand, _ bytes: UnsafeRawBufferPointer, _ number: UInt64, of origin: QuorumOrigin,
        slot: UInt32, effects: inout QuorumEffects
    ) {
        let bodyBytes = command.bodyBytes(bytes)
        let needsRoom = command.flags & QuorumBatch.Flags.needsRoom != 0
        if refuses(bodyBytes: Int(bodyBytes), needsRoom: needsRoom) {
            // Only a dead letter sets `needsRoom`. It will be offered again, so it does not count as refused.
            if !needsRoom { totals.refused &+= 1 }
            // A refusal is stored as an answer with no kind and no values.
            return origin.store(QuorumOrigin.Stored(number: number, kind: nil, value: 0, second: 0))
        }
        batches.retain(slot)
        ready.append(
            QuorumEntry(
                batch: slot, offset: UInt32(truncatingIfNeeded: command.messageOffset), byteCount: command.size,
                bodyBytes: bodyBytes, expiry: expiry(of: command, bytes),
                flags: UInt32(command.flags & QuorumBatch.Flags.persistent)))
        readyBytes &+= Int(bodyBytes)
        messageBytes &+= Int(command.size)
        totals.enqueued &+= 1
    }

    /// The expiry of the message in an `enqueue` command. This is an inlined shortcut for the usual case that there is
    /// no TTL.
    @inline(__always)
    private mutating func expiry(of command: QuorumCommand, _ bytes: UnsafeRawBufferPointer) -> UInt64 {
        let hasOwnTTL = command.flags & QuorumBatch.Flags.expires != 0
        guard limits.messageTTL != nil || hasOwnTTL else { return QuorumEntry.never }
        let ownLifetime = hasOwnTTL ? command.number(bytes) : nil
        return expiry(lifetime: ownLifetime)
    }

    /// When a message that arrives now expires, under the shorter of the queue's TTL and the message's own, in
    /// milliseconds. Sets `hasExpiring` if there is a TTL.
    mutating func expiry(lifetime ownLifetime: UInt64?) -> UInt64 {
        guard limits.messageTTL != nil || ownLifetime != nil else { return QuorumEntry.never }
        let lifetime = min(limits.messageTTL ?? .max, ownLifetime ?? .max)
        hasExpiring = true
        // Use at least 1 ms, so that a message with TTL 0 still reaches a waiting consumer.
        let (expiry, didOverflow) = now.addingReportingOverflow(max(lifetime, 1))
        return didOverflow ? QuorumEntry.never : expiry
    }

    /// Discards all ready messages, and the dead letters that count towards the length (`keptCount`). Returns how many
    /// there were.
    private mutating func purge() -> Int {
        let count = readyCount + keptCount
        // Free the dead letters by treating them as if they had reached their targets.
        let lastKeptDeadLetter = deadLettersTaken + UInt64(keptCount)
        deadLettersTaken(upTo: lastKeptDeadLetter)
        while let entry = removeHead() { release(entry) }
        return count
    }

    /// Answers whether the queue meets the command's `if-unused` and `if-empty` conditions. It deletes nothing.
    private func answerDeleteIf(
        _ command: QuorumCommand, _ number: UInt64, of origin: QuorumOrigin, effects: inout QuorumEffects
    ) {
        let mustBeUnused = command.flags & QuorumBatch.Flags.ifUnused != 0
        let mustBeEmpty = command.flags & QuorumBatch.Flags.ifEmpty != 0
        if mustBeUnused, consumerCount > 0 {
            answer(number, of: origin, .inUse, UInt64(consumerCount), effects: &effects)
        } else if mustBeEmpty, readyCount > 0 {
            answer(number, of: origin, .notEmpty, UInt64(readyCount), effects: &effects)
        } else {
            answer(number, of: origin, .mayDelete, UInt64(readyCount), effects: &effects)
        }
    }
}
