internal import WarrenAMQP
internal import WarrenBasics

/// The home's end of a relay: the transport of an ordinary connection, which moves its bytes over the link. That
/// connection does everything the client needs here: it keeps unacknowledged deliveries, limits them by prefetch,
/// confirms publishes after the disk has them, and requeues deliveries when the client goes.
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
    private var isFeeding = false
    private var isWaiting = false
    /// Whether the connection left bytes in `inbox` because it has paused reading. Otherwise any bytes left are an
    /// incomplete frame.
    private var hasStopped = false
    private var isSendScheduled = false
    private var isFull = false

    init(number: UInt64, peer: UInt32, connection: Connection, in relays: Relays) {
        self.number = number
        self.peer = peer
        self.connection = connection
        self.relays = relays
        connection.transport = self
    }

    // MARK: In

    func receive(_ frame: ClusterFrame) throws(ClusterFrame.Failure) {
        switch frame.kind {
        case .relayBytes:
            var reader = ByteReader(frame.payload)
            guard let index = reader.uint64() else { throw .malformed }
            let bytes = reader.rest
            guard window.received(bytes.count) else { throw .malformed }
            neededIndex = max(neededIndex, index)
            inbox += bytes
            feed()
        case .relayWindow:
            guard let count = frame.payload.firstNumber, window.granted(Int(clamping: count)) else {
                throw .malformed
            }
            // A grant of 0 means that the client is gone. Do not act on that while an ack or reject may still be unread
            // behind earlier publishes, because a delivery that the client has settled must not be requeued.
            if count == 0 { connection.isClientGone = connection.heldBackBytes == 0 && !hasUnreadSettlement }
            noteSending()
        case .relayClosed:
            lost()
        default:
            throw .malformed
        }
    }

    /// Gives the received bytes to the connection, once this node knows the queues that they name.
    func feed() {
        isWaiting = false
        guard !isFeeding, !inbox.isEmpty else { return }
        guard relays.node.topology.index >= neededIndex else {
            isWaiting = true
            return relays.waitForMetadata(number)
        }
        isFeeding = true
        let consumedBytes = inbox.withUnsafeBytes { relays.node.receive($0, on: connection, now: relays.node.now) }
        inbox.removeFirst(consumedBytes)
        isFeeding = false
        hasStopped = !connection.wantsReading
        window.consume(consumedBytes)
        if let count = window.grant() {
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

    func update(_ connection: Connection) {
        if outbox.isEmpty {
            connection.withOutbound { bytes in
                outbox.append(bytes)
                return true
            }
        }
        noteSending()
        // Reading may produce an answer at once; the next tick sends it.
        if hasStopped, connection.wantsReading, !isWaiting { feed() }
    }

    private func noteSending() {
        guard !isSendScheduled else { return }
        isSendScheduled = true
        relays.noteSending(number)
    }

    /// Sends as much as the other end has room for.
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

    private func sendOutbox() {
        while window.sendable > 0, !outbox.isEmpty {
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
