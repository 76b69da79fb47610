import WarrenAMQP

/// A message that a client published.
final class MessageModel {
    /// The parameters and properties of the publish.
    struct Route {
        let host: String
        let exchange: String
        let key: String
        let isPersistent: Bool
        let isMandatory: Bool
        /// Milliseconds in the `expiration` property.
        let expiration: UInt64?
    }

    let id: Int
    let publisher: ChannelModel
    let route: Route
    let body: [UInt8]
    /// The step and the moment in which the client began to send the message.
    let begun: Int
    let begunTime: UInt64
    /// Queues that certainly get the message; purges, deletions and limits may still remove it.
    let certainQueues: [QueuePlace]
    /// Queues that may get the message.
    let possibleQueues: [QueuePlace]
    /// The transaction that publishes the message, if any.
    let transaction: TransactionModel?

    /// Position in its channel, from 0.
    var index = 0
    /// Offset of the message's end in the client's bytes; in a transaction, of the commit's end.
    var endOffset: Int?
    /// The step in which the last byte of the message, or of its commit, reached the node.
    var arrivedAt: Int?
    var isConfirmed = false
    /// A queue refused the message.
    var isRefused = false
    var isReturned = false
    /// When the node was known to have handled the message, by its confirm or by the answer to a later request on its
    /// channel: step and moment.
    private(set) var handledAt: Int?
    private(set) var handledTime: UInt64?
    var placements: [Placement] = []
    /// Whether the node has crashed since the client began to send it.
    var isFromBeforeCrash = false

    init(
        id: Int, publisher: ChannelModel, route: Route, body: [UInt8], begun: Int, begunTime: UInt64,
        transaction: TransactionModel?
    ) {
        self.id = id
        self.publisher = publisher
        self.route = route
        self.body = body
        self.begun = begun
        self.begunTime = begunTime
        self.transaction = transaction
        certainQueues = Topology.certainQueues(route.host, route.exchange, route.key)
        possibleQueues = Topology.possibleQueues(route.host, route.exchange, route.key)
    }

    /// Whether the node has promised the client to keep the message.
    var isPromised: Bool { isConfirmed || transaction?.state == .committed }

    var mustBeDurable: Bool { route.isPersistent && certainQueues.contains(where: Topology.isDurable) }
    var mustBeReturned: Bool { route.isMandatory && possibleQueues.isEmpty }

    /// Whether its client has been answered in confirm mode.
    var isSettled: Bool { isConfirmed || isRefused }

    func handled(in simulation: Simulation) { handled(step: simulation.step, time: simulation.time) }

    func handled(step: Int, time: UInt64) {
        guard handledAt == nil else { return }
        handledAt = step
        handledTime = time
    }

    func placement(in place: QueuePlace) -> Placement {
        if let known = placements.first(where: { $0.place == place }) { return known }
        let fresh = Placement(message: self, place: place)
        placements.append(fresh)
        return fresh
    }
}
