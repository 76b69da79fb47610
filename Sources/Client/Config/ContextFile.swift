import Foundation
import WarrenBasics
package import WarrenFiles
import WarrenProxy
import Yams

/// The named brokers from the user's YAML file:
///
/// ```yaml
/// contexts:
///   production:
///     urls: [https://mq-a.example, https://mq-b.example]   # or url: with one
///     amqp: amqps://mq-a.example?cacertfile=/etc/mq/ca.pem   # default: the listeners that the broker reports
///     metrics: [http://mq-a.example:15692, http://mq-b.example:15692]   # or off; default: the listeners too
///     metrics_user: scraper   # with metrics_password_file, _command or _env; sent only to those addresses
///     user: ops
///     password_command: [pass, show, mq]     # or password_file:, password_env:, and with mode 0600 password:
///     # or instead of both token_command:, token_file: or token_env:
///     cacertfile: ca.pem  # default: the authorities of the system
///     certfile: ops.pem   # with keyfile:, a certificate to show to the broker
///     keyfile: ops.key
///     proxy: socks5h://localhost:1080   # or http://…, or none; default: HTTPS_PROXY and its relatives
///     tunnel_command: ssh -N -D 1080 mq.example   # opens the port of the proxy, or else that of the address
///     log_command: [docker, logs, -f, --since=10m, mq]   # or a list of such lists, one for each node
///     decode_command: [protoc, --decode_raw]
///     color: red          # or yellow, green, blue
///     vhost: orders
///     read_only: false
///     locked: true        # default: locked unless the broker is on this machine
///     insecure: false     # true sends the password over plain HTTP to another machine
///     theme: high-contrast
///     refresh: 5          # seconds
///     patience: 60        # seconds for which a consumer may hold a message before that is a problem
///     lossy_queues: [prices, "metrics.*"]   # their dropped, expired and refused messages are muted
///     max_wait: {"payments.*": 30s}         # how long their messages may wait
///     accept: [unavailable-queues=mail.*]   # as `warren check --accept`
///     copies: false       # default: true, which allows safety copies of messages and the copy of a purge
/// ```
///
/// Only the address of a context is required. The file may also have a `notify` section (``Notify``). An unknown field
/// is an error that names the line and the field.
package struct ContextFile: Sendable {
    /// The contexts in the order of the file.
    package let contexts: [Context]
    /// How to notify the user of a new problem.
    package var notify = Notify()
    /// The path of the file, which errors mention.
    package let file: String

    /// The maximum number of contexts. The context list polls all of them at once, each over its own connections.
    private static let maxContexts = 200

    private static let contextFields = [
        "url", "urls", "amqp", "user", "password", "password_file", "password_command", "password_env", "vhost",
        "token_file", "token_command", "token_env", "cacertfile", "certfile", "keyfile", "color",
        "metrics", "read_only", "locked", "insecure", "theme", "refresh", "lossy_queues", "proxy", "tunnel_command",
        "copies", "patience", "max_wait", "accept", "metrics_user", "metrics_password", "metrics_password_file",
        "metrics_password_command", "metrics_password_env", "log_command", "decode_command",
    ]

    /// Reads the contexts from `path`, or by default from `$XDG_CONFIG_HOME/warren/config.yaml`. If the default file
    /// does not exist, there are no contexts.
    ///
    /// - Throws: If the file cannot be read, or has a wrong or unknown field.
    package static func load(path: String?, environment: [String: String]) throws(FileError) -> ContextFile {
        let namedFile = path.map { URL(filePath: $0) }
        guard let file = namedFile ?? YAMLFile.folder(environment)?.appending(path: "config.yaml") else {
            return ContextFile(contexts: [], file: "config.yaml")
        }
        let filePath = file.path(percentEncoded: false)
        if path == nil, !FileManager.default.fileExists(atPath: filePath) {
            return ContextFile(contexts: [], file: filePath)
        }
        let text = try TextFile.read(filePath)
        // If the mode is unknown, treat the file as readable by others.
        let mode = try? FileManager.default.attributesOfItem(atPath: filePath)[.posixPermissions] as? Int
        return try parse(text, file: file, mode: mode ?? 0o777, home: environment["HOME"])
    }

    /// Parses the text of a configuration file. `mode` is the file's POSIX permissions. `home` replaces `~/` in a path,
    /// and other relative paths start from the file's directory.
    static func parse(_ text: String, file: URL, mode: Int, home: String?) throws(FileError) -> ContextFile {
        let yaml = try YAMLFile(text, name: file.path(percentEncoded: false))
        guard let root = yaml.root else { return ContextFile(contexts: [], file: yaml.name) }
        let sections = try yaml.fields(of: root, at: nil, allowed: ["contexts", "notify"])
        var notify = Notify()
        if let node = sections["notify"] { notify = try Notify(node, in: yaml) }
        // YAML reads `contexts:` with nothing after it as an empty scalar.
        guard let list = sections["contexts"], list.scalar?.string != "" else {
            return ContextFile(contexts: [], notify: notify, file: yaml.name)
        }
        var contexts = try readContexts(list, in: yaml, file: file, mode: mode, home: home)
        // Collect the variables that hold any context's secret, to hide them from the notify and tunnel commands.
        let secretSources = contexts.flatMap { [$0.password, $0.token, $0.metricsLogin?.password] }
        for case .environment(let name)? in secretSources {
            notify.secretVariables.insert(name)
        }
        for index in contexts.indices { contexts[index].secretVariables = notify.secretVariables }
        return ContextFile(contexts: contexts, notify: notify, file: yaml.name)
    }

    /// Reads the `contexts` section, which maps each name to the fields of its context. See `parse` for the parameters.
    private static func readContexts(_ list: Node, in yaml: YAMLFile, file: URL, mode: Int, home: String?)
        throws(FileError) -> [Context]
    {
        var contexts: [Context] = []
        for field in try yaml.fields(of: list, at: "contexts", expected: "names of contexts") {
            let hasBadCharacter = field.name.contains {
                $0.isWhitespace || !$0.unicodeScalars.allSatisfy(\.isPrintable)
            }
            guard !field.name.isEmpty, !hasBadCharacter else {
                throw yaml.error(field.key, "contexts", "a name without spaces is expected")
            }
            let reader = ContextReader(
                yaml: yaml, path: "contexts." + field.name,
                given: try yaml.fields(of: field.value, at: "contexts." + field.name, allowed: contextFields),
                home: home, folder: file.deletingLastPathComponent())
            contexts.append(try reader.context(named: field.name, node: field.key, mode: mode))
        }
        guard contexts.count <= maxContexts else {
            throw yaml.error(list, "contexts", "at most \(maxContexts) contexts are allowed")
        }
        return contexts
    }

    /// Looks up a context by its name.
    ///
    /// - Throws: If no context has this name. The error lists the known names.
    package func context(named name: String) throws(FileError) -> Context {
        if let context = contexts.first(where: { $0.name == name }) { return context }
        throw FileError(file: file, reason: "there is no context '\(name)'; \(offer)")
    }

    /// What the file has instead of a context that was not found.
    private var offer: String {
        if !contexts.isEmpty { return "the contexts are " + contexts.map(\.name).joined(separator: ", ") }
        if FileManager.default.fileExists(atPath: file) { return "the file has no contexts" }
        let lookalike = URL(filePath: file).deletingPathExtension().appendingPathExtension("yml")
        guard FileManager.default.fileExists(atPath: lookalike.path(percentEncoded: false)) else {
            return "the file does not exist"
        }
        return "the file does not exist, so rename \(lookalike.lastPathComponent) to it"
    }
}

