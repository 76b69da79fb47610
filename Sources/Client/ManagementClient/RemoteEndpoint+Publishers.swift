package import WarrenManagementModel

extension RemoteEndpoint: PublisherListing {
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
