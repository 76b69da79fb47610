/// `connection.start` (AMQP 0-9-1 §1.4).
package struct ConnectionStart: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 10)
    /// Always 0 in AMQP 0-9-1.
    package var versionMajor: UInt8
    /// Always 9 in AMQP 0-9-1.
    package var versionMinor: UInt8
    /// The server's properties: product, version, capabilities.
    package var serverProperties: FieldTable
    /// SASL mechanisms, separated by spaces.
    package var mechanisms: [UInt8]
    /// Locales, separated by spaces.
    package var locales: [UInt8]

    package init(
        versionMajor: UInt8, versionMinor: UInt8, serverProperties: FieldTable = FieldTable(),
        mechanisms: [UInt8] = [], locales: [UInt8] = []
    ) {
        self.versionMajor = versionMajor
        self.versionMinor = versionMinor
        self.serverProperties = serverProperties
        self.mechanisms = mechanisms
        self.locales = locales
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        versionMajor = try reader.readUInt8()
        versionMinor = try reader.readUInt8()
        serverProperties = try reader.readTable()
        mechanisms = try reader.readLongByteArray()
        locales = try reader.readLongByteArray()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(versionMajor)
        writer.write(versionMinor)
        writer.write(serverProperties)
        writer.write(long: mechanisms)
        writer.write(long: locales)
    }
}

/// `connection.start-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionStartOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 11)
    /// The client's properties: product, version, capabilities.
    package var clientProperties: FieldTable
    /// The SASL mechanism that the client has chosen from those in `connection.start`.
    package var mechanism: String
    package var response: [UInt8]
    package var locale: String

    package init(
        clientProperties: FieldTable = FieldTable(), mechanism: String = "", response: [UInt8] = [],
        locale: String = ""
    ) {
        self.clientProperties = clientProperties
        self.mechanism = mechanism
        self.response = response
        self.locale = locale
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        clientProperties = try reader.readTable()
        mechanism = try reader.readShortString()
        response = try reader.readLongByteArray()
        locale = try reader.readShortString()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(clientProperties)
        writer.writeShortString(mechanism)
        writer.write(long: response)
        writer.writeShortString(locale)
    }
}

/// `connection.secure` (AMQP 0-9-1 §1.4).
package struct ConnectionSecure: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 20)
    package var challenge: [UInt8]

    package init(challenge: [UInt8] = []) {
        self.challenge = challenge
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        challenge = try reader.readLongByteArray()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(long: challenge)
    }
}

/// `connection.secure-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionSecureOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 21)
    package var response: [UInt8]

    package init(response: [UInt8] = []) {
        self.response = response
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        response = try reader.readLongByteArray()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(long: response)
    }
}

/// `connection.tune` (AMQP 0-9-1 §1.4).
package struct ConnectionTune: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 30)
    /// The maximum number of channels; 0 means no limit.
    package var channelMax: UInt16
    /// The maximum frame size in bytes; 0 means no limit.
    package var frameMax: UInt32
    /// Seconds between heartbeats; 0 means none.
    package var heartbeat: UInt16

    package init(channelMax: UInt16 = 0, frameMax: UInt32 = 0, heartbeat: UInt16 = 0) {
        self.channelMax = channelMax
        self.frameMax = frameMax
        self.heartbeat = heartbeat
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        channelMax = try reader.readUInt16()
        frameMax = try reader.readUInt32()
        heartbeat = try reader.readUInt16()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(channelMax)
        writer.write(frameMax)
        writer.write(heartbeat)
    }
}

/// `connection.tune-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionTuneOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 31)
    /// The maximum number of channels; 0 means no limit.
    package var channelMax: UInt16
    /// The maximum frame size in bytes; 0 means no limit.
    package var frameMax: UInt32
    /// Seconds between heartbeats; 0 means none.
    package var heartbeat: UInt16

    package init(channelMax: UInt16 = 0, frameMax: UInt32 = 0, heartbeat: UInt16 = 0) {
        self.channelMax = channelMax
        self.frameMax = frameMax
        self.heartbeat = heartbeat
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        channelMax = try reader.readUInt16()
        frameMax = try reader.readUInt32()
        heartbeat = try reader.readUInt16()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(channelMax)
        writer.write(frameMax)
        writer.write(heartbeat)
    }
}

/// `connection.open` (AMQP 0-9-1 §1.4).
package struct ConnectionOpen: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 40)
    package var virtualHost: String

    package init(virtualHost: String = "") {
        self.virtualHost = virtualHost
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        virtualHost = try reader.readShortString()
        _ = try reader.readShortBytes()  // A reserved field.
        _ = try reader.readUInt8()  // A reserved field.
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(virtualHost)
        writer.write(UInt8(0))  // A reserved field.
        writer.write(UInt8(0))  // A reserved field.
    }
}

/// `connection.open-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionOpenOK: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 41)

    package init() {}

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        _ = try reader.readShortBytes()  // A reserved field.
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(0))  // A reserved field.
    }
}

/// `connection.close` (AMQP 0-9-1 §1.4).
package struct ConnectionClose: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 50)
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

/// `connection.close-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionCloseOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 51)

    package init() {}
}

/// `connection.blocked` (AMQP 0-9-1 §1.4).
package struct ConnectionBlocked: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 60)
    /// The resource alarm that blocks publishers, as text.
    package var reason: String

    package init(reason: String = "") {
        self.reason = reason
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        reason = try reader.readShortString()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.writeShortString(reason)
    }
}

/// `connection.unblocked` (AMQP 0-9-1 §1.4).
package struct ConnectionUnblocked: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 61)

    package init() {}
}

/// `connection.update-secret` (AMQP 0-9-1 §1.4).
package struct ConnectionUpdateSecret: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 70)
    package var newSecret: [UInt8]
    /// Why the secret is replaced.
    package var reason: String

    package init(newSecret: [UInt8] = [], reason: String = "") {
        self.newSecret = newSecret
        self.reason = reason
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        newSecret = try reader.readLongByteArray()
        reason = try reader.readShortString()
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(long: newSecret)
        writer.writeShortString(reason)
    }
}

/// `connection.update-secret-ok` (AMQP 0-9-1 §1.4).
package struct ConnectionUpdateSecretOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 10, methodID: 71)

    package init() {}
}
