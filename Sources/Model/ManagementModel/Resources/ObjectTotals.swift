/// How many objects of each kind the broker has (`object_totals` of `/api/overview`).
package struct ObjectTotals: Hashable, Sendable, Codable {
    package var connections: Int?
    package var channels: Int?
    package var exchanges: Int?
    package var queues: Int?
    package var consumers: Int?

    package init(
        connections: Int? = nil, channels: Int? = nil, exchanges: Int? = nil, queues: Int? = nil,
        consumers: Int? = nil
    ) {
        self.connections = connections
        self.channels = channels
        self.exchanges = exchanges
        self.queues = queues
        self.consumers = consumers
    }

    /// - Throws: If the JSON is not an object. Every field may be missing.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        connections = container.count(.connections)
        channels = container.count(.channels)
        exchanges = container.count(.exchanges)
        queues = container.count(.queues)
        consumers = container.count(.consumers)
    }
}
