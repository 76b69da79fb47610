import NIOSSL

/// The PEM files that a client uses for TLS. They correspond to the TLS parameters of RabbitMQ's URIs.
package struct ClientTLSFiles: Hashable, Sendable {
    /// The authorities to trust (`cacertfile`); nil for those of the system.
    package var authorities: String?
    /// The client's certificate, followed by its intermediate certificates (`certfile`).
    package var certificate: String?
    /// The private key of the client's certificate (`keyfile`).
    package var key: String?

    /// By default the client trusts the system's certificate authorities and presents no certificate of its own.
    package init(authorities: String? = nil, certificate: String? = nil, key: String? = nil) {
        self.authorities = authorities
        self.certificate = certificate
        self.key = key
    }

    /// Builds a client's TLS configuration from the files.
    /// - Throws: ``ConfigurationError/unreadable(file:)`` if a file is missing or does not hold the expected PEM data.
    func configuration() throws(ConfigurationError) -> TLSConfiguration {
        func read<Value>(_ file: String, _ load: (String) throws -> Value) throws(ConfigurationError) -> Value {
            do { return try load(file) } catch { throw .unreadable(file: file) }
        }
        var configuration = TLSConfiguration.makeClientConfiguration()
        if let authorities {
            configuration.trustRoots = .certificates(try read(authorities, NIOSSLCertificate.fromPEMFile))
        }
        if let certificate {
            configuration.certificateChain = try read(certificate, NIOSSLCertificate.fromPEMFile).map {
                .certificate($0)
            }
        }
        if let key {
            configuration.privateKey = .privateKey(try read(key) { try NIOSSLPrivateKey(file: $0, format: .pem) })
        }
        return configuration
    }
}
