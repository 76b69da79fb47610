internal import WarrenJournal

/// Confirms that are sent before the message is on disk. If clients have acknowledged a message in all its queues, a
/// crash loses nothing (RabbitMQ, "Publisher Confirms": "when it is delivered and acknowledged").
extension Node {
    /// Stores the channel and the publish number in a message's record, so that `confirmEarly` can confirm the publish.
    @inline(__always)
    func allowEarlyConfirm(_ number: UInt64, of channel: Channel, _ record: RecordPosition) {
        guard store.journal.keepsBytes else { return }
        if channel.publisher == 0 { channel.publisher = publishers.add(channel) }
        MessageRecord.setPublish(number, by: channel.publisher, of: store.memory.bytes(of: record))
    }

    /// Confirms the publish of a message that was acknowledged in all its queues, if the disk does not have it yet.
    @inline(__always)
    func confirmEarly(_ record: UnsafeRawPointer) {
        let (publisher, number) = MessageRecord.publish(of: record)
        guard publisher != 0, MessageRecord.location(of: record) >= store.journal.readable else { return }
        publishers[publisher]?.settleConfirms(number, through: number)
    }
}

/// Assigns numbers to publishing channels, so that a message record can refer to its channel. A number is never 0 and
/// is never reused.
struct Publishers {
    /// The registered channels. The low 32 bits of a number are its index in this array, and the high bits count how
    /// often that index has been used.
    private var places: [(number: UInt64, channel: Channel?)] = []
    private var freePlaces: [Int] = []

    mutating func add(_ channel: Channel) -> UInt64 {
        let place = freePlaces.popLast() ?? places.count
        if place == places.count { places.append((UInt64(place), nil)) }
        // Increment the use count in the high 32 bits.
        places[place] = (places[place].number + (1 << 32), channel)
        return places[place].number
    }

    mutating func remove(_ number: UInt64) {
        guard self[number] != nil else { return }
        places[Self.place(of: number)].channel = nil
        // A place whose count would overflow is never reused.
        if number >> 32 < UInt32.max { freePlaces.append(Self.place(of: number)) }
    }

    /// Nil if the channel has been removed.
    @inline(__always)
    subscript(number: UInt64) -> Channel? {
        let place = Self.place(of: number)
        return place < places.count && places[place].number == number ? places[place].channel : nil
    }

    private static func place(of number: UInt64) -> Int { Int(UInt32(truncatingIfNeeded: number)) }
}
