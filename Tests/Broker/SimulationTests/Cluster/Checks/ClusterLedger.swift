@testable import WarrenEngine

/// Records what was published, delivered and acknowledged in the whole cluster, and checks it.
///
/// - A delivered message was published to this queue, and not in a transaction that was never committed.
/// - A quorum queue delivers a message as new at most once, whatever crashes; a classic queue once in each life of its
///   home node; a mirrored queue once under each leader. A consumer gets the new messages of one channel in publish
///   order.
/// - A message does not return once its acknowledgement was certainly applied. That is certain if the transaction was
///   committed, if a later publish of the channel to the same queue was confirmed, or if the channel was still open at
///   the end. The acknowledgement is void if the queue took the consumer's node for dead meanwhile: in the log of a
///   quorum queue, or on the home node of a classic one.
/// - At the end every confirmed message is there, unless a client took it, or a purge, a deletion or a rule of its
///   queue removed it. Transient messages may be missing from a classic queue whose home node has crashed, and from a
///   mirrored queue if no mirror in sync could take over.
/// - A length limit removes a message only with `drop-head`, and only if enough messages may have come behind it. A full
///   queue may refuse a dead letter, unless that is promised at least once.
/// - A single active consumer does not get its turn back, higher priorities go first, and a direct reply arrives unless
///   a node or a link fails.
final class ClusterLedger {
    private unowned let world: ClusterWorld
    private(set) var messages: [ClusterMessage] = []
    private var losses: [String: [ClusterLoss]] = [:]
    /// Deliveries that may have been requeued before a client saw them, by queue.
    private var unseenReturns: [String: Int] = [:]
    /// Messages that `basic.get` may have taken for good while its answer was lost, by queue.
    private var takenUnseen: [String: Int] = [:]
    /// The copies that were published to each queue or may be dead-lettered there.
    private var copies: [String: [ClusterCopy]] = [:]
    /// When a node crashed last, and when two last took each other for down.
    private var crashes: [UInt32: UInt64] = [:]
    private var partings: [[UInt32]: UInt64] = [:]
    /// Ids and homes of the stable queues.
    private(set) var ids: [String: UInt64] = [:]
    private var homes: [String: UInt32] = [:]
    /// Transactions whose commits were asked for.
    private var transactions: [ClusterTransaction] = []
    /// The queues were drained and all nodes have started again: no message may come any more.
    var isOver = false

    init(world: ClusterWorld) { self.world = world }

    // MARK: Events of the world

    func know(_ queue: String, id: UInt64, home: UInt32?) {
        ids[queue] = id
        homes[queue] = home
    }

    func crashed(_ node: UInt32) { crashes[node] = world.time }
    func parted(_ one: UInt32, _ other: UInt32) { partings[[one, other].sorted()] = world.time }

    func publish(
        on channel: ClusterChannel, to queues: [String], isPersistent: Bool, priority: UInt8, size: Int
    ) -> ClusterMessage {
        channel.publishCount += 1
        let message = ClusterMessage(
            id: messages.count, channel: channel, number: channel.publishCount, queues: queues,
            isPersistent: isPersistent, priority: priority, size: size, sentAt: world.time)
        for copy in message.copies where !copy.isDeadLetter { copy.isCertain = isCertain(copy.queue, channel) }
        messages.append(message)
        for copy in message.copies { copies[copy.queue, default: []].append(copy) }
        world.statistics.published += 1
        return message
    }

    /// Whether a queue certainly exists for what a channel publishes now.
    private func isCertain(_ name: String, _ channel: ClusterChannel) -> Bool {
        guard let queue = ClusterTopology.queue(name) else { return false }
        guard !queue.isStable else { return true }
        // The channel has declared the queue since its last deletion, so that the channel's node knows it.
        guard queue.isDurable, let declared = channel.declared[name] else { return false }
        return losses[name, default: []].allSatisfy { !$0.isDeletion || $0.ended.map { $0 < declared } ?? false }
    }

    func begin(_ queue: String, isDeletion: Bool) -> ClusterLoss {
        let loss = ClusterLoss(queue, isDeletion: isDeletion, began: world.time)
        losses[queue, default: []].append(loss)
        return loss
    }

    func commits(_ transaction: ClusterTransaction) {
        for message in transaction.messages {
            message.state = .unknown
            message.settles = transaction.acks
        }
        transactions.append(transaction)
    }

    func mayHaveReturned(_ queue: String) { unseenReturns[queue, default: 0] += 1 }
    func mayHaveTaken(_ queue: String) { takenUnseen[queue, default: 0] += 1 }

    // MARK: Deliveries

