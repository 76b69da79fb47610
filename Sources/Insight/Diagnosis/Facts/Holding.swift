import WarrenManagementModel

/// How long a queue's or a channel's consumers keep their messages.
extension Timeline<StatsSample> {
    /// For how long a message has been held while none was acknowledged.
    ///
    /// Of n unacknowledged messages, the oldest is at least as old as the n-th last delivery. So a consumer that rejects
    /// everything holds nothing for long, although it never acknowledges.
    var stalledFor: Seconds {
        guard let last else { return 0 }
        return duration { $0.unacked > 0 && $0.settled == last.settled && $0.delivered > last.delivered - last.unacked }
    }

    /// How long messages have usually been held without an acknowledgement, and were then acknowledged after all.
    var usualHold: Seconds { map { $0.unacked > 0 ? $0.settled : -1 }.usualPause { $0 >= 0 } }
}

extension QueueFacts {
    /// The answer to an MQTT ping has two bytes, and every message has more than this many.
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
        let ofAll = isCounted ? history.stalledFor : 0
        return consumers.filter(\.info.isCounted).compactMap { consumer in
            // A channel may have consumers of other queues too, and its figures are those of them all.
            let ofChannel = consumer.channel?.last?.unacked
            let isAlone =
                consumer.info.channelDetails?.name.flatMap { facts.observed.channels[$0]?.info.consumerCount } == 1
            let own = isAlone ? consumer.channel?.stalledFor ?? 0 : 0
            let seconds = max(ofChannel == 0 ? 0 : ofAll, min(own, history.duration { $0.unacked > 0 } + facts.lag))
            // The consumer cannot hold more than its channel, its queue or its prefetch allows.
            let held = min(ofChannel ?? .max, latest.unacked, consumer.prefetch ?? .max)
            return seconds > 0 ? Stall(consumer: consumer, held: held, seconds: seconds) : nil
        }.sorted { $0.seconds > $1.seconds }
    }

    /// The stalls of consumers whose messages no counter includes: links of AMQP 1.0, and MQTT clients.
    var uncountedStalls: [(client: Client, held: Int, seconds: Seconds)] {
        guard latest.unacked > 0 else { return [] }
        let levels = min(total.notFallenFor, history.map(\.unacked).unchangedFor)
        let links = (facts.consumingLinks[id] ?? []).compactMap { client, history -> (Client, Int, Seconds)? in
            guard let held = history.last?.unsettled, held > 0 else { return nil }
            return (client, held, quietTime(of: history.map { [$0.deliveryCount, $0.unsettled] }, or: levels))
        }
        let devices = consumers.compactMap { consumer -> (Client, Int, Seconds)? in
            guard let client = consumer.client, let sent = facts.observed.connections[client.connection]?.sent,
                sent.last != nil
            else { return nil }
            return (client, latest.unacked, quietTime(of: sent.map { $0 / Self.minMQTTMessageSize }, or: levels))
        }
        return links + devices
    }

    /// For how long a figure has been unchanged. If it has never changed, the result is at least `past`.
    func quietTime<Value>(of figure: Timeline<Value>, or past: Seconds) -> Seconds {
        figure.rows.count == 1 && figure.span >= facts.lag ? max(figure.span, past) : figure.unchangedFor
    }
}

extension QueueFacts {
    /// How long its AMQP 1.0 links have usually held a message before they took the next one.
    var usualUncountedHold: Seconds {
        (facts.consumingLinks[id] ?? []).map {
            $0.history.map { $0.unsettled > 0 ? $0.deliveryCount : -1 }.usualPause { $0 >= 0 }
        }.max() ?? 0
    }

    /// How long the queue has usually grown before a consumer took something.
    var usualUncountedPause: Seconds {
        var falls = 0
        var previous = 0
        return total.map { count -> Int in
            falls += count < previous ? 1 : 0
            previous = count
            return falls
        }.usualPause { $0 > 0 }
    }
}
