import Foundation
import Testing
import WarrenFiles
import WarrenPOSIX
import WarrenProxy

@testable import WarrenConfig

/// The contexts of a text, as of a file `/etc/warren/config.yaml`.
private func parse(_ text: String, mode: Int = 0o644) throws -> ContextFile {
    try ContextFile.parse(text, file: URL(filePath: "/etc/warren/config.yaml"), mode: mode, home: "/home-of-ops")
}

@Test("a context names the Prometheus endpoints, or switches them off")
func metricsOfAContext() throws {
    func metrics(_ text: String) throws -> [String]? {
        try parse("contexts: {mq: {url: https://mq, metrics: \(text)}}").contexts.first?.metricsURLs
    }
    #expect(try metrics("[http://a:15692, https://b]") == ["http://a:15692", "https://b"])
    #expect(try metrics("off") == ["off"])
    #expect(throws: FileError.self) { try metrics("http://ops:secret@a") }
}

@Test(
    "the failure of a decoder names a missing program, and quotes the last line of its standard error",
    arguments: [
        ("[no-such-decoder]", "no-such-decoder: cannot be run: No such file or directory"),
        ("[sh, -c, 'echo first >&2; echo bad input >&2; exit 3']", "ended with status 3: bad input"),
    ])
func failureOfADecoder(words: String, reason: String) async throws {
    let file = try parse("contexts: {mq: {url: https://mq, decode_command: \(words)}}")
    var command = try #require(file.contexts.first?.decodeCommand)
    command.limit = .seconds(90)
    do {
        _ = try await command.run()
        Issue.record("the decoder has not failed")
    } catch {
        #expect(error.reason == reason)
    }
}

@Test("a login for the metrics requires their addresses, a user and one password, which is hidden from commands")
func metricsLogin() throws {
    func context(_ fields: String) throws -> Context? {
        try parse("contexts: {mq: {url: https://mq, \(fields)}}").contexts.first
    }
    let complete = try context("metrics: [https://a], metrics_user: scraper, metrics_password_env: SCRAPER")
    #expect(complete?.metricsLogin == MetricsLogin(user: "scraper", password: .environment("SCRAPER")))
    #expect(complete?.password == nil && complete?.secretVariables.contains("SCRAPER") == true)
    for fields in [
        "metrics_user: scraper, metrics_password_env: A", "metrics: [https://a], metrics_user: scraper",
        "metrics: [https://a], metrics_password_env: A",
        "metrics: [https://a], metrics_user: u, metrics_password: readable",
    ] {
        #expect(throws: FileError.self) { try context(fields) }
    }
}

@Test("a context names a proxy, switches proxies off, or leaves them to the environment")
func proxyOfAContext() throws {
    func rules(_ field: String, mode: Int = 0o644) throws -> ProxyRules? {
        try parse("contexts: {mq: {url: https://mq, \(field)}}", mode: mode).contexts.first?.proxies
    }
    #expect(try rules("user: ops") == .environment && rules("proxy: none") == .direct)
    #expect(try rules("proxy: http://u:s3cret@p:1", mode: 0o600) == .always(ProxyServer("http://u:s3cret@p:1")))
    for (text, words) in [
        ("http://u:s3cret@p", "make it 600"), ("off", "or none"), ("ftp://u:s3cret@p", "not supported"),
    ] {
        let thrown = #expect(throws: FileError.self) { try rules("proxy: \(text)") }
        let error = thrown.map { "\($0)" } ?? ""
        #expect(error.contains("contexts.mq.proxy") && error.contains(words) && !error.contains("s3cret"))
    }
}

