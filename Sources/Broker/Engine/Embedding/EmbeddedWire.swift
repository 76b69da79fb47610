internal import WarrenAMQP

/// The client's side of an embedded connection: sends methods and keeps the calls that wait for an answer.
///
/// Everything here happens on the node's loop. Other tasks only hold the reference.
final class EmbeddedWire: Transport, @unchecked Sendable {
    typealias Completion = @Sendable (Result<Void, BrokerError>) -> Void

    private static let channel: UInt16 = 1
    private static let transientMode: UInt8 = 1
    private static let persistentMode: UInt8 = 2
    private static let noFrameLimit: UInt32 = 0
    /// Not weak: weak references to the node would slow down all its reference counting.
    private var node: Node?
    private var connection: Connection?
    private var connectCompletion: Completion?
    private var credentials = (user: "", password: "")
    /// The calls that wait for a reply on the channel, oldest first.
    private var calls: [Completion] = []
    /// The publishes that wait for their confirm, by sequence number.
    private var publishes: [UInt64: Completion] = [:]
    private var lastPublish: UInt64 = 0
    private var firstUnconfirmed: UInt64 = 1
    /// The sequence numbers of the publishes that the broker has returned as unroutable. Each of these publishes fails
    /// when its confirm arrives.
    private var returnedPublishes: Set<UInt64> = []
    private var consumers: [String: ConsumerStream] = [:]
    /// Consumers that wait for `basic.consume-ok`, oldest first.
    private var startingConsumers: [ConsumerStream] = []
    private var content: PartialContent?

    /// The stream that gets a consumer's deliveries, and the loop on which they are settled.
    private struct ConsumerStream {
        let loop: any NodeLoop
        let continuation: AsyncThrowingStream<EmbeddedDelivery, any Error>.Continuation
    }

    /// A delivered or returned message whose frames are still arriving.
    private struct PartialContent {
        /// Nil for a returned message.
        let deliver: BasicDeliver?
        var bodySize = 0
        var body: [UInt8] = []
    }

    // MARK: Requests

    /// Starts the AMQP handshake. `completed` is called once the channel is open and in confirm mode, or on a failure.
    func connect(to node: Node, user: String, password: String, _ completed: @escaping Completion) {
        self.node = node
        connectCompletion = completed
        credentials = (user, password)
        let connection = node.accept(peer: "embedded", now: node.now)
        connection.transport = self
        self.connection = connection
        write { writer in ProtocolHeader.bytes.withUnsafeBytes { writer.write($0) } }
    }

    /// Sends a method whose reply completes the call.
    func send(_ method: some MethodPayload, _ completed: @escaping Completion) {
        guard connection != nil else { return completed(.failure(.stopped)) }
        calls.append(completed)
        write { $0.writeMethodFrame(method, channel: Self.channel) }
    }

    /// Sends a method that has no reply; false when the connection is gone.
    func sendWithoutReply(_ method: some MethodPayload) -> Bool {
        guard connection != nil else { return false }
        write { $0.writeMethodFrame(method, channel: Self.channel) }
        return true
    }

    /// Publishes a mandatory message, and calls `completed` when its confirm arrives. The sequence number is also sent
    /// as the message-id, because a `basic.return` does not say which publish it belongs to.
    func publish(
        _ body: [UInt8], exchange: String, routingKey: String, persistent: Bool, _ completed: @escaping Completion
    ) {
        guard let connection else { return completed(.failure(.stopped)) }
        lastPublish += 1
        publishes[lastPublish] = completed
        let frameMax = connection.frameMax
        let deliveryMode = persistent ? Self.persistentMode : Self.transientMode
        let header = ContentHeader(
            classID: BasicPublish.id.classID, bodySize: UInt64(body.count),
            properties: BasicProperties(deliveryMode: deliveryMode, messageID: "\(lastPublish)"))
        write { writer in
            writer.writeMethodFrame(
                BasicPublish(exchange: exchange, routingKey: routingKey, mandatory: true), channel: Self.channel)
            var encodedHeader = WireWriter()
            header.encode(into: &encodedHeader)
            body.withUnsafeBytes { bytes in
                writer.writeContent(header: encodedHeader.bytes, body: bytes, channel: Self.channel, frameMax: frameMax)
            }
        }
    }

