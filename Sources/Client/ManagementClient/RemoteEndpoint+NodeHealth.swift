import Foundation
import NIOHTTP1
import Synchronization
package import WarrenManagementModel
import WarrenMessagesModel

/// The parts of ``Surveying`` that concern a node itself.
extension RemoteEndpoint {
    /// Reads the size of a node's write-ahead log from the Prometheus family `ra_metrics`.
    package func writeAheadLog(ofNode name: String) async -> WriteAheadLog? {
        await readings([.raft], on: [name]).first?.writeAheadLog
    }

    /// Reads what a node uses its memory for (`GET /api/nodes/NAME?memory=true&binary=true`).
    package func memoryBreakdown(ofNode name: String) async throws(EndpointError) -> MemoryBreakdown {
        try await get(
            "/api/nodes/\(name.percentEncoded)?memory=true&binary=true", "the memory of node '\(name)'",
            tag: "monitoring")
    }

    /// Lists the certificates that expire soon (`GET /api/health/checks/certificate-expiration/DAYS/days`). Returns nil
    /// if the broker has no such check.
    package func certificates(expiringWithinDays days: Int) async throws(EndpointError) -> [ExpiringCertificate]? {
        var request = HTTPTransport.Request(
            method: .GET, path: "/api/health/checks/certificate-expiration/\(days)/days", resource: "the certificates",
            tagNeeded: "management")
        // The health check answers 503 if it finds such a certificate, and lists it in the body.
        request.answeringStatus = 503
        do throws(EndpointError) {
            let check: CertificateCheck = try HTTPTransport.decode(try await perform(request), what: request.resource)
            return check.certificates
        } catch .notFound {
            return nil
        }
    }

    /// Counts the refused logins on each node that has a listener. Returns nil if the user is known to lack the tag
    /// monitoring.
    package func refusedLogins() async throws(EndpointError) -> [RefusedLogins]? {
        guard try await capabilities().user?.has(.monitoring) != false else { return nil }
        var refusals: [RefusedLogins] = []
        for node in listeningNodes {
            refusals += try await logins(on: node).map {
                RefusedLogins(node: node, protocol: $0.protocol, count: $0.failed)
            }
        }
        return refusals
    }

    private var listeningNodes: [String] { Array(recent.withLock { $0.overview?.listeningNodes } ?? []) }

    /// `GET /api/auth/attempts/NODE`. Empty if the node has just stopped, or the broker does not count logins.
    private func logins(on node: String) async throws(EndpointError) -> [LoginAttempts] {
        do throws(EndpointError) {
            return try await get(
                "/api/auth/attempts/\(node.percentEncoded)", "the logins of node '\(node)'", tag: "monitoring")
        } catch .notFound {
            return []
        }
    }
}

extension RemoteEndpoint: LoginCounting {
    package func hasHadAMQP10Logins() async throws(EndpointError) -> Bool {
        guard try await capabilities().user?.has(.monitoring) != false else { return false }
        let answers = await listeningNodes.mapAtOnce { node throws(EndpointError) in try await self.logins(on: node) }
        // A node that does not answer must not prevent a move.
        let counts = answers.flatMap { (try? $0.get()) ?? [] }
        return counts.contains { $0.protocol == "amqp10" && $0.succeeded ?? 0 > 0 }
    }
}

private struct LoginAttempts: Decodable {
    let `protocol`: String
    let failed: Int
    let succeeded: Int?

    enum CodingKeys: String, CodingKey {
        case `protocol`
        case failed = "auth_attempts_failed"
        case succeeded = "auth_attempts_succeeded"
    }
}

/// The reply of the certificate health check. If the check fails, the reply lists the listeners whose own certificate
/// or CA certificate is about to expire.
struct CertificateCheck: Decodable {
    private var expired: [[String: JSONValue]]?

    /// One entry for each listener's certificate or CA file that has expiry dates, with the earliest of them.
    var certificates: [ExpiringCertificate] {
        (expired ?? []).flatMap { listener in
            ["certfile", "cacertfile"].compactMap { key -> ExpiringCertificate? in
                guard case .array(let dates)? = listener[key + "_expires_on"], !dates.isEmpty else { return nil }
                return ExpiringCertificate(
                    node: listener["node"]?.stringValue ?? "", port: listener["port"]?.integerValue,
                    file: listener[key]?.stringValue ?? "",
                    expiresAt: dates.compactMap(\.stringValue).compactMap(Self.time).min())
            }
        }
    }

    /// Parses a UTC time such as "2027-01-04 6:53:14" into seconds since 1970. RabbitMQ does not pad the hour.
    private static func time(_ text: String) -> Double? {
        // A number that does not fit into `Int16` is dropped, so that the calendar never gets a huge value.
        let numbers = text.split { !$0.isNumber }.compactMap { Int16($0) }.map(Int.init)
        guard numbers.count == 6 else { return nil }
        let parts = DateComponents(
            calendar: Calendar(identifier: .gregorian), timeZone: .gmt, year: numbers[0], month: numbers[1],
            day: numbers[2],
            hour: numbers[3], minute: numbers[4], second: numbers[5])
        return parts.date?.timeIntervalSince1970
    }
}