extension Unicode.Scalar {
    fileprivate var isPrintable: Bool {
        switch properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .unassigned: false
        default: true
        }
    }
}

/// Reads the fields of one context.
private struct ContextReader {
    let yaml: YAMLFile
    /// The context's position in the YAML document, such as "contexts.production", for error messages.
    let path: String
    /// The fields that the file sets for this context, by name.
    let given: [String: Node]
    let home: String?
    let folder: URL

    private static let refreshSeconds = 0.5...60
    private static let secretFields = [
        "password", "password_file", "password_command", "password_env", "token_file", "token_command", "token_env",
    ]

    /// Builds the context from its fields, and throws at the first invalid one. `node` is the context's name in the
    /// file, where a missing address is reported. `mode` is the file's POSIX permissions.
    func context(named name: String, node: Node, mode: Int) throws(FileError) -> Context {
        try checkLogin()
        let context = Context(
            name: name, urls: try urls(node), amqpURLs: try amqpURLs(), metricsURLs: try metricsURLs(),
            metricsLogin: try metricsLogin(mode: mode),
            user: try text("user"),
            password: try source(.password, mode: mode), token: try source(.token, mode: mode),
            authorities: try file("cacertfile"), certificate: try file("certfile"), key: try file("keyfile"),
            color: try color(), vhost: try text("vhost"),
            isReadOnly: try flag("read_only") ?? false, isLocked: try flag("locked"),
            isInsecure: try flag("insecure") ?? false, theme: try text("theme"),
            refresh: try refresh(), patience: try patience(), lossyQueues: try lossyQueues(), maxWaits: try maxWaits(),
            acceptedRisks: try acceptedRisks(), allowsCopies: try flag("copies") ?? true,
            proxies: try proxies(mode: mode),
            tunnelCommand: try command("tunnel_command", example: "[ssh, -N, -L, '15673:localhost:15672', mq.example]")
                ?? [],
            logWords: try logWords(), decodeWords: try decodeWords())
        if let node = given["tunnel_command"], context.tunnelPorts.management.isEmpty {
            throw yaml.error(
                node, path + ".tunnel_command",
                "with a tunnel, the address must point to the tunnel's local port, such as http://localhost:15673")
        }
        return context
    }

