import Testing

@testable import WarrenManagementServer

@Suite("Pages of other web sites")
struct BrowserGuardTests {
    private let guarding = BrowserGuard(hosts: ["Broker.Example.com", "mq.example.com.:15672"])

    @Test(
        "addresses and this machine's names get through",
        arguments: [
            nil, "", "localhost", "localhost:15672", "LOCALHOST.", "127.0.0.1:15672", "10.1.2.3", "[::1]:15672",
            "[fe80::1]",
            "broker.example.com:15672", "mq.example.com", "::1",
        ])
    func known(authority: String?) {
        #expect(guarding.refusal(authority: authority, origin: nil, contentType: nil) == nil)
    }

    @Test(
        "a name that anybody may have lead here does not",
        arguments: ["evil.example", "example.com:15672", "localhost.evil.example", "127.0.0.1.evil.example", "1.2.3"])
    func unknown(authority: String) {
        let refusal = guarding.refusal(authority: authority, origin: nil, contentType: nil)
        #expect(refusal?.status == 421)
        #expect(refusal?.reason.contains("--http-host") == true)
    }

    @Test("what a page may send without being asked is refused, and JSON is not")
    func origins() {
        for (type, isRefused) in [
            (nil, true), ("text/plain", true), ("application/x-www-form-urlencoded", true),
            ("text/plain; application/json", true),
            ("application/json", false), ("Application/JSON; charset=utf-8", false),
        ] {
            let refusal = guarding.refusal(authority: "localhost", origin: "http://localhost:15672", contentType: type)
            #expect((refusal != nil) == isRefused, "\(type ?? "none")")
            #expect(guarding.refusal(authority: "localhost", origin: nil, contentType: type) == nil)
        }
    }
}
