internal import WarrenAMQP

/// The relays of a node. Local clients use queues on other nodes through the relays in `own`. Clients of other nodes
/// use local queues through the relays in `ends`.
///
/// The upper 16 bits of a relay's number name the node that opened it. No number is used twice while that node runs, so
/// late frames of a closed relay are recognised and ignored.
final class Relays {
    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    unowned(unsafe) let member: ClusterMember
    private(set) var own: [UInt64: Relay] = [:]
    private(set) var ends: [UInt64: RelayEnd] = [:]
    private var lastNumber: UInt64
    /// The exchange named in the routes of messages that arrive over relays. It is a dummy, because the sending node
    /// has already routed those messages and counted them for the real exchange.
    let exchange = Exchange(name: "", settings: ExchangeDefinition(kind: .direct))
    /// The numbers of the relays that have something to send at the end of the tick.
    private var sending: [UInt64] = []
    /// The numbers of the relays that wait for this node to apply newer metadata.
    private var waiting: [UInt64] = []
    /// The metadata index at the last call of `metadataAdvanced`.
    private var seenIndex: UInt64 = 0
    /// The relays for requests of the control plane, by home and virtual host.
    private var forControl = NameTable<UInt64>()
    /// The ids of the mirrored queues whose local consumers and requests must be sent to the leader again. Each id maps
    /// to the metadata index that this node must apply first.
    private var queuesToReattach: [UInt64: UInt64] = [:]
    /// When `attachConsumers` next goes through `queuesToReattach`, in nanoseconds on the node's clock.
    private(set) var attachAt: UInt64?

    private static let nodeShift: UInt64 = 48

    init(node: Node, member: ClusterMember) {
        self.node = node
        self.member = member
        lastNumber = UInt64(member.configuration.node) << Self.nodeShift
    }

    // MARK: Opening

    /// The relay of a connection to a home; nil while the home is down.
    func relay(of connection: Connection, to home: UInt32) -> Relay? {
        if let existingRelay = connection.relays[home] { return existingRelay }
        guard connection.phase == .open else { return nil }
        let client = RelayClient(
            virtualHost: connection.virtualHost.name, user: connection.user, peer: connection.peer,
            local: connection.local)
        let relay = open(to: home, owner: connection.id, for: client)
        connection.relays[home] = relay
        return relay
    }

    /// The relay for the control plane's requests in a virtual host, opened on first use; nil while the home is down.
    func relay(ofControlIn host: String, to home: UInt32) -> Relay? {
        let key = "\(home) \(host)"
        if let number = forControl[key], let openRelay = own[number] { return openRelay }
        let client = RelayClient(
            virtualHost: host, user: "", peer: "control of \(node.configuration.name)", local: "")
        let relay = open(to: home, owner: nil, for: client)
        forControl[key] = relay?.number
        return relay
    }

    /// A relay for transactions of this node; nil while the home is down.
    func open(for outbox: TransactionOutbox, to home: UInt32) -> Relay? {
        let client = RelayClient(
            virtualHost: "", user: "", peer: "transactions of \(node.configuration.name)", local: "")
        let relay = open(to: home, owner: nil, for: client)
        relay?.transactions = outbox
        return relay
    }

    /// Whether the control plane must wait before it publishes more, because one of its relays has too many bytes
    /// waiting.
    var isControlBackedUp: Bool {
        // order-free: whether any element matches does not depend on the order of iteration.
        forControl.values.contains { own[$0]?.isBackedUp ?? false }
    }

    private func open(to home: UInt32, owner: ConnectionID?, for client: RelayClient) -> Relay? {
        guard member.isUp(home) else { return nil }
        lastNumber += 1
        let relay = Relay(number: lastNumber, home: home, owner: owner, in: self)
        own[relay.number] = relay
        member.write(.relayOpen, lastNumber, to: home) { client.encode(into: &$0) }
        return relay
    }

    // MARK: Frames

    /// Passes a frame from a peer to its relay, or opens this node's end of a new relay. `frame.group` is the relay's
    /// number, which also tells which node opened it.
    func receive(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        let number = frame.group
        let opener = UInt32(truncatingIfNeeded: number >> Self.nodeShift)
        if opener == member.configuration.node {
            return try receiveOnOwnRelay(frame, from: peer)
        }
        guard opener == peer else { throw .malformed }
        guard frame.kind == .relayOpen else {
            if let end = ends[number] { return try end.receive(frame) }
            // The relay is unknown here. If the peer is still sending on it, tell the peer that it is closed.
            if frame.kind == .relayBytes { member.write(.relayClosed, number, to: peer) { _ in } }
            return
        }
        guard ends[number] == nil, let client = RelayClient(frame.payload) else { throw .malformed }
        accept(number, for: client, from: peer)
    }

