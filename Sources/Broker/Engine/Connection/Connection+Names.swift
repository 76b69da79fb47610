/// Names of connections and channels.
extension Connection {
    /// The connection's name: "CLIENT -> SERVER", each "ADDRESS:PORT", as in RabbitMQ. A client in this process is
    /// named by its peer name and number.
    var name: String { local.isEmpty ? "\(peer) #\(id.rawValue)" : "\(peer) -> \(local)" }

    /// The client's address.
    var peerHost: String? { peer.lastIndex(of: ":").map { String(peer[..<$0]) } }

    /// The client's port.
    var peerPort: Int? { peer.lastIndex(of: ":").flatMap { Int(peer[peer.index(after: $0)...]) } }

    /// The connection's state in RabbitMQ's words.
    var stateName: String {
        switch phase {
        case .awaitingProtocolHeader, .awaitingStartOK: "starting"
        case .awaitingTuneOK: "tuning"
        case .awaitingOpen: "opening"
        case .open where isBlocked: "blocked"
        case .open where isReadingPaused: "flow"
        case .open: "running"
        case .closing: "closing"
        case .closed: "closed"
        }
    }
}

extension Channel {
    /// The channel's name: the connection's name followed by the channel number in parentheses.
    var name: String { "\(connection.name) (\(number))" }
}
