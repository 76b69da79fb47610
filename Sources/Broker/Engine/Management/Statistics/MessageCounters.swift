internal import WarrenManagementModel

/// Message counts of a queue, a channel or a node since it was created. Counters that do not apply to it stay 0.
struct MessageCounters {
    var publish: UInt64 = 0
    var confirm: UInt64 = 0
    var deliver: UInt64 = 0
    var deliverNoAck: UInt64 = 0
    var get: UInt64 = 0
    var getNoAck: UInt64 = 0
    var getEmpty: UInt64 = 0
    var ack: UInt64 = 0
    var redeliver: UInt64 = 0
    var returnUnroutable: UInt64 = 0
    var dropUnroutable: UInt64 = 0

    func minus(_ others: MessageCounters) -> MessageCounters { combined(others, &-) }

    func plus(_ others: MessageCounters) -> MessageCounters { combined(others, &+) }

    /// Applies `combine` to each counter and its counterpart in `others`.
    private func combined(
        _ others: MessageCounters, _ combine: (UInt64, UInt64) -> UInt64
    ) -> MessageCounters {
        MessageCounters(
            publish: combine(publish, others.publish), confirm: combine(confirm, others.confirm),
            deliver: combine(deliver, others.deliver), deliverNoAck: combine(deliverNoAck, others.deliverNoAck),
            get: combine(get, others.get), getNoAck: combine(getNoAck, others.getNoAck),
            getEmpty: combine(getEmpty, others.getEmpty), ack: combine(ack, others.ack),
            redeliver: combine(redeliver, others.redeliver),
            returnUnroutable: combine(returnUnroutable, others.returnUnroutable),
            dropUnroutable: combine(dropUnroutable, others.dropUnroutable))
    }

    /// All deliveries and gets, with or without acks (RabbitMQ's `deliver_get`).
    var deliverGet: UInt64 { deliver &+ deliverNoAck &+ get &+ getNoAck }
}

/// The last two samples of counters, for the rates that RabbitMQ shows beside every counter.
struct CounterSamples<Counters> {
    private var previousSample: Counters
    private var last: Counters
    /// Time between the two samples; 0 before there are two.
    private(set) var seconds = 0.0
    private var lastSampledAt: Instant?

    init(_ zero: Counters) {
        previousSample = zero
        last = zero
    }

    mutating func record(_ counters: Counters, at now: Instant) {
        if let lastSampledAt { seconds = Double(now.nanoseconds &- lastSampledAt.nanoseconds) / 1e9 }
        previousSample = last
        last = counters
        lastSampledAt = now
    }

    /// Pairs a counter's present `value` with its growth per second between the two samples. `field` selects that
    /// counter in a sample. There is no rate before there are two samples.
    func measured(_ value: UInt64, _ field: (Counters) -> UInt64) -> Measured {
        let rate = seconds > 0 ? Double(field(last) &- field(previousSample)) / seconds : nil
        return Measured(Int(clamping: value), rate: rate)
    }
}

extension CounterSamples<MessageCounters> {
    /// RabbitMQ's `message_stats`. `withPublisher` adds confirms and unroutable messages, which channels and nodes
    /// count but queues do not.
    func stats(_ counters: MessageCounters, withPublisher: Bool) -> MessageStats {
        var stats = MessageStats()
        stats.publish = measured(counters.publish, \.publish)
        stats.deliver = measured(counters.deliver, \.deliver)
        stats.deliverNoAck = measured(counters.deliverNoAck, \.deliverNoAck)
        stats.get = measured(counters.get, \.get)
        stats.getNoAck = measured(counters.getNoAck, \.getNoAck)
        stats.getEmpty = measured(counters.getEmpty, \.getEmpty)
        stats.deliverGet = measured(counters.deliverGet, \.deliverGet)
        stats.ack = measured(counters.ack, \.ack)
        stats.redeliver = measured(counters.redeliver, \.redeliver)
        guard withPublisher else { return stats }
        stats.confirm = measured(counters.confirm, \.confirm)
        stats.returnUnroutable = measured(counters.returnUnroutable, \.returnUnroutable)
        stats.dropUnroutable = measured(counters.dropUnroutable, \.dropUnroutable)
        return stats
    }
}

/// The change in a queue's ready and unacknowledged messages between the last two samples.
struct QueueGrowth {
    private var last: (ready: Int, unacked: Int) = (0, 0)
    private var change: (ready: Int, unacked: Int) = (0, 0)

    mutating func record(ready: Int, unacked: Int) {
        change = (ready - last.ready, unacked - last.unacked)
        last = (ready, unacked)
    }

    /// Adds the growth rates to a queue's description. `seconds` is the time between the two samples; while it is 0,
    /// there is no second sample yet and nothing is added.
    func describe(in info: inout QueueInfo, seconds: Double) {
        guard seconds > 0 else { return }
        info.messagesDetails = RateDetails(rate: Double(change.ready + change.unacked) / seconds)
        info.messagesReadyDetails = RateDetails(rate: Double(change.ready) / seconds)
        info.messagesUnacknowledgedDetails = RateDetails(rate: Double(change.unacked) / seconds)
    }
}

struct ExchangeCounters {
    var publishIn: UInt64 = 0
    /// The copies of the incoming messages that were routed to queues.
    var publishOut: UInt64 = 0
}

struct ByteCounters {
    var received: UInt64 = 0
    var sent: UInt64 = 0
}
