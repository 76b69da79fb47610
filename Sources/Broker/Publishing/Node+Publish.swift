internal import AMQP
internal import Journal

/// What the publisher can be told after a publish.
enum PublishOutcome: Hashable {
    /// The message can be confirmed now.
    case settled
    /// The confirm must wait for the disk.
    case mustBeDurable
    /// A queue refused it.
    case refused
}

/// Putting messages into queues: every kind of publish ends here.
extension Node {
    /// Puts a stored message into every queue it was routed to. `record` carries one reference, which goes to the
    /// queues or is released; nil if the message was not stored because no queue takes it. A message that no queue
    /// takes goes back to `publisher` if it is mandatory, else it is dropped; its confirm follows the return (RabbitMQ,
    /// "Publisher Confirms": "the broker will confirm once the exchange verifies a message won't route to any queue").
    /// With `isCommitted` no queue refuses the message: a client's commit must not lose a part.
    ///
    /// Returns whether the publisher can be confirmed.
    @inline(__always)
    func enqueue(
        _ record: RecordPosition?, on route: Route, to queues: [ClassicQueue], deliveryMode: UInt8, bodyBytes: Int,
        lifetime: UInt64?, from publisher: Channel?,
        isMandatory: Bool, isCommitted: Bool = false
    ) -> PublishOutcome {
        counters.publish &+= 1
        route.exchange.counters.publishIn &+= 1
        guard let record, !queues.isEmpty else {
            unroutable(record, publisher, isMandatory: isMandatory)
            return .settled
        }
        if !isCommitted, route.mayRefuse, queues.contains(where: { $0.refuses(bodyBytes: bodyBytes) }) {
            let taking = queues.filter { !$0.refuses(bodyBytes: bodyBytes) }
            for queue in queues where queue.limits.deadLettersRefused && queue.refuses(bodyBytes: bodyBytes) {
                dieRefused(record, by: queue)
            }
            if taking.isEmpty {
                store.release(record)
            } else {
                put(record, into: taking, on: route, deliveryMode, bodyBytes, lifetime)
            }
            return .refused
        }
        return put(record, into: queues, on: route, deliveryMode, bodyBytes, lifetime) ? .mustBeDurable : .settled
    }

    @inline(__always) @discardableResult
    private func put(
        _ record: RecordPosition, into queues: [ClassicQueue], on route: Route, _ deliveryMode: UInt8, _ bodyBytes: Int,
        _ lifetime: UInt64?
    ) -> Bool {
        route.exchange.counters.publishOut &+= UInt64(queues.count)
        if queues.count > 1 { store.memory.retain(record, by: UInt32(queues.count - 1)) }
        let flags = deliveryMode == 2 ? QueueEntry.persistent : 0
        let size = UInt32(clamping: bodyBytes)
        let expiry = lifetime.map { now.advanced(milliseconds: $0).nanoseconds } ?? QueueEntry.never
        var mustBeDurable = false
        guard flags == 0 || !store.journal.keepsBytes else {
            return putDurably(record, into: queues, size, expiry)
        }
        for queue in queues {
            queue.enqueue(record, bodyBytes: size, flags: flags, expiry: expiry)
            if flags != 0, queue.isDurable { mustBeDurable = true }
        }
        if mustBeDurable { store.pass(byteCount: bodyBytes) }
        return mustBeDurable
    }

    /// Puts a persistent message into its queues and writes it down for those that are durable.
    private func putDurably(
        _ record: RecordPosition, into queues: [ClassicQueue], _ bodyBytes: UInt32, _ expiry: UInt64
    ) -> Bool {
        var durable = 0
        var journaled = QueueEntry.flags(journaledIn: store.openSegment())
        if MessageRecord.isChunked(store.memory.bytes(of: record)) { journaled |= QueueEntry.chunked }
        for queue in queues {
            let isDurable = queue.isDurable
            if isDurable { durable += 1 }
            queue.enqueue(
                record, bodyBytes: bodyBytes,
                flags: isDurable ? journaled : QueueEntry.persistent, expiry: expiry)
        }
        guard durable > 0 else { return false }
        store.journal(
            record, in: queues, durable: durable, expiry: expiry,
            hasOwnExpiries: queues.contains { $0.limits.messageTTL != nil })
        return true
    }

    /// Carries out a publish of a transaction that commits. Queues deleted since the message was routed take nothing.
    /// A full queue that refuses publishes takes the message too, unless it is a dead letter: these could grow it
    /// without limit.
    func publish(_ publish: Transaction.Publish, from publisher: Channel?, in end: TransactionEnd) {
        // The node that handed over the message has counted it.
        if publish.route.isRelayed { relayedCounters.publish &+= 1 }
        let queues = publish.queues.filter { !$0.isDeleted }
        guard queues.count == publish.queues.count || !queues.isEmpty else {
            counters.publish &+= 1
            publish.route.exchange.counters.publishIn &+= 1
            if let record = publish.record { store.release(record) }
            return
        }
        // Quorum queues on this node hand over their dead letters in commits without a channel.
        let isCommitted = end.channel != nil && !publish.route.isDeadLetter
        for queue in queues {
            end.isAbout(to: queue)
            end.isAboutToFill(queue, bodyBytes: publish.bodyBytes)
        }
        // Some of the queues may be on other nodes, or have a new leader since the message was routed: forward the
        // message. It cannot go in circles, because this node's metadata is at least as new as the sending node's.
        if let record = publish.record, queues.contains(where: { $0.distant != nil }) {
            return enqueueEverywhere(
                record, on: publish.route, to: queues, deliveryMode: publish.deliveryMode, bodyBytes: publish.bodyBytes,
                lifetime: publish.lifetime, from: publisher, isCommitted: isCommitted
            ) { end.post($0, to: $1, isDeadLetter: publish.route.isDeadLetter) }
        }
        _ = enqueue(
            publish.record, on: publish.route, to: queues, deliveryMode: publish.deliveryMode,
            bodyBytes: publish.bodyBytes, lifetime: publish.lifetime,
            from: publisher, isMandatory: publish.isMandatory, isCommitted: isCommitted)
    }

    private func unroutable(_ record: RecordPosition?, _ publisher: Channel?, isMandatory: Bool) {
        guard isMandatory, let publisher, let record else {
            counters.dropUnroutable &+= 1
            publisher?.counters.dropUnroutable &+= 1
            if let record { store.release(record) }
            return
        }
        counters.returnUnroutable &+= 1
        publisher.counters.returnUnroutable &+= 1
        publisher.sendReturn(record)
        store.release(record)
    }
}
