/// The first eight bytes that a client sends on a connection (AMQP 0-9-1 §4.2.2).
public enum ProtocolHeader {
    /// The header of AMQP 0-9-1: the letters "AMQP", a zero, and the version 0, 9, 1.
    public static let bytes: [UInt8] = [0x41, 0x4D, 0x51, 0x50, 0, 0, 9, 1]
    /// The header of AMQP 0-9. Perl's clients send it and then speak 0-9-1, which RabbitMQ accepts.
    private static let amqp09Bytes: [UInt8] = [0x41, 0x4D, 0x51, 0x50, 1, 1, 0, 9]

    /// What the first bytes of a connection are.
    @frozen
    public enum Outcome: Sendable {
        /// More bytes are needed to decide.
        case incomplete
        /// The complete header of AMQP 0-9-1, or that of AMQP 0-9, which is treated the same.
        case amqp091
        /// Something else: another protocol, or another version.
        case other
    }

    /// Identifies the protocol from the first bytes of a connection.
    public static func parse(_ received: UnsafeRawBufferPointer) -> Outcome {
        let start = received.prefix(bytes.count)
        guard bytes.starts(with: start) || amqp09Bytes.starts(with: start) else { return .other }
        return start.count == bytes.count ? .amqp091 : .incomplete
    }
}
