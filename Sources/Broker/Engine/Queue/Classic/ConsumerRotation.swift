internal import DequeModule

/// The consumers of a classic queue that may take a delivery, ordered by priority. Consumers with the same priority
/// take turns.
struct ConsumerRotation {
    /// The maximum number of cancelled consumers that may stay in the rotation without causing a cleanup.
    private static var maxCancelled: Int { 64 }

    private var consumers = Deque<Consumer>()
    /// The number of cancelled consumers in `consumers`. Each is removed at its next turn, or earlier if there are
    /// many.
    private var cancelledCount = 0

    /// Whether the queue was declared with `x-single-active-consumer`. If so, `single` is the active consumer.
    let isSingle: Bool
    private(set) var single: Consumer?

    init(isSingle: Bool) { self.isSingle = isSingle }

    /// Number of consumers, cancelled ones included.
    var count: Int { consumers.count }
    @inline(__always)
    var activeCount: Int { consumers.count - cancelledCount }

    /// Adds a consumer. Returns false if it is there already, is cancelled, or must wait for the single active one.
    mutating func add(_ consumer: Consumer) -> Bool {
        guard !consumer.isInRotation, !consumer.isCancelled else { return false }
        if isSingle {
            guard single == nil || single === consumer else { return false }
            single = consumer
        }
        consumer.isInRotation = true
        consumers.insertByPriority(consumer)
        return true
    }

    /// Returns the consumer whose turn it is; nil if none can take a delivery. On the way, it removes consumers that
    /// are cancelled or cannot take a delivery now. `Queue.resume` adds a consumer again once it can.
    @inline(__always)
    mutating func next() -> Consumer? {
        while let consumer = consumers.first {
            if consumer.isCancelled {
                cancelledCount -= 1
            } else {
                let channel: Channel = consumer.channel
                if channel.canTakeDelivery, consumer.hasCredit(on: channel) { return consumer }
                consumer.isInRotation = false
                // The connection resumes the consumer once the channel can send again.
                if !channel.canTakeDelivery { channel.connection.noteStalled(consumer) }
            }
            consumers.removeFirst()
        }
        return nil
    }

    /// Ends the first consumer's turn by moving it behind the other consumers of its priority.
    @inline(__always)
    mutating func advance() { if consumers.count > 1 { consumers.insertByPriority(consumers.removeFirst()) } }

    /// Counts a consumer that has just been cancelled. Removes all cancelled consumers once there are many and they are
    /// the majority.
    mutating func cancelled(_ consumer: Consumer) {
        guard consumer.isInRotation else { return }
        cancelledCount += 1
        guard cancelledCount > Self.maxCancelled, cancelledCount > consumers.count / 2 else { return }
        consumers.removeAll { $0.isCancelled }
        cancelledCount = 0
    }

    /// Called when a cancelled consumer has left its queue. Returns whether it was the single active consumer, in which
    /// case the caller must choose a successor.
    mutating func removed(_ consumer: Consumer) -> Bool {
        guard single === consumer else { return false }
        single = nil
        return true
    }

    mutating func removeAll() {
        for consumer in consumers { consumer.isInRotation = false }
        self = ConsumerRotation(isSingle: isSingle)
    }
}
