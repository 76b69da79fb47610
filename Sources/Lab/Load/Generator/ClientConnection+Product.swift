internal import WarrenAMQP
package import WarrenAMQPClient

extension ClientConnection {
    /// The broker's product and version, such as "RabbitMQ 4.3.6". Warren is recognized by `warren_version`, because it
    /// reports its product as RabbitMQ for the sake of clients that check the name.
    package var product: String {
        if let version = serverProperties["warren_version"]?.text { return "Warren \(version)" }
        return "\(serverProperties["product"]?.text ?? "?") \(serverProperties["version"]?.text ?? "?")"
    }
}
