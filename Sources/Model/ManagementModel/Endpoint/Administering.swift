/// An endpoint whose topology can be changed.
///
/// When a call returns, the broker has accepted the change. No call is retried automatically: after
/// ``EndpointError/timedOut(_:after:)`` it is unknown whether the change happened.
package protocol Administering: Sendable {
    /// Declares a vhost. An existing one is left unchanged.
    /// - Throws: `forbidden` if the user lacks the `administrator` tag.
    func declareVhost(name: String) async throws(EndpointError)

    /// Deletes a vhost with all its queues, messages and exchanges; connections that use it are closed.
    /// - Throws: `notFound` if the vhost does not exist.
    func deleteVhost(name: String) async throws(EndpointError)

    /// Declares a queue. Declaring it again with the same settings changes nothing.
    /// - Throws: `refused` if the queue exists with other settings.
    func declareQueue(vhost: String, name: String, settings: QueueSettings) async throws(EndpointError)

    /// Deletes a queue with its messages.
    /// - Throws: `refused` if `ifEmpty` finds messages or `ifUnused` finds consumers.
    func deleteQueue(vhost: String, name: String, ifEmpty: Bool, ifUnused: Bool) async throws(EndpointError)

    /// Removes the ready messages of a queue; unacknowledged ones stay with their consumers. Returns how many were
    /// removed, or `nil` where the broker does not say (RabbitMQ's HTTP API does not).
    /// - Throws: `notFound` if the queue does not exist.
    func purgeQueue(vhost: String, name: String) async throws(EndpointError) -> Int?

    /// Declares an exchange. Declaring it again with the same settings changes nothing.
    /// - Throws: `refused` if the exchange exists with other settings.
    func declareExchange(vhost: String, name: String, settings: ExchangeSettings) async throws(EndpointError)

    /// Deletes an exchange with its bindings.
    /// - Throws: `refused` if `ifUnused` finds bindings.
    func deleteExchange(vhost: String, name: String, ifUnused: Bool) async throws(EndpointError)

    /// Binds a queue or an exchange to an exchange; `propertiesKey` is ignored. Repeating the same binding has no
    /// effect.
    /// - Throws: `notFound` if one of the two ends does not exist.
    func bind(_ binding: BindingInfo) async throws(EndpointError)

    /// Removes a binding. Pass it as the broker listed it, with its `propertiesKey`.
    func unbind(_ binding: BindingInfo) async throws(EndpointError)

    /// Sets a policy, replacing one of the same name. It applies at once to everything that its pattern matches.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if the broker rejects its definition.
    func setPolicy(_ policy: PolicyInfo) async throws(EndpointError)

    /// Deletes a policy; its queues and exchanges get the next policy that matches.
    /// - Throws: `notFound` if the policy does not exist.
    func clearPolicy(vhost: String, name: String) async throws(EndpointError)

    /// Publishes one message; returns whether any queue took it.
    /// - Throws: `notFound` if the exchange does not exist.
    func publish(_ message: OutgoingMessage, vhost: String, exchange: String) async throws(EndpointError) -> Bool

    /// Reads up to `count` messages from the head of a queue. With `truncate`, each body is cut to that many bytes.
    ///
    /// This changes the queue in every `mode`. Messages that are requeued are marked redelivered, and a quorum queue
    /// counts the delivery.
    /// - Throws: `notFound` if the queue does not exist.
    func getMessages(
        vhost: String, queue: String, count: Int, mode: AckMode, truncate: Int?
    ) async throws(EndpointError) -> [FetchedMessage]

    /// Closes a client's connection; the client is told the reason.
    /// - Throws: `notFound` if the connection is closed.
    func closeConnection(name: String, reason: String) async throws(EndpointError)
}

/// The settings that an exchange is declared with.
package struct ExchangeSettings: Hashable, Sendable {
    /// "direct", "fanout", "topic", "headers" or a plugin's type.
    package var type: String
    package var durable: Bool
    /// Whether the exchange is deleted when its last binding is removed.
    package var autoDelete: Bool
    /// Whether only other exchanges may publish to it.
    package var `internal`: Bool
    /// The exchange's optional arguments, such as `alternate-exchange`.
    package var arguments: [String: JSONValue]

    /// Creates the settings of an exchange, which is durable by default.
    package init(
        type: String, durable: Bool = true, autoDelete: Bool = false, internal: Bool = false,
        arguments: [String: JSONValue] = [:]
    ) {
        self.type = type
        self.durable = durable
        self.autoDelete = autoDelete
        self.internal = `internal`
        self.arguments = arguments
    }
}

/// The settings that a queue is declared with.
package struct QueueSettings: Hashable, Sendable {
    package var durable: Bool
    /// Whether the queue is deleted when its last consumer leaves.
    package var autoDelete: Bool
    /// The queue's optional arguments, such as `x-queue-type`.
    package var arguments: [String: JSONValue]
    /// The node on which to declare the queue, as if the client were connected there; `nil` for the endpoint's node.
    package var node: String?

    /// The queue's type, which is stored in the argument `x-queue-type`. Nil leaves the choice to the broker, whose
    /// default is classic.
    package var type: QueueType? {
        get { arguments["x-queue-type"]?.stringValue.map(QueueType.init(rawValue:)) }
        set { arguments["x-queue-type"] = newValue.map { .string($0.rawValue) } }
    }

    /// Creates the settings of a queue, which is durable by default.
    package init(
        durable: Bool = true, autoDelete: Bool = false, type: QueueType? = nil,
        arguments: [String: JSONValue] = [:]
    ) {
        self.durable = durable
        self.autoDelete = autoDelete
        self.arguments = arguments
        if let type { self.type = type }
    }
}
