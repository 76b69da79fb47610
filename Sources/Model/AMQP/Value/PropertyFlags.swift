/// Which properties a content header carries, from the highest bit down (AMQP 0-9-1 §4.2.6.1). A flag is set if its
/// property is present. The comment on each flag says what that property holds.
@frozen
public struct PropertyFlags: OptionSet, Sendable {
    /// The flags as they appear on the wire, with the first property in the highest bit.
    public let rawValue: UInt16

    /// Creates flags from the 16-bit word that follows the body size in a content header.
    @inlinable
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The MIME type of the body, such as `application/json`.
    public static var contentType: PropertyFlags { @inlinable get { .init(rawValue: 1 << 15) } }
    /// How the body is encoded, such as `gzip`.
    public static var contentEncoding: PropertyFlags { @inlinable get { .init(rawValue: 1 << 14) } }
    /// A field table of further values, by which a headers exchange routes.
    public static var headers: PropertyFlags { @inlinable get { .init(rawValue: 1 << 13) } }
    /// Whether the message is transient (1) or persistent (2).
    public static var deliveryMode: PropertyFlags { @inlinable get { .init(rawValue: 1 << 12) } }
    /// A number by which a queue with priorities orders its messages, the highest first.
    public static var priority: PropertyFlags { @inlinable get { .init(rawValue: 1 << 11) } }
    /// The text that matches a reply with its request.
    public static var correlationID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 10) } }
    /// The address for replies, usually the name of a queue.
    public static var replyTo: PropertyFlags { @inlinable get { .init(rawValue: 1 << 9) } }
    /// The message's time to live in milliseconds, written as text.
    public static var expiration: PropertyFlags { @inlinable get { .init(rawValue: 1 << 8) } }
    /// An identifier that the publisher has chosen.
    public static var messageID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 7) } }
    /// A time that the publisher has set, in seconds since 1970.
    public static var timestamp: PropertyFlags { @inlinable get { .init(rawValue: 1 << 6) } }
    /// The application's name for this kind of message.
    public static var type: PropertyFlags { @inlinable get { .init(rawValue: 1 << 5) } }
    /// The name of the user who published the message.
    public static var userID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 4) } }
    /// The name of the application that published the message.
    public static var appID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 3) } }
    /// A short string that AMQP 0-9-1 reserves and gives no meaning.
    public static var clusterID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 2) } }
    /// The continuation bit, which says that another word of flags follows. No class in AMQP 0-9-1 needs it.
    public static var more: PropertyFlags { @inlinable get { .init(rawValue: 1) } }
}