@Test("a context says where a broker is, who asks, and what may be done")
func contexts() throws {
    let file = try parse(
        """
        contexts:
          production:
            urls: [https://mq-a.example, "https://mq-b.example:15671/mq"]
            user: ops
            password_command: [pass, show, mq]
            amqp: amqps://mq-a.example?cacertfile=/etc/mq/ca.pem
            vhost: /orders
            read_only: true
            locked: true
            insecure: false
            theme: high-contrast
            refresh: 2.5
          here:
            url: http://localhost:15672
            refresh: 5
        """)
    #expect(
        file.contexts == [
            Context(
                name: "production", urls: ["https://mq-a.example", "https://mq-b.example:15671/mq"],
                amqpURLs: ["amqps://mq-a.example?cacertfile=/etc/mq/ca.pem"], user: "ops",
                password: .command(["pass", "show", "mq"]), vhost: "/orders", isReadOnly: true, isLocked: true,
                isInsecure: false, theme: "high-contrast", refresh: .milliseconds(2500)),
            Context(
                name: "here", urls: ["http://localhost:15672"], user: nil, password: nil, vhost: nil,
                isReadOnly: false, isLocked: nil, isInsecure: false, theme: nil, refresh: .seconds(5)),
        ])
    #expect(try file.context(named: "here").urls == ["http://localhost:15672"])
    #expect {
        try file.context(named: "there")
    } throws: {
        "\($0)" == "there is no context 'there'; the contexts are production, here (/etc/warren/config.yaml)"
    }
}

@Test("a password comes from a file, a command, a variable, or a file that only its owner can read")
func passwordSources() throws {
    for (line, source) in [
        ("password_file: /run/mq", PasswordSource.file("/run/mq")), ("password_file: mq", .file("/etc/warren/mq")),
        ("password_file: ~/mq", .file("/home-of-ops/mq")), ("password_env: MQ", .environment("MQ")),
        ("password_command: pass show mq", .command(["pass show mq"])), ("password: \"1\"", .plain("1")),
        ("password: 12", .plain("12")),
    ] {
        let file = try parse("contexts:\n  a:\n    url: http://x\n    \(line)\n", mode: 0o600)
        #expect(file.contexts[0].password == source)
    }
}

@Test(
    "a bad configuration is an error with its line and field",
    arguments: [
        ("context: {}", 1, "context", "there is no such field"),
        ("contexts: [a]", 1, "contexts", "names of contexts"),
        ("contexts:\n  a b: {}", 2, "contexts", "a name without spaces"),
        ("contexts:\n  a: 3", 2, "contexts.a", "fields are expected here"),
        ("contexts:\n  a:\n    uri: http://x", 3, "contexts.a.uri", "there is no such field"),
        ("contexts:\n  a: { user: x }", 2, "contexts.a.url", "the address is missing"),
        ("contexts:\n  a:\n    url: x", 3, "contexts.a.url", "not an http or https address"),
        ("contexts:\n  a:\n    url: amqp://x", 3, "contexts.a.url", "not an http or https address"),
        ("contexts:\n  a:\n    urls: []", 3, "contexts.a.urls", "an address or a list"),
        ("contexts:\n  a:\n    urls:\n    - http://x\n    - y", 5, "contexts.a.urls", "not an http or https"),
        ("contexts:\n  a:\n    url: http://x\n    urls: [http://y]", 4, "contexts.a.urls", "not both"),
        ("contexts:\n  a:\n    url: http://u:s3cret@x", 3, "contexts.a.url", "remove the login"),
        ("contexts:\n  a:\n    url: http://x\n    locked: maybe", 4, "contexts.a.locked", "true or false"),
        ("contexts:\n  a:\n    url: http://x\n    refresh: 0.1", 4, "contexts.a.refresh", "0.5 to 60"),
        ("contexts:\n  a:\n    url: http://x\n    refresh: .nan", 4, "contexts.a.refresh", "0.5 to 60"),
        ("contexts:\n  a:\n    url: http://x\n    vhost:", 4, "contexts.a.vhost", "a string is expected"),
        ("contexts:\n  a:\n    url: http://x\n    password: s3cret", 4, "contexts.a.password", "mode 644"),
        (
            "contexts:\n  a:\n    url: http://x\n    password_env: A\n    password_file: b", 5,
            "contexts.a.password_file", "only one of"
        ),
        ("contexts:\n  a:\n    url: http://x\n    password_command: []", 4, "contexts.a.password_command", "a command"),
        ("contexts:\n  a:\n    url: http://x\n    color: pink", 4, "contexts.a.color", "red, yellow, green, blue"),
        ("contexts:\n  a:\n    url: http://x\n    certfile: a", 4, "contexts.a.certfile", "keyfile is missing"),
        ("contexts:\n  a:\n    url: http://x\n    user: u\n    token_env: T", 4, "contexts.a.user", "from the token"),
        (
            "contexts:\n  a:\n    url: http://x\n    password_env: A\n    token_env: T", 4, "contexts.a.password_env",
            "only one of"
        ),
        ("notify:\n  command: echo $HOME", 2, "notify.command", "a list of program and arguments"),
        ("notify:\n  timeout: .inf", 2, "notify.timeout", "1 to 30"),
        ("contexts: {", 2, nil, "not YAML"),
    ] as [(String, Int, String?, String)])
