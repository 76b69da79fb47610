internal import WarrenAMQP
package import WarrenAuth

/// One client connection: it parses the client's bytes, produces the replies, and manages the handshake, heartbeats and
/// channels.
///
/// The owner of the socket (or the simulator) passes received bytes to `receive`, and sends the bytes of `withOutbound`
/// after the node's tick. Nothing here blocks, reads a clock or touches a socket.
package final class Connection {
    /// Identifies this connection within its node.
    package let id: ConnectionID
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    /// Where the client is, as text ("127.0.0.1:50112").
    package let peer: String
    /// Where the client reached this node, as text; empty for a client in this process.
    let local: String
    let connectedAt: Instant
    /// The user `guest` may log in only if this is true.
    let isFromThisMachine: Bool
    /// Nil for a connection without TLS. The owner of the socket sets it before it passes any bytes.
    package var tls: ClientTLS?

    @exclusivity(unchecked) var phase = Phase.awaitingProtocolHeader
    @exclusivity(unchecked) var outbound = WireWriter(capacity: 512)
    /// The negotiated maximum frame size, including the 8 bytes of framing. Before negotiation, it is the minimum that
    /// every peer accepts (AMQP 0-9-1 §4.2.3, frame-min-size).
    @exclusivity(unchecked) var frameMax = Limits.frameMin
    var channelMax = Limits.channelMax
    var user = ""
    /// The SASL mechanism that the client authenticated with.
    var mechanism = ""
    /// The user's permissions, which `rights` caches here until the broker's settings change.
    @exclusivity(unchecked) var knownRights: Rights?
    /// How many connections and channels this connection has added to `Node.clientCounts`, which enforces the limits of
    /// users and vhosts.
    var counted = (connections: 0, channels: 0)
    /// The error for a refused login, and when to send it.
    var refusal: (exception: ProtocolException, time: Instant)?
    @exclusivity(unchecked) var virtualHost: VirtualHost
    var clientProperties = FieldTable()

    /// The number of publishes since the transport last called `takePublishesInRow`. It is nil if the client has also
    /// sent other methods, or has used more than one channel.
    @exclusivity(unchecked) private var publishesInRow: UInt64? = 0
    /// The channel of the last method.
    @exclusivity(unchecked) private var lastChannel: UInt16 = 0
    var byteCounts = ByteCounters()
    var samples = CounterSamples(ByteCounters())

    private(set) var channels: [UInt16: Channel] = [:]
    /// The channel that received the last frame, cached to avoid a dictionary lookup per frame.
    @exclusivity(unchecked) private var cachedChannel: Channel?
    private var openings: UInt64 = 0

    /// Seconds between heartbeats, as negotiated; 0 for no heartbeats.
    var heartbeatSeconds: UInt16 = 0
    var lastReceived: Instant
    var lastSent: Instant
    /// When the node calls `checkTime` next.
    var deadline: Instant?

    /// Whether the transport's buffer is full. Deliveries stop until it has room again.
    @exclusivity(unchecked) private var isTransportFull = false
    /// Whether the connection is in the node's list of connections with something to send.
    @exclusivity(unchecked) var isDirty = false
    /// Whether reading has stopped because memory is short or because the channels hold too many frames back.
    var isReadingPaused = false
    /// Bytes of frames that its channels hold back.
    @exclusivity(unchecked) var heldBackBytes = 0
    /// The bytes published, and the queue entries created, since the node's last memory check.
    @exclusivity(unchecked) private var publishedBytes = 0
    @exclusivity(unchecked) private var publishedCopies = 0
    @exclusivity(unchecked) private var memoryWindow: UInt64 = 0
    /// The ids of the queues that must catch up before the client may publish again; see `noteBackedUpQueues`.
    @exclusivity(unchecked) private var backedUpQueueIDs: [UInt64] = []
    /// Whether reading has stopped because of a memory or disk alarm, and the client has been notified.
    private(set) var isBlocked = false
    /// The method that caused a connection error. `connection.close` reports its class and method ids.
    var failingMethod: MethodID?
    /// Consumers that wait for room in the outbound buffer. When the list grows beyond `stalledLimit`, cancelled
    /// consumers are removed from it.
    private var stalledConsumers: [Consumer] = []
    private var stalledLimit = Limits.stalledConsumers
    /// The relays through which this client uses queues on other nodes, keyed by node number.
    var relays: [UInt32: Relay] = [:]
    /// Relays with deliveries that wait for room, in the order in which they had to wait.
    private var stalledRelays: [Relay] = []
    /// Whether this connection represents a client of another node. That node keeps the client's statistics.
    let isRelay: Bool
    /// Whether a relay's client has disconnected and all its settlements have been read, so that its deliveries can be
    /// requeued.
    var isClientGone = false
    /// The channels that have sent only part of a large message body so far.
    var sendingBodies: [Channel] = []
    /// Channels with confirms to send at the end of the tick.
    var confirming: [Channel] = []
    /// Whether the client has sent `connection.close`. Its earlier requests are still carried out.
    @exclusivity(unchecked) private(set) var isCloseAsked = false
    /// The time at which the connection closes even if channels are still waiting for answers, which may never come.
    private(set) var closeDeadline: Instant?
    /// Some clients send a `connection.close` from each of their threads, and RabbitMQ answers them all. This counts
    /// how many more will be answered.
    var repeatedClosesToAnswer = 0
    /// Moves this connection's bytes. The reference is weak, so the transport's owner must retain it.
    package weak var transport: (any Transport)?

    enum Phase {
        case awaitingProtocolHeader, awaitingStartOK, awaitingTuneOK, awaitingOpen, open
        /// `connection.close` was sent; frames other than `connection.close-ok` and `connection.close` are ignored.
        case closing
        /// Nothing more will be read; what is in `outbound` should still go out.
        case closed
    }

    init(
        id: ConnectionID, node: Node, peer: String, local: String, virtualHost: VirtualHost,
        isFromThisMachine: Bool, isRelay: Bool = false
    ) {
        self.isFromThisMachine = isFromThisMachine
        self.isRelay = isRelay
        self.id = id
        self.node = node
        self.peer = peer
        self.local = local
        self.virtualHost = virtualHost
        connectedAt = node.now
        lastReceived = node.now
        lastSent = node.now
    }

    // MARK: Bytes in

    /// Handles bytes from the client and returns how many were used. Bytes are left over if they are an incomplete
    /// frame, or if reading has been paused. The caller must pass them again, followed by any newer bytes.
    package func receive(_ bytes: UnsafeRawBufferPointer) -> Int {
        guard bytes.count > 0 else { return 0 }
        // The login was refused. Ignore everything until the delayed error is sent.
        guard refusal == nil else { return bytes.count }
        // While the connection closes, more bytes must not extend its time limit.
        if phase != .closing { lastReceived = node.now }
        var usedBytes = 0
        do throws(ProtocolException) {
            if phase == .awaitingProtocolHeader { usedBytes = try receiveProtocolHeader(bytes) }
            while usedBytes < bytes.count, readsFrames {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[usedBytes...])
                guard let count = try receiveFrame(rest) else { break }
                usedBytes += count
            }
        } catch {
            fail(error, method: failingMethod)
        }
        // Discard any bytes that follow the close, unless a repeated `connection.close` would still be answered.
        if phase == .closed, !awaitsHangUp { usedBytes = bytes.count }
        node.noteDirty(self)
        return usedBytes
    }

    /// Frames are read once the protocol header is complete. A closed connection reads them only while it waits for the
    /// client to hang up, in order to answer a repeated `connection.close`.
    @inline(__always)
    private var readsFrames: Bool {
        guard phase != .awaitingProtocolHeader else { return false }
        return phase != .closed || awaitsHangUp
    }

    /// Handles the frame at the start of `bytes`. Returns how many bytes were used, or nil if the frame is incomplete
    /// or must be offered again later.
    private func receiveFrame(_ bytes: UnsafeRawBufferPointer) throws(ProtocolException) -> Int? {
        let frame: ParsedFrame
        do throws(FrameError) {
            guard let next = try FrameParser.next(bytes, maxFrameSize: frameMax) else { return nil }
            frame = next
        } catch {
            throw frameException(error, bytes)
        }
        // `receiveBeforeOpen` also takes the frames of a closing or closed connection.
        if phase != .open { return try receiveBeforeOpen(frame) }
        if let channel = cachedChannel, channel.number == frame.channel {
            return try channel.receive(frame, rest: bytes)
        }
        guard frame.channel != 0 else { return try receiveOnChannelZero(frame) }
        guard let channel = channels[frame.channel] else { return try openChannel(frame) }
        cachedChannel = channel
        return try channel.receive(frame, rest: bytes)
    }

    /// Handles a frame for a channel that is not open, which must be a `channel.open`. Returns the size of the frame.
    private func openChannel(_ frame: ParsedFrame) throws(ProtocolException) -> Int {
        try checkChannelOpen(frame)
        openings += 1
        if !isRelay { node.statistics.channelOpened() }
        let channel = Channel(number: frame.channel, opening: openings, connection: self)
        channels[frame.channel] = channel
        recount()
        cachedChannel = channel
        send(ChannelOpenOK(), on: frame.channel)
        return frame.byteCount
    }

    /// Throws unless the frame is a `channel.open` and the limits allow another channel.
    private func checkChannelOpen(_ frame: ParsedFrame) throws(ProtocolException) {
        guard frame.type == .method else {
            throw ProtocolException(
                .channelError, "expected 'channel.open'")
        }
        let method = try decode(frame.payload)
        // If one of the checks below throws, `connection.close` names `failingMethod` as the cause.
        failingMethod = method.id
        guard case .channelOpen = method else { throw ProtocolException(.channelError, "expected 'channel.open'") }
        let isUnlimited = channelMax == 0
        guard isUnlimited || channels.count < Int(channelMax) else {
            // As in RabbitMQ, this one error names no method.
            failingMethod = nil
            throw ProtocolException(
                .notAllowed,
                "number of channels opened (\(channels.count)) has reached the negotiated channel_max (\(channelMax))")
        }
        try checkChannelLimit()
        failingMethod = nil
    }

    func decode(_ payload: UnsafeRawBufferPointer) throws(ProtocolException) -> Method {
        do throws(MethodError) {
            return try Method.decode(payload)
        } catch {
            throw methodException(error, payload)
        }
    }

    // MARK: Bytes out

    /// Calls `take` with the bytes that are waiting to be sent to the client. If `take` returns true, it has accepted
    /// all of them, and the connection removes them from its buffer. If it returns false, they stay for the next call.
    /// `take` must copy what it needs, because the pointer is valid only while `take` runs.
    package func withOutbound(_ take: (UnsafeRawBufferPointer) -> Bool) {
        guard outbound.count > 0 else { return }
        let count = outbound.count
        if take(outbound.bytes) {
            byteCounts.sent &+= UInt64(count)
            outbound.reset()
            outbound.shrink(to: Limits.idleOutboundBytes)
            lastSent = node.now
        }
    }

    /// Whether the connection is over once its outbound bytes are sent.
    package var isFinished: Bool { phase == .closed }

    /// Whether the socket of a finished connection should stay open until the client closes it.
    package var awaitsHangUp: Bool { repeatedClosesToAnswer > 0 }

    /// Whether bytes should be read from the client at all.
    package var wantsReading: Bool { !isReadingPaused }

    /// Adds a method frame to the outbound buffer. The frame is dropped if a message body on its channel was cut off
    /// when the client closed the connection, because no frame may follow such a body.
    @inline(__always)
    func send(_ method: some MethodPayload, on channel: UInt16) {
        if isCloseAsked, channel != 0, channels[channel]?.isMuted == true { return }
        outbound.writeMethodFrame(method, channel: channel)
        node.noteDirty(self)
    }

    /// Whether another delivery may be written now: the connection is open, its transport is not full, and the outbound
    /// buffer is below the limit for one tick.
    @inline(__always)
    var hasRoom: Bool { outbound.count < Limits.outboundBytesPerTick && !isTransportFull && phase == .open }

    /// Called by the transport when its buffer is full (`false`) or has room again (`true`).
    package func transportIsWritable(_ isWritable: Bool) {
        isTransportFull = !isWritable
        if isWritable { node.noteDirty(self) }
    }

    /// Remembers a consumer that waits for room in this connection's buffer.
    func noteStalled(_ consumer: Consumer) {
        // A closing connection takes no more deliveries.
        guard !isCloseAsked else { return }
        node.noteDirty(self)
        guard !consumer.isStalled else { return }
        consumer.isStalled = true
        stalledConsumers.append(consumer)
        guard stalledConsumers.count > stalledLimit else { return }
        // Remove cancelled consumers, or a client that keeps starting and cancelling consumers without reading would
        // grow the list forever.
        stalledConsumers.removeAll { $0.isCancelled }
        // Let the list double before the next sweep, so that a long list is not swept for every new consumer.
        stalledLimit = max(Limits.stalledConsumers, 2 * stalledConsumers.count)
    }

    /// How many consumers wait for room, cancelled ones included; for tests.
    var stalledCount: Int { stalledConsumers.count }

    /// Remembers that a relay has deliveries which wait for room.
    func noteStalled(_ relay: Relay) {
        if !stalledRelays.contains(where: { $0 === relay }) { stalledRelays.append(relay) }
        node.noteDirty(self)
    }

    /// The connection's relays, sorted by the node that they lead to.
    var sortedRelays: [Relay] { relays.values.sorted { $0.home < $1.home } }

    /// Lets consumers that waited for room take their turns again.
    func resumeStalled() {
        resumeStalledRelays()
        resumeStalledConsumers()
    }

    private func resumeStalledRelays() {
        guard !stalledRelays.isEmpty, hasRoom else { return }
        let waitingRelays = stalledRelays
        stalledRelays.removeAll()
        // Move the first relay to the end, so that the same relay does not fill the buffer every time.
        for relay in waitingRelays.dropFirst() + waitingRelays.prefix(1) where !relay.isOver { relay.resume() }
    }

    private func resumeStalledConsumers() {
        guard !stalledConsumers.isEmpty, hasRoom else { return }
        // Consumers that got no delivery last time go first. Otherwise the same consumers would fill the buffer every
        // time.
        let waitingConsumers = stalledConsumers.filter { !$0.wasServed } + stalledConsumers.filter(\.wasServed)
        stalledConsumers.removeAll(keepingCapacity: true)
        for consumer in waitingConsumers {
            consumer.isStalled = false
            consumer.wasServed = false
            // Do not touch the queue of a cancelled consumer, because that queue may have been freed.
            if !consumer.isCancelled { consumer.queue.resume(consumer) }
        }
    }

    // MARK: Ends

    /// Called when the client sends `connection.close`. The connection closes once its channels have handled the frames
    /// that they hold back. Long bodies on their way to the client are cut off.
    func closeWhenIdle() {
        isCloseAsked = true
        // Closing has the same time limit as the handshake. A repeated `connection.close` does not extend it.
        closeDeadline = closeDeadline ?? node.now.advanced(milliseconds: Limits.handshakeSeconds * 1000)
        for channel in sortedChannels { channel.finishBeforeClose() }
        finishCloseIfIdle()
        // If the close has to wait, a timer must enforce `closeDeadline`.
        if phase == .open { node.watch(self) }
    }

    /// Completes a close that the client asked for, once no channel has work left. After `closeDeadline`, channels that
    /// only wait for answers no longer delay it.
    func finishCloseIfIdle() {
        guard isCloseAsked, phase == .open else { return }
        let isPastDeadline = if let closeDeadline { closeDeadline <= node.now } else { false }
        // order-free: this only checks whether any channel has work left.
        let hasWorkLeft = channels.values.contains { isPastDeadline ? $0.holdsFrames : $0.isBusy }
        guard !hasWorkLeft else { return }
        // `close` would end the channels too, but only after the reply has been written.
        closeChannels()
        send(ConnectionCloseOK(), on: 0)
        close()
        // Some clients send `connection.close` more than once, and expect a reply to each.
        repeatedClosesToAnswer = Limits.repeatedCloses
    }

    /// Ends the connection after its transport has closed. Unacknowledged deliveries go back to their queues over one
    /// or more ticks.
    package func transportClosed() {
        close()
        node.remove(self)
    }

    /// Closes all channels; nothing more is read.
    func close() {
        guard phase != .closed else { return }
        phase = .closed
        closeChannels()
        node.noteDirty(self)
    }

    /// Ends all channels, and lets the node close the connection's relays and delete its exclusive queues.
    func closeChannels() {
        for channel in channels.values.sorted(by: { $0.number < $1.number }) { channel.end() }
        breakReferenceCycles()
        node.connectionEnded(self)
    }

    /// Breaks the references between the connection and its channels.
    func breakReferenceCycles() {
        channels.removeAll()
        cachedChannel = nil
        stalledConsumers.removeAll()
        stalledRelays.removeAll()
        sendingBodies.removeAll()
        confirming.removeAll()
    }

    /// Removes a channel that has ended, so that its number can be used again.
    func forget(_ channel: Channel) {
        if channels[channel.number] === channel { channels[channel.number] = nil }
        if cachedChannel === channel { cachedChannel = nil }
        // Update the user's channel count, unless this connection is no longer counted at all.
        if counted.connections > 0 { recount() }
    }

    /// The channel that a reference stands for; nil if it has ended, even if a newer channel has the same number.
    func channel(_ reference: ChannelReference) -> Channel? {
        guard let channel = channels[reference.number], channel.opening == reference.opening else { return nil }
        return channel
    }

    var sortedChannels: [Channel] { channels.values.sorted { $0.number < $1.number } }

    /// The memory that all channels hold for work that only the client can finish, such as partly received messages and
    /// open transactions, and the size of the largest such message.
    var unfinished: (bytes: Int, largestMessage: Int) {
        var total = (bytes: 0, largestMessage: 0)
        // order-free: a sum and a maximum are the same in any order.
        for channel in channels.values {
            let unfinished = channel.unfinished
            total.bytes += unfinished.bytes
            total.largestMessage = max(total.largestMessage, unfinished.largestMessage)
        }
        return total
    }

    /// The same as `residentBytes`; for tests.
    var memory: Int { residentBytes }

    /// The bytes that the connection's buffers, channels and relays use. They count towards the node's memory limit.
    var residentBytes: Int {
        let waitingBytes = stalledConsumers.reduce(0) { $0 + $1.waitingBytes }
        // order-free: a sum is the same in any order.
        let channelBytes = channels.values.reduce(0) { $0 + $1.residentBytes }
        // order-free: a sum is the same in any order.
        let relayBytes = relays.values.reduce(0) { $0 + $1.residentBytes }
        return outbound.count + (transport?.unsentBytes ?? 0) + waitingBytes + channelBytes + relayBytes
    }
}

