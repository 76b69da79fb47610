@testable import WarrenEngine

/// Watches who leads mirrored queues. A mirror in sync takes over with all transient messages. A leader that continues
/// after a restart has lost them, and may lead only if no mirror could take over.
final class MirrorWatch {
    private struct Pair: Hashable {
        let node: UInt32
        let other: UInt32
    }

    /// Nanoseconds for which all nodes must have heard a mirror, so that it was certainly available.
    private static let quiet: UInt64 = 700_000_000

    private var known: [String: QueueMirroring] = [:]
    private var index: UInt64 = 0
    /// When transient messages of a queue were lost.
    private var forgotten: [String: [UInt64]] = [:]
    /// When a node last took another for down, and for up.
    private var lost: [Pair: UInt64] = [:]
    private var found: [Pair: UInt64] = [:]
    /// How often a mirror in sync took over.
    private(set) var successions = 0

    func lost(_ other: UInt32, by node: UInt32, at time: UInt64) { lost[Pair(node: node, other: other)] = time }

    func found(_ other: UInt32, by node: UInt32, at time: UInt64) { found[Pair(node: node, other: other)] = time }

    /// Whether a queue may have lost transient messages since.
    func hasForgotten(_ queue: String, since time: UInt64) -> Bool {
        forgotten[queue]?.contains { $0 >= time } ?? false
    }

    /// Returns what is wrong.
    func look(at node: Node, in world: ClusterWorld) -> String? {
        guard node.topology.index > index, let host = node.topology.virtualHosts["/"] else { return nil }
        // Of several changes seen together, an earlier one may have removed the mirror.
        let isOne = node.topology.index == index + 1
        index = node.topology.index
        for queue in ClusterTopology.mirrored {
            guard let now = host.queuesByName[queue.name]?.mirroring else { continue }
            let before = known.updateValue(now, forKey: queue.name)
            guard let before, before.epoch != now.epoch else { continue }
            if now.epoch == before.epoch + 1, before.inSync.contains(now.leader) {
                successions += 1
                // The chosen mirror may have crashed before the change was committed: then it has only its disk's
                // messages.
                let leading = world.nodes.first { $0.number == now.leader.node }
                if leading?.incarnation != now.leader.incarnation {
                    forgotten[queue.name, default: []].append(world.time)
                }
                world.trace.say {
                    "\(world.clock) node \(now.leader.node) leads '\(queue.name)', which it was in sync with"
                }
                continue
            }
            world.trace.say {
                "\(world.clock) node \(now.leader.node) leads '\(queue.name)' with what its disk has; \(before.inSync.count)"
                    + " mirrors were in sync"
            }
            forgotten[queue.name, default: []].append(world.time)
            let start = world.time < Self.quiet ? 0 : world.time - Self.quiet
            let excused = before.leader.node == node.number ? nil : before.leader.node
            let mirror = before.inSync.first { isThere($0, exceptFor: excused, since: start, in: world) }
            guard isOne, now.epoch == before.epoch + 1, let mirror else { continue }
            return "node \(now.leader.node) leads '\(queue.name)' with what its disk has although node"
                + " \(mirror.node) was in sync and there"
        }
        return nil
    }

    /// Whether a mirror has been available for a while: it and all running nodes have heard each other. The old leader
    /// does not count, unless it decided itself (`leader` is nil).
    private func isThere(
        _ home: QueueHome, exceptFor leader: UInt32?, since time: UInt64, in world: ClusterWorld
    ) -> Bool {
        guard let mirror = world.nodes.first(where: { $0.number == home.node }), mirror.isServing,
            mirror.incarnation == home.incarnation, mirror.startedAt < time, mirror.pausedUntil < time,
            leader.flatMap({ lost[Pair(node: $0, other: home.node)] }) ?? 0 < time
        else { return false }
        return world.nodes.allSatisfy { other in
            let isExempt = other === mirror || other.number == leader || !other.isRunning
            if isExempt { return true }
            return hears(other, mirror, since: time) && hears(mirror, other, since: time)
        }
    }

    /// Whether a node has heard another without a break since a time.
    private func hears(_ node: ClusterNode, _ other: ClusterNode, since time: UInt64) -> Bool {
        let pair = Pair(node: node.number, other: other.number)
        return node.startedAt < time && node.upNodes.contains(other.number) && found[pair] ?? .max < time
    }
}