    /// Starts a consumer. `basic.qos` is sent right before `basic.consume`, so that no other call can change the
    /// prefetch limit in between.
    func consume(
        _ queue: String, prefetch: UInt16, loop: any NodeLoop,
        _ continuation: AsyncThrowingStream<EmbeddedDelivery, any Error>.Continuation,
        _ completed: @escaping Completion
    ) {
        guard connection != nil else { return completed(.failure(.stopped)) }
        send(BasicQos(prefetchCount: prefetch)) { _ in }
        startingConsumers.append(ConsumerStream(loop: loop, continuation: continuation))
        send(BasicConsume(queue: queue), completed)
    }

    func close() {
        connection?.transportClosed()
        failAll(.stopped)
    }

    /// Passes the frames that `fill` writes to the node. Bytes that the node does not take now stay in `pendingBytes`.
    private func write(_ fill: (inout WireWriter) -> Void) {
        guard let connection, let node else { return }
        var writer = WireWriter()
        fill(&writer)
        pendingBytes.append(contentsOf: writer.bytes)
        let used = pendingBytes.withUnsafeBytes { node.receive($0, on: connection, now: node.now) }
        pendingBytes.removeFirst(used)
    }

    /// Bytes that the node has not taken yet.
    private var pendingBytes: [UInt8] = []

    // MARK: Replies

    /// Called by the node when the connection has bytes to send or its state has changed.
    func update(_ connection: Connection) {
        // Handling a reply may send a method that is answered at once: read until nothing is left.
        while true {
            var received: [UInt8] = []
            connection.withOutbound {
                received = Array($0)
                return true  // All the bytes were taken.
            }
            if received.isEmpty { break }
            receiveFrames(received)
        }
        if connection.isFinished { failAll(.stopped) }
        // Offer the node the bytes that it did not take earlier. An empty `write` does that.
        if connection.wantsReading, !pendingBytes.isEmpty { write { _ in } }
    }

    private func receiveFrames(_ received: [UInt8]) {
        received.withUnsafeBytes { bytes in
            var rest = bytes
            // Parse errors can be ignored, because the node writes only complete and valid frames.
            while let frame = try? FrameParser.next(rest, maxFrameSize: Self.noFrameLimit) {
                receive(frame)
                rest = UnsafeRawBufferPointer(rebasing: rest[frame.byteCount...])
            }
        }
    }

    private func receive(_ frame: ParsedFrame) {
        switch frame.type {
        case .method:
            if let method = try? Method.decode(frame.payload) { receive(method) }
        case .header:
            guard let header = try? ContentHeader(decoding: frame.payload) else { return }
            content?.bodySize = Int(clamping: header.bodySize)
            // A returned message has no `basic.deliver`. Its message-id is the sequence number of its publish.
            if let content, content.deliver == nil, let number = header.properties.messageID.flatMap(UInt64.init) {
                returnedPublishes.insert(number)
            }
            finishContentIfComplete()
        case .body:
            content?.body.append(contentsOf: frame.payload)
            finishContentIfComplete()
        case .heartbeat:
            break
        }
    }