    /// Handles a frame for a relay that this node has opened.
    private func receiveOnOwnRelay(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard frame.kind != .relayOpen else { throw .malformed }
        // Frames for a closed relay are ignored.
        guard let relay = own[frame.group] else { return }
        guard relay.home == peer else { throw .malformed }
        try relay.receive(frame)
    }

    /// Opens this node's end of a peer's relay, or tells the peer that the relay is closed if that is not possible.
    private func accept(_ number: UInt64, for client: RelayClient, from peer: UInt32) {
        let isOperational = node.isServing && node.store.failure == nil && !node.isShuttingDown
        // A relay for a node's transactions names no virtual host, because it is used for the queues of all of them.
        let isForTransactions = client.virtualHost.isEmpty
        let host = isForTransactions ? node.topology.defaultVirtualHost : node.topology.virtualHosts[client.virtualHost]
        guard ends.count < Limits.maxRelays, isOperational, member.isUp(peer), let host else {
            return member.write(.relayClosed, number, to: peer) { _ in }
        }
        ends[number] = RelayEnd(
            number: number, peer: peer, connection: node.acceptRelay(for: client, in: host), in: self)
    }

    // MARK: Ticks

    func noteSending(_ number: UInt64) { sending.append(number) }

    /// Sends the bytes of the relays, after everything else in the tick.
    func send() {
        // Sending can schedule relays again. Each number belongs to either `own` or `ends`.
        while !sending.isEmpty {
            let numbers = sending
            sending.removeAll(keepingCapacity: true)
            for number in numbers {
                own[number]?.send()
                ends[number]?.send()
            }
        }
    }

    /// Lets the relay with this number continue when this node has applied more metadata.
    func waitForMetadata(_ number: UInt64) { waiting.append(number) }

    /// Resumes the relays that were waiting for newer metadata.
    func metadataAdvanced() {
        guard seenIndex != node.topology.index else { return }
        seenIndex = node.topology.index
        let numbers = waiting
        waiting.removeAll(keepingCapacity: true)
        for number in numbers {
            ends[number]?.feed()
            own[number]?.readDeferredBytes()
        }
    }

    // MARK: Consumers

    /// Schedules the local consumers and postponed requests of a mirrored queue to be sent to its leader again after a
    /// pause. This is needed if the leader lost them, or refused them because its metadata is still catching up after a
    /// restart. If the leader has changed, `index` is the metadata index that names the new leader.
    func attachLater(to queue: Queue, after index: UInt64 = 0) {
        queuesToReattach[queue.id] = max(index, queuesToReattach[queue.id] ?? 0)
        attachAt = attachAt ?? node.now.nanoseconds + Limits.mirrorReviewNanoseconds
    }

    /// Carries out the retries that `attachLater` scheduled, if they are due. Consumers whose leader is down stay
    /// subscribed: `Mirrors` attaches them when that leader is back or has been replaced.
    func attachConsumers() {
        guard let deadline = attachAt, deadline <= node.now.nanoseconds else { return }
        attachAt = nil
        let pendingQueues = queuesToReattach.sorted { $0.key < $1.key }
        queuesToReattach = [:]
        for (id, requiredMetadataIndex) in pendingQueues {
            guard let queue = node.queue(id: id), let relayed = queue.relayed else { continue }
            let hasMetadataCaughtUp = requiredMetadataIndex <= node.topology.index
            guard hasMetadataCaughtUp else {
                attachLater(to: queue, after: requiredMetadataIndex)
                continue
            }
            // A consumer that came over a relay is moved by its client's own node.
            for consumer in queue.subscribed where !consumer.channel.connection.isRelay {
                relayed.attach(consumer)
            }
            queue.retryPostponed()
        }
    }

    // MARK: Ends

    /// A node is down: closes all relays to it and from it.
    func peerDown(_ peer: UInt32) {
        for relay in own.values.sorted(by: { $0.number < $1.number }) where relay.home == peer {
            relay.lost()
            // A delayed `relayOpen` frame may still reach the peer once both nodes are up again. Follow it with
            // `relayClosed`, so that the peer does not keep a `RelayEnd` for a relay that is gone.
            member.write(.relayClosed, relay.number, to: peer) { _ in }
        }
        for end in ends.values.sorted(by: { $0.number < $1.number }) where end.peer == peer { end.lost() }
    }

    func forget(_ relay: Relay) { own[relay.number] = nil }
    func forget(_ end: RelayEnd) { ends[end.number] = nil }
}
