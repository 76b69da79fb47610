/// A copy of a delivery, which stays valid after the `onDelivery` callback has returned.
package struct KeptDelivery: Sendable {
    private static let overheadBytes = 160

    package let tag: UInt64
    private let isRedelivered: Bool
    private let address: [UInt8]
    private let header: [UInt8]
    private let body: [UInt8]

    package init(_ delivery: ClientChannel.Delivery) {
        tag = delivery.tag
        isRedelivered = delivery.isRedelivered
        address = Array(delivery.message.address)
        header = Array(delivery.message.header)
        body = Array(delivery.message.body)
    }

    /// A delivery made from a saved or listed message. `header` is the payload of a content header. The exchange and
    /// the routing key are cut to 255 bytes each.
    package init(tag: UInt64, exchange: String, routingKey: [UInt8], header: [UInt8], body: [UInt8]) {
        self.tag = tag
        isRedelivered = false
        self.header = header
        self.body = body
        // Encode each as an AMQP short string: one byte for the length, then the bytes.
        address = [Array(exchange.utf8), routingKey].flatMap { name in
            [UInt8(clamping: name.count)] + name.prefix(255)
        }
    }

    /// About how many bytes of memory it takes.
    package var size: Int { Self.overheadBytes + address.count + header.count + body.count }

    /// Passes the delivery to `receiver`; its bytes are valid during the call.
    package func withDelivery(_ receiver: (ClientChannel.Delivery) -> Void) {
        address.withUnsafeBytes { address in
            header.withUnsafeBytes { header in
                body.withUnsafeBytes { body in
                    let message = ClientMessage(address: address, header: header, body: body)
                    receiver(ClientChannel.Delivery(tag: tag, isRedelivered: isRedelivered, message: message))
                }
            }
        }
    }
}
