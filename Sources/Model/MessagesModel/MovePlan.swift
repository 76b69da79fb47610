import WarrenAMQP
import WarrenBasics
package import WarrenManagementModel
package import WarrenTopology

/// The target of a move, if it is in another vhost than the source, or on another broker.
package typealias OtherVhost = (endpoint: any Inspecting, vhost: String)

/// What an order will do to its messages, based on the broker's current state. The dialog and the mover use the same
/// plan.
package struct MovePlan: Sendable {
    package let order: MoveOrder
    /// The queue that delivers the messages during the move; nil if they come from a list or a file.
    package private(set) var source: QueueBehaviour?
    /// The virtual host that the messages are published to; nil if they are not published.
    private(set) var target: VhostTopology?
    /// Whether the target is in another virtual host or on another broker.
    package private(set) var hasTargetElsewhere = false
    /// The protocols other than AMQP 0-9-1 over which the source may have got its messages.
    private(set) var protocols = OtherProtocol.Use()
    /// Why no ``ReadingPolicy`` can lift the source's delivery limit; nil if one can, or if there is no limit.
    package private(set) var obstacleToLift: String?
    /// Whether the source queue is certain to keep a message that is requeued after its first delivery.
    private var survivesFirstReturn = true
    /// The warnings about the file of a restore.
    private(set) var restoreCautions: [Caution] = []
    private(set) var restoreHarms: [Harm] = []
    /// Whether a restore would give some message a new routing key that its queue's dead-letter exchange cannot route.
    /// Only the first messages of the file are checked.
    private(set) var restoresWithoutDeadLetterRoute = false
    /// Whether a restore would publish some message with an exchange and a key that no longer lead a retry back to its
    /// queue. Only the first messages of the file are checked.
    private(set) var restoresWithoutRetryRoute = false
    /// Whether messages that the target could drop are left in the source. This is the case if no safety copy is kept
    /// and the user has not accepted their loss.
    private(set) var avoidsRisks = false
    /// The ready messages of the source, and how many more fit into a target queue without consumers. Both may be some
    /// seconds old, and are nil before ``readCounts(at:to:)``.
    private(set) var readyCount: Int?
    private(set) var roomAtTarget: Int?

    private static let minHoldTime: Duration = .seconds(1)
    /// How many messages of a file are checked before it is restored.
    private static let sampledLines = 200

    /// Makes the plan by reading the order's source and target from the broker. `other` is the target's broker and
    /// vhost, if these are not the source's.
    ///
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the order cannot be carried out, or if the broker cannot be
    ///   read.
    package static func read(
        _ order: MoveOrder, at endpoint: any Inspecting, to other: OtherVhost? = nil
    ) async throws(EndpointError) -> MovePlan {
        let operation = order.isLook ? "the reading" : "the move"
        do throws(EndpointError) {
            return try await MovePlan(order, at: endpoint, to: other)
        } catch {
            throw error == .cancelled ? error : .notBegun(operation, reason: error.reason)
        }
    }

    /// Reads the counts that the user is shown before a move: a plan is made of lists that have none. A count that
    /// cannot be read stays unknown.
    package mutating func readCounts(at endpoint: any Inspecting, to other: OtherVhost? = nil) async {
        guard order.source == .queue else { return }
        let maxLength = targetQueue.flatMap(capacity(of:))?.maxLength
        let limitedTarget = maxLength == nil ? nil : targetQueue?.queue.id
        let sourceID = order.from
        async let sourceQueue = try? endpoint.reader.queue(sourceID, with: .counts)
        if let maxLength, let limitedTarget,
            let queue = try? await (other?.endpoint ?? endpoint).reader.queue(limitedTarget, with: .counts),
            queue.consumers ?? 0 == 0
        {
            roomAtTarget = queue.messagesReady.map { max(0, maxLength - $0) }
        }
        readyCount = await sourceQueue?.messagesReady
    }

    /// Whether the counts show that the target has no room for all messages of the order.
    package var overfillsTarget: Bool {
        guard let readyCount, let roomAtTarget, order.selection.isEmpty else { return false }
        return min(readyCount, order.count) > roomAtTarget
    }

    /// Plans orders that save queues to files, with a few requests for each vhost. A queue that is gone gets no plan.
    package static func read(saving orders: [MoveOrder], at endpoint: any Inspecting) async throws(EndpointError)
        -> [MovePlan]
    {
        var plans: [MovePlan] = []
        for (vhost, orders) in Dictionary(grouping: orders, by: \.from.vhost.exact).sorted(by: { $0.key < $1.key }) {
            let topology = try await endpoint.reader.topology(of: vhost.wrappedValue)
            let names = orders.map(\.from.name)
            var protocols = try await OtherProtocol.use(
                feeding: names, in: topology.vhost, areQueues: true, at: endpoint, known: topology)
            protocols.evident = []
            let sources = try await topology.behaviours(ofSources: names, at: endpoint)
            for order in orders {
                guard let source = sources[order.from.name.exact] else { continue }
                var plan = MovePlan(order, from: source, protocols: protocols)
                if source.deliveryLimit != nil {
                    plan.obstacleToLift = try await ReadingPolicy.obstacle(for: source.queue, at: endpoint)
                }
                plans.append(plan)
            }
        }
        return plans
    }

    private init(_ order: MoveOrder, from source: QueueBehaviour, protocols: OtherProtocol.Use) {
        self.order = order
        self.source = source
        self.protocols = protocols
    }

    /// Reads and checks the target, and then the source. The errors leave the name of the operation empty, because
    /// ``read(_:at:to:)`` fills it in.
    private init(
        _ order: MoveOrder, at endpoint: any Inspecting, to other: OtherVhost?
    ) async throws(EndpointError) {
        self.order = order
        hasTargetElsewhere = other != nil
        if let problem = order.rateProblem { throw .notBegun("", reason: problem) }
        if order.publishes {
            target = try await (other?.endpoint ?? endpoint).reader.topology(of: other?.vhost ?? order.from.vhost)
            try checkTarget()
        }
        if case .file(let file) = order.source {
            restoreCautions = RestoreNotes.cautions(about: file, order, on: endpoint.address)
            restoreHarms = RestoreNotes.harms(of: file, order, on: endpoint.address)
            checkRoutes(ofFirstMessagesIn: file)
            return
        }
        // If the target is in the same vhost, its topology is also the source's and need not be read again.
        let sourceTopology = hasTargetElsewhere ? nil : target
        (source, protocols) = try await concurrently { () throws(EndpointError) -> QueueBehaviour? in
            guard order.takesFromQueue else { return nil }
            if let problem = order.from.name.amqpProblem { throw .notBegun("", reason: problem) }
            return try await .read(order.from, at: endpoint, in: sourceTopology)
        } and: { () throws(EndpointError) -> OtherProtocol.Use in
            try await Self.otherProtocols(affecting: order, at: endpoint, known: sourceTopology)
        }
        if source?.queue.type == .stream { throw .notBegun("", reason: "\(order.from.name) is a stream") }
        var undeliveredMessage = QueueBehaviour.Message()
        undeliveredMessage.deliveryCount = 0
        let hazardsOfFirstReturn = source?.hazards(returning: undeliveredMessage, heldSince: nil) ?? []
        survivesFirstReturn = hazardsOfFirstReturn.isEmpty
        avoidsRisks = order.publishes && order.safetyCopies == nil && !order.accepted.contains(.lostMessages)
        guard let source else { return }
        if source.deliveryLimit != nil {
            obstacleToLift = try await ReadingPolicy.obstacle(for: source.queue, at: endpoint)
        }
        if order.holdsMessages, source.holdTime < Self.minHoldTime {
            throw .notBegun("", reason: "the consumer timeout of \(order.from.name) is too short to hold its messages")
        }
    }

    /// Routes a sample of a file's messages, to find out whether a restore loses their retry or dead-letter routes.
    private mutating func checkRoutes(ofFirstMessagesIn file: RestoreFile) {
        var router = MoveRouter(self)
        for message in file.firstMessages(Self.sampledLines) {
            guard case .stays(let reason) = router.decide(message) else { continue }
            if reason == .deadLetterRoute { restoresWithoutDeadLetterRoute = true }
            if reason == .retryRoute { restoresWithoutRetryRoute = true }
        }
    }

    /// The protocols other than AMQP 0-9-1 over which the order's messages may have been published.
    private static func otherProtocols(
        affecting order: MoveOrder, at endpoint: any Inspecting, known sourceTopology: VhostTopology?
    ) async throws(EndpointError) -> OtherProtocol.Use {
        guard order.target != .nowhere, !order.accepted.contains(.lostFields) else { return OtherProtocol.Use() }
        // The messages of a tail have neither a delivery tag nor an offset. For them, `order.from` is an exchange.
        let isTail = if let first = order.listed.first { first.tag == nil && first.offset == nil } else { false }
        guard order.replacesOriginals else {
            let suspected = try await OtherProtocol.use(
                feeding: [order.from.name], in: order.from.vhost, areQueues: !isTail, at: endpoint,
                known: sourceTopology
            ).suspected
            return OtherProtocol.Use(suspected: suspected.union(order.listed.compactMap(OtherProtocol.init(of:))))
        }
        return try await OtherProtocol.use(ofQueue: order.from, at: endpoint, known: sourceTopology)
    }

    /// Throws if the exchange or queue that the order names as its target does not exist, or cannot be used. A
    /// `notBegun` error leaves the name of the operation empty, because ``read(_:at:to:)`` fills it in.
    private func checkTarget() throws(EndpointError) {
        guard let target else { return }
        // The default exchange, whose name is empty, always exists.
        if case .exchange(let name) = order.target, !name.isEmpty, target.exchange(name) == nil {
            throw .notFound("exchange '\(name)' in vhost '\(target.vhost)'")
        }
        guard case .queue(let name) = order.target else { return }
        if let problem = name.amqpProblem { throw .notBegun("", reason: problem) }
        guard let queue = targetQueue?.queue else { throw .notFound("queue '\(name)' in vhost '\(target.vhost)'") }
        // Refuse a stream as the target: the headers that it drops would be lost, because the move removes the
        // originals.
        if queue.type == .stream {
            throw .notBegun("", reason: "\(name) is a stream and drops headers that are lists or tables")
        }
    }

    /// The one queue that the order names as its target.
    package var targetQueue: QueueBehaviour? {
        if case .queue(let name) = order.target { target?.behaviour(of: name.exact) } else { nil }
    }

    /// Whether putting a message back takes a precaution, or could remove it from its queue. If so, nothing is read until
    /// the user has confirmed the order.
    package var isHarmedByReturn: Bool { source?.hazards(heldSince: nil).isEmpty == false }

    /// The ways in which the source could lose a message that has not been read yet, if it is delivered and then requeued.
    var lossesByRequeue: [Hazard] {
        if order.deletesAll { return [] }
        // The hazards of holding a message are reported only if its delivery time is given. Which time it is does not matter.
        return source?.losses(returning: QueueBehaviour.Message(), heldSince: order.holdsMessages ? 0 : nil) ?? []
    }

    /// Whether deliveries are at risk until they are saved, so that only ``MoveOrder/maxUnsaved`` may be on their way.
    package var limitsUnsavedMessages: Bool { !lossesByRequeue.isEmpty }

    /// Whether only the messages themselves can show if a requeue would drop them. Dead letters may be over the delivery
    /// limit although nothing leads to their queue any more.
    package var mustSampleMessages: Bool { guardsDeliveryLimit && !limitsUnsavedMessages }

    /// The messages that the source delays, so that they cannot be read.
    package var delayedCount: Int { source?.delayedCount ?? 0 }

    /// Whether the source has a delivery limit, from which its messages must be protected.
    package var guardsDeliveryLimit: Bool { source?.deliveryLimit != nil && !order.deletesAll }

    /// Whether the very first message may well be at the delivery limit.
    package var expectsMessagesAtLimit: Bool { lossesByRequeue.contains(where: \.isOfDeliveryLimit) }

    /// Whether a requeue can drop a message for another reason than a delivery limit.
    package var expectsOtherLosses: Bool { lossesByRequeue.contains { !$0.isOfDeliveryLimit } }

    /// How the delivery limit could remove a message from the source, even if only to dead-letter it.
    package func limitHazards(of message: ReadMessage) -> [Hazard] {
        guard guardsDeliveryLimit, !(survivesFirstReturn && message.wasNeverReturned) else { return [] }
        return source?.hazards(returning: message.facts, heldSince: nil).filter(\.isOfDeliveryLimit) ?? []
    }

    /// The write permissions of which the user must have one before any message is read. Empty if it is enough to check
    /// permissions for each message once it has been read.
    package var alternativePermissions: [WritePermission] {
        switch order.target {
        case .exchange(let name):
            // Checking a permission publishes a test message. Skip the check if a plugin's exchange is on the route,
            // because that exchange might store the message.
            let isSafeToCheck = target?.route(from: name, keys: nil).passesPlugin == false
            return isSafeToCheck ? [WritePermission(exchange: name)] : []
        case .queue, .origin:
            // If requeueing could drop a message, make sure beforehand that there is a way to publish it.
            return isHarmedByReturn && order.source == .queue ? permissionsThatReachTarget : []
        case .file, .nowhere: return []
        }
    }

    /// Each of these lets any message reach the target alone. The default exchange can reach any queue.
    var permissionsThatReachTarget: [WritePermission] {
        [.defaultExchange] + ownExchanges.map { WritePermission(exchange: $0) }
    }

    /// The exchanges that pass every message to the only target queue, and to no other.
    var ownExchanges: [String] {
        let queues = targetQueue.map { [$0] } ?? expectedOrigins
        guard let target, order.conversionLeg == nil, queues.count == 1 else { return [] }
        return target.exchanges(leadingOnlyTo: queues[0].queue.name, keys: nil)
    }

    /// The queues that unread messages are likely to be sent back to.
    var expectedOrigins: [QueueBehaviour] {
        guard let target, order.target == .origin else { return [] }
        var names = target.possibleDeadLetterSources(of: order.from.name)
        if let name = FrameworkProfile.workQueue(ofSkippedQueue: order.from.name) { names.insert(name.exact) }
        return names.sorted().compactMap(target.behaviour(of:))
    }

    /// Whether the messages return to a queue that had room for them before. That is true of a conversion, and of a
    /// restore into the queue from which the file's first message was saved.
    package var refillsQueue: Bool {
        guard case .file(let file) = order.source else { return order.conversionLeg != nil }
        return (try? MessageFileReader(path: file.path).next())?.queue == order.from
    }

    /// The queues that were bound to these exchanges after this plan was read, and so may have received copies of its
    /// messages. The temporary queues of Warren's own tails are left out.
    /// - Throws: If the bindings cannot be read.
    package func lateSubscribers(of exchanges: Set<ExactName>, at endpoint: any Inspecting) async throws(EndpointError)
        -> Set<ExactName>
    {
        guard let plannedTopology = target, !exchanges.isEmpty else { return [] }
        let currentTopology = try await endpoint.reader.topology(of: plannedTopology.vhost)
        func queues(in topology: VhostTopology) -> Set<ExactName> {
            Set(exchanges.flatMap { topology.route(from: $0.wrappedValue, keys: nil).queues })
        }
        let newQueues = queues(in: currentTopology).subtracting(queues(in: plannedTopology))
        return newQueues.filter { !$0.wrappedValue.hasPrefix(TailOrder.queuePrefix) }
    }

    /// A target queue whose policies have changed since the plan was read, so that it could drop messages.
    package struct StricterTarget: Sendable {
        package let queue: String
        /// What it has got, such as "a limit of 3,000 messages".
        package let novelty: String
        /// The length below which it drops nothing; nil if its length does not tell.
        package let safeLength: Int?
    }

    /// Reads the policies of the target's vhost again. `origins` are the queues that messages were sent back to so far.
    /// - Throws: If they cannot be read.
    package func stricterTarget(origins: [ExactName], at endpoint: any Inspecting) async throws(EndpointError)
        -> StricterTarget?
    {
        guard let target else { return nil }
        var names = origins
        if case .queue(let name) = order.target { names = [name.exact] }
        if case .exchange(let name) = order.target { names = target.route(from: name, keys: nil).queues }

        // A queue that is declared again may have other arguments.
        let (policies, declared) = try await concurrently { () throws(EndpointError) in
            try await endpoint.reader.policies(in: target.vhost)
        } and: { [id = targetQueue?.queue.id] () throws(EndpointError) -> QueueInfo? in
            guard let id else { return nil }
            return try await endpoint.reader.existingQueue(id, with: .settings)
        }
        for name in names where !name.wrappedValue.hasPrefix(TailOrder.queuePrefix) {
            guard let planned = target.behaviour(of: name) else { continue }
            let current = target.behaviour(of: declared ?? planned.queue, under: policies)
            if let stricter = novelty(of: current, since: planned) { return stricter }
        }
        return nil
    }

    /// A limit that refuses messages is no novelty, because its nack ends the move and nothing is lost.
    private func novelty(of current: QueueBehaviour, since planned: QueueBehaviour) -> StricterTarget? {
        let name = current.queue.name
        let knownHazards = planned.losses()
        if let hazard = current.losses().first(where: { !knownHazards.contains($0) }) {
            let novelty =
                if case .expiry(let ttl, _) = hazard { "a TTL of \(ttl.asDuration)" } else {
                    "a setting that can drop messages"
                }
            return StricterTarget(queue: name, novelty: novelty, safeLength: nil)
        }
        guard let limits = capacity(of: current), limits.dropsHead else { return nil }
        let plannedLimits = capacity(of: planned).flatMap { $0.dropsHead ? $0 : nil }
        if let bytes = limits.maxBytes, bytes < plannedLimits?.maxBytes ?? .max {
            return StricterTarget(queue: name, novelty: "a limit of \(bytes.counting("byte"))", safeLength: nil)
        }
        guard let length = limits.maxLength, length < plannedLimits?.maxLength ?? .max else { return nil }
        return StricterTarget(queue: name, novelty: "a limit of \(length.counting("message"))", safeLength: length)
    }

    /// The limits of a target queue that this order could exceed; nil if there are none.
    package func capacity(of queue: QueueBehaviour) -> QueueBehaviour.Capacity? {
        guard var capacity = queue.capacity else { return nil }
        // A message that is moved back into its own queue does not make the queue longer, and makes it larger only if
        // it gets a new body.
        let isSourceQueue = !hasTargetElsewhere && queue.queue.id == order.from
        let removesOriginals = !order.isRestore && !order.keeps
        if isSourceQueue, removesOriginals {
            capacity.maxLength = nil
            if order.body == nil { capacity.maxBytes = nil }
        }
        let hasLimit = capacity.maxLength != nil || capacity.maxBytes != nil || capacity.dropsAtOnce
        return hasLimit ? capacity : nil
    }

    /// Why this order must not be carried out with a shovel; nil if a shovel is safe.
    package var obstacleToShovel: String? {
        if order.rate != nil { return "a shovel cannot keep to a rate" }
        if expectsMessagesAtLimit, !order.accepted.contains(.lostMessages) {
            return "a shovel would put messages back that are at the delivery limit"
        }
        if source?.isAutoDelete == true { return "a shovel would delete the auto-delete queue \(order.from.name)" }
        guard let queue = targetQueue else { return nil }
        if capacity(of: queue) != nil { return "a shovel would not stop at the limit of \(queue.queue.name)" }
        if queue.deadLettersByKey {
            return "a shovel would replace the routing key that \(queue.queue.name) uses to route dead letters"
        }
        let needsCopy = order.safetyCopies != nil && MoveNotice(self).needsSafetyCopy
        return needsCopy ? "a shovel cannot make the safety copy; turn it off to continue without one" : nil
    }

    // MARK: One message

    /// Whether the properties of every message must be decoded, which takes longer than moving the message. They are
    /// needed to apply a selection, to find a message's origin, and to judge whether a held message or one at the
    /// target could be dropped.
    package var readsAllProperties: Bool {
        if !order.selection.isEmpty || order.target == .origin || order.holdsMessages { return true }
        guard let target else { return false }
        if case .exchange(let name) = order.target {
            return target.route(from: name, keys: nil).queues.contains {
                target.behaviour(of: $0)?.hasHazardsWhenAdded == true
            }
        }
        return targetQueue?.hasHazardsWhenAdded == true
    }

    /// The strings to search for in a message's raw properties. To save time, the properties are decoded only if they
    /// contain one of these strings, `expiration` or `CC`, or if ``readsAllProperties`` is true.
    package var notableTexts: [String] {
        OtherProtocol.markers.map(\.text) + ["CC-moved", MoveOrder.originalExchangeHeader]
            + FrameworkProfile.all.compactMap(\.retryHeaders.first)
            + (source?.deliveryLimit == nil ? [] : ["x-delivery-count", "x-acquired-count"])
    }

    /// The ways in which the source could lose a message that it has just delivered. If `isHeld` is true, the message
    /// stays unacknowledged until the end of the move. Otherwise it is requeued only if the move fails.
    package func losses(returning message: ReadMessage, isHeld: Bool) -> [Hazard] {
        if order.deletesAll { return [] }
        // Fast path for most messages of a plain move: this would be their first return, which is known to be safe.
        if !isHeld, survivesFirstReturn, message.wasNeverReturned { return [] }
        let millisecondsPerSecond = 1_000
        let heldSinceSeconds = isHeld ? message.receivedAt / millisecondsPerSecond : nil
        return source?.losses(returning: message.facts, heldSince: heldSinceSeconds) ?? []
    }

    /// The ways in which the target could lose a moved message. Empty for a copy or a restore, because the original
    /// still exists then.
    package func losses(adding message: ReadMessage, at placement: Placement) -> [Hazard] {
        guard !order.keeps, !order.isRestore else { return [] }
        return losses(of: message, at: placement)
    }

    /// The ways in which the queues of a placement could lose a message. It is empty if at least one of the queues is
    /// certain to keep the message.
    func losses(of message: ReadMessage, at placement: Placement) -> [Hazard] {
        // Even a queue that loses nothing by itself can lose a message that has its own TTL.
        guard placement.mayLose || message.properties.expiration != nil else { return [] }
        var facts = message.facts
        // That TTL is a new risk only if the source would have dead-lettered the message to a queue that keeps it.
        // Otherwise expiry would have lost the message in the source too.
        if facts.ttl != nil, source?.keepsDeadLetter(of: facts) != true { facts.ttl = nil }
        facts.keys = placement.keys
        // A message that is sent back to its origin loses its `x-death` header, so it is in no dead-letter cycle.
        if order.target == .origin { facts.deadLetteredBy = [] }
        let lossesByQueue = placement.queues.map { $0.losses(adding: facts) }
        let isSafeInOneQueue = lossesByQueue.contains(where: \.isEmpty)
        return isSafeInOneQueue ? [] : lossesByQueue.flatMap { $0 }
    }
}

