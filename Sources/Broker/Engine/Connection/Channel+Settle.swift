internal import WarrenAMQP

/// What a client decides about a delivery.
enum Settlement {
    case ack
    /// Returned to its original position in the queue.
    case requeue
    /// Dropped without having been processed, and dead-lettered if the queue has a dead-letter exchange.
    case discard
}

/// Handles `basic.ack`, `basic.nack` and `basic.reject` (AMQP 0-9-1 §1.8.3.13–14; RabbitMQ, "Negative
/// Acknowledgements").
extension Channel {
    /// Settles the delivery with `tag`. With `multiple` it settles all deliveries up to `tag`, and a tag of 0 means all
    /// of them. In a transaction, the deliveries are only set aside, and the commit settles them.
    /// - Throws: If the channel has no unsettled delivery with that tag.
    func settle(_ tag: UInt64, multiple: Bool, _ settlement: Settlement) throws(ProtocolException) {
        if multiple {
            guard tag == 0 || unacked.contains(tag) else { throw .unknownDeliveryTag(tag) }
            settleAll(upTo: tag == 0 ? lastDeliveryTag : tag, settlement)
        } else if transaction == nil {
            guard let delivery = unacked.settle(tag) else { throw .unknownDeliveryTag(tag) }
            apply(settlement, to: delivery)
        } else {
            guard let delivery = unacked.suspend(tag) else { throw .unknownDeliveryTag(tag) }
            transaction?.settlements.append((delivery, settlement))
        }
    }

    /// Whether deliveries are being requeued by `basic.recover`, which is `answered`, by `basic.recover-async`, which
    /// is `silent`, or by neither. A recover is never part of a transaction.
    enum Recovery {
        case none, answered, silent
    }

    /// Settles all deliveries up to the tag `limit`. A client may hold millions, so each call settles a limited number
    /// and schedules the rest for a later tick.
    func settleAll(upTo limit: UInt64, _ settlement: Settlement, recovering: Recovery = .none) {
        waiting = nil
        for _ in 0..<node.sliceLimit(Limits.sliceEntries) {
            // Discarded messages may become dead letters, of which a tick publishes only a limited number.
            if settlement == .discard, node.deadLetters.isTickFull { break }
            guard let tag = unacked.firstHeld(upTo: limit) else {
                // All deliveries up to the limit are settled.
                if recovering == .answered { sendLateReply(.recoverOK) }
                return
            }
            // A recover is never part of a transaction.
            let waitsForCommit = transaction != nil && recovering == .none
            if waitsForCommit {
                if let delivery = unacked.suspend(tag) { transaction?.settlements.append((delivery, settlement)) }
            } else if let delivery = unacked.settle(tag) {
                apply(settlement, to: delivery)
            }
        }
        waiting = .settling(upTo: limit, settlement, recovering)
        // Remember the decision, so that the remaining deliveries are still settled if the channel ends before the work
        // continues. In a transaction or a recover, the channel's end must requeue them instead.
        if transaction == nil, recovering == .none { unacked.decided = (limit, settlement) }
        node.scheduleTask(.settle(reference))
    }

    /// Continues the work that `settleAll` could not finish in an earlier tick.
    func continueSettling() {
        guard case .settling(let limit, let settlement, let recovering)? = waiting else { return }
        // Forget the remembered decision. `settleAll` records it again if it still cannot finish.
        unacked.decided = nil
        settleAll(upTo: limit, settlement, recovering: recovering)
        if waiting == nil { handleHeldFrames() }
    }

    /// Called when a settlement had no effect because the queue's leader was lost or has changed. If a commit is in
    /// progress, it is marked as incomplete. That is not needed for a requeue, because the message goes back to its
    /// queue anyway.
    private func noteLostSettlement(_ settlement: Settlement) {
        if settlement != .requeue, case .ending(let end)? = waiting { end.noteIncomplete() }
    }

