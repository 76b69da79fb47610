internal import WarrenEngine

/// Connects one node to its peers. It passes the node what has arrived in its inbox, and puts what the node sends into
/// the peers' inboxes.
final class LinkEnds: ClusterTransport {
    /// The value in `openings` for a link that is closed.
    private static let closed: UInt64 = 0

    private let number: UInt32
    /// One inbox for each node. Nodes are numbered from 1, so a node's index here and in `openings` is one lower.
    private let inboxes: [PeerInbox]
    private let links: ClusterLinks
    private let clock: () -> Instant
    /// For each peer, the ID that its link got when it was last opened, or `closed`. Bytes are sent with this ID, so
    /// that the peer's inbox can drop them if the link has been reset since.
    private var openings: [UInt64]

    init(_ number: UInt32, _ inboxes: [PeerInbox], _ links: ClusterLinks, clock: @escaping () -> Instant) {
        self.number = number
        self.inboxes = inboxes
        self.links = links
        self.clock = clock
        openings = Array(repeating: Self.closed, count: inboxes.count)
    }

    /// Puts bytes into a peer's inbox. They are lost if the link is closed. If too many bytes already wait there, the
    /// link is reset.
    func send(_ bytes: UnsafeRawBufferPointer, to peer: UInt32) {
        let peerIndex = Int(peer) - 1
        let outcome = inboxes[peerIndex].post(
            bytes, from: number, opening: openings[peerIndex], now: clock().nanoseconds)
        if outcome == .full { links.overflowed(number, peer) }
    }

    /// Passes the node all parcels whose arrival time has come. Returns the arrival time of the next parcel, if any.
    func deliver(to node: Node, now: Instant) -> Instant? {
        let ownIndex = Int(number) - 1
        let (parcels, next) = inboxes[ownIndex].dequeue(now: now.nanoseconds)
        for parcel in parcels {
            let peerIndex = Int(parcel.from) - 1
            switch parcel.content {
            case .bytes(let bytes):
                bytes.withUnsafeBytes { node.receive(fromPeer: parcel.from, bytes: $0, now: now) }
            case .opened(let opening):
                openings[peerIndex] = opening
                node.linkOpened(parcel.from, now: now)
            case .reset:
                openings[peerIndex] = Self.closed
                node.linkReset(parcel.from, now: now)
            case .stopped:
                openings[peerIndex] = Self.closed
                node.peerStopped(parcel.from, now: now)
            }
        }
        return next.map { Instant(nanoseconds: $0) }
    }
}
