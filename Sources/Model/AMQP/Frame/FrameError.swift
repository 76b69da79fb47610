/// Why some bytes are not a frame. Each case is a FRAME_ERROR, 501 (AMQP 0-9-1 §4.2.3).
@frozen
public enum FrameError: Error, Hashable, Sendable {
    /// The payload size, in bytes, exceeds the negotiated limit. This is thrown as soon as the frame header has
    /// arrived.
    case tooLarge(UInt32)
    /// The byte after the payload is not the frame-end octet.
    case badEnd(UInt8)
    /// The frame is complete, but its type is not a `FrameType`.
    case unknownType(UInt8)
}
