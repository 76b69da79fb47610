import WarrenManagementModel
import WarrenTopology

/// How long a queue's or a channel's consumers keep their messages.
extension Timeline<StatsSample> {
    /// For how long a message has been held while none was acknowledged.
    ///
    /// If n messages are unacknowledged, the oldest has been held at least since the n-th most recent delivery. So a
    /// consumer that rejects everything does not count as stalled, although it never acknowledges.
    var stalledFor: Seconds {
        guard let last else { return 0 }
        let deliveriesBeforeOldestHeld = last.delivered - last.unacked
        return duration { sample in
            sample.unacked > 0 && sample.settled == last.settled && sample.delivered > deliveriesBeforeOldestHeld
        }
    }

    /// How long consumers have usually held messages before the next acknowledgement arrived.
    var usualHold: Seconds {
        // The ack count stands still while a message is held. Times without a held message get a marker instead, so
        // that they do not count as pauses.
        let idle = -1
        let acksWhileHolding = map { $0.unacked > 0 ? $0.settled : idle }
        return acksWhileHolding.usualPause { $0 > idle }
    }
}

extension QueueFacts {
    /// A lower bound for the size of an MQTT message, in bytes. It is used to distinguish messages from ping responses,
    /// which have two bytes.
    private static let minMQTTMessageSize = 8

    /// A consumer that has held messages for a while.
    struct Stall {
        let consumer: Consumer
        let held: Int
        let seconds: Seconds
    }

    /// The consumers that hold messages and acknowledge none, the longest stall first.
    var stalls: [Stall] {
        guard latest.unacked > 0, hasConsumers, facts.hasCounters, isServing else { return [] }
        let answeredAt = record.refusedSince == nil ? record.askedAt : nil
        // The history of a screened queue comes from its own answers.
        let possibleAge =
            facts.observed.isScreened
            ? 0 : facts.observed.possibleAge(of: history, in: .queues, answeredAt: answeredAt)
        let queueStall = isCounted ? max(0, history.stalledFor - possibleAge) : 0
        return consumers.filter(\.info.isCounted).compactMap { consumer in
            stall(of: consumer, queueStall: queueStall)
        }.sorted { $0.seconds > $1.seconds }
    }

    /// For how long a channel that also consumes other queues has held messages, and has acknowledged no more than those
    /// queues explain, while the other consumers did this queue's work.
    private func stallOnSharedChannel(of consumer: Consumer) -> Seconds {
        guard let channel = consumer.channel, consumers.count > 1 else { return 0 }
        let heldFor = channel.duration { $0.unacked > 0 }
        guard heldFor >= facts.periods.trend else { return 0 }
        let others = facts.queuesByChannel[consumer.info.channelDetails?.name, default: []].subtracting([id])
            .compactMap(facts.queue)
        // What the channel holds must be this queue's.
        guard !others.isEmpty, others.allSatisfy({ $0.history.duration { $0.unacked > 0 } < facts.periods.trend })
        else { return 0 }
        let periods = facts.periods.forTrends.prefix { period in
            let acks = channel.map(\.settled).change(over: period)
            let ofOthers = others.reduce(0) { $0 + $1.settled.change(over: period) }
            let fairShare = settled.change(over: period) / consumers.count
            return period <= heldFor && acks <= ofOthers
                && Double(fairShare) > Habit.jobMargin * Double(acks + Balance.tolerance)
        }
        return periods.last ?? 0
    }

    /// How many messages a consumer holds, and for how long it has acknowledged none; nil if it is not stalled.
    /// `queueStall` is how long the queue as a whole has been stalled.
    private func stall(of consumer: Consumer, queueStall: Seconds) -> Stall? {
        // A channel's figures cover all its consumers, including those of other queues. So its stall time is used
        // only if this is its only consumer.
        let queueStallBegan = history.end - queueStall
        let isChannelCurrent = queueStall == 0 || (consumer.channel?.end ?? 0) >= queueStallBegan
        let channelUnacked = isChannelCurrent || consumer.channel == nil ? consumer.mostHeld : nil
        let isOnlyConsumerOfChannel =
            consumer.info.channelDetails?.name.flatMap { facts.observed.clients.channels[$0]?.info.consumerCount } == 1
        let channelStall =
            (consumer.channel?.stalledFor ?? 0)
            - facts.observed.possibleAge(ofChannel: consumer.info.channelDetails?.name)
        let attributableChannelStall = isOnlyConsumerOfChannel ? channelStall : stallOnSharedChannel(of: consumer)
        // A consumer whose channel holds no messages has no part in the queue's stall.
        let stallByQueue = channelUnacked == 0 ? 0 : queueStall
        // The consumer cannot have been stalled for longer than the queue has had unacknowledged messages. Allow
        // for the lag, because the broker may have sampled the channel and the queue at different times.
        let queueHeldFor = history.duration { $0.unacked > 0 }
        let stallByChannel = min(attributableChannelStall, queueHeldFor + facts.lag)
        // Either counter may be late. An ack on the other one contradicts it, if that ack can only be this consumer's.
        let sinceAckOnChannel = isOnlyConsumerOfChannel ? consumer.channel?.map(\.settled).sinceLastChange : nil
        let sinceAckOnQueue = record.consumerCount == 1 ? settled.sinceLastChange : nil
        let sinceAck = min(sinceAckOnChannel ?? .infinity, sinceAckOnQueue ?? .infinity)
        let seconds = min(max(stallByQueue, stallByChannel), sinceAck + facts.lag)
        // The consumer cannot hold more than its channel, its queue or its prefetch allows.
        let held = min(channelUnacked ?? .max, latest.unacked, consumer.prefetch ?? .max)
        return seconds > 0 ? Stall(consumer: consumer, held: held, seconds: seconds) : nil
    }

