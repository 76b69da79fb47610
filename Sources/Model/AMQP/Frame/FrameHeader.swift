public import WarrenBasics

/// The seven bytes before a frame's payload (AMQP 0-9-1 §4.2.3). They are not validated, so the type may be unknown.
@frozen
public struct FrameHeader: Hashable, Sendable {
    /// The size of the header in bytes: type, channel and payload size.
    public static let byteCount = 7
    /// The number of bytes that a frame adds to its payload: this header and the frame-end octet.
    public static let overhead = 8

    /// The raw value of a `FrameType`, if the frame is valid.
    public let type: UInt8
    /// The channel that the frame belongs to; 0 is the connection itself.
    public let channel: UInt16
    /// The size of the payload in bytes.
    public let size: UInt32

    /// The header at the start of `bytes`; nil when it is not complete.
    @inlinable @inline(__always)
    public init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard bytes.count >= FrameHeader.byteCount, let type = reader.uint8(), let channel = reader.uint16(.big),
            let size = reader.uint32(.big)
        else { return nil }
        self.type = type
        self.channel = channel
        self.size = size
    }
}

/// The frame-end octet, which ends every frame (AMQP 0-9-1 §4.2.3).
public enum FrameEnd {
    /// The value that the specification requires.
    public static let octet: UInt8 = 0xCE
}
