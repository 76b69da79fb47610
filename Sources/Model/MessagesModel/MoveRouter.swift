import WarrenBasics
package import WarrenManagementModel
package import WarrenTopology

/// Why a message that a move has looked at stays where it is.
package enum StayReason: CaseIterable, Sendable {
    case unselected
    /// Its `user-id` is another user's, which RabbitMQ refuses.
    case foreignUser
    /// No queue takes it at the target.
    case unroutable
    /// It is to be sent back to where it failed, but its headers do not identify exactly one other existing queue.
    case noOrigin
    /// The move would change the message's routing key, and the target's dead-letter exchange has no route for the new
    /// key. A later rejection would therefore drop the message.
    case deadLetterRoute
    /// Its consumer retries it through its exchange and key, which would no longer lead to its queue.
    case retryRoute
    /// Its headers do not fit into a frame, or its body exceeds the target's `max_message_size`.
    case tooLarge
    /// The target could drop it, and no copy is kept.
    case unannouncedRisk
    /// It was published over another protocol, and would lose fields.
    case otherProtocol
    /// The user has no write permission for any exchange that would deliver the message to its target alone.
    case notPermitted
    /// A conversion would have to change the message's exchange or routing key, and the user has not agreed to that.
    case readdressing
    /// It is scheduled for later, so a conversion could not read it from its temporary quorum queue.
    case notDue
}

/// How one message is published, and where it arrives.
package struct Placement: Sendable {
    /// How the message's address changes, as seen by its consumer or its dead-letter exchange.
    package enum Change: Sendable {
        case none
        /// It arrives through the default exchange, with its own routing key.
        case exchange
        /// It arrives through an exchange that leads only to its queue, with its own routing key.
        case ownExchange
        /// Its routing key becomes the queue's name.
        case key
    }

    /// The exchange to publish to; empty for the default exchange.
    package let exchange: String
    /// The bytes of its routing key, which need not be UTF-8.
    package let key: RoutingKey
    /// The keys for the `BCC` header (RabbitMQ, "Sender-selected Distribution"): those that the message had in `CC`,
    /// and perhaps the name of its target queue.
    package var blindCopies: [RoutingKey] = []
    /// How the message's address changes. Any change is reported to the user.
    package var change = Change.none
    /// How the new keys change where the message goes if it is dead-lettered.
    var deadLetters = VhostTopology.DeadLetterChange.none
    /// The permission that publishing requires; nil for a file, and where checking it could have a side effect.
    package var permission: WritePermission?
    /// Whether the message would have kept its exchange if the user had write permission for that exchange.
    package var lacksPermission = false
    /// Whether the message's exchange and key used to lead to its queue, but the new ones do not. This matters because
    /// consumers such as Celery retry a message by republishing it with its exchange and key.
    package var losesRetryRoute = false
    /// The queues that the message may reach, except the temporary queues of tails; empty for a file.
    package private(set) var queues: [QueueBehaviour] = []
    /// Those of the ``queues`` whose length or size is limited, each with its limits.
    package private(set) var limits: [(queue: QueueInfo, capacity: QueueBehaviour.Capacity)] = []
    /// Whether any of the ``queues`` may lose a message. If not, the properties of a message need not be decoded.
    package private(set) var mayLose = false

    /// All keys by which the broker routes the message.
    var keys: [RoutingKey] { [key] + blindCopies }

    /// Sets ``queues``, and the ``limits`` and ``mayLose`` that follow from them.
    fileprivate mutating func setTargetQueues(_ queues: [QueueBehaviour], _ plan: MovePlan) {
        self.queues = queues
        limits = queues.compactMap { queue in plan.capacity(of: queue).map { (queue.queue, $0) } }
        mayLose = queues.contains(where: \.hasHazardsWhenAdded)
    }
}

