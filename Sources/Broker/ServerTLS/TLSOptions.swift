/// The files of a server that speaks TLS, and what it asks of its clients. Certificates and key are PEM files.
package struct TLSOptions: Sendable {
    /// The part of a client's certificate that names its user (RabbitMQ's `ssl_cert_login_from`).
    package enum Login: Sendable {
        /// The whole subject, such as "CN=orders,O=Example".
        case distinguishedName
        /// The common name of the subject, such as "orders". Several are joined by commas.
        case commonName
        /// The certificate does not name a user, so clients with a certificate need a password too.
        case off
    }

    /// How the server checks the certificates of its clients.
    package struct Clients: Sendable {
        /// The file with the root certificates of the authorities that sign the clients' certificates.
        package var authorities: String
        /// Whether a client without a certificate is refused. A client with a bad one is always refused.
        package var needCertificate: Bool
        /// Which part of a client's certificate is taken as its user name.
        package var login: Login

        /// By default, a certificate is optional and its whole subject names the user.
        package init(authorities: String, needCertificate: Bool = false, login: Login = .distinguishedName) {
            self.authorities = authorities
            self.needCertificate = needCertificate
            self.login = login
        }
    }

    /// The file with the server's certificate, followed by its intermediate certificates.
    package var certificate: String
    /// The file with the private key.
    package var key: String
    /// The file whose first line is the passphrase of an encrypted key.
    package var passphraseFile: String?
    /// The requirements for client certificates; nil if clients are not asked for a certificate.
    package var clients: Clients?

    /// Only stores the paths; ``ServerTLS`` reads the files.
    package init(certificate: String, key: String, passphraseFile: String? = nil, clients: Clients? = nil) {
        self.certificate = certificate
        self.key = key
        self.passphraseFile = passphraseFile
        self.clients = clients
    }
}
