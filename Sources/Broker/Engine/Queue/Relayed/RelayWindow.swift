/// How many bytes may be on their way on one relay, in each direction. The sender may send only what the receiver has
/// granted, and the receiver grants bytes again after it has handled them.
struct RelayWindow {
    /// The smallest grant that is worth a frame, in bytes.
    private static var minGrantBytes: Int { Limits.relayWindowBytes / 4 }

    /// Bytes that may still be sent.
    private(set) var sendable = Limits.relayWindowBytes
    /// Bytes that the other end may still send.
    private var receivable = Limits.relayWindowBytes
    /// Bytes consumed that have not been granted again.
    private var consumed = 0

    /// Bytes sent that the other end has not consumed yet.
    var underWay: Int { Limits.relayWindowBytes - sendable }

    mutating func sent(_ count: Int) { sendable -= count }

    /// Takes back bytes that the other end has granted again; false if they are more than were sent.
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

    mutating func consume(_ count: Int) { consumed += count }

    /// The bytes to grant now; nil while they are too few to be worth a frame. The sender can still finish any frame
    /// that has begun, because the bytes held back here are only a small part of the window.
    mutating func grant() -> Int? {
        guard consumed >= Self.minGrantBytes else { return nil }
        defer { consumed = 0 }
        receivable += consumed
        return consumed
    }
}
