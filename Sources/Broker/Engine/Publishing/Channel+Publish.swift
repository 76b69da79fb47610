internal import WarrenAMQP
internal import WarrenBasics
internal import WarrenJournal

/// `basic.publish` (AMQP 0-9-1 §1.8.3.7): method, content header, body.
extension Channel {
    /// Handles a client's `basic.publish`, unless the client must wait: during a memory or disk alarm, after it has
    /// used up its publishing allowance, or while the disk or a target queue is behind.
    ///
    /// - Parameter rest: The bytes received so far, starting with `frame`. They nearly always include the content.
    /// - Returns: The number of bytes consumed from `rest`; nil if the client must wait. The frame is then handled
    ///   again later.
    func receivePublish(
        _ frame: ParsedFrame, _ rest: UnsafeRawBufferPointer
    ) throws(ProtocolException) -> Int? {
        // Each read of the unowned reference costs two atomic operations: read it once.
        let node: Node = node
        if node.alarms.isRaised {
            connection.block()
            return nil
        }
        if connection.hasPublishedItsShare(in: node) || node.isDiskBehind {
            connection.pauseReading()
            return nil
        }
        let publish = try PublishMethod(frame.payload)
        let route = try route(publish, in: node)
        if publish.isImmediate { throw .notImplemented("immediate=true") }
        if connection.awaitsBackedUpQueues(in: node) || isBackedUp(route) {
            connection.pauseReading()
            return nil
        }
        return try receiveContent(publish.key, on: route, isMandatory: publish.isMandatory, frame, rest, in: node)
    }

    /// Handles a publish that another node has routed and forwarded for its client. Returns the number of bytes
    /// consumed from `rest`, which starts with `frame`; nil if this node has no room, so that the frame must wait.
    func receiveRelayPublish(
        _ frame: ParsedFrame, _ rest: UnsafeRawBufferPointer
    ) throws(ProtocolException) -> Int? {
        // A partly received transaction is read to its end even during a memory alarm, because only its commit frees
        // its memory.
        let hasPartialTransaction = transaction?.publishes.isEmpty == false
        let isOutOfRoom =
            if hasPartialTransaction {
                node.alarms.isDiskShort
            } else {
                node.alarms.isRaised || connection.hasPublishedItsShare(in: node)
            }
        if isOutOfRoom || node.isDiskBehind {
            connection.pauseReading()
            return nil
        }
        guard let (route, key) = relayRoute(frame.payload) else {
            throw ProtocolException(.frameError, "publish on a relay with arguments that cannot be read")
        }
        return try receiveContent(key, on: route, isMandatory: false, frame, rest, in: node)
    }

    /// Publishes the message straight from `rest` if its header and body are already there. Otherwise starts an
    /// `assembly`, which collects the following frames. A message is always assembled while tracing is on, or if it
    /// uses `CC` or `BCC`, or asks for a direct reply in its `reply_to`.
    ///
    /// - Parameter key: The encoded exchange name and routing key.
    /// - Returns: The number of bytes consumed from `rest`, which starts with `frame`.
    @inline(__always)
    private func receiveContent(
        _ key: UnsafeRawBufferPointer, on route: CachedRoute, isMandatory: Bool, _ frame: ParsedFrame,
        _ rest: UnsafeRawBufferPointer, in node: Node
    ) throws(ProtocolException) -> Int {
        if let (content, body, usedBytes) = wholeContent(in: rest, after: frame.byteCount), !content.scan.hasAddresses,
            !node.topology.isTracing
        {
            try checkSizeAndUserID(content)
            let lifetime = try Expiration.milliseconds(content.scan.expiration)
            let queues = route.queues(for: content.payload)
            var record: RecordPosition?
            // Store the message only if it is needed: for a queue, for a `basic.return` or as a direct reply.
            if !queues.isEmpty || isMandatory || !route.replies.isEmpty {
                record = storeMessage(key: key, header: content.payload, body: body, in: node)
            }
            let persistentDeliveryMode: UInt8 = 2
            let isPersistent = content.scan.deliveryMode == persistentDeliveryMode
            let message = PublishedMessage(
                record: record, bodyBytes: body.count, isPersistent: isPersistent, lifetime: lifetime,
                isMandatory: isMandatory)
            accept(Publish(message: message, route: route, queues: queues), in: node)
            if route.dependsOnHeaders { connection.noteBackedUpQueues(among: queues) }
            return usedBytes
        }
        assembly = PublishAssembly(route: route, key: Array(key), isMandatory: isMandatory)
        #if PLANTED_FAULTS
            if node.plantedFault == .confirmBeforeEnqueue, isConfirming {
                // Confirm the publish before its content has arrived.
                _ = confirms.publish(waitingFor: 0)
                noteConfirms()
            }
        #endif
        return frame.byteCount
    }

