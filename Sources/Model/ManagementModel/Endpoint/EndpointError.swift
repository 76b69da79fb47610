/// Why a request to an endpoint failed. Each error says what happened, to which object, and what the user can do.
///
/// No case ever carries credentials: addresses are given without userinfo, resources by kind and name.
package indirect enum EndpointError: Error, Hashable, Sendable {
    /// No connection: nothing listens, the name is unknown, or the connection broke. If `atProxy` is true, the failure
    /// was at the proxy, and `reason` already includes advice for the user.
    case unreachable(_ address: String, reason: UnreachableReason, atProxy: Bool = false)
    /// A server answers at the address, but it is not a management API. `reason` describes its reply.
    case noManagement(_ address: String, reason: String)
    /// No complete reply in time. If the request was for a change, the change may or may not have been made.
    case timedOut(_ address: String, after: Duration)
    /// The user, password or token is not accepted (401). `reason` is the broker's, if it says more than that.
    case unauthorized(_ address: String, reason: String? = nil)
    /// The user may not do this (403); `tagNeeded` is the missing user tag, `nil` if a permission is missing.
    case forbidden(_ resource: String, tagNeeded: String?)
    /// The object does not exist, or RabbitMQ hides it from this user (404, since 4.3).
    case notFound(_ resource: String)
    /// The broker refused the request (400, 405, 409, 412), for example because the object exists with other settings
    /// or the queue is not empty. `reason` is the broker's own text.
    case refused(_ resource: String, reason: String)
    /// The broker at this host reports no AMQP listener that may be used. The reason says what to do.
    case noUsableListener(host: String, reason: String)
    /// The operation did not begin, and nothing was changed.
    case notBegun(_ what: String, reason: String)
    /// Warren did not send the change, because the broker is locked or the user lacks a permission.
    case notPermitted(reason: String)
    /// A disk of this machine is full or cannot be written. The reason names the path.
    case diskFailed(reason: String)
    /// The command that opens a tunnel to the broker has failed, so no request was sent.
    case tunnelFailed(reason: String)
    /// The saved connection settings (the context) name a user but no source for the password, so no request was sent.
    case passwordMissing
    /// Too many requests (429). `retryAfter` is how long to wait, if the broker says so.
    case throttled(retryAfter: Duration?)
    /// The broker failed (5xx) or answered with an unexpected status.
    case server(status: Int, reason: String)
    /// The reply is not what the API describes, or too large.
    case malformed(_ what: String)
    /// The caller gave up waiting.
    case cancelled
    /// The console is playing a recording that does not contain the requested data.
    case notRecorded
}

extension EndpointError {
    /// Whether the request got no answer from the broker itself, so that it is worth trying another node. This covers a
    /// failed connection, a timeout, an error from a proxy (502 to 504, RFC 9110 §15.6) and a paused Warren node (503).
    package var isUnanswered: Bool {
        switch self {
        case .unreachable, .timedOut, .server(502...504, _): true
        default: false
        }
    }

    /// Whether a requested change may have been made despite this error, or may still be made later. This is so if the
    /// request may have reached the broker, but no clear answer came back.
    package var leavesResultUnknown: Bool {
        switch self {
        case .timedOut, .cancelled, .malformed, .server(500..., _), .unreachable(_, .connectionClosed, _): true
        default: false
        }
    }

    /// Whether Warren itself has stopped a change before sending it.
    package var isBeforeSending: Bool {
        switch self {
        case .notBegun, .notPermitted, .diskFailed: true
        default: false
        }
    }

    /// Whether the broker answered and refused the request.
    package var isRefusal: Bool {
        switch self {
        case .forbidden, .notFound, .refused, .noUsableListener, .unauthorized: true
        default: false
        }
    }
}

extension EndpointError: CustomStringConvertible {
    /// The error as one sentence for the user, without control characters.
    package var message: String {
        let text =
            switch self {
            case .unreachable(let address, let reason, atProxy: true):
                "\(address) cannot be reached: \(reason)"
            case .unreachable(let address, let reason, atProxy: false):
                "\(address) cannot be reached (\(reason)); \(reason.advice)"
            case .noManagement(let address, let reason):
                "\(address) has no management API (\(reason)); give the URL of the management plugin, usually port 15672"
            case .timedOut(let address, let limit):
                "\(address) did not finish responding within \(limit.secondsText) s; it may be overloaded"
            case .unauthorized(let address, let reason?):
                "\(address) rejected the login: \(reason)"
            case .unauthorized(let address, nil):
                "\(address) rejected the login; check the username and password, or the token"
            case .forbidden(let resource, let tag?):
                "access to \(resource) requires the '\(tag)' tag"
            case .forbidden(let resource, nil):
                "access to \(resource) requires a permission that the user lacks in that vhost"
            case .notFound(let resource):
                "\(resource) does not exist, or is not visible to this user"
            case .refused(let resource, let reason):
                "the broker refused \(resource): \(reason)"
            case .noUsableListener(let host, let reason):
                "cannot use AMQP at \(host): \(reason)"
            case .notBegun(let what, let reason):
                "\(what) did not begin: \(reason)"
            case .tunnelFailed(let reason), .notPermitted(let reason), .diskFailed(let reason):
                reason
            case .passwordMissing:
                "no password is saved; Warren asks for it when you open the context"
            case .throttled(let wait?):
                "the broker requires a wait of \(wait.secondsText) s before the next request"
            case .throttled(nil):
                "the broker is limiting requests; raise the refresh interval"
            // Only a proxy sends 502 or 504, never a broker (RFC 9110 §15.6.3, §15.6.5).
            case .server(let status, _) where status == 502 || status == 504:
                "a proxy in front of the broker answered with status \(status); check that the proxy can reach the broker"
            case .server(300..<400, let reason):
                "the request was not answered here: \(reason)"
            case .server(let status, let reason):
                "the broker failed with status \(status): \(reason); see its log"
            case .malformed(let what):
                "the reply was not understood: \(what); check that this is a management API"
            case .cancelled:
                "the request was cancelled"
            case .notRecorded:
                "this is not in the recording"
            }
        let printableCharacters = text.unicodeScalars.map { scalar -> Character in
            scalar.properties.generalCategory == .control ? " " : Character(scalar)
        }
        return String(printableCharacters)
    }

    /// The same as ``message``, except that a ``notBegun(_:reason:)`` error gives only its reason. Use it where the
    /// text already names the operation.
    package var reason: String { if case .notBegun(_, let reason) = self { reason } else { message } }

    /// The same sentence as ``message``.
    package var description: String { message }
}

extension UnreachableReason {
    /// What the user can do to reach the endpoint.
    fileprivate var advice: String {
        switch self {
        case .certificate(.untrusted): "if it was issued by a private CA, use --cacertfile"
        case .certificate(.expired): "renew it"
        case .certificate(.notYetValid): "check the clocks of both machines"
        case .certificate: "check the host name, cacertfile, certfile and keyfile"
        case .connectionClosed, .other: "check that the broker and its management API are running"
        }
    }
}

extension Duration {
    /// Seconds with at most one decimal, such as "5" or "0.5".
    fileprivate var secondsText: String {
        let attosecondsPerTenth: Int64 = 100_000_000_000_000_000
        let tenths = components.attoseconds / attosecondsPerTenth
        return tenths == 0 ? "\(components.seconds)" : "\(components.seconds).\(tenths)"
    }
}

extension EndpointError {
    package var isLoginRefused: Bool { if case .unauthorized = self { true } else { false } }
}
