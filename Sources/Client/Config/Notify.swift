import Yams

/// How the console notifies the user of a new problem. This is the `notify` section of the configuration.
///
/// ```yaml
/// notify:
///   command: [mail, -s, RabbitMQ, ops@example.org]   # program and arguments; no shell reads them
///   timeout: 10     # seconds for the command
///   bell: false     # default: true unless there is a command
/// ```
package struct Notify: Hashable, Sendable {
    /// Whether the terminal's bell rings.
    package var ringsBell = true
    /// The program to run, and its arguments; empty for none.
    package var command: [String] = []
    /// After this time the command is killed.
    package var timeout: Duration = .seconds(10)

    /// The environment variables that hold passwords or tokens. They are hidden from the command.
    package var secretVariables: Set<String> = ["WARREN_PASSWORD"]

    /// The default, which only rings the bell.
    package init() {}

    /// Whether the bell or a command is on.
    package var isOn: Bool { ringsBell || !command.isEmpty }
}

extension Notify {
    private static let timeoutSeconds = 1.0...30
    init(_ node: Node, in yaml: YAMLFile) throws(FileError) {
        self.init()
        let given = try yaml.fields(of: node, at: "notify", allowed: ["bell", "command", "timeout"])
        if let node = given["command"] {
            guard node.sequence != nil, let words = yaml.texts(of: node), !words.isEmpty else {
                throw yaml.error(
                    node, "notify.command", "a list of program and arguments is expected, such as [logger, -t, warren]")
            }
            command = words.map(\.text)
        }
        ringsBell = given["bell"] == nil ? command.isEmpty : try yaml.flag(given["bell"], at: "notify.bell")
        if let node = given["timeout"] {
            guard let seconds = node.float, Self.timeoutSeconds.contains(seconds) else {
                throw yaml.error(node, "notify.timeout", "use 1 to 30 seconds")
            }
            timeout = .seconds(seconds)
        }
    }
}
