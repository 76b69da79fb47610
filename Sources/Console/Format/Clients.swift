import Management

/// Every panel calls a client by the same name.
extension ChannelDetails {
    /// The client's name, else its product and address.
    var clientTitle: String? { client.title(at: address ?? connectionName) }
}

extension ChannelInfo {
    /// Its client and its number: "checkout (1)".
    var title: String { connectionDetails?.clientTitle.map { "\($0) (\(number ?? 0))" } ?? name }
}

extension ConnectionInfo {
    /// The client's name, else its product and address.
    var title: String { client.title(at: address ?? name) ?? name }
}

extension ConsumerInfo {
    /// Its client; its tag if the client has said nothing of itself.
    var title: String {
        (channelDetails?.client == ClientName() ? nil : channelDetails?.clientTitle) ?? consumerTag
    }
}
