internal import WarrenAMQP

/// A queue's limits on length and lifetime (RabbitMQ, "Queue Length Limit", "Time-To-Live and Expiration").
struct QueueLimits: Hashable {
    /// The maximum number of ready messages.
    var maxLength: Int?
    /// The maximum total size of the bodies of ready messages, in bytes.
    var maxBytes: Int?
    /// Whether a full queue refuses new messages instead of dropping the oldest ones.
    var rejectsPublishes = false
    /// Whether refused messages are dead-lettered.
    var deadLettersRefused = false
    /// The time to live of messages, in milliseconds.
    var messageTTL: UInt64?
    /// Milliseconds after which an unused queue is deleted.
    var expires: UInt64?

    static let none = QueueLimits()

    var limitsLength: Bool { maxLength != nil || maxBytes != nil }

    func isOver(count: Int, bytes: Int) -> Bool {
        if let maxLength, count > maxLength { return true }
        if let maxBytes, bytes > maxBytes { return true }
        return false
    }

    private init() {}

    /// The longest TTL and the longest `expires` in a declaration: ten years of 365 days, in milliseconds.
    private static let maxMilliseconds = 315_360_000_000

    /// Reads the limits from a queue's arguments.
    ///
    /// - Throws: `PRECONDITION_FAILED`, with RabbitMQ's text, if an argument has an invalid type or value.
    init(_ arguments: FieldTable, queue: String, virtualHost: String) throws(ProtocolException) {
        let reader = ArgumentReader(arguments, queue: queue, virtualHost: virtualHost)
        func milliseconds(_ name: String) throws(ProtocolException) -> UInt64? {
            guard let value = try reader.count(name) else { return nil }
            guard value <= Self.maxMilliseconds else { throw reader.invalid(name, "{value_too_large,\(value)}") }
            return UInt64(value)
        }
        maxLength = try reader.count("x-max-length")
        maxBytes = try reader.count("x-max-length-bytes")
        messageTTL = try milliseconds("x-message-ttl")
        expires = try milliseconds("x-expires")
        if expires == 0 { throw reader.invalid("x-expires", "{value_zero,0}") }
        switch try reader.text("x-overflow") {
        case nil, "drop-head": break
        case "reject-publish": rejectsPublishes = true
        case "reject-publish-dlx":
            rejectsPublishes = true
            deadLettersRefused = true
        default: throw reader.invalid("x-overflow", "invalid_overflow")
        }
    }
}
