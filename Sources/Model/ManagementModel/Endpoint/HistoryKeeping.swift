/// An endpoint whose broker keeps past samples of its statistics (``EndpointCapabilities/keepsHistory``).
package protocol HistoryKeeping: Sendable {
    /// The samples of about the last minute, oldest first; empty if the broker has none.
    /// - Throws: ``EndpointError/notFound(_:)`` if there is no such object.
    func keptSamples(of subject: ChartSubject) async throws(EndpointError) -> [KeptSample]
}

/// The object whose statistics a chart shows.
package enum ChartSubject: Hashable, Sendable {
    /// The whole broker, with charts of the last day.
    case overview
    case queue(QueueID)
    case exchange(ObjectID)
    /// A client connection, by its name.
    case connection(String)
    /// A channel, by its name.
    case channel(String)
    /// A node, by its name.
    case node(String)
    /// A queue, with charts of the last hour instead of the last minute.
    case queueHour(QueueID)

    /// The queue that the charts are about; nil for any other kind of object.
    package var queue: QueueID? {
        switch self {
        case .queue(let id), .queueHour(let id): id
        default: nil
        }
    }
}

/// The figures that a broker recorded at one earlier moment.
package struct KeptSample: Hashable, Sendable {
    /// A figure; the raw value is its name in RabbitMQ's HTTP API.
    package enum Figure: String, Hashable, Sendable, CaseIterable {
        case ready = "messages_ready"
        case unacknowledged = "messages_unacknowledged"
        /// A node's memory, bytes.
        case memory = "mem_used"
        /// A node's free disk space, bytes.
        case freeDisk = "disk_free"
        /// Publishes per second.
        case publish
        /// Confirms per second.
        case confirm
        /// Deliveries per second.
        case deliver = "deliver_get"
        /// Acknowledgements per second.
        case ack
        /// Redeliveries per second.
        case redeliver
        /// Unroutable messages returned per second.
        case returned = "return_unroutable"
        /// Unroutable messages dropped per second.
        case dropped = "drop_unroutable"
        /// Messages per second into an exchange.
        case publishIn = "publish_in"
        /// Messages per second out of an exchange.
        case publishOut = "publish_out"
        /// Bytes per second that a connection received.
        case received = "recv_oct"
        /// Bytes per second that a connection sent.
        case sent = "send_oct"
    }

    /// How old the sample was when the broker replied.
    package var age: Duration
    /// The figures that the broker recorded at that moment.
    package var figures: [Figure: Double]

    package init(age: Duration, figures: [Figure: Double]) {
        self.age = age
        self.figures = figures
    }
}
