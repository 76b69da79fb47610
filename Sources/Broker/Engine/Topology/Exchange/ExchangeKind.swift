/// How an exchange routes (AMQP 0-9-1 §3.1.3).
enum ExchangeKind: String, Hashable, Sendable, CaseIterable {
    /// By bindings whose key equals the message's routing key.
    case direct
    /// By all bindings.
    case fanout
    /// By bindings whose pattern of words matches the routing key.
    case topic
    /// By bindings whose arguments match the message's headers.
    case headers
}
