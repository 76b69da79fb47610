/// How a client identifies itself when it connects.
package struct ClientName: Hashable, Sendable {
    /// The name that the application gave to its connection.
    package var given: String?
    /// The client library, such as "Bunny".
    package var product: String?

    /// Creates a name. An empty text counts as missing, and so does "undefined", which RabbitMQ reports for a client
    /// whose `connection_name` has no value.
    package init(given: String? = nil, product: String? = nil) {
        let isUnnamed = given == "" || given == "undefined"
        self.given = isUnnamed ? nil : given
        self.product = product == "" ? nil : product
    }

    /// Reads the properties of a connection. An MQTT client has a `client_id` instead of a `connection_name`.
    package init(properties: [String: JSONValue]) {
        self.init(
            given: (properties["connection_name"] ?? properties["client_id"])?.stringValue,
            product: properties["product"]?.stringValue)
    }
}

extension ConnectionInfo {
    package var client: ClientName { ClientName(properties: clientProperties) }

    /// The client's address and port.
    package var address: String? { hostAndPort(peerHost, peerPort) }
}

extension ChannelDetails {
    /// The client's address and port.
    package var address: String? { hostAndPort(peerHost, peerPort) }
}

private func hostAndPort(_ host: String?, _ port: Int?) -> String? {
    guard let host, let port else { return nil }
    return "\(host):\(port)".bracketingHost
}

extension ChannelInfo {
    /// The name of the channel's connection. If the broker does not report it, it is taken from the channel's own name,
    /// which is "CONNECTION (NUMBER)".
    package var connectionName: String? {
        if let reportedName = connectionDetails?.connectionName ?? connectionDetails?.name { return reportedName }
        guard let openingParenthesis = name.lastIndex(of: "(") else { return nil }
        let nameAndSpace = name[..<openingParenthesis]
        return String(nameAndSpace.dropLast())
    }
}
