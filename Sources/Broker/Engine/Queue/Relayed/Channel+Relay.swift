internal import WarrenAMQP
internal import WarrenJournal

/// A channel's use of relays: receiving the publishes that another node forwards, and sending settlements to a queue's
/// home node.
extension Channel {
    /// Decodes a `RelayPublish`, which another node has already routed. Returns the route to the queues that it names,
    /// and the message's key (its exchange and routing key). Nil if the bytes are malformed.
    func relayRoute(_ payload: UnsafeRawBufferPointer) -> (route: CachedRoute, key: UnsafeRawBufferPointer)? {
        guard let (key, destinationIDs, kind) = RelayPublish.decode(payload), let relays = node.cluster?.relays else {
            return nil
        }
        if let cachedRoute = lastRoute, cachedRoute.matches(payload, version: node.topology.version) {
            return (cachedRoute, key)
        }
        // Deleted queues are left out. A queue that has moved to another node stays in the route: a message for it is
        // later refused or, if it belongs to a transaction, forwarded.
        let queues = destinationIDs.compactMap { node.queue(id: $0) }.filter { !$0.isForReplies }
        // Direct reply-to addresses are sent as queue ids too. They go into `replies` instead of `queues`.
        let replies = destinationIDs.compactMap { ReplyAddress(node: node.number, id: $0) }
        let route = CachedRoute(
            key: Array(payload), virtualHost: connection.virtualHost, exchange: relays.exchange, queues: queues,
            dependsOnHeaders: false, version: node.topology.version, isRelayed: true,
            kind: kind, replies: replies)
        lastRoute = route
        return (route, key)
    }

    /// Handles a `RelayMark`, which groups the publishes since the previous mark into one transaction of the sending
    /// node.
    ///
    /// - Throws: `FRAME_ERROR` if the mark is malformed or the channel is not transactional.
    func receiveRelayMark(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        // Skip the class and method ids.
        var reader = WireReader(payload.dropFirst(4))
        guard let mark = try? RelayMark(decoding: &reader), reader.remaining == 0, transaction != nil else {
            throw ProtocolException(.frameError, "the end of a transaction on a relay that cannot be read")
        }
        let publishCount = transaction?.publishes.count ?? 0
        transaction?.marks.append((publishCount, mark.transaction, mark.isRepeated))
    }

    /// Sends a settlement over the relay that the delivery came through. Returns the number of that relay's home node,
    /// or nil if the relay or its channel has closed since.
    func settleRelayed(_ delivery: UnackedDelivery, _ settlement: Settlement) -> UInt32? {
        // order-free: at most one relay has this number.
        guard let relay = connection.relays.values.first(where: { $0.number == delivery.entry.relay }),
            let relayChannel = relay.existingChannel(for: reference),
            relay.settle(delivery, settlement, on: relayChannel)
        else { return nil }
        return relay.home
    }

    /// Called when the channel closes while an ack or nack with `multiple` (`unacked.decided`) is only partly applied.
    /// Forwards the remaining settlements to queues on other nodes and to quorum queues, which would otherwise requeue
    /// those messages. `Returning` completes the settlement for local classic queues.
    func settleDecidedOnOtherNodes() {
        guard let decision = unacked.decided else { return }
        _ = unacked.update(after: 0, limit: .max) { delivery, queue in
            let isCovered = delivery.state == .held && delivery.tag <= decision.upTo
            if isCovered, !queue.isLocal { queue.forward(decision.settlement, of: delivery, on: self) }
            // `update` serves only to visit every delivery, so no entry is replaced.
            return nil
        }
    }
}
