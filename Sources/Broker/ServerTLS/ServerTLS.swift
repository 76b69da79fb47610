internal import Foundation
package import NIOCore
internal import NIOSSL
internal import Synchronization

/// The certificate, key and authorities of a server, for all of its ports that speak TLS (1.2 and 1.3).
///
/// ```swift
/// let tls = try ServerTLS(TLSOptions(certificate: "server.pem", key: "server.key"))
/// let broker = try await RunningBroker.start(port: nil, amqps: AMQPSPort(5671, tls: tls))
/// try tls.reload()   // after the files were renewed
/// ```
package final class ServerTLS: Sendable {
    /// The times at which the certificates in use expire, in seconds since 1970. Each list is in the order of its PEM
    /// file.
    package struct Expiry: Hashable, Sendable {
        /// The server's own certificate, then its intermediate ones; never empty.
        package let certificates: [Int]
        /// The certificate authorities that sign the clients' certificates.
        package let authorities: [Int]

        /// The expiry time of the server's own certificate, in ISO 8601 format.
        package var text: String { certificates[0].isoTime }
        /// Whether the server's own certificate has expired.
        package var hasExpired: Bool { certificates[0].isPast }
    }

    /// Called with a client's address and with the reason why its handshake has failed.
    package typealias Refused = @Sendable (_ address: String, _ reason: String) -> Void

    /// The files, and the requirements for client certificates.
    package let options: TLSOptions
    private let files: Mutex<TLSFiles>
    private let refused: Refused

    /// Reads the files, and throws if one cannot be used. An expired certificate is accepted, so that the server still
    /// starts for clients of its unencrypted ports.
    package init(_ options: TLSOptions, refused: @escaping Refused = { _, _ in }) throws(TLSFileError) {
        self.options = options
        self.refused = refused
        files = Mutex(try TLSFiles(options))
    }

    package var expiry: Expiry { files.withLock { $0.expiry } }

    /// Reads the files again, for new connections; open connections stay as they are. If a file cannot be used or the
    /// new certificate has expired, this throws and nothing changes. Blocks, so do not call it on an event loop.
    package func reload() throws(TLSFileError) {
        let newFiles = try TLSFiles(options)
        if newFiles.expiry.hasExpired {
            throw TLSFileError("the certificate in \(options.certificate) has expired at \(newFiles.expiry.text)")
        }
        files.withLock { $0 = newFiles }
    }

    /// Adds TLS to a new connection that has no handlers yet. Call it on the connection's event loop. Later handlers
    /// get the client's `ClientTLS` as an inbound event before its first bytes. If the handshake fails, the connection
    /// is closed.
    package func encrypt(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandlers(
            NIOSSLServerHandler(context: files.withLock { $0.context }),
            HandshakeWatch(login: options.clients?.login ?? .off, refused: refused))
    }
}

extension ChannelHandlerContext {
    /// Closes the socket at once without sending TLS's `close_notify`, as if the process had exited.
    package func closeBeneathTLS() {
        // A close that starts at the TLS handler's context goes straight to the socket, without passing through that
        // handler. A plain connection has no such handler.
        let tls = try? pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self)
        (tls ?? self).close(promise: nil)
    }
}

/// Helpers for timestamps in seconds since 1970.
extension Int {
    var isoTime: String { Date(timeIntervalSince1970: Double(self)).formatted(.iso8601) }
    var isPast: Bool { Double(self) < Date().timeIntervalSince1970 }
}
