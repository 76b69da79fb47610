internal import WarrenRaft

/// The cluster side of a node: the links to the other nodes, which of them are up, and the replicated metadata. Like
/// the node it is a synchronous state machine: it takes in bytes and the time, and `advance` does the resulting work
/// once a tick.
final class ClusterMember {
    let configuration: ClusterConfiguration
    /// Unowned: the node outlives everything it owns.
    private unowned(unsafe) let node: Node
    private var monitor: PeerMonitor
    private var peerOutput = PeerOutput()
    private var links: [ClusterLink]
    let metadata: MetadataGroup
    /// The relays, which connect this node's clients to queues on other nodes, and other nodes' clients to queues here.
    private(set) lazy var relays = Relays(node: node, member: self)
    /// This node's part in classic mirrored queues, as a leader or a mirror.
    private(set) lazy var mirrors = Mirrors(node: node, member: self)
    /// Whether clients may use the node. It is true once the metadata has caught up with everything that was committed
    /// before this node started or came back to a majority.
    fileprivate(set) var isServing = false
    /// Whether the node has served clients since it started. Until then its metadata may be arbitrarily out of date.
    private(set) var hasServed = false
    /// Whether more than half of the nodes are up, as far as this node knows.
    private(set) var hasMajority: Bool
    /// Messages recovered from the journal, by queue id. They wait here until the metadata has caught up and shows
    /// which queues exist.
    var recovered: [UInt64: RecoveredMessages] = [:]
    /// How many recovered messages were discarded because no queue on this node holds them any more.
    fileprivate(set) var discarded = 0

    init(_ configuration: ClusterConfiguration, node: Node) {
        self.configuration = configuration
        self.node = node
        monitor = PeerMonitor(
            node: configuration.node, incarnation: configuration.incarnation, peers: configuration.peers,
            now: node.now.nanoseconds)
        links = configuration.peers.map { ClusterLink(to: $0) }
        hasMajority = configuration.peers.isEmpty
        configuration.recorder?.begin()
        metadata = MetadataGroup(configuration, node: node)
        for peer in configuration.peers { scheduleDownNodeCheck(of: peer) }
    }

    /// This node's number and current incarnation, as recorded in the queues that live here.
    var home: QueueHome { QueueHome(node: configuration.node, incarnation: configuration.incarnation) }
    /// The other nodes that are up.
    private(set) var upHomes: [QueueHome] = []
    /// For each other node, the nodes that it listed as up in its last heartbeat.
    private var upNodesByPeer: [UInt32: [UInt32]] = [:]
    /// The metadata log index that this node last reported to the other nodes as applied.
    private var announcedIndex: UInt64 = 0
    /// For each node that is down, the time of the next check whether its transient queues must be deleted.
    fileprivate var downNodeChecks: [(peer: UInt32, at: UInt64)] = []

    /// How many times this node has sent its heartbeats. It serves as a clock that stands still while the node's loop
    /// is not running.
    private(set) var heartbeats: UInt64 = 0

    /// When a tick is due even if nothing happens.
    var nextDeadline: Instant? {
        guard node.store.failure == nil else { return nil }
        let nextDownNodeCheck = downNodeChecks.map(\.at).min()
        let deadlines = [
            monitor.nextDeadline, metadata.nextDeadline, nextDownNodeCheck, mirrors.nextDeadline, relays.attachAt,
        ]
        return deadlines.compactMap { $0 }.min().map { Instant(nanoseconds: $0) }
    }

    // MARK: Links

    /// Handles the bytes of one `send` call of a peer. The link is reset if the bytes are malformed or claim to come
    /// from another node. The bytes are ignored if there is no link to the peer, or if this node's disk has failed.
    func receive(_ bytes: UnsafeRawBufferPointer, from peer: UInt32) {
        guard node.store.failure == nil, links.contains(where: { $0.peer == peer }) else { return }
        var rest = bytes
        do throws(ClusterFrame.Failure) {
            while let frame = try ClusterFrame.next(&rest) { try receive(frame, from: peer) }
        } catch {
            linkReset(peer)
        }
    }

