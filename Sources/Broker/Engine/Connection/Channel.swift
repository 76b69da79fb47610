internal import DequeModule
internal import WarrenAMQP
internal import WarrenJournal

/// One channel of a connection: its requests, unfinished publishes and unacknowledged deliveries.
///
/// A channel is suspended while it waits for an answer from the topology or a queue, or for room to send a long body
/// (one that does not fit into the outbound buffer at once). Its later frames are then held back in order, while other
/// channels continue.
final class Channel {
    let number: UInt16
    /// Distinguishes the channel from earlier ones with the same number.
    let opening: UInt64
    /// Strong, because an unowned reference costs two atomic operations with each use. The connection releases its
    /// channels when it closes, or when the node ends.
    let connection: Connection
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node

    @exclusivity(unchecked) private(set) var phase = Phase.open
    @exclusivity(unchecked) var waiting: Waiting?
    /// The `queue.bind` and `exchange.bind` requests that have been applied, and whose replies wait for the disk. The
    /// channel may handle further binds meanwhile.
    @exclusivity(unchecked) private var unansweredBinds = Deque<Method>()
    /// Answers from the node that arrived while a large message body was being sent. They are handled afterwards.
    private var heldAnswers = Deque<NodeAnswer>()
    /// Incoming frames that are held back while the channel is suspended. The first `handledBytes` bytes have been
    /// handled.
    @exclusivity(unchecked) private var heldFrames = WireWriter(capacity: Channel.idleHeldFrameBytes)
    @exclusivity(unchecked) private var handledBytes = 0
    private var isReplaying = false
    /// The capacity that `heldFrames` keeps while it is empty.
    private static let idleHeldFrameBytes = 64

    /// Prefetch limit of each consumer started from now on; 0 means no limit.
    var prefetch = 0
    /// Prefetch limit of all consumers together; 0 means no limit.
    var channelPrefetch = 0
    /// The number of unacknowledged deliveries of all consumers together. Deliveries from queues on other nodes do not
    /// count, because each node applies `channelPrefetch` to its own queues.
    @exclusivity(unchecked) var channelUnacked = 0
    @exclusivity(unchecked) var unacked = Unacked()
    @exclusivity(unchecked) var lastDeliveryTag: UInt64 = 0
    /// The active consumers, in the order in which they were started.
    private(set) var consumers = SlotList<Consumer>(\.channelPosition)
    private var consumersByTag = NameTable<Consumer>()
    /// Cancelled consumers that still have unacknowledged deliveries.
    var cancelledConsumers = SlotList<Consumer>(\.channelPosition)
    /// The queue that holds this channel's direct replies; nil unless the channel consumes them.
    var replyQueue: Queue?
    /// The queue that an empty queue name means (AMQP 0-9-1, `queue.bind`: "the last declared queue on the channel").
    var currentQueue = ""

    @exclusivity(unchecked) var counters = MessageCounters()
    var samples = CounterSamples(MessageCounters())

    @exclusivity(unchecked) var isConfirming = false
    /// The number by which the node finds this channel to confirm a stored message (see `Node.publishers`); 0 until a
    /// publish first has to wait for the disk.
    @exclusivity(unchecked) var publisher: UInt64 = 0
    /// The open transaction; nil unless the channel is in transaction mode.
    @exclusivity(unchecked) var transaction: Transaction?
    /// The reply to a method that took several ticks and finished while a long body was being sent.
    private var heldReply: LateReply?
    /// A commit that is paused while the long body of a `basic.return` is being sent.
    var heldCommit: TransactionEnd?
    /// The `channel.close` to send once the long body that is going out is complete.
    private var heldClose: ChannelClose?
    @exclusivity(unchecked) var confirms = Confirms()
    @exclusivity(unchecked) var hasConfirmsToSend = false
    @exclusivity(unchecked) var assembly: PublishAssembly?
    @exclusivity(unchecked) var lastRoute: CachedRoute?
    @exclusivity(unchecked) var sending: BodyCursor?
    /// Deliveries that were relayed by a node which has since gone down, and that wait behind a long body. Each retains
    /// its queue, because the queue may be deleted before the delivery is sent.
    var lastDeliveries: [(entry: QueueEntry, consumer: Consumer, queue: Queue)] = []
    /// The tags of consumers whose queues were deleted while a long body was going out. The client is sent a
    /// `basic.cancel` for each afterwards.
    var cancelNotices: [String] = []
    @exclusivity(unchecked) var currentMethod: MethodID?

