import Foundation
import WarrenAMQPClient
import WarrenDrills
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenMessages

extension RunningServices {
    var uris: [AMQPURI] { get throws { try amqpAddresses.map { try AMQPURI("amqp://\($0)") } } }

    func mover() throws -> MessageMover {
        let addresses = try uris
        return MessageMover(origin: .thisProcess) { () throws(EndpointError) in addresses }
    }

    /// A function that gives the console's dialogs the AMQP address to show. For an embedded broker, that is always the
    /// address of its first node.
    var amqpDescription: @Sendable (String, Overview?) -> String? {
        { [first = amqpAddresses.first] _, _ in first }
    }

    func drills() throws -> BrokerDrills {
        let addresses = try uris
        return BrokerDrills(management: [endpoint]) { _ throws(EndpointError) in addresses }
    }
}

extension BrokerOptions {
    /// Identifies this embedded broker by its data directory, because all embedded brokers have the same address.
    /// Without a data directory the identity is random.
    var identity: String {
        guard let data else { return "embedded \(UUID())" }
        return "embedded " + URL(filePath: data).resolvingSymlinksInPath().path(percentEncoded: false)
    }
}
