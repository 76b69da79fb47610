/// How long a remote endpoint may take and how much it may send.
package struct RemoteLimits: Hashable, Sendable {
    /// Time to open the connection, TLS included.
    package var connectTimeout: Duration
    /// Time for one whole request, from the first byte sent to the last received, waiting for a free connection
    /// included.
    package var requestTimeout: Duration
    /// The largest reply read, bytes. RabbitMQ's list of 10,000 queues has 14 MB.
    package var maxReplySize: Int
    /// How many reads may be in flight at once.
    var connections = Self.readsInFlight

    /// The largest reply unless told otherwise: 64 MiB.
    package static let defaultLargestReply = 64 << 20
    /// Reads in flight at once on one endpoint; more wait for their turn. The monitor sends fewer to a busy broker.
    package static let readsInFlight = 12
    /// The same for changes.
    static let changesInFlight = 2
    /// How much of an error's body is read, bytes.
    static let maxErrorBodySize = 64 << 10
    /// How much of a broker's reason is repeated, characters.
    static let maxReasonLength = 300

    /// Limits; the defaults suit a user who waits for the reply.
    package init(
        connectTimeout: Duration = .seconds(5), requestTimeout: Duration = .seconds(20),
        maxReplySize: Int = RemoteLimits.defaultLargestReply
    ) {
        self.connectTimeout = connectTimeout
        self.requestTimeout = requestTimeout
        self.maxReplySize = maxReplySize
    }
}
