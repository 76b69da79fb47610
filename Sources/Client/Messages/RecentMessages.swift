internal import DequeModule
internal import WarrenAMQPClient

/// The latest messages of a move. They become its safety copy if the target gets a limit or a TTL meanwhile.
struct RecentMessages {
    /// The oldest are forgotten beyond this size. It is more than ``TargetWatch`` lets pass between two readings.
    static let maxBytes = 16 << 20

    private(set) var deliveries = Deque<KeptDelivery>()
    private var bytes = 0

    mutating func append(_ delivery: ClientChannel.Delivery) {
        while bytes > Self.maxBytes, let oldest = deliveries.popFirst() { bytes -= oldest.size }
        let kept = KeptDelivery(delivery)
        deliveries.append(kept)
        bytes += kept.size
    }
}
