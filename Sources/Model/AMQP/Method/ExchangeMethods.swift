/// `exchange.declare` (AMQP 0-9-1 §1.6).
package struct ExchangeDeclare: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 10)
    package var exchange: String
    package var type: String
    /// Whether to only check that the exchange exists, without creating it.
    package var passive: Bool
    /// Whether the exchange survives a broker restart.
    package var durable: Bool
    /// Delete the exchange once its last binding is removed.
    package var autoDelete: Bool
    /// Whether the exchange accepts messages only from other exchanges, not from publishers.
    package var `internal`: Bool
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        exchange: String = "", type: String = "", passive: Bool = false, durable: Bool = false,
        autoDelete: Bool = false, `internal`: Bool = false, noWait: Bool = false, arguments: FieldTable = FieldTable()
    ) {
        self.exchange = exchange
        self.type = type
        self.passive = passive
        self.durable = durable
        self.autoDelete = autoDelete
        self.internal = `internal`
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        exchange = try reader.readShortString()
        type = try reader.readShortString()
        let bits = try reader.readUInt8()
        passive = bits & 1 != 0
        durable = bits & 2 != 0
        autoDelete = bits & 4 != 0
        `internal` = bits & 8 != 0
        noWait = bits & 16 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(exchange)
        writer.writeShortString(type)
        var bits: UInt8 = 0
        if passive { bits |= 1 }
        if durable { bits |= 2 }
        if autoDelete { bits |= 4 }
        if `internal` { bits |= 8 }
        if noWait { bits |= 16 }
        writer.write(bits)
        writer.write(arguments)
    }
}

/// `exchange.declare-ok` (AMQP 0-9-1 §1.6).
package struct ExchangeDeclareOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 11)

    package init() {}
}

/// `exchange.delete` (AMQP 0-9-1 §1.6).
package struct ExchangeDelete: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 20)
    package var exchange: String
    /// Whether to delete the exchange only if it has no bindings.
    package var ifUnused: Bool
    /// Whether the peer should send no reply.
    package var noWait: Bool

    package init(exchange: String = "", ifUnused: Bool = false, noWait: Bool = false) {
        self.exchange = exchange
        self.ifUnused = ifUnused
        self.noWait = noWait
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        exchange = try reader.readShortString()
        let bits = try reader.readUInt8()
        ifUnused = bits & 1 != 0
        noWait = bits & 2 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(exchange)
        var bits: UInt8 = 0
        if ifUnused { bits |= 1 }
        if noWait { bits |= 2 }
        writer.write(bits)
    }
}

/// `exchange.delete-ok` (AMQP 0-9-1 §1.6).
package struct ExchangeDeleteOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 21)

    package init() {}
}

/// `exchange.bind` (AMQP 0-9-1 §1.6).
package struct ExchangeBind: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 30)
    /// The exchange that messages are routed to.
    package var destination: String
    /// The exchange that messages are routed from.
    package var source: String
    package var routingKey: String
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        destination: String = "", source: String = "", routingKey: String = "", noWait: Bool = false,
        arguments: FieldTable = FieldTable()
    ) {
        self.destination = destination
        self.source = source
        self.routingKey = routingKey
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        destination = try reader.readShortString()
        source = try reader.readShortString()
        routingKey = try reader.readShortString()
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(destination)
        writer.writeShortString(source)
        writer.writeShortString(routingKey)
        writer.write(UInt8(noWait ? 1 : 0))
        writer.write(arguments)
    }
}

/// `exchange.bind-ok` (AMQP 0-9-1 §1.6).
package struct ExchangeBindOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 31)

    package init() {}
}

/// `exchange.unbind` (AMQP 0-9-1 §1.6).
package struct ExchangeUnbind: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 40)
    /// The exchange that messages are routed to.
    package var destination: String
    /// The exchange that messages are routed from.
    package var source: String
    package var routingKey: String
    /// Whether the peer should send no reply.
    package var noWait: Bool
    package var arguments: FieldTable

    package init(
        destination: String = "", source: String = "", routingKey: String = "", noWait: Bool = false,
        arguments: FieldTable = FieldTable()
    ) {
        self.destination = destination
        self.source = source
        self.routingKey = routingKey
        self.noWait = noWait
        self.arguments = arguments
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        destination = try reader.readShortString()
        source = try reader.readShortString()
        routingKey = try reader.readShortString()
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
        arguments = try reader.readTable()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(destination)
        writer.writeShortString(source)
        writer.writeShortString(routingKey)
        writer.write(UInt8(noWait ? 1 : 0))
        writer.write(arguments)
    }
}

/// `exchange.unbind-ok` (AMQP 0-9-1 §1.6).
package struct ExchangeUnbindOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 40, methodID: 51)

    package init() {}
}
