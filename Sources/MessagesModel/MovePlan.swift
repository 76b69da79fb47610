public import ManagementModel
import Policy
import Topology

/// What a move must know of the broker to do no harm: whether a consumer would delete the source, and which queues at
/// the target have a limit.
public struct MovePlan: Sendable {
    /// How much a queue holds before it drops, dead-letters or refuses a message.
    public struct Limit: Hashable, Sendable {
        /// Most ready messages.
        public var maxLength: Int?
        /// Most bytes of the ready messages.
        public var maxBytes: Int?
        /// Whether properties and headers count towards `maxBytes`, as in a quorum queue of RabbitMQ 4 and on LavinMQ.
        public var countsHeaders = false
        /// Whether a message expires unless a consumer takes it at once, and is not dead-lettered.
        public var dropsAtOnce = false
    }

    /// Whether the broker may delete the source with its messages when its last consumer leaves.
    public private(set) var isSourceAutoDelete = false
    /// The limits of the queues that the messages may reach, by the names of the queues.
    public private(set) var limits: [ExactName: Limit] = [:]
    private var routing: (table: RoutingTable, vhost: String)?

    /// Reads the source and the target of an order. `other` is the target's broker and vhost, if these are not the source's.
    ///
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the move would do harm, or if the endpoint cannot tell.
    public static func read(
        _ order: MoveOrder, at endpoint: any Inspecting, to other: (endpoint: any Inspecting, vhost: String)? = nil
    ) async throws(EndpointError) -> MovePlan {
        do throws(EndpointError) {
            var plan = MovePlan()
            if order.source == .queue {
                if let problem = order.from.name.amqpProblem { throw .notBegun("the move", reason: problem) }
                let source = try await endpoint.listedQueue(order.from, withStatistics: false)
                if source.type == "stream" { throw .notBegun("the move", reason: "\(source.name) is a stream") }
                plan.isSourceAutoDelete = source.autoDelete != false
            }
            if order.publishes {
                try await plan.readTarget(
                    of: order, in: other?.vhost ?? order.from.vhost, at: other?.endpoint ?? endpoint,
                    source: other == nil && !order.isRestore ? order.from : nil)
            }
            return plan
        } catch .notBegun(_, let reason) {
            throw .notBegun("the move", reason: reason)
        } catch {
            throw error == .cancelled ? error : .notBegun("the move", reason: error.message)
        }
    }

    /// `source` is the queue that the messages come from, if it is on this broker.
    private mutating func readTarget(
        of order: MoveOrder, in vhost: String, at endpoint: any Inspecting, source: QueueID?
    ) async throws(EndpointError) {
        let broker = try await endpoint.capabilities()
        var queues: [QueueInfo]
        switch order.target {
        case .queue(let name):
            if let problem = name.amqpProblem { throw .notBegun("the move", reason: problem) }
            queues = [try await endpoint.listedQueue(QueueID(vhost: vhost, name: name), withStatistics: false)]
            // The originals are gone after the move.
            if queues[0].type == "stream" {
                throw .notBegun("the move", reason: "\(name) is a stream and drops headers that are lists or tables")
            }
        case .exchange(let name):
            queues = try await endpoint.everyQueue(vhost: vhost)
            try await readRouting(of: queues, in: vhost, at: endpoint, broker)
            if let reached = reach(from: name, key: nil) { queues.removeAll { !reached.contains($0.name.exact) } }
        case .origin: queues = try await endpoint.everyQueue(vhost: vhost).filter { $0.id != source }
        case .file, .nowhere: return
        }
        // The queue of a tail is meant to drop its copies. A stream has a retention, which is no limit.
        queues.removeAll { $0.vhost !== vhost || $0.type == "stream" || $0.name.hasPrefix(TailOrder.queuePrefix) }
        let policies =
            queues.allSatisfy { $0.effectivePolicyDefinition != nil }
            ? [] : try await endpoint.allPolicies(vhost: vhost)
        let index = PolicyIndex(policies, on: broker)
        for queue in queues {
            var limit = Limit(queue, index.strictestDefinition(of: queue), on: broker.product)
            // A message that comes back to its own queue takes the place of its original.
            if queue.id == source, !order.keeps {
                limit.maxLength = nil
                if order.body == nil { limit.maxBytes = nil }
            }
            if limit.maxLength != nil || limit.maxBytes != nil || limit.dropsAtOnce { limits[queue.name.exact] = limit }
        }
    }

    private mutating func readRouting(
        of queues: [QueueInfo], in vhost: String, at endpoint: any Inspecting, _ broker: EndpointCapabilities
    ) async throws(EndpointError) {
        let exchanges = try await endpoint.everyExchange(vhost: vhost)
        let policies = exchanges.allSatisfy { $0.policy == nil } ? [] : try await endpoint.policies(vhost: vhost)
        let table = RoutingTable(
            queues: queues.map(\.id), exchanges: exchanges, bindings: try await endpoint.bindings(.all(vhost: vhost)),
            policies: PolicyIndex(policies, on: broker))
        routing = (table, vhost)
    }

    // MARK: Routing

    /// The queues with a limit that a message may reach, by name. Where the route depends on more than the key, as at
    /// a headers exchange, every binding counts.
    public func limitedQueues(behind exchange: String, key: String) -> [String] {
        (reach(from: exchange, key: key) ?? []).filter { limits[$0] != nil }.sorted().map(\.wrappedValue)
    }

    /// The queues that a message with this key may reach; without a key, any message. Nil for every queue.
    private func reach(from start: String, key: String?) -> Set<ExactName>? {
        guard let (table, vhost) = routing else { return key.map { [$0.exact] } }
        let route = table.route(from: ObjectID(vhost: vhost, name: start), keys: key.map { [Array($0.utf8)] })
        return key == nil && !route.isComplete ? nil : Set(route.queues)
    }
}

extension MovePlan.Limit {
    fileprivate init(_ queue: QueueInfo, _ policy: [String: JSONValue], on product: EndpointCapabilities.Product) {
        let rules = QueueRules(type: queue.type, arguments: queue.arguments, policy: policy)
        self.init(
            maxLength: rules.maxLength, maxBytes: rules.maxBytes,
            countsHeaders: product == .rabbitMQ ? queue.type == "quorum" : product != .warren,
            dropsAtOnce: rules.messageTTL == 0 && rules.deadLetterExchange == nil)
    }
}
