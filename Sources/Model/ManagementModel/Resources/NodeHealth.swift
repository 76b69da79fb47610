/// The certificate of a listener, as `/api/health/checks/certificate-expiration` reports it. The broker checks the file
/// on disk, which may differ from the certificate that it presents to clients.
package struct ExpiringCertificate: Hashable, Sendable, Codable {
    package var node: String
    package var port: Int?
    package var file: String
    /// When the certificate expires, in seconds since 1970; nil if the broker gives no date.
    package var expiresAt: Double?

    package init(node: String, port: Int?, file: String, expiresAt: Double?) {
        self.node = node
        self.port = port
        self.file = file
        self.expiresAt = expiresAt
    }
}

/// How many logins over one protocol a node has refused since it started: an item of `/api/auth/attempts/NODE`.
package struct RefusedLogins: Hashable, Sendable, Codable {
    package var node: String
    /// "amqp091", "amqp10", "mqtt", "http" …
    package var `protocol`: String
    package var count: Int

    package init(node: String, protocol: String, count: Int) {
        self.node = node
        self.protocol = `protocol`
        self.count = count
    }
}

/// The file in which a node keeps all recent traffic of its quorum queues. It is emptied only when it is full.
package struct WriteAheadLog: Hashable, Sendable, Codable {
    /// The file's current size, in bytes.
    package var size: Int
    /// The size at which it is full, in bytes; nil if the broker does not say.
    package var maxSize: Int?

    package init(size: Int, maxSize: Int?) {
        self.size = size
        self.maxSize = maxSize
    }
}

/// What a node's memory is used for: `/api/nodes/NAME?memory=true&binary=true`. To answer, the node inspects all its
/// processes.
package struct MemoryBreakdown: Hashable, Sendable, Decodable {
    /// The bytes used in each of RabbitMQ's memory categories, such as "quorum_queue_procs" and "binary".
    package var categories: [String: Int]
    /// The memory in Erlang binaries, which are mostly message bodies. The keys are the kinds of process that refer to
    /// them, and the values are bytes.
    package var binaries: [String: Int]

    package init(categories: [String: Int], binaries: [String: Int]) {
        self.categories = categories
        self.binaries = binaries
    }

    private enum CodingKeys: CodingKey { case memory, binary }

    /// - Throws: Unless the JSON is an object. If the broker reports no breakdown, the result is empty.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        categories = container.table(.memory).compactMapValues(\.byteCount)
        binaries = container.table(.binary).compactMapValues(\.byteCount)
    }
}

extension JSONValue {
    /// The value as a number of bytes; nil if it is negative, or so large that a sum could overflow.
    fileprivate var byteCount: Int? {
        guard let bytes = integerValue, (0...QueueCounts.maxCount).contains(bytes) else { return nil }
        return bytes
    }
}