func badContexts(text: String, line: Int, field: String?, reason: String) {
    #expect {
        try parse(text)
    } throws: { error in
        guard let error = error as? FileError else { return false }
        let isRight = error.line == line && error.field == field && error.reason.contains(reason)
        if !isRight { Issue.record("\(error)") }
        return isRight && !error.description.contains("s3cret")
    }
}

@Test("a context names its colour, its token and its certificates, whose paths begin at the file's folder")
func secureContext() throws {
    let context = try parse(
        "contexts:\n  a: {url: https://x, color: red, token_file: t, cacertfile: ca.pem, certfile: ~/c, keyfile: /k}"
    ).contexts[0]
    #expect(context.color == .red && context.token == .file("/etc/warren/t") && context.password == nil)
    #expect([context.authorities, context.certificate, context.key] == ["/etc/warren/ca.pem", "/home-of-ops/c", "/k"])
}

@Test("the bell rings unless it is switched off or a command takes its place")
func notifySection() throws {
    #expect(try parse("contexts: {}").notify == Notify())
    #expect(try !parse("notify: {bell: false}").notify.isOn)
    let notify = try parse("notify: {command: [logger, -t, mq], timeout: 2}").notify
    #expect(!notify.ringsBell && notify.command == ["logger", "-t", "mq"] && notify.timeout == .seconds(2))
    #expect(try parse("notify: {command: [logger], bell: true}").notify.ringsBell)
}

@Test("while the console is open a password command has no terminal: it leads a session, and its streams are not ours")
func passwordCommandInBackground() async throws {
    // The first and the sixth field are the process and its session (proc(5)).
    let script = "set -- $(cat /proc/$$/stat); echo $(($1 - $6)) $(readlink /proc/$$/fd/2) $(wc -c)"
    #expect(try await PasswordSource.command([script]).readInBackground(environment: [:]) == "0 /dev/null 0")
    await #expect {
        try await PasswordSource.command(["false s3cret"]).readInBackground(.token, environment: [:])
    } throws: {
        "\($0)" == "token_command false: ended with status 1; run it in a shell to see why"
    }
}

@Test("no printing and no dump shows a plain password")
func secretContext() throws {
    let file = try parse("contexts:\n  a:\n    url: http://x\n    password: s3cret", mode: 0o600)
    var dumped = ""
    dump(file.contexts, to: &dumped)
    for text in [dumped, "\(file)", String(reflecting: file.contexts), "\(file.contexts[0].password as Any)"] {
        #expect(!text.contains("s3cret"))
    }
}

