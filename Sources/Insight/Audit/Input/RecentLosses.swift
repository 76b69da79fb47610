import WarrenManagementModel
import WarrenTopology

/// What the broker's counters say about messages that are being refused, returned or discarded. "Recent" means the last ten minutes
/// where the broker keeps samples, and otherwise the life of the channel.
struct RecentLosses: Sendable {
    /// The share of its limit from which a queue counts as full. A consumer may just have taken some messages, and a
    /// quorum queue may go on refusing until it is at its soft limit (`rabbit_fifo`).
    private static let fullShare = (classic: 0.9, quorum: 0.8)
    /// The samples of so many queues fit into one request, even with the longest names.
    private static let queuesPerRequest = 12
    /// The most requests for the samples of one kind of object. The other objects are judged by their totals.
    private static let maxRequests = 20
    /// The statistics of more queues than this cost too much to be searched for discards.
    private static let maxMeasuredQueues = 2_000

    /// The queues that are at their length limit, or were recently.
    var fullQueues: Set<QueueID> = []
    /// How many messages have recently left each queue with neither an ack nor a dead-letter exchange.
    var discards: [QueueID: Int] = [:]
    /// Whether the counters were read. They are not for a file, nor for the prediction of a change.
    var isMeasured = false
    /// The names of the channels that have recently had nacks.
    var refusedChannels: Set<String> = []
    /// The messages that were recently returned to each channel, by its name.
    var returnsByChannel: [String: Int] = [:]
    /// The unroutable messages of each vhost in which no open channel has had any. They come from short-lived channels.
    var unlistedUnroutable: [String: (returned: Int, dropped: Int)] = [:]
    /// The connections, which are read only if there is a loss to give advice about.
    var connections: [ConnectionInfo] = []

    /// Reads the counters of those objects of a snapshot that may be losing messages.
    static func read(for snapshot: BrokerSnapshot, vhost: String?, at endpoint: any Inspecting)
        async throws(EndpointError) -> RecentLosses
    {
        var losses = RecentLosses(isMeasured: true)
        let samples = snapshot.broker.has(.keptCounters) ? endpoint as? any Surveying : nil
        await losses.findRefusedChannels(among: snapshot.channels, samples)
        try await losses.measureQueues(of: snapshot, vhost: vhost, at: endpoint, samples)
        let returning = snapshot.channels.filter { ($0.messageStats?.returnUnroutable?.value ?? 0) > 0 }
        for (index, channel) in returning.enumerated() {
            // Without its samples, as when it has just closed, all of a channel's returns count.
            let past = index < maxRequests ? try? await samples?.past(ofChannel: channel.name) : nil
            losses.returnsByChannel[channel.name] =
                past?.rise(of: "return_unroutable") ?? channel.messageStats?.returnUnroutable?.value
        }
        if let samples {
            let vhosts = try await endpoint.vhosts().filter { vhost == nil || vhost.exact == $0.name.exact }
            await losses.findUnlistedUnroutable(in: vhosts, beside: snapshot.channels, samples)
        }
        if !losses.fullQueues.isEmpty || !losses.unlistedUnroutable.isEmpty {
            losses.connections = try await endpoint.everyConnection(vhost: vhost)
        }
        return losses
    }

    private mutating func findRefusedChannels(among channels: [ChannelInfo], _ samples: (any Surveying)?) async {
        for (index, channel) in channels.filter(\.hasHadRefusals).enumerated() {
            let past = index < Self.maxRequests ? try? await samples?.past(ofChannel: channel.name) : nil
            if let published = past?.rise(of: "publish"), let confirmed = past?.rise(of: "confirm"),
                published &- confirmed <= channel.messagesUnconfirmed ?? 0
            {
                continue
            }
            refusedChannels.insert(channel.name)
        }
    }

