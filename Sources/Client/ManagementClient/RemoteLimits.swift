/// The timeouts, the reply size limit and the number of concurrent requests of a remote endpoint.
package struct RemoteLimits: Hashable, Sendable {
    /// Time to open the connection, TLS included.
    package var connectTimeout: Duration
    /// The time limit for a request until its reply is complete, including any wait for a free connection.
    package var requestTimeout: Duration
    /// The size limit for a reply, in bytes. RabbitMQ's list of 10,000 queues has 14 MB.
    package var maxReplySize: Int
    /// How many reads may be in flight at once.
    var connections = Self.readsInFlight

    /// The default size limit for a reply: 64 MiB.
    package static let defaultLargestReply = 64 << 20
    /// The maximum number of reads in flight on one endpoint. Further reads wait for their turn. The monitor sends
    /// fewer reads to a busy broker.
    package static let readsInFlight = 12
    /// The maximum number of requests in flight that change the broker.
    static let changesInFlight = 2
    /// The size in bytes above which a request is split if it can be. By default nginx accepts 1 MiB, and RabbitMQ 10 MB.
    static let maxRequestSize = 1_000_000
    /// How many bytes of an error's body are read.
    static let maxErrorBodySize = 64 << 10
    /// How many characters of the `reason` in a broker's error reply are shown.
    static let maxReasonLength = 300

    /// Creates limits. The default timeouts are short enough for a user who is waiting for the reply.
    package init(
        connectTimeout: Duration = .seconds(5), requestTimeout: Duration = .seconds(20),
        maxReplySize: Int = RemoteLimits.defaultLargestReply
    ) {
        self.connectTimeout = connectTimeout
        self.requestTimeout = requestTimeout
        self.maxReplySize = maxReplySize
    }
}
