/// `basic.return` (AMQP 0-9-1 §1.8).
public struct BasicReturn: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 50)
    /// Why the message was returned, as the raw value of a `ReplyCode`.
    public var replyCode: UInt16
    /// The reason as text, such as "NO_ROUTE".
    public var replyText: String
    /// The exchange that the message is published to; empty for the default exchange.
    public var exchange: String
    /// The routing key that the publisher gave the message.
    public var routingKey: String

    /// A broker sends this before the content of a mandatory message that it cannot route.
    public init(replyCode: UInt16 = 0, replyText: String = "", exchange: String = "", routingKey: String = "") {
        self.replyCode = replyCode
        self.replyText = replyText
        self.exchange = exchange
        self.routingKey = routingKey
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        replyCode = try reader.readUInt16()
        replyText = try reader.readShortString()
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(replyCode)
        writer.writeShortString(replyText)
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
    }
}

/// `basic.deliver` (AMQP 0-9-1 §1.8).
public struct BasicDeliver: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 60)
    /// The consumer's name on its channel.
    public var consumerTag: String
    /// The sequence number of the delivery on its channel.
    public var deliveryTag: UInt64
    /// Whether the message was delivered before.
    public var redelivered: Bool
    /// The exchange that the message is published to; empty for the default exchange.
    public var exchange: String
    /// The routing key that the publisher gave the message.
    public var routingKey: String

    /// A broker sends this before the content of each message that it pushes to a consumer.
    public init(
        consumerTag: String = "", deliveryTag: UInt64, redelivered: Bool = false, exchange: String = "",
        routingKey: String = ""
    ) {
        self.consumerTag = consumerTag
        self.deliveryTag = deliveryTag
        self.redelivered = redelivered
        self.exchange = exchange
        self.routingKey = routingKey
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        consumerTag = try reader.readShortString()
        deliveryTag = try reader.readUInt64()
        let bits = try reader.readUInt8()
        redelivered = bits & 1 != 0
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(consumerTag)
        writer.write(deliveryTag)
        writer.write(UInt8(redelivered ? 1 : 0))
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
    }
}

/// `basic.get` (AMQP 0-9-1 §1.8).
public struct BasicGet: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 70)
    /// The queue to take a message from.
    public var queue: String
    /// Whether a message counts as acknowledged as soon as it is sent.
    public var noAck: Bool

    /// A client sends this to fetch one message without a consumer.
    public init(queue: String = "", noAck: Bool = false) {
        self.queue = queue
        self.noAck = noAck
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        queue = try reader.readShortString()
        let bits = try reader.readUInt8()
        noAck = bits & 1 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(queue)
        writer.write(UInt8(noAck ? 1 : 0))
    }
}

/// `basic.get-ok` (AMQP 0-9-1 §1.8).
public struct BasicGetOK: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 71)
    /// The sequence number of the delivery on its channel.
    public var deliveryTag: UInt64
    /// Whether the message was delivered before.
    public var redelivered: Bool
    /// The exchange that the message is published to; empty for the default exchange.
    public var exchange: String
    /// The routing key that the publisher gave the message.
    public var routingKey: String
    /// Messages left in the queue.
    public var messageCount: UInt32

    /// A broker answers `basic.get` with this, followed by the content, if the queue has a message.
    public init(
        deliveryTag: UInt64, redelivered: Bool = false, exchange: String = "", routingKey: String = "",
        messageCount: UInt32 = 0
    ) {
        self.deliveryTag = deliveryTag
        self.redelivered = redelivered
        self.exchange = exchange
        self.routingKey = routingKey
        self.messageCount = messageCount
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        deliveryTag = try reader.readUInt64()
        let bits = try reader.readUInt8()
        redelivered = bits & 1 != 0
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
        messageCount = try reader.readUInt32()
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(deliveryTag)
        writer.write(UInt8(redelivered ? 1 : 0))
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
        writer.write(messageCount)
    }
}

/// `basic.get-empty` (AMQP 0-9-1 §1.8).
public struct BasicGetEmpty: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 72)

    /// A broker answers `basic.get` with this if the queue is empty. Its only argument is a reserved field.
    public init() {}

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readShortBytes()  // A reserved field.
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(0))  // A reserved field.
    }
}

/// `basic.ack` (AMQP 0-9-1 §1.8).
public struct BasicAck: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 80)
    /// The sequence number of the delivery on its channel.
    public var deliveryTag: UInt64
    /// Whether this also covers all earlier deliveries on the channel.
    public var multiple: Bool

    /// A client sends this to acknowledge deliveries, and a broker to confirm publishes.
    public init(deliveryTag: UInt64, multiple: Bool = false) {
        self.deliveryTag = deliveryTag
        self.multiple = multiple
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        deliveryTag = try reader.readUInt64()
        let bits = try reader.readUInt8()
        multiple = bits & 1 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(deliveryTag)
        writer.write(UInt8(multiple ? 1 : 0))
    }
}