    enum Phase {
        case open
        /// `channel.close` was sent; frames are dropped until it is answered (AMQP 0-9-1 §1.5.2.5).
        case closing
        case ended
    }

    /// Why the channel is suspended, and what to send when it resumes.
    enum Waiting {
        case request(Method, noWait: Bool)
        case settling(upTo: UInt64, Settlement, Recovery)
        case ending(TransactionEnd)
    }

    /// The replies to methods whose work may take several ticks, so that the reply is sent later.
    enum LateReply {
        case recoverOK, commitOK, rollbackOK
    }

    init(number: UInt16, opening: UInt64, connection: Connection) {
        self.number = number
        self.opening = opening
        self.connection = connection
        node = connection.node
    }

    var reference: ChannelReference {
        ChannelReference(connection: connection.id, number: number, opening: opening)
    }

    /// Memory that the channel uses, without the messages themselves.
    var residentBytes: Int {
        unacked.residentBytes + heldFrames.count + (transaction?.residentBytes ?? 0)
    }

    var isSuspended: Bool { waiting != nil || sending != nil }

    /// Whether a delivery may be written now.
    @inline(__always)
    var canTakeDelivery: Bool {
        sending == nil && phase == .open && connection.hasRoom && !connection.isCloseAsked
    }

    /// Like `canTakeDelivery`, but also requires the outbound buffer to hold fewer than `bytes` bytes. Quorum queues
    /// and relays deliver first in a tick, and use this to leave room for this node's classic queues.
    func canTakeDelivery(below bytes: Int) -> Bool { connection.outbound.count < bytes && canTakeDelivery }

    /// Whether the channel may send nothing more, because a message body was cut off when the client closed the
    /// connection.
    private(set) var isMuted = false

    /// Whether the channel is open and has work left, which delays a `connection.close` from the client.
    var isBusy: Bool {
        guard phase == .open else { return false }
        return isAwaitingAnswer || holdsFrames
    }

    /// Whether the channel is open and has held-back frames that it must still handle.
    var holdsFrames: Bool { phase == .open && hasUnhandledFrames }

    @inline(__always)
    private var hasUnhandledFrames: Bool { handledBytes < heldFrames.count }

    /// Whether a request of this channel has not been answered yet.
    var isAwaitingAnswer: Bool { waiting != nil || !unansweredBinds.isEmpty }

    /// Called when the client has sent `connection.close`. Abandons any long body that is being sent, and handles the
    /// incoming frames that were held back.
    func finishBeforeClose() {
        if let sending {
            // The message stays incomplete, so no other frame may follow it on this channel (AMQP 0-9-1 §4.2.6).
            isMuted = true
            node.store.release(sending.record)
            self.sending = nil
            connection.sendingBodies.removeAll { $0 === self }
            bodySent()
        } else if waiting == nil {
            handleHeldFrames()
        }
    }

    // MARK: Frames in

    /// Handles one frame; `rest` begins with it and may hold more. Returns how many bytes of `rest` were used, or nil
    /// when the frame must be offered again later.
    /// - Throws: An exception that closes the connection. One that only closes the channel is handled here.
    func receive(_ frame: ParsedFrame, rest: UnsafeRawBufferPointer) throws(ProtocolException) -> Int? {
        // A frame must not overtake earlier ones that are still held back.
        if !mayHandle(frame) || hasUnhandledFrames { return holdBack(frame, rest) }
        return try handle(frame, rest)
    }

    private func mayHandle(_ frame: ParsedFrame) -> Bool {
        guard !isSuspended else { return false }
        // While an open channel still owes replies to binds, only further binds may be handled.
        let owesBindReplies = !unansweredBinds.isEmpty && phase == .open
        guard owesBindReplies else { return true }
        guard frame.type == .method, let id = MethodID(payload: frame.payload) else { return false }
        return id == QueueBind.id || id == ExchangeBind.id
    }

