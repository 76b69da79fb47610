internal import WarrenAMQP

/// The arguments of `basic.publish`, read in place.
struct PublishMethod {
    /// The exchange and the routing key in wire format: two short strings with their length bytes. In the key of a
    /// stored message, they are followed by the keys of `BCC`.
    let key: UnsafeRawBufferPointer
    let exchange: UnsafeRawBufferPointer
    let routingKey: UnsafeRawBufferPointer
    let isMandatory: Bool
    let isImmediate: Bool

    /// The size of the fields in front of the exchange name: the class id, the method id and the reserved ticket.
    private static let prefixBytes = 6
    /// The exchange name and the routing key are each preceded by one length byte.
    private static let lengthBytes = 2

    /// Parses the payload of a `basic.publish` frame. The result points into `payload`, and must not outlive it.
    @inline(__always)
    init(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        do throws(WireError) {
            var reader = WireReader(payload)
            _ = try reader.readBytes(Self.prefixBytes)
            exchange = try reader.readShortBytes()
            routingKey = try reader.readShortBytes()
            let flagBits = try reader.readUInt8()
            isMandatory = flagBits & 1 != 0
            isImmediate = flagBits & 2 != 0
            guard reader.remaining == 0 else { throw WireError.malformed }
            key = UnsafeRawBufferPointer(
                start: payload.baseAddress.map { $0 + Self.prefixBytes },
                count: exchange.count + routingKey.count + Self.lengthBytes)
        } catch {
            throw ProtocolException(.frameError, "basic.publish with arguments that cannot be read")
        }
    }

    /// Parses the encoded exchange name and routing key of a stored message. Returns nil if they are malformed.
    init?(key: UnsafeRawBufferPointer) {
        var reader = WireReader(key)
        guard let exchange = try? reader.readShortBytes(), let routingKey = try? reader.readShortBytes() else {
            return nil
        }
        self.key = key
        self.exchange = exchange
        self.routingKey = routingKey
        isMandatory = false
        isImmediate = false
    }

    /// The `BCC` keys, which follow the routing key in the `key` of a stored message.
    var blindCopies: [[UInt8]] {
        var reader = WireReader(key.dropFirst(exchange.count + routingKey.count + Self.lengthBytes))
        var copies: [[UInt8]] = []
        while let copy = try? reader.readShortBytes() { copies.append(Array(copy)) }
        return copies
    }
}
