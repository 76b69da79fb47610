internal import NIOCore
internal import WarrenAuth

/// The client that sends a request.
struct APIClient: Sendable {
    /// The client's IP address, without the port.
    var address = "127.0.0.1"
    var isOnThisMachine = true
}

extension APIClient {
    /// The client at the other end of a connection.
    init(_ channel: any Channel) {
        let address = channel.remoteAddress?.ipAddress
        self.init(
            address: address ?? "",
            isOnThisMachine: ThisMachine.isOrigin(ofPeer: address, localAddress: channel.localAddress?.ipAddress))
    }
}