    /// Handles a frame that is not, or no longer, held back. `rest` begins with the frame. Returns how many bytes of
    /// `rest` were used, or nil if the frame must be offered again later.
    private func handle(_ frame: ParsedFrame, _ rest: UnsafeRawBufferPointer) throws(ProtocolException) -> Int? {
        guard phase == .open else {
            try receiveWhileClosing(frame)
            return frame.byteCount
        }
        do throws(ProtocolException) {
            switch frame.type {
            case .method:
                return try receiveMethod(frame, rest)
            case .header:
                try receiveHeader(frame.payload)
            case .body:
                // A very large body goes to the journal as it arrives, so it must wait while the disk is behind.
                if node.isDiskBehind, assembly?.isWrittenAsItComes == true {
                    connection.pauseReading()
                    return nil
                }
                try receiveBody(frame.payload)
            case .heartbeat:
                throw ProtocolException(.unexpectedFrame, "heartbeat frame on channel \(number)")
            }
        } catch {
            guard !error.code.closesConnection else {
                connection.failingMethod = currentMethod
                throw error
            }
            fail(error)
        }
        return frame.byteCount
    }

    /// Copies a frame to `heldFrames` and returns its size. If the connection already holds back too many bytes, this
    /// pauses reading and returns nil instead, so that the frame is offered again later.
    private func holdBack(_ frame: ParsedFrame, _ rest: UnsafeRawBufferPointer) -> Int? {
        guard connection.heldBackBytes < Limits.heldBackBytes else {
            connection.pauseReading()
            return nil
        }
        heldFrames.write(UnsafeRawBufferPointer(rebasing: rest[..<frame.byteCount]))
        connection.heldBackBytes += frame.byteCount
        return frame.byteCount
    }

    /// Handles the frames that were held back, until the channel is suspended again.
    func handleHeldFrames() {
        // Handling a held frame may call `handleHeldFrames` recursively. The outer call then goes on with the next
        // frame.
        guard !isReplaying else { return }
        isReplaying = true
        defer { isReplaying = false }
        while hasUnhandledFrames, !isSuspended, phase != .ended {
            let rest = UnsafeRawBufferPointer(rebasing: heldFrames.bytes[handledBytes...])
            do throws(ProtocolException) {
                let noSizeLimit: UInt32 = 0
                // Parsing cannot fail, because the frames were complete and valid when they were held back.
                guard let frame = try? FrameParser.next(rest, maxFrameSize: noSizeLimit), mayHandle(frame) else {
                    break
                }
                guard let usedBytes = try handle(frame, rest) else { break }
                handledBytes += usedBytes
                connection.heldBackBytes -= usedBytes
            } catch {
                dropHeldFrames()
                connection.fail(error)
            }
        }
        if phase == .ended { dropHeldFrames() }
        freeHandledFrames()
        if connection.heldBackBytes < Limits.heldBackResumeBytes { connection.resumeReading() }
        // A `connection.close` from the client may have been waiting for these frames.
        connection.finishCloseIfIdle()
    }

    /// Frees the held-back frames that have been handled, once no unhandled frame is left or the handled ones take a
    /// lot of memory.
    private func freeHandledFrames() {
        if handledBytes == heldFrames.count {
            heldFrames.reset()
            heldFrames.shrink(to: Self.idleHeldFrameBytes)
            handledBytes = 0
        }
        if handledBytes > Limits.heldBackCompactionBytes {
            // Free the handled frames, or the buffer would only grow.
            let rest = Array(heldFrames.bytes[handledBytes...])
            heldFrames.reset()
            rest.withUnsafeBytes { heldFrames.write($0) }
            handledBytes = 0
        }
    }

    /// Discards the held-back frames by counting them as handled. `freeHandledFrames` frees their memory.
    private func dropHeldFrames() {
        connection.heldBackBytes -= heldFrames.count - handledBytes
        handledBytes = heldFrames.count
    }