    private mutating func findUnlistedUnroutable(
        in vhosts: [VhostInfo], beside channels: [ChannelInfo], _ samples: any Surveying
    ) async {
        let reportedChannels = channels.filter {
            returnsByChannel[$0.name, default: 0] > 0 || ($0.messageStats?.dropUnroutable?.value ?? 0) > 0
        }
        let explained = Set(reportedChannels.compactMap(\.vhost))
        var requestCount = 0
        for vhost in vhosts where !explained.contains(vhost.name) {
            var returned = vhost.messageStats?.returnUnroutable?.value ?? 0
            var dropped = vhost.messageStats?.dropUnroutable?.value ?? 0
            guard returned > 0 || dropped > 0 else { continue }
            requestCount += 1
            if requestCount <= Self.maxRequests, let past = try? await samples.past(ofVhost: vhost.name) {
                returned = past.continuedRise(of: "return_unroutable")
                dropped = past.continuedRise(of: "drop_unroutable")
            }
            if returned > 0 || dropped > 0 { unlistedUnroutable[vhost.name] = (returned, dropped) }
        }
    }

    private mutating func measureQueues(
        of snapshot: BrokerSnapshot, vhost: String?, at endpoint: any Inspecting, _ samples: (any Surveying)?
    ) async throws(EndpointError) {
        let policies = PolicyIndex(snapshot.policies, on: snapshot.broker)
        var limits: [QueueID: QueueRules] = [:]
        var unprotected: Set<QueueID> = []
        for queue in snapshot.queues {
            let rules = QueueRules(policies.applied(to: queue), on: snapshot.broker.traits)
            if rules.limitsLength, rules.refusesWhenFull { limits[queue.id] = rules }
            if rules.deadLetterExchange == nil, rules.type != .stream { unprotected.insert(queue.id) }
        }
        let seeksDiscards = samples != nil && snapshot.queues.count <= Self.maxMeasuredQueues
        guard seeksDiscards || !limits.isEmpty else { return }
        // The list without statistics has the newer depths, and the one with statistics has the bytes and the counters.
        let measured = try await endpoint.everyQueue(vhost: vhost, withStatistics: true)
        try await findFullQueues(among: measured.filter { limits[$0.id] != nil }, limits, in: snapshot, samples)
        // The counters include only the consumers on channels of AMQP 0-9-1.
        let counted = Dictionary(
            grouping: (snapshot.consumers ?? []).filter { $0.channelDetails?.number != nil }, by: \.queue)
        let suspects = measured.filter { queue in
            unprotected.contains(queue.id) && !fullQueues.contains(queue.id) && Self.lacksMessages(queue)
                && counted[queue.id, default: []].count >= queue.consumers ?? 0
        }
        for (queue, past) in try await Self.pasts(of: suspects.map(\.id), samples) {
            discards[queue.id] = past.discards
        }
    }

    /// Whether more was published to a queue than it has kept or had acknowledged. A polled queue is left out, because
    /// task frameworks that poll publish a copy of each message that they reject.
    private static func lacksMessages(_ queue: QueueInfo) -> Bool {
        guard let stats = queue.messageStats, (stats.get?.value ?? 0) == 0 || queue.consumers != 0 else { return false }
        let accounted = [queue.messages, stats.ack?.value, stats.deliverNoAck?.value, stats.getNoAck?.value]
        return stats.publish?.value ?? 0 > accounted.reduce(0) { $0 &+ ($1 ?? 0) }
    }

    private static func pasts(of ids: [QueueID], _ samples: (any Surveying)?) async throws(EndpointError) -> [(
        queue: QueueInfo, past: KeptCounters
    )] {
        var pasts: [(queue: QueueInfo, past: KeptCounters)] = []
        for start in stride(from: 0, to: ids.count, by: queuesPerRequest).prefix(maxRequests) {
            pasts += try await samples?.queuesWithPast(Array(ids.dropFirst(start).prefix(queuesPerRequest))) ?? []
        }
        return pasts
    }

    private mutating func findFullQueues(
        among measured: [QueueInfo], _ limits: [QueueID: QueueRules], in snapshot: BrokerSnapshot,
        _ samples: (any Surveying)?
    ) async throws(EndpointError) {
        for queue in snapshot.queues + measured where limits[queue.id].map({ Self.isFull(queue, $0) }) == true {
            fullQueues.insert(queue.id)
        }
        // A burst may have filled a queue that is short again now. The counters can show that, unless they miss the
        // deliveries to AMQP 1.0 consumers.
        let linked = Set((snapshot.consumers ?? []).filter(\.isLink).compactMap(\.queue))
        let suspects = measured.filter { !fullQueues.contains($0.id) && Self.mayHaveRefused($0, limits[$0.id]) }.map(
            \.id)
        for (queue, past) in try await Self.pasts(of: suspects.filter { !linked.contains($0) }, samples)
        where limits[queue.id].map({ Self.wasFull(past, $0) }) == true {
            fullQueues.insert(queue.id)
        }
        // Nacks that no full queue explains must come from one of the suspects.
        let vhostsWithNacks = snapshot.channels.filter { refusedChannels.contains($0.name) }.compactMap(\.vhost)
        let unexplained = Set(vhostsWithNacks).subtracting(fullQueues.map(\.vhost))
        fullQueues.formUnion(suspects.filter { unexplained.contains($0.vhost) })
    }

