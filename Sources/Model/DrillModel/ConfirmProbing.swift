package import WarrenManagementModel

/// Measures what clients feel: publishes numbered messages through each node into small queues of its own, and consumes
/// them. The monitor contains no AMQP client, so its caller provides the probe.
package protocol ConfirmProbing: Sendable {
    /// Runs until the task is cancelled, and then deletes its queues. The last report says that it has ended.
    ///
    /// - Parameters:
    ///   - name: The vhost of the queues, and the beginning of their names.
    ///   - origin: Time 0 of the reports.
    func run(_ name: QueueID, origin: ContinuousClock.Instant, report: @escaping @Sendable (ProbeReading) -> Void) async
}

/// What a probe has measured. Times are milliseconds.
package struct ProbeReading: Hashable, Sendable, Codable {
    /// The names of all probes begin so.
    package static let prefix = "warren.probe."
    /// The time between two messages from one node to one queue.
    package static let interval = Duration.milliseconds(100)
    /// After this time without a consumer the broker deletes the queues of a probe that was killed.
    package static let expiry = Duration.seconds(300)

    /// The time from one confirm to the next, if that is longer than three times the ``interval``.
    package struct Outage: Hashable, Sendable, Codable {
        /// The last confirm before.
        package var from: Double
        /// The first confirm after; nil while none has come.
        package var to: Double?

        package init(from: Double, to: Double? = nil) {
            self.from = from
            self.to = to
        }
    }

    /// A node through which the probe publishes, or one of its queues.
    package struct Line: Hashable, Sendable, Codable {
        /// The name of the queue or the node. Of a node whose name is not known, the AMQP address.
        package var name: String
        /// Oldest first. For a node, when one of the queues gave no confirm through it. For a queue, when it gave none
        /// through any node.
        package var outages: [Outage]
        /// Why the probe has no connection to a node.
        package var trouble: String?

        package init(name: String, outages: [Outage] = [], trouble: String? = nil) {
            self.name = name
            self.outages = outages
            self.trouble = trouble
        }
    }

    /// The vhost of the queues, and the beginning of their names.
    package var name: QueueID
    /// When it began to publish.
    package var start: Double
    /// The time of this reading.
    package var end: Double
    /// Empty until the queues are declared.
    package var nodes: [Line] = []
    /// One for each node, in the same order.
    package var queues: [Line] = []
    /// Messages that were confirmed.
    package var confirmed = 0
    /// Confirmed messages that have not arrived, although every node has worked for ten seconds since.
    package var lost = 0
    /// Confirmed messages that are overdue, but may still come: a node that is away may hold them.
    package var awaited = 0
    /// Deliveries of a message that was delivered before.
    package var duplicated = 0
    /// Whether the probe publishes no more.
    package var hasEnded = false
    /// Why it could not begin, or could not delete its queues.
    package var failure: String?

    /// What became of its messages; nil until its queues are declared.
    package var counts: ClusterTimeline.Clients? {
        nodes.isEmpty ? nil : .init(confirmed: confirmed, lost: lost, duplicated: duplicated)
    }

    /// The reading of a probe that has measured nothing yet.
    package init(_ name: QueueID, at time: Double) {
        self.name = name
        start = time
        end = time
    }
}
