import WarrenBasics
import WarrenManagementModel

/// The connections and channels that were read, with their histories.
struct ClientTable: Sendable {
    struct Connection: Sendable {
        @Indirect private(set) var info: ConnectionInfo
        /// Derived from ``info`` once, because the rules need it for each consumer in each evaluation.
        private(set) var client: Client
        var channels = Timeline<Int>()
        /// The last answer to a request for this connection's channel count, and whether the broker has refused one.
        var counted: (channels: Int, at: Seconds)?
        var isCountRefused = false
        /// The bytes sent to an MQTT client. They stand in for its deliveries, which the broker does not count.
        var sent = Timeline<Int>()
        /// The connection's AMQP 1.0 links by their IDs, and when they were last requested.
        var links: [[Int]: Timeline<Link>] = [:]
        var askedAt: Seconds?

        init(info: ConnectionInfo) {
            self.info = info
            client = Client(info)
        }

        mutating func record(_ newInfo: ConnectionInfo) {
            info = newInfo
            client = Client(newInfo)
        }

        /// A repeated answer does not undo a rise that the list has shown since.
        mutating func record(channelCount count: Int, at now: Seconds) {
            if count == counted?.channels { channels.extend(to: now) } else { channels.append(count, at: now) }
            counted = (count, now)
        }
    }

    /// The figures in a list can be this old, so a response about a single object is preferred to them for this long.
    private static let maxListAge: Seconds = 5

    private(set) var channels: [String: Tracked<ChannelInfo>] = [:]
    /// For how long each channel has had publishes that wait for their confirms.
    private(set) var unconfirmed: [String: Timeline<Bool>] = [:]
    /// The history of flow control for each channel that was in flow control at one of the last two readings.
    private(set) var inFlow: [String: Timeline<Bool>] = [:]
    /// The publishes and acknowledgements in each open transaction.
    private(set) var uncommitted: [String: Timeline<Int>] = [:]
    private(set) var connections: [String: Connection] = [:]
    /// The MQTT clients by their IDs, each with the times at which its connections were opened.
    private(set) var devices: [ObjectID: (info: ConnectionInfo, connectedAt: Timeline<Int>)] = [:]
    private(set) var turnover: [ExactName: Turnover] = [:]

    // MARK: Channels

    mutating func record(_ list: [ChannelInfo], at now: Seconds) {
        let listedNames = Set(list.map(\.name))
        for name in channels.keys.filter({ !listedNames.contains($0) }) {
            channels[name] = nil
            unconfirmed[name] = nil
            inFlow[name] = nil
            uncommitted[name] = nil
        }
        for channel in list { record(channel, at: now) }
    }

    /// Records a channel that was read alone.
    mutating func record(alone channel: ChannelInfo, at now: Seconds) {
        record(channel, at: now)
        channels[channel.name]?.askedAt = now
        channels[channel.name]?.answeredAt = now
    }

    /// Adds a sample to a channel's history, and tracks whether it waits for confirms, is in flow control, or has an
    /// open transaction.
    private mutating func record(_ info: ChannelInfo, at now: Seconds) {
        let name = info.name
        channels[name, default: Tracked(info: info)].info = info
        guard info.hasFigures else { return }
        var sample = StatsSample(info.messageStats)
        sample.unacked = info.messagesUnacknowledged.asCount
        channels[name]?.history.record(sample, at: now)

        func track<Value>(_ value: Value, in table: inout [String: Timeline<Value>], while condition: Bool) {
            if condition { table[name, default: Timeline()].append(value, at: now) } else { table[name] = nil }
        }
        track(true, in: &unconfirmed, while: info.confirm == true && info.messagesUnconfirmed.asCount > 0)
        // A channel keeps its history for one more reading after it has left flow control, in case it enters it again.
        let isInFlow = info.state == "flow"
        let wasInFlow = inFlow[name]?.last == true
        track(isInFlow, in: &inFlow, while: isInFlow || wasInFlow)
        let transactionSize = info.messagesUncommitted.asCount + info.acksUncommitted.asCount
        track(transactionSize, in: &uncommitted, while: transactionSize > 0)
    }