    /// Handles a method from the broker: takes the next step of the handshake, or completes the operation that is
    /// waiting for this method.
    private func receive(_ method: Method) {
        switch method {
        case .connectionStart:
            sendCredentials()
        case .connectionTune(let tune):
            sendOnChannelZero(ConnectionTuneOK(channelMax: tune.channelMax, frameMax: tune.frameMax, heartbeat: 0))
            sendOnChannelZero(ConnectionOpen(virtualHost: "/"))
        case .connectionOpenOK:
            _ = sendWithoutReply(ChannelOpen())
            _ = sendWithoutReply(ConfirmSelect(noWait: false))
        case .confirmSelectOK:
            connectCompletion?(.success(()))
            connectCompletion = nil
        case .connectionClose(let close):
            failAll(.refused(code: close.replyCode, text: close.replyText))
        case .channelClose(let close):
            failAll(.refused(code: close.replyCode, text: close.replyText))
        case .basicDeliver(let deliver):
            content = PartialContent(deliver: deliver)
        case .basicReturn:
            content = PartialContent(deliver: nil)
        case .basicAck(let ack):
            completePublishes(ack.deliveryTag, multiple: ack.multiple, .success(()))
        case .basicNack(let nack):
            completePublishes(nack.deliveryTag, multiple: nack.multiple, .failure(.notConfirmed))
        case .basicConsumeOK(let consumeOK):
            if !startingConsumers.isEmpty { consumers[consumeOK.consumerTag] = startingConsumers.removeFirst() }
            completeCall()
        case .basicCancel(let cancel):
            consumers.removeValue(forKey: cancel.consumerTag)?.continuation.finish()
        case .channelOpenOK:
            // No call waits for this reply: the handshake ends with `confirm.select-ok`.
            break
        default:
            completeCall()
        }
    }

    /// Answers `connection.start` with a PLAIN login, in which a zero byte precedes the user and the password.
    private func sendCredentials() {
        let response = [0] + Array(credentials.user.utf8) + [0] + Array(credentials.password.utf8)
        let capabilities: FieldTable = [
            "authentication_failure_close": .boolean(true), "consumer_cancel_notify": .boolean(true),
        ]
        sendOnChannelZero(
            ConnectionStartOK(
                clientProperties: ["product": .string("embedded"), "capabilities": .table(capabilities)],
                mechanism: "PLAIN", response: response, locale: "en_US"))
    }

    private func sendOnChannelZero(_ method: some MethodPayload) {
        write { $0.writeMethodFrame(method, channel: 0) }
    }

    /// Completes the oldest waiting call, because the broker replies in the order of the requests.
    private func completeCall() {
        guard !calls.isEmpty else { return }
        let completed = calls.removeFirst()
        completed(.success(()))
    }

    /// Completes the publish with `tag`, and with `multiple` all earlier ones too. A publish that was returned fails,
    /// regardless of `result`.
    private func completePublishes(_ tag: UInt64, multiple: Bool, _ result: Result<Void, BrokerError>) {
        let firstNumber = multiple ? firstUnconfirmed : tag
        // `max` keeps the range valid if an earlier confirm has already covered `tag`.
        let lastNumber = max(tag, firstNumber)
        for number in firstNumber...lastNumber {
            let isReturned = returnedPublishes.remove(number) != nil
            let completed = publishes.removeValue(forKey: number)
            completed?(isReturned ? .failure(.returned) : result)
        }
        if multiple { firstUnconfirmed = tag + 1 }
    }

    /// If the whole body has arrived, passes a delivery to its consumer. The body of a returned message is discarded.
    private func finishContentIfComplete() {
        guard let message = content, message.body.count >= message.bodySize else { return }
        content = nil
        guard let deliver = message.deliver, let consumer = consumers[deliver.consumerTag] else { return }
        consumer.continuation.yield(
            EmbeddedDelivery(
                body: message.body, isRedelivered: deliver.redelivered, exchange: deliver.exchange,
                routingKey: deliver.routingKey, tag: deliver.deliveryTag, loop: consumer.loop, wire: self))
    }

    /// Closes the connection, fails all waiting calls and publishes, and ends the consumers' streams. Later calls fail
    /// at once.
    private func failAll(_ error: BrokerError) {
        connection?.transportClosed()
        connection = nil
        connectCompletion?(.failure(error))
        connectCompletion = nil
        let waitingCalls = calls
        calls = []
        for completed in waitingCalls { completed(.failure(error)) }
        let unconfirmedPublishes = publishes.sorted { $0.key < $1.key }
        publishes = [:]
        for (_, completed) in unconfirmedPublishes { completed(.failure(error)) }
        startingConsumers = []
        let activeConsumers = consumers.sorted { $0.key < $1.key }
        consumers = [:]
        for (_, consumer) in activeConsumers { consumer.continuation.finish() }
    }
}
