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
        /// Whether each node is running or paused. Node 1 is at index 0.
        var isAlive: [Bool]
        /// How often any link has been opened. Each opening of a link takes the new count as its ID.
        var lastOpening: UInt64 = 0
    }

    private let inboxes: [PeerInbox]
    private let state: Mutex<State>

    /// Creates a link between each pair of nodes, given their inboxes. All links are closed, because no node runs yet.
    init(_ inboxes: [PeerInbox]) {
        self.inboxes = inboxes
        let count = UInt32(inboxes.count)
        var links: [Link] = []
        for low in 1...count {
            for high in 1...count where low < high { links.append(Link(ends: (low: low, high: high))) }
        }
        state = Mutex(State(links: links, isAlive: Array(repeating: false, count: inboxes.count)))
    }

    var all: [Link] { state.withLock { $0.links } }

    private func linkEnd(_ number: UInt32) -> PeerInbox.LinkEnd { (number, inboxes[Int(number) - 1]) }

    // MARK: Nodes

    /// Records that a node has started, and opens its links to the other running nodes.
    func started(_ number: UInt32) {
        state.withLock { state in
            state.isAlive[Int(number) - 1] = true
            for index in state.links.indices { updateOpenState(index, &state) }
        }
    }

    /// Records that a node has ended, and closes its links, so that the other nodes see it at once. Parcels that still
    /// wait for the node are dropped.
    func ended(_ number: UInt32, isGraceful: Bool = false) {
        state.withLock { state in
            state.isAlive[Int(number) - 1] = false
            let gracefullyStoppedNode = isGraceful ? number : nil
            for index in state.links.indices { updateOpenState(index, &state, stopped: gracefullyStoppedNode) }
        }
        inboxes[Int(number) - 1].clear()
    }

    // MARK: Faults

    /// Cuts, slows or heals each link that matches: lets `modify` set its `isCut` and `delay`, and then applies the new
    /// values to the inboxes at its ends.
    func change(where matches: (Link) -> Bool, _ modify: (inout Link) -> Void) {
        state.withLock { state in
            for index in state.links.indices where matches(state.links[index]) {
                let previousDelay = state.links[index].delay
                modify(&state.links[index])
                let link = state.links[index]
                // A closed link gets its delay when it opens.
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
            for index in state.links.indices where state.links[index].connects(one, other) {
                guard state.links[index].isOpen else { continue }
                close(index, &state)
                updateOpenState(index, &state)
            }
        }
    }

    /// Opens the link at `index` if both nodes run and it is not cut; closes it otherwise. `stopped` is the node that
    /// has just been shut down gracefully, if any; what it has sent still arrives.
    private func updateOpenState(_ index: Int, _ state: inout State, stopped: UInt32? = nil) {
        let link = state.links[index]
        let areBothAlive = state.isAlive[Int(link.ends.low) - 1] && state.isAlive[Int(link.ends.high) - 1]
        let shouldBeOpen = areBothAlive && !link.isCut
        if link.isOpen == shouldBeOpen { return }
        guard shouldBeOpen else { return close(index, &state, stopped: stopped) }
        state.lastOpening += 1
        state.links[index].isOpen = true
        PeerInbox.open(linkEnd(link.ends.low), linkEnd(link.ends.high), opening: state.lastOpening, delay: link.delay)
    }

    private func close(_ index: Int, _ state: inout State, stopped: UInt32? = nil) {
        state.links[index].isOpen = false
        let ends = state.links[index].ends
        PeerInbox.close(linkEnd(ends.low), linkEnd(ends.high), stopped: stopped)
    }
}

extension ClusterLinks.Link {
    func touches(_ number: UInt32) -> Bool { ends.low == number || ends.high == number }

    func connects(_ one: UInt32, _ other: UInt32) -> Bool { touches(one) && touches(other) && one != other }
}
