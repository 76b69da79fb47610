internal import WarrenAMQP
internal import WarrenBasics

/// The end of a relay on the node that holds the queues (the home). It is the transport of an ordinary connection,
/// whose bytes travel over the link between the nodes instead of a socket. That connection serves the remote client
/// like any other: it tracks unacknowledged deliveries, applies prefetch and confirms publishes.
final class RelayEnd: Transport {
    let number: UInt64
    let peer: UInt32
    let connection: Connection
    private unowned(unsafe) let relays: Relays
    private var window = RelayWindow()
    /// Received bytes that the connection has not taken yet.
    private var inbox: [UInt8] = []
    private var outbox = RelayOutbox()
    /// The metadata index that this node must have applied before the connection reads the received bytes.
    private var neededIndex: UInt64 = 0
    /// Whether `feed` is running. It prevents a nested call while the connection is reading `inbox`.
    private var isFeeding = false
    private var isWaitingForMetadata = false
    /// Whether the connection left bytes in `inbox` because it has paused reading. Otherwise any bytes left are an
    /// incomplete frame.
    private var isReadingPaused = false
    private var isSendScheduled = false
    /// Whether the connection has been told that this transport cannot take more bytes.
    private var isFull = false

    init(number: UInt64, peer: UInt32, connection: Connection, in relays: Relays) {
        self.number = number
        self.peer = peer
        self.connection = connection
        self.relays = relays
        connection.transport = self
    }

    // MARK: In

    /// Handles a frame from the client's node: AMQP bytes, a window grant, or the end of the relay.
    func receive(_ frame: ClusterFrame) throws(ClusterFrame.Failure) {
        switch frame.kind {
        case .relayBytes:
            var reader = ByteReader(frame.payload)
            guard let metadataIndex = reader.uint64() else { throw .malformed }
            let bytes = reader.rest
            guard window.acceptReceived(bytes.count) else { throw .malformed }
            neededIndex = max(neededIndex, metadataIndex)
            inbox += bytes
            feed()
        case .relayWindow:
            guard let count = frame.payload.firstNumber, window.acceptGrant(Int(clamping: count)) else {
                throw .malformed
            }
            // A grant of 0 means that the client is gone. Its acks or rejects may still be unread behind earlier
            // publishes. In that case do not mark it as gone, because a settled delivery must not be requeued.
            if count == 0 {
                let maySettleMore = connection.heldBackBytes != 0 || hasUnreadSettlement
                connection.isClientGone = !maySettleMore
            }
            noteSending()
        case .relayClosed:
            lost()
        default:
            throw .malformed
        }
    }

    /// Passes the received bytes to the connection, and lets the client's node send more in their place. Waits until
    /// this node has applied the metadata for the queues that the bytes name.
    func feed() {
        isWaitingForMetadata = false
        guard !isFeeding, !inbox.isEmpty else { return }
        guard relays.node.topology.index >= neededIndex else {
            isWaitingForMetadata = true
            return relays.waitForMetadata(number)
        }
        isFeeding = true
        let consumedBytes = inbox.withUnsafeBytes { relays.node.receive($0, on: connection, now: relays.node.now) }
        inbox.removeFirst(consumedBytes)
        isFeeding = false
        isReadingPaused = !connection.wantsReading
        window.consume(consumedBytes)
        if let count = window.takeGrant() {
            relays.member.write(.relayWindow, number, to: peer) { $0.appendNumber(UInt64(count)) }
        }
    }

    /// Whether `inbox` contains a `basic.ack` or `basic.reject`.
    private var hasUnreadSettlement: Bool {
        inbox.withUnsafeBytes { bytes in
            var rest = bytes
            while let frame = try? FrameParser.next(rest, maxFrameSize: 0) {
                if frame.type == .method, let id = MethodID(payload: frame.payload) {
                    if id == BasicAck.id || id == BasicReject.id { return true }
                }
                rest = UnsafeRawBufferPointer(rebasing: rest[frame.byteCount...])
            }
            return false
        }
    }

    // MARK: Out

    var unsentBytes: Int { outbox.residentBytes }

    /// Takes the connection's outbound bytes if the previous ones have been sent, and continues to pass it received
    /// bytes if it has resumed reading. The node calls this at the end of a tick.
    func update(_ connection: Connection) {
        if outbox.isEmpty {
            connection.withOutbound { bytes in
                outbox.append(bytes)
                return true
            }
        }
        noteSending()
        // If the connection answers these bytes at once, the next tick sends that answer.
        if isReadingPaused, connection.wantsReading, !isWaitingForMetadata { feed() }
    }

    private func noteSending() {
        guard !isSendScheduled else { return }
        isSendScheduled = true
        relays.noteSending(number)
    }

    /// Sends as much as the other end has room for, and tells the connection whether it may write more. Closes the
    /// relay once the connection has finished and all its bytes are sent.
    func send() {
        isSendScheduled = false
        sendOutbox()
        let hasUnsentBytes = !outbox.isEmpty
        if isFull != hasUnsentBytes {
            isFull = hasUnsentBytes
            connection.transportIsWritable(!isFull)
        }
        if connection.isFinished, outbox.isEmpty, connection.outbound.count == 0 {
            relays.member.write(.relayClosed, number, to: peer) { _ in }
            lost()
        }
    }

    /// Sends the outbox in pieces while the window allows. Each piece starts with this node's metadata index, which
    /// becomes `Relay.homeIndex` at the other end.
    private func sendOutbox() {
        while window.sendable > 0, !outbox.isEmpty {
            // This outbox holds only encoded frames, so it never waits for the disk and never calls `ready`.
            let bytes = outbox.dequeue(min(window.sendable, Limits.relayPieceBytes), in: relays.node, ready: {})
            window.sent(bytes.count)
            relays.member.write(.relayBytes, number, to: peer) {
                $0.appendNumber(relays.node.topology.index)
                $0 += bytes
            }
        }
    }

    /// The client, its node or the link to it is gone: ends the connection as if its socket had closed.
    func lost() {
        relays.forget(self)
        connection.transportClosed()
    }
}
