/// A message that one node sends to another at regular intervals, for all groups together.
package struct PeerHeartbeat: Hashable, Sendable {
    package var from: UInt32
    package var to: UInt32
    /// The sender's incarnation: higher after every start of the node, and never 0.
    package var incarnation: UInt64
    /// The receiver's incarnation as last seen by the sender; 0 if the sender currently receives nothing from it.
    package var heard: UInt64

    package init(from: UInt32, to: UInt32, incarnation: UInt64, heard: UInt64) {
        self.from = from
        self.to = to
        self.incarnation = incarnation
        self.heard = heard
    }
}

/// The work that a monitor gives to its owner, who then empties this output and uses it again.
package struct PeerOutput: Sendable {
    package var heartbeats: [PeerHeartbeat] = []
    /// The events to pass to every group of the node, in this order.
    package var events: [PeerEvent] = []

    package init() {}

    /// Empties the output, but keeps its memory for reuse.
    package mutating func removeAll() {
        heartbeats.removeAll(keepingCapacity: true)
        events.removeAll(keepingCapacity: true)
    }
}

/// A node has gone down or come up.
package enum PeerEvent: Hashable, Sendable {
    /// The node is down, and messages that were sent to it may be lost.
    case down(node: UInt32)
    /// The node is up: heartbeats arrive in both directions.
    case up(node: UInt32, incarnation: UInt64)
}

