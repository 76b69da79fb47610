internal import WarrenManagementModel

/// Samples all counters once a second while the node is active, so that rates are ready even for the first management
/// request.
extension Node {
    /// A checksum of the counters and the number of connections. If it has not changed between two samples, the node
    /// counts as idle.
    private var activity: UInt64 {
        let messages = statistics.messages
        return messages.publish &+ messages.deliverGet &+ messages.ack &+ messages.confirm &+ messages.getEmpty
            &+ UInt64(truncatingIfNeeded: connections.count) &+ quorum.activity
    }

    /// Message counts of this node's own clients, excluding relays (the connections through which other nodes forward
    /// their clients' traffic).
    var clientCounters: MessageCounters {
        var sum = statistics.ownMessages
        guard cluster != nil else { return sum }
        // `ownMessages` already excludes the relay channels that have ended. Subtract those that are still open.
        for connection in sortedConnections where connection.isRelay {
            for channel in connection.sortedChannels { sum = sum.minus(channel.counters) }
        }
        return sum
    }

    /// The message counts of this node's own clients in each vhost, including those of their closed channels.
    var countersByVirtualHost: NameTable<MessageCounters> {
        var sums = NameTable<MessageCounters>()
        for host in topology.sortedVirtualHosts { sums[host.name] = host.endedChannels }
        for connection in clientConnections {
            let name = connection.virtualHost.name
            for channel in connection.sortedChannels where channel.phase != .ended {
                sums[name] = sums[name]?.plus(channel.counters)
            }
        }
        return sums
    }

    /// Called at the end of a tick: sets the timer for the next sample if anything has happened.
    func noteActivity() {
        let activity = activity
        let needsTimer = statistics.beginSampling(activity: activity)
        if needsTimer { scheduleNextSample() }
    }

    private func scheduleNextSample() {
        timers.insert(Timer(deadline: now.advanced(milliseconds: Limits.samplingMilliseconds), target: .statistics))
    }

    /// Called when the sampling timer fires. Samples all counters, and sets the timer again unless the node has become
    /// idle.
    func sampleStatistics() {
        let counters = clientCounters
        let activity = activity
        let needsAnotherSample = statistics.sample(counters, activity: activity, at: now)
        if needsAnotherSample { scheduleNextSample() }
        sampleConnectionsAndChannels()
        sampleVirtualHosts()
        sampleExchanges()
        sampleQueues()
    }

    private func sampleConnectionsAndChannels() {
        for connection in sortedConnections {
            connection.samples.record(connection.byteCounts, at: now)
            for channel in connection.sortedChannels { channel.samples.record(channel.counters, at: now) }
        }
    }

    private func sampleVirtualHosts() {
        let counters = countersByVirtualHost
        for host in topology.sortedVirtualHosts {
            host.samples.record(counters[host.name] ?? MessageCounters(), at: now)
        }
    }

    private func sampleExchanges() {
        for host in topology.sortedVirtualHosts {
            // order-free: each element is handled independently of the others.
            for exchange in host.exchanges.values {
                exchange.samples.record(exchange.counters, at: now)
            }
        }
    }

    /// Samples each queue's counters and length, over several ticks. A quorum queue's figures come from this node's
    /// member, if there is one.
    private func sampleQueues() {
        visitQueues(
            { [now, quorum] queue in
                let member = quorum.member(queue.id)
                queue.samples.record(member?.counters ?? queue.counters, at: now)
                queue.growth.record(
                    ready: member?.machine.readyCount ?? queue.stored?.readyCount ?? 0,
                    unacked: member?.machine.unackedCount ?? queue.unackedCount)
            }, finished: {})
    }

    /// Whether this node counts the creation or the deletion of a queue in its churn statistics. Only one node may
    /// count each event, although every node of a cluster applies it, and replays it at startup.
    func countsChurn(of queue: Queue) -> Bool {
        guard isServing else { return false }
        // A classic queue is counted by its home node, and a quorum queue by the node of its first member.
        guard queue.settings.isQuorum else { return queue.isLocal }
        let firstMember = queue.settings.members.first ?? number
        return firstMember == number
    }

    /// Fills in the node's totals since its start. `statistics` only has the counts of the channels and vhosts that
    /// have ended, so this adds up those that still exist.
    func addTotals(to figures: inout NodeFigures) {
        var publishedWithConfirm: UInt64 = 0
        for connection in clientConnections {
            for channel in connection.sortedChannels where channel.phase != .ended {
                // Publishes in confirm mode are numbered from 1, so the last number is also their count.
                publishedWithConfirm &+= channel.confirms.lastPublished
                if channel.counters.publish > 0 { figures.publishers += 1 }
            }
        }
        let routed = topology.sortedVirtualHosts.reduce(0 as UInt64) { $0 &+ $1.routed }
        statistics.addTotals(to: &figures, publishedWithConfirm: publishedWithConfirm, routed: routed)
    }
}
