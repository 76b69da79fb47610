/// A purge or a deletion: it may remove messages that were published before its end.
final class LossyOperation {
    let place: QueuePlace
    /// The step in which the client sent the request.
    let begun: Int
    let isDeletion: Bool
    /// The step after which the operation cannot take effect any more.
    var end: Int?
    var isAnswered = false

    init(_ place: QueuePlace, begun: Int, isDeletion: Bool) {
        self.place = place
        self.begun = begun
        self.isDeletion = isDeletion
    }
}

/// All messages of a simulation, and where each may be.
final class Ledger {
    private(set) var messages: [MessageModel] = []
    private var operations: [QueuePlace: [LossyOperation]] = [:]
    /// Operations whose channel has ended before they were answered.
    private var ending: [LossyOperation] = []
    private var lostGets: Set<QueuePlace> = []
    /// How many messages unseen answers to `basic.get` without acknowledgement may have taken, by queue.
    private var takenUnseen: [QueuePlace: Int] = [:]
    private var streams: [Stream: PublisherStream] = [:]
    /// Messages that may have reached each queue, in the order in which their publishes began.
    private var arrivals: [QueuePlace: [Placement]] = [:]
    /// Open `basic.get` requests: the node may have taken a message for each, and deliver it later.
    private var pendingGets: [QueuePlace: Int] = [:]
    /// Placements delivered in this tick, to be checked at its end, and those delivered for the first time.
    private var touched: [Placement] = []
    private var touchedFirst: [Placement] = []
    /// Persistent messages confirmed in this tick before the disk had them.
    private var early: [MessageModel] = []
    private var lastTick: UInt64 = 0
    /// How many missing messages each reason has excused, to check that every reason occurs.
    private(set) var expired = 0
    private(set) var dropped = 0

    private struct Stream: Hashable {
        let publisher: Int
        let place: QueuePlace
    }

    /// One channel's messages that certainly reach one queue, in publish order.
    private struct PublisherStream {
        var placements: [Placement] = []
        /// Everything before this has been delivered or is accounted for.
        var next = 0
    }

    // Messages refer to their channels and transactions, and these to them. Without this each seed would leave 3 MB.
    deinit {
        for message in messages {
            message.publisher.published = []
            message.publisher.unsentMessage = nil
            message.transaction?.messages = []
        }
    }

    func add(_ message: MessageModel) {
        messages.append(message)
        for place in message.certainQueues {
            let placement = message.placement(in: place)
            streams[Stream(publisher: message.publisher.id, place: place), default: PublisherStream()]
                .placements.append(placement)
            arrivals[place, default: []].append(placement)
        }
    }

    func message(id: Int) -> MessageModel? { messages.indices.contains(id) ? messages[id] : nil }

    func begin(_ place: QueuePlace, step: Int, isDeletion: Bool) -> LossyOperation {
        let operation = LossyOperation(place, begun: step, isDeletion: isDeletion)
        operations[place, default: []].append(operation)
        return operation
    }

    func beginGet(_ place: QueuePlace) { pendingGets[place, default: 0] += 1 }
    func endGet(_ place: QueuePlace) { pendingGets[place, default: 0] -= 1 }

    /// A `basic.get` whose channel ended before it was answered.
    func lostGet(_ place: QueuePlace, noAck: Bool) {
        endGet(place)
        lostGets.insert(place)
        if noAck { takenUnseen[place, default: 0] += 1 }
    }
    func hasLostGet(_ place: QueuePlace) -> Bool { lostGets.contains(place) }

    func answered(_ operation: LossyOperation, step: Int) {
        operation.end = step
        operation.isAnswered = true
        let place = operation.place
        // A message that was taken for a `basic.get` may return to the queue unseen.
        guard !operation.isDeletion, pendingGets[place, default: 0] == 0, !hasLostGet(place) else { return }
        for placement in arrivals[place] ?? [] { placement.purged(asked: operation.begun, step: step) }
    }

    /// The operation's channel has ended: the node carries the operation out with its pending work, or never.
    func endSoon(_ operation: LossyOperation) { ending.append(operation) }

    /// The node has no pending work.
    func nodeIsQuiet(step: Int) {
        for operation in ending { operation.end = operation.end ?? step }
        ending.removeAll()
    }

    /// The node has crashed; all channels have ended.
    func crashed(step: Int, durable: Int) {
        nodeIsQuiet(step: step)
        touched.removeAll()
        touchedFirst.removeAll()
        early.removeAll()
        for message in messages {
            message.isFromBeforeCrash = true
            for placement in message.placements { placement.crashed(step: step, durable: durable) }
            message.transaction?.crashed()
        }
        lostGets.removeAll()
        // Unacknowledged messages are back in their places.
        for stream in streams.keys { streams[stream]?.next = 0 }
    }

    /// `hasServed` is false if consumers may still wait for their turn, because the tick's slice was too small.
    func tickEnded(time: UInt64, hasServed: Bool) -> String? {
        if hasServed { lastTick = time }
        defer {
            touched.removeAll(keepingCapacity: true)
            touchedFirst.removeAll(keepingCapacity: true)
        }
        defer { early.removeAll(keepingCapacity: true) }
        for message in early where !isAcknowledged(message) {
            return "a confirm of persistent message \(message.id) before it was flushed"
        }
        for placement in touched {
            if let contradiction = placement.contradiction { return contradiction }
        }
        for placement in touchedFirst {
            if let wrong = skipped(before: placement, time) { return wrong }
        }
        return nil
    }

    // MARK: Deliveries