    /// Records a delivery to a client; returns what is wrong with it.
    func deliver(_ body: [UInt8], _ delivery: ClusterDelivery, isDraining: Bool) -> String? {
        guard let id = ClusterMessage.id(of: body), id < messages.count else {
            let start = String(decoding: body.prefix(40), as: UTF8.self)
            return "\(delivery.queue) delivers what nobody published: \(start)"
        }
        let message = messages[id]
        guard message.body == body else { return "\(delivery.queue) delivers message \(id) with other bytes" }
        guard let copy = message.copy(in: delivery.queue) else {
            return "\(delivery.queue) delivers message \(id), which went to \(message.queues)"
        }
        delivery.copy = copy
        if isOver { return "\(copy.name) comes again after it was taken, when all nodes had started again" }
        if copy.isDeadLetter {
            guard message.copies.contains(where: { $0.deadLetter === copy && mayBeDead($0) }) else {
                return "\(copy.name) is there, which nobody has discarded and no rule"
            }
            if copy.deliveries == 0 { world.statistics.deadLetters += 1 }
            if ClusterTopology.queue(copy.queue)?.isOnlyDrained == true { world.statistics.keptDeadLetters += 1 }
        }
        switch message.state {
        case .held: return "\(copy.name) is delivered before its transaction is committed"
        case .abandoned: return "\(copy.name) is delivered although its transaction was never committed"
        case .unknown, .promised, .refused: break
        }
        // The log of a quorum queue gets a transaction's messages once the commit is durable: the delivery proves the
        // transaction's acknowledgements, too. A classic queue delivers before that, and a crash may undo the commit.
        if ClusterTopology.queue(copy.queue)?.isQuorum == true {
            for ack in message.settles { isCertain(ack, isCommitted: true) }
            message.settles = []
        }
        // A delivery in transit may come late, after the queue took the consumer's node for dead.
        if let gone = copy.goneSince, !copy.isDeadLetter,
            !isVoid(delivery.queue, delivery.time, on: delivery.node.number)
        {
            return "\(copy.name) is delivered again; that it was acknowledged was certain \(ago(gone))"
        }
        if isDraining, copy.isDrained, !copy.isDeadLetter { return "\(copy.name) is there twice" }
        if isDraining, ClusterTopology.queue(copy.queue)?.hasPriorities == true, let consumer = delivery.consumer {
            if message.priority > consumer.lastPriority { return "\(copy.name) comes behind a lower priority" }
            consumer.lastPriority = message.priority
        }
        if delivery.consumer?.isForReplies == true { world.statistics.replies += 1 }
        copy.isDrained = copy.isDrained || isDraining
        copy.deliveries += 1
        world.statistics.deliveries += 1
        if delivery.isRedelivered {
            world.statistics.redeliveries += 1
            return nil
        }
        return deliverAsNew(copy, delivery)
    }

    private func deliverAsNew(_ copy: ClusterCopy, _ delivery: ClusterDelivery) -> String? {
        if copy.isDeadLetter { return nil }
        if let before = copy.deliveredAsNewAt { return "\(copy.name) is delivered as new, and was \(ago(before))" }
        copy.deliveredAsNewAt = world.time
        guard let consumer = delivery.consumer else { return nil }
        copy.firstConsumer = (consumer.tag, delivery.node.number)
        if ClusterTopology.queue(copy.queue)?.isMirrored == true {
            // The consumer continues with a new leader, which may not know what the old one has delivered.
            if delivery.reign != consumer.reign {
                consumer.reign = delivery.reign
                consumer.lastNumbers = [:]
            }
            if delivery.reign == nil { return nil }
        }
        let message = copy.message
        let stream = [
            message.publisher, ClusterTopology.queue(copy.queue)?.hasPriorities == true ? Int(message.priority) : 0,
        ]
        if let last = consumer.lastNumbers[stream], last >= message.number {
            return "\(copy.name), publish \(message.number) of channel \(message.publisher), comes to '\(consumer.tag)'"
                + " behind publish \(last)"
        }
        consumer.lastNumbers[stream] = message.number
        return nil
    }

    private func ago(_ time: UInt64) -> String { "\((world.time - time) / 1_000_000) ms ago" }

    /// Records that an acknowledgement was certainly applied, unless it was void. In a commit to a quorum queue it is
    /// never void: the queue has kept the delivery for the transaction before the commit.
    func isCertain(_ ack: ClusterAck, isCommitted: Bool = false) {
        guard let copy = ack.delivery.copy, copy.goneSince == nil else { return }
        let queue = ClusterTopology.queue(copy.queue)
        let isKept = isCommitted && queue?.isQuorum == true && queue?.isStable == true
        guard isKept || !isVoid(ack.delivery.queue, ack.delivery.time, on: ack.node) else { return }
        copy.goneSince = world.time
        world.statistics.certainAcks += 1
    }

