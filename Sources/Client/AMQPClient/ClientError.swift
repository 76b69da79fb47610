internal import NIOCore
internal import NIOPosix

/// Why a client could not do what it was asked.
package enum ClientError: Error, Hashable, Sendable, CustomStringConvertible {
    case badURI(String)
    /// A certificate or a key for TLS cannot be used.
    case badTLS(String)
    /// The connection could not be opened, or the broker stopped answering.
    case unreachable(String)
    /// The broker's certificate has expired, or no known CA has issued it.
    case untrustedCertificate
    /// The broker's certificate does not name the host. The text has the details.
    case wrongHost(String)
    /// The proxy did not open a tunnel to the broker.
    case proxyFailed(String)
    /// The broker closed the channel or the connection.
    case refused(code: UInt16, text: String)
    /// The broker announced this cluster name, which the ``ClientGreeting`` does not accept.
    case otherCluster(String)
    /// The connection ended without a reason from the broker.
    case disconnected
    /// The broker sent something that is not AMQP 0-9-1.
    case protocolViolation(String)
    /// A queue has not answered in time, although its broker has.
    case silentQueue(String)

    /// The error as one sentence for the user.
    package var description: String {
        switch self {
        case .badURI(let reason): "the AMQP URI cannot be used: \(reason)"
        case .badTLS(let reason): "TLS cannot be used: \(reason)"
        case .unreachable(let reason), .proxyFailed(let reason): "no connection: \(reason)"
        case .untrustedCertificate:
            "no connection: the broker's certificate has expired or is not signed by a known CA; specify its CA with cacertfile"
        case .wrongHost(let details): "no connection: the broker's certificate is for another host: \(details)"
        case .refused(let code, let text): "the broker refused with \(code): \(text)"
        case .otherCluster(let name): "the broker belongs to another cluster, \(name)"
        case .disconnected: "the broker closed the connection"
        case .silentQueue(let name): "the queue \(name) does not say how many messages it has"
        case .protocolViolation(let what): "the broker sent \(what)"
        }
    }
}

extension ClientError {
    /// Why connecting failed, in the operating system's words.
    static func reason(of error: any Error) -> String {
        guard let error = error as? NIOConnectionError else { return "\(error)" }
        // If no connection was even attempted, the host name did not resolve to an address.
        guard let cause = error.connectionErrors.first?.error else { return "the host name is not known" }
        guard let systemError = cause as? IOError else { return "\(cause)" }
        return String(cString: strerror(systemError.errnoCode))
    }
}
