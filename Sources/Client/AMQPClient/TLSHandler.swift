internal import NIOCore
internal import NIOSSL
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
            throw .badTLS("certfile and keyfile do not match, or '\(name)' is not a host name: \(error)")
        }
    }

    /// Builds the TLS configuration from these options, which includes reading the certificates and the key.
    private func makeConfiguration(isProxied: Bool) throws(ClientError) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        // Through a proxy, the built-in check would compare the certificate with the proxy's address. So it is switched
        // off, and `handler(host:isProxied:)` checks the broker's name itself.
        if isProxied { configuration.certificateVerification = .noHostnameVerification }
        if !verifies { configuration.certificateVerification = .none }
        if let authorities {
            configuration.trustRoots = .certificates(try certificates(in: authorities, "cacertfile"))
        }
        if let certificate {
            configuration.certificateChain = try certificates(in: certificate, "certfile").map { .certificate($0) }
        }
        if let key {
            configuration.privateKey = .privateKey(
                try read(key, "keyfile") { try NIOSSLPrivateKey(file: key, format: .pem) })
        }
        return configuration
    }

    /// Reads the certificates in a PEM file, and throws if there are none. `parameter` names the file in errors.
    private func certificates(in file: String, _ parameter: String) throws(ClientError) -> [NIOSSLCertificate] {
        let parsedCertificates = try read(file, parameter) { try NIOSSLCertificate.fromPEMFile(file) }
        guard !parsedCertificates.isEmpty else { throw .badTLS("\(parameter) \(file) contains no certificate") }
        return parsedCertificates
    }

    /// Runs `load`, which reads a PEM file. If that fails, the error names the file and the URI parameter that set it.
    private func read<Value>(_ file: String, _ parameter: String, _ load: () throws -> Value) throws(ClientError)
        -> Value
    {
        do { return try load() } catch { throw .badTLS("\(parameter) \(file) cannot be read as PEM: \(error)") }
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
