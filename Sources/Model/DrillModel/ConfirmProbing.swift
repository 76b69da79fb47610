package import WarrenManagementModel

/// A probe that measures outages as clients experience them. It publishes numbered messages through each node into
/// small queues of its own, and consumes them. The `Monitor` module has no AMQP client, so it is given the probe
/// through this protocol.
package protocol ConfirmProbing: Sendable {
    /// Runs until the task is cancelled, and then deletes its queues. The last report says that it has ended.
    ///
    /// - Parameters:
    ///   - name: The vhost of the queues, and the prefix of their names.
    ///   - origin: The instant from which the times in the reports are counted.
    ///   - report: Called repeatedly with the measurements so far.
    func run(_ name: QueueID, origin: ContinuousClock.Instant, report: @escaping @Sendable (ProbeReading) -> Void) async
}

/// What a probe has measured.
package struct ProbeReading: Hashable, Sendable, Codable {
    /// The prefix of the names of all probes.
    package static let prefix = OwnObjects.probePrefix
    /// How often the probe publishes a message through each node to each of its queues.
    package static let interval = Duration.milliseconds(100)
    /// The `x-expires` of the probe's queues, so that the broker deletes them if the probe's process is killed.
    package static let expiry = Duration.seconds(300)

    /// A gap between two confirms that is longer than three times the ``interval``.
    package struct Outage: Hashable, Sendable, Codable {
        /// The time of the last confirm before the outage.
        package var from: Milliseconds
        /// The time of the first confirm after the outage; nil while it lasts.
        package var to: Milliseconds?

        package init(from: Milliseconds, to: Milliseconds? = nil) {
            self.from = from
            self.to = to
        }
    }

    /// The measurements for one of the probe's queues, or for one node through which it publishes.
    package struct Line: Hashable, Sendable, Codable {
        /// The name of the queue or the node. If a node's name is not known, this is its AMQP address.
        package var name: String
        /// The outages, oldest first. A node has an outage while publishes through it to at least one queue go
        /// unconfirmed. A queue has an outage while publishes to it go unconfirmed through every node.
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
    /// When the probe began to publish.
    package var start: Milliseconds
    /// The time of this reading.
    package var end: Milliseconds
    /// The measurements for each node. Empty until the queues are declared.
    package var nodes: [Line] = []
    /// The measurements for each of the probe's queues. There is one queue for each node, in the order of `nodes`.
    package var queues: [Line] = []
    package var confirmed = 0
    /// The number of confirmed messages that are still undelivered ten seconds after their confirm, and ten seconds
    /// after the last outage.
    package var lost = 0
    /// Confirmed messages that are overdue but may still arrive, because an unavailable node may hold them.
    package var awaited = 0
    /// Deliveries of a message that was delivered before.
    package var duplicated = 0
    /// Whether the probe has stopped publishing.
    package var hasEnded = false
    /// Why the probe could not start, or could not delete its queues.
    package var failure: String?

    /// How many of the probe's messages were confirmed, lost and duplicated. Nil until its queues are declared.
    package var counts: ClusterTimeline.Clients? {
        let hasDeclaredQueues = !nodes.isEmpty
        guard hasDeclaredQueues else { return nil }
        return ClusterTimeline.Clients(confirmed: confirmed, lost: lost, duplicated: duplicated)
    }

    /// The reading of a probe that has measured nothing yet.
    package init(_ name: QueueID, at time: Milliseconds) {
        self.name = name
        start = time
        end = time
    }
}
