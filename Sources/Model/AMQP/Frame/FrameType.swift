/// What a frame carries (AMQP 0-9-1 §4.2.3).
@frozen
public enum FrameType: UInt8, Sendable {
    /// A method and its arguments.
    case method = 1
    /// The properties and the body size of a message.
    case header = 2
    /// A part of a message body.
    case body = 3
    /// Shows that the sender is alive.
    case heartbeat = 8
}
