import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import NIOHTTPCompression
import NIOPosix
import NIOSOCKS
import WarrenManagementModel
import WarrenPOSIX
import WarrenProxy

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension HTTPTransport {
    /// The reasons of a 401 that say no more than that the login has failed.
    private static let plainLoginRefusals = ["login failed", "not_authorized", "unauthorized", "status 401"]

    /// The error for a reply outside 2xx.
    func failure(of request: Request, _ reply: Reply) -> EndpointError {
        let reason = reason(of: reply)
        switch reply.status {
        case 401 where Self.isAboutLogin(reason):
            let isTelling = !Self.plainLoginRefusals.contains(reason.lowercased())
            return .unauthorized(address, reason: isTelling ? reason : nil)
        // RabbitMQ answers 401 instead of 403 if a logged-in user lacks a tag or access to a vhost.
        case 401, 403:
            // If the reason is "User not authorised to access virtual host", the user lacks a permission, not a tag.
            let lacksVhostAccess = reason.hasSuffix("virtual host")
            return .forbidden(request.resource, tagNeeded: lacksVhostAccess ? nil : request.tagNeeded)
        case 404: return .notFound(request.resource)
        // Bad Request, Method Not Allowed, Conflict, Precondition Failed, Misdirected Request, Unprocessable Content.
        case 400, 405, 409, 412, 421, 422:
            let what = [request.doing, request.resource].compactMap { $0 }.joined(separator: " ")
            return .refused(what, reason: reason)
        case 429: return .throttled(retryAfter: reply.retryAfter.flatMap(Self.retryDelay))
        case 300..<400: return .server(status: reply.status, reason: redirection(of: request, to: reply.location))
        default: return .server(status: reply.status, reason: reason)
        }
    }

    /// The error for a request that got no complete reply.
    func endpointError(_ error: any Error, of request: Request) -> EndpointError {
        if let unsent = error as? HTTPExchange.NotSent {
            guard let proxy, let failure = Self.proxyFailure(unsent.cause) else {
                return endpointError(unsent.cause, of: request)
            }
            return .unreachable(address, reason: .other(proxy.explain(failure, port: url.port)), atProxy: true)
        }
        switch error as? HTTPClientError {
        case .cancelled?: return .cancelled
        case .deadlineExceeded?: return .timedOut(address, after: limits.requestTimeout)
        case .connectTimeout?: return .timedOut(address, after: limits.connectTimeout)
        case .tlsHandshakeTimeout?: return .unreachable(address, reason: "TLS handshake timeout")
        case .alreadyShutdown?: return .unreachable(address, reason: "the endpoint was shut down")
        default: break
        }
        return switch error {
        case _ where HTTPExchange.isClose(error): .unreachable(address, reason: .connectionClosed)
        case is HTTPExchange.TooLarge, NIOHTTPDecompression.DecompressionError.limit:
            .malformed("\(request.resource) is larger than \(limits.maxReplySize) bytes")
        case is NIOHTTPDecompression.DecompressionError, is NIOHTTPDecompression.ExtraDecompressionError:
            .malformed("\(request.resource) is not valid gzip")
        case is HTTPParserError, is NIOHTTPDecoderError: .malformed("\(address) does not speak HTTP")
        case let error as NIOConnectionError: .unreachable(address, reason: .other(Self.reason(of: error)))
        case let error as IOError: .unreachable(address, reason: .other(Self.reason(of: error)))
        // Use the short description, because the full one may quote a header that contains the credentials.
        case let error as HTTPClientError: .unreachable(address, reason: .other(error.shortDescription))
        default: .unreachable(address, reason: Self.tlsReason(of: error) ?? .other(String(reflecting: type(of: error))))
        }
    }

    /// Interprets an error that occurred before the request was sent as a proxy failure; nil if it has another cause.
    private static func proxyFailure(_ error: any Error) -> ProxyServer.Failure? {
        switch error as? HTTPClientError {
        case .cancelled?, .alreadyShutdown?, .tlsHandshakeTimeout?: return nil
        case .connectTimeout?, .httpProxyHandshakeTimeout?, .socksHandshakeTimeout?: return .silent
        case .proxyAuthenticationRequired?: return .status(407)
        case .invalidProxyResponse?: return .status(nil)
        default: break
        }
        return switch error {
        case let error as NIOConnectionError: .unreachable(reason(of: error))
        case let error as SOCKSError.ConnectionFailed: .socksReply(error.reply.value)
        case is SOCKSError.InvalidAuthenticationSelection: .socksLogin
        case is SOCKSError.InvalidProtocolVersion: .notUnderstood
        default: isTLS(error) ? nil : .closed
        }
    }

    /// Whether the error's type is declared in the module NIOSSL, whose errors share no common type.
    private static func isTLS(_ error: any Error) -> Bool { String(reflecting: type(of: error)).hasPrefix("NIOSSL.") }

    /// Classifies an error of the TLS layer; nil for any other error. BoringSSL's error codes are available only as
    /// text.
    private static func tlsReason(of error: any Error) -> UnreachableReason? {
        guard isTLS(error) else { return nil }
        let text = String(describing: error)
        if text.contains("WRONG_VERSION_NUMBER") { return "it does not speak TLS on that port" }
        if text.contains("CERTIFICATE_VERIFY_FAILED") { return .certificate(.untrusted) }
        if text.contains("ALERT_CERTIFICATE_REQUIRED") { return .certificate(.clientCertificateRequired) }
        if text.contains("ALERT_UNKNOWN_CA") { return .certificate(.clientCertificateUntrusted) }
        // The other alerts about a certificate: bad, unsupported, revoked, expired and unknown (RFC 8446 §6.2).
        if text.contains(/ALERT_\w*CERTIFICATE/) { return .certificate(.clientCertificateRejected) }
        if text.contains("noSuchFilesystemObject") { return "the file in SSL_CERT_FILE does not exist" }
        if text.contains("failedToValidateHostname") { return .certificate(.wrongHost) }
        return "the TLS handshake failed"
    }

    private static func reason(of error: NIOConnectionError) -> String {
        // If no connection was even attempted, the host name did not resolve to any address.
        guard let first = error.connectionErrors.first?.error else { return "the host name is not known" }
        switch first {
        case let error as IOError: return reason(of: error)
        // NIO reports a connection attempt that has timed out as a `ChannelError`.
        case is ChannelError: return "no answer in time"
        default: return "no connection"
        }
    }

    private static func reason(of error: IOError) -> String {
        switch error.errnoCode {
        case ECONNREFUSED: "connection refused"
        case EHOSTUNREACH, ENETUNREACH: "no route to the host"
        default: "error \(error.errnoCode)"
        }
    }

    /// The `reason` in the JSON body of an error reply, cut to a readable length. Without one, this names the status.
    private func reason(of reply: Reply) -> String {
        let body = Data(reply.body.readableBytesView)
        let reason = (try? JSONDecoder().decode(ErrorBody.self, from: body))?.reason
        return reason.map { String($0.prefix(RemoteLimits.maxReasonLength)) } ?? "status \(reply.status)"
    }

    /// Whether a 401 means that the login failed, as opposed to a logged-in user lacking a permission. Examples are
    /// "Login failed", "User can only log in via localhost", and a proxy's own error page.
    private static func isAboutLogin(_ reason: String) -> Bool {
        let permissionErrorPrefixes = ["User not authorised", "Not ", "Access ", "ACCESS_REFUSED"]
        return !permissionErrorPrefixes.contains { reason.hasPrefix($0) }
    }

    /// Parses a `Retry-After` header that gives seconds (RFC 9110 §10.2.3); nil if it gives a date.
    private static func retryDelay(_ text: String) -> Duration? {
        UInt32(text).map { .seconds(Int64($0)) }
    }

    /// Describes where a redirect leads, and which address to use instead. The login and the query are left out,
    /// because they may be secret.
    private func redirection(of request: Request, to location: String?) -> String {
        let path = request.path.prefix { $0 != "?" }
        guard let location, let target = URL(string: location, relativeTo: URL(string: address + path)),
            var parts = URLComponents(url: target, resolvingAgainstBaseURL: true)
        else { return "it redirects to another address" }
        parts.user = nil
        parts.password = nil
        parts.query = nil
        parts.fragment = nil
        // Make port 80 explicit, because Warren reads an http address without a port as port 15672.
        if parts.scheme == "http", parts.port == nil { parts.port = 80 }
        let destination = (parts.string ?? "another address").prefix(RemoteLimits.maxReasonLength)
        let suggestedAddress = destination.hasSuffix(path) ? String(destination.dropLast(path.count)) : "that address"
        return "it redirects to \(destination); use \(suggestedAddress) if that is correct"
    }
}
