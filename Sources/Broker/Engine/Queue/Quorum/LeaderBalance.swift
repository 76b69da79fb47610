/// Decides which quorum queue leaders to move to other nodes, so that no node leads many more queues than another
/// (RabbitMQ, "Quorum Queues": "Rebalancing Replicas").
struct LeaderBalance {
    struct Queue {
        let id: UInt64
        let leader: UInt32
        /// The nodes of the members that are up, including the leader's.
        let online: [UInt32]
    }

    struct Move: Hashable {
        let id: UInt64
        let to: UInt32
    }

    /// The moves, in an order in which they can be made; none if the leaders are balanced already.
    ///
    /// A leader moves from the node that leads the most queues to the one that leads the fewest, while they differ by
    /// more than one. If several queues can move, the one declared first does.
    static func moves(_ queues: [Queue], nodes: [UInt32]) -> [Move] {
        var leaders = Dictionary(uniqueKeysWithValues: queues.map { ($0.id, $0.leader) })
        var counts = Dictionary(uniqueKeysWithValues: nodes.map { ($0, 0) })
        for queue in queues { counts[queue.leader, default: 0] += 1 }
        let queues = queues.sorted { $0.id < $1.id }
        // The loop ends, because each move makes the counts strictly more even.
        while let move = nextMove(of: queues, leaders: leaders, counts: counts) {
            if let oldLeader = leaders[move.id] { counts[oldLeader, default: 0] -= 1 }
            leaders[move.id] = move.to
            counts[move.to, default: 0] += 1
        }
        // A leader that moved several times gets one move, to the last node.
        return queues.compactMap { queue in
            guard let finalLeader = leaders[queue.id], finalLeader != queue.leader else { return nil }
            return Move(id: queue.id, to: finalLeader)
        }
    }

    /// The next move from a busier node to one that leads at least two queues fewer; nil if none is possible.
    ///
    /// - Parameters:
    ///   - leaders: The node that leads each queue, by queue id.
    ///   - counts: How many queues each node leads.
    private static func nextMove(of queues: [Queue], leaders: [UInt64: UInt32], counts: [UInt32: Int]) -> Move? {
        func count(_ node: UInt32) -> Int { counts[node] ?? 0 }
        // In both lists, nodes with the same count are in the order of their numbers.
        let busiestFirst = counts.keys.sorted { left, right in
            count(left) == count(right) ? left < right : count(left) > count(right)
        }
        let idlestFirst = counts.keys.sorted { (count($0), $0) < (count($1), $1) }
        for from in busiestFirst {
            for to in idlestFirst where count(from) - count(to) > 1 {
                if let queue = queues.first(where: { leaders[$0.id] == from && $0.online.contains(to) }) {
                    return Move(id: queue.id, to: to)
                }
            }
        }
        return nil
    }
}