    /// Passes a frame to the part of the node that it is for. Every valid frame also tells `monitor` that the peer is
    /// alive.
    /// - Throws: If the frame is malformed, or names a sender other than `peer`.
    private func receive(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        // Any frame but a heartbeat may change how much memory is in use, which the memory checks must know.
        if frame.kind != .heartbeat { node.alarms.noteWork() }
        switch frame.kind {
        case .heartbeat:
            guard let heartbeat = PeerHeartbeat(frame.payload), heartbeat.from == peer else { throw .malformed }
            upNodesByPeer[peer] = PeerHeartbeat.upNodes(frame.payload)
            monitor.received(heartbeat, into: &peerOutput)
            handlePeerEvents()
        case .raft:
            guard let message = try? RaftMessage(decoding: Array(frame.payload)[...]), message.from.node == peer,
                message.group == frame.group
            else { throw .malformed }
            monitor.heard(from: peer)
            node.replica(for: message)?.step(message)
        case .memberLost:
            guard let loss = MemberLoss(frame.payload) else { throw .malformed }
            monitor.heard(from: peer)
            let lostMember = MemberID(node: peer, incarnation: loss.member)
            node.replicas[frame.group]?.replace(lostMember, by: loss.wanted)
        case .quorumCommands:
            try receiveQuorumCommands(frame, from: peer)
        case .quorumReply:
            monitor.heard(from: peer)
            guard let queue = node.quorum.queue(QuorumMember.queue(of: frame.group)) else { return }
            let isWellFormed = queue.receive(frame.payload, from: peer)
            guard isWellFormed else { throw .malformed }
        case .quorumResume:
            try receiveQuorumResume(frame, from: peer)
        case .proposal:
            guard let proposal = MetadataProposal(frame.payload), proposal.node == peer else { throw .malformed }
            monitor.heard(from: peer)
            if frame.group == RaftRecord.metadata { metadata.receiveForwarded(Array(frame.payload)) }
        case .metadataApplied:
            monitor.heard(from: peer)
            // In this kind of frame, the group field holds a log index.
            metadata.peerApplied(peer, upTo: frame.group)
        case .clientCount:
            monitor.heard(from: peer)
            try node.clientCounts.receive(frame, from: peer)
        case .relayOpen, .relayBytes, .relayWindow, .relayClosed:
            monitor.heard(from: peer)
            try relays.receive(frame, from: peer)
        case .mirrorBegin, .mirrorOperations, .mirrorMissing, .mirrorAcknowledged, .mirrorRefused:
            monitor.heard(from: peer)
            try mirrors.receive(frame, from: peer)
        }
    }

    /// Handles a peer's request that a quorum queue send a consumer's deliveries again. The request goes to this node's
    /// Raft member of that queue.
    private func receiveQuorumResume(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard let resume = QuorumResume(frame.payload), resume.node == peer else { throw .malformed }
        monitor.heard(from: peer)
        guard let member = node.quorum.member(QuorumMember.queue(of: frame.group)) else {
            return replyLeaderUnknown(to: peer, resume.incarnation, group: frame.group)
        }
        member.resume(resume)
    }

    /// Handles a peer's batch of commands for a quorum queue. The batch goes to this node's Raft member of that queue.
    private func receiveQuorumCommands(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard let header = QuorumBatchHeader(frame.payload), header.node == peer else { throw .malformed }
        monitor.heard(from: peer)
        guard let member = node.quorum.member(QuorumMember.queue(of: frame.group)) else {
            return replyLeaderUnknown(to: peer, header.incarnation, group: frame.group)
        }
        member.receive(Array(frame.payload), from: peer, incarnation: header.incarnation)
    }

    /// Answers a peer that has written to a quorum queue of which this node is not a member. The reply names no leader,
    /// so the peer asks another node.
    private func replyLeaderUnknown(to peer: UInt32, _ incarnation: UInt64, group: UInt64) {
        var reply = QuorumReply(to: peer, incarnation: incarnation)
        reply.redirect(to: nil)
        send(reply.bytes, .quorumReply, group: group, to: peer)
    }

    func linkOpened(_ peer: UInt32) { monitor.linkOpened(peer, into: &peerOutput) }

    /// Called when a peer has shut down gracefully and closed its links.
    func peerStopped(_ peer: UInt32) {
        if let home = upHomes.first(where: { $0.node == peer }) { mirrors.stopping(home) }
        linkReset(peer)
    }

    /// Called when the link to a peer was lost, or carried malformed bytes. Discards the unsent frames, and tells the
    /// rest of the node if the peer now counts as down.
    func linkReset(_ peer: UInt32) {
        if let index = links.firstIndex(where: { $0.peer == peer }) { links[index].reset() }
        monitor.linkReset(peer, into: &peerOutput)
        handlePeerEvents()
    }

    /// Tells the rest of the node which peers `monitor` has seen come up or go down. This must happen before any later
    /// message is handled.
    private func handlePeerEvents() {
        let events = peerOutput.events
        peerOutput.events.removeAll(keepingCapacity: true)
        for event in events {
            switch event {
            case .down(let peer):
                handlePeerDown(peer)
            case .up(let peer, let incarnation):
                handlePeerUp(peer, incarnation: incarnation)
            }
        }
        if !events.isEmpty { checkMajority() }
    }

