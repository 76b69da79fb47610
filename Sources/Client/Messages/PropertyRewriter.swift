internal import WarrenAMQP
internal import WarrenMessagesModel

/// Writes the properties with which a move publishes a message, into a buffer that it reuses.
struct PropertyRewriter: ~Copyable {
    private var writer = WireWriter()
    /// The size of the added `BCC` header, which the broker removes before it stores the message.
    private var blindCopyBytes = 0

    /// The encoded properties. They are valid until the next ``rewrite(_:of:for:_:)``.
    var bytes: UnsafeRawBufferPointer { writer.bytes }
    /// The size of the properties in the queue.
    var storedCount: Int { writer.count - blindCopyBytes }

    mutating func rewrite(
        _ header: UnsafeRawBufferPointer, of message: ReadMessage, for placement: Placement, _ order: MoveOrder
    )
        throws(WireError)
    {
        var added = FieldTable()
        // A dead letter that is sent back to its origin has its death headers moved into a single new header.
        let deaths =
            order.target == .origin
            ? message.properties.headers?.pairs.filter { ReadMessage.isDeathHeader($0.name) } : nil
        if let deaths, !deaths.isEmpty { added[MoveOrder.previousDeathsHeader] = .table(FieldTable(deaths)) }
        let movesDeathHeaders = !added.isEmpty
        let change = movesDeathHeaders ? HeaderChange.forSendingBack : HeaderChange.forRepublishing
        // A conversion moves the message twice. Record its original exchange, which the first move replaces.
        let isToTemporaryQueue = order.conversionLeg == .out
        if isToTemporaryQueue { added[MoveOrder.originalExchangeHeader] = .string(message.originalExchange) }
        let keys = placement.blindCopies
        if !keys.isEmpty { added["BCC"] = .array(keys.map(FieldValue.bytes)) }
        writer.reset()
        try ContentHeader.rewriteProperties(of: header, into: &writer, adding: added, change)
        blindCopyBytes = Self.blindCopyHeaderBytes(for: keys)
    }

    /// The encoded size of a `BCC` header with these keys; 0 if there are none, because no header is added then.
    private static func blindCopyHeaderBytes(for keys: [[UInt8]]) -> Int {
        guard !keys.isEmpty else { return 0 }
        // The header's name takes 4 bytes: one for its length, and "BCC". The array and each key in it begin with a
        // 1-byte type and a 4-byte length.
        let nameBytes = 4
        let typeAndLengthBytes = 5
        return keys.reduce(nameBytes + typeAndLengthBytes) { $0 + typeAndLengthBytes + $1.count }
    }
}
