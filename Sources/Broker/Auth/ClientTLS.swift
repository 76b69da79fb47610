/// What the TLS handshake revealed about a client.
package struct ClientTLS: Hashable, Sendable {
    /// A client's certificate that a trusted authority has signed.
    package struct Certificate: Hashable, Sendable {
        /// The distinguished name of its owner, such as "CN=orders,O=Example" (RFC 4514).
        package var subject: String
        /// The distinguished name of the authority that signed it.
        package var issuer: String
        /// The period in which the certificate is valid, as "BEGIN - END" with both times in ISO 8601.
        package var validity: String

        package init(subject: String, issuer: String, validity: String) {
            self.subject = subject
            self.issuer = issuer
            self.validity = validity
        }
    }

    /// The version of TLS as RabbitMQ names it: "tlsv1.2" or "tlsv1.3".
    package var version: String
    /// Nil if the client presented no certificate.
    package var certificate: Certificate?
    /// The user that the certificate names; nil if the client cannot log in with a certificate.
    package var user: String?

    package init(version: String, certificate: Certificate? = nil, user: String? = nil) {
        self.version = version
        self.certificate = certificate
        self.user = user
    }
}
