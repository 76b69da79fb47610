/// The properties of a message (AMQP 0-9-1 §1.8, class basic). A property that is nil is not on the wire.
public struct BasicProperties: Hashable, Sendable {
    /// The MIME type of the body, such as "application/json".
    public var contentType: String?
    /// How the body is encoded, such as "gzip".
    public var contentEncoding: String?
    /// Headers that applications and exchanges read.
    public var headers: FieldTable?
    /// 1 for a transient message, 2 for a persistent one.
    public var deliveryMode: UInt8?
    /// The message's priority: 0 to 9, or up to the queue's `x-max-priority` if that is higher.
    public var priority: UInt8?
    /// An application's identifier of the request that this message answers.
    public var correlationID: String?
    /// The address for replies, usually the name of a queue.
    public var replyTo: String?
    /// The message's time to live in milliseconds, as text.
    public var expiration: String?
    /// An application's identifier of the message.
    public var messageID: String?
    /// A time that the publisher sets, in seconds since 1970.
    public var timestamp: UInt64?
    /// An application's name for the kind of message.
    public var type: String?
    /// The user that published the message. The broker validates it.
    public var userID: String?
    /// The application that published the message.
    public var appID: String?
    /// The `cluster-id` property. It is deprecated, but is still read and written.
    public var clusterID: String?

    /// Properties that are nil are not sent. A message without a `deliveryMode` is transient.
    public init(
        contentType: String? = nil, contentEncoding: String? = nil, headers: FieldTable? = nil,
        deliveryMode: UInt8? = nil, priority: UInt8? = nil, correlationID: String? = nil, replyTo: String? = nil,
        expiration: String? = nil, messageID: String? = nil, timestamp: UInt64? = nil, type: String? = nil,
        userID: String? = nil, appID: String? = nil, clusterID: String? = nil
    ) {
        self.contentType = contentType
        self.contentEncoding = contentEncoding
        self.headers = headers
        self.deliveryMode = deliveryMode
        self.priority = priority
        self.correlationID = correlationID
        self.replyTo = replyTo
        self.expiration = expiration
        self.messageID = messageID
        self.timestamp = timestamp
        self.type = type
        self.userID = userID
        self.appID = appID
        self.clusterID = clusterID
    }

    /// Reads the property flags, and then each property that they mark as present (AMQP 0-9-1 §4.2.6.1).
    /// - Throws: If the bytes are truncated or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        self.init()
        let flags = PropertyFlags(rawValue: try reader.readUInt16())
        // The `more` bit announces a second word of flags, which is invalid because all properties fit into one.
        guard !flags.contains(.more) else { throw .malformed }
        if flags.contains(.contentType) { contentType = try reader.readLossyShortString() }
        if flags.contains(.contentEncoding) { contentEncoding = try reader.readLossyShortString() }
        if flags.contains(.headers) { headers = try reader.readTable() }
        if flags.contains(.deliveryMode) { deliveryMode = try reader.readUInt8() }
        if flags.contains(.priority) { priority = try reader.readUInt8() }
        if flags.contains(.correlationID) { correlationID = try reader.readLossyShortString() }
        if flags.contains(.replyTo) { replyTo = try reader.readLossyShortString() }
        if flags.contains(.expiration) { expiration = try reader.readLossyShortString() }
        if flags.contains(.messageID) { messageID = try reader.readLossyShortString() }
        if flags.contains(.timestamp) { timestamp = try reader.readUInt64() }
        if flags.contains(.type) { type = try reader.readLossyShortString() }
        if flags.contains(.userID) { userID = try reader.readLossyShortString() }
        if flags.contains(.appID) { appID = try reader.readLossyShortString() }
        if flags.contains(.clusterID) { clusterID = try reader.readLossyShortString() }
    }

    /// Writes the flags that say which properties are present, and then those properties (AMQP 0-9-1 §4.2.6.1).
    public func encode(into writer: inout WireWriter) {
        var flags: PropertyFlags = []
        let flagsOffset = writer.count
        // Write a placeholder for the flags, and fill it in at the end.
        writer.write(UInt16(0))
        func flagAndWriteIfPresent(_ flag: PropertyFlags, _ text: String?, _ writer: inout WireWriter) {
            guard let text else { return }
            flags.insert(flag)
            writer.writeShortString(text)
        }
        flagAndWriteIfPresent(.contentType, contentType, &writer)
        flagAndWriteIfPresent(.contentEncoding, contentEncoding, &writer)
        if let headers {
            flags.insert(.headers)
            writer.write(headers)
        }
        if let deliveryMode {
            flags.insert(.deliveryMode)
            writer.write(deliveryMode)
        }
        if let priority {
            flags.insert(.priority)
            writer.write(priority)
        }
        flagAndWriteIfPresent(.correlationID, correlationID, &writer)
        flagAndWriteIfPresent(.replyTo, replyTo, &writer)
        flagAndWriteIfPresent(.expiration, expiration, &writer)
        flagAndWriteIfPresent(.messageID, messageID, &writer)
        if let timestamp {
            flags.insert(.timestamp)
            writer.write(timestamp)
        }
        flagAndWriteIfPresent(.type, type, &writer)
        flagAndWriteIfPresent(.userID, userID, &writer)
        flagAndWriteIfPresent(.appID, appID, &writer)
        flagAndWriteIfPresent(.clusterID, clusterID, &writer)
        writer.overwrite(flags.rawValue, at: flagsOffset)
    }
}

extension WireReader {
    /// Reads a short string as text. Invalid UTF-8 is replaced instead of rejected, because the decoded properties are
    /// meant for people to read.
    mutating func readLossyShortString() throws(WireError) -> String {
        String(decoding: try readShortBytes(), as: UTF8.self)
    }
}