    /// The longest time in nanoseconds that a delivery takes from its queue to its client.
    private static let onTheWay: UInt64 = 6_000_000_000

    /// Whether the queue ignores what the client says of a delivery, because it may have taken the client's node for
    /// dead since it sent the delivery.
    private func isVoid(_ queue: String, _ deliveredAt: UInt64, on node: UInt32) -> Bool {
        let since = deliveredAt > Self.onTheWay ? deliveredAt - Self.onTheWay : 0
        guard let known = ClusterTopology.queue(queue), known.isStable, let id = ids[queue] else { return true }
        func isSince(_ time: UInt64) -> Bool { time > 0 && time >= since }
        if known.isQuorum {
            // The log may have recorded that in this very tick, before the acknowledgement became certain.
            for consuming in world.nodes where consuming.number == node { world.lookAtLogs(of: consuming) }
            return isSince(world.logs.buried(node, in: id))
        }
        guard let home = homes[queue] else { return true }
        return isSince(crashes[home] ?? 0) || isSince(partings[[home, node].sorted()] ?? 0)
    }

    // MARK: The end

    /// Whether a message should be there and was not found.
    private func isMissing(_ copy: ClusterCopy) -> Bool {
        copy.isCertain && !copy.isDrained && !mayHaveLeft(copy) && !mayBeWiped(copy)
    }

    /// The first direct reply that a channel lacks although nothing has failed on its way.
    func missingReply(to channel: ClusterChannel) -> String? {
        let node = channel.connection.home.number
        guard !channel.isClosing, let consumer = channel.consumers.first(where: { $0.isForReplies && !$0.isCancelled })
        else { return nil }
        let lost = copies[consumer.queue]?.first { copy in
            let message = copy.message
            guard message.state == .promised, copy.deliveries == 0 else { return false }
            // A node that starts again may give out the same address.
            let failed = [crashes[message.node], crashes[node], partings[[message.node, node].sorted()]]
            return failed.allSatisfy { $0.map { $0 + Self.onTheWay < message.sentAt } ?? true }
        }
        return lost.map { "\($0.name), a direct reply, is lost" }
    }

    /// The first queue with a single active consumer that has served one consumer, then another, and then the first again.
    /// That may only happen if the queue took the first one's node for dead.
    func alternating() -> String? {
        for queue in world.topology.stable where queue.hasSingleActiveConsumer {
            // The queue has the messages of one channel in their order.
            var active: [Int: String] = [:]
            var served: [Int: [String: UInt64]] = [:]
            for copy in copies[queue.name] ?? [] {
                guard let (tag, node) = copy.firstConsumer, let time = copy.deliveredAsNewAt else { continue }
                let publisher = copy.message.publisher
                if let before = active.updateValue(tag, forKey: publisher), before != tag {
                    world.statistics.takeovers += 1
                    if let last = served[publisher]?[tag], !isVoid(queue.name, last, on: node) {
                        return
                            "\(queue.name) has served '\(tag)', then '\(before)', and '\(tag)' again with \(copy.name)"
                    }
                }
                served[publisher, default: [:]][tag] = time
            }
        }
        return nil
    }

    /// The first transaction that is torn: a message that it published and a message that it settled are both gone.
    func torn() -> String? {
        for transaction in transactions {
            // If the leader of a mirrored queue changes during the commit, the outcome is unknown.
            let copies = transaction.messages.flatMap(\.copies)
            guard !copies.contains(where: { ClusterTopology.queue($0.queue)?.isMirrored == true }),
                let published = copies.first(where: { !$0.mayBeGone && $0.message.isPersistent && isMissing($0) })
            else { continue }
            for case let copy? in transaction.acks.map(\.delivery.copy)
            where copy.settlements == 1 && copy.message.state == .promised && copy.message.isPersistent
                && takenUnseen[copy.queue, default: 0] == 0 && isMissing(copy)
            {
                return "\(copy.name) is lost, which a transaction has settled, and so is \(published.name), which that"
                    + " published"
            }
        }
        return doubled()
    }

    /// The first message that a transaction has acknowledged and that is still there, although the transaction has
    /// happened. Only quorum queues promise that: they keep the delivery for the transaction.
    private func doubled() -> String? {
        func isKept(_ copy: ClusterCopy) -> Bool {
            ClusterTopology.queue(copy.queue).map { $0.isQuorum && $0.isStable } == true && !copy.isDeadLetter
        }
        for transaction in transactions {
            let published = transaction.messages.flatMap(\.copies).first { isKept($0) && $0.deliveries > 0 }
            let settled = transaction.acks.compactMap(\.delivery.copy).first { isKept($0) && $0.isDrained }
            if let published, let settled {
                return "\(settled.name) is there, which a transaction has acknowledged, and so was \(published.name),"
                    + " which that published"
            }
        }
        return nil
    }

