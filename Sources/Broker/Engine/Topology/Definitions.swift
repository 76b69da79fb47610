internal import WarrenAMQP

/// The settings of a declared queue. Declaring it again must use the same ones (AMQP 0-9-1, `queue.declare`).
struct QueueDefinition: Hashable, Sendable {
    var isDurable: Bool
    /// Deleted when its last consumer is gone.
    var isAutoDelete: Bool
    /// The only connection that may use the queue; the queue is deleted with it.
    var exclusiveOwner: ConnectionID?
    /// In a cluster, the node that holds the queue's messages, set by the node that proposes the declaration. A
    /// redeclaration must have the same home only if the queue is exclusive.
    var home: QueueHome?
    /// The initial members of a quorum queue, as ascending node numbers. Set by the node that proposes the declaration,
    /// and ignored in a redeclaration.
    var members: [UInt32] = []
    /// The initial mirrors, which are all in sync because the queue is empty. Set by the node that proposes the
    /// declaration, and ignored in a redeclaration.
    var mirrors: [QueueHome] = []
    var arguments: FieldTable

    var isQuorum: Bool { arguments[QueueArguments.type]?.text == QuorumSettings.type }

    /// The highest message priority that the queue supports; 0 if it is not a priority queue.
    var maxPriority: UInt8 { UInt8(clamping: arguments[QueueArguments.maxPriority]?.integer ?? 0) }
    /// Whether only one consumer at a time gets deliveries (RabbitMQ, "Consumers": single active consumer).
    var hasSingleActiveConsumer: Bool { arguments[QueueArguments.singleActiveConsumer] == .boolean(true) }

    init(
        isDurable: Bool = false, isAutoDelete: Bool = false, exclusiveOwner: ConnectionID? = nil,
        arguments: FieldTable = FieldTable()
    ) {
        self.isDurable = isDurable
        self.isAutoDelete = isAutoDelete
        self.exclusiveOwner = exclusiveOwner
        self.arguments = arguments
    }
}

/// The settings of a declared exchange.
struct ExchangeDefinition: Hashable, Sendable {
    var kind: ExchangeKind
    var isDurable: Bool
    /// Deleted when its last binding is gone.
    var isAutoDelete: Bool
    /// Takes messages from other exchanges only.
    var isInternal: Bool
    var arguments: FieldTable

    init(
        kind: ExchangeKind, isDurable: Bool = false, isAutoDelete: Bool = false, isInternal: Bool = false,
        arguments: FieldTable = FieldTable()
    ) {
        self.kind = kind
        self.isDurable = isDurable
        self.isAutoDelete = isAutoDelete
        self.isInternal = isInternal
        self.arguments = arguments
    }
}

/// Identifies a connection. A node never reuses an id while it runs.
package struct ConnectionID: Hashable, Comparable, Sendable {
    /// Counts from 1 in the order in which connections were accepted.
    package let rawValue: UInt64

    init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Older connections are smaller.
    package static func < (left: ConnectionID, right: ConnectionID) -> Bool { left.rawValue < right.rawValue }
}
