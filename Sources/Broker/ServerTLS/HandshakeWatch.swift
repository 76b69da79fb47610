internal import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import WarrenAuth

/// The handler that comes after the TLS handler in the pipeline. It enforces a handshake timeout, reports why a
/// handshake failed, and tells the later handlers who the client is.
final class HandshakeWatch: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// The time limit for the TLS handshake. It equals that of the AMQP handshake.
    static let timeoutSeconds: Int64 = 10

    private enum Phase { case shakingHands, admitted, refused }

    private let login: TLSOptions.Login
    private let onRefused: ServerTLS.Refused
    private var phase = Phase.shakingHands
    private var deadline: Scheduled<Void>?
    /// The client's IP address. It is stored because a closed socket no longer reports it.
    private var address = "unknown"

    init(login: TLSOptions.Login, refused: @escaping ServerTLS.Refused) {
        self.login = login
        onRefused = refused
    }

    func channelActive(context: ChannelHandlerContext) {
        address = context.remoteAddress?.ipAddress ?? address
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: .seconds(Self.timeoutSeconds)) {
            self.refuse("it has not finished the TLS handshake within \(Self.timeoutSeconds) s", context)
        }
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        cancelDeadline()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // Drop any bytes that a refused client sent right after its handshake.
        if phase == .admitted { context.fireChannelRead(data) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case TLSUserEvent.handshakeCompleted = event else { return context.fireUserInboundEventTriggered(event) }
        cancelDeadline()
        do {
            try admit(context)
        } catch {
            refuse("its certificate cannot be read: \(error)", context)
        }
    }

    /// Called after a successful handshake. Passes the TLS version and the client's identity to the later handlers as a
    /// `ClientTLS` event, or refuses the client if its certificate has expired. Throws if the certificate cannot be
    /// read.
    private func admit(_ context: ChannelHandlerContext) throws {
        let pipeline = context.pipeline.syncOperations
        let version = try pipeline.nioSSL_tlsVersion()
        var client = ClientTLS(version: version == .tlsv12 ? "tlsv1.2" : "tlsv1.3")
        if let certificate = try pipeline.nioSSL_peerCertificate() {
            let validFrom = Int(certificate.notValidBefore)
            let validUntil = Int(certificate.notValidAfter)
            // Check the expiry here, because TLS does not verify the certificate again when a session is resumed.
            if validUntil.isPast { return refuse("its certificate has expired at \(validUntil.isoTime)", context) }
            let (issuer, subject) = try DistinguishedName.names(ofCertificate: certificate.toDERBytes())
            client.certificate = ClientTLS.Certificate(
                subject: subject.text, issuer: issuer.text, validity: "\(validFrom.isoTime) - \(validUntil.isoTime)")
            client.user = userName(in: subject)
        }
        phase = .admitted
        context.fireUserInboundEventTriggered(client)
    }

    /// The user that a certificate stands for; nil if certificates do not name users.
    private func userName(in subject: DistinguishedName) -> String? {
        switch login {
        case .distinguishedName: subject.text
        case .commonName: subject.commonName
        case .off: nil
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch error {
        // Many clients close without `close_notify`. AMQP and HTTP notice by themselves when a message is cut off.
        case NIOSSLError.uncleanShutdown: break
        // A client that only checks whether the port is open is not worth a line in the log.
        case NIOSSLError.handshakeFailed(.sslError([.eofDuringHandshake])): break
        case NIOSSLError.handshakeFailed(let reason): refuse(Self.explain(reason), context)
        default: context.fireErrorCaught(error)
        }
    }

    /// Reports why the client is refused, and closes its socket. Does nothing once it has been admitted or refused.
    private func refuse(_ reason: String, _ context: ChannelHandlerContext) {
        guard phase == .shakingHands else { return }
        phase = .refused
        onRefused(address, reason)
        context.closeBeneathTLS()
    }

    private func cancelDeadline() {
        deadline?.cancel()
        deadline = nil
    }

    /// Maps BoringSSL's error names to explanations for the operator, in which "it" is the client. SwiftNIO SSL exposes
    /// these names only as text.
    private static let reasons: [(names: [String], text: String)] = [
        (
            ["WRONG_VERSION_NUMBER", "HTTP_REQUEST", "HTTPS_PROXY_REQUEST"],
            "it sent plain text to a TLS port. Let it use amqps:// or https://"
        ),
        (["UNSUPPORTED_PROTOCOL"], "its TLS is too old. Let it use TLS 1.2 or later"),
        (["NO_SHARED_CIPHER"], "it knows no cipher of this broker. Let it use ECDHE with AES-GCM or ChaCha20"),
        (["PEER_DID_NOT_RETURN_A_CERTIFICATE"], "it has shown no certificate, and this broker requires one"),
        (
            ["CERTIFICATE_VERIFY_FAILED"],
            "its certificate is not signed by a trusted authority, is not valid now, or is not for clients"
        ),
        // An OpenSSL client that rejects the certificate under TLS 1.3 sends its alert unencrypted, and BoringSSL then
        // fails to decrypt it.
        (
            ["DECRYPTION_FAILED_OR_BAD_RECORD_MAC"],
            "it broke off the TLS handshake; probably it does not trust the broker's certificate"
        ),
        (["ALERT_CERTIFICATE_EXPIRED"], "it says that the broker's certificate has expired"),
        (
            ["ALERT_UNKNOWN_CA", "ALERT_BAD_CERTIFICATE", "ALERT_CERTIFICATE_UNKNOWN"],
            "it does not trust the broker's certificate. Give it the authority, and a host name of the certificate"
        ),
    ]

    /// The explanation of the first entry in `reasons` that matches the error, or else a text with BoringSSL's names.
    private static func explain(_ error: BoringSSLError) -> String {
        // Each error of the stack reads "error:NUMBER:LIBRARY:OPENSSL_internal:NAME at FILE:LINE".
        let names = "\(error)".split(separator: "OPENSSL_internal:").dropFirst().map { textFromName in
            textFromName.prefix { $0.isUppercase || $0.isNumber || $0 == "_" }
        }
        func wasReported(_ knownName: String) -> Bool { names.contains { $0.hasSuffix(knownName) } }
        let explanation = reasons.first { $0.names.contains(where: wasReported) }
        return explanation?.text ?? "the TLS handshake failed (\(names.joined(separator: ", ")))"
    }
}
