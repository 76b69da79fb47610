internal import Foundation
internal import WarrenManagementModel
internal import WarrenServerTLS

/// The health check for certificates, with RabbitMQ's answers.
extension ManagementAPI {
    private struct CertificateCheck: Encodable {
        var status: String
        var reason: String?
        var expired: [ExpiringPort]?
    }

    private struct ExpiringPort: Encodable {
        var node: String?
        var `protocol`: String?
        var interface: String?
        var port: Int?
        var certfile: String
        var cacertfile: String?
        var certificateEnds: [String]
        var authorityEnds: [String]

        enum CodingKeys: String, CodingKey {
            case node, `protocol`, interface, port, certfile, cacertfile
            case certificateEnds = "certfile_expires_on"
            case authorityEnds = "cacertfile_expires_on"
        }
    }

    private static let daysPerUnit: [String: Double] = ["days": 1, "weeks": 7, "months": 365 / 12, "years": 365]

    /// Answers 503 if a certificate in use expires within the requested time. A renewed file counts only after it has
    /// been reloaded.
    func checkCertificates(_ request: APIRequest) async throws -> APIReply {
        let deadline = try Self.expiryDeadline(of: request)
        func datesBeforeDeadline(_ expiryTimes: [Int]) -> [String] {
            expiryTimes.filter { Double($0) < deadline }.map(Self.formattedTime)
        }
        guard let tls else { return try .json(CertificateCheck(status: "ok")) }
        let expiry = tls.expiry
        let certificateEnds = datesBeforeDeadline(expiry.certificates)
        let authorityEnds = datesBeforeDeadline(expiry.authorities)
        if certificateEnds.isEmpty, authorityEnds.isEmpty { return try .json(CertificateCheck(status: "ok")) }
        let overview = try await overviewWithListeners()
        // The same certificate files serve all encrypted ports, so the reply lists each such port of this node.
        let expiringPorts = overview.listeners
            .filter { $0.node == overview.node && ["amqp/ssl", "https"].contains($0.protocol) }
            .map {
                ExpiringPort(
                    node: $0.node, protocol: $0.protocol, interface: $0.ipAddress, port: $0.port,
                    certfile: tls.options.certificate, cacertfile: tls.options.clients?.authorities,
                    certificateEnds: certificateEnds, authorityEnds: authorityEnds)
            }
        return try .json(
            CertificateCheck(status: "failed", reason: "Certificates expiring", expired: expiringPorts), status: 503)
    }

    /// The end of the period that the path names, such as "2/weeks", in seconds since 1970.
    private static func expiryDeadline(of request: APIRequest) throws -> Double {
        guard let count = Int(try request.parameter("within")) else {
            throw APIFailure.bad("Invalid expiration value.")
        }
        guard let days = Self.daysPerUnit[try request.parameter("unit").lowercased()] else {
            throw APIFailure.bad("Time unit not recognised. Supported units: days, weeks, months, years.")
        }
        let secondsPerDay = 86_400.0
        return Date().timeIntervalSince1970 + Double(count) * days * secondsPerDay
    }

    /// Formats a time in UTC like "2030-01-15 1:29:51". As in RabbitMQ, the hour has no leading zero.
    private static func formattedTime(_ seconds: Int) -> String {
        Date(timeIntervalSince1970: Double(seconds)).formatted(
            .iso8601.dateTimeSeparator(.space).year().month().day()
                .time(includingFractionalSeconds: false)
        ).replacing(" 0", with: " ")
    }
}