    /// Records a delivery; returns what is wrong with it.
    func delivered(
        _ placement: Placement, to consumer: ConsumerModel?, now: (Int, UInt64)
    ) -> String? {
        let (step, time) = now
        // Only for consumers: the answer to a `basic.get` may come later than the message was taken.
        // A consumer that waits gets a new message in the next tick, even one with a TTL of 0.
        let isNew = placement.message.handledTime ?? .max > lastTick
        if consumer != nil, !isNew, placement.mustHaveExpired(at: time) { return "\(placement.name) after its time" }
        if placement.message.isRefused, placement.place.name == Topology.rejecting {
            return "\(placement.name), which was refused there"
        }
        if let handled = placement.message.handledAt,
            let deletion = operations[placement.place]?.first(where: {
                $0.isDeletion && $0.isAnswered && $0.begun > handled && ($0.end ?? .max) < step
            })
        {
            return "\(placement.name) is back after the deletion of its queue, asked for in step \(deletion.begun)"
        }
        placement.message.handled(step: step, time: time)
        touched.append(placement)
        if placement.isWaiting { touchedFirst.append(placement) }
        return nil
    }

    /// A queue delivers a publisher's messages in order: a skipped message must be gone for a reason.
    private func skipped(before placement: Placement, _ time: UInt64) -> String? {
        let key = Stream(publisher: placement.message.publisher.id, place: placement.place)
        guard pendingGets[placement.place, default: 0] == 0, !hasLostGet(placement.place), var stream = streams[key]
        else { return nil }
        defer { streams[key] = stream }
        while stream.next < stream.placements.count {
            let earlier = stream.placements[stream.next]
            guard earlier.message.index < placement.message.index else { return nil }
            stream.next += 1
            let isOver = !earlier.isWaiting || earlier.goneAt != nil || earlier.isPerhapsGone
            // Messages of uncommitted transactions may lie between committed ones.
            let transaction = earlier.message.transaction
            let isUncommitted = transaction != nil && transaction?.state != .committed
            if isOver || isUncommitted { continue }
            if !isExcused(earlier, time) { return "\(earlier.name) is skipped: \(placement.name) came before it" }
        }
        return nil
    }

    // MARK: What may be missing

    /// A message was confirmed before the disk had it.
    func confirmedEarly(_ message: MessageModel) { early.append(message) }

    /// Whether clients have acknowledged a message in every durable queue. Only then may its confirm come before the disk
    /// has it: a crash may undo a commit, a purge or an expiry, and the message would be needed again.
    private func isAcknowledged(_ message: MessageModel) -> Bool {
        message.certainQueues.filter(Topology.isDurable).allSatisfy { message.placement(in: $0).isAcknowledged }
    }

    /// Whether a purge or a deletion may have removed the message.
    private func mayHaveGoneWithAll(_ placement: Placement) -> Bool {
        let arrived = placement.message.arrivedAt ?? placement.message.begun
        return operations[placement.place]?.contains { ($0.end ?? .max) >= arrived } ?? false
    }

    /// Whether there is a reason why a message may have left its queue unseen.
    private func isExcused(_ placement: Placement, _ time: UInt64) -> Bool {
        let message = placement.message
        if mayHaveGoneWithAll(placement) { return true }
        if placement.mayHaveExpired(at: time) {
            expired += 1
            return true
        }
        switch placement.place.name {
        case Topology.rejecting:
            // Without a confirm the publisher does not learn that the queue refused the message. A commit's message is
            // never refused.
            if !message.isConfirmed, message.transaction == nil { return true }
        case Topology.dropping:
            if mayBeDropped(placement) {
                dropped += 1
                return true
            }
        default: break
        }
        return false
    }

    /// Whether so many later messages may have come that the queue has dropped this one.
    private func mayBeDropped(_ placement: Placement) -> Bool {
        guard let arrival = placement.message.arrivedAt else { return true }
        let later = (arrivals[placement.place] ?? []).count {
            $0 !== placement && $0.message.arrivedAt != nil && $0.message.handledAt ?? .max >= arrival
        }
        return later >= Topology.lengthMax
    }

    /// Whether a queue may have held `count` other messages when this one came, as far as clients know.
    func mayHold(_ count: Int, in place: QueuePlace, besides message: MessageModel) -> Bool {
        let present = (arrivals[place] ?? []).count {
            $0.goneAt ?? .max >= message.arrivedAt ?? 0 && $0.message !== message && $0.message.arrivedAt != nil
                && !$0.message.isRefused
        }
        return present >= count
    }

    /// Whether something in a queue may expire.
    func mayExpire(in place: QueuePlace) -> Bool {
        if Topology.lifetime(in: place) != nil { return true }
        return messages.contains { $0.route.expiration != nil && $0.possibleQueues.contains(place) }
    }

    /// The first message that is missing after all queues of a virtual host were drained.
    func missing(in host: String, time: UInt64) -> String? {
        for message in messages where message.route.host == host {
            let isApplied = message.transaction?.state == .unknown && message.transaction?.isFoundApplied == true
            guard message.handledAt != nil || isApplied else { continue }
            for placement in message.placements where placement.goneAt == nil && !placement.isPerhapsGone {
                guard message.certainQueues.contains(placement.place) || placement.first > 0 else { continue }
                // If one message of a commit has survived, all of them must have.
                let mayBeLost = placement.isPerhapsLost && !isApplied
                if mayBeLost || isExcused(placement, time) { continue }
                if takenUnseen[placement.place, default: 0] > 0 {
                    takenUnseen[placement.place, default: 0] -= 1
                    continue
                }
                let known =
                    if message.isPromised {
                        "confirmed"
                    } else if isApplied {
                        "half of its transaction is there"
                    } else {
                        "taken"
                    }
                return "\(placement.name) (\(known)) is lost"
            }
        }
        return nil
    }
}
