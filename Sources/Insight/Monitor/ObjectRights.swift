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
        /// The permission allows the operation.
        case yes
        /// The permission does not allow the operation.
        case no
        /// The broker allows the operation to no user, such as purging a stream.
        case never
        /// The expression is invalid for the PCRE2 of this program, or reaches the limit of matching.
        case unknown
    }

    /// The name of the queue or exchange; empty for the default exchange.
    package let name: String
    /// False for an exchange.
    package let isQueue: Bool
    /// Only a topic exchange checks topic permissions.
    package let isTopic: Bool
    /// The answer for each operation that the object's kind has.
    package let answers: [Operation: Answer]

    /// Whether the client may do anything with the object.
    package var allowsAny: Bool { answers.values.contains(.yes) }

    /// The rights for the queues and then the exchanges, each by name.
    package static func all(
        of permission: PermissionInfo, queues: [QueueInfo], exchanges: [ExchangeInfo], on broker: EndpointCapabilities
    ) -> [ObjectRights] {
        let configure = rule(permission.configure)
        let write = rule(permission.write)
        let read = rule(permission.read)
        let ofQueues = queues.sorted { $0.name < $1.name }.map { queue in
            let name = queue.name
            let mayRead = read(queue.name)
            let isStream = queue.type.map { $0 == .stream } ?? (queue.arguments["x-queue-type"] == "stream")
            let answers: [Operation: Answer] = [
                .declare: name.hasPrefix("amq.") ? .never : configure(name), .consume: mayRead,
                .purge: isStream && broker.product != .lavinMQ ? .never : mayRead, .bindTo: write(name),
            ]
            return ObjectRights(name: name, isQueue: true, isTopic: false, answers: answers)
        }
        let ofExchanges = exchanges.sorted { $0.name < $1.name }.map { exchange in
            let name = exchange.name
            let isDefault = exchange.name.isEmpty
            let mayWrite = write(isDefault ? broker.defaultExchangeInPermissions : name)
            let answers: [Operation: Answer] = [
                .declare: isDefault || name.hasPrefix("amq.") ? .never : configure(name),
                .publish: exchange.internal == true ? .never : mayWrite,
                .bindTo: isDefault ? .never : mayWrite, .bindFrom: isDefault ? .never : read(name),
            ]
            return ObjectRights(name: name, isQueue: false, isTopic: exchange.type == "topic", answers: answers)
        }
        return ofQueues + ofExchanges
    }

    /// Reads the vhost of a permission and matches its names. With many names that takes too long for a frame, so the
    /// monitor does the work.
    static func read(
        _ endpoint: any Inspecting, _ permission: PermissionInfo
    ) async throws(EndpointError) -> [ObjectRights] {
        all(
            of: permission, queues: try await endpoint.everyQueue(vhost: permission.vhost),
            exchanges: try await endpoint.everyExchange(vhost: permission.vhost), on: try await endpoint.capabilities())
    }

    private static func rule(_ expression: String) -> (String) -> Answer {
        // Both allow nothing, also on LavinMQ, where the default exchange has the empty name.
        if expression.isEmpty || expression == "^$" { return { _ in .no } }
        if expression == ".*" { return { _ in .yes } }
        guard let pattern = try? Pattern(expression) else { return { _ in .unknown } }
        var budget = Pattern.Budget()
        return { name in (try? pattern.matches(name, budget: &budget)).map { $0 ? .yes : .no } ?? .unknown }
    }
}
