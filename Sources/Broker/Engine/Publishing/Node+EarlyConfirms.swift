internal import WarrenJournal

/// Confirms that are sent before the message is on disk. If clients have acknowledged a message in all its queues, a
/// crash loses nothing (RabbitMQ, "Publisher Confirms": "when it is delivered and acknowledged").
extension Node {
    /// Stores the channel and the publish number in a message's record, so that `confirmEarly` can confirm the publish.
    @inline(__always)
    func allowEarlyConfirm(_ number: UInt64, of channel: Channel, _ record: RecordPosition) {
        // Without a disk, no confirm waits for a write.
        guard store.journal.keepsBytes else { return }
        // `channel.publisher` is the channel's number in `publishers`, or 0 if it has not been registered there yet.
        if channel.publisher == 0 { channel.publisher = publishers.add(channel) }
        MessageRecord.setPublish(number, by: channel.publisher, of: store.memory.bytes(of: record))
    }

    /// Confirms the publish of a message that was acknowledged in all its queues, if the disk does not have it yet.
    @inline(__always)
    func confirmEarly(_ record: UnsafeRawPointer) {
        let (publisher, number) = MessageRecord.publish(of: record)
        // Only `allowEarlyConfirm` stores a publisher other than 0.
        guard publisher != 0 else { return }
        // A message that has been written is confirmed in the usual way.
        let isAlreadyWritten = MessageRecord.location(of: record) < store.journal.readable
        if isAlreadyWritten { return }
        publishers[publisher]?.settleConfirms(number, through: number)
    }
}

/// Assigns numbers to publishing channels, so that a message record can refer to its channel. A number is never 0 and
/// is never reused.
struct Publishers {
    /// The registered channels. The low 32 bits of a channel's number are its index in this array, and the high bits
    /// count how often that index has been used.
    private var slots: [(number: UInt64, channel: Channel?)] = []
    private var freeSlots: [Int] = []

    /// Registers a channel, and returns its new number.
    mutating func add(_ channel: Channel) -> UInt64 {
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append((number: UInt64(slot), channel: nil)) }
        // Increment the use count in the high 32 bits, so that the slot's earlier numbers no longer match.
        slots[slot] = (number: slots[slot].number + (1 << 32), channel: channel)
        return slots[slot].number
    }

    mutating func remove(_ number: UInt64) {
        guard self[number] != nil else { return }
        slots[Self.slot(of: number)].channel = nil
        // A slot whose use count would overflow is never reused.
        let useCount = number >> 32
        if useCount < UInt32.max { freeSlots.append(Self.slot(of: number)) }
    }

    /// The channel with this number; nil if it has been removed.
    @inline(__always)
    subscript(number: UInt64) -> Channel? {
        let slot = Self.slot(of: number)
        guard slot < slots.count, slots[slot].number == number else { return nil }
        return slots[slot].channel
    }

    /// The index in `slots` that a number refers to: its low 32 bits.
    private static func slot(of number: UInt64) -> Int { Int(UInt32(truncatingIfNeeded: number)) }
}
