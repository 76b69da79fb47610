internal import Synchronization
internal import WarrenEngine
internal import WarrenJournal
package import WarrenManagementModel

/// Injects faults into nodes and links.
extension RunningCluster: FaultInjecting {
    package func faults() async throws(EndpointError) -> FaultState { faultState }

    /// The state of each node, and whether each link is cut or slowed.
    var faultState: FaultState {
        FaultState(
            nodes: nodes.map { FaultState.Node(name: $0.name, state: $0.state.nodeState) },
            links: links.all.map { link in
                FaultState.Link(
                    between: [name(link.ends.low), name(link.ends.high)], isCut: link.isCut,
                    slowMilliseconds: Int(link.delay / 1_000_000))
            })
    }

    private func name(_ number: UInt32) -> String { nodes[Int(number) - 1].name }

    /// Injects a fault into a node or a link, or heals it; returns when that is done.
    ///
    /// A dead node can be isolated, and its links can be cut; this takes effect when the node starts. A `restart`
    /// returns once the node has read its directory. Clients can connect only later, when the timeline shows
    /// `nodeServing`.
    package func inject(_ fault: Fault) async throws(EndpointError) {
        let prepare = prepareForFault.withLock { $0 }
        await prepare?()
        await changeLock.acquire()
        defer { changeLock.release() }
        switch fault {
        case .node(let name, let nodeFault): try await inject(nodeFault, into: node(name))
        case .link(let one, let other, let linkFault): try inject(linkFault, into: node(one), node(other))
        }
    }

    private func node(_ name: String) throws(EndpointError) -> LocalNode {
        guard let node = nodes.first(where: { $0.name == name }) else { throw .notFound("node '\(name)'") }
        return node
    }

    /// Applies a fault to a node and records it in the timeline. Refuses a fault that does not fit the node's state,
    /// such as pausing a dead node.
    private func inject(_ fault: NodeFault, into node: LocalNode) async throws(EndpointError) {
        let phase = node.state.phase
        func refuse(_ reason: String) -> EndpointError { .refused("\(fault.rawValue) \(node.name)", reason: reason) }
        switch fault {
        case .crash, .powerLoss:
            if phase == .dead { throw refuse("it is dead already; restart it") }
            let losesPower = fault == .powerLoss
            let text = losesPower ? "lost its power" : "crashed"
            timeline.record(.nodeDown, node.name, fault: .node(node.name, fault), text: text)
            if let error = await crash(node, losesPower: losesPower) { throw refuse(error.description) }
        case .pause:
            if phase == .dead { throw refuse("it is dead; restart it") }
            if phase == .paused { throw refuse("it is paused already") }
            timeline.record(.nodeDown, node.name, fault: .node(node.name, fault), text: "paused")
            await node.pause()
            // `pause` does not call `LocalNode.changed`, so wake the waiting tasks here.
            changes.fire()
        case .resume:
            if phase != .paused { throw refuse(phase == .dead ? "it is dead; restart it" : "it is not paused") }
            timeline.record(.nodeUp, node.name, fault: .node(node.name, fault), text: "goes on")
            await node.resume()
        case .isolate:
            links.change(where: { $0.touches(node.number) }) { link in link.isCut = true }
            timeline.record(.cut, node.name, fault: .node(node.name, fault))
        case .heal:
            links.change(where: { $0.touches(node.number) }) { link in link.heal() }
            timeline.record(.healed, node.name, fault: .node(node.name, fault))
        case .restart:
            try await restart(node, refuse)
        }
    }

    /// Shuts a node down gracefully unless it is dead, and starts it again. `refuse` turns the text of a failure into
    /// the error to throw.
    private func restart(_ node: LocalNode, _ refuse: (String) -> EndpointError) async throws(EndpointError) {
        do {
            if node.state.phase != .dead {
                timeline.record(.nodeDown, node.name, fault: .node(node.name, .restart), text: "stopped")
                try await stop(node)
            }
            try await startNode(node)
        } catch {
            throw refuse("\(error)")
        }
    }

    /// Cuts, slows or heals the link between two nodes, and records that in the timeline.
    private func inject(
        _ fault: LinkFault, into one: LocalNode, _ other: LocalNode
    ) throws(EndpointError) {
        let linkName = "\(one.name) – \(other.name)"
        guard one !== other else {
            throw .refused("\(fault.rawValue) the link \(linkName)", reason: "a link has two ends")
        }
        links.change(where: { $0.connects(one.number, other.number) }) { link in
            switch fault {
            case .cut: link.isCut = true
            case .slow: link.delay = UInt64(LinkFault.slowMilliseconds) * 1_000_000
            case .heal: link.heal()
            }
        }
        let text = fault == .slow ? "the link to \(other.name): slow" : "the link to \(other.name)"
        // The timeline has no separate kind of event for a slowed link.
        let kind: ClusterTimeline.Event.Kind = fault == .heal ? .healed : .cut
        timeline.record(kind, one.name, fault: .link(one.name, other.name, fault), text: text)
    }
}

extension ClusterLinks.Link {
    /// Removes the cut and the delay.
    fileprivate mutating func heal() {
        isCut = false
        delay = 0
    }
}

extension LocalNode.View {
    /// The state as users see it.
    var nodeState: NodeState {
        switch phase {
        case .dead: wasStopped ? .stopped : .crashed
        case .paused: .paused
        case .running where isServing: .running
        case .running: isInMinority ? .minority : .starting
        }
    }
}
