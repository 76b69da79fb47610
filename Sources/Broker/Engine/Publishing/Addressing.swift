internal import WarrenAMQP

/// The extra routing that a message's properties request: copies for the keys in its `CC` and `BCC` headers, and direct
/// replies to the publisher's channel. `ContentHeaderScan.hasAddresses` tells whether a message has any.
struct Addressing {
    /// The additional routing keys from `CC` and `BCC`, without duplicates.
    private(set) var copies: [[UInt8]] = []
    /// The keys of `BCC`, each once. They are stored beside the routing key, because they are needed again if the
    /// message is dead-lettered.
    private(set) var blindCopies: [[UInt8]] = []
    /// The content header to store. It has no `BCC`, and a direct reply-to request in `reply_to` has been replaced with
    /// the address of the publisher's channel.
    let header: [UInt8]

    /// Extracts the `CC` and `BCC` keys from a content header, and rewrites the header for the queues.
    ///
    /// - Parameter replyAddress: The address that replaces the direct reply-to pseudo-queue in `reply_to`; nil if the
    ///   publisher does not consume direct replies.
    /// - Throws: A `ProtocolException` if the header is malformed, if `CC` or `BCC` is invalid or too long, or if it
    ///   asks for direct replies without a consumer for them.
    init(_ payload: UnsafeRawBufferPointer, replyAddress: String?) throws(ProtocolException) {
        guard var parts = try? HeaderParts(payload), var headers = try? parts.headers() else {
            throw ProtocolException(.syntaxError, "content header that cannot be read")
        }
        if let replyTo = parts.replyTo, replyTo.withUnsafeBytes(DirectReplyTo.isName) {
            guard let replyAddress else {
                throw ProtocolException(.preconditionFailed, "fast reply consumer does not exist")
            }
            parts.replyTo = Array(replyAddress.utf8)
        }
        copies = try Self.copyKeys(in: headers)
        // Consumers must not see `BCC`, so its keys are kept separately and the header is removed.
        if let blindHeader = headers[CopyHeader.blind.rawValue] {
            blindCopies = blindHeader.routingKeys.distinct
            headers = FieldTable(headers.pairs.filter { $0.name != CopyHeader.blind.rawValue })
            parts.setHeaders(headers)
        }
        header = parts.payload
        copies = copies.distinct
        try checkLimits()
    }

    /// The routing keys of `CC` and `BCC`. Throws if either header is not an array.
    private static func copyKeys(in headers: FieldTable) throws(ProtocolException) -> [[UInt8]] {
        var copies: [[UInt8]] = []
        for name in [CopyHeader.open.rawValue, CopyHeader.blind.rawValue] {
            guard let value = headers[name] else { continue }
            guard case .array = value else {
                throw ProtocolException(
                    .preconditionFailed,
                    "invalid message: {unacceptable_type_in_header,\"\(name)\",\(value.erlangType)}"
                )
            }
            copies += value.routingKeys
        }
        return copies
    }

    private func checkLimits() throws(ProtocolException) {
        guard copies.count <= Limits.copyKeys else {
            throw ProtocolException(
                .preconditionFailed,
                "invalid message: CC and BCC have \(copies.count) keys; \(Limits.copyKeys) are allowed")
        }
        let encodedBlindBytes = blindCopies.shortStrings.count
        guard encodedBlindBytes <= Limits.blindCopyBytes else {
            throw ProtocolException(
                .preconditionFailed, "invalid message: the keys of BCC exceed \(Limits.blindCopyBytes) bytes")
        }
    }
}

extension FieldValue {
    /// The routing keys in the value of a `CC` or `BCC` header. Elements that are not strings, or are too long for a
    /// routing key, are ignored.
    var routingKeys: [[UInt8]] {
        guard case .array(let values) = self else { return [] }
        return values.compactMap { value in
            guard case .bytes(let key) = value, key.count <= UInt8.max else { return nil }
            return key
        }
    }
}

extension [[UInt8]] {
    /// The routing keys without duplicates, in their original order.
    var distinct: Self {
        var seen: Set<[UInt8]> = []
        return filter { seen.insert($0).inserted }
    }

    /// The routing keys as consecutive AMQP short strings: a length byte, then the key.
    var shortStrings: [UInt8] { flatMap { [UInt8(truncatingIfNeeded: $0.count)] + $0 } }
}