extension ReadMessage {
    /// The header with which a publisher schedules a message in a quorum queue (RabbitMQ 4.4).
    static let deliveryTimeHeader = "x-opt-delivery-time"

    /// Whether a quorum queue that schedules messages would hold this one back. The header has milliseconds since
    /// 1970 as an integer, or seconds as a timestamp.
    var isScheduledForLater: Bool {
        guard let time = properties.headers?[Self.deliveryTimeHeader] else { return false }
        let dueSeconds: Int? =
            if case .timestamp = time { time.seconds } else { time.integer.map { Int(clamping: $0 / 1_000) } }
        return dueSeconds ?? 0 > receivedAt / 1_000
    }

    /// Whether its headers show a framework that retries it through its exchange and key.
    var isRetriedByAddress: Bool {
        guard let headers = properties.headers else { return false }
        return FrameworkProfile.all.contains {
            !$0.retryHeaders.isEmpty && $0.retryHeaders.allSatisfy { headers[$0] != nil }
        }
    }

    /// The routing key and the keys in the `CC` header. An earlier move or save may have renamed that header to
    /// `CC-moved`.
    var keys: [RoutingKey] {
        guard case .array(let ccKeys)? = properties.headers?["CC"] ?? properties.headers?["CC-moved"] else {
            return [key]
        }
        return [key] + ccKeys.compactMap(\.bytes)
    }

