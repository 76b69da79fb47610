internal import Foundation

/// Independent AMQP clients: amqp-tools and pika.
public enum Clients {
    /// A consumer that acknowledges nothing.
    public struct Holder: Decodable, Sendable {
        /// Messages ready beside those held.
        public let ready: Int
        /// Messages held.
        public let held: Int
        /// How many of these were flagged redelivered.
        public let redelivered: Int
        /// The client's own port, which is in the name of its connection.
        public let port: Int
    }

    /// Declares a queue with amqp-declare-queue.
    public static func declare(_ queue: String, durable: Bool = false, at uri: String) throws {
        _ = try Command.output(["amqp-declare-queue", "-u", uri, "-q", queue] + (durable ? ["-d"] : []))
    }

    /// Declares a quorum queue with pika: amqp-declare-queue knows no arguments.
    public static func declareQuorum(_ queue: String, at uri: String) throws {
        let script = """
            import pika, sys
            connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
            connection.channel().queue_declare(sys.argv[2], durable=True, arguments={"x-queue-type": "quorum"})
            connection.close()
            """
        _ = try Command.output([Repository.python, "-c", script, patient(uri), queue])
    }

    /// Publishes so many messages with amqp-publish, one line each.
    public static func publish(_ count: Int, to queue: String, at uri: String) throws {
        let lines = (1...count).map { "message \($0)\n" }.joined()
        _ = try Command.output(["amqp-publish", "-u", uri, "-r", queue, "-l"], input: Data(lines.utf8))
    }

    /// Starts a pika consumer that holds messages until its process is stopped; waits until it holds `count`.
    public static func hold(
        _ count: Int, of queue: String, prefetch: Int, at uri: String
    ) async throws -> (process: ChildProcess, holding: Holder) {
        let process = try ChildProcess(command(queue, uri, ["--prefetch", "\(prefetch)", "--count", "\(count)"]))
        let line = try await process.line(within: patience)
        return (process, try JSONDecoder().decode(Holder.self, from: Data(line.utf8)))
    }

    /// The message counts of a queue as pika sees them; throws if there is no such queue.
    public static func look(at queue: String, at uri: String) throws -> Holder {
        let line = try Command.output(command(queue, uri, []))
        return try JSONDecoder().decode(Holder.self, from: Data(line.utf8))
    }

    /// Waits until a queue has so many ready messages. RabbitMQ answers a look ahead of acks and requeues that came first.
    public static func wait(for queue: String, ready: Int, at uri: String) async throws {
        try await eventually("\(ready) ready in \(queue)") { try look(at: queue, at: uri).ready == ready ? true : nil }
    }

    /// Publishes one message to an exchange with amqp-publish.
    public static func publish(to exchange: String, key: String, at uri: String) throws {
        _ = try Command.output(["amqp-publish", "-u", uri, "-e", exchange, "-r", key, "-b", "by a client"])
    }

    /// Whether pika finds an exchange; with `type`, a durable one of this type.
    public static func exchangeExists(_ exchange: String, type: String? = nil, at uri: String) throws -> Bool {
        struct Answer: Decodable {
            let exists: Bool
        }
        var command = [
            Repository.python, Repository.script("exchange.py"), "--uri", patient(uri), "--exchange", exchange,
        ]
        if let type { command += ["--type", type] }
        return try JSONDecoder().decode(Answer.self, from: Data(try Command.output(command).utf8)).exists
    }

    /// A URI for pika, which by default gives up a connection after 15 seconds.
    public static func patient(_ uri: String) -> String {
        "\(uri)?socket_timeout=\(patience.components.seconds)&stack_timeout=\(patience.components.seconds)"
    }

    private static func command(_ queue: String, _ uri: String, _ options: [String]) -> [String] {
        [Repository.python, Repository.script("hold.py"), "--uri", patient(uri), "--queue", queue] + options
    }
}
