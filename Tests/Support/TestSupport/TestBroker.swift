/// A broker that a test started: a RabbitMQ or a `warren serve`. It ends with the test.
public final class TestBroker: Sendable {
    /// Ports of its AMQP listeners on 127.0.0.1, one for each node.
    public let amqpPorts: [Int]
    /// Ports of its management listeners on 127.0.0.1, if it has any.
    public let httpPorts: [Int]
    private let process: ChildProcess
    /// Whether the process is a `guard.py`.
    private let isGuarded: Bool

    /// How long a broker may take to accept connections. A RabbitMQ first waits until those of other tests have started.
    private static let startDeadline = Duration.seconds(1800)

    private init(_ process: ChildProcess, isGuarded: Bool = false) async throws {
        self.process = process
        self.isGuarded = isGuarded
        let line = try await process.line(within: Self.startDeadline)
        let ready = ReadyLine(line)
        guard !ready.amqpPorts.isEmpty else {
            throw ChildEnded(command: "a broker", said: "unexpected first line: \(line)\n" + process.errorText)
        }
        amqpPorts = ready.amqpPorts
        httpPorts = ready.httpPorts
    }

    /// Starts a RabbitMQ of the test's own: one node, or a cluster of nodes named rabbit1@localhost and so on. Management
    /// is always among its plugins. With `data` it keeps its data there, so that another start with the same folder and
    /// ports is a restart. `config` has further lines of its `rabbitmq.conf`.
    public static func rabbitMQ(
        _ release: RabbitMQRelease = .v3_10, nodes: Int = 1, plugins: [String] = [], amqpPort: Int = 0,
        httpPort: Int = 0, config: [String] = [], data: String? = nil
    ) async throws -> TestBroker {
        let command = [
            Repository.python, Repository.script("rabbitmq.py"), "--release", release.rawValue, "--nodes", "\(nodes)",
            "--plugins", plugins.joined(separator: ","), "--amqp-port", "\(amqpPort)", "--http-port", "\(httpPort)",
        ]
        let options = config.flatMap { ["--config", $0] } + (data.map { ["--data", $0] } ?? [])
        return try await TestBroker(ChildProcess(command + options))
    }

    /// Starts `warren serve` on free ports. With `data` it keeps its data there, so that another start is a restart;
    /// without, nothing survives it.
    public static func warren(_ options: [String] = [], data: String? = nil) async throws -> TestBroker {
        let place = data.map { ["--data", $0] } ?? ["--ephemeral"]
        let command = [Repository.warren, "serve", "--amqp-port", "0", "--http-port", "0", "--segment-size", "1024"]
        return try await TestBroker(.guarded(command + place + options), isGuarded: true)
    }

    deinit {
        // A test whose broker has died fails with a timeout, which does not tell why.
        if !isGuarded, !process.isRunning, case let said = process.errorText, !said.isEmpty { print(said) }
    }

    /// Port of its first AMQP listener on 127.0.0.1.
    public var amqpPort: Int { amqpPorts[0] }

    /// Port of its first management listener on 127.0.0.1, if it has one.
    public var httpPort: Int? { httpPorts.first }

    /// The AMQP URI of the virtual host `/`.
    public var uri: String { "amqp://guest:guest@127.0.0.1:\(amqpPort)/%2F" }

    /// The URL of its management API; nil where it has none.
    public var managementURL: String? { httpPort.map { "http://127.0.0.1:\($0)" } }

    /// Whether the broker still runs.
    public var isRunning: Bool { process.isRunning }

    /// Kills the process of one node of a RabbitMQ cluster; the first is 1.
    public func killNode(_ number: Int) async throws {
        let answer = try await process.ask("kill \(number)", within: patience)
        guard answer == "killed \(number)" else { throw ChildEnded(command: "kill \(number)", said: answer) }
    }

    /// Ends the broker: a Warren in order, a RabbitMQ by SIGKILL.
    public func stop() { process.stop() }
}
