internal import WarrenAMQP

/// How the home of a new queue is chosen, from the argument `x-queue-master-locator` (RabbitMQ, "Classic Queue
/// Mirroring": queue leader location). The node that proposes the declaration chooses.
enum QueueLocator: String {
    /// The node that the client is connected to.
    case clientLocal = "client-local"
    /// The node with the fewest queues; if there are several, the one with the lowest number.
    case minMasters = "min-masters"
    /// Any node.
    case random

    static let argument = "x-queue-master-locator"

    /// Reads the locator from a queue's arguments. A missing or unknown value means `clientLocal`, as in RabbitMQ
    /// (`rabbit_queue_master_location_misc:get_location`, `rabbit_classic_queue:declare`). An exclusive queue is always
    /// on the node of its connection.
    init(_ settings: QueueDefinition) {
        let requested = settings.arguments[Self.argument]?.text.flatMap(QueueLocator.init) ?? .clientLocal
        self = settings.exclusiveOwner == nil ? requested : .clientLocal
    }
}

extension ClusterMember {
    /// Chooses the node of a quorum queue's first leader (RabbitMQ, "Quorum Queues": queue leader location). By default
    /// it is this node. With the locator "balanced", it is the node that leads the fewest queues, among those that are
    /// up and have a member of the new queue.
    func firstLeader(of settings: QueueDefinition, in node: Node) -> QueueHome {
        guard settings.arguments[QuorumSettings.leaderLocator]?.text == "balanced" else { return home }
        var leaderCounts: [UInt32: Int] = [:]
        for queue in node.quorum.sorted {
            if let leader = queue.member?.leader { leaderCounts[leader, default: 0] += 1 }
        }
        let candidates = (upHomes + [home]).filter { settings.members.contains($0.node) }
        // If several nodes lead equally few queues, the one with the lowest number is chosen.
        let leastBusyHome = candidates.min {
            (leaderCounts[$0.node] ?? 0, $0.node) < (leaderCounts[$1.node] ?? 0, $1.node)
        }
        return leastBusyHome ?? home
    }

    /// Chooses the home of a queue that is declared through this node. Only nodes that are up can be chosen.
    func home(of settings: QueueDefinition, in node: Node) -> QueueHome {
        let thisNode = home
        let candidates = (upHomes + [thisNode]).sorted { $0.node < $1.node }
        switch QueueLocator(settings) {
        case .clientLocal: return thisNode
        case .random: return candidates[node.randomNumber(below: candidates.count)]
        case .minMasters:
            var queueCounts: [UInt32: Int] = [:]
            for queue in node.topology.queues.slots {
                if let home = queue?.home { queueCounts[home.node, default: 0] += 1 }
            }
            return candidates.min { queueCounts[$0.node, default: 0] < queueCounts[$1.node, default: 0] } ?? thisNode
        }
    }
}
