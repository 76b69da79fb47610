internal import AMQP
internal import Journal

/// Messages between a channel and queues on other nodes, and quorum queues.
extension Channel {
    /// Whether the client must wait because too much is on its way to one of the queues.
    func mustWait(for route: Route) -> Bool {
        if route.dependsOnHeaders { return connection.relays.values.contains { $0.mustWait() } }  // order-free
        return route.queues.contains { $0.distant?.mustWait(connection) ?? false }
    }

    /// Publishes to queues of which some are elsewhere. The confirm waits for all of them; if one refuses the message,
    /// the client gets a `basic.nack`.
    func publishAway(
        _ record: RecordPosition, on route: Route, to queues: [ClassicQueue], deliveryMode: UInt8, bodyBytes: Int,
        lifetime: UInt64?
    ) {
        counters.publish &+= 1
        connection.countPublish(bodyBytes: bodyBytes, copies: queues.count)
        let groups = queues.distantGroups
        // Keeps the record until every group has taken the message.
        node.store.memory.retain(record)
        defer { node.store.release(record) }
        let outcome = node.enqueueLocally(
            record, on: route, queues, deliveryMode: deliveryMode, bodyBytes: bodyBytes, lifetime: lifetime, from: self)
        var number: UInt64?
        if isConfirming {
            let mirrors = outcome == .refused ? [] : node.mirrorsAwaited(queues)
            let waiting = confirms.publish(
                waitingFor: UInt32(clamping: groups.count + mirrors.count) + (outcome == .settled ? 0 : 1))
            number = waiting
            for leader in mirrors { leader.wait(.confirm(self, number: waiting)) }
            putOnTimeline(outcome, in: queues, awaiting: mirrors)
            switch outcome {
            case .settled: break
            // Without the record: an early acknowledgement would be counted twice.
            case .mustBeDurable: node.confirmWhenDurable(self, publish: waiting, nil)
            case .refused:
                confirms.settle(waiting, through: waiting, refused: true)
                noteConfirms()
            }
        }
        let message = DistantMessage(
            record: record, deliveryMode: deliveryMode, bodyBytes: bodyBytes, lifetime: lifetime)
        for group in groups { group.first.publish(message, to: group.queues, from: self, number: number) }
    }

    /// Makes the publishes since the last mark a transaction of the node at the other end.
    func receiveRelayMark(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        var reader = WireReader(payload.dropFirst(4))
        guard let mark = try? RelayMark(decoding: &reader), reader.remaining == 0, transaction != nil else {
            throw ProtocolException(.frameError, "the end of a transaction on a relay that cannot be read")
        }
        transaction?.marks.append((transaction?.publishes.count ?? 0, mark.transaction))
    }

    /// Sends a settlement to the node that made the delivery. Returns that node, or nil if it has forgotten it.
    func settleRelayed(_ delivery: UnackedDelivery, _ settlement: Settlement) -> UInt32? {
        // order-free: there is one at most
        guard let relay = connection.relays.values.first(where: { $0.number == delivery.entry.relay }),
            let inner = relay.known(reference), relay.settle(delivery, settlement, on: inner)
        else { return nil }
        return relay.home
    }

    /// The channel ends while a settlement of many deliveries is under way. Tells queues on other nodes and quorum queues
    /// the rest of it now: they would requeue those messages. For queues here `Returning` carries it out.
    func settleDecidedAway() {
        guard let decided = unacked.decided else { return }
        _ = unacked.update(after: 0, limit: .max) { delivery, queue in
            if delivery.state == .held, delivery.tag <= decided.upTo {
                queue.distant?.settle(delivery, decided.settlement, on: self)
            }
            return nil
        }
    }

    /// Whether a delivery was made before this node became the leader of its queue. Settling it has no effect then, but
    /// the node that delivered it is told.
    func isForeign(_ delivery: UnackedDelivery, _ settlement: Settlement) -> Bool {
        guard !delivery.entry.isRelayed else {
            _ = settleRelayed(delivery, settlement)
            return true
        }
        return delivery.queue.takeUnretainedValue().isForeign(delivery.entry)
    }

    /// Confirms a publish once the mirrors of its queues have it too.
    func confirm(_ outcome: PublishOutcome, after mirrors: [MirrorLeader], _ queues: [ClassicQueue]) {
        let mustBeDurable = outcome == .mustBeDurable
        let number = confirms.publish(waitingFor: UInt32(clamping: mirrors.count) + (mustBeDurable ? 1 : 0))
        putOnTimeline(outcome, in: queues, awaiting: mirrors)
        // Without the record: an early acknowledgement would be counted twice.
        if mustBeDurable { node.confirmWhenDurable(self, publish: number, nil) }
        for leader in mirrors { leader.wait(.confirm(self, number: number)) }
    }

