/// One whole frame, in borrowed bytes.
@frozen
package struct ParsedFrame {
    /// What it carries.
    package let type: FrameType
    /// The channel it belongs to; 0 is the connection itself.
    package let channel: UInt16
    package let payload: UnsafeRawBufferPointer

    @inlinable
    init(type: FrameType, channel: UInt16, payload: UnsafeRawBufferPointer) {
        self.type = type
        self.channel = channel
        self.payload = payload
    }

    /// Octets of the whole frame.
    @inlinable
    package var byteCount: Int { payload.count + FrameHeader.overhead }
}
