package import WarrenManagementModel
import WarrenPattern

/// What a permission allows a client to do with one queue or exchange that exists (RabbitMQ, "Access Control":
/// authorisation).
package struct ObjectRights: Hashable, Sendable {
    /// What a client can do with a queue or an exchange.
    package enum Operation: Hashable, Sendable {
        /// Declare or delete the object.
        case declare
        /// Publish to an exchange.
        case publish
        /// Consume or get from a queue.
        case consume
        /// Purge a queue.
        case purge
        /// Make the object the destination of a binding.
        case bindTo
        /// Make an exchange the source of a binding.
        case bindFrom
    }

    /// Whether a client may do something.
    package enum Answer: Hashable, Sendable {
        case yes
        case no
        /// The broker allows the operation to no user, such as purging a stream.
        case never
        /// The permission's regular expression is invalid for Warren's PCRE2, or matching it exceeded the budget.
        case unknown
    }

    /// The name of the queue or exchange; empty for the default exchange.
    package let name: String
    /// False for an exchange.
    package let isQueue: Bool
    /// Whether this is a topic exchange, the only kind of object to which topic permissions apply.
    package let isTopic: Bool
    /// The answer for each operation that the object's kind has.
    package let answers: [Operation: Answer]

    /// Whether the client may do anything with the object.
    package var allowsAny: Bool { answers.values.contains(.yes) }

    /// Computes the rights for the queues and then for the exchanges, each group sorted by name.
    package static func all(
        of permission: PermissionInfo, queues: [QueueInfo], exchanges: [ExchangeInfo], on broker: EndpointCapabilities
    ) -> [ObjectRights] {
        // Each of these tests a name against one of the permission's three regular expressions.
        let configure = rule(permission.configure)
        let write = rule(permission.write)
        let read = rule(permission.read)
        let queueRights = queues.sorted { $0.name < $1.name }.map { queue in
            let name = queue.name
            let mayRead = read(queue.name)
            // No user may declare a name that starts with "amq.", and only LavinMQ can purge a stream.
            let isStream = queue.type.map { $0 == .stream } ?? (queue.arguments["x-queue-type"] == "stream")
            let mayDeclare: Answer = name.hasPrefix("amq.") ? .never : configure(name)
            let mayPurge: Answer = isStream && !broker.has(.purgesStreams) ? .never : mayRead
            let answers: [Operation: Answer] = [
                .declare: mayDeclare, .consume: mayRead, .purge: mayPurge, .bindTo: write(name),
            ]
            return ObjectRights(name: name, isQueue: true, isTopic: false, answers: answers)
        }
        let exchangeRights = exchanges.sorted { $0.name < $1.name }.map { exchange in
            let name = exchange.name
            let isDefault = exchange.name.isEmpty
            let mayWrite = write(isDefault ? broker.defaultExchangeInPermissions : name)
            let answers: [Operation: Answer] = [
                .declare: isDefault || name.hasPrefix("amq.") ? .never : configure(name),
                .publish: exchange.internal == true ? .never : mayWrite,
                .bindTo: isDefault ? .never : mayWrite,
                .bindFrom: isDefault ? .never : read(name),
            ]
            return ObjectRights(name: name, isQueue: false, isTopic: exchange.type == "topic", answers: answers)
        }
        return queueRights + exchangeRights
    }

    /// Reads the queues and exchanges of a permission's vhost, and computes the rights for each. This runs in the
    /// monitor because matching many names would take too long while a frame is drawn.
    static func read(
        _ endpoint: any Inspecting, _ permission: PermissionInfo
    ) async throws(EndpointError) -> [ObjectRights] {
        all(
            of: permission, queues: try await endpoint.reader.queues(in: permission.vhost),
            exchanges: try await endpoint.reader.exchanges(in: permission.vhost), on: try await endpoint.capabilities())
    }

    /// Returns a function that tests names against a permission's regular expression. All its calls share one matching
    /// budget.
    private static func rule(_ expression: String) -> (String) -> Answer {
        // An empty expression and `^$` deny everything. That holds even on LavinMQ, where they would otherwise match
        // the default exchange's empty name.
        if expression.isEmpty || expression == "^$" { return { _ in .no } }
        if expression == ".*" { return { _ in .yes } }
        guard let pattern = try? Pattern(expression) else { return { _ in .unknown } }
        var budget = Pattern.Budget()
        return { name in
            guard let isMatch = try? pattern.matches(name, budget: &budget) else { return .unknown }
            return isMatch ? .yes : .no
        }
    }
}
