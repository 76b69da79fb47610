/// An endpoint whose broker may report which channels publish to an exchange.
package protocol PublisherListing: Sendable {
    /// The channels that have published to an exchange. RabbitMQ reports them only with
    /// `management.rates_mode = detailed`, so an empty list does not mean that there are none.
    /// - Throws: ``EndpointError/notFound(_:)`` if there is no such exchange.
    func publishers(to exchange: ObjectID) async throws(EndpointError) -> [ChannelDetails]
}
