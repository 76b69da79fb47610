import WarrenAMQP
package import WarrenMessagesModel

/// What the messages of one group have in common.
package enum Grouping: Hashable, Sendable {
    /// Of a failed message its task, its reason, its origin and the error that a consumer has noted; of any other message its key.
    case cause
    /// ``ReadMessage/value(named:)``.
    case value(String)

    /// The groupings that make sense for some messages.
    package static func all(for messages: some Sequence<ReadMessage>) -> [Grouping] {
        let headers = Set(messages.flatMap { $0.properties.headers?.pairs.map(\.name) ?? [] }).subtracting(["x-death"])
        let names = headers.sorted().prefix(200).map { ReadMessage.ownNames.contains($0) ? "header." + $0 : $0 }
        return [.cause] + (ReadMessage.ownNames + names).map(Grouping.value)
    }

    package var title: String { if case .value(let name) = self { name } else { "cause" } }

    /// The name of a message's group: "rejected from orders.eu: card declined". Long values count as a whole.
    package func label(of message: ReadMessage) -> String {
        if case .value(let name) = self {
            return message.value(named: name).map { $0.isEmpty ? "(empty)" : $0 } ?? "(none)"
        }
        let failure = message.failure.map { failure in
            "\(failure.reason ?? "dead-lettered") from \(failure.originName)"
        }
        let key = "key \(message.key.isEmpty ? "(empty)" : message.routingKey)"
        let parts = [message.task, failure].compactMap { $0 }
        return (parts.isEmpty ? key : parts.joined(separator: " ")) + (message.error.map { ": " + $0 } ?? "")
    }
}