    /// A stall of a client whose deliveries the broker's counters do not include.
    struct UncountedStall {
        let client: Client
        let held: Int
        let seconds: Seconds
        /// False if a consumer that is only slower than the publishers would look the same.
        var isProven = true
    }

    /// The stalls of AMQP 1.0 links, and of MQTT and STOMP clients.
    var uncountedStalls: [UncountedStall] {
        guard latest.unacked > 0 else { return [] }
        let queueUnchangedFor = min(total.notFallenFor, history.map(\.unacked).unchangedFor)
        return linkStalls(queueUnchangedFor: queueUnchangedFor) + mqttStalls(queueUnchangedFor: queueUnchangedFor)
            + stompStalls(queueUnchangedFor: queueUnchangedFor)
    }

    /// For each AMQP 1.0 link that has unsettled deliveries, how long it has neither received nor settled one. The broker
    /// counts those for a whole session, so its links share them.
    private func linkStalls(queueUnchangedFor: Seconds) -> [UncountedStall] {
        let links = facts.consumingLinks[id] ?? []
        return links.compactMap { client, history in
            guard let link = history.last, link.unsettled > 0 else { return nil }
            let siblings = links.filter { $0.client == client }.compactMap(\.history.last).filter {
                $0.session == link.session
            }
            let position = siblings.count { $0.id.lexicographicallyPrecedes(link.id) }
            let (share, rest) = min(link.unsettled, latest.unacked).quotientAndRemainder(dividingBy: siblings.count)
            let progress = history.map { [$0.deliveryCount, $0.unsettled] }
            return UncountedStall(
                client: client, held: share + (position < rest ? 1 : 0),
                seconds: quietTime(of: progress, or: queueUnchangedFor))
        }
    }

    /// The STOMP consumers, if they hold all that their prefetch allows. RabbitMQ 4.4 has no other figure about them.
    private func stompStalls(queueUnchangedFor: Seconds) -> [UncountedStall] {
        let stalls = consumers.compactMap { consumer -> UncountedStall? in
            guard !consumer.info.isCounted, let client = consumer.client, let prefetch = consumer.prefetch,
                facts.observed.clients.connections[client.connection]?.info.isSTOMP == true
            else { return nil }
            return UncountedStall(client: client, held: prefetch, seconds: queueUnchangedFor, isProven: false)
        }
        let areAllFull = stalls.count == consumers.count && latest.unacked >= stalls.reduce(0) { $0 &+ $1.held }
        return areAllFull ? stalls : []
    }

    /// For each MQTT consumer, how long the broker has sent it no message, judging by the bytes sent on its connection.
    private func mqttStalls(queueUnchangedFor: Seconds) -> [UncountedStall] {
        consumers.compactMap { consumer in
            guard let client = consumer.client,
                let sentBytes = facts.observed.clients.connections[client.connection]?.sent,
                sentBytes.last != nil
            else { return nil }
            // Count in units of the smallest message, so that most two-byte ping responses do not look like progress.
            let progress = sentBytes.map { $0 / Self.minMQTTMessageSize }
            // The queue's count of unacknowledged messages stands in for the client's own.
            return UncountedStall(
                client: client, held: latest.unacked, seconds: quietTime(of: progress, or: queueUnchangedFor))
        }
    }

    /// For how long a figure has been unchanged. If it was never seen to change, it may have been unchanged for longer
    /// than it was observed, so the result is at least `estimate`.
    func quietTime<Value>(of figure: Timeline<Value>, or estimate: Seconds) -> Seconds {
        let wasNeverSeenToChange = figure.rows.count == 1 && figure.span >= facts.lag
        return wasNeverSeenToChange ? max(figure.span, estimate) : figure.unchangedFor
    }
}

extension QueueFacts {
    /// How long its AMQP 1.0 links have usually held a message before they took the next one.
    var usualUncountedHold: Seconds {
        // Times without a held message get a marker instead of the delivery count, so that they do not count as pauses.
        let idle = -1
        let usualHolds = (facts.consumingLinks[id] ?? []).map { link in
            let deliveriesWhileHolding = link.history.map { $0.unsettled > 0 ? $0.deliveryCount : idle }
            return deliveriesWhileHolding.usualPause { $0 > idle }
        }
        return usualHolds.max() ?? 0
    }

    /// The usual time between two falls in the queue's length. It shows the pace of consumers whose deliveries the
    /// broker does not count.
    var usualUncountedPause: Seconds {
        var fallCount = 0
        var previousLength = 0
        let fallsSoFar = total.map { length -> Int in
            if length < previousLength { fallCount += 1 }
            previousLength = length
            return fallCount
        }
        // The time before the first fall is not a pause between two falls.
        return fallsSoFar.usualPause { $0 > 0 }
    }
}
