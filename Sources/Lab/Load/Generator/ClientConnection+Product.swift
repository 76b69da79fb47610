internal import WarrenAMQP
package import WarrenAMQPClient

extension ClientConnection {
    /// The broker's product and version: "RabbitMQ 4.3.6". Warren calls itself RabbitMQ, for clients that check the name.
    package var product: String {
        if let version = serverProperties["warren_version"]?.text { return "Warren \(version)" }
        return "\(serverProperties["product"]?.text ?? "?") \(serverProperties["version"]?.text ?? "?")"
    }
}