    /// Records that a peer can be reached, and tells every part of the node that talks to peers, so that each can send
    /// what the peer has missed.
    private func handlePeerUp(_ peer: UInt32, incarnation: UInt64) {
        node.replicas.peerUp(peer, incarnation: incarnation)
        metadata.peerUp(peer)
        node.quorum.peerUp(peer)
        node.clientCounts.peerUp()
        // Committed transactions may have been waiting to send their messages to a queue on this peer.
        node.rollForward.scheduleAll()
        downNodeChecks.removeAll { $0.peer == peer }
        upHomes.removeAll { $0.node == peer }
        upHomes.append(QueueHome(node: peer, incarnation: incarnation))
        // Announce the applied index again, because the peer does not know it.
        announcedIndex = 0
        node.report(.node(name: node.nodeName(peer), isUp: true))
        mirrors.peerUp(peer)
    }

    /// Records that a peer can no longer be reached, and tells every part of the node that may be waiting for it.
    private func handlePeerDown(_ peer: UInt32) {
        node.replicas.peerDown(peer)
        node.quorum.peerDown(peer)
        node.clientCounts.peerDown(peer)
        upHomes.removeAll { $0.node == peer }
        node.report(.node(name: node.nodeName(peer), isUp: false))
        scheduleDownNodeCheck(of: peer)
        // No link has opened, but this call sends the peer a heartbeat at once. From that it learns that this node
        // considered it down.
        monitor.linkOpened(peer, into: &peerOutput)
        mirrors.peerDown(peer)
        relays.peerDown(peer)
        metadata.peerDown(peer)
    }

    /// Whether a node is up and receives this node's heartbeats. This node itself always counts as up.
    func isUp(_ peer: UInt32) -> Bool { peer == configuration.node || monitor.isUp(peer) }

    /// Adds a frame to the link to a peer; does nothing if there is no such peer. `payload` appends the frame's
    /// payload. What `group` holds depends on the `kind`.
    func write(
        _ kind: ClusterFrame.Kind, _ group: UInt64, to peer: UInt32, _ payload: (inout [UInt8]) -> Void
    ) {
        guard let index = links.firstIndex(where: { $0.peer == peer }) else { return }
        links[index].write(kind, group: group, payload)
    }

    /// Sends the frames of relays and mirrors at the end of a tick.
    func sendRelayed() {
        guard node.store.failure == nil else { return }
        mirrors.send()
        relays.send()
        for index in links.indices { links[index].flush(configuration.transport) }
    }

    /// Sends the remaining frames when the node stops.
    func flushBeforeStop() {
        sendRelayed()
        // The mirrors have been sent the last dead letters, so they can drop the messages that were dead-lettered.
        mirrors.nodeStops()
        sendRelayed()
    }

    /// The other nodes with which this node exchanges heartbeats in both directions.
    var peersUp: [UInt32] { monitor.upNodes }

    func send(_ message: RaftMessage) {
        guard let index = links.firstIndex(where: { $0.peer == message.to.node }) else { return }
        links[index].write(.raft, group: message.group) { message.encode(into: &$0) }
    }

    /// Sends a frame to another node; does nothing if there is no such node.
    func send(_ payload: [UInt8], _ kind: ClusterFrame.Kind, group: UInt64, to peer: UInt32) {
        guard let index = links.firstIndex(where: { $0.peer == peer }) else { return }
        links[index].write(kind, group: group) { $0 += payload }
    }

    /// Sends an encoded metadata proposal to `peer`, the node of the metadata leader.
    func forward(_ proposal: [UInt8], to peer: UInt32) {
        guard let index = links.firstIndex(where: { $0.peer == peer }) else { return }
        links[index].write(.proposal, group: RaftRecord.metadata) { $0 += proposal }
    }

    // MARK: Ticks

    /// Does the cluster's share of a tick: checks which peers are up, advances the Raft groups, mirrors and relays, and
    /// then sends the gathered frames. A node whose disk has failed does nothing.
    func advance() {
        guard node.store.failure == nil else { return }
        if let due = monitor.nextDeadline, due <= node.now.nanoseconds {
            monitor.tick(now: node.now.nanoseconds, into: &peerOutput)
            heartbeats += 1
        }
        handlePeerEvents()
        checkDownNodes()
        metadata.advance()
        node.replicas.advance(now: node.now.nanoseconds)
        mirrors.advance()
        // The Raft groups may just have applied metadata that the relays were waiting for.
        relays.metadataAdvanced()
        relays.attachConsumers()
        writeHeartbeats()
        sendClientCounts(of: node)
        announceAppliedIndex()
        for index in links.indices { links[index].flush(configuration.transport) }
    }

    private func writeHeartbeats() {
        for heartbeat in peerOutput.heartbeats {
            guard let index = links.firstIndex(where: { $0.peer == heartbeat.to }) else { continue }
            links[index].write(heartbeat, upNodes: peersUp)
        }
        peerOutput.removeAll()
    }

