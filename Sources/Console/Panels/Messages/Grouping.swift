import AMQP
import MessagesModel

/// What the messages of one group have in common.
enum Grouping: Hashable, Sendable {
    /// Of a dead letter its reason, its origin and the error that a consumer has noted; of any other message its key.
    case cause
    /// ``ReadMessage/value(named:)``.
    case value(String)

    /// Where clients and frameworks note why a message has failed: Spring AMQP, MassTransit, NServiceBus.
    private static let errorHeaders = [
        "error", "x-error", "x-exception-message", "MT-Fault-Message", "NServiceBus.ExceptionInfo.Message",
    ]

    /// The groupings that make sense for some messages.
    static func all(for messages: some Sequence<ReadMessage>) -> [Grouping] {
        let headers = Set(messages.flatMap { $0.properties.headers?.pairs.map(\.name) ?? [] }).subtracting(["x-death"])
        let names = headers.sorted().prefix(200).map { ReadMessage.ownNames.contains($0) ? "header." + $0 : $0 }
        return [.cause] + (ReadMessage.ownNames + names).map(Grouping.value)
    }

    var title: String { if case .value(let name) = self { name } else { "cause" } }

    /// The name of a message's group: "rejected from orders.eu: card declined". Long values count as a whole.
    func label(of message: ReadMessage) -> String {
        if case .value(let name) = self {
            return message.value(named: name).map { $0.isEmpty ? "(empty)" : $0 } ?? "(none)"
        }
        var death = message.firstReason.map { $0 + (message.origin.map { " from " + $0 } ?? "") }
        if let last = message.reason, last != message.firstReason {
            death = death.map { "\($0), then \(last)" } ?? last
        }
        let error = Self.errorHeaders.lazy.compactMap { message.properties.headers?[$0]?.text }.first
        return (death ?? "key \(message.routingKey.isEmpty ? "(empty)" : message.routingKey)")
            + (error.map { ": " + $0 } ?? "")
    }
}
