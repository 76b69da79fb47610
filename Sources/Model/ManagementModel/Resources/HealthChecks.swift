/// The broker's own verdict on its nodes. Unlike the list of nodes, it does not wait for the next statistics.
///
/// A check that the broker does not offer adds nothing, so an empty value does not prove that the nodes are healthy.
package struct HealthChecks: Hashable, Sendable, Codable {
    /// The resources that have an alarm, "memory" or "disk", by the name of their node.
    package var alarms: [String: [String]] = [:]
    package var refusals: [ClientRefusal] = []
    /// Whether an answer is still missing.
    package var isIncomplete = false

    package init() {}

    /// Why a node refuses new clients; nil if it is not known to.
    package func refusal(of node: String) -> ClientRefusal.Reason? { refusals.first { $0.node == node }?.reason }
}

/// A running node does not accept new clients. The connections that it already has may still work.
package struct ClientRefusal: Hashable, Sendable, Codable {
    package enum Reason: Hashable, Sendable, Codable {
        /// The health check `ready-to-serve-clients` fails with this text.
        case reported(String)
        /// The node lists a listener on this AMQP port, but the port refuses connections.
        case closedPort(Int)

        /// The reason as a clause.
        package var text: String {
            switch self {
            case .reported(let text): text
            case .closedPort(let port): "its port \(port) is closed"
            }
        }
    }

    /// Nil for the node that answers at the endpoint's address, as long as its name is not known.
    package var node: String?
    package var reason: Reason

    package init(node: String?, reason: Reason) {
        self.node = node
        self.reason = reason
    }
}
