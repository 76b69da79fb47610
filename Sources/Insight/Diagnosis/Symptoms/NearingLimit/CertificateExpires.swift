import WarrenBasics
import WarrenManagementModel

/// A certificate of a node's listener will expire soon, or has expired.
struct CertificateExpires: ProblemRule {
    static let kind = Problem.Kind.certificateExpires
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.certificates]

    /// Sorted by expiry, earliest first.
    let certificates: [ExpiringCertificate]
    /// The current time, in seconds since 1970.
    let now: Seconds

    static func find(in facts: Facts) -> [Detection] {
        let wallClockAtTimeZero = facts.wallClock
        return Dictionary(grouping: facts.observed.certificates, by: \.node).map { node, listed in
            let certificates = listed.sorted { ($0.expiresAt ?? .infinity) < ($1.expiresAt ?? .infinity) }
            // Clients may be served a different certificate from the one in the file, so this is never critical.
            return Self(certificates: certificates, now: wallClockAtTimeZero + facts.now).detection(
                .warning, BrokerObject(.node, node), lasted: 0)
        }
    }

    /// The summary names the file, because the file may be a bundle of CA certificates and not the node's own
    /// certificate.
    var summary: String {
        guard let first = certificates.first else { return "a certificate expires" }
        let file = first.file.split(separator: "/").last.map { " in \($0)" } ?? ""
        let port = first.port.map { " for port \($0)" } ?? ""
        return "a certificate\(file)\(port) \(expiry(of: first))"
    }

    var figure: String { certificates.first.map(expiry) ?? "expires soon" }

    var evidence: [String] {
        certificates.map { "A certificate \(Self.place(of: $0)) \(expiry(of: $0))." }.distinctNames
    }

    /// RabbitMQ 4.4 names only the listener.
    private static func place(of certificate: ExpiringCertificate) -> String {
        guard certificate.file.isEmpty else { return "in \(certificate.file)" }
        return certificate.port.map { "of the listener on port \($0)" } ?? "of a listener"
    }

    private func expiry(of certificate: ExpiringCertificate) -> String {
        guard let end = certificate.expiresAt else { return "expires within \(Diagnosis.certificateNoticeDays) days" }
        return end > now ? "expires in \((end - now).asAge)" : "expired \((now - end).asAge) ago"
    }

    var outlook: String? { "Once it has expired, clients that verify it cannot connect." }

    var remedies: [Remedy] {
        [
            Remedy(
                "Replace the file, and check with a new connection that clients get the new certificate. If not, restart the node."
            )
        ]
    }
}
