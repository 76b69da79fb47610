internal import Journal

/// Packs messages to regain memory. Memory is freed in whole segments, so a single remaining message keeps a MiB: a
/// queue with a few hundred dead letters could fill the memory. When too much is wasted like that, the remaining
/// messages are copied into common segments.
extension Node {
    /// Begins a pass over all ready and unacknowledged messages if more memory is wasted than messages take.
    func packMessages() {
        guard !upkeep.isPacking else { return }
        let live = segments.liveBytes
        let idle = segments.occupiedBytes - live
        upkeep.immovable = min(upkeep.immovable, idle)
        guard idle - upkeep.immovable > max(live, configuration.memoryLimit / Limits.idlePart) else { return }
        upkeep.isPacking = true
        upkeep.hasPacked = false
        var queues = queueList.slots[...]
        var place = PackingPlace()
        later(
            .control { node in
                var budget = Limits.sliceEntries
                while let next = queues.first, budget > 0 {
                    budget -= 1
                    if let queue = next, !queue.isDeleted, !queue.pack(from: &place, budget: &budget) { return false }
                    place = PackingPlace()
                    queues.removeFirst()
                }
                guard queues.isEmpty else { return false }
                node.visitUnacked({ node, entry, _, _, _ in node.packed(entry) }) { node in
                    node.upkeep.isPacking = false
                    // If nothing was packed, packing cannot free this memory: later checks ignore it.
                    let left = node.segments.occupiedBytes - node.segments.liveBytes
                    node.upkeep.immovable = node.upkeep.hasPacked ? 0 : left
                }
                return true
            })
    }

    /// Packs an entry's message and returns the changed entry; nil if the entry stays as it is.
    func packed(_ entry: QueueEntry) -> QueueEntry? {
        guard !entry.isCold else { return nil }
        let old = segments.bytes(of: entry.record)
        let isShared = segments.references(to: entry.record) > 1
        guard MessageRecord.isChunked(old) else {
            guard segments.isLone(entry.record) else { return nil }
            return isShared ? unshared(entry) : entry.warmed(at: pack(entry.record))
        }
        // The chunks of a large body belong to one record, so a record that several queues share stays where it is.
        guard !isShared else { return nil }
        let shape = MessageRecord.shape(of: old)
        for index in 0..<shape.chunkCount {
            var chunk = MessageRecord.chunk(index, of: old, shape)
            guard let memory = chunk.memory, segments.isLone(memory), segments.references(to: memory) == 1 else {
                continue
            }
            chunk.memory = pack(memory)
            MessageRecord.setChunk(index, to: chunk, of: old, shape)
        }
        guard segments.isLone(entry.record) else { return nil }
        let id = MessageRecord.bodyID(of: old, shape)
        let record = pack(entry.record)
        if id != 0 { chunkedBodies[id] = record }
        return entry.warmed(at: record)
    }

    /// The entry with a record of its own: a copy, if other queues have the message too. Nil if that must wait.
    func unshared(_ entry: QueueEntry) -> QueueEntry? {
        guard segments.references(to: entry.record) > 1 else { return entry }
        let old = segments.bytes(of: entry.record)
        // While the publisher waits for the disk, an early confirm counts all references to a shared record: it must
        // stay one.
        guard MessageRecord.publish(of: old).publisher == 0 || MessageRecord.location(of: old) < journal.readable else {
            return nil
        }
        let record = pack(entry.record)
        MessageRecord.setPublish(0, by: 0, of: segments.bytes(of: record))
        return entry.warmed(at: record)
    }
}

extension Node {
    private func pack(_ record: RecordPosition) -> RecordPosition {
        upkeep.hasPacked = true
        return segments.pack(record)
    }
}

/// The background passes that free memory.
struct MemoryUpkeep {
    /// A pass is moving unacknowledged messages that are on disk out of memory.
    var isCoolingUnacked = false
    /// When the last such pass was due, in units of `Limits.coolingWindows` memory checks.
    var lastCooling: UInt64 = 0
    /// A pass is packing messages.
    var isPacking = false
    /// The pass has packed a message.
    var hasPacked = false
    /// Wasted bytes that the last pass could not regain.
    var immovable = 0
}

/// How far a pass has come in a queue: the last sequences that it has looked at.
struct PackingPlace {
    var returned: UInt64 = 0
    var ready: UInt64 = 0
}

extension ClassicQueue {
    /// Packs the messages behind a place, as far as the budget goes; returns whether all have been visited.
    func pack(from place: inout PackingPlace, budget: inout Int) -> Bool {
        var seen: [UInt64] = []
        returned.visit(after: place.returned) { entry in
            guard budget > 0 else { return false }
            budget -= 1
            place.returned = entry.sequence
            seen.append(entry.sequence)
            return true
        }
        for sequence in seen { _ = returned.update(sequence, node.packed) }
        var index = ready.firstPlace(from: place.ready + 1) { $0.sequence }
        while index < ready.count, budget > 0 {
            budget -= 1
            place.ready = ready[index].sequence
            if let packed = node.packed(ready[index]) { ready[index] = packed }
            index += 1
        }
        return budget > 0
    }
}
