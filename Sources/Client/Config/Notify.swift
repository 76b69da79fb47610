import WarrenFiles
import WarrenProxy
import Yams

/// How the console and `warren watch` notify the user of a new problem. This is the `notify` section of the configuration.
///
/// ```yaml
/// notify:
///   command: [mail, -s, RabbitMQ, ops@example.org]   # program and arguments; no shell reads them
///   timeout: 10     # seconds for the command
///   bell: false     # default: true unless there is a command
///   ended: true     # `warren watch` also sends the end of a problem; default: false
/// ```
package struct Notify: Hashable, Sendable {
    package var ringsBell = true
    /// The program to run, and its arguments; empty for none.
    package var command: [String] = []
    /// How long the command may run before it is killed.
    package var timeout: Duration = .seconds(10)

    /// Whether `warren watch` also runs the command when a problem has ended.
    package var sendsEnds = false

    /// The environment variables that hold passwords or tokens. They are hidden from the command.
    package var secretVariables: Set<String> = ["WARREN_PASSWORD", "WARREN_FROM_PASSWORD"]

    /// The default, which only rings the bell.
    package init() {}

    package var isOn: Bool { ringsBell || !command.isEmpty }

    /// The changes that keep Warren's passwords out of the command's environment; nil removes a variable. A proxy keeps
    /// its address and loses its login.
    package func changesHidingSecrets(in environment: [String: String]) -> [String: String?] {
        var changes: [String: String?] = [:]
        for (name, address) in environment where ProxyRules.addressVariables.contains(name.lowercased()) {
            changes[name] = address.withoutLogin
        }
        for name in secretVariables { changes.updateValue(nil, forKey: name) }
        return changes
    }
}

extension Notify {
    private static let timeoutSeconds = 1.0...30

    /// Reads the `notify` section of the configuration.
    /// - Throws: If a field is unknown or has an invalid value.
    init(_ node: Node, in yaml: YAMLFile) throws(FileError) {
        self.init()
        let fields = try yaml.fields(of: node, at: "notify", allowed: ["bell", "command", "ended", "timeout"])
        if let node = fields["command"] {
            guard node.sequence != nil, let words = yaml.texts(of: node), !words.isEmpty else {
                throw yaml.error(
                    node, "notify.command", "a list of program and arguments is expected, such as [logger, -t, warren]")
            }
            command = words.map(\.text)
        }
        if let node = fields["bell"] {
            ringsBell = try yaml.flag(node, at: "notify.bell")
        } else {
            ringsBell = command.isEmpty
        }
        if let node = fields["ended"] { sendsEnds = try yaml.flag(node, at: "notify.ended") }
        if let node = fields["timeout"] {
            timeout = .seconds(try yaml.seconds(node, at: "notify.timeout", in: Self.timeoutSeconds))
        }
    }
}
