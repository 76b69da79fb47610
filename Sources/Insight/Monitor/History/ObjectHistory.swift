package import WarrenManagementModel

/// An object other than a queue whose samples are kept.
package enum TrackedObject: Hashable, Sendable {
    case exchange(ObjectID)
    /// A client connection, by its name.
    case connection(String)
    /// A channel, by its name.
    case channel(String)
    /// A node, by its name.
    case node(String)
}

/// The rates and the level of an object at one moment. `nil` means not provided.
package struct ObjectPoint: Hashable, Sendable {
    /// When the sample was taken, on the monitor's clock.
    package var time: Duration
    /// What came in per second: messages published to an exchange or on a channel, bytes received on a connection.
    package var incoming: Double?
    /// What went out per second: messages routed by an exchange or delivered on a channel, bytes sent on a connection.
    package var outgoing: Double?
    /// A channel's publisher confirms per second.
    package var confirmed: Double?
    /// A channel's acknowledgements per second.
    package var acknowledged: Double?
    /// How full the object is: a channel's unacknowledged deliveries, a node's memory in bytes.
    package var level: Double?
    /// A node's free disk space in bytes.
    package var freeDisk: Double?
}

extension TrackedObject {
    static func point(_ exchange: ExchangeInfo, at time: Duration) -> ObjectPoint {
        // RabbitMQ leaves out the rate of an event that never happened. So if it reports either figure, a missing rate
        // is 0 rather than unknown.
        let isUsed = exchange.publishIn != nil || exchange.publishOut != nil
        let rateIfMissing: Double? = isUsed ? 0 : nil
        return ObjectPoint(
            time: time, incoming: exchange.publishIn?.rate ?? rateIfMissing,
            outgoing: exchange.publishOut?.rate ?? rateIfMissing)
    }

    static func point(_ connection: ConnectionInfo, at time: Duration) -> ObjectPoint {
        ObjectPoint(time: time, incoming: connection.received?.rate, outgoing: connection.sent?.rate)
    }

    static func point(_ channel: ChannelInfo, at time: Duration) -> ObjectPoint {
        let stats = channel.messageStats
        return ObjectPoint(
            time: time, incoming: stats?.publish?.rate, outgoing: stats?.deliverGet?.rate,
            confirmed: stats?.confirm?.rate, acknowledged: stats?.ack?.rate,
            level: channel.messagesUnacknowledged.map(Double.init))
    }

    static func point(_ node: NodeInfo, at time: Duration) -> ObjectPoint {
        ObjectPoint(time: time, level: node.memUsed.map(Double.init), freeDisk: node.diskFree.map(Double.init))
    }
}

extension History {
    /// Adds a sample of each of these exchanges, and forgets the other exchanges.
    package mutating func record(exchanges: [ExchangeInfo], at time: Duration) {
        func sample(_ exchange: ExchangeInfo) -> ObjectPoint { TrackedObject.point(exchange, at: time) }
        func isExchange(_ object: TrackedObject) -> Bool { if case .exchange = object { true } else { false } }
        record(exchanges, as: { .exchange($0.id) }, sample, isKind: isExchange)
    }

    /// Adds a sample of each of these connections, and forgets the other connections.
    package mutating func record(connections: [ConnectionInfo], at time: Duration) {
        func sample(_ connection: ConnectionInfo) -> ObjectPoint { TrackedObject.point(connection, at: time) }
        func isConnection(_ object: TrackedObject) -> Bool { if case .connection = object { true } else { false } }
        record(connections, as: { .connection($0.name) }, sample, isKind: isConnection)
    }

    /// Adds a sample of each of these channels, and forgets the other channels.
    package mutating func record(channels: [ChannelInfo], at time: Duration) {
        func sample(_ channel: ChannelInfo) -> ObjectPoint { TrackedObject.point(channel, at: time) }
        func isChannel(_ object: TrackedObject) -> Bool { if case .channel = object { true } else { false } }
        record(channels, as: { .channel($0.name) }, sample, isKind: isChannel)
    }

    /// Adds a sample of each of these nodes, and forgets the other nodes.
    mutating func record(nodes: [NodeInfo], at time: Duration) {
        func sample(_ node: NodeInfo) -> ObjectPoint { TrackedObject.point(node, at: time) }
        func isNode(_ object: TrackedObject) -> Bool { if case .node = object { true } else { false } }
        record(nodes, as: { .node($0.name) }, sample, isKind: isNode)
    }
}
