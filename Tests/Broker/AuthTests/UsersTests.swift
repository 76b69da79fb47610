import Testing
import WarrenAuth

@Suite("Users")
struct UsersTests {
    @Test("only the whole password matches its hash", arguments: PasswordHash.Algorithm.allCases)
    func passwords(algorithm: PasswordHash.Algorithm) {
        let hash = PasswordHash(password: "secret", algorithm: algorithm)
        for password in ["secret", "secre", "secrets", "", "secretsecret", "Secret"] {
            #expect(PasswordHash.accepts(hash, password: password.utf8) == (password == "secret"), "\(password)")
        }
    }

    @Test("a hash is made as in RabbitMQ's example")
    func example() {
        // RabbitMQ, "Credentials and Passwords": computing password hashes.
        let hash = PasswordHash(password: "test12", salt: 0x908D_C60A)
        #expect(hash.base64 == "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR")
    }

    @Test("no password matches an unknown user, or a hash that is empty or cut short")
    func noHash() throws {
        let whole = PasswordHash(password: "")
        for length in [0, 4, 8, 44] {
            let hash = try #require(
                PasswordHash(base64: String(whole.base64.prefix(length)), algorithm: whole.algorithm.rawValue))
            #expect(!PasswordHash.accepts(hash, password: []))
        }
        #expect(!PasswordHash.accepts(nil, password: []))
    }

    @Test("guest gets in from this machine alone")
    func guest() {
        #expect(Users.mayLogIn("guest", isFromThisMachine: true) && Users.mayLogIn("ann", isFromThisMachine: false))
        #expect(!Users.mayLogIn("guest", isFromThisMachine: false))
    }

    @Test("a client is on this machine where its connection has not left it")
    func thisMachine() {
        for address in ["127.0.0.1", "127.8.9.10", "::1", "::ffff:127.0.0.1", "10.0.0.1"] {
            #expect(ThisMachine.isOrigin(ofPeer: address, localAddress: "10.0.0.1"), "\(address)")
        }
        for address in ["10.0.0.2", "128.0.0.1", "::2", "fe80::1", "::ffff:10.0.0.1", "", nil] {
            #expect(!ThisMachine.isOrigin(ofPeer: address, localAddress: "10.0.0.1"), "\(address ?? "none")")
        }
        #expect(!ThisMachine.isOrigin(ofPeer: nil, localAddress: nil))
    }
}
