/// Why an endpoint cannot be reached.
///
/// A reason that some code must recognise has a case of its own. Any other reason is only shown to the user, and can be
/// written as a string literal.
package enum UnreachableReason: Hashable, Sendable {
    /// The connection ended before the reply. The broker may have received the request.
    case connectionClosed
    /// The TLS connection failed because of a certificate.
    case certificate(CertificateProblem)
    /// Any other reason, as text for the user.
    case other(String)

    /// What is wrong with the broker's or the client's certificate.
    package enum CertificateProblem: Hashable, Sendable {
        /// No known CA has issued the broker's certificate.
        case untrusted
        /// The broker's certificate was valid until this day.
        case expired(String)
        /// The broker's certificate is valid from this day.
        case notYetValid(String)
        /// The broker's certificate does not name the host.
        case wrongHost
        /// The broker requires a client certificate, and the client sent none.
        case clientCertificateRequired
        /// The broker does not know the CA of the client's certificate.
        case clientCertificateUntrusted
        /// The broker has refused the client's certificate for another reason, for example because it has expired.
        case clientCertificateRejected
    }
}

extension UnreachableReason: ExpressibleByStringInterpolation {
    /// Always creates ``other(_:)``, even if the text describes one of the other cases.
    package init(stringLiteral text: String) { self = .other(text) }
}

extension UnreachableReason: CustomStringConvertible {
    /// The reason as a clause, in which "it" is the broker.
    package var description: String {
        switch self {
        case .connectionClosed: "the connection was closed"
        case .certificate(.untrusted): "its certificate is not trusted"
        case .certificate(.wrongHost): "its certificate is for another host"
        case .certificate(.clientCertificateRequired): "it requires a client certificate"
        case .certificate(.clientCertificateUntrusted): "it does not trust the client's certificate"
        case .certificate(.clientCertificateRejected): "it rejects the client's certificate"
        case .certificate(.expired(let day)): "its certificate expired on \(day)"
        case .certificate(.notYetValid(let day)): "its certificate is not valid before \(day)"
        case .other(let text): text
        }
    }
}
