import Foundation
import WarrenAMQPClient
import WarrenDrills
import WarrenEngine
import WarrenLocalCluster
import WarrenManagementModel
import WarrenMessages

extension RunningServices {
    var uris: [AMQPURI] { get throws { try amqpAddresses.map { try AMQPURI("amqp://\($0)") } } }

    /// Creates the mover for messages of this broker.
    func mover() throws -> MessageMover {
        let addresses = try uris
        return MessageMover(origin: .thisProcess) { () throws(EndpointError) in addresses }
    }

    /// The AMQP addresses for the console's dialogs; see `ConsoleSettings.amqpAddress`.
    var amqpDescription: @Sendable (String, Overview?) -> String? {
        { [first = amqpAddresses.first] _, _ in first }
    }

    /// Runs drills on this broker for the console.
    func drills() throws -> BrokerDrills {
        let addresses = try uris
        return BrokerDrills(management: [endpoint]) { _ throws(EndpointError) in addresses }
    }
}

extension BrokerOptions {
    /// Identifies this embedded broker by its data directory, because all embedded brokers have the same address.
    /// Without a data directory the identity is random.
    var identity: String {
        "embedded "
            + (data.map { URL(filePath: $0).resolvingSymlinksInPath().path(percentEncoded: false) } ?? "\(UUID())")
    }
}