@Test("the configuration is found where it belongs, its mode decides on plain passwords, and none is no error")
func contextPlaces() throws {
    let folder = FileManager.default.temporaryDirectory.appending(path: "warren-config-\(UUID())")
    try FileManager.default.createDirectory(at: folder.appending(path: "warren"), withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let environment = ["XDG_CONFIG_HOME": folder.path]
    #expect(try ContextFile.load(path: nil, environment: environment).contexts.isEmpty)
    #expect(try ContextFile.load(path: nil, environment: [:]).contexts.isEmpty)
    let file = folder.appending(path: "warren/config.yaml")
    try "contexts:\n  a:\n    url: http://x\n    password: s3cret\n".write(to: file, atomically: true, encoding: .utf8)
    for (mode, isTaken) in [(0o600, true), (0o400, true), (0o640, false), (0o604, false), (0o644, false)] {
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: file.path)
        let loaded = try? ContextFile.load(path: nil, environment: environment)
        #expect((loaded?.contexts.first?.password == .plain("s3cret")) == isTaken, "mode \(String(mode, radix: 8))")
    }
    #expect(throws: FileError.self) { try ContextFile.load(path: folder.path + "/none", environment: [:]) }
}

@Test("passwords are read: the first line of a file or of what a command prints, or a variable")
func readingPasswords() async throws {
    let file = FileManager.default.temporaryDirectory.appending(path: "warren-password-\(UUID())")
    defer { try? FileManager.default.removeItem(at: file) }
    try " s3cret é\r\nmore\n".write(to: file, atomically: true, encoding: .utf8)
    #expect(try await PasswordSource.file(file.path).read(environment: [:]) == " s3cret é")
    #expect(try await PasswordSource.environment("MQ").read(environment: ["MQ": "s3cret"]) == "s3cret")
    #expect(try await PasswordSource.command(["printf", "%s", "a b"]).read(environment: [:]) == "a b")
    #expect(try await PasswordSource.command(["echo s3cret | tr s S"]).read(environment: [:]) == "S3cret")
    #expect(try await PasswordSource.plain("x").read(environment: [:]) == "x")
}

@Test("a password command may ask at the terminal, and signals end it: it is in this process group")
func passwordCommandAtTerminal() async throws {
    // The fifth field is the process group (proc(5)).
    let source = PasswordSource.command(["cut", "-d", " ", "-f", "5", "/proc/self/stat"])
    let group = try await source.read(environment: [:])
    #expect(group == "\(getpgrp())")
    await #expect {
        try await PasswordSource.command(["kill -TERM $$; echo s3cret"]).read(environment: [:])
    } throws: {
        "\($0)".hasSuffix("ended with status 143")
    }
}

@Test("a password command that hangs is killed, whatever it ignores and whoever else holds its output open")
func passwordCommandHangs() async {
    let source = PasswordSource.command(["trap '' TERM; sleep 60 2>&- & exec sleep 120 2>&-"])
    let begin = ContinuousClock.now
    await #expect {
        try await source.read(environment: [:], within: .milliseconds(20))
    } throws: {
        "\($0)".contains("it did not finish within")
    }
    #expect(ContinuousClock.now - begin < .seconds(60))
}

@Test(
    "a password that cannot be had is an error that says where it should have come from",
    arguments: [
        (PasswordSource.environment("MQ"), "password_env MQ: it is not set"),
        (.file("/nonexistent/mq"), "password_file /nonexistent/mq: the file does not exist"),
        (.file("/dev"), "password_file /dev: the file cannot be read: Is a directory"),
        (.file("/dev/null"), "password_file /dev/null: its first line is empty"),
        (.command(["exit 3"]), "password_command exit: ended with status 3"),
        (
            .command(["no-such-program-here", "x"]),
            "password_command no-such-program-here: ended with status 127 (command not found)"
        ),
        (.command(["true", "x"]), "password_command true: its first line is empty"),
        (.command(["head", "-c", "5000", "/dev/zero"]), "at most 4096 bytes"),
        (.command(["cat", "/dev/zero"]), "its output is larger than 1048576 bytes"),
    ])
func passwordErrors(source: PasswordSource, message: String) async {
    await #expect {
        try await source.read(environment: [:])
    } throws: {
        "\($0)".contains(message)
    }
}

@Test("the errors of FileManager, which have another type than those of FileHandle, get the system's words too")
func systemReason() {
    let error = #expect(throws: (any Error).self) { try FileManager.default.contentsOfDirectory(atPath: "/dev/null") }
    #expect(error?.systemReason == "Not a directory")
}