/// Decides whether each message of a move is published, and how it is addressed.
///
/// A message that goes to a queue keeps its routing key and reaches only that queue. It is published in the first of
/// these ways that is safe:
///
/// 1. Its original exchange, if that provably leads to nothing else.
/// 2. The default exchange, with the queue's name in `BCC`. The key must not name another queue, and the extra key must
///    not change where a dead letter goes.
/// 3. The default exchange, with the queue's name as the key. The message is not moved if its dead letter would then be
///    dropped, unless the user has accepted that.
/// 4. Any other exchange that provably leads to nothing else, such as the fanout exchange of a MassTransit endpoint.
///
/// A way is skipped once the broker has refused the permission for it. The second is also skipped for a message that is
/// retried through its exchange and key, if these would no longer lead to its queue.
package struct MoveRouter: Sendable {
    /// Whether a message is published, and how, or why not.
    package enum Decision: Sendable {
        case goes(Placement)
        case stays(StayReason)
    }

    /// The parts of a message that determine its route. This is the key of the cache of decisions.
    private struct Address: Hashable {
        var origins: [MessageFailure.Origin] = []
        /// Nil if it is not known.
        var exchange: ExactName?
        var keys: [RoutingKey]
        /// Whether the message must keep an exchange and a key that lead to its queue.
        var needsRetryRoute = false
    }

    /// The cache of decisions is cleared when it has this many entries.
    private static let maxCachedDecisions = 1_000

    package let plan: MovePlan
    /// The fields of the order's selection that no message so far has had.
    package private(set) var missingFields: MissingFields
    private var cachedDecisions: [Address: Decision] = [:]
    private var missingPermissions: Set<WritePermission> = []
    /// Whether the fields of other protocols must be kept. A copy or a restore loses none, because the original remains.
    private let mustKeepFields: Bool
    /// A conversion has checked each message on its way to the temporary queue, which must end up empty.
    private let acceptsLostRoutes: Bool

    /// Creates a router. Use one for each move, because it caches its decisions.
    package init(_ plan: MovePlan) {
        self.plan = plan
        mustKeepFields = plan.order.replacesOriginals && !plan.order.accepted.contains(.lostFields)
        acceptsLostRoutes = plan.order.accepted.contains(.lostRoutes) || plan.order.conversionLeg == .back
        missingFields = MissingFields(of: plan.order.isSelectionChecked ? MessageSelection() : plan.order.selection)
    }

    /// Looks at a message, and returns whether the selection still negates a field that no message has had.
    package mutating func selectsBlindly(after message: ReadMessage) -> Bool {
        guard missingFields.selectsBlindly else { return false }
        missingFields.look(at: message)
        return missingFields.selectsBlindly
    }

    /// Records permissions that the user lacks, so that later decisions avoid those exchanges and keys.
    package mutating func avoid(_ missing: Set<WritePermission>) {
        guard !missing.isEmpty else { return }
        missingPermissions.formUnion(missing)
        cachedDecisions.removeAll()
    }

    /// False if the user is known to lack the permission for the placement's routing key, or for its whole exchange.
    private func isPermitted(_ placement: Placement) -> Bool {
        guard let permission = placement.permission else { return true }
        return missingPermissions.isDisjoint(with: [permission, WritePermission(exchange: permission.exchange)])
    }

    private func permission(for placement: Placement, _ topology: VhostTopology) -> WritePermission {
        let isTopic = topology.exchange(placement.exchange)?.type == "topic"
        return WritePermission(exchange: placement.exchange, key: isTopic ? placement.key : nil)
    }

    /// Decides whether one message is published, and how. If the plan avoids risks, a message that the target could
    /// drop stays in its queue.
    package mutating func decide(_ message: ReadMessage) -> Decision {
        let decision = route(message)
        guard plan.avoidsRisks, case .goes(let placement) = decision else { return decision }
        // If requeueing could drop the message, move it anyway: the risk at the target is the smaller one.
        guard plan.losses(returning: message, isHeld: false).isEmpty else { return decision }
        return plan.losses(adding: message, at: placement).isEmpty ? decision : .stays(.unannouncedRisk)
    }

    /// Checks that the message is selected and may be moved, and then finds its route. Routes are cached, because
    /// messages with the same address get the same route.
    private mutating func route(_ message: ReadMessage) -> Decision {
        let order = plan.order
        if !order.selection.isEmpty {
            missingFields.look(at: message)
            guard order.selection.matches(message) else { return .stays(.unselected) }
        }
        if losesFields(message) { return .stays(.otherProtocol) }
        guard let topology = plan.target else {
            // The order publishes nothing (it saves or deletes), so there is no route to find.
            return .goes(Placement(exchange: message.originalExchange, key: message.key))
        }
        if order.conversionLeg == .out, topology.schedulesMessages, message.isScheduledForLater {
            return .stays(.notDue)
        }
        var address = Address(exchange: message.originalExchange.exact, keys: message.keys)
        if order.target == .origin {
            // Send the message back with the exchange and keys that it had when it failed, not its current ones.
            if let failure = message.failure {
                address = Address(origins: failure.origins, exchange: failure.exchange?.exact, keys: failure.keys)
            } else if let queue = FrameworkProfile.workQueue(ofSkippedQueue: order.from.name) {
                address.origins = [.queue(queue)]
            } else {
                return .stays(.noOrigin)
            }
        }
        address.needsRetryRoute = order.conversionLeg == nil && !acceptsLostRoutes && message.isRetriedByAddress
        if let decision = cachedDecisions[address] { return decision }
        if cachedDecisions.count == Self.maxCachedDecisions { cachedDecisions.removeAll() }
        let decision = uncachedDecision(for: address, key: message.key, topology)
        cachedDecisions[address] = decision
        return decision
    }

    private func losesFields(_ message: ReadMessage) -> Bool {
        mustKeepFields && (!plan.protocols.evident.isEmpty || OtherProtocol(of: message) != nil)
    }

    /// Routes a message according to the order's target: a conversion's temporary queue, an exchange, a named queue, or
    /// the queue in which the message failed.
    private mutating func uncachedDecision(for address: Address, key: RoutingKey, _ topology: VhostTopology) -> Decision
    {
        if plan.order.conversionLeg == .out { return placeInTemporaryQueue(address, topology) }
        if case .exchange(let name) = plan.order.target { return place(key, into: name, topology) }
        guard let queue = plan.targetQueue ?? origin(of: address, topology) else { return .stays(.noOrigin) }
        return place(address, in: queue, topology)
    }

    /// Whether a queue is the temporary queue of a tail. Such a queue discards its messages, so it does not count as a
    /// destination.
    private func isTail(_ queue: ExactName) -> Bool { queue.wrappedValue.hasPrefix(TailOrder.queuePrefix) }

    /// Routes a message to an exchange with its own key. It stays if it would reach no queue, or if the user may not
    /// write to that exchange.
    private func place(_ key: RoutingKey, into exchange: String, _ topology: VhostTopology) -> Decision {
        let route = topology.route(from: exchange, keys: [key])
        // A tail's temporary queue discards its messages. If it is the only queue that gets this one, the broker does
        // not return the message, and it is lost. So where a tail is reached, a real queue must be certain to get it.
        let reachesTail = route.queues.contains(where: isTail)
        let mayReachQueue = !route.queues.isEmpty || !route.isComplete
        let isRoutable = reachesTail ? route.certainQueues.contains(where: { !isTail($0) }) : mayReachQueue
        guard isRoutable else { return .stays(.unroutable) }
        var placement = Placement(exchange: exchange, key: key)
        // Skip the permission check if a plugin's exchange is on the route, because that exchange might store the test
        // message that the check publishes.
        if !route.passesPlugin { placement.permission = permission(for: placement, topology) }
        guard isPermitted(placement) else { return .stays(.notPermitted) }
        placement.setTargetQueues(route.queues.filter { !isTail($0) }.compactMap(topology.behaviour(of:)), plan)
        return .goes(placement)
    }

    /// Routes a message to the temporary queue of a conversion. It first works out how the message would later return
    /// to its queue, and leaves it where it is if that is impossible, or would readdress it without the user's consent.
    private func placeInTemporaryQueue(_ address: Address, _ topology: VhostTopology) -> Decision {
        let temporaryExchange = ConversionNames(plan.order.from).temporary.name
        // A message from an ``Interception`` has no queue left to stay in.
        guard let queue = plan.source else { return place(address.keys[0], into: temporaryExchange, topology) }
        let returnDecision = place(address, in: queue, topology)
        guard case .goes(let wayBack) = returnDecision else { return returnDecision }
        let isReaddressed = wayBack.losesRetryRoute || wayBack.change == .key || wayBack.deadLetters != .none
        if isReaddressed, !acceptsLostRoutes { return .stays(.readdressing) }
        // A conversion uses the message's current address, which always has a routing key.
        let decision = place(address.keys[0], into: temporaryExchange, topology)
        guard case .goes(var placement) = decision else { return decision }
        // Check the permission that is needed to move the message back from the temporary queue. The permission for the
        // temporary exchange was checked before the move began.
        placement.permission = wayBack.permission
        // Keep the `CC` keys, because they route the message's dead letter if its own TTL expires in the temporary
        // queue.
        placement.blindCopies = Array(address.keys.dropFirst())
        return .goes(placement)
    }

    /// The queue to send a message back to; nil unless all of its recorded origins name the same usable queue.
    private func origin(of address: Address, _ topology: VhostTopology) -> QueueBehaviour? {
        func queueName(of origin: MessageFailure.Origin) -> ExactName? {
            switch origin {
            case .queue(let name, let vhost):
                let isInTargetVhost = vhost == nil || vhost.exact == topology.vhost.exact
                return isInTargetVhost ? name.exact : nil
            case .routed: return onlyQueue(reachedBy: address.exchange, address.keys, topology)
            }
        }
        // An origin that cannot be resolved is in the set as nil, so it never agrees with the others.
        let names = Set(address.origins.map(queueName(of:)))
        guard names.count == 1, let agreedOrigin = names.first, let name = agreedOrigin else { return nil }
        let isSourceQueue = name == plan.order.from.name.exact
        guard !isSourceQueue, !isTail(name), let queue = topology.behaviour(of: name) else { return nil }
        // A stream is not a valid target, because it drops headers that are lists or tables.
        guard queue.queue.type != .stream else { return nil }
        return queue
    }

    /// The one queue that these keys reach from the exchange, not counting tails. Nil if they reach none or several, or
    /// if the route is not certain.
    private func onlyQueue(reachedBy exchange: ExactName?, _ keys: [RoutingKey], _ topology: VhostTopology)
        -> ExactName?
    {
        // A binding key that is not UTF-8 cannot be read through the management API.
        guard let exchange, !keys.isEmpty, keys.allSatisfy({ String(validating: $0, as: UTF8.self) != nil }) else {
            return nil
        }
        let route = topology.route(from: exchange.wrappedValue, keys: keys)
        var queues = route.queues.filter { !isTail($0) }
        if plan.order.conversionLeg == .out {
            // Count the temporary queue as the converted queue, which gets these bindings back after the conversion.
            let names = ConversionNames(plan.order.from)
            queues = queues.map { $0 == names.temporary.name.exact ? names.queue.name.exact : $0 }.uniqued()
        }
        return route.isExact && queues.count == 1 ? queues[0] : nil
    }

    /// The ways to publish a message so that it reaches the queue `name` and no other, the best first. Each has the
    /// permission that it requires, and its effect on the message's dead-letter route.
    ///
    /// The default exchange delivers a copy to every queue that a key names, so the ways that use it leave out such
    /// keys.
    private func ways(for address: Address, to name: ExactName, _ topology: VhostTopology) -> [Placement] {
        func namesNoQueue(_ key: RoutingKey) -> Bool { topology.route(from: "", keys: [key]).queues.isEmpty }
        func isUsable(_ exchange: String) -> Bool {
            !exchange.isOfConversion && topology.exchange(exchange)?.internal != true && exchange.amqpProblem == nil
        }
        let queueNameKey = Array(name.wrappedValue.utf8)
        let key = address.keys.first
        let ccKeys = Array(address.keys.dropFirst())
        let hadDefaultExchange = (address.exchange ?? "") == ""
        let changeByDefaultExchange: Placement.Change = hadDefaultExchange ? .none : .exchange
        var ways: [Placement] = []
        // First choice: the original exchange with the original keys, if they reach only this queue and a client can
        // publish to that exchange.
        if let key, let exchange = address.exchange?.wrappedValue, isUsable(exchange),
            onlyQueue(reachedBy: address.exchange, address.keys, topology) == name
        {
            ways.append(Placement(exchange: exchange, key: key, blindCopies: ccKeys))
        }
        // Second choice: the default exchange with the original key, and the queue's name in `BCC`.
        if let key, namesNoQueue(key) {
            ways.append(
                Placement(
                    exchange: "", key: key, blindCopies: ccKeys.filter(namesNoQueue) + [queueNameKey],
                    change: changeByDefaultExchange))
        }
        // Third choice: the default exchange with the queue's name as the key.
        let ccKeysNamingNoQueue = address.keys.filter(namesNoQueue).filter { $0 != key }
        ways.append(
            Placement(
                exchange: "", key: queueNameKey, blindCopies: ccKeysNamingNoQueue,
                change: key == queueNameKey ? changeByDefaultExchange : .key))
        // For a user who may not use the default exchange, and for a dead letter that an extra key would redirect. A
        // conversion promises to keep the exchange, so it has no such way.
        if plan.order.conversionLeg == nil {
            let keys = address.keys.isEmpty ? [queueNameKey] : address.keys
            for exchange in topology.exchanges(leadingOnlyTo: name.wrappedValue, keys: keys) where isUsable(exchange) {
                ways.append(
                    Placement(
                        exchange: exchange, key: keys[0], blindCopies: ccKeys, change: key == nil ? .key : .ownExchange)
                )
            }
        }
        return ways.map { way in
            var way = way
            way.permission = permission(for: way, topology)
            let oldKeys = address.keys.isEmpty ? nil : address.keys
            way.deadLetters = topology.deadLetterChange(in: name, from: oldKeys, to: way.keys)
            return way
        }
    }

    /// Chooses the best permitted way to publish a message to one queue. The message stays if no way is permitted, or
    /// if its dead letter would be dropped afterwards and the user has not accepted that.
    private func place(_ address: Address, in queue: QueueBehaviour, _ topology: VhostTopology) -> Decision {
        let name = queue.queue.name.exact
        let ways = ways(for: address, to: name, topology).filter { $0.blindCopies.count <= topology.maxBlindCopies }
        guard !ways.isEmpty else { return .stays(.unroutable) }
        let permittedWays = ways.filter(isPermitted)
        // Prefer the way that changes the route of the message's dead letter least. In a tie, the earlier way wins.
        guard var way = permittedWays.min(by: { $0.deadLetters < $1.deadLetters }) else {
            return .stays(.notPermitted)
        }
        // A framework that has moved a message to an error queue has not recorded its key, so no known route is lost. The
        // user is told of the new one when reviewing the messages.
        let hasNoRouteToLose = address.keys.isEmpty && !plan.order.listed.isEmpty && plan.order.isReviewed
        // A conversion is meant to change nothing for applications, so it is rolled back instead.
        let mayLoseRoute = acceptsLostRoutes && plan.order.conversionLeg != .out
        guard way.deadLetters != .dropped || mayLoseRoute || hasNoRouteToLose else {
            return .stays(.deadLetterRoute)
        }
        if address.needsRetryRoute, losesRetryRoute(address, by: way, to: name, topology) {
            // With the queue's name as its key, a retry comes back through the default exchange.
            let safeWay = permittedWays.first {
                $0.deadLetters == .none && !losesRetryRoute(address, by: $0, to: name, topology)
            }
            guard let safeWay else { return .stays(.retryRoute) }
            way = safeWay
        }
        let firstChoice = ways[0]
        way.lacksPermission = !isPermitted(firstChoice) && way.exchange.isEmpty
        way.losesRetryRoute = losesRetryRoute(address, by: way, to: name, topology)
        way.setTargetQueues([queue], plan)
        return .goes(way)
    }

    /// Whether publishing by `way` breaks retries. A consumer retries by republishing with the message's exchange and
    /// key, so this is true if they led to the queue `name` before, but no longer do.
    private func losesRetryRoute(_ address: Address, by way: Placement, to name: ExactName, _ topology: VhostTopology)
        -> Bool
    {
        // A way that changes the key makes it the queue's name, which always leads to the queue.
        guard way.change == .exchange else { return false }
        // A conversion's exchange is temporary, so it was never a lasting route for retries.
        guard let exchange = address.exchange?.wrappedValue, !exchange.isOfConversion else { return false }
        let queuesBefore = topology.route(from: exchange, keys: [way.key]).queues
        let queuesAfter = topology.route(from: way.exchange, keys: [way.key]).queues
        return queuesBefore.contains(name) && !queuesAfter.contains(name)
    }
}
