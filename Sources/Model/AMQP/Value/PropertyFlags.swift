/// Which properties a content header carries, from the highest bit down (AMQP 0-9-1 §4.2.6.1).
@frozen
package struct PropertyFlags: OptionSet, Sendable {
    /// The 16 bits.
    package let rawValue: UInt16

    /// Flags from their bits.
    @inlinable
    package init(rawValue: UInt16) { self.rawValue = rawValue }

    /// `content-type`.
    package static var contentType: PropertyFlags { @inlinable get { .init(rawValue: 1 << 15) } }
    /// `content-encoding`.
    package static var contentEncoding: PropertyFlags { @inlinable get { .init(rawValue: 1 << 14) } }
    /// `headers`.
    package static var headers: PropertyFlags { @inlinable get { .init(rawValue: 1 << 13) } }
    /// `delivery-mode`.
    package static var deliveryMode: PropertyFlags { @inlinable get { .init(rawValue: 1 << 12) } }
    /// `priority`.
    package static var priority: PropertyFlags { @inlinable get { .init(rawValue: 1 << 11) } }
    /// `correlation-id`.
    package static var correlationID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 10) } }
    /// `reply-to`.
    package static var replyTo: PropertyFlags { @inlinable get { .init(rawValue: 1 << 9) } }
    /// `expiration`.
    package static var expiration: PropertyFlags { @inlinable get { .init(rawValue: 1 << 8) } }
    /// `message-id`.
    package static var messageID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 7) } }
    /// `timestamp`.
    package static var timestamp: PropertyFlags { @inlinable get { .init(rawValue: 1 << 6) } }
    /// `type`.
    package static var type: PropertyFlags { @inlinable get { .init(rawValue: 1 << 5) } }
    /// `user-id`.
    package static var userID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 4) } }
    /// `app-id`.
    package static var appID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 3) } }
    /// `cluster-id`.
    package static var clusterID: PropertyFlags { @inlinable get { .init(rawValue: 1 << 2) } }
    /// More flags follow, which no class of AMQP 0-9-1 has.
    package static var more: PropertyFlags { @inlinable get { .init(rawValue: 1) } }
}