/// Moves a connection's bytes, for example over a socket. The node calls it at the end of a tick.
package protocol Transport: AnyObject {
    /// Brings the transport up to date with the connection. The transport must send the bytes that `withOutbound`
    /// offers, and may read only while `wantsReading` is true. Once `isFinished` is true it must close, unless
    /// `awaitsHangUp` asks it to wait for the client to close first.
    func update(_ connection: Connection)

    /// Bytes that the transport has taken from the connection and not sent yet, because the client is not reading.
    var unsentBytes: Int { get }
}

extension Transport {
    /// By default, a transport sends everything at once.
    package var unsentBytes: Int { 0 }
}

// MARK: Reading

extension Connection {
    /// Whether the client has used up its allowance of publishes for the current interval between two memory checks.
    /// The first call in a new interval resets the counts.
    @inline(__always)
    func hasPublishedItsShare(in node: Node) -> Bool {
        if memoryWindow != node.alarms.memoryWindow {
            memoryWindow = node.alarms.memoryWindow
            publishedBytes = 0
            publishedCopies = 0
        }
        return publishedBytes >= node.alarms.publishAllowance || publishedCopies >= Limits.publishedCopies
    }

    /// Makes the client's next publish wait for those of these queues to which too many messages are on their way. Call
    /// this after routing a message by its headers, `CC` or `BCC`, when it is too late to hold that message back.
    func noteBackedUpQueues(among queues: [Queue]) {
        for queue in queues where queue.isBackedUp(for: self) { backedUpQueueIDs.append(queue.id) }
    }

