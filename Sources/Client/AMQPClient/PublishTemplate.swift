package import WarrenAMQP

/// The parts of a publish that are the same for each message, encoded once: publishing only copies bytes.
package struct PublishTemplate: Sendable {
    private let method: [UInt8]
    /// The content header's payload; the body size is written for each message.
    private let header: [UInt8]
    private static let bodySizeOffset = 4

    /// Creates a template for messages that all have this exchange, routing key and properties.
    package init(
        exchange: String = "", routingKey: String, mandatory: Bool = false,
        properties: BasicProperties = BasicProperties()
    ) {
        var writer = WireWriter()
        BasicPublish(exchange: exchange, routingKey: routingKey, mandatory: mandatory).encode(into: &writer)
        method = Array(writer.bytes)
        writer.reset()
        ContentHeader(bodySize: 0, properties: properties).encode(into: &writer)
        header = Array(writer.bytes)
    }

    /// A template for mandatory messages whose properties are supplied with each publish. The routing key is cut to 255
    /// bytes, and need not be UTF-8.
    package init(exchange: String, key: [UInt8]) {
        let template = PublishTemplate(exchange: exchange, routingKey: "", mandatory: true)
        // The last two bytes of the encoded method are the empty routing key and the flags. Replace the key.
        let bytesBeforeKey = template.method.dropLast(2)
        let flags = template.method.suffix(1)
        method = bytesBeforeKey + [UInt8(clamping: key.count)] + key.prefix(255) + flags
        header = template.header
    }

    /// Writes the frames that publish `body` with the template's own properties.
    @inline(__always)
    func write(
        _ body: UnsafeRawBufferPointer, channel: UInt16, frameMax: UInt32, into writer: inout WireWriter
    ) {
        header.withUnsafeBytes { header in
            // The properties follow the body size, which takes 8 bytes.
            let properties = UnsafeRawBufferPointer(rebasing: header[(Self.bodySizeOffset + 8)...])
            write(body, properties: properties, channel: channel, frameMax: frameMax, into: &writer)
        }
    }

    /// Writes the frames of one publish: the method, a content header with the encoded `properties`, and the body,
    /// which is split so that no frame exceeds `frameMax` bytes.
    @inline(__always)
    func write(
        _ body: UnsafeRawBufferPointer, properties: UnsafeRawBufferPointer, channel: UInt16, frameMax: UInt32,
        into writer: inout WireWriter
    ) {
        method.withUnsafeBytes { method in
            writer.writeFrame(.method, channel: channel) { $0.write(method) }
        }
        header.withUnsafeBytes { header in
            writer.writeFrame(.header, channel: channel) { writer in
                writer.write(UnsafeRawBufferPointer(rebasing: header[..<Self.bodySizeOffset]))
                writer.write(UInt64(body.count))
                writer.write(properties)
            }
        }
        let maxPayloadSize = Int(frameMax) - FrameHeader.overhead
        var offset = 0
        while offset < body.count {
            let end = min(offset + maxPayloadSize, body.count)
            writer.writeFrame(.body, channel: channel) {
                $0.write(UnsafeRawBufferPointer(rebasing: body[offset..<end]))
            }
            offset = end
        }
    }
}
