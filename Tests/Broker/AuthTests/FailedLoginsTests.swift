import Testing

@testable import WarrenAuth

@Suite("Failed logins")
struct FailedLoginsTests {
    @Test("each one of a name from an address waits longer, up to a limit, and a minute's peace ends that")
    func waits() {
        var logins = FailedLogins()
        let waits = (0..<8).map { logins.recordFailure(of: "ann", from: "10.0.0.1", at: UInt64($0)) }
        #expect(waits == [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000])
        #expect(logins.recordFailure(of: "ann", from: "10.0.0.2", at: 9) == 100)
        #expect(logins.recordFailure(of: "bob", from: "10.0.0.1", at: 9) == 100)
        #expect(logins.recordFailure(of: "ann", from: "10.0.0.1", at: 60_006) == 5_000)
        #expect(logins.recordFailure(of: "ann", from: "10.0.0.1", at: 120_006) == 100)
    }

    @Test("strangers with ever new names wait together, and take no more memory")
    func manyNames() {
        var logins = FailedLogins()
        var wait: UInt64 = 0
        for number in 0..<FailedLogins.maxEntries + 10 {
            wait = logins.recordFailure(of: "\(number)", from: "10.0.0.1", at: 5)
        }
        #expect(wait == FailedLogins.delayMilliseconds.upperBound)
        #expect(logins.recordFailure(of: "another", from: "10.0.0.1", at: 60_005) == 100)
    }
}
