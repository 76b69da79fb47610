import WarrenAMQP
package import WarrenMessagesModel

/// What the messages of one group have in common.
package enum Grouping: Hashable, Sendable {
    /// Groups failed messages by why and where they failed, and by their task name if they have one. Other messages are
    /// grouped by routing key.
    case cause
    /// Groups by the result of ``ReadMessage/value(named:)``.
    case value(String)

    /// The maximum number of header names that are offered as groupings.
    private static let maxHeaderNames = 200

    /// The groupings to offer for the given messages: by cause, by each built-in value such as the routing key, and by
    /// each header that occurs. A header whose name is also that of a built-in value gets the prefix "header.".
    package static func all(for messages: some Sequence<ReadMessage>) -> [Grouping] {
        let headerNames = messages.flatMap { $0.properties.headers?.pairs.map(\.name) ?? [] }
        // `x-death` is a whole list of deaths. The built-in values "reason" and "origin" are offered in its place.
        let headers = Set(headerNames).subtracting(["x-death"])
        let names = headers.sorted().prefix(maxHeaderNames).map {
            ReadMessage.ownNames.contains($0) ? "header." + $0 : $0
        }
        return [.cause] + (ReadMessage.ownNames + names).map(Grouping.value)
    }

    package var title: String { if case .value(let name) = self { name } else { "cause" } }

    /// The name of a message's group: "rejected from orders.eu: card declined". Long values are not shortened.
    package func label(of message: ReadMessage) -> String {
        if case .value(let name) = self {
            guard let value = message.value(named: name) else { return "(none)" }
            return value.isEmpty ? "(empty)" : value
        }
        let failure = message.failure.map { failure in
            "\(failure.reason ?? "dead-lettered") from \(failure.originName)"
        }
        let key = "key \(message.key.isEmpty ? "(empty)" : message.routingKey)"
        let parts = [message.task, failure].compactMap { $0 }
        let cause = parts.isEmpty ? key : parts.joined(separator: " ")
        guard let error = message.error else { return cause }
        return "\(cause): \(error)"
    }
}
