/// How many bytes may be on their way on one relay, in each direction. The sender may send only what the receiver has
/// granted, and the receiver grants bytes again after it has handled them.
struct RelayWindow {
    /// The smallest grant that is worth a frame, in bytes.
    private static var minGrantBytes: Int { Limits.relayWindowBytes / 4 }

    /// Bytes that may still be sent.
    private(set) var sendable = Limits.relayWindowBytes
    /// Bytes that the other end may still send.
    private var receivable = Limits.relayWindowBytes
    /// Received bytes that have been handled, but not yet granted to the other end again.
    private var consumed = 0

    /// Bytes sent that the other end has not consumed yet.
    var underWay: Int { Limits.relayWindowBytes - sendable }

    mutating func sent(_ count: Int) { sendable -= count }

    /// Adds a grant from the other end to `sendable`. Returns false if the grant exceeds the bytes in flight.
    mutating func acceptGrant(_ count: Int) -> Bool {
        guard count <= underWay else { return false }
        sendable += count
        return true
    }

    /// Counts received bytes; false if they are more than were granted.
    mutating func acceptReceived(_ count: Int) -> Bool {
        guard count <= receivable else { return false }
        receivable -= count
        return true
    }

    /// Records that received bytes have been handled, so that `takeGrant` can return them to the other end.
    mutating func consume(_ count: Int) { consumed += count }

    /// Returns how many more bytes the other end may send, which the caller must tell it. Nil while too few bytes have
    /// been consumed to be worth a frame. That cannot stall the sender, because less than a quarter of the window is
    /// withheld.
    mutating func takeGrant() -> Int? {
        guard consumed >= Self.minGrantBytes else { return nil }
        defer { consumed = 0 }
        receivable += consumed
        return consumed
    }
}
