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
    mutating func granted(_ count: Int) -> Bool {
        guard count <= Limits.relayWindowBytes - sendable else { return false }
        sendable += count
        return true
    }

    /// Counts received bytes; false if they are more than were granted.
    mutating func received(_ count: Int) -> Bool {
        guard count <= receivable else { return false }
        receivable -= count
        return true
    }

    /// Records that received bytes have been handled, so that `grant` can return them to the other end.
    mutating func consume(_ count: Int) { consumed += count }

    /// Takes the consumed bytes and returns their number, which the caller must send to the other end as a grant. Nil
    /// while they are too few to be worth a frame. Withholding a small grant cannot stall the sender in the middle of a
    /// frame, because at most a quarter of the window is withheld.
    mutating func grant() -> Int? {
        guard consumed >= Self.minGrantBytes else { return nil }
        defer { consumed = 0 }
        receivable += consumed
        return consumed
    }
}
