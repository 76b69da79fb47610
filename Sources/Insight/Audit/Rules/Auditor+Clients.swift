import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The rules about publishers and consumers.
extension Auditor {
    /// The findings about publishers. They name no queue, because the broker does not report
    /// which exchanges a channel publishes to.
    var publisherFindings: [Finding] {
        let channelsByClient = Dictionary(grouping: snapshot.channels) {
            ObjectID(vhost: $0.vhost ?? "", name: Self.clientName($0.connectionDetails, user: $0.user))
        }
        let hidingQueues = queuesHiddenByCommits
        return unlistedPublisherFindings
            + channelsByClient.flatMap { client, channels in
                [
                    noConfirmsFinding(for: client, channels), unroutableDroppedFinding(for: client, channels),
                    returnedFinding(for: client, channels),
                    commitFinding(for: client, channels, hiding: hidingQueues[client.vhost] ?? []),
                ]
                .compactMap { $0 }
            }
    }

    private func noConfirmsFinding(for client: ObjectID, _ channels: [ChannelInfo]) -> Finding? {
        // RabbitMQ 4.3.6 can count the confirms of a new channel before it reports the mode.
        let channelsWithoutConfirms = channels.filter {
            $0.confirm == false && $0.transactional != true && ($0.messageStats?.confirm?.value ?? 0) == 0
        }
        let unconfirmedCount = Self.total(of: \.publish, in: channelsWithoutConfirms)
        guard unconfirmedCount > 0 else { return nil }
        return publisherFinding(
            .noConfirms, .warning, client, to: Path.Step(.end, "the broker", via: "no confirms"),
            loss:
                "It has published \(unconfirmedCount.counting("message")) without confirms: those in flight are "
                + "silently lost when a connection or a node fails.",
            remedy: (["Turn on publisher confirms in the client, and send unconfirmed messages again."]
                + ClientLibrary.advice(\.nack, for: channelsWithoutConfirms.compactMap(\.library))).joined(
                    separator: " "))
    }

    /// A finding if the broker has dropped messages of this client as unroutable. It is only a warning if the broker's
    /// counter may include messages that did arrive.
    private func unroutableDroppedFinding(for client: ObjectID, _ channels: [ChannelInfo]) -> Finding? {
        let droppedCount = Self.total(of: \.dropUnroutable, in: channels)
        guard droppedCount > 0 else { return nil }
        let miscountedKind = messagesMiscountedAsDropped(channels, in: client.vhost)
        let ending = miscountedKind.map { ", unless they were \($0), which RabbitMQ also counts as dropped." } ?? "."
        return publisherFinding(
            .unroutableDropped, miscountedKind == nil ? .critical : .warning, client,
            to: Path.Step(.end, "no queue", isWeak: true),
            loss: "\(droppedCount.grouped) of its messages matched no binding and were dropped" + ending,
            remedy: Self.droppedRemedy(for: channels.compactMap(\.library)))
    }

    /// A finding whose path leads from the client to `end`. The client is shown as the weak step, unless `end` is.
    func publisherFinding(
        _ rule: Rule, _ severity: Severity, _ client: ObjectID, to end: Path.Step, loss: String, remedy: String
    ) -> Finding {
        Finding(
            rule: rule, severity: severity,
            path: Path([Path.Step(.publisher, client.name, isWeak: !end.isWeak), end]),
            subject: Finding.Subject(kind: .publisher, id: client), loss: loss, remedy: remedy)
    }

    /// The sum of one message counter over the channels; 0 if none of them reports it.
    static func total(of counter: (MessageStats) -> Measured?, in channels: [ChannelInfo]) -> Int {
        channels.reduce(nil) { Measured.sum($0, $1.messageStats.flatMap(counter)) }?.value ?? 0
    }

    /// Names a kind of message that RabbitMQ counts as dropped although it arrives, such as "direct replies". Nil if
    /// these channels cannot have published any such message.
    func messagesMiscountedAsDropped(_ channels: [ChannelInfo], in vhost: String) -> String? {
        if snapshot.broker.has(.countsDelayedAsDropped), vhostsWithDelayedExchange.contains(vhost) {
            return "delayed messages"
        }
        // Only a client that also consumes can be sending replies.
        let mayReply = snapshot.broker.has(.countsRepliesAsDropped) && channels.contains { ($0.consumerCount ?? 0) > 0 }
        return mayReply ? "direct replies" : nil
    }