    /// The value of a Boolean field; nil if the field is not set.
    private func flag(_ field: String) throws(FileError) -> Bool? {
        guard let node = given[field] else { return nil }
        return try yaml.flag(node, at: "\(path).\(field)")
    }

    /// The program and arguments in a field, or its single text for a shell; nil if the field is not set. The error for
    /// an invalid value shows `example`.
    private func command(_ field: String, example: String) throws(FileError) -> [String]? {
        guard let node = given[field] else { return nil }
        guard let words = yaml.texts(of: node), !words.isEmpty else {
            throw yaml.error(node, "\(path).\(field)", "a command is expected, such as \(example)")
        }
        return words.map(\.text)
    }

    /// One command, or a list with one list of words for each node.
    private func logWords() throws(FileError) -> [[String]] {
        let example = "[docker, logs, -f, --since=10m, mq]"
        guard let node = given["log_command"] else { return [] }
        let items = node.sequence.map(Array.init) ?? []
        let isForEachNode = items.contains { $0.sequence != nil }
        return try (isForEachNode ? items : [node]).map { item throws(FileError) in
            guard let words = yaml.texts(of: item), !words.isEmpty else {
                throw yaml.error(item, path + ".log_command", "a command is expected, such as \(example)")
            }
            return words.map(\.text)
        }
    }

    private func decodeWords() throws(FileError) -> [String] {
        let example = "[protoc, --decode_raw]"
        let words = try command("decode_command", example: example) ?? []
        if let node = given["decode_command"], node.scalar?.string.contains(" ") == true {
            throw yaml.error(node, path + ".decode_command", "it runs without a shell, so use a list: \(example)")
        }
        return words
    }

    private func text(_ field: String) throws(FileError) -> String? {
        guard let node = given[field] else { return nil }
        guard let text = node.scalar?.string, !text.isEmpty else {
            throw yaml.error(node, "\(path).\(field)", "a string is expected")
        }
        return text
    }

    /// The absolute path of the file that a field names; nil if the field is not set.
    private func file(_ field: String) throws(FileError) -> String? {
        guard let text = try text(field) else { return nil }
        if text.hasPrefix("~/"), let home { return home + text.dropFirst() }
        return URL(filePath: text, relativeTo: folder).path(percentEncoded: false)
    }

    private func color() throws(FileError) -> ContextColor? {
        guard let node = given["color"] else { return nil }
        guard let color = (node.scalar?.string).flatMap(ContextColor.init) else {
            let names = ContextColor.allCases.map(\.rawValue).joined(separator: ", ")
            throw yaml.error(node, path + ".color", "use one of \(names)")
        }
        return color
    }

