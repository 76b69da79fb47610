internal import WarrenAMQP

/// A received message; its bytes are valid only during the callback.
package struct ClientMessage {
    /// Exchange and routing key, each preceded by its length.
    let address: UnsafeRawBufferPointer
    /// The payload of the content header: class, size of the body, properties (AMQP 0-9-1 §4.2.6.1).
    package let header: UnsafeRawBufferPointer
    package let body: UnsafeRawBufferPointer

    init(address: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer) {
        self.address = address
        self.header = header
        self.body = body
    }

    /// The exchange that it was published to, and its routing key there, which need not be UTF-8.
    package var published: (exchange: String, routingKey: [UInt8]) {
        var reader = WireReader(address)
        // A name that is cut off counts as empty.
        let exchangeBytes = try? reader.readShortBytes()
        let keyBytes = try? reader.readShortBytes()
        let exchange = exchangeBytes.map { String(decoding: $0, as: UTF8.self) } ?? ""
        let routingKey: [UInt8] = keyBytes.map(Array.init) ?? []
        return (exchange: exchange, routingKey: routingKey)
    }
}
