/// Reads all counters once a second while anything happens, so that a single request gets rates too.
extension Node {
    /// A number that changes with every counted event.
    private var activity: UInt64 {
        counters.publish &+ counters.deliverGet &+ counters.ack &+ counters.confirm &+ counters.getEmpty
            &+ UInt64(truncatingIfNeeded: connections.count) &+ quorum.activity
    }

    /// Message counts of this node's own clients, without relays.
    var clientCounters: MessageCounters {
        var sum = counters.minus(relayedCounters)
        guard cluster != nil else { return sum }
        for connection in sortedConnections where connection.isRelay {
            for channel in connection.sortedChannels { sum = sum.minus(channel.counters) }
        }
        return sum
    }

    /// Called at the end of a tick: sets the timer for the next reading if anything has happened.
    func noteActivity() {
        guard !isSampling, activity != sampledActivity else { return }
        isSampling = true
        watchStatistics(until: now.advanced(milliseconds: Limits.samplingMilliseconds))
    }

    /// The next reading is due. After the last event there are two more, which bring the rates to 0.
    func sampleStatistics() {
        let isQuiet = activity == sampledActivity
        quietSamples = isQuiet ? quietSamples + 1 : 0
        sampledActivity = activity
        readings.take(clientCounters, at: now)
        for connection in sortedConnections {
            connection.readings.take(connection.octets, at: now)
            for channel in connection.sortedChannels { channel.readings.take(channel.counters, at: now) }
        }
        for host in sortedVirtualHosts {
            for exchange in host.exchanges.values {  // order-free: each by itself
                exchange.readings.take(exchange.counters, at: now)
            }
        }
        visitQueues(
            { [now, quorum] queue in
                let member = quorum.member(queue.id)
                queue.readings.take(member?.counters ?? queue.counters, at: now)
                queue.growth.take(
                    ready: member?.machine.readyCount ?? queue.stored?.readyCount ?? 0,
                    unacked: member?.machine.unackedCount ?? queue.unackedCount)
            }, finished: {})
        if quietSamples < 2 {
            watchStatistics(until: now.advanced(milliseconds: Limits.samplingMilliseconds))
        } else {
            isSampling = false
            quietSamples = 0
        }
    }
}
