import Testing
import WarrenAMQP
import WarrenAuth

@testable import WarrenEngine

@Suite("Logins")
struct LoginTests {
    private func node() -> Node {
        Node(
            NodeConfiguration(users: Users(["guest": "guest", "ann": "secret"]), seed: 1), now: Instant(nanoseconds: 0))
    }

    /// Connects a client that tries to log in.
    private func connect(
        to node: Node, as user: String, _ password: String, isFromThisMachine: Bool = true, address: String = "10.0.0.1"
    ) -> Connection {
        let connection = node.accept(peer: "\(address):5000", isFromThisMachine: isFromThisMachine, now: node.now)
        var writer = WireWriter()
        ProtocolHeader.bytes.withUnsafeBytes { writer.write($0) }
        let capabilities: FieldTable = ["authentication_failure_close": .boolean(true)]
        writer.writeMethodFrame(
            ConnectionStartOK(
                clientProperties: ["capabilities": .table(capabilities)], mechanism: "PLAIN",
                response: Array("\0\(user)\0\(password)".utf8), locale: "en_US"),
            channel: 0)
        _ = node.receive(writer.bytes, on: connection, now: node.now)
        return connection
    }

    /// Milliseconds until the login is refused; nil if it succeeds.
    private func wait(_ connection: Connection, in node: Node) -> UInt64? {
        let begin = node.now
        while !connection.isFinished, node.now.milliseconds(since: begin) < 10_000 {
            if connection.phase == .awaitingTuneOK { return nil }
            _ = node.tick(now: node.now.advanced(milliseconds: 50))
        }
        return node.now.milliseconds(since: begin)
    }

    @Test("guest gets in from this machine alone, others from everywhere")
    func guest() {
        let node = node()
        #expect(wait(connect(to: node, as: "guest", "guest"), in: node) == nil)
        #expect(wait(connect(to: node, as: "guest", "guest", isFromThisMachine: false), in: node) != nil)
        #expect(wait(connect(to: node, as: "ann", "secret", isFromThisMachine: false), in: node) == nil)
    }

    @Test("whoever guesses waits longer each time, and who knows the password does not")
    func guessing() {
        let node = node()
        let waits = (0..<5).map { _ in wait(connect(to: node, as: "ann", "guess"), in: node) }
        #expect(waits == [100, 200, 400, 800, 1_600])
        #expect(wait(connect(to: node, as: "ann", "secret"), in: node) == nil)
        #expect(wait(connect(to: node, as: "ann", "guess", address: "10.0.0.2"), in: node) == 100)
    }
}