    /// Throws if the fields for the login contradict each other, or if only one of `certfile` and `keyfile` is set.
    private func checkLogin() throws(FileError) {
        let givenSecrets = Self.secretFields.filter { given[$0] != nil }
        if givenSecrets.count > 1, let node = given[givenSecrets[0]] {
            throw yaml.error(
                node, "\(path).\(givenSecrets[0])", "only one of \(givenSecrets.joined(separator: ", ")) is allowed")
        }
        let usesToken = givenSecrets.first?.hasPrefix("token") ?? false
        if usesToken, let node = given["user"] {
            throw yaml.error(node, path + ".user", "leave it out: the broker takes the user from the token")
        }
        if let node = given["certfile"], given["keyfile"] == nil {
            throw yaml.error(node, path + ".certfile", "keyfile is missing")
        }
        if let node = given["keyfile"], given["certfile"] == nil {
            throw yaml.error(node, path + ".keyfile", "certfile is missing")
        }
    }

    /// The management URLs from `url` or `urls`. If neither is set, the error points at the line of `contextNode`.
    private func urls(_ contextNode: Node) throws(FileError) -> [String] {
        if let urlsNode = given["urls"], given["url"] != nil {
            throw yaml.error(urlsNode, path + ".urls", "give 'url' or 'urls', not both")
        }
        let field = given["urls"] == nil ? "url" : "urls"
        guard let node = given[field] else {
            throw yaml.error(contextNode, path + ".url", "the address is missing, such as https://mq.example")
        }
        guard let texts = yaml.texts(of: node), !texts.isEmpty else {
            throw yaml.error(node, "\(path).\(field)", "an address or a list of them is expected")
        }
        for (text, node) in texts { try checkURL(text, node, field, schemes: ["http", "https"]) }
        return texts.map(\.text)
    }

    private func amqpURLs() throws(FileError) -> [String] {
        guard let node = given["amqp"] else { return [] }
        guard let texts = yaml.texts(of: node), !texts.isEmpty else {
            throw yaml.error(node, path + ".amqp", "an address or a list of them is expected")
        }
        for (text, node) in texts { try checkURL(text, node, "amqp", schemes: ["amqp", "amqps"]) }
        return texts.map(\.text)
    }

    private func metricsURLs() throws(FileError) -> [String] {
        guard let node = given["metrics"] else { return [] }
        guard let texts = yaml.texts(of: node), !texts.isEmpty else {
            throw yaml.error(node, path + ".metrics", "an address, a list of them, or off is expected")
        }
        if texts.map(\.text) == ["off"] { return ["off"] }
        for (text, node) in texts { try checkURL(text, node, "metrics", schemes: ["http", "https"]) }
        return texts.map(\.text)
    }

    /// Throws unless `text` is a URL with one of the schemes, a host and no login. The error names `field`, and the
    /// line of `node`.
    private func checkURL(_ text: String, _ node: Node, _ field: String, schemes: [String]) throws(FileError) {
        let parts = URLComponents(string: text)
        guard let parts, schemes.contains(parts.scheme?.lowercased() ?? ""), parts.host?.isEmpty == false else {
            throw yaml.error(node, "\(path).\(field)", "this is not an \(schemes.joined(separator: " or ")) address")
        }
        // The address is shown and logged, and others may read the file, so it must not contain a password.
        guard parts.user == nil, parts.password == nil else {
            throw yaml.error(node, "\(path).\(field)", "remove the login; use 'user' and 'password_file'")
        }
    }

    /// Where the password or the token comes from, based on the field that is set; nil if no field is set. A
    /// password that is written in the file itself is accepted only if `mode` keeps other users out.
    private func source(_ secret: PasswordSource.Secret, prefix: String = "", mode: Int) throws(FileError)
        -> PasswordSource?
    {
        let fields = Self.secretFields.filter { $0.hasPrefix(secret.rawValue) }.map { prefix + $0 }
        guard let field = fields.first(where: { given[$0] != nil }) else { return nil }
        if field.hasSuffix("_command") {
            return try command(field, example: "[pass, show, mq]").map(PasswordSource.command)
        }
        if field.hasSuffix("_env") { return try text(field).map(PasswordSource.environment) }
        if field.hasSuffix("_file") { return try file(field).map(PasswordSource.file) }
        guard let text = try text(field) else { return nil }
        try checkPrivate(mode, field, otherwise: "use \(field)_file, \(field)_command or \(field)_env")
        return .plain(text)
    }

