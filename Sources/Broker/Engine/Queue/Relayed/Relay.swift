internal import DequeModule
internal import WarrenAMQP
internal import WarrenBasics

/// Lets a client use the queues that live on one other node, called their home. A relay acts as the AMQP client of an
/// ordinary connection on the home. That connection's bytes travel over the link between the two nodes (see
/// `RelayEnd`).
///
/// Each client connection has a relay of its own for each home, opened on first use, so that a slow client does not
/// block other clients. The home may send more only after the client's socket has accepted the earlier bytes.
final class Relay {
    /// A delivery that the client's channel has not taken yet.
    struct Delivery {
        let entry: QueueEntry
        let consumer: Consumer
        let channel: RelayChannel
    }

    /// The AMQP reply code of an orderly close.
    private static let replySuccess: UInt16 = 200

    let number: UInt64
    let home: UInt32
    /// The client's connection; nil if the node itself uses the relay.
    private let owner: ConnectionID?
    unowned(unsafe) let relays: Relays
    var node: Node { relays.node }
    /// The outbox that uses this relay to send this node's own transactions; nil for any other relay.
    weak var transactions: TransactionOutbox?
    private var window = RelayWindow()
    var outbox = RelayOutbox()
    /// The first part of a frame that is not complete yet.
    private var inbox: [UInt8] = []
    /// Whether parsing is paused at a frame in `inbox` that ends a consumer. The client must receive the consumer's
    /// last deliveries first.
    private var isParsingPaused = false
    /// Answers from the home that are held until this node has applied the metadata up to `deferredIndex`. Only relays
    /// for a `TransactionOutbox` do this: if a mirrored queue has a new leader, this node must learn that before it
    /// treats the home's answer as a success.
    private var deferredBytes: [UInt8] = []
    private var deferredIndex: UInt64 = 0
    /// The metadata index that the home had applied when it sent the latest bytes.
    private(set) var homeIndex: UInt64 = 0
    private(set) var channels: [UInt16: RelayChannel] = [:]
    private var byClient: [ChannelReference: RelayChannel] = [:]
    private var noticeChannel: RelayChannel?
    private var deliveries = Deque<Delivery>()
    /// The metadata index that the home must have applied before it reads what is sent.
    private var neededIndex: UInt64 = 0
    private var isSendScheduled = false
    /// Whether any channel may have uncommitted publishes or settlements.
    var mayBeUncommitted = false
    /// Whether the client's publishes are paused until the relay has room again.
    private var isPausingPublisher = false
    /// Whether the client's connection has ended. The home still carries out what was sent before.
    private(set) var isClosing = false
    /// Whether the relay has ended and is no longer known to `Relays`.
    private(set) var isOver = false
    /// Whether the home or the link to it is gone. If so, deliveries no longer wait for room in the client's buffer.
    private var isHomeGone = false

    init(number: UInt64, home: UInt32, owner: ConnectionID?, in relays: Relays) {
        self.number = number
        self.home = home
        self.owner = owner
        self.relays = relays
    }

    var connection: Connection? { owner.flatMap { node.connections[$0] } }

    // MARK: Channels

    /// The relay's channel for a client's channel, opened on first use. It gets the same confirm mode, transaction mode
    /// and channel-wide prefetch as the client's channel.
    func channel(for client: Channel) -> RelayChannel {
        let reference = client.reference
        let channel =
            byClient[reference]
            ?? open(preferring: client.number, for: reference, lastEarlierTag: client.lastDeliveryTag)
        byClient[reference] = channel
        if client.isConfirming, !channel.isConfirming {
            channel.isConfirming = true
            send(ConfirmSelect(noWait: true), on: channel)
        }
        if client.transaction != nil, !channel.isTransactional {
            channel.isTransactional = true
            send(TxSelect(), on: channel)
        }
        if client.channelPrefetch != channel.channelPrefetch {
            setChannelPrefetch(on: channel, to: client.channelPrefetch)
        }
        return channel
    }

    func existingChannel(for reference: ChannelReference) -> RelayChannel? { byClient[reference] }

