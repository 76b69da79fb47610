/// Which properties a content header carries, from the highest bit down (AMQP 0-9-1 §4.2.6.1).
@frozen
public struct PropertyFlags: OptionSet, Sendable {
    /// The flags as they appear on the wire, with the first property in the highest bit.
    public let rawValue: UInt16

    /// Creates flags from the 16-bit word that follows the body size in a content header.
    @inlinable
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Set if the content header contains the `content-type` property.
    public static var contentType: PropertyFlags { @inlinable get { .init(rawValue: 1 << 15) } }
    /// Set if the content header contains the `content-encoding` property.
    public static var contentEncoding: PropertyFlags { @inlinable get { .init(rawValue: 1 << 14) } }
    /// Set if the content header contains the `headers` property.
    public static var headers: PropertyFlags { @inlinable get { .init(rawValue: 1 << 13) } }
    /// Set if the content header contains the `delivery-mode` property.
    public static var deliveryMode: PropertyFlags { @inlinable get { .init(rawValue: 1 << 12) } }
    /// Set if the content header contains the `priority` property.
    public static var priority: PropertyFlags { @inlinable get { .init(rawValue: 1 << 11) } }
    /// Set if the content header contains the `correlation-id` property.
    public static var correlationID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 10) } }
    /// Set if the content header contains the `reply-to` property.
    public static var replyTo: PropertyFlags { @inlinable get { .init(rawValue: 1 << 9) } }
    /// Set if the content header contains the `expiration` property.
    public static var expiration: PropertyFlags { @inlinable get { .init(rawValue: 1 << 8) } }
    /// Set if the content header contains the `message-id` property.
    public static var messageID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 7) } }
    /// Set if the content header contains the `timestamp` property.
    public static var timestamp: PropertyFlags { @inlinable get { .init(rawValue: 1 << 6) } }
    /// Set if the content header contains the `type` property.
    public static var type: PropertyFlags { @inlinable get { .init(rawValue: 1 << 5) } }
    /// Set if the content header contains the `user-id` property.
    public static var userID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 4) } }
    /// Set if the content header contains the `app-id` property.
    public static var appID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 3) } }
    /// Set if the content header contains the `cluster-id` property.
    public static var clusterID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 2) } }
    /// The continuation bit, which says that another word of flags follows. No class in AMQP 0-9-1 needs it.
    public static var more: PropertyFlags { @inlinable get { .init(rawValue: 1) } }
}
