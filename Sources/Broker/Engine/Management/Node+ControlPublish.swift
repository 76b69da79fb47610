internal import WarrenAMQP
internal import WarrenJournal
internal import WarrenManagementModel

/// A message that is published through the management API, encoded as an AMQP client would send it.
struct EncodedMessage: Sendable {
    /// The exchange's name and the routing key, as two AMQP short strings.
    let key: [UInt8]
    let header: [UInt8]
    let body: [UInt8]

    init(_ message: OutgoingMessage, exchange: String, about resource: String) throws(EndpointError) {
        guard exchange.utf8.count <= Limits.shortStringBytes, message.routingKey.utf8.count <= Limits.shortStringBytes
        else {
            throw .refused(resource, reason: "exchange and routing key have up to 255 bytes")
        }
        guard UInt64(message.payload.count) <= Limits.messageBytes else {
            throw .refused(resource, reason: "a message has up to \(Limits.messageBytes) bytes")
        }
        var writer = WireWriter()
        writer.writeShortString(exchange)
        writer.writeShortString(message.routingKey)
        key = Array(writer.bytes)
        writer.reset()
        let properties = try BasicProperties(json: message.properties, about: resource)
        ContentHeader(bodySize: UInt64(message.payload.count), properties: properties).encode(into: &writer)
        header = Array(writer.bytes)
        body = message.payload
    }
}

extension Node {
    /// Publishes a message for the control plane, like a client in confirm mode. Calls `completed` on the loop when
    /// that client would get its confirm. The result says whether the message reached a queue. It is an error if the
    /// client would get a `basic.nack`.
    func publish(
        _ message: EncodedMessage, vhost: String, exchange: String, about resource: String,
        _ completed: @escaping (Result<Bool, EndpointError>) -> Void
    ) {
        let queues: [Queue]
        let outcome: PublishOutcome
        do throws(EndpointError) {
            (queues, outcome) = try routeAndPublish(message, vhost: vhost, exchange: exchange, about: resource)
        } catch {
            return completed(.failure(error))
        }
        awaitConfirm(from: queues, outcome) { failure in
            guard let failure else { return completed(.success(!queues.isEmpty)) }
            // With several queues, warn that the publish may have partly succeeded. Leave the warning out if a queue on
            // this node was full, so that the text stays exactly as in RabbitMQ.
            let warnsOfOtherQueues = queues.count > 1 && outcome != .refused
            let suffix = warnsOfOtherQueues ? "; other queues may have it" : ""
            // The reason for a missing queue or node begins with its reply code: "NOT_FOUND - home node …". Other
            // reasons leave the code out, which is how `explanation` differs from `text`.
            let reason = failure.code == .notFound ? failure.text : failure.explanation
            completed(.failure(.refused(resource, reason: reason + suffix)))
        }
    }

    /// Gives a message to the queues that it is routed to. Returns those queues and the outcome for the local ones.
    private func routeAndPublish(
        _ message: EncodedMessage, vhost: String, exchange: String, about resource: String
    ) throws(EndpointError) -> ([Queue], PublishOutcome) {
        if alarms.isRaised { throw .refused(resource, reason: "the broker is \(alarms.shortageReason)") }
        // Refuse at once, because no quorum queue would answer while this node lacks a majority.
        if !isServing { throw .refused(resource, reason: ProtocolException.notServing(configuration.name).text) }
        guard let host = topology.virtualHosts[vhost] else { throw .notFound("vhost '\(vhost)'") }
        guard let route = route(message.key, in: host) else { throw .notFound(resource) }
        if route.exchange.settings.isInternal {
            throw .refused(resource, reason: "it is internal: only exchanges publish to it")
        }
        // The `Result` carries the typed error out of the closure.
        return try message.header.withUnsafeBytes { header in
            Result { () throws(EndpointError) in
                try assembleAndPublish(message, header: header, on: route, about: resource)
            }
        }.get()
    }

    /// Builds and publishes the message in the same way as a channel does from a client's frames. `header` points to
    /// the bytes of `message.header`. Returns the message's queues and the outcome for the local ones.
    private func assembleAndPublish(
        _ message: EncodedMessage, header: UnsafeRawBufferPointer, on route: CachedRoute, about resource: String
    ) throws(EndpointError) -> ([Queue], PublishOutcome) {
        guard let scan = try? ContentHeaderScan(payload: header) else {
            throw .refused(resource, reason: "the properties cannot be written")
        }
        var assembly = PublishAssembly(route: route, key: message.key, isMandatory: false)
        do throws(ProtocolException) {
            try assembly.begin(published: header, scan: scan, replyAddress: nil, in: self)
        } catch {
            throw .refused(resource, reason: error.text)
        }
        let didFit = message.body.withUnsafeBytes { assembly.append($0, in: self) }
        assert(didFit, "the header announces the body's size")
        let routedMessage = assembly.publish(on: route)
        if topology.isTracing { firehose.published(routedMessage, on: nil) }
        return (routedMessage.queues, publish(routedMessage, from: .control))
    }
}

extension ProtocolException {
    /// The error for a message that a full queue has refused. The text is that of RabbitMQ's management plugin.
    static let queueIsFull = ProtocolException(
        .preconditionFailed, "rejected Unable to publish message. Check queue limits.")
    /// The error for a message whose mirrored queue got a new leader before the mirrors had the message.
    static let leaderChanged = ProtocolException(
        .preconditionFailed, "the queue has a new leader, which may lack the message")
}