    /// Adds the broker's samples to a channel's history. They lack the number of unacknowledged messages, so that is
    /// derived from the counters.
    mutating func record(_ past: KeptCounters, ofChannel name: String, at now: Seconds) {
        guard let latest = channels[name]?.history.last else { return }
        // Deliveries that are neither settled nor held were rejected. It is not known when, so assume that they were
        // all rejected before the broker's oldest sample.
        let rejected = max(0, latest.delivered - latest.settled - latest.unacked)
        channels[name]?.history.prepend(past, at: now) { $0.unacked = max(0, $0.delivered - $0.settled - rejected) }
        channels[name]?.hasPast = true
        channels[name]?.lacksSamples = past.figures.isEmpty
    }

    mutating func forgetCounters() {
        for index in channels.values.indices { channels.values[index].history = Timeline() }
    }

    // MARK: Connections

    mutating func record(_ list: [ConnectionInfo], on broker: BrokerTraits, at now: Seconds) {
        connections.replace(by: list, key: \.name, new: { Connection(info: $0) }) { connection, info in
            connection.record(info)
            // A recent response for this connection alone may be more up to date than the list.
            let hasNewerCount = now - (connection.counted?.at ?? -.infinity) < Self.maxListAge
            let hasRisen = info.channels.asCount > (connection.channels.last ?? 0)
            if info.channels != nil, hasRisen || !hasNewerCount {
                connection.channels.append(info.channels.asCount, at: now)
            }
            // The broker does not count the deliveries to an MQTT client, so the bytes sent stand in for them.
            if info.isMQTT { connection.sent.append((info.sent?.value).asCount, at: now) }
        }
        recordDevices(in: list, at: now)
        recordTurnover(in: list, on: broker, at: now)
    }

    mutating func record(_ links: [Link], ofConnection name: String, at now: Seconds) {
        guard var connection = connections[name] else { return }
        connection.links.replace(by: links, key: \.id, new: { _ in Timeline() }) { history, link in
            history.append(link, at: now)
        }
        connection.askedAt = now
        connections[name] = connection
    }

    mutating func record(channelCount count: Int, ofConnection name: String, at now: Seconds) {
        connections[name]?.record(channelCount: Optional(count).asCount, at: now)
    }

    mutating func record(_ list: [ConnectionInfo], ofUser user: String, at now: Seconds) {
        turnover[user.exact, default: Turnover()].record(list, at: now)
    }

    /// Records an unanswered request about a client as done, so that it is not repeated at once.
    mutating func record(unanswered request: DetailRequest, at now: Seconds) {
        switch request {
        case .channel(let name): channels[name]?.askedAt = now
        case .channelPast(let name):
            channels[name]?.hasPast = true
            channels[name]?.lacksSamples = true
        case .userConnections(let user): record([], ofUser: user, at: now)
        case .channelCount(let name): connections[name]?.isCountRefused = true
        case .links(let name): connections[name]?.askedAt = now
        default: break
        }
    }

    /// Records when each MQTT client ID last connected.
    private mutating func recordDevices(in list: [ConnectionInfo], at now: Seconds) {
        // Keep unlisted MQTT clients for a while, because a new connection is missing from the list for its first few
        // seconds.
        devices = devices.filter { device in
            let lastListedAt = device.value.connectedAt.end
            return now - lastListedAt < Timeline<Int>.maxGap
        }
        for info in list where info.isMQTT {
            guard let name = info.client.given, let connectedAt = info.connectedAt else { continue }
            let id = ObjectID(vhost: info.vhost ?? "", name: name)
            devices[id, default: (info, Timeline())].connectedAt.append(connectedAt, at: now)
        }
    }

    /// Updates what is known of each user's short-lived connections.
    private mutating func recordTurnover(in list: [ConnectionInfo], on broker: BrokerTraits, at now: Seconds) {
        let byUser = Dictionary(grouping: list, by: \.user?.exact)
        turnover = turnover.filter { now - $0.value.lookedAt < Timeline<Int>.maxGap || byUser[$0.key] != nil }
        for case (let user?, let userConnections) in byUser {
            // RabbitMQ's list misses short-lived connections, so each user's connections are requested separately. Here
            // the list only supplies client names.
            if broker.has(.listsConnectionsLate) {
                turnover[user]?.learnNames(userConnections)
            } else {
                turnover[user, default: Turnover()].record(userConnections, at: now)
            }
        }
    }
}

extension ChannelInfo {
    /// False for a channel that is listed without statistics, as a new one is.
    var hasFigures: Bool { messageStats != nil || messagesUnacknowledged != nil }
}
