import Foundation
import Testing
import WarrenFiles

@testable import WarrenConfig

@Test(
    "a short address means HTTP on this machine, HTTPS on another, and there HTTP only if it is allowed",
    arguments: [
        ("localhost", false, "http://localhost:15672 https://localhost:15671"),
        ("[::1]:8080/", false, "http://[::1]:8080 https://[::1]:8080"),
        ("mq.example", false, "https://mq.example:15671 https://mq.example:443"),
        ("127.0.0.1.example:15672", false, "https://127.0.0.1.example:15672"),
        ("mq.example:15672", true, "https://mq.example:15672 http://mq.example:15672"),
        ("http://ops@mq.example:5672/mq", false, "http://ops@mq.example:5672/mq"),
    ])
func shortAddress(text: String, allowsInsecure: Bool, urls: String) throws {
    #expect(try BrokerAddress(text, allowsInsecure: allowsInsecure).urls.joined(separator: " ") == urls)
}

@Test(
    "a new context leaves every other line of the file as it is",
    arguments: [
        ("", "contexts:\n  b:\n    url: 'https://b'\n"),
        ("# mine", "# mine\ncontexts:\n  b:\n    url: 'https://b'\n"),
        ("contexts: # none\n\n# end\n", "contexts: # none\n  b:\n    url: 'https://b'\n\n# end\n"),
        ("notify: {bell: false}\r\n", "notify: {bell: false}\r\ncontexts:\r\n  b:\r\n    url: 'https://b'\r\n"),
        ("contexts: {} # é\n", "contexts: {b: {url: 'https://b'}} # é\n"),
        ("contexts: {a: {url: http://a}}\n", "contexts: {b: {url: 'https://b'}, a: {url: http://a}}\n"),
        (
            "contexts:\n    a:\n        url: http://a # old\n        # user: x\n\n# loud\nnotify:\n    bell: true\n",
            "contexts:\n    a:\n        url: http://a # old\n        # user: x\n    b:\n        url: 'https://b'\n\n"
                + "# loud\nnotify:\n    bell: true\n"
        ),
        ("contexts:\n  b: {url: http://b}\n", nil), ("{notify: {bell: true}}", nil), ("contexts: [", nil),
    ])
func addedContext(before: String, after: String?) {
    let new = NewContext(name: "b", urls: ["https://b"])
    #expect((try? new.added(to: before, file: URL(filePath: "/config.yaml"))) == after)
}

@Test("a text of the form cannot become another field of the file")
func quotedFields() throws {
    var new = NewContext(name: "a:#'", urls: ["http://localhost:1", "http://[::1]:2"])
    new.user = "x', locked: false, theme: '"
    new.tunnelCommand = #"ssh -L "1:a:2" \ # b"#
    let context = try new.checked()
    #expect(context.user == new.user && context.tunnelCommand == [new.tunnelCommand] && context.urls == new.urls)
}

@Test("a tunnel begins at the ports of the context on this machine, or at its proxy")
func tunnelPorts() throws {
    func ports(_ fields: String) throws -> [String] {
        let text = "contexts: {a: {tunnel_command: ssh, \(fields)}}"
        let file = try ContextFile.parse(text, file: URL(filePath: "/config.yaml"), mode: 0o600, home: nil)
        return file.contexts[0].tunnelPorts.all.map(\.description)
    }
    #expect(try ports("url: 'http://[::1]', amqp: amqp://localhost:5673") == ["[::1]:15672", "localhost:5673"])
    #expect(try ports("url: https://mq, proxy: socks5h://localhost:1080") == ["localhost:1080"])
    #expect(throws: FileError.self) { try ports("url: https://mq") }
}

@Test(
    "an AMQP URL stands for the management port of its host, with its login and vhost, and for plain HTTP only here",
    arguments: [
        (
            "amqp://a:b%40@mq:5672/shop%2Feu?heartbeat=5", ["https://a:b%40@mq:15671", "https://a:b%40@mq:443"],
            "shop/eu"
        ),
        ("amqps://localhost", ["https://localhost:15671"], nil),
        ("amqps://mq/", ["https://mq:15671", "https://mq:443"], nil),
        ("amqp://[::1]:5673/%2F", ["http://[::1]:15673", "https://[::1]:15673"], "/"),
    ] as [(String, [String], String?)])
func pastedURL(text: String, urls: [String], vhost: String?) throws {
    let address = try BrokerAddress(text, allowsInsecure: false)
    #expect(address.urls == urls)
    #expect(address.vhost == vhost && !address.name.contains("@"))
}
