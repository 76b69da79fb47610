internal import WarrenAMQP

/// Why the broker has closed a channel or a connection, and whose it was. Names that clients chose are unchanged.
package struct RefusedRequest: Sendable {
    /// "CLIENT:PORT -> SERVER:PORT".
    package let connection: String
    /// The name that the connection gave itself.
    package let clientName: String?
    /// Nil until the login, and until the vhost is open.
    package let user, vhost: String?
    /// In the words of RabbitMQ's log.
    package let reason: String
}

extension Connection {
    func reportRefusal(_ exception: ProtocolException, of method: MethodID?) {
        let cause = "\(exception.code.name.lowercased()): \(exception.explanation)"
        reportRefusal("operation \(method?.name ?? "none") caused a channel exception \(cause)")
    }

    /// See ``reportClose(_:)`` for what is left out.
    func reportRefusal(_ reason: String) {
        guard !isRelay, !node.isShuttingDown, phase != .closing, phase != .closed else { return }
        let loggedInUser = user.isEmpty ? nil : user
        let openVhost = phase == .open ? virtualHost.name : nil
        node.configuration.refused(
            RefusedRequest(
                connection: name, clientName: clientProperties["connection_name"]?.text,
                user: loggedInUser, vhost: openVhost, reason: reason))
    }
}
