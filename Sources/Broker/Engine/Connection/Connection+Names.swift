/// Names of connections and channels.
extension Connection {
    /// The connection's name as in RabbitMQ: "CLIENT -> SERVER", where both are "ADDRESS:PORT". A client in this
    /// process has no server address, so its name is `peer` followed by the connection's id.
    var name: String { local.isEmpty ? "\(peer) #\(id.rawValue)" : "\(peer) -> \(local)" }

    var peerHost: String? { peer.lastIndex(of: ":").map { String(peer[..<$0]) } }

    var peerPort: Int? {
        guard let colon = peer.lastIndex(of: ":") else { return nil }
        return Int(peer[peer.index(after: colon)...])
    }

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