    /// The memory held by work that only the client can finish, and the size of the largest message in that work. This
    /// covers held-back frames, a partly received message and an open transaction.
    var unfinished: (bytes: Int, largestMessage: Int) {
        let partialMessageBytes = assembly?.heldBytes ?? 0
        let bytes = heldFrames.count - handledBytes + partialMessageBytes
        guard let transaction else { return (bytes, partialMessageBytes) }
        return (
            bytes + transaction.residentBytes + transaction.messageBytes,
            max(partialMessageBytes, transaction.largestMessage)
        )
    }

    /// Handles a frame after the broker has sent `channel.close`. Only `channel.close-ok` has an effect, and a
    /// `channel.close` that the client sent at the same time.
    private func receiveWhileClosing(_ frame: ParsedFrame) throws(ProtocolException) {
        guard frame.type == .method, let method = try? Method.decode(frame.payload) else { return }
        switch method {
        case .channelCloseOK:
            markEnded()
            connection.forget(self)
        case .channelClose:
            connection.send(ChannelCloseOK(), on: number)
        default:
            break
        }
    }

    // MARK: Waiting

    /// Submits a request to the node, and suspends the channel until the answer arrives. If the user lacks the
    /// permission for the request, this closes the channel instead.
    func ask(_ request: NodeRequest, for method: Method, noWait: Bool) {
        do throws(ProtocolException) {
            // A request over a relay has been checked by the node that the client is connected to.
            if !connection.isRelay { try connection.rights.check(request) }
        } catch {
            return fail(error)
        }
        waiting = .request(method, noWait: noWait)
        node.submit(request, from: .channel(reference), in: connection.virtualHost)
    }

    /// Called when a requested binding has been applied. The reply waits for the disk, but the channel handles further
    /// binds meanwhile, so that they can share one disk write.
    func bindWasApplied() {
        guard case .request(let method, noWait: false)? = waiting else { return }
        unansweredBinds.append(method)
        waiting = nil
    }

    /// Called with the node's answer to the oldest open request; answers come in the order of the requests. Replies to
    /// the client and resumes the channel. While a long body is being sent, the answer is held back instead.
    func answered(_ answer: NodeAnswer) {
        guard sending == nil else {
            heldAnswers.append(answer)
            // The message of a `basic.get` has left its queue but has not reached the client, so the queue must keep
            // count of it.
            if case .got(_, let queue) = answer { queue.pendingGets += 1 }
            return
        }
        guard let (method, isNoWait) = removeOldestRequest() else { return }
        currentMethod = method.id
        if case .failed(let exception) = answer {
            if exception.code.closesConnection {
                connection.fail(exception, method: method.id)
                return
            }
            fail(exception)
        } else {
            reply(to: method, answer, noWait: isNoWait)
        }
        handleHeldFrames()
    }

    /// Removes and returns the oldest request that has not been answered.
    private func removeOldestRequest() -> (method: Method, isNoWait: Bool)? {
        if let bind = unansweredBinds.popFirst() { return (bind, false) }
        guard case .request(let method, let isNoWait)? = waiting else { return nil }
        waiting = nil
        return (method, isNoWait)
    }

    /// Sends a reply now, or after the long body that is being sent. No other frame of the channel may come between the
    /// frames of a message (AMQP 0-9-1 §4.2.6).
    func sendLateReply(_ reply: LateReply) {
        guard sending == nil else {
            heldReply = reply
            return
        }
        switch reply {
        case .recoverOK: connection.send(BasicRecoverOK(), on: number)
        case .commitOK: connection.send(TxCommitOK(), on: number)
        case .rollbackOK: connection.send(TxRollbackOK(), on: number)
        }
    }

