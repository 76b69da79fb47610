import NIOCore
import NIOEmbedded
import Synchronization
import Testing
import WarrenServerTLS

@Suite("the handshake of TLS")
struct HandshakeTests {
    @Test("must be over after ten seconds, even if bytes keep coming")
    func deadline() throws {
        let reasons = Mutex<[String]>([])
        let options = TLSOptions(
            certificate: TestCertificate.path("server.pem"), key: TestCertificate.path("server.key"))
        let tls = try ServerTLS(options) { _, reason in reasons.withLock { $0.append(reason) } }
        let channel = EmbeddedChannel()
        try tls.encrypt(channel)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        channel.embeddedEventLoop.advanceTime(by: .seconds(9))
        try channel.writeInbound(ByteBuffer(bytes: [22, 3]))
        #expect(channel.isActive)
        channel.embeddedEventLoop.advanceTime(by: .seconds(1))
        #expect(!channel.isActive)
        #expect(reasons.withLock { $0 } == ["it has not finished the TLS handshake within 10 s"])
    }
}
