package import WarrenManagementModel
package import WarrenTopology

/// The right to publish to one exchange, or to a topic exchange with one routing key (RabbitMQ, "Access Control").
package struct WritePermission: Hashable, Sendable {
    @ExactName package var exchange: String
    /// Only a topic exchange has permissions for routing keys. Nil stands for the exchange as a whole.
    package var key: RoutingKey?

    package init(exchange: String, key: RoutingKey? = nil) {
        self.exchange = exchange
        self.key = key
    }

    /// The permission for the default exchange, through which any message can reach any queue.
    package static let defaultExchange = WritePermission(exchange: "")

    /// The error text for a user who lacks this permission.
    package var refusal: String {
        "the user has no write permission for the exchange \(exchange.isEmpty ? "amq.default" : exchange)"
    }
}

/// A mover that can ask the broker what its user may publish. The check delivers no message to any queue.
package protocol PermissionChecking: MessageMoving {
    /// The permissions among `wanted` that the user lacks.
    /// - Throws: If the broker cannot be reached, or is blocking publishers.
    func missingPermissions(among wanted: Set<WritePermission>, in vhost: String, at endpoint: any Inspecting)
        async throws(EndpointError) -> Set<WritePermission>
}

extension PermissionChecking {
    /// Checks a plan that sends messages back to where they failed, before any message is read.
    ///
    /// The check is needed only if requeueing could drop a message. In that case, a message that has been read but
    /// cannot be published is at risk.
    /// - Returns: Why the messages could not be published (a missing permission or a full origin), or else nil.
    /// - Throws: If the broker cannot be asked.
    package func obstacle(to plan: MovePlan, at endpoint: any Inspecting) async throws(EndpointError) -> String? {
        guard plan.isHarmedByReturn else { return nil }
        let alternatives = Set(plan.permissionsThatReachTarget)
        let missing = try await missingPermissions(among: alternatives, in: plan.order.from.vhost, at: endpoint)
        if missing == alternatives { return WritePermission.defaultExchange.refusal }
        return try await lackOfRoomAtOrigin(of: plan, at: endpoint)
    }

    /// Returns an error text if the messages do not fit into their origin. This is checked only if there is one
    /// possible origin, with a length limit and no consumers. With several origins, only the messages could tell which
    /// queue needs room.
    private func lackOfRoomAtOrigin(of plan: MovePlan, at endpoint: any Inspecting) async throws(EndpointError)
        -> String?
    {
        guard plan.expectedOrigins.count == 1, let origin = plan.expectedOrigins.first,
            let limit = origin.capacity?.maxLength
        else { return nil }
        let consumers = try await endpoint.reader.queue(origin.queue.id, with: .statistics).consumers ?? 0
        guard consumers == 0 else { return nil }
        // Statistics lag by seconds, so the backlog is read again without them.
        let backlog = try await endpoint.reader.queue(origin.queue.id, with: .counts).messages
        let movesAll = plan.order.count == MoveOrder.all
        let count =
            movesAll ? try await endpoint.reader.queue(plan.order.from, with: .counts).messages : plan.order.count
        guard let backlog, let count else {
            return "the broker does not report whether \(origin.queue.name) has room for the messages; try again"
        }
        // How many more messages fit into the origin.
        let room = max(0, limit - max(0, backlog))
        return count > room
            ? "\(origin.queue.name) is full after \(room.counting("more message")); make room, or give a lower count"
            : nil
    }
}
