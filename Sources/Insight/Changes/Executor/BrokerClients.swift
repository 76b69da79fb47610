import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel

/// The clients with which a ``ChangeOrder`` does its work.
package protocol BrokerClients: Sendable {
    var endpoint: any Inspecting & Administering { get }
    /// Nil if no AMQP address is known.
    var mover: (any MessageMoving)? { get }
    /// Shows how far a move has got. One order may make several moves.
    var reportProgress: @Sendable (MoveOrder, MoveTally) -> Void { get }
    /// What the running order may do beyond its verb. The executor sets it.
    var permit: Permit { get set }
}

extension BrokerClients {
    /// Carries out a move, and reports its progress. `holder` is the mover that already holds the messages, if any.
    /// - Throws: If no AMQP address is known, or the mover's error.
    package func move(_ order: MoveOrder, by holder: (any MessageMoving)? = nil) async throws(EndpointError)
        -> MoveTally
    {
        guard let mover = holder ?? mover else { throw .notBegun("the move", reason: "no AMQP address is known") }
        return try await mover.move(permitted(order), at: endpoint) { reportProgress(order, $0) }
    }

    /// A move with the harms that the user has accepted for the running order.
    package func permitted(_ order: MoveOrder) -> MoveOrder {
        var order = order
        order.accepted.formUnion(permit.risks)
        return order
    }

    /// The length of a queue at this moment; nil if it cannot be asked over AMQP.
    func length(of queue: QueueID) async throws(EndpointError) -> QueueLength? {
        try await (mover as? any QueuePurging)?.lengths(of: [queue], at: endpoint)[queue]
    }

    /// Casts the endpoint to the protocol of an optional feature.
    ///
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the endpoint does not support the feature.
    package func endpoint<Feature>(as _: Feature.Type) throws(EndpointError) -> Feature {
        if let feature = endpoint as? Feature { return feature }
        throw .notBegun("the change", reason: "the endpoint does not support it")
    }
}