    /// Opens a channel that belongs to no client, for one request of the control plane or for a `TransactionOutbox`.
    func openForControl() -> RelayChannel { open(preferring: 1, for: nil, lastEarlierTag: 0) }

    /// The channel for messages that get no confirm; see `PublishOrigin.notice`.
    func channelForNotices() -> RelayChannel {
        if let existing = noticeChannel, channels[existing.number] === existing, !existing.isClosing { return existing }
        let channel = openForControl()
        noticeChannel = channel
        return channel
    }

    /// Opens a channel on the home, with the preferred number or else the next free one. `reference` is the client's
    /// channel, if there is one, and `lastEarlierTag` is the last delivery tag that it has used so far.
    private func open(
        preferring number: UInt16, for reference: ChannelReference?, lastEarlierTag: UInt64
    ) -> RelayChannel {
        var freeNumber = number
        // There is always a free number: a client has fewer channels than numbers, and few are closing at a time.
        while freeNumber == 0 || channels[freeNumber] != nil { freeNumber &+= 1 }
        let channel = RelayChannel(number: freeNumber, client: reference, lastEarlierTag: lastEarlierTag)
        channels[freeNumber] = channel
        send(ChannelOpen(), on: channel)
        return channel
    }

    /// The client's channel has ended: closes the relay's channel, so that the home requeues its deliveries.
    func end(_ client: ChannelReference) {
        // If a commit has kept the channel open, that commit closes it.
        guard let channel = byClient[client], !channel.isKept else { return }
        byClient[client] = nil
        close(channel)
    }

    func close(_ channel: RelayChannel) {
        guard !channel.isClosing else { return }
        channel.isClosing = true
        send(ChannelClose(replyCode: Self.replySuccess), on: channel)
        drop(channel)
    }

    /// Drops everything that this node holds for a channel that is ending: a partly received message, the open request,
    /// the consumers, unanswered commits, and deliveries that the client has not taken.
    func drop(_ channel: RelayChannel) {
        if let content = channel.content { content.assembly.abandon(in: node) }
        channel.content = nil
        channel.question = nil
        channel.consumers.removeAll()
        channel.attaching.removeAll()
        channel.leaving.removeAll()
        // The home still carries out these commits, but their results will not be read, so report them as unknown.
        for waiter in channel.commits { waiter?.partEnded(isDone: false, in: node) }
        channel.commits = []
        channel.transactions?.lost()
        channel.transactions = nil
        let droppedDeliveries = deliveries.filter { $0.channel === channel }
        guard !droppedDeliveries.isEmpty else { return }
        deliveries.removeAll { $0.channel === channel }
        for delivery in droppedDeliveries { node.store.release(delivery.entry.record) }
        // The home was not allowed to send more while these deliveries waited. Allow it now, even if the client is
        // gone, so that the home can finish sending.
        if !isOver, deliveries.isEmpty { resume() }
    }

    /// Forgets a channel that the home has closed, or whose closing the home has confirmed.
    func closed(_ channel: RelayChannel) {
        channels[channel.number] = nil
        if let client = channel.client, byClient[client] === channel { byClient[client] = nil }
        // The client may have been paused because the relay had too many channels. `send` checks that again.
        if isPausingPublisher { noteSending() }
    }

    /// Passes a channel-wide prefetch on to the home. Each home applies it to its own queues, so a channel that
    /// consumes from several nodes may get `count` deliveries from each node.
    func setChannelPrefetch(on channel: RelayChannel, to count: Int) {
        channel.channelPrefetch = count
        send(BasicQos(prefetchCount: UInt16(clamping: count), global: true), on: channel)
    }

    // MARK: Out

    func send(_ method: some MethodPayload, on channel: RelayChannel) {
        outbox.append(method, on: channel.number)
        noteSending()
    }

    /// Makes the home apply the metadata that describes this queue before it reads the frames that follow. A queue's id
    /// is the metadata index of its declaration. Direct reply-to queues are not in the metadata.
    func requireMetadata(for queue: Queue) {
        guard !queue.isForReplies else { return }
        let declarationIndex = queue.id
        // For a mirrored queue, the home must also know of the latest change of leader.
        requireMetadata(upTo: queue.mirroring?.index ?? declarationIndex)
    }
    func requireMetadata(upTo index: UInt64) { neededIndex = max(neededIndex, index) }