    /// The findings about a queue's consumers: automatic acks, and a missing prefetch.
    func consumerFindings(for queue: AuditedQueue) -> [Finding] {
        // Streams are skipped, because they keep their messages after a delivery. So are temporary queues, whose
        // messages are not meant to last.
        guard queue.kind != .stream, !queue.isTemporary else { return [] }
        guard var queueConsumers = consumers[queue.id] else { return [autoAckGetFinding(for: queue)].compactMap { $0 } }
        // Skip shovels and federation links, which have rules of their own. Their consumers run inside the broker, and
        // so have no peer address. AMQP 1.0 links have no address either, but they are real clients.
        // A forwarder whose source the broker does not report may read any queue.
        let mayBeReadByForwarder = snapshot.forwarders.all.contains { $0.consumes(queue.id) || $0.source == nil }
        if mayBeReadByForwarder {
            queueConsumers.removeAll { $0.channelDetails?.peerHost == nil && !$0.isLink }
        }
        let autoAck = autoAckFinding(for: queue, queueConsumers) ?? autoAckGetFinding(for: queue)
        return [autoAck, noPrefetchFinding(for: queue, queueConsumers)].compactMap { $0 }
    }

    private func autoAckFinding(for queue: AuditedQueue, _ queueConsumers: [ConsumerInfo]) -> Finding? {
        let autoAckConsumers = queueConsumers.filter { $0.ackRequired == false }
        guard let steps = consumerSteps(autoAckConsumers, via: "automatic acks") else { return nil }
        return finding(
            .autoAck, .critical, queue, behind: steps,
            loss: "When the consumer crashes, all deliveries that it has not processed yet are lost.",
            remedy: "Use manual acks in the client, and acknowledge after the work is done.")
    }

    /// A finding if messages were taken from the queue with `basic.get` and automatic acks. The broker counts a person
    /// who removes messages over HTTP in the same way, so it is only a note unless a connected client polls like that.
    private func autoAckGetFinding(for queue: AuditedQueue) -> Finding? {
        guard let gets = snapshot.autoAckGets[queue.id] else { return nil }
        let remedy = "Use manual acks in the client, and acknowledge after the work is done."
        let taken = "\(gets.value.counting("message")) with basic.get and automatic acks"
        guard let poller = autoAckPoller(of: queue, gets) else {
            return finding(
                .autoAck, .note, queue, behind: [Path.Step(.end, "basic.get", via: "automatic acks", isWeak: true)],
                loss: "A client or a person has taken \(taken): a client that crashes loses the message that it holds.",
                remedy: remedy)
        }
        let name = Self.clientName(poller.connectionDetails, user: poller.user)
        return finding(
            .autoAck, .critical, queue,
            behind: [Path.Step(.consumer, name, via: "basic.get, automatic acks", isWeak: true)],
            loss: "Clients have taken \(taken): when one crashes, the message that it is processing is lost.",
            remedy: remedy)
    }

    /// An open channel that polls the queue with automatic acks. The list of channels does not name their queues, so
    /// the queue's own counter must be rising, or be the only such counter in its vhost.
    private func autoAckPoller(of queue: AuditedQueue, _ gets: Measured) -> ChannelInfo? {
        let pollers = (channelsByVhost[queue.id.vhost] ?? []).filter { $0.messageStats?.getNoAck?.value ?? 0 > 0 }
        guard let poller = pollers.first else { return nil }
        if gets.rate ?? 0 > 0 { return poller }
        let hasOtherCandidate = snapshot.autoAckGets.keys.contains {
            $0.vhost.exact == queue.id.vhost.exact && $0 != queue.id
        }
        return hasOtherCandidate ? nil : poller
    }

    private func noPrefetchFinding(for queue: AuditedQueue, _ queueConsumers: [ConsumerInfo]) -> Finding? {
        // AMQP 1.0 links are skipped, because they are limited by their credit instead of a prefetch. So are
        // the consumers that share the prefetch of their channel.
        let consumersWithoutPrefetch = queueConsumers.filter {
            $0.ackRequired == true && $0.prefetchCount == 0 && !$0.isLink
                && !channelsWithGlobalPrefetch.contains($0.channelDetails?.name ?? "")
        }
        guard let steps = consumerSteps(consumersWithoutPrefetch, via: "no prefetch") else { return nil }
        let dropsAtDeliveryLimit = queue.deliveryLimit != nil && queue.deadLetterExchange == nil
        return finding(
            .noPrefetch, dropsAtDeliveryLimit ? .warning : .note, queue, behind: steps,
            loss: "A backlog goes into the consumer's memory at once; if it crashes, "
                + (dropsAtDeliveryLimit
                    ? "all those messages get closer to being dropped at the delivery limit."
                    : "nothing is lost, but all those messages are delivered again."),
            remedy: "Set a prefetch in the client (basic.qos), such as 100.")
    }

    /// The end of a finding's path, which names the first of the consumers; nil if there are none.
    private func consumerSteps(_ consumers: [ConsumerInfo], via: String) -> [Path.Step]? {
        guard let first = consumers.first else { return nil }
        let others = Figures.andMore(consumers.count - 1)
        let name = Self.clientName(first.channelDetails, user: first.channelDetails?.user) + others
        return [Path.Step(.consumer, name, via: via, isWeak: true)]
    }

    /// A client name that stays the same when the client reconnects, so that an ignore file can refer to it.
    static func clientName(_ details: ChannelDetails?, user: String?) -> String {
        details?.client.given ?? "\(user ?? "?")@\(details?.peerHost ?? "?")"
    }
}
