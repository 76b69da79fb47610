/// One complete frame. Its payload points into the receive buffer and is not copied.
@frozen
public struct ParsedFrame {
    /// How to interpret the payload.
    public let type: FrameType
    /// The channel that the frame belongs to; 0 is the connection itself.
    public let channel: UInt16
    /// The bytes between the frame header and the frame-end octet.
    public let payload: UnsafeRawBufferPointer

    @inlinable
    init(type: FrameType, channel: UInt16, payload: UnsafeRawBufferPointer) {
        self.type = type
        self.channel = channel
        self.payload = payload
    }

    /// The size of the whole frame in bytes.
    @inlinable
    public var byteCount: Int { payload.count + FrameHeader.overhead }
}