    /// Called when a long body has been sent or abandoned. Sends everything that had to wait behind it, and then
    /// resumes the channel's incoming frames and its consumers.
    func bodySent() {
        // A channel that has failed meanwhile sends nothing but its `channel.close`.
        if let close = heldClose {
            heldClose = nil
            return sendClose(close)
        }
        if !isMuted, !lastDeliveries.isEmpty {
            sendLastDeliveries()
            // If one of them has a long body too, the rest waits for its end.
            guard sending == nil else { return }
        }
        sendCancelNotices()
        if let reply = heldReply {
            heldReply = nil
            sendLateReply(reply)
        }
        if let end = heldCommit {
            heldCommit = nil
            node.scheduleTask(.endTransaction(end))
        } else if heldAnswers.isEmpty, waiting == nil {
            // While a commit or an answer is outstanding, the held frames are handled after that instead.
            handleHeldFrames()
        }
        handleHeldAnswers()
        for consumer in consumers.all { consumer.queue.resume(consumer) }
    }

    /// Sends the deliveries in `lastDeliveries`, which have waited for a long body to end. If one of them has a long
    /// body too, `deliverLast` queues the rest again.
    private func sendLastDeliveries() {
        let deliveries = lastDeliveries
        lastDeliveries = []
        for delivery in deliveries {
            // The queue may have been deleted, so this reference must keep it alive during the delivery.
            withExtendedLifetime(delivery.queue) { deliverLast(delivery.entry, to: delivery.consumer) }
        }
    }

    /// Handles the answers that came while a long body was going out, until another long body begins.
    private func handleHeldAnswers() {
        while sending == nil, let answer = heldAnswers.popFirst() {
            if case .got(let entry, let queue) = answer {
                // Undo the count that `answered` added when it held the answer back.
                queue.pendingGets -= 1
                if repeatGetIfLeaderMoved(entry, of: queue) { continue }
            }
            answered(answer)
        }
    }

    /// Repeats a `basic.get` whose answer was held back, if another node has meanwhile taken over the mirrored queue
    /// and so owns the message. Returns whether the request was repeated.
    private func repeatGetIfLeaderMoved(_ entry: QueueEntry, of queue: Queue) -> Bool {
        let wasTakenOnThisNode = !entry.isRelayed
        let hasLeaderMoved = queue.mirroring != nil && !queue.isLocal && wasTakenOnThisNode
        guard hasLeaderMoved, case .request(.basicGet(let get), _)? = waiting else { return false }
        queue.putBack(entry)
        node.submit(
            .get(queue: queue.name, noAck: get.noAck), from: .channel(reference),
            in: connection.virtualHost)
        return true
    }

    // MARK: Consumers

    func consumer(_ tag: String) -> Consumer? { consumersByTag[tag] }

    func add(_ consumer: Consumer) {
        consumers.append(consumer)
        consumersByTag[consumer.tag] = consumer
    }

    /// Takes a consumer out of service; its deliveries stay unacknowledged.
    func stop(_ consumer: Consumer) {
        // Do not touch the queue of a consumer that is already cancelled, because that queue may have been freed.
        if !consumer.isCancelled {
            consumer.queue.forwardCancel(of: consumer)
            if consumer.queue === replyQueue { replyQueue = nil }
        }
        consumers.remove(consumer)
        if consumersByTag[consumer.tag] === consumer { consumersByTag[consumer.tag] = nil }
        // Its deliveries do not retain the consumer, so keep it until they are settled.
        if consumer.unacked > 0 { cancelledConsumers.append(consumer) }
        node.cancel([consumer])
    }

    // MARK: Ending

    /// Closes the channel and tells the client why.
    func fail(_ exception: ProtocolException) {
        guard phase == .open else { return }
        if !connection.isRelay {
            node.report(
                .channelClosed(user: connection.user, address: connection.address, reason: exception.text))
        }
        connection.reportRefusal(exception, of: currentMethod)
        let method = currentMethod
        releaseResources()
        phase = .closing
        let close = ChannelClose(
            replyCode: exception.code.rawValue, replyText: exception.text,
            classID: method?.classID ?? 0, methodID: method?.methodID ?? 0)
        // `channel.close` must not come between the frames of a message that is being sent (AMQP 0-9-1 §4.2.6).
        if sending == nil { sendClose(close) } else { heldClose = close }
        // If the client has asked to close the connection, this channel may have been the last one delaying that.
        connection.finishCloseIfIdle()
    }

