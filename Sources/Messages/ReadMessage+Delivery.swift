internal import AMQP
internal import AMQPClient
internal import Foundation
internal import MessagesModel

extension ReadMessage {
    /// Copies a delivery. Properties that cannot be read are replaced by a header that says so.
    init(_ message: ClientMessage, keptBytes: Int = .max) {
        let (exchange, routingKey) = message.published
        self.init(
            exchange: exchange, routingKey: routingKey, body: Array(message.body.prefix(keptBytes)),
            receivedAt: Int(Date().timeIntervalSince1970 * 1_000))
        header = Array(message.header)
        do throws(WireError) {
            let decoded = try ContentHeader(decoding: message.header)
            (size, properties) = (Int(clamping: decoded.bodySize), decoded.properties)
        } catch {
            properties.headers = ["unreadable properties": .string("\(error)")]
        }
    }
}