    /// Carries out a settlement: forwards it to the queue's leader where that is necessary, and then finishes it here.
    func apply(_ settlement: Settlement, to delivery: UnackedDelivery) {
        let tookEffect = delivery.queue.takeUnretainedValue().forward(settlement, of: delivery, on: self)
        if !tookEffect { noteLostSettlement(settlement) }
        finishSettlement(settlement, of: delivery)
    }

    /// Does this node's part of a settlement: returns the prefetch credit, updates the counters, and removes, requeues
    /// or dead-letters the message. Forwarding the settlement to the queue's leader is left to the caller.
    func finishSettlement(_ settlement: Settlement, of delivery: UnackedDelivery) {
        let queue = delivery.queue.takeUnretainedValue()
        if let consumer = delivery.consumer?.takeUnretainedValue() {
            returnCredit(for: delivery, to: consumer, of: queue)
        }
        if settlement == .ack {
            queue.counters.ack &+= 1
            node.statistics.messages.ack &+= 1
            counters.ack &+= 1
        }
        node.settle(delivery.entry, of: queue, settlement)
    }

    /// Gives back the prefetch credit of a settled delivery, and resumes the consumers that were waiting for it.
    @inline(__always)
    private func returnCredit(for delivery: UnackedDelivery, to consumer: Consumer, of queue: Queue) {
        let hadCredit = consumer.hasCredit(on: self)
        consumer.unacked -= 1
        // A relayed delivery counts against the channel-wide prefetch on the queue's home node, not here.
        if delivery.entry.relay == nil {
            channelUnacked -= 1
            let wasAtChannelLimit = channelPrefetch > 0 && channelUnacked == channelPrefetch - 1
            if wasAtChannelLimit { resumeConsumers() }
        }
        if consumer.isCancelled {
            // A cancelled consumer is only kept until its last delivery is settled.
            if consumer.unacked == 0 {
                cancelledConsumers.remove(consumer)
                queue.quorum?.end(consumer.subscription)
            }
        } else if !hadCredit {
            queue.resume(consumer)
        }
    }

    /// Closes the channel if its oldest delivery has waited too long (RabbitMQ, "Consumers": delivery acknowledgement
    /// timeout).
    func checkDeliveryAcks(timeout milliseconds: UInt64) {
        guard phase == .open, let oldest = unacked.oldest else { return }
        let nowSeconds = UInt32(truncatingIfNeeded: node.now.nanoseconds / 1_000_000_000)
        let ageSeconds = nowSeconds &- oldest.deliveredAt
        guard UInt64(ageSeconds) * 1000 > milliseconds else { return }
        // No method has caused this error, so `channel.close` must not name one.
        currentMethod = nil
        fail(
            ProtocolException(
                .preconditionFailed,
                "delivery acknowledgement on channel \(number) timed out. Timeout value used: \(milliseconds) ms. This "
                    + "timeout value can be configured, see consumers doc guide to learn more"))
    }

    // MARK: Channel-wide prefetch

    /// Sets the most unacknowledged deliveries that all consumers of the channel may have together; 0 lifts the limit
    /// (RabbitMQ, "Consumer Prefetch").
    func limitChannel(to count: Int) {
        channelPrefetch = count
        for relay in connection.sortedRelays {
            if let relayChannel = relay.existingChannel(for: reference) {
                relay.setChannelPrefetch(on: relayChannel, to: count)
            }
        }
        resumeConsumers()
    }

    /// Whether the channel-wide limit lets a consumer hold another delivery.
    @inline(__always)
    var hasChannelCredit: Bool { channelPrefetch == 0 || channelUnacked < channelPrefetch }

    /// Resumes the consumers, starting with the one that has waited longest. Otherwise the same consumer would use up
    /// the credit every time.
    private func resumeConsumers() {
        for consumer in consumers.all.sorted(by: { $0.lastTag < $1.lastTag }) { consumer.queue.resume(consumer) }
    }
}
