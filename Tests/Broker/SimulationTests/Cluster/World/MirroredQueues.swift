import WarrenAMQP

@testable import WarrenEngine

/// Mirrored queues in the simulated cluster: a policy for each, and the final check of their mirrors.
extension ClusterWorld {
    /// Sets the policies before the queues are declared: one queue is synchronised by copying, one by being drained.
    func setMirrorPolicies() throws(SimulationFailure) {
        let definitions: [(queue: String, definition: FieldTable)] = [
            ("mirrored-1", ["ha-mode": .string("all"), "ha-sync-mode": .string("automatic")]),
            ("mirrored-2", ["ha-mode": .string("exactly"), "ha-params": .int64(2)]),
        ]
        for (queue, definition) in definitions {
            try set(Policy(name: queue, pattern: "^\(queue)$", definition: definition))
        }
    }

    /// Checks that all nodes agree on the leaders, and that mirrors in sync hold what their leader holds.
    func checkMirrors() throws(SimulationFailure) {
        for known in ClusterTopology.mirrored {
            let queues = nodes.compactMap { $0.node?.topology.virtualHosts["/"]?.queuesByName[known.name] }
            guard let mirroring = queues.first?.mirroring, queues.allSatisfy({ $0.mirroring == mirroring }) else {
                throw ended("the nodes do not agree on who holds '\(known.name)'")
            }
            guard let leader = queues.first(where: { $0.isLocal }), leader.node.number == mirroring.leader.node else {
                throw ended("nobody leads '\(known.name)'")
            }
            guard leader.unackedCount == 0 else { continue }
            let expected = leader.stored?.heldRanges ?? []
            for queue in queues where mirroring.isInSync(queue.node.number) {
                let held = queue.stored?.heldRanges ?? []
                guard held != expected else { continue }
                throw ended("node \(queue.node.number) holds \(held) of '\(known.name)', its leader \(expected)")
            }
        }
    }
}
