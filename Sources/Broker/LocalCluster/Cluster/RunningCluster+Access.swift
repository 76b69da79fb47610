internal import WarrenAMQPServer
package import WarrenEngine
internal import WarrenManagementModel

/// What a node's management endpoint knows of the other nodes.
extension RunningCluster: ClusterAccess {
    /// The nodes in order, each with its event loop, whether it can answer requests, and its open AMQP ports.
    package var members: [ClusterMemberAccess] {
        nodes.map { node in
            let state = node.state
            let openPorts = state.isListening ? node.ports : []
            let listeners = openPorts.map { port in
                Listener(
                    node: node.name, protocol: AMQPListener.protocolName(isEncrypted: port.isEncrypted),
                    ipAddress: port.reserved.host, port: port.reserved.port)
            }
            return ClusterMemberAccess(
                name: node.name, loop: node, isReachable: state.phase == .running, knowsObjects: state.knowsObjects,
                listeners: listeners)
        }
    }

    package var injectsFaults: Bool { options.allowsFaults }
}
