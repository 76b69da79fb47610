internal import Synchronization

/// The links between the nodes of a cluster, and the faults injected into them.
final class ClusterLinks: Sendable {
    struct Link: Sendable {
        /// The numbers of the nodes at its ends.
        let ends: (low: UInt32, high: UInt32)
        var isCut = false
        /// The injected delay in nanoseconds.
        var delay: UInt64 = 0
        var isOpen = false
    }

    private struct State {
        var links: [Link]
        var isAlive: [Bool]
        var lastOpening: UInt64 = 0
    }

    private let inboxes: [PeerInbox]
    private let state: Mutex<State>

    /// Creates a link between each pair of nodes, given their inboxes. All links are closed, because no node runs yet.
    init(_ inboxes: [PeerInbox]) {
        self.inboxes = inboxes
        let count = UInt32(inboxes.count)
        let pairs = (1...count).flatMap { low in (low..<count).map { (low, $0 + 1) } }
        state = Mutex(
            State(links: pairs.map { Link(ends: $0) }, isAlive: Array(repeating: false, count: inboxes.count)))
    }

    var all: [Link] { state.withLock { $0.links } }

    /// A node's number together with its inbox.
    private func linkEnd(_ number: UInt32) -> PeerInbox.LinkEnd { (number, inboxes[Int(number) - 1]) }

    // MARK: Nodes

    /// Records that a node has started, and opens its links to the other running nodes.
    func started(_ number: UInt32) {
        state.withLock { state in
            state.isAlive[Int(number) - 1] = true
            for index in state.links.indices { updateOpenState(index, &state) }
        }
    }

    /// Records that a node has ended, and closes its links, so that the other nodes see it at once. `inOrder` is true
    /// if the node was shut down gracefully.
    func ended(_ number: UInt32, inOrder: Bool = false) {
        state.withLock { state in
            state.isAlive[Int(number) - 1] = false
            for index in state.links.indices { updateOpenState(index, &state, stopped: inOrder ? number : nil) }
        }
        inboxes[Int(number) - 1].clear()
    }

    // MARK: Faults

    /// Cuts, slows or heals the links that match.
    func change(_ matches: (Link) -> Bool, _ body: (inout Link) -> Void) {
        state.withLock { state in
            for index in state.links.indices where matches(state.links[index]) {
                let previousDelay = state.links[index].delay
                body(&state.links[index])
                let link = state.links[index]
                if link.isOpen, link.delay != previousDelay {
                    PeerInbox.delay(linkEnd(link.ends.low), linkEnd(link.ends.high), by: link.delay)
                }
                updateOpenState(index, &state)
            }
        }
    }

    /// Resets a link on which too many bytes are waiting, by closing and reopening it.
    func overflowed(_ one: UInt32, _ other: UInt32) {
        state.withLock { state in
            for index in state.links.indices where state.links[index].has(one, other) {
                guard state.links[index].isOpen else { continue }
                close(index, &state)
                updateOpenState(index, &state)
            }
        }
    }

    /// Opens the link if both nodes run and it is not cut; closes it otherwise.
    private func updateOpenState(_ index: Int, _ state: inout State, stopped: UInt32? = nil) {
        let link = state.links[index]
        let areBothAlive = state.isAlive[Int(link.ends.low) - 1] && state.isAlive[Int(link.ends.high) - 1]
        let shouldBeOpen = areBothAlive && !link.isCut
        guard shouldBeOpen != link.isOpen else { return }
        guard shouldBeOpen else { return close(index, &state, stopped: stopped) }
        state.lastOpening += 1
        state.links[index].isOpen = true
        PeerInbox.open(linkEnd(link.ends.low), linkEnd(link.ends.high), opening: state.lastOpening, delay: link.delay)
    }

    private func close(_ index: Int, _ state: inout State, stopped: UInt32? = nil) {
        state.links[index].isOpen = false
        PeerInbox.close(linkEnd(state.links[index].ends.low), linkEnd(state.links[index].ends.high), stopped: stopped)
    }
}

extension ClusterLinks.Link {
    /// Whether a node is at one of its ends.
    func has(_ number: UInt32) -> Bool { ends.low == number || ends.high == number }

    /// Whether it is the link between two nodes.
    func has(_ one: UInt32, _ other: UInt32) -> Bool { has(one) && has(other) && one != other }
}
