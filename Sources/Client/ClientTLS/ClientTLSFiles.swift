import Foundation
package import NIOSSL
package import WarrenFiles

/// The PEM files that a client uses for TLS, over HTTP and over AMQP. They correspond to the TLS parameters of
/// RabbitMQ's URIs.
package struct ClientTLSFiles: Hashable, Sendable {
    /// BoringSSL's own choice, and P-521 and Ed25519, which curl accepts too.
    private static let signatureAlgorithms: [SignatureAlgorithm] = [
        .ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ecdsaSecp384R1Sha384, .rsaPssRsaeSha384,
        .rsaPkcs1Sha384, .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512, .rsaPkcs1Sha512, .ed25519, .rsaPkcs1Sha1,
    ]
    /// In TLS 1.2, a server can use a key only if the client lists its curve.
    private static let curves: [NIOTLSCurve] = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]

    /// The authorities to trust (`cacertfile`); nil for those of `SSL_CERT_FILE`, or else of the system.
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
    /// - Throws: If a file is missing or holds something else, or if the key does not belong to the certificate.
    package func configuration() throws(FileError) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.verifySignatureAlgorithms = Self.signatureAlgorithms
        configuration.curves = Self.curves
        if let authorities {
            configuration.trustRoots = .certificates(try Self.certificates(in: authorities, field: "cacertfile"))
        } else if let path = ProcessInfo.processInfo.environment["SSL_CERT_FILE"], !path.isEmpty {
            // It is read at the first handshake, so that a wrong value does not hinder plain HTTP.
            configuration.trustRoots = .file(path)
        }
        if let certificate {
            let chain = try Self.certificates(in: certificate, field: "certfile")
            configuration.certificateChain = chain.map { .certificate($0) }
        }
        if let key {
            configuration.privateKey = .privateKey(try Self.privateKey(in: key))
            try checkKey(of: configuration)
        }
        return configuration
    }

    private func checkKey(of configuration: TLSConfiguration) throws(FileError) {
        var trial = configuration
        // Loading the system's authorities is slow, and not needed here.
        trial.trustRoots = .certificates([])
        do { _ = try NIOSSLContext(configuration: trial) } catch {
            let reason = "this key does not belong to the first certificate in \(certificate ?? "certfile")"
            throw FileError(file: key, field: "keyfile", reason: reason)
        }
    }

    private static func certificates(in path: String, field: String) throws(FileError) -> [NIOSSLCertificate] {
        let bytes = try read(path, field: field)
        guard let certificates = try? NIOSSLCertificate.fromPEMBytes(bytes), !certificates.isEmpty else {
            throw FileError(file: path, field: field, reason: "the file holds no PEM certificate, or a damaged one")
        }
        return certificates
    }

    private static func privateKey(in path: String) throws(FileError) -> NIOSSLPrivateKey {
        let bytes = try read(path, field: "keyfile")
        // Both PEM forms of an encrypted key have this word in a header (RFC 7468 §11, RFC 1421 §4.6.1.1).
        if bytes.contains("ENCRYPTED".utf8) {
            throw FileError(file: path, field: "keyfile", reason: "the key is encrypted; use one without a passphrase")
        }
        do { return try NIOSSLPrivateKey(bytes: bytes, format: .pem) } catch {
            throw FileError(file: path, field: "keyfile", reason: "the file holds no PEM key, or a damaged one")
        }
    }

    private static func read(_ path: String, field: String) throws(FileError) -> [UInt8] {
        do { return try PEMFile.read(path) } catch var failure {
            failure.field = field
            throw failure
        }
    }
}