    /// Schedules a call of `send()` for the end of the tick.
    func noteSending() {
        guard !isSendScheduled else { return }
        isSendScheduled = true
        relays.noteSending(number)
    }

    /// Sends as much as the home has room for, and resumes the publishers that were waiting for the backlog to shrink.
    /// Called at the end of a tick.
    func send() {
        isSendScheduled = false
        // On a transactional channel, even a settlement from outside the client's transactions needs a commit.
        if mayBeUncommitted { commitPendingSettlements() }
        sendOutbox()
        reportIfClientIsGone()
        if let transactions, !isBackedUp { transactions.relayHasRoomAgain() }
        if isPausingPublisher, hasRoomToResume { resumeReading() }
    }

    /// Whether a paused client may publish again. The backlog must fall to half its limit, so that the client is not
    /// paused again at once.
    private var hasRoomToResume: Bool {
        waitingBytes < Limits.relayWaitingBytes / 2 && channels.count < Limits.relayChannels
    }

    /// Sends the outbox in pieces while the window allows. Each piece starts with the metadata index that the home must
    /// have applied before it reads the piece.
    private func sendOutbox() {
        while window.sendable > 0, !outbox.isEmpty {
            let limit = min(window.sendable, Limits.relayPieceBytes)
            let bytes = outbox.dequeue(limit, in: node, ready: { [self] in resumeAfterChunkRead() })
            // The outbox returns nothing while it waits for a chunk of a large body to be read from disk.
            guard !bytes.isEmpty else { break }
            window.sent(bytes.count)
            relays.member.write(.relayBytes, number, to: home) {
                $0.appendNumber(neededIndex)
                $0 += bytes
            }
        }
    }

    /// Once everything from the client has been sent, tells the home that the client is gone, with a window grant of 0.
    ///
    /// A home that has paused reading publishes would not find out otherwise, and would never requeue the client's
    /// deliveries. This is skipped if a channel is transactional: the home must keep reading, because a transaction may
    /// settle those deliveries.
    private func reportIfClientIsGone() {
        // order-free: whether any element matches does not depend on the order of iteration.
        guard isClosing, outbox.isEmpty, !channels.values.contains(where: \.isTransactional) else { return }
        relays.member.write(.relayWindow, number, to: home) { $0.appendNumber(UInt64(0)) }
    }

    /// Schedules sending to continue, because the chunk that the outbox waited for has been read from disk.
    private func resumeAfterChunkRead() {
        node.scheduleTask(
            .control { [self] _ in
                outbox.fetched()
                noteSending()
                return true
            })
    }

    /// Lets the paused client publish again, unless a resource alarm is blocking all publishers.
    private func resumeReading() {
        guard !node.alarms.isRaised else { return }
        isPausingPublisher = false
        connection?.resumePublishing()
    }

    /// The bytes of memory that the buffers use, without the messages themselves.
    var residentBytes: Int { inbox.count + outbox.residentBytes }

    /// The bytes that are still in the outbox, or that have been sent and not yet consumed by the home.
    private var waitingBytes: Int { outbox.byteCount + window.underWay }
    /// Whether the node itself must wait before it publishes more.
    var isBackedUp: Bool { waitingBytes > Limits.relayWaitingBytes }

    /// Whether the client must wait before it publishes more. If so, the relay remembers to resume the client when it
    /// has room again.
    func mustWait() -> Bool {
        guard waitingBytes > Limits.relayWaitingBytes || channels.count > Limits.relayChannels else { return false }
        isPausingPublisher = true
        return true
    }

    // MARK: In

    /// Handles a frame from the home: AMQP bytes, a window grant, or the end of the relay.
    func receive(_ frame: ClusterFrame) throws(ClusterFrame.Failure) {
        switch frame.kind {
        case .relayBytes: try receiveRelayBytes(frame.payload)
        case .relayWindow:
            guard let count = frame.payload.firstNumber, window.acceptGrant(Int(clamping: count)) else {
                throw .malformed
            }
            noteSending()
        case .relayClosed:
            lost()
        default:
            throw .malformed
        }
    }

