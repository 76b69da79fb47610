import WarrenManagementModel

/// Which queues had consumers and steady traffic, and which disruptions they have yet to recover from. It is part of
/// the ``Knowledge`` that a later run starts from.
struct RecoveryMemory: Sendable, Codable {
    struct Queue: Sendable, Codable {
        var activities: [Activity.Kind: Activity] = [:]
        var type: QueueType?
        /// The number of its bindings. It is kept only for a queue with traffic.
        var bindings: Int?
        /// The sum of its counters.
        var counterSum = 0
        /// When it was first missing from the list of queues; nil while it is listed.
        var deletedAt: Seconds?

        mutating func disrupt(by disruption: Disruption, where isConcerned: (Activity) -> Bool = { _ in true }) {
            for activity in activities.values where isConcerned(activity) {
                activities[activity.kind]?.disrupt(by: disruption)
            }
        }
    }

    /// No further queue is remembered once there are this many.
    static let maxQueues = 1_000

    var queues: [QueueID: Queue] = [:]
    /// The nodes that were last seen not to serve clients.
    var failedNodes: Set<String> = []

    /// Adds `offset` to each of its times.
    mutating func shift(by offset: Seconds) {
        for (id, queue) in queues {
            queues[id]?.deletedAt? += offset
            for kind in queue.activities.keys { queues[id]?.activities[kind]?.shift(by: offset) }
        }
    }
}
