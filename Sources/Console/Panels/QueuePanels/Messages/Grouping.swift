import WarrenAMQP
package import WarrenMessagesModel

/// What the messages of one group have in common.
package enum Grouping: Hashable, Sendable {
    /// Groups failed messages by why and where they failed, and by their task name if they have one. Other messages are
    /// grouped by routing key.
    case cause
    /// Groups by the result of ``ReadMessage/value(named:)``.
    case value(String)

    /// The maximum number of headers that are offered as groupings, and of fields of the body.
    private static let maxNames = 200

    /// The groupings to offer for the given messages: by cause, by each built-in value such as the routing key, and by
    /// each property, field of a JSON body and header that occurs. A header whose name is also that of a built-in value
    /// gets the prefix "header.".
    package static func all(for entries: [MessageLog.Entry]) -> [Grouping] {
        func offered(_ namesOf: (MessageLog.Entry) -> [String]) -> [String] {
            var names: Set<String> = []
            for entry in entries where names.count < maxNames { names.formUnion(namesOf(entry)) }
            return Array(names.sorted().prefix(maxNames))
        }
        let properties = offered { $0.message.propertyFields.map(\.name) }
        let bodyFields = offered { $0.bodyFields.map(\.name) }
        // `x-death` is a whole list of deaths. The built-in values "reason" and "origin" are offered in its place.
        let headerNames = offered { $0.message.properties.headers?.pairs.map(\.name) ?? [] }.filter { $0 != "x-death" }
        let headers = headerNames.map { ReadMessage.ownNames.contains($0) ? "header." + $0 : $0 }
        // A header hides a property of the same name.
        let names = ReadMessage.ownNames + properties.filter { !headers.contains($0) } + bodyFields + headers
        return [.cause] + names.map(Grouping.value)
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