    /// Parses the bytes of a `relayBytes` frame, or holds them back until this node's metadata has caught up.
    private func receiveRelayBytes(_ payload: UnsafeRawBufferPointer) throws(ClusterFrame.Failure) {
        var reader = ByteReader(payload)
        guard let metadataIndex = reader.uint64() else { throw .malformed }
        let bytes = reader.rest
        guard window.acceptReceived(bytes.count) else { throw .malformed }
        homeIndex = max(homeIndex, metadataIndex)
        // Only a relay that carries this node's own transactions waits for metadata; see `deferredBytes`.
        let mustDefer = transactions != nil && !canReadAnswers(sentAt: metadataIndex)
        if mustDefer {
            deferredBytes += bytes
            deferredIndex = max(deferredIndex, metadataIndex)
            return relays.waitForMetadata(number)
        }
        try receive(bytes)
    }

    /// Whether this node has applied the metadata up to `index`, and no earlier answers are waiting.
    private func canReadAnswers(sentAt index: UInt64) -> Bool { deferredBytes.isEmpty && index <= node.topology.index }

    /// Reads the bytes that have waited for this node's metadata to catch up with the home's.
    func readDeferredBytes() {
        guard !deferredBytes.isEmpty, !isOver else { return }
        guard deferredIndex <= node.topology.index else { return relays.waitForMetadata(number) }
        let bytes = deferredBytes
        deferredBytes = []
        receiveDeferred(bytes)
    }

    /// Parses the frames that were left in `inbox` when parsing paused.
    private func resumeParsing() { receiveDeferred([]) }

    /// Parses the rest of `inbox`, then `bytes`. A malformed frame resets the link to the queue's home node.
    private func receiveDeferred(_ bytes: [UInt8]) {
        do throws(ClusterFrame.Failure) {
            try bytes.withUnsafeBufferPointer { bytes throws(ClusterFrame.Failure) in
                try receive(UnsafeRawBufferPointer(bytes))
            }
        } catch {
            relays.member.linkReset(home)
        }
    }

    /// Handles the complete frames in `inbox` followed by `bytes`, and keeps the remainder in `inbox`. Then passes the
    /// new deliveries on to the client.
    private func receive(_ bytes: UnsafeRawBufferPointer) throws(ClusterFrame.Failure) {
        // Move the bytes out of `inbox`, so that appending to them does not copy them.
        var buffer = inbox
        inbox = []
        let consumedBytes: Int
        if buffer.isEmpty {
            consumedBytes = try receiveFrames(bytes)
            buffer += bytes.dropFirst(consumedBytes)
        } else {
            buffer += bytes
            consumedBytes = try buffer.withUnsafeBufferPointer { bytes throws(ClusterFrame.Failure) in
                try receiveFrames(UnsafeRawBufferPointer(bytes))
            }
            buffer.removeFirst(consumedBytes)
        }
        guard !isOver else { return }
        inbox = buffer
        window.consume(consumedBytes)
        // Let the home send more only if no deliveries are left waiting for the client.
        let areDeliveriesLeft = deliver()
        if !areDeliveriesLeft { grantWindow() }
    }

    /// Handles the complete frames in `bytes`, and returns the number of bytes consumed. Stops early, and sets
    /// `isParsingPaused`, at a frame that ends a consumer while deliveries still wait for the client.
    private func receiveFrames(_ bytes: UnsafeRawBufferPointer) throws(ClusterFrame.Failure) -> Int {
        isParsingPaused = false
        var consumedBytes = 0
        while consumedBytes < bytes.count, !isOver {
            guard let frame = try parseFrame(UnsafeRawBufferPointer(rebasing: bytes[consumedBytes...])) else { break }
            // Pending deliveries must reach the client first: with automatic acks, the home already counts them as
            // acknowledged.
            if frame.endsConsumer {
                let areDeliveriesLeft = deliver()
                if areDeliveriesLeft {
                    isParsingPaused = true
                    break
                }
            }
            consumedBytes += frame.byteCount
            try receive(frame)
        }
        return consumedBytes
    }

