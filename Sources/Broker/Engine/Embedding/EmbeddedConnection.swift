internal import WarrenAMQP

/// A connection to a node in the same process, without a socket.
///
/// It speaks AMQP to the node like any client, so that an embedded program gets the same semantics as a remote one:
/// confirms, prefetch, redelivery after it disconnects. The connection closes when it is deallocated. Each sequence
/// that `consume` returns retains it until that sequence ends.
///
/// ```swift
/// let connection = try await EmbeddedConnection.open(on: broker.loop)
/// try await connection.declareQueue("orders")
/// try await connection.publish(Array("hello".utf8), routingKey: "orders")  // returns when the broker confirms
/// for try await delivery in try await connection.consume("orders", prefetch: 10) {
///     print(String(decoding: delivery.body, as: UTF8.self))
///     try await delivery.acknowledge()
/// }
/// ```
public final class EmbeddedConnection: Sendable {
    private let loop: any NodeLoop
    private let wire: EmbeddedWire

    private init(loop: any NodeLoop, wire: EmbeddedWire) {
        self.loop = loop
        self.wire = wire
    }

    deinit {
        loop.perform { [wire] node in if node != nil { wire.close() } }
    }

    /// Opens a connection as `user` to the virtual host "/".
    /// - Throws: `BrokerError` when the node refuses or has stopped.
    package static func open(
        on loop: any NodeLoop, user: String = "guest", password: String = "guest"
    ) async throws(BrokerError) -> EmbeddedConnection {
        let wire = EmbeddedWire()
        let connection = EmbeddedConnection(loop: loop, wire: wire)
        try await connection.call { node, completed in
            wire.connect(to: node, user: user, password: password, completed)
        }
        return connection
    }

    /// Declares a queue, durable unless told otherwise. Declaring an existing queue with the same settings has no
    /// effect.
    /// - Throws: `BrokerError` if the broker refuses or has stopped.
    public func declareQueue(
        _ name: String, durable: Bool = true, exclusive: Bool = false, autoDelete: Bool = false
    ) async throws(BrokerError) {
        try await call(naming: name) { [wire] _, completed in
            wire.send(
                QueueDeclare(queue: name, durable: durable, exclusive: exclusive, autoDelete: autoDelete), completed)
        }
    }

    /// Binds a queue to an exchange with a routing key.
    /// - Throws: `BrokerError` if the broker refuses or has stopped.
    public func bindQueue(_ queue: String, to exchange: String, routingKey: String) async throws(BrokerError) {
        try await call(naming: queue, exchange, routingKey) { [wire] _, completed in
            wire.send(QueueBind(queue: queue, exchange: exchange, routingKey: routingKey), completed)
        }
    }

    /// Publishes a message and returns when the broker has confirmed it. The message is always published as mandatory.
    /// - Throws: `BrokerError.returned` if no queue takes the message, or another error if the broker refuses it
    ///   or has stopped.
    public func publish(
        _ body: [UInt8], exchange: String = "", routingKey: String, persistent: Bool = true
    ) async throws(BrokerError) {
        try await call(naming: exchange, routingKey) { [wire] _, completed in
            wire.publish(body, exchange: exchange, routingKey: routingKey, persistent: persistent, completed)
        }
    }

    /// Starts a consumer with manual acks: at most `prefetch` deliveries are unacknowledged at once. The sequence ends
    /// when the connection closes; unacknowledged deliveries are requeued then.
    /// - Throws: `BrokerError` if the broker refuses or has stopped.
    public func consume(
        _ queue: String, prefetch: UInt16 = 100
    ) async throws(BrokerError) -> AsyncThrowingStream<EmbeddedDelivery, any Error> {
        let (stream, continuation) = AsyncThrowingStream.makeStream(of: EmbeddedDelivery.self)
        // Capture `self`, so that the sequence retains the connection until the sequence ends.
        continuation.onTermination = { [self] _ in withExtendedLifetime(self) {} }
        try await call(naming: queue) { [wire, loop] _, completed in
            // To the broker, a prefetch of 0 would mean no limit.
            wire.consume(queue, prefetch: max(prefetch, 1), loop: loop, continuation, completed)
        }
        return stream
    }

    /// Closes the connection. Unacknowledged deliveries are requeued, and calls that still wait fail.
    public func close() async {
        await withCheckedContinuation { continuation in
            loop.perform { [wire] node in
                if node != nil { wire.close() }
                continuation.resume()
            }
        }
    }

    /// Runs `work` on the node's loop and waits for its completion. `names` are the names and routing keys that `work`
    /// sends. The call is refused if one exceeds 255 bytes, because a truncated name could refer to another queue.
    private func call(
        naming names: String..., work: @escaping @Sendable (Node, @escaping EmbeddedWire.Completion) -> Void
    ) async throws(BrokerError) {
        guard names.allSatisfy({ $0.utf8.count <= UInt8.max }) else {
            let refusal = ProtocolException(.preconditionFailed, "names and routing keys have up to 255 bytes")
            throw .refused(code: refusal.code.rawValue, text: refusal.text)
        }
        let result: Result<Void, BrokerError> = await withCheckedContinuation { continuation in
            loop.perform { node in
                guard let node else { return continuation.resume(returning: .failure(.stopped)) }
                work(node) { continuation.resume(returning: $0) }
            }
        }
        try result.get()
    }
}

/// A message delivered to an embedded consumer.
public struct EmbeddedDelivery: Sendable {
    /// The message body, exactly as it was published.
    public let body: [UInt8]
    /// Whether it had been delivered before.
    public let isRedelivered: Bool
    /// The exchange that it was published to.
    public let exchange: String
    /// The routing key that it was published with.
    public let routingKey: String
    let tag: UInt64
    let loop: any NodeLoop
    let wire: EmbeddedWire

    /// Tells the broker that the message has been processed.
    /// - Throws: `BrokerError` if the broker refuses or has stopped.
    public func acknowledge() async throws(BrokerError) {
        try await settle(BasicAck(deliveryTag: tag, multiple: false))
    }

    /// Rejects the message. It is requeued at its original position, or, with `requeue: false`, dead-lettered or
    /// dropped.
    /// - Throws: `BrokerError` if the broker refuses or has stopped.
    public func reject(requeue: Bool) async throws(BrokerError) {
        try await settle(BasicReject(deliveryTag: tag, requeue: requeue))
    }

    /// Sends an ack or a reject. The broker does not answer these, so this returns as soon as the method is sent.
    private func settle(_ method: some MethodPayload & Sendable) async throws(BrokerError) {
        let wasSent = await withCheckedContinuation { continuation in
            loop.perform { [wire] node in
                continuation.resume(returning: node != nil && wire.sendWithoutReply(method))
            }
        }
        if !wasSent { throw .stopped }
    }
}

/// Why a call on an embedded connection failed.
public enum BrokerError: Error, Hashable, Sendable {
    /// The node has stopped, or the connection was closed.
    case stopped
    /// The broker refused the call with this reply code and text. Unless a name was too long, it has closed the
    /// connection.
    case refused(code: UInt16, text: String)
    /// No queue took the message.
    case returned
    /// The broker could not take the message (`basic.nack`).
    case notConfirmed
}
