/// Finds frames in received bytes, without copying or allocating.
public enum FrameParser {
    /// Parses the frame at the start of `bytes`.
    ///
    /// The checks are made in RabbitMQ's order: the size as soon as the header has arrived, then the frame-end octet,
    /// then the type.
    ///
    /// - Parameters:
    ///   - bytes: The received bytes. The payload of the result points into them.
    ///   - maxFrameSize: The negotiated limit of a whole frame in bytes, or 0 for no limit. As in RabbitMQ, only the
    ///     payload is compared with the limit, because some clients do not count the frame's overhead.
    /// - Returns: The frame, or nil if more bytes are needed.
    /// - Throws: If the frame is too large, lacks the frame-end octet, or has an unknown type.
    @inlinable @inline(__always)
    public static func next(
        _ bytes: UnsafeRawBufferPointer, maxFrameSize: UInt32
    ) throws(FrameError) -> ParsedFrame? {
        guard let header = FrameHeader(bytes), let start = bytes.baseAddress else { return nil }
        if header.size > maxFrameSize, maxFrameSize != 0 { throw .tooLarge(header.size) }
        let end = FrameHeader.byteCount + Int(header.size)
        guard bytes.count > end else { return nil }
        let lastByte = start.load(fromByteOffset: end, as: UInt8.self)
        guard lastByte == FrameEnd.octet else { throw .badEnd(lastByte) }
        guard let type = FrameType(rawValue: header.type) else { throw .unknownType(header.type) }
        return ParsedFrame(
            type: type, channel: header.channel,
            payload: UnsafeRawBufferPointer(start: start + FrameHeader.byteCount, count: Int(header.size)))
    }
}
