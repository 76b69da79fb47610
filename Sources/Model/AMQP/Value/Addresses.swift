/// A message header that lists additional routing keys (RabbitMQ, "Sender-selected Distribution").
public enum CopyHeader: String, Sendable {
    /// The `CC` header, which stays in the message, so consumers see its keys.
    case open = "CC"
    /// The `BCC` header, which the broker removes before it delivers the message.
    case blind = "BCC"

    /// Recognises a header by its name. Returns nil for any other header.
    public init?(name: UnsafeRawBufferPointer) {
        // Avoid creating a string for a name that is longer than "BCC".
        guard name.count <= 3 else { return nil }
        self.init(rawValue: String(decoding: name, as: UTF8.self))
    }
}

/// The pseudo-queue through which a client receives replies without declaring a queue (RabbitMQ, "Direct Reply-to").
public enum DirectReplyTo {
    /// The pseudo-queue's name. A client consumes from it, and sets it as the `reply_to` property of its requests.
    public static let name = "amq.rabbitmq.reply-to"

    /// Whether `bytes` are the UTF-8 encoding of ``name``.
    public static func isName(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count == name.utf8.count && bytes.elementsEqual(name.utf8)
    }
}
