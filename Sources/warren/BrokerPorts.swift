import AMQPServer
import ServerTLS

/// The first node's ports: nil for none, 0 for any free one. Each further node has the next numbers.
struct BrokerPorts {
    var amqp: Int?
    var http: Int?
    var amqps: Int?
    var https: Int?
    var metrics: Int?

    /// The ports by the names of their options.
    var named: [(option: String, port: Int?)] {
        [
            ("--amqp-port", amqp), ("--http-port", http), ("--amqps-port", amqps), ("--https-port", https),
            ("--metrics-port", metrics),
        ]
    }

    /// The ports of the management API.
    var management: [(port: Int, isEncrypted: Bool)] {
        [http.map { ($0, false) }, https.map { ($0, true) }].compactMap { $0 }
    }

    /// The port for AMQP over TLS with its certificate.
    func amqps(_ tls: ServerTLS?) -> AMQPSPort? {
        guard let amqps, let tls else { return nil }
        return AMQPSPort(amqps, tls: tls)
    }

    /// The option that has asked for a port; nil if the system has chosen it.
    func option(of port: Int, nodes: Int) -> String? {
        named.first { $0.port.map { ($0..<$0 + nodes).contains(port) } == true }?.option
    }

    /// Gives each plain port a port with TLS, unless one is chosen, and drops the plain ports if `isOnly`.
    mutating func addTLS(nodes: Int, isOnly: Bool) {
        // RabbitMQ's TLS ports are just below its plain ones, so those of a cluster must begin lower.
        let distance = isOnly ? 1 : nodes
        amqps = amqps ?? amqp.map { $0 == 0 ? 0 : 5672 - distance }
        https = https ?? http.map { $0 == 0 ? 0 : 15672 - distance }
        if isOnly { (amqp, http) = (nil, nil) }
    }

    /// Throws if two options ask for the same port.
    func checkOverlap(nodes: Int) throws {
        let fixed = named.compactMap { option, port in port.flatMap { $0 == 0 ? nil : (option: option, port: $0) } }
        for (place, one) in fixed.enumerated() {
            for other in fixed[..<place] where abs(one.port - other.port) < nodes {
                throw Failure(
                    "\(other.option) \(other.port) and \(one.option) \(one.port) overlap: choose ports that are at "
                        + "least \(nodes) apart", .usage)
            }
        }
    }
}
