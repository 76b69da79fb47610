/// `queue.declare` (AMQP 0-9-1 §1.7).
package struct QueueDeclare: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 10)
    package var queue: String
    /// Whether to only check that the queue exists, without creating it.
    package var passive: Bool
    /// Whether the queue survives a broker restart.
    package var durable: Bool
    /// Only this connection may use the queue.
    package var exclusive: Bool
    /// Delete the queue once its last consumer is gone.
    package var autoDelete: Bool
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        queue: String = "", passive: Bool = false, durable: Bool = false, exclusive: Bool = false,
        autoDelete: Bool = false, noWait: Bool = false, arguments: FieldTable = FieldTable()
    ) {
        self.queue = queue
        self.passive = passive
        self.durable = durable
        self.exclusive = exclusive
        self.autoDelete = autoDelete
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        let bits = try reader.readUInt8()  // The flags share one byte, the first flag in the lowest bit.
        passive = bits & 1 != 0
        durable = bits & 2 != 0
        exclusive = bits & 4 != 0
        autoDelete = bits & 8 != 0
        noWait = bits & 16 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        var bits: UInt8 = 0  // The flags share one byte, the first flag in the lowest bit.
        if passive { bits |= 1 }
        if durable { bits |= 2 }
        if exclusive { bits |= 4 }
        if autoDelete { bits |= 8 }
        if noWait { bits |= 16 }
        writer.write(bits)
        writer.write(arguments)
    }
}

/// `queue.declare-ok` (AMQP 0-9-1 §1.7).
package struct QueueDeclareOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 11)
    package var queue: String
    /// The number of ready messages in the queue.
    package var messageCount: UInt32
    package var consumerCount: UInt32

    package init(queue: String = "", messageCount: UInt32 = 0, consumerCount: UInt32 = 0) {
        self.queue = queue
        self.messageCount = messageCount
        self.consumerCount = consumerCount
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        queue = try reader.readShortString()
        messageCount = try reader.readUInt32()
        consumerCount = try reader.readUInt32()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(queue)
        writer.write(messageCount)
        writer.write(consumerCount)
    }
}

/// `queue.bind` (AMQP 0-9-1 §1.7).
package struct QueueBind: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 20)
    package var queue: String
    package var exchange: String
    package var routingKey: String
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        queue: String = "", exchange: String = "", routingKey: String = "", noWait: Bool = false,
        arguments: FieldTable = FieldTable()
    ) {
        self.queue = queue
        self.exchange = exchange
        self.routingKey = routingKey
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
        writer.write(UInt8(noWait ? 1 : 0))
        writer.write(arguments)
    }
}

/// `queue.bind-ok` (AMQP 0-9-1 §1.7).
package struct QueueBindOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 21)

    package init() {}
}

/// `queue.purge` (AMQP 0-9-1 §1.7).
package struct QueuePurge: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 30)
    package var queue: String
    /// Whether the peer should send no reply.
    package var noWait: Bool

    package init(queue: String = "", noWait: Bool = false) {
        self.queue = queue
        self.noWait = noWait
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        writer.write(UInt8(noWait ? 1 : 0))
    }
}

/// `queue.purge-ok` (AMQP 0-9-1 §1.7).
package struct QueuePurgeOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 31)
    /// The number of messages that were removed.
    package var messageCount: UInt32

    package init(messageCount: UInt32 = 0) {
        self.messageCount = messageCount
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        messageCount = try reader.readUInt32()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(messageCount)
    }
}

/// `queue.delete` (AMQP 0-9-1 §1.7).
package struct QueueDelete: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 40)
    package var queue: String
    /// Whether to delete the queue only if it has no consumers.
    package var ifUnused: Bool
    /// Whether to delete the queue only if it has no messages.
    package var ifEmpty: Bool
    /// Whether the peer should send no reply.
    package var noWait: Bool

    package init(queue: String = "", ifUnused: Bool = false, ifEmpty: Bool = false, noWait: Bool = false) {
        self.queue = queue
        self.ifUnused = ifUnused
        self.ifEmpty = ifEmpty
        self.noWait = noWait
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        let bits = try reader.readUInt8()  // The flags share one byte, the first flag in the lowest bit.
        ifUnused = bits & 1 != 0
        ifEmpty = bits & 2 != 0
        noWait = bits & 4 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        var bits: UInt8 = 0  // The flags share one byte, the first flag in the lowest bit.
        if ifUnused { bits |= 1 }
        if ifEmpty { bits |= 2 }
        if noWait { bits |= 4 }
        writer.write(bits)
    }
}

/// `queue.delete-ok` (AMQP 0-9-1 §1.7).
package struct QueueDeleteOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 41)
    /// The number of messages that were deleted with the queue.
    package var messageCount: UInt32

    package init(messageCount: UInt32 = 0) {
        self.messageCount = messageCount
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        messageCount = try reader.readUInt32()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(messageCount)
    }
}

/// `queue.unbind` (AMQP 0-9-1 §1.7).
package struct QueueUnbind: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 50)
    package var queue: String
    package var exchange: String
    package var routingKey: String
    package var arguments: FieldTable

    package init(
        queue: String = "", exchange: String = "", routingKey: String = "", arguments: FieldTable = FieldTable()
    ) {
        self.queue = queue
        self.exchange = exchange
        self.routingKey = routingKey
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
        writer.write(arguments)
    }
}

/// `queue.unbind-ok` (AMQP 0-9-1 §1.7).
package struct QueueUnbindOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 50, methodID: 51)

    package init() {}
}