    /// Whether any queue that `noteBackedUpQueues` has found is still backed up. Forgets those that have caught up.
    @inline(__always)
    func awaitsBackedUpQueues(in node: Node) -> Bool {
        guard !backedUpQueueIDs.isEmpty else { return false }
        backedUpQueueIDs = backedUpQueueIDs.filter { node.queue(id: $0)?.isBackedUp(for: self) == true }
        return !backedUpQueueIDs.isEmpty
    }

    /// The number of publishes since the last call, if the client has sent no other method and used only one channel.
    /// Otherwise nil.
    package func takePublishesInRow() -> UInt64? {
        defer { publishesInRow = 0 }
        return publishesInRow
    }

    /// Counts consecutive publishes on one channel, for `takePublishesInRow`. Any other method, or a change of channel,
    /// sets the count to nil, and it stays nil until `takePublishesInRow` restarts it.
    @inline(__always)
    func noteMethod(isPublish: Bool, on channel: UInt16) {
        if isPublish, channel == lastChannel {
            publishesInRow? &+= 1
        } else {
            publishesInRow = nil
            lastChannel = channel
        }
    }

    /// Counts a publish towards the limits of `hasPublishedItsShare`. `copies` is the number of queues that took the
    /// message, each of which keeps an entry for it.
    @inline(__always)
    func countPublish(bodyBytes: Int, copies: Int) {
        publishedBytes &+= bodyBytes &+ copies &* MemoryLayout<QueueEntry>.stride
        publishedCopies &+= copies
    }