    /// Puts a publish on the timeline, for its queues on this node. Those whose mirrors must have it first follow when
    /// they have it; see `MirrorLeader`.
    private func putOnTimeline(
        _ outcome: PublishOutcome, in queues: [ClassicQueue], awaiting mirrors: [MirrorLeader]
    ) {
        // The publish of another node's client is recorded by that node.
        guard let recorder = node.recorder, recorder.isWatching, !connection.isRelay else { return }
        let alone = queues.filter { queue in queue.distant == nil && !mirrors.contains { $0 === queue.mirrors } }
        recorder.published(to: alone, outcome, in: node)
    }

    /// Refuses a message from another node that takes this one for the leader of a queue.
    func refuse(_ record: RecordPosition?) {
        if let record { node.store.release(record) }
        guard isConfirming else { return node.counters.dropUnroutable &+= 1 }
        let number = confirms.publish(waitingFor: 1)
        confirms.settle(number, through: number, refused: true)
        noteConfirms()
    }

    /// The route and the key of a publish that another node has routed; nil if the bytes are malformed.
    func relayRoute(_ payload: UnsafeRawBufferPointer) -> (Route, key: UnsafeRawBufferPointer)? {
        guard let (key, ids, isDeadLetter) = RelayPublish.decode(payload), let relays = node.cluster?.relays else {
            return nil
        }
        if let known = lastRoute, known.answers(payload, in: connection.virtualHost, version: node.topologyVersion) {
            return (known, key)
        }
        // Deleted queues are left out. If another node leads a queue by now, the message is refused, or passed on with
        // its transaction.
        let queues = ids.compactMap { node.queue(id: $0) }
        let route = Route(
            key: Array(payload), virtualHost: connection.virtualHost, exchange: relays.exchange, queues: queues,
            dependsOnHeaders: false, version: node.topologyVersion, isRelayed: true,
            isDeadLetter: isDeadLetter)
        lastRoute = route
        return (route, key)
    }
}

extension Node {
    /// Puts a message into its queues on this node. Takes one of the record's references.
    func enqueueLocally(
        _ record: RecordPosition, on route: Route, _ queues: [ClassicQueue], deliveryMode: UInt8, bodyBytes: Int,
        lifetime: UInt64?, from channel: Channel?
    ) -> PublishOutcome {
        let local = queues.filter { $0.distant == nil }
        route.exchange.counters.publishOut &+= UInt64(queues.count - local.count)
        guard !local.isEmpty else {
            counters.publish &+= 1
            route.exchange.counters.publishIn &+= 1
            store.release(record)
            return .settled
        }
        return enqueue(
            record, on: route, to: local, deliveryMode: deliveryMode, bodyBytes: bodyBytes, lifetime: lifetime,
            from: channel, isMandatory: false)
    }

    /// Puts a message into its queues on this node, and for the others into outboxes. It is a dead letter, unless it is
    /// part of a client's commit. Calls `posted` for each outbox. Takes one of the record's references.
    func enqueueEverywhere(
        _ record: RecordPosition, on route: Route, to queues: [ClassicQueue], deliveryMode: UInt8, bodyBytes: Int,
        lifetime: UInt64?, from publisher: Channel?, isCommitted: Bool,
        posted: (OutboxSlip.Letter, TransactionOutbox) -> Void
    ) {
        var targets: [(outbox: TransactionOutbox, ids: [UInt64])] = []
        // The places of the homes in `targets`. Each quorum queue has an outbox of its own.
        var places: [UInt32: Int] = [:]
        var taking = queues.filter { $0.distant == nil }
        let away = queues.count - taking.count
        // order-free: an array
        for queue in queues {
            guard let distant = queue.distant else { continue }
            if let home = distant.home, let place = places[home] {
                targets[place].ids.append(queue.id)
                continue
            }
            let participant = distant.home.map(RollForward.Participant.home) ?? .queue(queue.id)
            let outbox = rollForward.outbox(for: participant, in: self)
            if let home = distant.home { places[home] = targets.count }
            targets.append((outbox, distant.home == nil ? [] : [queue.id]))
            taking.append(outbox.letters)
        }
        // Count the real queues, not the outboxes.
        route.exchange.counters.publishOut &+= UInt64(away) &- UInt64(targets.count)
        _ = enqueue(
            record, on: route, to: taking, deliveryMode: deliveryMode, bodyBytes: bodyBytes, lifetime: lifetime,
            from: publisher, isMandatory: false, isCommitted: isCommitted)
        for (outbox, ids) in targets {
            posted(
                OutboxSlip.Letter(
                    sequence: outbox.letters.lastSequence, lifetime: lifetime, isPersistent: deliveryMode == 2,
                    isDeadLetter: !isCommitted, targets: ids),
                outbox)
        }
    }
}
