import WarrenAMQPServer
import WarrenServerTLS

/// The first node's ports: nil for no port, and 0 for any free port. Each further node adds 1 to these numbers.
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
        var ports: [(port: Int, isEncrypted: Bool)] = []
        if let http { ports.append((port: http, isEncrypted: false)) }
        if let https { ports.append((port: https, isEncrypted: true)) }
        return ports
    }

    /// The port for AMQP over TLS with its certificate.
    func amqps(_ tls: ServerTLS?) -> AMQPSPort? {
        guard let amqps, let tls else { return nil }
        return AMQPSPort(amqps, tls: tls)
    }

    /// Adds a TLS port for each plain port, unless a TLS port is already set. Its number is derived from RabbitMQ's
    /// default port, not from the plain port. If `isOnly` is true, only TLS is offered, so the plain ports are removed.
    package mutating func addTLS(nodes: Int, isOnly: Bool) {
        // RabbitMQ's TLS ports are one below its plain ports. Each node of a cluster counts up from the first port, so
        // the TLS ports must begin lower to avoid overlapping the plain ports.
        let distance = isOnly ? 1 : nodes
        // A plain port of 0 means any free port, and the same then goes for its TLS port.
        amqps = amqps ?? amqp.map { $0 == 0 ? 0 : Self.defaultAMQP - distance }
        https = https ?? http.map { $0 == 0 ? 0 : Self.defaultHTTP - distance }
        if isOnly {
            amqp = nil
            http = nil
        }
    }
}
