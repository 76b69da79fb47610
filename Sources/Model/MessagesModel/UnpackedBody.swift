import CWarrenZlib
import WarrenAMQP

/// The decompressed body of a message, cut off at the size that is shown.
package struct UnpackedBody: Hashable, Sendable {
    /// "gzip" or "deflate".
    package let encoding: String
    /// The decompressed bytes, at most ``limit`` of them.
    package let bytes: [UInt8]
    /// Whether the decompressed body continues beyond ``bytes``.
    package let isCut: Bool

    /// Unpacking stops at this many bytes, because a small body may unpack to gigabytes.
    package static let limit = ReadMessage.keptBytes

    /// Decompresses a message's body. Returns nil if it is not compressed, or is damaged. gzip is recognised by its
    /// first bytes, and deflate by `content_encoding`.
    package init?(_ message: ReadMessage) {
        let gzipMagicBytes: [UInt8] = [0x1F, 0x8B]
        let isGzip = message.body.starts(with: gzipMagicBytes)
        let contentEncoding = message.properties.contentEncoding?.lowercased() ?? ""
        guard isGzip || contentEncoding.hasPrefix("deflate") || contentEncoding == "zlib" else { return nil }
        // Try "deflate" with and without zlib's wrapper. RFC 9110 §8.4.1.2 requires the wrapper, but .NET and others
        // omit it. In zlib's `windowBits`, adding 16 selects gzip, and a negative value selects no wrapper.
        let windowBitsToTry = isGzip ? [MAX_WBITS + 16] : [MAX_WBITS, -MAX_WBITS]
        guard let result = windowBitsToTry.lazy.compactMap({ Self.unpack(message, windowBits: $0) }).first else {
            return nil
        }
        encoding = isGzip ? "gzip" : "deflate"
        bytes = result.bytes
        isCut = result.isCut
    }

    /// Inflates the body with zlib, up to ``limit`` bytes. Returns nil if the data is damaged, or is not in the format
    /// that `windowBits` selects.
    private static func unpack(_ message: ReadMessage, windowBits: Int32) -> (bytes: [UInt8], isCut: Bool)? {
        // Allocate the stream on the heap, because zlib stores its address.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { stream.deallocate() }
        stream.initialize(to: z_stream())
        guard inflateInit2_(stream, windowBits, zlibVersion(), Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
            return nil
        }
        defer { inflateEnd(stream) }
        var status = Z_OK
        let bytes = [UInt8](unsafeUninitializedCapacity: limit) { output, count in
            message.body.withUnsafeBufferPointer { input in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                stream.pointee.avail_in = UInt32(clamping: input.count)
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = UInt32(limit)
                status = inflate(stream, Z_SYNC_FLUSH)
            }
            count = Int(stream.pointee.total_out)
        }
        if status == Z_STREAM_END { return (bytes, false) }
        // The compressed data has not ended. That is expected if the output is full, or if only the start of the body
        // was kept.
        let endsEarly = bytes.count == limit || message.isCut
        return status == Z_OK && endsEarly ? (bytes, true) : nil
    }
}