    /// Tells the other nodes how far this node has applied the metadata log. They wait for this before they confirm a
    /// change to their clients.
    private func announceAppliedIndex() {
        // A policy that is still being rolled out has not reached all queues, so it does not count as applied yet.
        guard isServing, announcedIndex != node.topology.index, !node.policyRollout.isRunning else { return }
        announcedIndex = node.topology.index
        // The frame has no payload, because its group field carries the index.
        for home in upHomes { write(.metadataApplied, announcedIndex, to: home.node) { _ in } }
    }

    // MARK: Minority

    /// Stops serving clients when this node can reach no more than half of the nodes, itself included, because the
    /// others may continue without it (RabbitMQ, "Clustering and Network Partitions": `pause_minority`). A closed link
    /// is noticed at once, and a silent node after missed heartbeats. This node serves again once it has caught up with
    /// the majority.
    private func checkMajority() {
        let upCountWithSelf = monitor.upNodes.count + 1
        let reachesMajority = 2 * upCountWithSelf > configuration.names.count
        guard reachesMajority != hasMajority else { return }
        hasMajority = reachesMajority
        if reachesMajority {
            metadata.catchUp()
        } else if isServing {
            isServing = false
            node.report(.serves(false))
            node.closeClientConnections()
        }
    }

    // MARK: Nodes that are down

    /// Schedules `checkDownNodes` to look at a peer once it has been down for `Limits.nodeDownMilliseconds`.
    private func scheduleDownNodeCheck(of peer: UInt32) {
        downNodeChecks.removeAll { $0.peer == peer }
        downNodeChecks.append((peer, node.now.nanoseconds + Limits.nodeDownMilliseconds * 1_000_000))
    }

    /// On the metadata leader, proposes to delete the transient queues of each node that has been down for a while. A
    /// node that some other node can still reach does not count as down: only one link has failed, and the node keeps
    /// serving its clients.
    private func checkDownNodes() {
        for index in downNodeChecks.indices where downNodeChecks[index].at <= node.now.nanoseconds {
            // Every node repeats the check until the peer is back, because any node may become the leader.
            downNodeChecks[index].at = node.now.nanoseconds + Limits.nodeDownMilliseconds * 1_000_000
            guard isServing, metadata.group.role == .leader else { continue }
            let peer = downNodeChecks[index].peer
            // Each node that is up has listed, in its last heartbeat, the nodes that it can reach.
            let isReachableByOthers = upHomes.contains { upNodesByPeer[$0.node, default: []].contains(peer) }
            guard !isReachableByOthers, let home = node.lastTransientHome(on: peer) else { continue }
            metadata.proposeNodeDown(home)
        }
    }

    // MARK: Catching up

    /// Called when the metadata has caught up, so that the node knows which queues exist. Starts its members of quorum
    /// queues, and starts serving clients if it reaches a majority.
    func caughtUp() {
        // Without clients to delay, the policies can be applied to all queues at once.
        if !isServing { node.policyRollout.finish(in: node) }
        node.joinQuorumQueues()
        // If this node had lost data, the cluster knows by now, and `joinQuorumQueues` has marked the affected members
        // of quorum queues as lost. So both reminders of the loss can be cleared.
        metadata.hasLostData = false
        if metadata.replica.areOthersLost { metadata.replica.clearOthersLost() }
        if !isServing, hasMajority { startServing() }
    }

    /// Opens the node to clients, and resumes the work that had to wait for up-to-date metadata.
    private func startServing() {
        isServing = true
        hasServed = true
        node.report(.serves(true))
        // The time in which clients could not use this node must not count towards the expiry of its queues.
        node.restartLifetimes()
        restoreRecoveredMessages()
        mirrors.caughtUp()
        node.rollForward.scheduleAll()
        // Unused journal segments can only be freed once the recovered messages are back in their queues.
        node.store.space.reclaimAfterStart()
    }

    private func isLedOrMirroredHere(_ queue: Queue) -> Bool {
        if queue.isLocal { return true }
        guard let mirroring = queue.mirroring else { return false }
        return mirroring.isMirror(configuration.node)
    }

    /// Puts the messages from the journal back into the queues that are led or mirrored here, and discards the others.
    private func restoreRecoveredMessages() {
        for (id, messages) in recovered.sorted(by: { $0.key < $1.key }) {
            let queue = node.queue(id: id)
            // Restoring messages to a nil queue discards them.
            let targetQueue: Queue? = if let queue, isLedOrMirroredHere(queue) { queue } else { nil }
            discarded += node.store.restore(messages, to: targetQueue).discarded
        }
        recovered.removeAll()
    }
}
