package import WarrenManagementModel

/// The parts of a broker's topology that were read to find the ``SideEffects`` of a change.
///
/// A question about a part that was not read throws that part. So the reader requests only what the change can reach,
/// and deleting one of 10,000 queues does not list them all.
struct TopologyExcerpt: Sendable {
    /// What is missing for an answer. Lists are named by their vhost.
    enum Part: Error, Hashable {
        case settings(QueueID)
        case figures(QueueID)
        case owner(QueueID)
        case bindings(BindingScope)
        case queues(String)
        case exchanges(String)
        case consumers(String)
        case policies(String)
    }

    /// Queues or lists of bindings that are requested one by one. For more, the list of the whole vhost is cheaper.
    private static let maxSingleReads = 6
    /// RabbitMQ names the owner of an exclusive queue in no list, so each one costs a request.
    private static let maxOwnerReads = 40

    /// Nil where the broker does not name the owner.
    private var owners: [QueueID: String?] = [:]
    /// Single queues without their statistics; nil for a queue that does not exist.
    private var listed: [QueueID: QueueInfo?] = [:]
    /// Queues with their statistics; nil for a queue that does not exist.
    private var measured: [QueueID: QueueInfo?] = [:]
    /// The vhosts of which every queue is in `measured`.
    private var measuredVhosts: Set<String> = []
    private var queuesByVhost: [String: [ObjectID: QueueInfo]] = [:]
    private var exchangesByVhost: [String: [ObjectID: ExchangeInfo]] = [:]
    private var bindingsByScope: [BindingScope: [BindingInfo]] = [:]
    /// The vhosts of which every binding is in `bindingsByScope`.
    private var boundVhosts: Set<String> = []
    /// Nil where the broker refuses the list.
    private var consumersByVhost: [String: [ConsumerInfo]?] = [:]
    private var policiesByVhost: [String: [PolicyInfo]] = [:]

    // MARK: Questions

    /// Every queue of a vhost, by name and without statistics.
    func queues(in vhost: String) throws(Part) -> [QueueInfo] {
        guard let queues = queuesByVhost[vhost] else { throw .queues(vhost) }
        return queues.values.sorted { $0.id < $1.id }
    }

    /// A queue with its arguments and the settings of its policies; nil if it does not exist.
    ///
    /// With its statistics a queue reports its former policy for seconds: findings/queue-reports-its-old-policy.sh.
    func settings(of id: QueueID) throws(Part) -> QueueInfo? {
        guard let queue = queuesByVhost[id.vhost].map({ $0[id] }) ?? listed[id] else { throw .settings(id) }
        // The statistics are the only source for a user who may not read policies.
        return queue?.policy != nil && queue?.effectivePolicyDefinition == nil ? try figures(of: id) : queue
    }

    /// A queue with its statistics; nil if it does not exist.
    func figures(of id: QueueID) throws(Part) -> QueueInfo? {
        if let queue = measured[id] { return queue }
        guard measuredVhosts.contains(id.vhost) else { throw .figures(id) }
        return nil
    }

    /// The name of the connection that an exclusive queue belongs to; nil if it cannot be known.
    func owner(of queue: QueueInfo) throws(Part) -> String? {
        if let owner = queue.owner { return owner.name }
        if let owner = owners[queue.id] { return owner }
        guard queue.id.hasPath, owners.count < Self.maxOwnerReads else { return nil }
        throw .owner(queue.id)
    }

    /// Every exchange of a vhost, by name.
    func exchanges(in vhost: String) throws(Part) -> [ExchangeInfo] {
        guard let exchanges = exchangesByVhost[vhost] else { throw .exchanges(vhost) }
        return exchanges.values.sorted { $0.id < $1.id }
    }

    func exchange(_ id: ObjectID) throws(Part) -> ExchangeInfo? {
        guard let exchanges = exchangesByVhost[id.vhost] else { throw .exchanges(id.vhost) }
        return exchanges[id]
    }

    /// The bindings at one end, without those of the default exchange.
    func bindings(_ scope: BindingScope) throws(Part) -> [BindingInfo] {
        guard bindingsByScope[scope] != nil || boundVhosts.contains(scope.end.vhost) else { throw .bindings(scope) }
        return (bindingsByScope[scope] ?? []).filter { !$0.source.isEmpty }
    }

    /// Nil if the broker does not list consumers.
    func consumers(in vhost: String) throws(Part) -> [ConsumerInfo]? {
        guard let consumers = consumersByVhost[vhost] else { throw .consumers(vhost) }
        return consumers
    }

    /// The policies and the operator policies.
    func policies(in vhost: String) throws(Part) -> [PolicyInfo] {
        guard let policies = policiesByVhost[vhost] else { throw .policies(vhost) }
        return policies
    }

    // MARK: Reading