    /// Copies a message that has arrived in one piece into a new record.
    @inline(__always)
    private func storeMessage(
        key: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, in node: Node
    ) -> RecordPosition {
        let record = node.store.memory.allocate(
            MessageRecord.byteCount(
                key: key.count, header: header.count, body: body.count, isChunked: false))
        let bodyStart = MessageRecord.begin(
            node.store.memory.bytes(of: record), key: key, header: header,
            bodyBytes: body.count, isChunked: false)
        if let start = body.baseAddress { bodyStart.copyMemory(from: start, byteCount: body.count) }
        return record
    }

    /// Returns the route of a publish. Reuses the channel's previous route if the exchange, the routing key and the
    /// topology are unchanged.
    @inline(__always)
    private func route(_ publish: PublishMethod, in node: Node) throws(ProtocolException) -> CachedRoute {
        if let cachedRoute = lastRoute, cachedRoute.matches(publish.key, version: node.topology.version) {
            return cachedRoute
        }
        do {
            return try newRoute(publish)
        } catch {
            throw countingRefusal(error)
        }
    }

    /// Counts a publish that ends with this exception before it has reached an exchange.
    @inline(never)
    private func countingRefusal(_ exception: ProtocolException) -> ProtocolException {
        if !connection.isRelay { node.statistics.publishRefused() }
        return exception
    }

    /// Looks up the route of a publish, and caches it in `lastRoute`.
    ///
    /// - Throws: If the user lacks the permission to publish, or if the exchange is missing or internal.
    private func newRoute(_ publish: PublishMethod) throws(ProtocolException) -> CachedRoute {
        guard
            let route = node.router.route(
                key: publish.key, exchange: publish.exchange, routingKey: publish.routingKey,
                in: connection.virtualHost, node: node)
        else {
            // A missing permission is reported before a missing exchange.
            try connection.checkPublish(publish, on: nil)
            throw .noExchange(String(decoding: publish.exchange, as: UTF8.self), connection.virtualHost.name)
        }
        try connection.checkPublish(publish, on: route)
        if route.exchange.settings.isInternal {
            throw ProtocolException(
                .accessRefused,
                "cannot publish to internal exchange '\(route.exchange.name)' in vhost '\(route.virtualHost.name)'")
        }
        // Do not cache a route with many queues. An idle channel would keep the long list in memory.
        if route.queues.count <= Router.maxOwnList { lastRoute = route }
        return route
    }

    /// Whether the client must pause publishing, because too many messages are still on their way to one of the route's
    /// queues. Queues that depend on the content header are checked later; see `Connection.noteBackedUpQueues`.
    @inline(__always)
    private func isBackedUp(_ route: CachedRoute) -> Bool {
        guard route.mayLeaveNode, !route.dependsOnHeaders else { return false }
        return route.queues.contains { $0.isBackedUp(for: connection) }
    }

    /// A content header: its bytes, and the properties that the broker reads from them.
    private struct Content {
        let payload: UnsafeRawBufferPointer
        let scan: ContentHeaderScan
    }

    /// Returns the content header and the body that follow a publish, and the offset in `rest` at which they end.
    /// Returns nil unless both have arrived, are well formed, and the body is in a single frame.
    ///
    /// - Parameter offset: The offset in `rest` at which the method frame ends.
    @inline(__always)
    private func wholeContent(
        in rest: UnsafeRawBufferPointer, after offset: Int
    ) -> (Content, UnsafeRawBufferPointer, used: Int)? {
        let frameMax = connection.frameMax
        let afterMethod = UnsafeRawBufferPointer(rebasing: rest[offset...])
        guard let header = try? FrameParser.next(afterMethod, maxFrameSize: frameMax), header.type == .header,
            header.channel == number, let scan = try? ContentHeaderScan(payload: header.payload)
        else { return nil }
        let content = Content(payload: header.payload, scan: scan)
        if scan.bodySize == 0 {
            return (content, UnsafeRawBufferPointer(start: nil, count: 0), offset + header.byteCount)
        }
        let afterHeader = UnsafeRawBufferPointer(rebasing: afterMethod[header.byteCount...])
        guard let body = try? FrameParser.next(afterHeader, maxFrameSize: frameMax), body.type == .body,
            body.channel == number, UInt64(body.payload.count) == scan.bodySize
        else { return nil }
        return (content, body.payload, offset + header.byteCount + body.byteCount)
    }

    /// Throws if the body is too large, or if `user_id` names another user and the publisher may not impersonate users.
    @inline(__always)
    private func checkSizeAndUserID(_ content: Content) throws(ProtocolException) {
        let scan = content.scan
        if scan.bodySize > Limits.messageBytes {
            let text = "message size \(scan.bodySize) is larger than configured max size \(Limits.messageBytes)"
            throw countingRefusal(ProtocolException(.preconditionFailed, text))
        }
        // Skip the `user_id` check for a message that another node has forwarded, because that node has made it.
        if let user = scan.userID, !connection.isRelay, !user.elementsEqual(connection.user.utf8),
            !connection.rights.impersonates
        {
            throw countingRefusal(.wrongUserID(String(decoding: user, as: UTF8.self), connection.user))
        }
    }