    private static func isFull(_ queue: QueueInfo, _ rules: QueueRules) -> Bool {
        // Delayed messages and waiting dead letters count towards the limit, but unacknowledged ones do not.
        let length = Double(queue.messages ?? 0) - Double(queue.messagesUnacknowledged ?? 0)
        let bytesWithNextMessage = Double(queue.messageBytesReady ?? 0) * (1 + 1 / max(1, length))
        return isNear(rules.maxLength, length, rules) || isNear(rules.maxBytes, bytesWithNextMessage, rules)
    }

    private static func isNear(_ limit: Int?, _ amount: Double, _ rules: QueueRules) -> Bool {
        guard let limit, amount > 0 else { return false }
        return amount >= (rules.type == .quorum ? fullShare.quorum : fullShare.classic) * Double(limit)
    }

    /// Whether enough was ever published to a queue to fill it.
    private static func mayHaveRefused(_ queue: QueueInfo, _ rules: QueueRules?) -> Bool {
        (queue.messageStats?.publish?.value ?? 0) > (rules?.maxBytes == nil ? rules?.maxLength ?? 0 : 0)
    }

    /// Whether a sample shows the queue full, or messages were published that it has neither delivered nor kept.
    private static func wasFull(_ past: KeptCounters, _ rules: QueueRules) -> Bool {
        let peak = Double(past.figures["messages_ready"]?.max() ?? 0)
        if isNear(rules.maxLength, peak, rules) { return true }
        // Expired messages, and those for a consumer of another protocol, would look the same.
        let delivered = past.steps(of: "deliver_get").reduce(0, +)
        guard rules.messageTTL == nil, delivered > 0 else { return false }
        let published = past.steps(of: "publish")
        guard published.reduce(peak, +) > Double(rules.maxLength ?? 0) else { return false }
        // The counters are sampled at different moments, and a purge can remove as many as the queue has held.
        let slack = (published.first ?? 0) + (published.last ?? 0) + peak
        return published.reduce(0, +) - delivered - past.steps(of: "messages_ready").reduce(0, +) > slack
    }
}

extension KeptCounters {
    /// How many published messages were neither kept nor acknowledged; nil unless that has happened again and again.
    var discards: Int? {
        let published = steps(of: "publish")
        var missing = published
        for name in ["messages", "ack", "deliver_no_ack", "get_no_ack"] {
            for (index, step) in zip(missing.indices, steps(of: name)) { missing[index] -= step }
        }
        let total = missing.reduce(0, +)
        // The largest step may be a purge. The figures are sampled at different moments, which matters at both ends.
        let slack = (missing.max() ?? 0) + 2 * (published.max() ?? 0)
        return total > max(0, slack) ? Int(exactly: total) : nil
    }

    /// The change of a figure between each two samples, the newest first.
    fileprivate func steps(of name: String) -> [Double] {
        let values = (figures[name] ?? []).map(Double.init)
        return zip(values, values.dropFirst()).map { $0 - $1 }
    }

    /// How much a counter has risen over the whole span; nil if its object is younger, so that its total is recent.
    fileprivate func rise(of name: String) -> Int? {
        steps(of: name).count < Self.span / Self.step - 1 ? nil : Int(exactly: steps(of: name).reduce(0, +))
    }

    /// How much a counter has risen, or 0 if that was only a few messages at one time, as after a mistake by hand.
    fileprivate func continuedRise(of name: String) -> Int {
        let rises = steps(of: name).filter { $0 > 0 }
        let total = Int(exactly: rises.reduce(0, +)) ?? .max
        let maxByHand = 5
        return rises.count > 1 || total > maxByHand ? total : 0
    }
}
