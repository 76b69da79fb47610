/// How an exchange routes (AMQP 0-9-1 §3.1.3).
enum ExchangeKind: String, Hashable, Sendable, CaseIterable {
    /// A binding matches if its key equals the message's routing key.
    case direct
    /// Every binding matches.
    case fanout
    /// A binding matches if the routing key fits its pattern of words and wildcards.
    case topic
    /// A binding matches if the message's headers satisfy its arguments.
    case headers
}
