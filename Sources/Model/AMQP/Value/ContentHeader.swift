/// The payload of a content header frame: a message's body size and properties (AMQP 0-9-1 §4.2.6.1).
public struct ContentHeader: Hashable, Sendable {
    /// The AMQP class of the method that carries the content. In practice it is always 60 (`basic`).
    public var classID: UInt16
    /// An unused field that must be 0. RabbitMQ refuses any other value.
    public var weight: UInt16
    /// The size of the body that follows, in bytes.
    public var bodySize: UInt64
    /// The message's content type, headers, delivery mode and so on.
    public var properties: BasicProperties

    /// Creates a content header. The class defaults to `basic`.
    public init(
        classID: UInt16 = BasicPublish.id.classID, weight: UInt16 = 0, bodySize: UInt64,
        properties: BasicProperties = BasicProperties()
    ) {
        self.classID = classID
        self.weight = weight
        self.bodySize = bodySize
        self.properties = properties
    }

    /// Decodes a header frame's payload. Extra bytes after the last property are an error.
    /// - Throws: If the bytes are truncated or malformed.
    public init(decoding payload: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(payload)
        classID = try reader.readUInt16()
        weight = try reader.readUInt16()
        bodySize = try reader.readUInt64()
        properties = try BasicProperties(decoding: &reader)
        guard reader.remaining == 0 else { throw .malformed }
    }

    /// Writes a header frame's payload.
    public func encode(into writer: inout WireWriter) {
        writer.write(classID)
        writer.write(weight)
        writer.write(bodySize)
        properties.encode(into: &writer)
    }
}
