internal import WarrenAMQPServer
package import WarrenEngine
internal import WarrenManagementModel

/// What a node's management endpoint knows of the other nodes.
extension RunningCluster: ClusterAccess {
    /// All nodes in their order.
    package var members: [ClusterMemberAccess] {
        nodes.map { node in
            let state = node.state
            return ClusterMemberAccess(
                name: node.name, loop: node, isReachable: state.phase == .running, knowsObjects: state.knowsObjects,
                listeners: state.isListening
                    ? node.ports.map {
                        Listener(
                            node: node.name, protocol: AMQPListener.protocolName(isEncrypted: $0.isEncrypted),
                            ipAddress: $0.reserved.host, port: $0.reserved.port)
                    }
                    : [])
        }
    }

    /// Whether users may inject faults into its nodes.
    package var injectsFaults: Bool { options.allowsFaults }
}
