import Testing

@testable import WarrenProxy

@Suite("Which proxy a connection takes")
struct ProxyRulesTests {
    private func chosen(_ host: String, isEncrypted: Bool = true, _ variables: [String: String]) throws -> String? {
        try ProxyRules.proxy(in: variables, for: HostName(host), isEncrypted: isEncrypted)?.description
    }

    @Test(
        "the scheme's variable comes before all_proxy, small letters before capitals, and an empty one does not count")
    func variables() throws {
        let orders = [
            (true, ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"]),
            (false, ["http_proxy", "all_proxy", "ALL_PROXY"]),
        ]
        for (isEncrypted, order) in orders {
            var variables = ["HTTP_PROXY": "p"]
            for name in orders.flatMap(\.1) { variables[name] = "p" }
            for name in order {
                #expect(try chosen("mq", isEncrypted: isEncrypted, variables) == "http://p:1080 of \(name)")
                variables[name] = ""
            }
            #expect(try chosen("mq", isEncrypted: isEncrypted, variables) == nil)
        }
    }

    @Test(
        "no_proxy leaves out names with their subdomains, addresses and networks",
        arguments: [
            ("*", "mq.example", true), ("example", "a.MQ.example.", true), (".mq.example", "mq.example", true),
            ("other, mq.example", "mq.example", true), ("q.example", "mq.example", false),
            ("a.mq.example", "mq.example", false), (".", "mq.example", false), ("10.0.0.1", "10.0.0.1", true),
            ("0.0.1", "10.0.0.1", false), ("10.0.0.0/9", "10.127.0.1", true), ("10.0.0.0/9", "10.128.0.1", false),
            ("10.0.0.0/33,10.0.0.0/,/8", "10.0.0.0", false), ("fd00::/8", "[FD12::1]", true),
            ("fd00::/8", "[fe00::1]", false), ("0.0.0.0/0", "[fd00::1]", false),
        ])
    func exceptions(list: String, host: String, isDirect: Bool) throws {
        for name in ["no_proxy", "NO_PROXY"] {
            #expect(try (chosen(host, ["ALL_PROXY": "p", name: list]) == nil) == isDirect)
        }
    }

    @Test(
        "loopback takes a context's proxy, but that of no variable",
        arguments: ["localhost", "127.1.2.3", "[::1]", "[0:0:0:0:0:0:0:1]", "[::ffff:127.0.0.1]"])
    func loopback(name: String) throws {
        #expect(try chosen(name, ["ALL_PROXY": "socks4://unusable"]) == nil)
        let host = HostName(name)
        let near = try ProxyServer("socks5h://localhost")
        let far = try ProxyServer("http://p")
        #expect(try ProxyRules.always(near).proxy(for: host, isEncrypted: false) == near)
        let rules: [ProxyRules] = [.direct, .environment, .always(near), .always(far)]
        #expect(rules.map { $0.isThisMachine(host) } == [true, true, false, false])
        #expect(rules.map { $0.isPrivate(host) } == [true, true, true, false])
        #expect(!rules.contains { $0.isPrivate(HostName("mq")) })
    }

    @Test(
        "a setting that cannot be used names its variable and what to do, and never its password",
        arguments: [
            ("https://u:s3cret@p", "use http://, socks5:// or socks5h://"), ("socks4://p", "is not supported"),
            ("socks5://u:s3cret@p", "logging in to a SOCKS proxy"), ("http://u:s3cret@p:0", "not a proxy's address"),
            ("http://s3cret:1/2@p", "not a proxy's address"), ("http://", "not a proxy's address"),
        ])
    func unusable(setting: String, words: String) {
        let error = #expect(throws: ProxyError.self) { try chosen("mq", ["HTTPS_PROXY": setting]) }
        let text = error?.description ?? ""
        #expect(text.hasPrefix("HTTPS_PROXY: ") && text.contains(words) && !text.contains("s3cret"))
    }

    @Test("a host that does not fit into a request to a proxy is refused")
    func oddHost() throws {
        let rules = ProxyRules.always(try ProxyServer("socks5://p"))
        #expect(throws: ProxyError.self) { try rules.proxy(for: HostName("m q"), isEncrypted: true) }
        #expect(HostName(String(repeating: "a", count: 255)).isPlain)
        #expect(!HostName(String(repeating: "a", count: 256)).isPlain)
    }

    @Test(
        "a certificate counts for a host that it names, and a wildcard stands for one label",
        arguments: [
            ("MQ.example", true), ("mq.example.", true), ("a.nodes.example", true), ("10.0.0.1", true),
            ("other.example", false), ("nodes.example", false), ("a.b.nodes.example", false), ("a.org", false),
            ("10.0.0.2", false), ("[::1]", false),
        ])
    func certificates(host: String, counts: Bool) {
        let names = ["mq.Example", "*.nodes.example", "*.org", "10.0.0.2"].map { Array($0.utf8) }
        #expect(HostName(host).isCertified(byNames: names, addresses: [[10, 0, 0, 1]]) == counts)
    }

    @Test("the login is decoded from the URL, and no printing and no dump shows it")
    func login() throws {
        let proxy = try ProxyServer("u:p%40@[fd00::1]:3128/")
        #expect(proxy.login == "dTpwQA==" && proxy.description == "http://[fd00::1]:3128")
        var text = String(reflecting: ProxyRules.always(proxy))
        dump(ProxyRules.always(proxy), to: &text)
        #expect(!text.contains("dTpw"))
    }
}
