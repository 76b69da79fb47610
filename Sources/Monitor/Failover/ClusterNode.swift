internal import Management

/// A node with its state, combined from the node list and the injected faults.
public struct ClusterNode: Hashable, Sendable {
    /// The state of a node. Without fault injection only `running`, `down` and `draining` occur.
    public enum State: String, Hashable, Sendable {
        case running, minority, starting, paused, crashed, down, draining
    }

    /// Its name.
    public var name: String
    /// Its state.
    public var state: State

    /// Whether it serves clients.
    public var isServing: Bool { state == .running || state == .draining }
}

extension MonitorState {
    /// All nodes by name. The state from an injected fault takes precedence over the state in the node list.
    public var clusterNodes: [ClusterNode] {
        let listed = nodes.value ?? []
        let faults = injectsFaults ? faults.value?.nodes ?? [] : []
        let names = Set(listed.map(\.name)).union(faults.map(\.name)).sorted()
        return names.map { name in
            let node = listed.first { $0.name == name }
            var state: ClusterNode.State = node?.running == false ? .down : .running
            if node?.beingDrained == true { state = .draining }
            if let fault = faults.first(where: { $0.name == name }), fault.state != .running || node == nil {
                state = ClusterNode.State(rawValue: fault.state.rawValue) ?? state
            }
            return ClusterNode(name: name, state: state)
        }
    }
}
