/// `basic.qos` (AMQP 0-9-1 §1.8).
package struct BasicQos: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 10)
    /// Prefetch window in bytes; 0 means no limit.
    package var prefetchSize: UInt32
    /// Prefetch window in messages; 0 means no limit.
    package var prefetchCount: UInt16
    /// Whether the limit is shared by the whole channel instead of applying to each consumer (as RabbitMQ defines it).
    package var global: Bool

    package init(prefetchSize: UInt32 = 0, prefetchCount: UInt16 = 0, global: Bool = false) {
        self.prefetchSize = prefetchSize
        self.prefetchCount = prefetchCount
        self.global = global
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        prefetchSize = try reader.readUInt32()
        prefetchCount = try reader.readUInt16()
        let bits = try reader.readUInt8()
        global = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(prefetchSize)
        writer.write(prefetchCount)
        writer.write(UInt8(global ? 1 : 0))
    }
}

/// `basic.qos-ok` (AMQP 0-9-1 §1.8).
package struct BasicQosOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 11)

    package init() {}
}

/// `basic.consume` (AMQP 0-9-1 §1.8).
package struct BasicConsume: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 20)
    package var queue: String
    package var consumerTag: String
    /// Do not deliver messages that this connection published.
    package var noLocal: Bool
    /// Whether a message counts as acknowledged as soon as it is sent.
    package var noAck: Bool
    /// No other consumer may read the queue.
    package var exclusive: Bool
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        queue: String = "", consumerTag: String = "", noLocal: Bool = false, noAck: Bool = false,
        exclusive: Bool = false, noWait: Bool = false, arguments: FieldTable = FieldTable()
    ) {
        self.queue = queue
        self.consumerTag = consumerTag
        self.noLocal = noLocal
        self.noAck = noAck
        self.exclusive = exclusive
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        consumerTag = try reader.readShortString()
        let bits = try reader.readUInt8()
        noLocal = bits & 1 != 0
        noAck = bits & 2 != 0
        exclusive = bits & 4 != 0
        noWait = bits & 8 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        writer.writeShortString(consumerTag)
        var bits: UInt8 = 0
        if noLocal { bits |= 1 }
        if noAck { bits |= 2 }
        if exclusive { bits |= 4 }
        if noWait { bits |= 8 }
        writer.write(bits)
        writer.write(arguments)
    }
}

/// `basic.consume-ok` (AMQP 0-9-1 §1.8).
package struct BasicConsumeOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 21)
    package var consumerTag: String

    package init(consumerTag: String = "") {
        self.consumerTag = consumerTag
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        consumerTag = try reader.readShortString()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(consumerTag)
    }
}

/// `basic.cancel` (AMQP 0-9-1 §1.8).
package struct BasicCancel: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 30)
    package var consumerTag: String
    /// Whether the peer should send no reply.
    package var noWait: Bool

    package init(consumerTag: String = "", noWait: Bool = false) {
        self.consumerTag = consumerTag
        self.noWait = noWait
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        consumerTag = try reader.readShortString()
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(consumerTag)
        writer.write(UInt8(noWait ? 1 : 0))
    }
}

/// `basic.cancel-ok` (AMQP 0-9-1 §1.8).
package struct BasicCancelOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 60, methodID: 31)
    package var consumerTag: String

    package init(consumerTag: String = "") {
        self.consumerTag = consumerTag
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        consumerTag = try reader.readShortString()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(consumerTag)
    }
}
