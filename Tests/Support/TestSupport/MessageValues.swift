internal import Foundation

/// Messages with headers of every type, published and compared by pika, so that any changed byte is found.
public struct MessageValues: Sendable {
    /// The result of comparing the messages.
    public struct Found: Decodable, Sendable {
        /// Number of missing messages.
        public let missing: Int
        /// Number of messages that are there more than once.
        public let twice: Int
        /// Number of messages that differ in any byte.
        public let changed: Int
        /// The first of these.
        public let first: String?
    }

    private let uri: String
    private let count: Int

    /// Describes `count` messages on a broker.
    public init(uri: String, count: Int) {
        self.uri = Clients.patient(uri)
        self.count = count
    }

    /// Declares a queue: quorum, classic or priority.
    public func declare(_ queue: String, type: String) throws { try run(["--declare", "\(queue)=\(type)"]) }

    /// Publishes the messages to a queue.
    public func fill(_ queue: String) throws { try run(["--fill", queue]) }

    /// Takes all messages out of a queue and compares them.
    public func takeOut(of queue: String) throws -> Found {
        try JSONDecoder().decode(Found.self, from: Data(try run(["--check", queue]).utf8))
    }

    @discardableResult
    private func run(_ options: [String]) throws -> String {
        try Command.output(
            [Repository.python, Repository.script("values.py"), "--uri", uri, "--count", "\(count)"] + options)
    }
}
