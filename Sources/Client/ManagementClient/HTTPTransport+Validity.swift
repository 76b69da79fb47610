import AsyncHTTPClient
import Foundation
import NIOCore
import NIOSSL
import WarrenManagementModel

extension HTTPTransport {
    /// Ends a connection after its handshake, with the times between which the peer's certificate is valid.
    private struct Validity: Error {
        let start: Date
        let end: Date

        var problem: UnreachableReason.CertificateProblem? {
            let day = Date.ISO8601FormatStyle().year().month().day()
            if end < .now { return .expired(end.formatted(day)) }
            return start > .now ? .notYetValid(start.formatted(day)) : nil
        }
    }

    /// Why the broker's certificate was not trusted. BoringSSL does not say, so this looks at the certificate in a
    /// handshake of its own. That connection is closed before a request is sent, and shows no client certificate.
    func reasonForDistrust() async -> UnreachableReason.CertificateProblem {
        var configuration = Self.clientConfiguration(for: url, limits: limits, tls: tls, proxy: proxy)
        configuration.tlsConfiguration?.certificateVerification = .none
        configuration.tlsConfiguration?.certificateChain = []
        configuration.tlsConfiguration?.privateKey = nil
        configuration.http1_1ConnectionDebugInitializer = { channel in
            channel.eventLoop.makeCompletedFuture {
                // Close later, so that the connection pool sees the error before it sees the close.
                channel.eventLoop.execute { channel.close(promise: nil) }
                guard let certificate = try channel.pipeline.syncOperations.nioSSL_peerCertificate() else {
                    throw NIOSSLError.noCertificateToValidate
                }
                throw Validity(
                    start: Date(timeIntervalSince1970: Double(certificate.notValidBefore)),
                    end: Date(timeIntervalSince1970: Double(certificate.notValidAfter)))
            }
        }
        let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        defer { client.shutdown { _ in } }
        do {
            _ = try await client.get(url: address, deadline: .now() + TimeAmount(limits.connectTimeout)).get()
            return .untrusted
        } catch {
            return (error as? Validity)?.problem ?? .untrusted
        }
    }
}
