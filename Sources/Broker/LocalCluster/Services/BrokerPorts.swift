import WarrenAMQPServer
import WarrenServerTLS

/// The first node's ports: nil for none, 0 for any free one. Each further node has the next numbers.
package struct BrokerPorts: Sendable {
    package var amqp: Int?
    package var http: Int?
    package var amqps: Int?
    package var https: Int?
    package var metrics: Int?

    private static let defaultAMQP = 5672
    private static let defaultHTTP = 15672

    package init() {}

    /// The ports of the management API.
    var management: [(port: Int, isEncrypted: Bool)] {
        [http.map { ($0, false) }, https.map { ($0, true) }].compactMap { $0 }
    }

    /// The port for AMQP over TLS with its certificate.
    func amqps(_ tls: ServerTLS?) -> AMQPSPort? {
        guard let amqps, let tls else { return nil }
        return AMQPSPort(amqps, tls: tls)
    }

    /// Gives each plain port a port with TLS, unless one is chosen, and drops the plain ports if `isOnly`.
    package mutating func addTLS(nodes: Int, isOnly: Bool) {
        // RabbitMQ's TLS ports are just below its plain ones, so those of a cluster must begin lower.
        let distance = isOnly ? 1 : nodes
        amqps = amqps ?? amqp.map { $0 == 0 ? 0 : Self.defaultAMQP - distance }
        https = https ?? http.map { $0 == 0 ? 0 : Self.defaultHTTP - distance }
        if isOnly {
            amqp = nil
            http = nil
        }
    }

}