    /// The first message that should be there, in its queue or among the dead letters, and was not found.
    func missing() -> String? {
        for message in messages where message.state == .promised {
            for copy in message.copies where copy.isCertain && isLost(copy) {
                return "\(copy.name), sent \(ago(message.sentAt)) on channel \(message.publisher), was confirmed and is"
                    + " lost" + (mayBeDead(copy) ? ", also as a dead letter" : "")
            }
        }
        return nil
    }

    /// Whether neither the copy nor its dead letter was found, and no client has taken it.
    private func isLost(_ copy: ClusterCopy) -> Bool {
        guard !copy.isDrained, copy.settlements == copy.discards, !mayBeWiped(copy) else { return false }
        if mayBeDead(copy) {
            if ClusterTopology.queue(copy.queue)?.lengthMax != nil { world.statistics.overflowed += 1 }
            guard let deadLetter = copy.deadLetter, !mayBeRefused(deadLetter, from: copy.queue), isLost(deadLetter)
            else { return false }
        }
        guard takenUnseen[copy.queue, default: 0] == 0 else {
            takenUnseen[copy.queue, default: 0] -= 1
            return false
        }
        return true
    }

    private func mayBeDead(_ copy: ClusterCopy) -> Bool { copy.discards > 0 || mayHaveLeft(copy) }

    /// Whether a rule of the queue may have removed the message: it expired, overflowed, or was delivered too often.
    private func mayHaveLeft(_ copy: ClusterCopy) -> Bool {
        guard let queue = ClusterTopology.queue(copy.queue), queue.lifetime == nil else { return true }
        if mayHaveOverflowed(copy, queue) { return true }
        guard let limit = queue.deliveryLimit else { return false }
        return copy.deliveries + unseenReturns(to: copy.queue) > limit
    }

    private func unseenReturns(to queue: String) -> Int {
        let burials = ids[queue].map { world.logs.burialCounts[QuorumMember.group(of: $0)] ?? 0 } ?? .max / 2
        return unseenReturns[queue, default: 0] + burials
    }

    private func mayHaveOverflowed(_ copy: ClusterCopy, _ queue: ClusterQueue) -> Bool {
        guard let limit = queue.lengthMax, !queue.isOnlyDrained else { return false }
        let message = copy.message
        switch queue.overflow {
        case .rejectPublish, nil: return false
        // A commit is never refused. Another queue of the same publish may be the reason for a nack.
        case .rejectPublishDLX: return message.state != .promised && !message.isTransactional && mayBeFull(for: copy)
        case .dropHead:
            let behind = others(beside: copy).count { other in
                let wasConfirmedEarlier = other.message.promisedAt ?? .max < message.sentAt
                let wasPublishedEarlier =
                    other.message.publisher == message.publisher && other.message.number < message.number
                guard wasConfirmedEarlier || wasPublishedEarlier else { return true }
                // A quorum queue does not put a message that comes back into its old position.
                return queue.isQuorum && other.deliveries + unseenReturns(to: queue.name) > 0
            }
            return behind >= limit
        }
    }

    private func mayBeRefused(_ deadLetter: ClusterCopy, from source: String) -> Bool {
        ClusterTopology.queue(source)?.keepsDeadLetters == false
            && ClusterTopology.queue(deadLetter.queue)?.mayRefuse == true && mayBeFull(for: deadLetter)
    }

    private func mayBeFull(for copy: ClusterCopy) -> Bool {
        others(beside: copy).count >= ClusterTopology.queue(copy.queue)?.lengthMax ?? .max
    }

    /// The other messages that may have been in a queue at the same time as this one.
    private func others(beside copy: ClusterCopy) -> [ClusterCopy] {
        (copies[copy.queue] ?? []).filter { other in
            guard other !== copy, other.message.state != .held, other.message.state != .abandoned else { return false }
            return other.isDeadLetter || other.goneSince ?? .max >= copy.message.sentAt
        }
    }

    /// Whether the message may have gone without a dead letter: with a purge, a deletion, or the memory of a node.
    private func mayBeWiped(_ copy: ClusterCopy) -> Bool {
        guard let queue = ClusterTopology.queue(copy.queue) else { return true }
        if losses[copy.queue]?.contains(where: { $0.ended ?? .max >= copy.message.sentAt }) == true { return true }
        guard !queue.isQuorum else { return false }
        // A mirror in sync has the message too, and leads next.
        if queue.isMirrored {
            return !copy.message.isPersistent && world.mirrors.hasForgotten(copy.queue, since: copy.message.sentAt)
        }
        // The home node may lose transient messages in a crash. For a volatile queue the home is not known.
        return !copy.message.isPersistent && homes[copy.queue].map { crashes[$0] != nil } ?? true
    }
}
