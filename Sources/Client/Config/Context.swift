package import WarrenBasics
package import WarrenProxy

/// A named broker from the configuration file: its addresses, its user and its limits.
package struct Context: Hashable, Sendable {
    /// The name for `--context` and `:unlock`.
    package var name: String
    /// Management URLs of the nodes, without user and password; never empty.
    package var urls: [String]
    /// AMQP URLs of the nodes, without user and password; if empty, the listeners that the broker reports are used.
    package var amqpURLs: [String] = []
    /// URLs of the Prometheus endpoints of the nodes, or only "off"; if empty, the broker's listeners are used.
    package var metricsURLs: [String] = []
    /// The login for ``metricsURLs``, if they require one.
    package var metricsLogin: MetricsLogin?
    /// The user's name; `nil` to take it from the environment.
    package var user: String?
    /// Where the password comes from; `nil` to take it from the environment.
    package var password: PasswordSource?
    /// Where an access token comes from. If set, the token is used instead of a user and a password.
    package var token: PasswordSource?
    /// The PEM file of the authorities that sign the broker's certificate; `nil` for those of the system.
    package var authorities: String?
    /// The PEM file of a certificate to show to the broker.
    package var certificate: String?
    /// The PEM file of that certificate's private key.
    package var key: String?
    /// The colour in which the context's name is shown.
    package var color: ContextColor?
    /// The vhost that the console shows when it starts; `nil` for all vhosts.
    package var vhost: String?
    /// Whether Warren refuses all actions that would change something on the broker.
    package var isReadOnly: Bool
    /// Whether the context opens locked; if `nil`, it is locked only when the broker is on another machine.
    package var isLocked: Bool?
    /// Whether the password may go over plain HTTP to another machine.
    package var isInsecure: Bool
    /// The name or the path of the theme that the console starts with.
    package var theme: String?
    /// The time between two refreshes of the console.
    package var refresh: Duration?
    /// The allowed values of ``patience``, in seconds.
    package static let patienceRange = 2.0...300
    /// How many seconds a consumer may hold a message before Warren reports that as a problem.
    package var patience: Double?
    /// Queues that are expected to drop messages, so that this is not reported as a problem. In a name, `*` stands for
    /// any text.
    package var lossyQueues: [String] = []
    /// How long messages may wait in the queues whose names match a pattern, in the order of the file.
    package var maxWaits: [MaxWait] = []
    /// The risks that do not keep `warren check --safe-to-stop` from saying yes.
    package var acceptedRisks: [AcceptedRisk] = []
    /// Whether Warren may save messages to disk without being asked, as it does for safety copies and before a purge.
    package var allowsCopies = true
    /// Which proxy the connections use.
    package var proxies = ProxyRules.environment
    /// The command that opens a ``Tunnel`` to the broker, such as `ssh`; empty if there is none. It is either a program
    /// followed by its arguments, or a single string that a shell runs.
    package var tunnelCommand: [String] = []
    /// The commands that print the logs of the nodes, each in the form of ``tunnelCommand``.
    var logWords: [[String]] = []
    /// The program and the arguments of ``decodeCommand``; empty if there is none.
    var decodeWords: [String] = []
    /// The environment variables that hold the passwords and tokens of any context. They are hidden from the context's
    /// commands.
    var secretVariables = Notify().secretVariables

    /// How long ``decodeCommand`` may take for one message.
    private static let decodeLimit = Duration.seconds(5)

    /// The command that turns a message's body into text. It runs without a shell.
    package var decodeCommand: UserCommand? {
        guard !decodeWords.isEmpty else { return nil }
        var command = UserCommand(words: decodeWords, limit: Self.decodeLimit)
        command.explainsFailure = true
        return withoutSecrets(command)
    }

    /// The commands that keep printing the logs of the nodes.
    package var logCommands: [UserCommand] { logWords.map(backgroundCommand) }

    /// A command for a ``BackgroundProcess``, which has no time limit.
    func backgroundCommand(_ words: [String]) -> UserCommand {
        withoutSecrets(UserCommand(words: UserCommand.program(for: words), limit: .zero))
    }

    private func withoutSecrets(_ command: UserCommand) -> UserCommand {
        var command = command
        for name in secretVariables { command.variables.updateValue(nil, forKey: name) }
        return command
    }
}

/// A user of the Prometheus endpoints, which hosted brokers require.
package struct MetricsLogin: Hashable, Sendable {
    package let user: String
    package let password: PasswordSource
}

/// The colour that marks a context. The theme decides the shade.
package enum ContextColor: String, CaseIterable, Sendable {
    case red, yellow, green, blue
}

/// Where a password or a token comes from.
package enum PasswordSource: Hashable, Sendable {
    /// The first line of a file, by its absolute path.
    case file(String)
    /// The first line that a command prints. The command is a program followed by its arguments, or a single string
    /// that a shell runs.
    case command([String])
    /// A variable of the environment, by its name.
    case environment(String)
    /// The password itself, written in the configuration file. Only its owner may have access to that file.
    case plain(String)
}

extension PasswordSource: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// Describes where the password comes from. A plain password is masked.
    package var description: String { words(.password) }

    /// Describes the source for messages, in the terms of the configuration file, such as "password_env MQ_PASSWORD".
    /// `secret` says whether the source holds a password or a token. The secret itself is never included.
    func words(_ secret: Secret) -> String {
        switch self {
        case .file(let path): "\(secret.rawValue)_file \(path)"
        // Show only the program's name, because the arguments may contain a secret.
        case .command(let command): "\(secret.rawValue)_command \(Self.programName(of: command))"
        case .environment(let name): "\(secret.rawValue)_env \(name)"
        case .plain: "\(secret.rawValue) ***"
        }
    }

    private static func programName(of command: [String]) -> Substring {
        // A command for a shell is a single string, whose first word is the program.
        command.first?.prefix { !$0.isWhitespace } ?? ""
    }

    package var debugDescription: String { description }
    /// Exposes only the description, so that `dump` does not show a password.
    package var customMirror: Mirror { Mirror(self, children: ["source": description]) }
}
