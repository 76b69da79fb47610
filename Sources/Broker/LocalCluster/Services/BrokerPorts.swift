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

    /// The port for AMQP over TLS, paired with `tls`; nil if there is no such port or no certificate.
    func amqps(_ tls: ServerTLS?) -> AMQPSPort? {
        guard let amqps, let tls else { return nil }
        return AMQPSPort(amqps, tls: tls)
    }

    /// Adds a TLS port for each plain port, unless a TLS port is already set. Its number is derived from RabbitMQ's
    /// default port, not from the plain port. If `isOnly` is true, only TLS is offered, so the plain ports are removed.
    package mutating func addTLS(nodes: Int, isOnly: Bool) {
        // RabbitMQ's TLS port, 5671, is just below its plain port, 5672. The nodes of a cluster count up from the first
        // port, so three nodes use 5669 to 5671 for TLS, to stay clear of the plain ports.
        // Without plain ports, there is nothing to stay clear of, so they start at 5671.
        let distance = isOnly ? 1 : nodes
        func tlsPort(for plainPort: Int, below defaultPort: Int) -> Int {
            let wantsAnyFreePort = plainPort == 0
            return wantsAnyFreePort ? 0 : defaultPort - distance
        }
        if amqps == nil, let amqp { amqps = tlsPort(for: amqp, below: Self.defaultAMQP) }
        if https == nil, let http { https = tlsPort(for: http, below: Self.defaultHTTP) }
        if isOnly {
            amqp = nil
            http = nil
        }
    }
}