    /// Requests a missing part, or a larger one that contains it.
    mutating func read(_ part: Part, at endpoint: any Inspecting) async throws(EndpointError) {
        switch part {
        case .settings(let id) where listed.count < Self.maxSingleReads:
            do throws(EndpointError) {
                let queue = try await endpoint.listedQueue(id, withStatistics: false)
                listed[id] = try await addingPolicies(to: [queue], in: id.vhost, at: endpoint).first
            } catch .notFound {
                listed[id] = .some(nil)
            }
        case .figures(let id) where id.hasPath && measured.count < Self.maxSingleReads:

            measured[id] = .some(try await endpoint.existingQueue(id))
        case .owner(let id):
            let queue = try await endpoint.existingQueue(id)
            owners[id] = .some(queue?.owner?.name)
            measured[id] = .some(queue)
        case .settings(let id): try await read(.queues(id.vhost), at: endpoint)
        case .figures(let id):
            for queue in try await endpoint.everyQueue(vhost: id.vhost, withStatistics: true) {
                measured[queue.id] = queue
            }
            measuredVhosts.insert(id.vhost)
        case .bindings(let scope) where scope.end.hasPath && bindingsByScope.count < Self.maxSingleReads:
            bindingsByScope[scope] = try await endpoint.bindings(scope)
        case .bindings(let scope):
            let all = try await endpoint.bindings(.all(vhost: scope.end.vhost))
            bindingsByScope.merge(Dictionary(grouping: all) { .fromExchange($0.sourceID) }) { $1 }
            bindingsByScope.merge(Dictionary(grouping: all, by: \.destinationScope)) { $1 }
            boundVhosts.insert(scope.end.vhost)
        case .queues(let vhost):
            let queues = try await addingPolicies(
                to: try await endpoint.everyQueue(vhost: vhost), in: vhost, at: endpoint)
            queuesByVhost[vhost] = Dictionary(queues.map { ($0.id, $0) }) { $1 }

        case .exchanges(let vhost):
            var exchanges = try await endpoint.everyExchange(vhost: vhost)
            if exchanges.contains(where: { $0.policy != nil }) {
                try await addAlternates(to: &exchanges, in: vhost, at: endpoint)
            }
            exchangesByVhost[vhost] = Dictionary(exchanges.map { ($0.id, $0) }) { $1 }
        case .consumers(let vhost):
            do throws(EndpointError) {
                consumersByVhost[vhost] = try await endpoint.consumers(vhost: vhost)
            } catch .refused {
                // RabbitMQ with its statistics switched off.
                consumersByVhost[vhost] = .some(nil)
            }
        case .policies(let vhost): policiesByVhost[vhost] = try await endpoint.allPolicies(vhost: vhost)
        }
    }

    /// Adds the settings of policies where a list without statistics lacks them, as on RabbitMQ 3.10.
    private mutating func addingPolicies(
        to queues: [QueueInfo], in vhost: String, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [QueueInfo] {
        guard queues.contains(where: { $0.effectivePolicyDefinition == nil }) else { return queues }
        if policiesByVhost[vhost] == nil {
            do throws(EndpointError) { try await read(.policies(vhost), at: endpoint) } catch .forbidden {
                return queues
            }
        }
        let policies = PolicyIndex(policiesByVhost[vhost] ?? [], on: try await endpoint.capabilities())
        return queues.map {
            var queue = $0
            queue.effectivePolicyDefinition = policies.definition(of: queue)
            return queue
        }
    }

    /// Writes the alternate exchanges that policies name into the arguments.
    private func addAlternates(
        to exchanges: inout [ExchangeInfo], in vhost: String, at endpoint: any Inspecting
    ) async throws(EndpointError) {
        let policies: [PolicyInfo]
        // A user may publish without the right to read policies.
        do throws(EndpointError) { policies = try await endpoint.policies(vhost: vhost) } catch .forbidden { return }
        let index = PolicyIndex(policies, on: try await endpoint.capabilities())
        for (place, exchange) in exchanges.enumerated() {
            exchanges[place].arguments["alternate-exchange"] = index.alternate(of: exchange).map(JSONValue.string)
        }
    }
}

extension Inspecting {
    /// A queue; nil if it does not exist.
    package func existingQueue(_ id: QueueID) async throws(EndpointError) -> QueueInfo? {
        do throws(EndpointError) { return try await queue(vhost: id.vhost, name: id.name) } catch .notFound {
            return nil
        }
    }
}

extension BindingScope {
    /// The queue or exchange; for a whole vhost its name is empty.
    fileprivate var end: ObjectID {
        switch self {
        case .toQueue(let id), .fromExchange(let id), .toExchange(let id): id
        case .all(let vhost): ObjectID(vhost: vhost ?? "", name: "")
        }
    }
}

extension ObjectID {
    /// Without a path, only a list shows the object.
    fileprivate var hasPath: Bool { name.urlProblem == nil }
}
