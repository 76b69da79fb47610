/// An endpoint that provides the extra data needed to diagnose a broker, such as past statistics, memory use and
/// certificates.
package protocol Surveying: Sendable {
    /// One queue with its consumers, and the broker's samples of its last ten minutes.
    /// - Throws: ``EndpointError/notFound(_:)`` if there is no such queue.
    func queueWithPast(_ id: QueueID) async throws(EndpointError) -> (queue: QueueInfo, past: KeptCounters)

    /// One queue with its consumers, and its samples of the last `span` seconds at intervals of `step` seconds.
    /// `timestamp` is that of the newest sample, in milliseconds on the broker's clock; nil without samples.
    /// - Throws: ``EndpointError/notFound(_:)`` if there is no such queue.
    func queueWithSamples(_ id: QueueID, span: Int, step: Int) async throws(EndpointError) -> (
        queue: QueueInfo, samples: KeptCounters, timestamp: Int?
    )

    /// Like ``queueWithPast(_:)`` for several queues in one request, but without their consumers and owners. They
    /// must fit into one ``BrokerReader/firstBatch(of:)``, and any of them may be missing from the result.
    func queuesWithPast(_ ids: [QueueID]) async throws(EndpointError) -> [(queue: QueueInfo, past: KeptCounters)]

    /// The samples of a channel's last ten minutes.
    /// - Throws: ``EndpointError/notFound(_:)`` if it is closed.
    func past(ofChannel name: String) async throws(EndpointError) -> KeptCounters

    /// The samples of a virtual host's last ten minutes.
    func past(ofVhost name: String) async throws(EndpointError) -> KeptCounters

    /// The samples of a node's memory, free disk space and file descriptors. A sample has the value 0 if it is from
    /// before the node started.
    func past(ofNode name: String) async throws(EndpointError) -> KeptCounters

    /// The size of a node's write-ahead log; nil without the node's Prometheus metrics, and before RabbitMQ 4.3.
    func writeAheadLog(ofNode name: String) async -> WriteAheadLog?

    /// What a node uses its memory for. This request is expensive on a node with many connections or queues.
    func memoryBreakdown(ofNode name: String) async throws(EndpointError) -> MemoryBreakdown

    /// The certificates of the answering node that expire within `days` days, or have expired; nil if the broker cannot
    /// tell.
    func certificates(expiringWithinDays days: Int) async throws(EndpointError) -> [ExpiringCertificate]?

    /// The refused logins of each running node and protocol; nil if the broker does not count them, or the user may not
    /// read them.
    func refusedLogins() async throws(EndpointError) -> [RefusedLogins]?

    /// The connections that a user has now, each with only its name, vhost, user and node. Unlike the general list of
    /// connections, the result includes those opened in the last few seconds.
    func connections(ofUser name: String) async throws(EndpointError) -> [ConnectionInfo]

    /// How many channels a connection has; nil if the broker does not say.
    /// - Throws: ``EndpointError/notFound(_:)`` if it is closed.
    func channelCount(ofConnection name: String) async throws(EndpointError) -> Int?

    /// The nodes that have an alarm, with no other figures. Unlike listing the nodes, this works for a user who has
    /// only the `management` tag.
    func alarmedNodes() async throws(EndpointError) -> [NodeInfo]

    func userLimits() async throws(EndpointError) -> [LimitInfo]

    /// The readers that use the stream protocol; nil without the plugin `rabbitmq_stream_management`.
    func streamReaders() async throws(EndpointError) -> [StreamReader]?

    /// The publishers that use the stream protocol; nil without the plugin `rabbitmq_stream_management`.
    func streamPublishers() async throws(EndpointError) -> [StreamPublisher]?
}

/// The counters and message counts that a broker has recorded for one object, at regular intervals.
package struct KeptCounters: Hashable, Sendable, Codable {
    /// Seconds between two samples, unless another step was requested.
    package static let step = 10
    /// How many seconds of samples are requested. Beyond this age, RabbitMQ keeps at most one sample per minute.
    package static let span = 600

    /// The samples of each metric, keyed by its name in the HTTP API, newest first. Samples that were taken at the same
    /// time have the same index.
    package var figures: [String: [Int]]

    /// The metrics in `figures` may have different numbers of samples.
    package init(figures: [String: [Int]]) { self.figures = figures }

    /// One sample of a metric, from 0 to ``QueueCounts/maxCount``. A metric that has too few repeats its oldest, and one
    /// that is missing is 0.
    package subscript(name: String, at index: Int) -> Int {
        let series = figures[name] ?? []
        let value = series.indices.contains(index) ? series[index] : series.last
        return min(max(value ?? 0, 0), QueueCounts.maxCount)
    }
}
