/// A message in one queue, and the deliveries that hold it.
final class Placement {
    unowned let message: MessageModel
    let place: QueuePlace
    private(set) var holders: [DeliveryModel] = []
    /// Deliveries that were not flagged as redelivered, and those that were, since the node started.
    private(set) var first = 0
    private(set) var again = 0
    /// A client had got the message before the node crashed.
    private var wasDelivered = false
    /// The step in which the message left the queue for good.
    private(set) var goneAt: Int?
    /// A client has acknowledged the message outside a transaction, or got it with automatic acknowledgement.
    var isAcknowledged = false
    /// The removal is known to be on the disk.
    private var isGoneDurably = false
    /// The removal was in transit when the channel ended, or not on the disk when the node crashed.
    private(set) var isPerhapsGone = false
    /// A purge removed the message in the step `goneAt`, unless a delivery in the same step shows otherwise.
    private var isPurged = false
    /// The message was not known to be on the disk when the node crashed.
    private(set) var isPerhapsLost = false
    private var isKnownDurable = false
    /// Transactions that settle the message and whose outcome is unknown.
    private var undecided: [TransactionModel] = []

    init(message: MessageModel, place: QueuePlace) {
        self.message = message
        self.place = place
    }

    var name: String { "message \(message.id) in \(place)" }
    /// Whether it was not delivered since the node started.
    var isWaiting: Bool { first + again == 0 }
    /// Whether the message can outlive its node.
    var survives: Bool { message.route.isPersistent && Topology.isDurable(place) }

    func delivered(_ delivery: DeliveryModel, redelivered: Bool, noAck: Bool, step: Int) -> String? {
        if isPurged, goneAt == step {
            goneAt = nil
            isPurged = false
        }
        if let goneAt, goneAt < step { return "\(name) comes back after it was settled for good" }
        if let wrong = message.transaction?.messageSeen(self) { return wrong }
        for transaction in undecided {
            if let wrong = transaction.settledReturned(self) { return wrong }
        }
        // The message is here, so it was neither removed nor lost. What is here after a crash is on the disk.
        if isPerhapsLost { isKnownDurable = true }
        isPerhapsGone = false
        isPerhapsLost = false
        if redelivered { again += 1 } else { first += 1 }
        // An earlier acknowledgement was lost on its way.
        isAcknowledged = noAck
        if noAck { goneAt = step } else { holders.append(delivery) }
        return nil
    }

    /// The client requested a purge after the message had arrived: if no client has the message, it is gone.
    func purged(asked: Int, step: Int) {
        guard message.handledAt ?? .max < asked, isWaiting, goneAt == nil, !isPerhapsGone else { return }
        goneAt = step
        isPurged = true
    }

    /// The client has requeued the delivery.
    func requeued(_ delivery: DeliveryModel) { holders.removeAll { $0 === delivery } }

    /// The node has handled an acknowledgement or a discard. With `durably` (a commit) the removal is on the disk.
    func settled(_ delivery: DeliveryModel, durably: Bool) {
        guard delivery.decision == .final else { return }
        holders.removeAll { $0 === delivery }
        goneAt = goneAt ?? delivery.channel.connection.simulation.step
        if durably { isGoneDurably = true }
    }

    /// The delivery's channel has ended.
    func returned(_ delivery: DeliveryModel, with transaction: TransactionModel? = nil) {
        holders.removeAll { $0 === delivery }
        guard delivery.decision == .final, goneAt == nil else { return }
        isPerhapsGone = true
        if let transaction { undecided.append(transaction) }
    }

    /// The node has crashed and lost its memory. `durable` is the step of the last flush request that is known to be on
    /// the disk.
    func crashed(step: Int, durable: Int) {
        if !isWaiting { wasDelivered = true }
        first = 0
        again = 0
        holders.removeAll()
        if let goneAt {
            guard survives, !isGoneDurably, goneAt >= durable else { return }
            // The crash may have lost the removal.
            self.goneAt = nil
            isPerhapsGone = true
        } else if !survives {
            goneAt = step
        } else if !message.isPromised, !isKnownDurable {
            // A commit of several slices delivers its first messages before its last record is written. Without that
            // record the start undoes the whole commit, however much of it the disk has.
            if message.transaction != nil || message.handledAt ?? .max >= durable { isPerhapsLost = true }
        }
    }

    /// What is wrong with the message at the end of a tick.
    var contradiction: String? {
        if holders.count > 1 { return "\(name) is with \(holders.count) consumers at once" }
        if first > (wasDelivered ? 0 : 1) { return "\(name) was delivered twice without being flagged as redelivered" }
        if first == 0, again > 0, !message.isFromBeforeCrash {
            return "\(name) was flagged as redelivered in its first delivery"
        }
        return nil
    }

    // MARK: Time to live

    private var lifetime: UInt64? {
        switch (message.route.expiration, Topology.lifetime(in: place)) {
        case (let own?, let queue?): min(own, queue)
        case (let own, let queue): own ?? queue
        }
    }

    /// Whether the message may have expired: its time began at the earliest when the client began to send it.
    func mayHaveExpired(at time: UInt64) -> Bool {
        guard let lifetime else { return false }
        return time >= message.begunTime + lifetime * 1_000_000
    }

    /// Whether the message must have expired: its time began at the latest when it was known to be in the queue.
    func mustHaveExpired(at time: UInt64) -> Bool {
        guard let lifetime, let handled = message.handledTime else { return false }
        return time > handled + lifetime * 1_000_000
    }
}

/// One delivery of a message.
final class DeliveryModel {
    enum Decision { case none, final, requeue }

    let tag: UInt64
    unowned let placement: Placement
    unowned let channel: ChannelModel
    let consumer: ConsumerModel?
    var decision = Decision.none

    init(tag: UInt64, placement: Placement, channel: ChannelModel, consumer: ConsumerModel?) {
        self.tag = tag
        self.placement = placement
        self.channel = channel
        self.consumer = consumer
    }
}