    /// - Throws: Unless the user, one source of the password and the addresses are all given, or no login is.
    private func metricsLogin(mode: Int) throws(FileError) -> MetricsLogin? {
        let passwordFields = given.keys.filter { $0.hasPrefix("metrics_password") }.sorted()
        guard let field = passwordFields.first ?? given["metrics_user"].map({ _ in "metrics_user" }),
            let node = given[field]
        else { return nil }
        guard let user = try text("metrics_user"), passwordFields.count == 1,
            let password = try source(.password, prefix: "metrics_", mode: mode)
        else {
            throw yaml.error(
                node, "\(path).\(field)", "give metrics_user and one password, such as metrics_password_file")
        }
        guard !(try metricsURLs()).isEmpty else {
            throw yaml.error(node, "\(path).\(field)", "a login is sent only to the addresses in 'metrics'; add them")
        }
        return MetricsLogin(user: user, password: password)
    }

    /// Throws if `field`, which holds a password, is set in a file that other users have access to.
    private func checkPrivate(_ mode: Int, _ field: String, otherwise advice: String) throws(FileError) {
        let isOpenToOthers = mode & 0o077 != 0
        guard isOpenToOthers, let node = given[field] else { return }
        let octal = String(mode & 0o777, radix: 8)
        throw yaml.error(
            node, "\(path).\(field)", "other users can read this file (mode \(octal)); make it 600, or \(advice)")
    }

    /// The rules from the `proxy` field; without it, the environment decides. A proxy URL with a login is accepted only
    /// if `mode` keeps other users out of the file.
    private func proxies(mode: Int) throws(FileError) -> ProxyRules {
        guard let node = given["proxy"], let text = try text("proxy") else { return .environment }
        guard text != "none" else { return .direct }
        // Without its scheme, a word such as "off" would be mistaken for a host.
        guard text.contains("://") else {
            throw yaml.error(node, path + ".proxy", "use http://host:port, socks5h://host:port or none")
        }
        let proxy: ProxyServer
        do { proxy = try ProxyServer(text) } catch { throw yaml.error(node, path + ".proxy", error.description) }
        if proxy.login != nil { try checkPrivate(mode, "proxy", otherwise: "set the proxy in HTTPS_PROXY") }
        return .always(proxy)
    }

    private func lossyQueues() throws(FileError) -> [String] {
        guard let node = given["lossy_queues"] else { return [] }
        guard let names = try yaml.names(of: node, at: path + ".lossy_queues") else {
            throw yaml.error(node, path + ".lossy_queues", "the name of a queue or a list of them is expected")
        }
        return names
    }

    private func acceptedRisks() throws(FileError) -> [AcceptedRisk] {
        guard let node = given["accept"] else { return [] }
        let error = yaml.error(node, path + ".accept", "use a list of " + AcceptedRisk.expected())
        guard let names = try yaml.names(of: node, at: path + ".accept") else { throw error }
        return try names.map { name throws(FileError) in
            guard let risk = AcceptedRisk(name) else { throw error }
            return risk
        }
    }

    private func maxWaits() throws(FileError) -> [MaxWait] {
        guard let node = given["max_wait"] else { return [] }
        let fields = try yaml.fields(
            of: node, at: path + ".max_wait",
            expected: #"names of queues with their limits, such as {"payments.*": 30s}"#)
        return try fields.map { field throws(FileError) in
            guard let limit = MaxWait(pattern: field.name, limit: field.value.string ?? "") else {
                throw yaml.error(field.value, "\(path).max_wait.\(field.name)", MaxWait.expected)
            }
            return limit
        }
    }

    private func patience() throws(FileError) -> Double? {
        guard let node = given["patience"] else { return nil }
        return try yaml.seconds(node, at: path + ".patience", in: Context.patienceRange)
    }

    private func refresh() throws(FileError) -> Duration? {
        guard let node = given["refresh"] else { return nil }
        let seconds = try yaml.seconds(node, at: path + ".refresh", in: Self.refreshSeconds)
        return .milliseconds(Int((seconds * 1000).rounded()))
    }
}