    /// Stops reading a publisher and tells it why (RabbitMQ, "Blocked Connection Notifications").
    func block() {
        pauseReading()
        guard !isBlocked else { return }
        isBlocked = true
        if hasCapability("connection.blocked") { send(ConnectionBlocked(reason: node.alarms.shortageReason), on: 0) }
    }

    /// Stops reading until `resumeReading` or until memory is free again.
    func pauseReading() {
        guard !isReadingPaused else { return }
        isReadingPaused = true
        node.noteReadingPaused(self)
        node.noteDirty(self)
    }

    /// Resumes reading after a channel has caught up with its held-back frames, unless a memory or disk alarm is
    /// raised.
    func resumeReading() {
        guard isReadingPaused, !node.alarms.isRaised else { return }
        isReadingPaused = false
        node.noteDirty(self)
    }

    /// Resumes reading once the node has room for publishes again, and lets the channels handle their held-back frames.
    func resumePublishing() {
        // Reading may have resumed already through `resumeReading`. The rest of this method is needed even then,
        // because publishes may still be held back.
        if isReadingPaused {
            isReadingPaused = false
            // Nothing was read meanwhile, so the client does not count as silent.
            lastReceived = node.now
        }
        if isBlocked {
            isBlocked = false
            if hasCapability("connection.blocked") { send(ConnectionUnblocked(), on: 0) }
        }
        for channel in sortedChannels where !channel.isSuspended { channel.handleHeldFrames() }
        node.noteDirty(self)
    }
}
