internal import Journal

extension Node {
    /// Confirms a publish once everything journaled so far is durable, or earlier if clients have acknowledged the
    /// message in all its queues.
    @inline(__always)
    func confirmWhenDurable(_ channel: Channel, publish number: UInt64, _ record: RecordPosition?) {
        if let record, store.journal.keepsBytes {
            MessageRecord.setPublish(number, by: publisher(channel), of: store.memory.bytes(of: record))
        }
        store.confirmWhenDurable(channel, publish: number)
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
        if publisher != 0, MessageRecord.location(of: record) >= store.journal.readable {
            confirmEarly(publisher, number)
        }
    }

    private func confirmEarly(_ publisher: UInt64, _ number: UInt64) {
        guard let channel = publishers[publisher].flatMap(channel), channel.phase == .open else { return }
        channel.confirms.settle(number, through: number)
        channel.noteConfirms()
    }
}