/// `basic.reject` (AMQP 0-9-1 §1.8).
public struct BasicReject: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 90)
    /// The sequence number of the delivery on its channel.
    public var deliveryTag: UInt64
    /// Requeue the message instead of dropping or dead-lettering it.
    public var requeue: Bool

    /// A client sends this to refuse one delivery. By default the message is requeued.
    public init(deliveryTag: UInt64, requeue: Bool = true) {
        self.deliveryTag = deliveryTag
        self.requeue = requeue
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        deliveryTag = try reader.readUInt64()
        let bits = try reader.readUInt8()
        requeue = bits & 1 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(deliveryTag)
        writer.write(UInt8(requeue ? 1 : 0))
    }
}

/// `basic.recover-async` (AMQP 0-9-1 §1.8).
public struct BasicRecoverAsync: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 100)
    /// Requeue the messages instead of redelivering them to the same consumer.
    public var requeue: Bool

    /// A client sends this to get its unacknowledged messages again. The broker does not reply.
    public init(requeue: Bool = false) {
        self.requeue = requeue
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        requeue = bits & 1 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(requeue ? 1 : 0))
    }
}

/// `basic.recover` (AMQP 0-9-1 §1.8).
public struct BasicRecover: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 110)
    /// Requeue the messages instead of redelivering them to the same consumer.
    public var requeue: Bool

    /// A client sends this to get its unacknowledged messages again. The broker replies with `basic.recover-ok`.
    public init(requeue: Bool = false) {
        self.requeue = requeue
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        requeue = bits & 1 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(requeue ? 1 : 0))
    }
}

/// `basic.recover-ok` (AMQP 0-9-1 §1.8).
public struct BasicRecoverOK: EmptyMethod, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 111)

    /// The method has no arguments.
    public init() {}
}

/// `basic.nack` (AMQP 0-9-1 §1.8).
public struct BasicNack: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 120)
    /// The sequence number of the delivery on its channel.
    public var deliveryTag: UInt64
    /// Whether this also covers all earlier deliveries on the channel.
    public var multiple: Bool
    /// Requeue the messages instead of dropping or dead-lettering them.
    public var requeue: Bool

    /// A client sends this to refuse deliveries, and a broker to refuse publishes.
    public init(deliveryTag: UInt64, multiple: Bool = false, requeue: Bool = true) {
        self.deliveryTag = deliveryTag
        self.multiple = multiple
        self.requeue = requeue
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        deliveryTag = try reader.readUInt64()
        let bits = try reader.readUInt8()
        multiple = bits & 1 != 0
        requeue = bits & 2 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(deliveryTag)
        let multipleBit: UInt8 = multiple ? 1 : 0
        let requeueBit: UInt8 = requeue ? 2 : 0
        writer.write(multipleBit | requeueBit)
    }
}

/// `basic.publish` (AMQP 0-9-1 §1.8).
public struct BasicPublish: MethodPayload, Hashable, Sendable {
    /// The class and method numbers from the specification.
    public static let id = MethodID(classID: 60, methodID: 40)
    /// The exchange that the message is published to; empty for the default exchange.
    public var exchange: String
    /// The routing key that the publisher gave the message.
    public var routingKey: String
    /// Whether the broker returns the message if it cannot be routed to any queue.
    public var mandatory: Bool
    /// Whether the broker returns the message if it cannot be delivered to a consumer at once.
    public var immediate: Bool

    /// A client sends this before the content of each message.
    public init(exchange: String = "", routingKey: String = "", mandatory: Bool = false, immediate: Bool = false) {
        self.exchange = exchange
        self.routingKey = routingKey
        self.mandatory = mandatory
        self.immediate = immediate
    }

    /// - Throws: If the arguments are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readUInt16()  // A reserved field.
        exchange = try reader.readShortString()
        routingKey = try reader.readShortString()
        let bits = try reader.readUInt8()
        mandatory = bits & 1 != 0
        immediate = bits & 2 != 0
    }

    /// Writes the arguments that follow the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt16(0))  // A reserved field.
        writer.writeShortString(exchange)
        writer.writeShortString(routingKey)
        let mandatoryBit: UInt8 = mandatory ? 1 : 0
        let immediateBit: UInt8 = immediate ? 2 : 0
        writer.write(mandatoryBit | immediateBit)
    }
}
