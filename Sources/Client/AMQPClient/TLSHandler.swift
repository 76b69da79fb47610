internal import NIOCore
internal import NIOSSL
internal import WarrenClientTLS
internal import WarrenFiles
internal import WarrenProxy

extension AMQPURI.TLS {
    /// The handler that encrypts a connection to this host. Throws `ClientError.badTLS` with the file that cannot be
    /// used.
    func handler(host: String, isProxied: Bool) throws(ClientError) -> NIOSSLClientHandler {
        let configuration = try makeConfiguration(isProxied: isProxied)
        let name = serverName ?? host
        do {
            let context = try NIOSSLContext(configuration: configuration)
            // An IP address may not be sent as the server name (RFC 6066 §3). The certificate is still checked against
            // it.
            let indication = HostName(name).isAddress ? nil : name
            guard isProxied, verifies else {
                return try NIOSSLClientHandler(context: context, serverHostname: indication)
            }
            // Through a proxy the built-in check of the host name is off (see `makeConfiguration`), so check here that
            // the certificate names the broker.
            return try NIOSSLClientHandler._makeSSLClientHandler(context: context, serverHostname: indication) {
                certificate, channel in
                let entries = certificate._subjectAlternativeNames()
                let isCertified = HostName(name).isCertified(
                    byNames: entries.filter { $0.nameType == .dnsName }.map { Array($0.contents) },
                    addresses: entries.filter { $0.nameType == .ipAddress }.map { Array($0.contents) })
                return isCertified
                    ? channel.eventLoop.makeSucceededVoidFuture()
                    : channel.eventLoop.makeFailedFuture(NIOSSLExtraError.failedToValidateHostname)
            }
        } catch {
            throw .badTLS("SSL_CERT_FILE cannot be read, or '\(name)' is not a host name: \(error)")
        }
    }

    /// Builds the TLS configuration from these options, which includes reading the certificates and the key.
    private func makeConfiguration(isProxied: Bool) throws(ClientError) -> TLSConfiguration {
        var configuration: TLSConfiguration
        do {
            configuration = try ClientTLSFiles(authorities: authorities, certificate: certificate, key: key)
                .configuration()
        } catch {
            throw .badTLS(error.description)
        }
        // Through a proxy, the built-in check would compare the certificate with the proxy's address. So it is switched
        // off, and `handler(host:isProxied:)` checks the broker's name itself.
        if isProxied { configuration.certificateVerification = .noHostnameVerification }
        if !verifies { configuration.certificateVerification = .none }
        return configuration
    }
}

extension ClientError {
    /// Explains a TLS error; nil for any other error.
    init?(tls error: any Error) {
        switch error {
        case let error as NIOSSLError:
            switch error {
            case .handshakeFailed(let reason):
                let text = "\(reason)"
                let isUntrusted = text.contains("CERTIFICATE_VERIFY_FAILED")
                self = isUntrusted ? .untrustedCertificate : .unreachable("the TLS handshake failed: \(text)")
            case .uncleanShutdown: self = .disconnected
            default: self = .unreachable("TLS: \(error)")
            }
        case is NIOSSLExtraError: self = .wrongHost("\(error)")
        default: return nil
        }
    }
}
