internal import AMQP
internal import Journal
internal import Management

/// A message of the management API, encoded as a client would send it: names, content header, body.
struct EncodedMessage: Sendable {
    let key: [UInt8]
    let header: [UInt8]
    let body: [UInt8]

    init(_ message: OutgoingMessage, exchange: String, about resource: String) throws(EndpointError) {
        guard exchange.utf8.count <= 255, message.routingKey.utf8.count <= 255 else {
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
    /// Publishes for the control plane, like a client. Calls `completed` on the loop once all target queues have the
    /// message, with whether there are any; or with an error if one of them refuses it.
    func publish(
        _ message: EncodedMessage, vhost: String, exchange: String, about resource: String,
        _ completed: @escaping (Result<Bool, EndpointError>) -> Void
    ) {
        let queues: [Queue]
        do throws(EndpointError) {
            queues = try put(message, vhost: vhost, exchange: exchange, about: resource)
        } catch {
            return completed(.failure(error))
        }
        let asked = queues.receivers
        guard !asked.isEmpty else { return completed(.success(!queues.isEmpty)) }
        var waiting = asked.count
        var failure: EndpointError?
        let ended: (_ reason: String?) -> Void = { reason in
            let others = queues.count > 1 ? "; other queues may have it" : ""
            if let reason { failure = .refused(resource, reason: reason + others) }
            waiting -= 1
            guard waiting == 0 else { return }
            completed(failure.map(Result.failure) ?? .success(true))
        }
        for receiver in asked {
            switch receiver {
            case .quorum(let quorum):
                let number = awaitAnswer { answer in
                    if case .failed(let exception) = answer { ended(exception.explanation) } else { ended(nil) }
                }
                quorum.answerWhenPublished(number)
            case .home(let relayed, _):
                let number = awaitAnswer { answer in
                    guard case .failed(let exception) = answer else { return ended(nil) }
                    ended(exception.code == .preconditionFailed ? exception.explanation : exception.text)
                }
                relayed.answerWhenPublished(number)
            }
        }
    }

    /// Gives a message to the queues that it is routed to, and returns them.
    private func put(
        _ message: EncodedMessage, vhost: String, exchange: String, about resource: String
    ) throws(EndpointError) -> [Queue] {
        if isShort { throw .refused(resource, reason: "the broker is \(shortageReason)") }
        // Without a majority no quorum queue answers.
        if !isServing { throw .refused(resource, reason: ProtocolException.notServing(configuration.name).text) }
        guard let host = virtualHosts[vhost] else { throw .notFound("vhost '\(vhost)'") }
        guard let route = route(message.key, in: host) else { throw .notFound(resource) }
        if route.exchange.settings.isInternal {
            throw .refused(resource, reason: "it is internal: only exchanges publish to it")
        }
        return try message.header.withUnsafeBytes { header in
            Result { () throws(EndpointError) in try put(message, header: header, on: route, about: resource) }
        }.get()
    }

    private func put(
        _ message: EncodedMessage, header: UnsafeRawBufferPointer, on route: Route, about resource: String
    ) throws(EndpointError) -> [Queue] {
        guard let scan = try? ContentHeaderScan(payload: header) else {
            throw .refused(resource, reason: "the properties cannot be written")
        }
        var assembly = PublishAssembly(route: route, key: message.key, isMandatory: false)
        do throws(ProtocolException) {
            try assembly.begin(published: header, scan: scan, replyAddress: nil, in: self)
        } catch {
            throw .refused(resource, reason: error.text)
        }
        let isTaken = message.body.withUnsafeBytes { assembly.append($0, in: self) }
        assert(isTaken, "the header announces the body's size")
        let whole = assembly.publish(on: route)
        if isTracing { firehose.published(whole, copies: assembly.copies, on: nil) }
        guard publish(whole, from: .control) != .refused else { throw .queueIsFull(resource) }
        return whole.queues
    }
}

extension EndpointError {
    /// A full queue has refused the message.
    fileprivate static func queueIsFull(_ resource: String) -> EndpointError {
        .refused(resource, reason: ProtocolException.queueIsFull.explanation)
    }
}

extension ProtocolException {
    /// A full queue has refused a message, in the words of RabbitMQ's management plugin.
    static let queueIsFull = ProtocolException(
        .preconditionFailed, "rejected Unable to publish message. Check queue limits.")
}
