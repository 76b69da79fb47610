/// What queues can be sorted by; the raw value is the `sort` parameter of RabbitMQ's HTTP API.
package enum QueueSortField: String, Hashable, Sendable, CaseIterable {
    case name
    case vhost
    case type
    case state
    case node
    case messages
    case messagesReady = "messages_ready"
    case messagesUnacknowledged = "messages_unacknowledged"
    case consumers
    case memory
    case publishRate = "message_stats.publish_details.rate"
    case deliverRate = "message_stats.deliver_get_details.rate"
    case ackRate = "message_stats.ack_details.rate"

    /// A queue's value of a numeric field; nil if this is a text field, or if the broker did not report the value.
    package func number(of queue: QueueInfo) -> Double? {
        switch self {
        case .name, .vhost, .type, .state, .node: nil
        case .messages: queue.messages.map(Double.init)
        case .messagesReady: queue.messagesReady.map(Double.init)
        case .messagesUnacknowledged: queue.messagesUnacknowledged.map(Double.init)
        case .consumers: queue.consumers.map(Double.init)
        case .memory: queue.memory.map(Double.init)
        case .publishRate: queue.messageStats?.publish?.rate
        case .deliverRate: queue.messageStats?.deliverGet?.rate
        case .ackRate: queue.messageStats?.ack?.rate
        }
    }

    /// A queue's value of a text field; nil if this is a numeric field, or if the broker did not report the value.
    package func text(of queue: QueueInfo) -> String? {
        switch self {
        case .name: queue.name
        case .vhost: queue.vhost
        case .type: queue.type?.rawValue
        case .state: queue.state
        case .node: queue.node
        case .messages, .messagesReady, .messagesUnacknowledged, .consumers, .memory, .publishRate, .deliverRate,
            .ackRate:
            nil
        }
    }
}

extension [QueueInfo] {
    /// The queues sorted by a field, in the order of ``QueueSortKey/isBefore(_:descending:)``. O(n log n).
    package func sorted(by field: QueueSortField, descending: Bool = false) -> [QueueInfo] {
        let keys = map { QueueSortKey($0, by: field) }
        let sortedIndices = indices.sorted { keys[$0].isBefore(keys[$1], descending: descending) }
        return sortedIndices.map { self[$0] }
    }
}
