package import WarrenManagementModel

/// An event after which the clients of a queue must reconnect, subscribe again or be restarted.
struct Disruption: Equatable, Sendable, Codable {
    enum Event: Equatable, Sendable, Codable {
        case unbinding
        /// The value is the client's name.
        case closedConnection(String)
        case deletion
        case nodeFailure(String)
        case conversion(to: QueueType)

        /// An event can look like those of a lower rank. For example, a conversion deletes the queue, and a deletion
        /// removes its bindings.
        var rank: Int {
            switch self {
            case .unbinding: 0
            case .closedConnection: 1
            case .deletion: 2
            case .nodeFailure: 3
            case .conversion: 4
            }
        }

        var isNodeFailure: Bool { if case .nodeFailure = self { true } else { false } }
    }

    /// Clients may seem to stop this long before an event, because the lists are read at different times.
    private static let leadTime: Seconds = 30
    /// The operator stops the clients before a conversion, and may do so this long in advance.
    private static let conversionLeadTime: Seconds = 1_800

    var event: Event
    /// When the queue was last seen undisturbed.
    var began: Seconds
    /// When the queue was first seen to be usable again.
    var ended: Seconds
    /// False if it happened between two runs of Warren, at an unknown time from ``began`` to ``ended``.
    var isTimeKnown = true

    /// Clients that stopped before this time did so for another reason.
    var earliestEffect: Seconds {
        if case .conversion = event { began - Self.conversionLeadTime } else { began - Self.leadTime }
    }

    /// From when the clients could have returned. An event between two runs is dated early, because a short check could
    /// otherwise never report it.
    var recoveryStart: Seconds { isTimeKnown ? ended : began }
}

/// A change that Warren itself has made. The lists may never show it: a queue can be back before the next reading, and
/// a closed connection looks like one that has left.
package enum Intervention: Hashable, Sendable, Codable {
    case deletedQueue(QueueID)
    case purgedQueue(QueueID)
    /// The value is the broker's name of the connection.
    case closedConnection(String)
    /// How many messages each of Warren's moves has acknowledged in a queue, the oldest move first. It replaces the
    /// earlier counts of that queue.
    case acknowledged(QueueID, counts: [Int])
}
