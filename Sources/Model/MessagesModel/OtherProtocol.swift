import WarrenAMQP
import WarrenBasics

/// A protocol whose messages lose fields when they are read over AMQP 0-9-1, as seen on RabbitMQ 4.3 (RabbitMQ,
/// "Inter-protocol Property Conversions").
package enum OtherProtocol: CaseIterable, Sendable {
    case amqp10, mqtt, stream

    private var title: String {
        switch self {
        case .mqtt: "MQTT"
        case .amqp10: "AMQP 1.0"
        case .stream: "the stream protocol"
        }
    }

    /// Stream clients encode their messages as AMQP 1.0.
    private var lostFields: String {
        if self == .mqtt { return "its expiry time and repeated user properties" }
        return "subject, to, absolute-expiry-time, group-sequence, reply-to-group-id, the types of its ids and the "
            + "milliseconds of its timestamps"
    }

    /// Tells the user which fields a message of this protocol loses when it is moved or saved.
    var warning: String { "Any message from \(title) loses some fields. It loses \(lostFields)." }

    /// The harm of moving the messages of a queue that were published over this protocol.
    func harm(to queue: String, else alternative: Harm.Alternative) -> Harm {
        let headline = "Messages from \(title) lose some fields."
        var harm = Harm(
            .lostFields, to: [queue],
            "\(queue) seems to hold messages that were published over \(title). Each loses \(lostFields).",
            headline: headline, else: alternative)
        harm.flag = "--allow-conversion"
        return harm
    }

    /// The traces that RabbitMQ leaves in a converted message: prefixes of header names, or of the property `type`.
    static let markers: [(text: String, origin: OtherProtocol)] = [
        ("x-amqp-1.0", .amqp10), ("amqp-1.0", .amqp10), ("x-opt-", .amqp10), ("x-mqtt-", .mqtt),
        ("x-reply-to-topic", .mqtt),
    ]

    /// Detects the protocol that a message was published with from its ``markers``. Most converted messages have no
    /// marker, and give nil.
    init?(of message: ReadMessage) {
        guard message.properties.headers != nil || message.properties.type != nil else { return nil }
        // Any client may schedule a message, so that header is no marker.
        let headers = message.properties.headers?.pairs.map(\.name).filter { $0 != ReadMessage.deliveryTimeHeader }
        let names = (headers ?? []) + [message.properties.type ?? ""]
        guard let marker = Self.markers.first(where: { marker in names.contains { $0.hasPrefix(marker.text) } }) else {
            return nil
        }
        self = marker.origin
    }
}
