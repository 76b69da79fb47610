/// Reply codes of AMQP 0-9-1 (§1.2) with RabbitMQ's names and severities.
public enum ReplyCode: UInt16, Hashable, Sendable, CaseIterable {
    /// The operation succeeded.
    case success = 200
    /// A message was too large.
    case contentTooLarge = 311
    /// A mandatory message could not be routed to any queue.
    case noRoute = 312
    /// An immediate message could not be delivered to a consumer at once.
    case noConsumers = 313
    /// An operator closed the connection.
    case connectionForced = 320
    /// Unknown virtual host.
    case invalidPath = 402
    /// The user is not permitted to do this.
    case accessRefused = 403
    /// The queue or exchange does not exist.
    case notFound = 404
    /// Another connection owns the queue exclusively.
    case resourceLocked = 405
    /// A condition is not met, such as equal arguments when a queue is declared again.
    case preconditionFailed = 406
    /// The peer sent a malformed frame.
    case frameError = 501
    /// The arguments of a method cannot be decoded.
    case syntaxError = 502
    /// A method that is not valid at this point.
    case commandInvalid = 503
    /// The peer misused a channel, for example one that is not open.
    case channelError = 504
    /// A frame that is not valid at this point.
    case unexpectedFrame = 505
    /// Too little memory or disk.
    case resourceError = 506
    /// The operation is not allowed for any user.
    case notAllowed = 530
    /// The broker does not support the operation.
    case notImplemented = 540
    /// The broker failed.
    case internalError = 541

    /// The code's name, such as "NOT_FOUND", with which a reply text begins.
    public var name: String {
        switch self {
        case .success: "REPLY_SUCCESS"
        case .contentTooLarge: "CONTENT_TOO_LARGE"
        case .noRoute: "NO_ROUTE"
        case .noConsumers: "NO_CONSUMERS"
        case .connectionForced: "CONNECTION_FORCED"
        case .invalidPath: "INVALID_PATH"
        case .accessRefused: "ACCESS_REFUSED"
        case .notFound: "NOT_FOUND"
        case .resourceLocked: "RESOURCE_LOCKED"
        case .preconditionFailed: "PRECONDITION_FAILED"
        case .frameError: "FRAME_ERROR"
        case .syntaxError: "SYNTAX_ERROR"
        case .commandInvalid: "COMMAND_INVALID"
        case .channelError: "CHANNEL_ERROR"
        case .unexpectedFrame: "UNEXPECTED_FRAME"
        case .resourceError: "RESOURCE_ERROR"
        case .notAllowed: "NOT_ALLOWED"
        case .notImplemented: "NOT_IMPLEMENTED"
        case .internalError: "INTERNAL_ERROR"
        }
    }

    /// Whether the error closes the whole connection instead of only the channel.
    public var closesConnection: Bool {
        switch self {
        case .success, .contentTooLarge, .noRoute, .noConsumers, .accessRefused, .notFound, .resourceLocked,
            .preconditionFailed:
            false
        default:
            true
        }
    }
}