    /// How often the message's delivery has failed, and how often it was returned for any reason, according to the
    /// headers that a quorum queue adds. A missing header counts as 0.
    var counts: (delivery: Int, acquired: Int) {
        func count(_ header: String) -> Int { properties.headers?[header]?.integer.map(Int.init) ?? 0 }
        return (count("x-delivery-count"), count("x-acquired-count"))
    }

    fileprivate var wasNeverReturned: Bool {
        let (deliveryCount, acquiredCount) = counts
        return deliveryCount == 0 && acquiredCount == 0
    }

    /// What ``QueueBehaviour`` needs to know about this message to predict whether a queue could drop it.
    var facts: QueueBehaviour.Message {
        var facts = QueueBehaviour.Message(keys: keys)
        let deaths = deaths
        (facts.deliveryCount, facts.acquiredCount) = counts
        facts.ttl = properties.expiration.flatMap(Int.init).map { max(0, $0) }
        // The message entered its queue no earlier than its timestamp and its latest death. Ignore times in the
        // future: they come from a wrong clock, or are not the time of publishing.
        let times = [properties.timestamp.flatMap { FieldValue.timestamp($0).seconds }, deaths.first?.time]
        let latestPlausibleTime = receivedAt / 1_000 + 1
        facts.arrivedAfter = times.compactMap { $0 }.filter { $0 <= latestPlausibleTime }.max()
        // Only the deaths since the latest rejection count towards a dead-letter cycle.
        facts.deadLetteredBy = deaths.prefix { $0.reason != "rejected" }.compactMap(\.queue?.exact)
        return facts
    }
}
