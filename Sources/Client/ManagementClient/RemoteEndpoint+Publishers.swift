package import WarrenManagementModel

extension RemoteEndpoint: PublisherListing {
    /// The channels that have published to an exchange, with the names of their clients. RabbitMQ reports them only
    /// with `management.rates_mode = detailed`.
    package func publishers(to exchange: ObjectID) async throws(EndpointError) -> [ChannelDetails] {
        let answer: ExchangeTraffic = try await get(Self.path("exchanges", exchange), "the exchange", tag: "management")
        return await addingClientNames(to: answer.incoming ?? [], at: \.channelDetails).compactMap(\.channelDetails)
    }
}

private struct ExchangeTraffic: Decodable {
    struct Incoming: Decodable {
        var channelDetails: ChannelDetails?

        enum CodingKeys: String, CodingKey { case channelDetails = "channel_details" }
    }

    let incoming: [Incoming]?
}
