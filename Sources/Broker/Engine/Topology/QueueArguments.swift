internal import WarrenAMQP

/// The optional arguments of `queue.declare` (RabbitMQ, "Queues": optional arguments). Unknown arguments are kept and
/// shown but change nothing, as in RabbitMQ.
enum QueueArguments {
    static let type = "x-queue-type"
    static let maxPriority = "x-max-priority"
    static let singleActiveConsumer = "x-single-active-consumer"
    /// `mode`, `version` and `inMemory` tell RabbitMQ how to store messages. They have no effect in Warren, where every
    /// queue moves its backlog to disk automatically.
    private static let mode = "x-queue-mode"
    private static let version = "x-queue-version"
    private static let inMemory = ["x-max-in-memory-length", "x-max-in-memory-bytes"]

    private static let lengths = ["x-max-length", "x-max-length-bytes"]
    private static let deadLetters = [DeadLetterTarget.exchangeArgument, DeadLetterTarget.routingKeyArgument]
    private static let classicOnly = [maxPriority, mode, version, "x-queue-master-locator"]
    private static let quorumOnly =
        [QuorumSettings.groupSize, QuorumSettings.deliveryLimit, QuorumSettings.deadLetterStrategy] + inMemory
    private static let streamOnly = ["x-max-age", "x-stream-max-segment-size-bytes", "x-initial-cluster-size"]

    /// Arguments that must be the same when a queue is declared again, in the order in which RabbitMQ compares them.
    static func compared(isQuorum: Bool) -> [String] { isQuorum ? comparedOfQuorumQueues : comparedOfClassicQueues }

    private static let comparedOfClassicQueues: [String] = [
        ["x-expires", "x-message-ttl"], deadLetters, lengths,
        [maxPriority, "x-overflow", mode, version, singleActiveConsumer, type],
    ].flatMap { $0 }
    private static let comparedOfQuorumQueues: [String] = [
        deadLetters, [QuorumSettings.deadLetterStrategy, "x-expires"], lengths, inMemory,
        ["x-overflow", singleActiveConsumer, type, QuorumSettings.groupSize, QuorumSettings.deliveryLimit],
        ["x-message-ttl", QuorumSettings.leaderLocator],
    ].flatMap { $0 }

    /// Validates the arguments of a new queue. Throws if RabbitMQ would refuse them, or if they declare a stream, which
    /// Warren does not support.
    static func check(_ definition: QueueDefinition, queue: String, virtualHost: String) throws(ProtocolException) {
        let isQuorum = definition.isQuorum
        // Arguments that belong to other queue types are refused whatever their values, but only after the remaining
        // arguments have been checked.
        let foreignNames = (isQuorum ? classicOnly : quorumOnly) + streamOnly
        let ownArguments = FieldTable(definition.arguments.pairs.filter { !foreignNames.contains($0.name) })
        let reader = ArgumentReader(ownArguments, queue: queue, virtualHost: virtualHost)
        // The results are discarded: the arguments are parsed only to throw if one is invalid.
        _ = try DeadLetterTarget(definition.arguments, queue: queue, virtualHost: virtualHost)
        try checkType(reader)
        _ = try QueueLimits(definition.arguments, queue: queue, virtualHost: virtualHost)
        try checkSimpleValues(reader)
        if isQuorum { try QuorumSettings.check(reader) }
        let allArgumentsReader = ArgumentReader(definition.arguments, queue: queue, virtualHost: virtualHost)
        try allArgumentsReader.refuse(foreignNames, isQuorum: isQuorum)
        // A quorum queue must also be durable, and neither exclusive nor auto-delete.
        if isQuorum { try QuorumSettings.check(definition, queue: queue, virtualHost: virtualHost) }
    }

    /// Checks the arguments that are a single number, word or flag and have no parser of their own.
    private static func checkSimpleValues(_ reader: ArgumentReader) throws(ProtocolException) {
        for name in inMemory { _ = try reader.count(name) }
        if let highest = try reader.count(maxPriority), highest > UInt8.max {
            throw reader.invalid(maxPriority, "{max_value_exceeded,\(highest)}")
        }
        if let name = try reader.text(mode), name != "default", name != "lazy" {
            throw reader.invalid(mode, "\"unsupported queue mode '\(name)'\"")
        }
        if let number = try reader.count(version), number != 1, number != 2 {
            throw reader.invalid(version, "\"unsupported queue version '\(number)'\"")
        }
        _ = try reader.boolean(singleActiveConsumer)
    }

    private static func checkType(_ reader: ArgumentReader) throws(ProtocolException) {
        switch try reader.text(type) {
        case nil, "classic", QuorumSettings.type: break
        case "stream":
            throw .notImplemented(
                "queue type 'stream' is not implemented: Warren has no streams. Use a quorum queue, or RabbitMQ")
        case let other?: throw reader.invalid(type, "\"unsupported queue type '\(other)'\"")
        }
    }
}

/// The optional arguments of `basic.consume`.
enum ConsumerArguments {
    static let priority = "x-priority"
    static let cancelOnFailover = "x-cancel-on-ha-failover"

    /// Throws for arguments that RabbitMQ refuses.
    static func check(_ arguments: FieldTable, of queue: Queue) throws(ProtocolException) {
        let reader = ArgumentReader(arguments, queue: queue.name, virtualHost: queue.virtualHost.name)
        let isQuorum = queue.quorum != nil
        let unsupportedNames = isQuorum ? ["x-stream-offset", cancelOnFailover] : ["x-stream-offset"]
        try reader.refuse(unsupportedNames, isQuorum: isQuorum)
        // These are read only to throw if one has the wrong type.
        _ = try reader.integer(priority)
        _ = try reader.boolean(cancelOnFailover)
    }
}

/// The optional arguments of `exchange.declare` that Warren acts on.
enum ExchangeArguments {
    static let alternate = "alternate-exchange"

    /// Arguments that must be the same when an exchange is declared again.
    static let compared = [alternate]
}