/// Tracks which of the other nodes are up. Each node has one monitor, so its Raft groups need no heartbeats of their
/// own.
///
/// A peer is up when each side hears the other. A link that works in only one direction does not count: a follower
/// could otherwise wait for a leader that does not hear it. A reset link or a new incarnation gives a `down` and then
/// an `up`, however quickly the node is back: messages may have been lost, and a leader may have forgotten that it led.
///
/// A crash resets the link and is noticed at once. A peer that is merely silent gets more time, because a busy machine
/// may be slow to answer. Silence is measured in heartbeats that this node has sent instead of in elapsed time, so that
/// peers are not blamed when this node's own loop stalls and leaves their messages unread.
///
/// ```swift
/// monitor.received(heartbeat, into: &output)
/// monitor.linkReset(node, into: &output)                      // acted upon at once
/// if monitor.nextDeadline <= now { monitor.tick(now: now, into: &output) }
/// ```
package struct PeerMonitor: Sendable {
    private struct Peer: Sendable {
        let node: UInt32
        /// The highest incarnation that the peer has sent in a heartbeat; 0 before its first one.
        var incarnation: UInt64 = 0
        /// The number of heartbeats sent to the peer since its last message; nil if it was never heard or contact was
        /// lost.
        var silentHeartbeats: Int?
        var isUp = false
    }

    package let node: UInt32
    /// A number that is higher after every start of this node, and never 0.
    package let incarnation: UInt64
    /// Nanoseconds between heartbeats.
    package let interval: UInt64
    /// A peer counts as down once this node has sent it this many heartbeats without hearing from it.
    package let maxSilentHeartbeats: Int
    /// Sorted by node.
    private var peers: [Peer] = []
    private var nextHeartbeatTime: UInt64

    /// Starts with all peers down.
    ///
    /// - Parameters:
    ///   - node: This node.
    ///   - incarnation: Higher than at any start before, and not 0.
    ///   - peers: The other nodes.
    ///   - interval: Nanoseconds between heartbeats.
    ///   - maxSilentHeartbeats: The number of unanswered heartbeats after which a peer counts as down.
    ///   - now: The time, in nanoseconds.
    package init(
        node: UInt32, incarnation: UInt64, peers: [UInt32], interval: UInt64 = 100_000_000,
        maxSilentHeartbeats: Int = 30,
        now: UInt64
    ) {
        precondition(incarnation > 0, "incarnation 0 stands for a node that is not heard")
        precondition(maxSilentHeartbeats > 1, "a heartbeat must come before its absence is noticed")
        self.node = node
        self.incarnation = incarnation
        self.interval = interval
        self.maxSilentHeartbeats = maxSilentHeartbeats
        self.peers = peers.sorted().filter { $0 != node }.map { Peer(node: $0) }
        nextHeartbeatTime = now
    }

    /// The latest time at which `tick` must be called; nil if there are no peers.
    package var nextDeadline: UInt64? { peers.isEmpty ? nil : nextHeartbeatTime }

    package func isUp(_ node: UInt32) -> Bool { peers.contains { $0.node == node && $0.isUp } }

    /// The nodes that are up, in order.
    package var upNodes: [UInt32] { peers.filter(\.isUp).map(\.node) }

    /// Starts monitoring a node that has joined the cluster.
    package mutating func add(_ node: UInt32, into output: inout PeerOutput) {
        guard node != self.node, !peers.contains(where: { $0.node == node }) else { return }
        peers.append(Peer(node: node))
        peers.sort { $0.node < $1.node }
        if let peer = peers.firstIndex(where: { $0.node == node }) { sendHeartbeat(to: peer, into: &output) }
    }

    /// Stops monitoring a node that has left the cluster, and reports it as down.
    package mutating func remove(_ node: UInt32, into output: inout PeerOutput) {
        guard let peer = peers.firstIndex(where: { $0.node == node }) else { return }
        setDown(peer, into: &output)
        peers.remove(at: peer)
    }

    /// Sends heartbeats that are due, and counts peers as down that have been silent for too long.
    package mutating func tick(now: UInt64, into output: inout PeerOutput) {
        guard now >= nextHeartbeatTime else { return }
        nextHeartbeatTime = now + interval
        for peer in peers.indices {
            if let silentHeartbeats = peers[peer].silentHeartbeats {
                peers[peer].silentHeartbeats = silentHeartbeats + 1
                if silentHeartbeats + 1 >= maxSilentHeartbeats { loseContact(peer, into: &output) }
            }
            sendHeartbeat(to: peer, into: &output)
        }
    }

    /// Handles a heartbeat. The sender counts as up if the heartbeat shows that it hears this node too, and as down
    /// otherwise. A heartbeat from an earlier incarnation or from an unknown node is ignored.
    package mutating func received(_ heartbeat: PeerHeartbeat, into output: inout PeerOutput) {
        // No sender has the incarnation 0, which stands for a node that is not heard.
        guard heartbeat.to == node, heartbeat.incarnation > 0,
            let peer = peers.firstIndex(where: { $0.node == heartbeat.from }),
            heartbeat.incarnation >= peers[peer].incarnation
        else { return }
        if heartbeat.incarnation > peers[peer].incarnation {
            // The peer has started anew, so its previous incarnation is down.
            loseContact(peer, into: &output)
            peers[peer].incarnation = heartbeat.incarnation
        }
        let wasUnheard = peers[peer].silentHeartbeats == nil
        peers[peer].silentHeartbeats = 0
        let peerHearsThisNode = heartbeat.heard == incarnation
        if !peerHearsThisNode { setDown(peer, into: &output) }
        let isComingUp = peerHearsThisNode && !peers[peer].isUp
        // Reply at once, because the peer counts this node as up only when it learns that its heartbeats arrive.
        if wasUnheard || isComingUp { sendHeartbeat(to: peer, into: &output) }
        if isComingUp {
            peers[peer].isUp = true
            output.events.append(.up(node: heartbeat.from, incarnation: heartbeat.incarnation))
        }
    }

    /// Records a message other than a heartbeat from a node that is up. The message counts as a heartbeat, so that a
    /// busy link does not look silent.
    package mutating func heard(from node: UInt32) {
        guard let peer = peers.firstIndex(where: { $0.node == node && $0.isUp }) else { return }
        peers[peer].silentHeartbeats = 0
    }

    /// Called when the link to a node was closed or replaced. The node counts as down, even if it has not restarted.
    package mutating func linkReset(_ node: UInt32, into output: inout PeerOutput) {
        guard let peer = peers.firstIndex(where: { $0.node == node }) else { return }
        loseContact(peer, into: &output)
    }

    /// Sends a heartbeat over a newly opened link, so that the node is up after one round trip instead of an interval
    /// later.
    package mutating func linkOpened(_ node: UInt32, into output: inout PeerOutput) {
        if let peer = peers.firstIndex(where: { $0.node == node }) { sendHeartbeat(to: peer, into: &output) }
    }

    /// Marks a peer as down and as silent. The next heartbeats then tell the peer that this node does not hear it.
    private mutating func loseContact(_ peer: Int, into output: inout PeerOutput) {
        peers[peer].silentHeartbeats = nil
        setDown(peer, into: &output)
    }

    private mutating func setDown(_ peer: Int, into output: inout PeerOutput) {
        guard peers[peer].isUp else { return }
        peers[peer].isUp = false
        output.events.append(.down(node: peers[peer].node))
    }

    private func sendHeartbeat(to peer: Int, into output: inout PeerOutput) {
        let isPeerHeard = peers[peer].silentHeartbeats != nil
        let notHeard: UInt64 = 0
        let heardIncarnation = isPeerHeard ? peers[peer].incarnation : notHeard
        output.heartbeats.append(
            PeerHeartbeat(from: node, to: peers[peer].node, incarnation: incarnation, heard: heardIncarnation))
    }
}
