/// Writing complete frames.
extension WireWriter {
    /// Writes a frame header, then whatever `payload` writes, then the frame-end octet.
    @inlinable @inline(__always)
    public mutating func writeFrame(
        _ type: FrameType, channel: UInt16, payload: (inout WireWriter) -> Void
    ) {
        write(type.rawValue)
        write(channel)
        let sizeOffset = count
        // Write a placeholder for the payload size, and fill it in afterwards.
        write(UInt32(0))
        payload(&self)
        let payloadSize = count - sizeOffset - MemoryLayout<UInt32>.size
        overwrite(UInt32(truncatingIfNeeded: payloadSize), at: sizeOffset)
        write(FrameEnd.octet)
    }

    /// Writes a complete method frame: the frame header, the method's id and arguments, and the frame-end octet.
    @inlinable
    public mutating func writeMethodFrame(_ method: some MethodPayload, channel: UInt16) {
        writeFrame(.method, channel: channel) { method.encode(into: &$0) }
    }

    /// Writes a heartbeat frame, which has no payload and is always on channel 0.
    public mutating func writeHeartbeat() { writeFrame(.heartbeat, channel: 0) { _ in } }

    /// Writes a content header frame, then the body in frames of at most `frameMax` bytes. A `frameMax` of 0 means no
    /// limit.
    ///
    /// A limit below nine bytes is treated as nine, because a frame has eight bytes of overhead and must carry some
    /// payload.
    public mutating func writeContent(
        header: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, channel: UInt16, frameMax: UInt32
    ) {
        writeFrame(.header, channel: channel) { $0.write(header) }
        let maxPayload = frameMax == 0 ? Int(UInt32.max) : max(Int(frameMax) - FrameHeader.overhead, 1)
        var offset = 0
        while offset < body.count {
            let end = min(offset + maxPayload, body.count)
            writeFrame(.body, channel: channel) { $0.write(UnsafeRawBufferPointer(rebasing: body[offset..<end])) }
            offset = end
        }
    }
}
