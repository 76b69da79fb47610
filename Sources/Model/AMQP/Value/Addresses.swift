/// A header with more routing keys for a message (RabbitMQ, "Sender-selected Distribution").
public enum CopyHeader: String, Sendable {
    /// Consumers see these keys.
    case open = "CC"
    /// The broker removes this header before it delivers the message.
    case blind = "BCC"

    /// Recognises a header by its name. Returns nil for any other header.
    public init?(name: UnsafeRawBufferPointer) {
        guard name.count <= 3 else { return nil }
        self.init(rawValue: String(decoding: name, as: UTF8.self))
    }
}

/// Replies without a queue (RabbitMQ, "Direct Reply-to").
public enum DirectReplyTo {
    /// A client consumes from this name, and gives it as `reply_to` of its requests.
    public static let name = "amq.rabbitmq.reply-to"

    /// Whether these bytes are `name`.
    public static func isName(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count == name.utf8.count && bytes.elementsEqual(name.utf8)
    }
}