    /// The first frame in `bytes`; nil if it is not complete yet.
    @inline(__always)
    private func parseFrame(_ bytes: UnsafeRawBufferPointer) throws(ClusterFrame.Failure) -> ParsedFrame? {
        do throws(FrameError) {
            return try FrameParser.next(bytes, maxFrameSize: Limits.frameMax)
        } catch {
            throw .malformed
        }
    }

    /// Lets the home send more bytes, if enough have been consumed since the last grant.
    private func grantWindow() {
        guard let count = window.takeGrant() else { return }
        relays.member.write(.relayWindow, number, to: home) { $0.appendNumber(UInt64(count)) }
    }

    // MARK: Deliveries

    /// Queues a delivery from the home until `deliver` passes it on to the client.
    func arrived(_ delivery: Delivery) { deliveries.append(delivery) }

    /// Delivers as much as the client's channels have room for; returns whether deliveries are left. If the home is
    /// gone, consumers with automatic acks get everything now, and the home requeues the deliveries of the other
    /// consumers.
    @discardableResult
    func deliver() -> Bool {
        while let delivery = deliveries.first {
            guard let client = receivingChannel(of: delivery) else {
                deliveries.removeFirst()
                requeueUnseen(delivery.entry, on: delivery.channel, isAutomaticAck: delivery.consumer.isAutomaticAck)
                continue
            }
            guard client.canTakeDelivery(below: Limits.relayedBytesPerTick) else {
                if isHomeGone {
                    // The queue's home node is gone and cannot resend this message, so deliver it despite the limit.
                    deliveries.removeFirst()
                    client.deliverLast(delivery.entry, to: delivery.consumer)
                    continue
                }
                client.connection.noteStalled(self)
                return true
            }
            deliveries.removeFirst()
            client.deliver(delivery.entry, from: delivery.consumer.queue, to: delivery.consumer)
        }
        return false
    }

    /// The client's channel that is to get a delivery. Nil if the delivery must be given back instead, because its
    /// channel, connection or consumer is ending, or its queue has gone.
    @inline(__always)
    private func receivingChannel(of delivery: Delivery) -> Channel? {
        guard let client = delivery.channel.client.flatMap(node.channel), client.phase == .open else { return nil }
        if client.connection.isCloseAsked || delivery.consumer.isCancelled { return nil }
        // With automatic acks, deliver even if the queue has moved or is deleted: the home has already dropped the
        // message, so this is the only copy.
        if delivery.consumer.isAutomaticAck { return client }
        return isQueueStillAtHome(of: delivery.consumer) ? client : nil
    }

    /// Whether the home is reachable and still holds the consumer's queue.
    @inline(__always)
    private func isQueueStillAtHome(of consumer: Consumer) -> Bool {
        !isHomeGone && !consumer.queue.isDeleted && consumer.queue.relayed?.home == home
    }

    /// Continues delivering. Called when the client's connection has room again, or the waiting deliveries were
    /// dropped.
    func resume() {
        let areDeliveriesLeft = deliver()
        if areDeliveriesLeft { return }
        // Allow the home to send more bytes even if nothing was delivered. The deliveries may have been dropped with
        // their channel, and the home is still waiting for that permission.
        guard isParsingPaused else { return grantWindow() }
        // Parse the frames left in `inbox` in a later task. They end consumers, and the caller may be iterating over
        // the consumers.
        node.scheduleTask(
            .control { [self] _ in
                if isParsingPaused, !isOver { resumeParsing() }
                return true
            })
    }

    /// Releases a delivery that the client has not seen, and asks the home to requeue it. Nothing is sent if the
    /// channel is closing, which requeues it anyway, or with automatic acks, where the home no longer has the message.
    func requeueUnseen(_ entry: QueueEntry, on channel: RelayChannel, isAutomaticAck: Bool) {
        node.store.release(entry.record)
        guard !channel.isClosing, !isAutomaticAck else { return }
        send(BasicReject(deliveryTag: entry.sequence, requeue: true), on: channel)
        noteUse(of: channel)
    }

