extension ClientName {
    /// The client's display name: the name that it gave its connection, or else its library and address. Nil if nothing
    /// is known.
    fileprivate func title(at address: String?) -> String? {
        if let given { return given }
        // Keep only the library's first word. A name like "Pika Python Client Library" would push the address out of
        // the column, and only the address is unique.
        let libraryName = product?.split(separator: " ").first.map(String.init)
        let parts = [libraryName, address].compactMap { $0 }
        return parts.isEmpty ? nil : parts.joined(separator: " ")
    }
}

extension ChannelDetails {
    /// The name that the client gave its connection, or else its library and address.
    package var clientTitle: String? { client.title(at: address ?? connectionName) }
}

extension ChannelInfo {
    /// The client's title and the channel's number, as in "checkout (1)", or the channel's name if the client is
    /// unknown.
    package var title: String { connectionDetails?.clientTitle.map { "\($0) (\(number ?? 0))" } ?? name }
}

extension ConnectionInfo {
    /// The name that the client gave this connection, or else its library and address.
    package var title: String { client.title(at: address ?? name) ?? name }
}

extension ConsumerInfo {
    /// The name of its client, or its tag if the client has not identified itself. An AMQP 1.0 link gets a fixed title,
    /// because its tag is only a number.
    package var title: String {
        if isLink { return "its AMQP 1.0 client" }
        let isAnonymous = channelDetails?.client == ClientName()
        return isAnonymous ? consumerTag : channelDetails?.clientTitle ?? consumerTag
    }
}
