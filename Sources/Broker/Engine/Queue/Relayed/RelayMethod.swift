internal import WarrenAMQP

/// A publish on a relay. It is like `basic.publish`, but names the queues, because the node of the client has already
/// routed it. No client may send it.
///
///     0   class, method    4 bytes
///     4   kind             2 bytes    `PublishKind`
///     6   size of the key  2 bytes
///     8   the key as `MessageRecord` has it, then the ids of the queues, 8 bytes each
enum RelayPublish {
    static let id = MethodID(classID: 60, methodID: 0xFF01)

    static func encode(
        key: UnsafeRawBufferPointer, queues: [UInt64], kind: PublishKind, into writer: inout WireWriter
    ) {
        writer.write(id.rawValue)
        writer.write(kind.rawValue)
        writer.write(UInt16(truncatingIfNeeded: key.count))
        writer.write(key)
        for queue in queues { writer.write(queue) }
    }

    /// Reads the payload of a method frame; nil if it is malformed.
    static func decode(
        _ payload: UnsafeRawBufferPointer
    ) -> (key: UnsafeRawBufferPointer, queues: [UInt64], kind: PublishKind)? {
        var reader = WireReader(payload)
        // Skip the class and method ids.
        guard (try? reader.readUInt32()) != nil else { return nil }
        guard let kind = try? PublishKind(rawValue: reader.readUInt16()) else { return nil }
        guard let keyBytes = try? reader.readUInt16(), let key = try? reader.readBytes(Int(keyBytes)) else {
            return nil
        }
        let isKeyWellFormed = PublishMethod(key: key) != nil
        guard isKeyWellFormed else { return nil }
        // The rest must be one or more queue ids.
        guard reader.remaining > 0, reader.remaining.isMultiple(of: MemoryLayout<UInt64>.size) else { return nil }
        var queues: [UInt64] = []
        while reader.remaining > 0 {
            guard let queue = try? reader.readUInt64() else { return nil }
            queues.append(queue)
        }
        return (key, queues, kind)
    }
}

/// Separates the transactions that a node sends over a relay: all publishes since the previous mark belong to
/// `transaction`. No client may send it.
///
///     0   class, method    4 bytes
///     4   transaction      8 bytes
///     12  is repeated      1 byte
struct RelayMark: MethodPayload {
    static let id = MethodID(classID: 60, methodID: 0xFF02)

    let transaction: UInt64
    /// Whether the transaction may have been sent before. If so, the home may have delivered its messages and then lost
    /// the transaction in a crash.
    let isRepeated: Bool

    init(transaction: UInt64, isRepeated: Bool) {
        self.transaction = transaction
        self.isRepeated = isRepeated
    }

    init(decoding reader: inout WireReader) throws(WireError) {
        transaction = try reader.readUInt64()
        isRepeated = try reader.readUInt8() != 0
    }

    func encodeArguments(into writer: inout WireWriter) {
        writer.write(transaction)
        writer.write(UInt8(isRepeated ? 1 : 0))
    }
}

/// The home's answer to a request for a queue that has moved to another node, or that is about to be deleted. Only the
/// home's end of a relay sends it.
///
///     0   class, method    4 bytes
///     4   consumer tag     short string   of the consumer that the request would have started; else empty
struct RelayMoved: MethodPayload {
    static let id = MethodID(classID: 60, methodID: 0xFF03)

    let consumerTag: String

    init(consumerTag: String) { self.consumerTag = consumerTag }

    init(decoding reader: inout WireReader) throws(WireError) { consumerTag = try reader.readShortString() }

    func encodeArguments(into writer: inout WireWriter) { writer.writeShortString(consumerTag) }
}

/// Describes the client that a relay is opened for. The fields are encoded as AMQP short strings.
struct RelayClient {
    var virtualHost: String
    var user: String
    var peer: String
    var local: String

    func encode(into bytes: inout [UInt8]) {
        for text in [virtualHost, user, peer, local] {
            let utf8 = text.utf8.prefix(Limits.shortStringBytes)
            bytes.append(UInt8(utf8.count))
            bytes += utf8
        }
    }

    init(virtualHost: String, user: String, peer: String, local: String) {
        self.virtualHost = virtualHost
        self.user = user
        self.peer = peer
        self.local = local
    }

    /// Nil if the bytes are malformed.
    init?(_ payload: UnsafeRawBufferPointer) {
        var reader = WireReader(payload)
        guard let virtualHost = try? reader.readShortString(), let user = try? reader.readShortString(),
            let peer = try? reader.readShortString(), let local = try? reader.readShortString(), reader.remaining == 0
        else { return nil }
        self.init(virtualHost: virtualHost, user: user, peer: peer, local: local)
    }
}