    // MARK: Ends

    /// Closes the relay because the client's connection has ended. The home first carries out everything that was sent
    /// before, as in any orderly close. If a commit still keeps a channel open, the relay closes after that commit.
    func close() {
        guard !isClosing, !isOver else { return }
        isClosing = true
        closeUnlessKept()
    }

    /// Asks the home to close, unless a commit still needs one of the channels.
    func closeUnlessKept() {
        // order-free: whether any element matches does not depend on the order of iteration.
        guard !channels.values.contains(where: \.isKept) else { return }
        var writer = WireWriter()
        writer.writeMethodFrame(ConnectionClose(replyCode: Self.replySuccess), channel: 0)
        outbox.append(writer.bytes)
        noteSending()
    }

    /// Ends the relay because the home or the link to it is gone. Whether the home carried out the unanswered requests
    /// is unknown. The home requeues all unacknowledged deliveries.
    func lost() {
        guard !isHomeGone else { return }
        isHomeGone = true
        // First pass all received deliveries to the consumers with automatic acks, including those that are not parsed
        // yet, because the home already counts them as acknowledged.
        deliver()
        if isParsingPaused { resumeParsing() }
        isOver = true
        relays.forget(self)
        connection?.relays[home] = nil
        abandonAllChannels()
        if isPausingPublisher { resumeReading() }
    }

    /// Ends all channels and discards what they have not sent, because the home is gone.
    private func abandonAllChannels() {
        let lostChannels = channels.values.sorted { $0.number < $1.number }
        var droppedCounts = outbox.discard(in: node)
        channels = [:]
        byClient = [:]
        for channel in lostChannels {
            // Unsent publishes in confirm mode are nacked, and do not count as dropped. The channel may also nack
            // publishes that it has sent, so the difference can be negative.
            let nackedCount = abandon(channel)
            droppedCounts[channel.number] = max(0, droppedCounts[channel.number, default: 0] - nackedCount)
        }
        // A `TransactionOutbox` sends its transactions again.
        guard transactions == nil else { return }
        // order-free: a sum is the same in any order.
        node.statistics.messages.dropUnroutable &+= UInt64(droppedCounts.values.reduce(0, +))
    }

    /// Ends a channel whose home is gone: nacks its unconfirmed publishes, moves or cancels its consumers, and retries
    /// or fails its open request. Returns the number of unconfirmed publishes.
    private func abandon(_ channel: RelayChannel) -> Int {
        // Take what is needed below before `drop` clears it.
        let allConsumers = (Array(channel.consumers.values) + channel.attaching.values).sorted { $0.tag < $1.tag }
        let question = channel.question
        let unconfirmedPublishes = channel.removeAllUnconfirmed()
        channel.isClosing = true
        let client = channel.client.flatMap(node.channel)
        drop(channel)
        if let client { nack(unconfirmedPublishes, on: client) }
        for consumer in allConsumers where !consumer.isCancelled {
            let movesToNextLeader = consumer.queue.keeps(consumer)
            if movesToNextLeader {
                relays.attachLater(to: consumer.queue)
            } else {
                client?.queueDeleted(under: consumer)
            }
        }
        if let question { question.relayed.retryOrFail(question) }
        return unconfirmedPublishes.count
    }

    /// Refuses the client's publishes with these sequence numbers.
    private func nack(_ numbers: [UInt64], on client: Channel) {
        guard client.phase == .open, !numbers.isEmpty else { return }
        for number in numbers { client.confirms.settle(number, through: number, refused: true) }
        client.noteConfirms()
    }
}

extension ParsedFrame {
    /// Whether the frame ends a consumer, or a channel with its consumers.
    fileprivate var endsConsumer: Bool {
        guard type == .method, let id = MethodID(payload: payload) else { return false }
        return id == BasicCancelOK.id || id == BasicCancel.id || id == ChannelClose.id
    }
}