    private func sendClose(_ close: ChannelClose) {
        connection.send(close, on: number)
        // Work through any held-back frames now, because the client's `channel.close-ok` would wait behind them.
        if hasUnhandledFrames { handleHeldFrames() }
    }

    /// Ends the channel because the client or the connection has closed it.
    func end() {
        guard phase != .ended else { return }
        releaseResources()
        markEnded()
        if let sending { node.store.release(sending.record) }
        sending = nil
        connection.sendingBodies.removeAll { $0 === self }
        // If `handleHeldFrames` is running, it drops the remaining frames itself.
        if !isReplaying { dropHeldFrames() }
    }

    /// Marks the channel as ended. Its counts are handed to the node and the vhost, so that their totals do not
    /// fall.
    private func markEnded() {
        phase = .ended
        guard !connection.isRelay else { return }
        node.statistics.channelEnded(publishedWithConfirm: confirms.lastPublished)
        connection.virtualHost.endedChannels = connection.virtualHost.endedChannels.plus(counters)
    }

    /// Releases the channel's consumers, unacknowledged deliveries and partly received publish. Only a long body that
    /// is being sent remains.
    private func releaseResources() {
        // A commit that has begun outlives the channel, and keeps the deliveries and relays that it still needs.
        var runningCommit: TransactionEnd?
        if case .ending(let end)? = waiting, end.isCommit { runningCommit = end }
        waiting = nil
        abandonTransaction()
        unansweredBinds.removeAll()
        releaseUnsentMessages()
        // An ack or nack with `multiple` may be only partly applied. Forward the rest before the relays end, or the
        // other nodes would requeue those messages.
        settleDecidedOnOtherNodes()
        if !connection.relays.isEmpty {
            for relay in connection.sortedRelays {
                let isKeptForCommit = runningCommit?.keep(relay) ?? false
                if !isKeptForCommit { relay.end(reference) }
            }
        }
        runningCommit?.channelEnds(unacked, in: node)
        cancelConsumersAndRequeue(exceptPending: runningCommit != nil)
        node.quorum.channelEnded(reference)
        if let assembly { assembly.abandon(in: node) }
        assembly = nil
        node.publishers.remove(publisher)
        if connection.isRelay {
            // These messages are counted by the node that the client is connected to.
            node.statistics.exclude(counters)
            counters = MessageCounters()
        }
    }

    /// Called when the channel ends. Lets a held commit continue, and rolls back the open transaction.
    private func abandonTransaction() {
        // A commit that has begun continues without its channel, so that it stays atomic.
        if let end = heldCommit { node.scheduleTask(.endTransaction(end)) }
        heldCommit = nil
        // Roll back the open transaction, unless it has no publishes to discard.
        if let transaction, !transaction.publishes.isEmpty {
            node.scheduleTask(.endTransaction(TransactionEnd(transaction, isCommit: false, of: reference)))
        }
        transaction = nil
    }

    /// Requeues or frees the messages that were waiting behind a long body.
    private func releaseUnsentMessages() {
        while let answer = heldAnswers.popFirst() {
            guard case .got(let entry, let queue) = answer else { continue }
            queue.pendingGets -= 1
            queue.putBack(entry)
        }
        // order-free: `lastDeliveries` is an array.
        for delivery in lastDeliveries { node.store.release(delivery.entry.record) }
        lastDeliveries = []
    }

    /// Ends the consumers, and gives the unacknowledged deliveries back to their queues. With `exceptPending`, the
    /// deliveries that were settled in a transaction are left to its running commit.
    func cancelConsumersAndRequeue(exceptPending: Bool = false) {
        let activeConsumers = consumers.all
        node.cancel(activeConsumers)
        // The deliveries do not retain their consumers, so those must be kept alive until the requeueing is done.
        node.requeue(&unacked, keeping: activeConsumers + cancelledConsumers.all, exceptPending: exceptPending)
        consumers.removeAll()
        consumersByTag.removeAll()
        replyQueue = nil
        cancelledConsumers.removeAll()
    }
}
