/// `channel.open` (AMQP 0-9-1 §1.5).
package struct ChannelOpen: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 10)

    package init() {}

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readShortBytes()  // A reserved field.
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(0))  // A reserved field.
    }
}

/// `channel.open-ok` (AMQP 0-9-1 §1.5).
package struct ChannelOpenOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 11)

    package init() {}

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readLongBytes()  // A reserved field.
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt32(0))  // A reserved field.
    }
}

/// `channel.flow` (AMQP 0-9-1 §1.5).
package struct ChannelFlow: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 20)
    /// True to resume deliveries on the channel, false to pause them.
    package var active: Bool

    package init(active: Bool = false) {
        self.active = active
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        active = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(active ? 1 : 0))
    }
}

/// `channel.flow-ok` (AMQP 0-9-1 §1.5).
package struct ChannelFlowOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 21)
    /// Whether deliveries on the channel are now running rather than paused.
    package var active: Bool

    package init(active: Bool = false) {
        self.active = active
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        active = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(active ? 1 : 0))
    }
}

/// `channel.close` (AMQP 0-9-1 §1.5).
package struct ChannelClose: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 40)
    package var replyCode: UInt16
    package var replyText: String
    /// The class id of the method that caused the close, or 0 if no method did.
    package var classID: UInt16
    /// The id of the method that caused the close, or 0 if no method did.
    package var methodID: UInt16

    package init(replyCode: UInt16 = 0, replyText: String = "", classID: UInt16 = 0, methodID: UInt16 = 0) {
        self.replyCode = replyCode
        self.replyText = replyText
        self.classID = classID
        self.methodID = methodID
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        replyCode = try reader.readUInt16()
        replyText = try reader.readShortString()
        classID = try reader.readUInt16()
        methodID = try reader.readUInt16()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(replyCode)
        writer.writeShortString(replyText)
        writer.write(classID)
        writer.write(methodID)
    }
}

/// `channel.close-ok` (AMQP 0-9-1 §1.5).
package struct ChannelCloseOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 20, methodID: 41)

    package init() {}
}
