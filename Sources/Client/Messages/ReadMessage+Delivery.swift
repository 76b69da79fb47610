internal import Foundation
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenMessagesModel

extension ReadMessage {
    /// Copies a delivery, with at most `keptBytes` of its body. Properties that cannot be read are replaced by a header
    /// that says so.
    init(_ message: ClientMessage, keptBytes: Int = .max) {
        self.init(addressOf: message)
        body = Array(message.body.prefix(keptBytes))
        header = Array(message.header)
        do throws(WireError) {
            let decoded = try ContentHeader(decoding: message.header)
            size = Int(clamping: decoded.bodySize)
            properties = decoded.properties
        } catch {
            properties.headers = ["unreadable properties": .string("\(error)")]
        }
    }

    /// Copies only the exchange and the routing key of a delivery. The body and the properties are left empty.
    init(addressOf message: ClientMessage) {
        let (exchange, key) = message.published
        self.init(exchange: exchange, key: key, body: [], receivedAt: Int(Date().timeIntervalSince1970 * 1_000))
    }
}
