internal import WarrenEngine

/// One node's ends of its links: delivers received parcels to the node and sends the node's bytes to its peers.
final class LinkEnds: ClusterTransport {
    private let number: UInt32
    private let inboxes: [PeerInbox]
    private let links: ClusterLinks
    private let clock: () -> Instant
    /// For each peer, the number that identifies the link's current opening (see `PeerInbox.Parcel.Content.opened`), as
    /// far as this node has been told. It is 0 while the link is closed.
    private var openings: [UInt64]

    init(_ number: UInt32, _ inboxes: [PeerInbox], _ links: ClusterLinks, clock: @escaping () -> Instant) {
        self.number = number
        self.inboxes = inboxes
        self.links = links
        self.clock = clock
        openings = Array(repeating: 0, count: inboxes.count)
    }

    /// Puts bytes into a peer's inbox. They are lost if the link is closed. If too many bytes already wait there, the
    /// link is reset.
    func send(_ bytes: UnsafeRawBufferPointer, to peer: UInt32) {
        let index = Int(peer) - 1
        let outcome = inboxes[index].post(
            bytes, from: number, opening: openings[index], now: clock().nanoseconds)
        if outcome == .full { links.overflowed(number, peer) }
    }

    /// Passes the node all parcels whose arrival time has come. Returns the arrival time of the next parcel, if any.
    func deliver(to node: Node, now: Instant) -> Instant? {
        let (parcels, next) = inboxes[Int(number) - 1].dequeue(now: now.nanoseconds)
        for parcel in parcels {
            switch parcel.content {
            case .bytes(let bytes):
                bytes.withUnsafeBytes { node.receive(fromPeer: parcel.from, bytes: $0, now: now) }
            case .opened(let opening):
                openings[Int(parcel.from) - 1] = opening
                node.linkOpened(parcel.from, now: now)
            case .reset:
                openings[Int(parcel.from) - 1] = 0
                node.linkReset(parcel.from, now: now)
            case .stopped:
                openings[Int(parcel.from) - 1] = 0
                node.peerStopped(parcel.from, now: now)
            }
        }
        return next.map { Instant(nanoseconds: $0) }
    }
}
