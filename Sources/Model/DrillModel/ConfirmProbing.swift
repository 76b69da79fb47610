package import WarrenManagementModel

/// Measures outages as clients experience them. It publishes numbered messages through each node into small queues of
/// its own, and consumes them. The monitor has no AMQP client, so its caller provides the probe.
package protocol ConfirmProbing: Sendable {
    /// Runs until the task is cancelled, and then deletes its queues. The last report says that it has ended.
    ///
    /// - Parameters:
    ///   - name: The vhost of the queues, and the prefix of their names.
    ///   - origin: Time 0 of the reports.
    func run(_ name: QueueID, origin: ContinuousClock.Instant, report: @escaping @Sendable (ProbeReading) -> Void) async
}

/// What a probe has measured. Times are milliseconds.
package struct ProbeReading: Hashable, Sendable, Codable {
    /// The prefix of the names of all probes.
    package static let prefix = "warren.probe."
    /// The time between two messages from one node to one queue.
    package static let interval = Duration.milliseconds(100)
    /// After this time without a consumer the broker deletes the queues of a probe that was killed.
    package static let expiry = Duration.seconds(300)

    /// The time from one confirm to the next, if that is longer than three times the ``interval``.
    package struct Outage: Hashable, Sendable, Codable {
        /// The time of the last confirm before the outage.
        package var from: Double
        /// The time of the first confirm after the outage; nil while it lasts.
        package var to: Double?

        package init(from: Double, to: Double? = nil) {
            self.from = from
            self.to = to
        }
    }

    /// A node through which the probe publishes, or one of its queues.
    package struct Line: Hashable, Sendable, Codable {
        /// The name of the queue or the node. If a node's name is not known, this is its AMQP address.
        package var name: String
        /// The outages, oldest first. A node has one when any queue gives no confirm through it. A queue has one when
        /// it gives no confirm through any node.
        package var outages: [Outage]
        /// Why the probe has no connection to a node.
        package var trouble: String?

        package init(name: String, outages: [Outage] = [], trouble: String? = nil) {
            self.name = name
            self.outages = outages
            self.trouble = trouble
        }
    }

    /// The vhost of the queues, and the prefix of their names.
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
    /// Confirmed messages that are overdue but may still arrive, because an unavailable node may hold them.
    package var awaited = 0
    /// Deliveries of a message that was delivered before.
    package var duplicated = 0
    /// Whether the probe has stopped publishing.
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
