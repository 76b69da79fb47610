/// The arithmetic of majorities, for the nodes of a cluster or the members of a queue.
///
/// The caller decides which of them count, because that depends on its question. ``NodeState`` and ``NodeInfo`` name
/// the choices. A node in an unknown state is neither for nor against, so ``isMet(by:)`` and ``isBlocked(by:)`` can both
/// be false.
package struct Quorum: Hashable, Sendable {
    package let size: Int

    package init(of size: Int) { self.size = size }

    /// The fewest that are a majority.
    package var majority: Int { size / 2 + 1 }

    /// How many may fail while the others are still a majority.
    package var toleratedFailures: Int { spare(among: size) }

    /// Whether so many are a majority.
    package func isMet(by count: Int) -> Bool { count >= majority }

    /// Whether the others are too few for a majority if so many are missing.
    package func isBlocked(by count: Int) -> Bool { !isMet(by: size - count) }

    /// How many of `count` may fail while the others are still a majority; negative if they are none already.
    package func spare(among count: Int) -> Int { count - majority }
}

extension NodeInfo {
    /// Whether the broker lists the node as not running. Its peers may list a frozen node as running.
    package var isListedAsDown: Bool { running == false }
}

extension [NodeInfo] {
    /// Whether the list shows that too few nodes run for a majority. An empty list shows nothing.
    package var lacksMajority: Bool { !isEmpty && Quorum(of: count).isBlocked(by: count(where: \.isListedAsDown)) }
}

extension QueueType {
    /// How many more of its copies a queue of this type can lose and still serve clients; negative if it has stopped.
    package func spareMembers(online: Int, of members: Int) -> Int {
        needsMajority ? Quorum(of: members).spare(among: online) : online - 1
    }
}