    // MARK: Assembly

    /// Adds a content header frame to the publish that is being assembled.
    ///
    /// - Throws: If no header is expected, if it is invalid, or if the user may not publish with its `CC` or `BCC`
    ///   keys.
    func receiveHeader(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        guard assembly != nil else {
            throw ProtocolException(.unexpectedFrame, "expected method frame, got non method frame instead")
        }
        guard assembly?.header == nil else {
            throw ProtocolException(
                .unexpectedFrame, "expected content body, got non content body frame instead")
        }
        let scan = try scanContentHeader(payload)
        try checkSizeAndUserID(Content(payload: payload, scan: scan))
        try assembly?.begin(
            published: payload, scan: scan, replyAddress: replyQueue?.name, in: node,
            isTransactional: transaction != nil)
        if let copies = assembly?.copies, !copies.isEmpty, let route = assembly?.route {
            try connection.checkPublish(copies: copies, on: route)
        }
        completeIfWhole()
    }

    /// Reads a content header. Throws if it is malformed, or does not belong to the class `basic`.
    private func scanContentHeader(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) -> ContentHeaderScan {
        var reader = ByteReader(payload)
        let classID = reader.uint16(.big) ?? 0
        guard classID == BasicPublish.id.classID else {
            throw ProtocolException(
                .unexpectedFrame, "expected content header for class 60, got one for class \(classID) instead")
        }
        do throws(WireError) {
            return try ContentHeaderScan(payload: payload)
        } catch {
            throw ProtocolException(.syntaxError, "content header that cannot be read")
        }
    }

    /// Adds a content body frame to the publish that is being assembled.
    ///
    /// - Throws: If no body is expected, or if the body is longer than its header announced.
    func receiveBody(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) {
        guard assembly != nil else {
            throw ProtocolException(.unexpectedFrame, "expected method frame, got non method frame instead")
        }
        guard assembly?.header != nil else {
            throw ProtocolException(
                .unexpectedFrame,
                "expected content header for class 60, got non content header frame instead")
        }
        guard assembly?.append(payload, in: node) == true else {
            throw ProtocolException(
                .unexpectedFrame, "content body is longer than the \(assembly?.bodyBytes ?? 0) bytes announced")
        }
        completeIfWhole()
    }

    /// Publishes the assembled message if its whole body has arrived. If its exchange has been deleted meanwhile, drops
    /// the message and closes the channel.
    private func completeIfWhole() {
        guard let message = assembly, message.isWhole else { return }
        assembly = nil
        guard let route = message.route.flatMap(refreshed) else {
            message.abandon(in: node)
            return fail(countingRefusal(.noExchange(message.route?.exchange.name ?? "", connection.virtualHost.name)))
        }
        let publish = message.publish(on: route)
        if node.topology.isTracing { node.firehose.published(publish, on: self) }
        #if PLANTED_FAULTS
            // The publish has been confirmed already.
            if node.plantedFault == .confirmBeforeEnqueue, isConfirming {
                return _ = node.publish(publish, from: .control)
            }
        #endif
        accept(publish, in: node)
        if route.dependsOnHeaders || !message.copies.isEmpty { connection.noteBackedUpQueues(among: publish.queues) }
    }

    /// Looks a route up again if the topology has changed while the body was arriving. Returns nil if the exchange has
    /// been deleted.
    private func refreshed(_ route: CachedRoute) -> CachedRoute? {
        guard route.version != node.topology.version else { return route }
        guard route.isRelayed else { return node.route(route.key, in: connection.virtualHost) }
        // For a message that another node has forwarded, `key` holds that node's publish frame, which lists the target
        // queues.
        return route.key.withUnsafeBytes { relayRoute($0)?.route }
    }

    // MARK: Into the queues

    /// Publishes a complete message, or adds it to the open transaction.
    @inline(__always)
    private func accept(_ publish: Publish, in node: Node) {
        // A message that another node has forwarded is not forwarded a second time if its queue has moved meanwhile.
        // A message in a transaction is the exception: the commit passes it on.
        if publish.route.isRelayed, transaction == nil, !node.isLocal(publish) { return refuseRelayed(publish) }
        connection.countPublish(bodyBytes: publish.message.bodyBytes, copies: publish.queues.count)
        guard transaction == nil else {
            // A message in a transaction from another node is counted later, at the commit.
            if !connection.isRelay { counters.publish &+= 1 }
            transaction?.add(publish, in: node)
            return
        }
        counters.publish &+= 1
        node.publish(publish, from: .client(self))
    }

    /// Refuses a message that another node forwarded for a queue that this node does not lead. The publisher gets a
    /// nack in confirm mode; otherwise the message counts as dropped.
    private func refuseRelayed(_ publish: Publish) {
        if let record = publish.message.record { node.store.release(record) }
        let isNacked = registerConfirm(of: publish, .refused) != nil
        if !isNacked { node.statistics.messages.dropUnroutable &+= 1 }
    }
}
