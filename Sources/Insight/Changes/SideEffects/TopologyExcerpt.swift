import WarrenAudit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// The parts of a broker's topology that were read to find the ``SideEffects`` of a change.
///
/// Asking about a part that has not been read throws that `Part` as an error. ``SideEffectReader`` therefore requests
/// only what the change can affect, and deleting one of 10,000 queues does not list them all.
struct TopologyExcerpt: Sendable {
    /// A part of the topology that must be read before a question can be answered. The string is the name of a vhost,
    /// except in `connection`, where it is the connection's name.
    enum Part: Error, Hashable {
        case settings(QueueID)
        case statistics(QueueID)
        case owner(QueueID)
        case bindings(BindingScope)
        case queues(String)
        case exchange(ObjectID)
        case exchanges(String)
        case consumers(String)
        case policies(String)

        case permissions(String)
        case connection(String)
        case conversions([QueueID], rebuilds: [QueueID: Rebuild])
        case broker, vhosts, connections, forwarders
    }

    struct Conversion {
        let queue: QueueID
        let plan: Result<ConversionPlan, EndpointError>
    }

    /// The maximum number of exclusive queues whose owner is requested. RabbitMQ's lists do not name the owners, so
    /// each costs a request.
    private static let maxOwnerReads = 40

    /// Where single queues get their counts from, if those of the management API are not recent enough.
    var counts: PlanSource?

    /// The connection that owns each exclusive queue; nil if the broker does not report it.
    private var owners: [QueueID: String?] = [:]
    /// Single queues without their statistics; nil for a queue that does not exist.
    private var singleQueues: [QueueID: QueueInfo?] = [:]
    /// Queues with their statistics; nil for a queue that does not exist.
    private var measuredQueues: [QueueID: QueueInfo?] = [:]
    /// The vhosts of which every queue is in `measuredQueues`.
    private var vhostsWithAllStatistics: Set<String> = []
    private var queuesByVhost: [String: [ObjectID: QueueInfo]] = [:]
    /// Nil for an exchange that does not exist.
    private var singleExchanges: [ObjectID: ExchangeInfo?] = [:]
    private var exchangesByVhost: [String: [ObjectID: ExchangeInfo]] = [:]
    private var bindingsByScope: [BindingScope: [BindingInfo]] = [:]
    /// The vhosts of which every binding is in `bindingsByScope`.
    private var vhostsWithAllBindings: Set<String> = []
    /// The consumers of each vhost; nil if the broker refuses to list them.
    private var consumersByVhost: [String: [ConsumerInfo]?] = [:]
    private var policiesByVhost: [String: [PolicyInfo]] = [:]
    private var permissionsByVhost: [String: [Setting]] = [:]
    private var connectionsByName: [String: [ConnectionInfo]] = [:]
    private var allConnections: [ConnectionInfo]?
    private var allVhosts: [VhostInfo]?
    private var allForwarders: Forwarders?
    private var capabilities: EndpointCapabilities?
    private var plans: [Part: [Conversion]] = [:]
    /// The errors of the parts that ``readAhead(_:at:)`` failed to read. These parts are not requested again.
    private var failures: [Part: EndpointError] = [:]
    /// The parts that count as empty because the user may not read them, each with the reason.
    private var refused: Set<String> = []
    private let gaps = ListGaps()

    /// What is missing from the excerpt, each with the reason.
    var unreadable: Set<String> { refused.union(gaps.clauses.map { "some objects (\($0))" }) }

    // MARK: Questions

    /// Returns `value`, or throws `part` if the value is nil because it has not been read yet.
    private func known<Value>(_ value: Value?, else part: Part) throws(Part) -> Value {
        guard let value else { throw part }
        return value
    }

    func broker() throws(Part) -> EndpointCapabilities { try known(capabilities, else: .broker) }

    func vhosts() throws(Part) -> [VhostInfo] { try known(allVhosts, else: .vhosts) }

    func forwarders() throws(Part) -> Forwarders { try known(allForwarders, else: .forwarders) }

    func connections() throws(Part) -> [ConnectionInfo] { try known(allConnections, else: .connections) }

    /// Nil if the connection has closed.
    func connection(named name: String) throws(Part) -> ConnectionInfo? {
        try known(allConnections ?? connectionsByName[name], else: .connection(name)).first { $0.name == name }
    }

    func topicPermissions(in vhost: String) throws(Part) -> [TopicPermissionInfo] {
        try known(permissionsByVhost[vhost], else: .permissions(vhost)).topicPermissions
    }

    func permissions(in vhost: String) throws(Part) -> [PermissionInfo] {
        try known(permissionsByVhost[vhost], else: .permissions(vhost)).permissions
    }

    func conversions(of ids: [QueueID], rebuilds: [QueueID: Rebuild]) throws(Part) -> [Conversion] {
        let part = Part.conversions(ids, rebuilds: rebuilds)
        return try known(plans[part], else: part)
    }

    /// Throws unless the policies, queues and exchanges of a vhost have been read.
    func requireLists(of vhost: String) throws(Part) {
        if policiesByVhost[vhost] == nil { throw .policies(vhost) }
        if queuesByVhost[vhost] == nil { throw .queues(vhost) }
        if exchangesByVhost[vhost] == nil { throw .exchanges(vhost) }
    }

    /// The alternate exchange that an argument or a policy names.
    func alternate(of exchange: ExchangeInfo) throws(Part) -> String? {
        if let nameFromArgument = exchange.alternateExchange { return nameFromArgument }
        return try policy(named: exchange.policy, in: exchange.vhost)["alternate-exchange"]?.stringValue
    }

    /// The definition of the policy with this name; empty if `name` is nil.
    func policy(named name: String?, in vhost: String) throws(Part) -> [String: JSONValue] {
        guard let name else { return [:] }
        return try policies(in: vhost).first { !$0.isOperator && $0.name.exact == name.exact }?.definition ?? [:]
    }

    /// Every queue of a vhost, sorted by name and without statistics.
    func queues(in vhost: String) throws(Part) -> [QueueInfo] {
        guard let queues = queuesByVhost[vhost] else { throw .queues(vhost) }
        return queues.values.sorted { $0.id < $1.id }
    }

    /// A queue with its arguments and the settings of its policies; nil if it does not exist.
    ///
    /// This avoids the queue's statistics, which show the old policy for seconds after a change
    /// (docs/findings/queue-reports-its-old-policy.sh).
    func settings(of id: QueueID) throws(Part) -> QueueInfo? {
        let queue: QueueInfo?
        if let queuesOfVhost = queuesByVhost[id.vhost] {
            queue = queuesOfVhost[id]
        } else if let singleQueue = singleQueues[id] {
            queue = singleQueue
        } else {
            throw .settings(id)
        }
        // A user who may not read policies can get the policy's definition only from the statistics.
        let lacksPolicyDefinition = queue?.policy != nil && queue?.effectivePolicyDefinition == nil
        return lacksPolicyDefinition ? try queueWithStatistics(id) : queue
    }

    /// Nil if the queue does not exist.
    func queueWithStatistics(_ id: QueueID) throws(Part) -> QueueInfo? {
        if let queue = measuredQueues[id] { return queue }
        guard vhostsWithAllStatistics.contains(id.vhost) else { throw .statistics(id) }
        return nil
    }

    /// The name of the connection that an exclusive queue belongs to; nil if it cannot be known.
    func owner(of queue: QueueInfo) throws(Part) -> String? {
        if let owner = queue.owner { return owner.name }
        if let owner = owners[queue.id] { return owner }
        // Finding the owner requires a request for this queue alone. Give up if no URL can address the queue, or if
        // too many owners have been requested already.
        guard queue.id.isAddressable, owners.count < Self.maxOwnerReads else { return nil }
        throw .owner(queue.id)
    }

    /// Every exchange of a vhost, sorted by name.
    func exchanges(in vhost: String) throws(Part) -> [ExchangeInfo] {
        guard let exchanges = exchangesByVhost[vhost] else { throw .exchanges(vhost) }
        return exchanges.values.sorted { $0.id < $1.id }
    }

    func exchange(_ id: ObjectID) throws(Part) -> ExchangeInfo? {
        if let exchanges = exchangesByVhost[id.vhost] { return exchanges[id] }
        return try known(singleExchanges[id], else: .exchange(id))
    }

    /// The bindings in a scope, except for the implicit ones of the default exchange.
    func bindings(_ scope: BindingScope) throws(Part) -> [BindingInfo] {
        guard bindingsByScope[scope] != nil || vhostsWithAllBindings.contains(scope.end.vhost) else {
            throw .bindings(scope)
        }
        return (bindingsByScope[scope] ?? []).filter { !$0.source.isEmpty }
    }

    /// The consumers of a vhost; nil if the broker does not list them.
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

    /// Requests a missing part, or a larger one that contains it. Where a prediction is possible without it, a part
    /// that the user may not read counts as empty, and is noted in ``unreadable``.
    /// - Throws: If the request fails for another reason, or if the part is indispensable.
    mutating func read(_ part: Part, at endpoint: any Inspecting) async throws(EndpointError) {
        do throws(EndpointError) {
            if let failure = failures[part] { throw failure }
            try await request(part, at: endpoint)
        } catch {
            switch (error, part) {
            // The queue or exchange whose bindings were requested does not exist.
            case (.notFound, .bindings(let scope)) where scope != .all(vhost: scope.end.vhost): throw error
            // Treat a missing vhost as empty, because these same changes may create it.
            case (.notFound, _):
                let wasAssumedEmpty = assumeEmpty(part) != nil
                guard wasAssumedEmpty else { throw error }
            case (.forbidden, _):
                guard let partDescription = assumeEmpty(part) else { throw error }
                refused.insert("\(partDescription) (this user may not read them)")
            default: throw error
            }
        }
    }

    /// Requests some lists concurrently, which saves round trips on a slow link. Each task fills its own copy of this
    /// excerpt, and the copies are then merged. A failure is kept until ``read(_:at:)`` is asked for that part.
    mutating func readAhead(_ parts: [Part], at endpoint: any Inspecting) async {
        let original = self
        let copies = await withTaskGroup(of: TopologyExcerpt.self) { group in
            for part in parts {
                group.addTask {
                    var copy = original
                    do throws(EndpointError) { try await copy.request(part, at: endpoint) } catch {
                        copy.failures[part] = error
                    }
                    return copy
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        for copy in copies { mergeLists(from: copy) }
    }

    /// Adds the lists and the failures from one of the copies that ``readAhead(_:at:)`` has filled.
    private mutating func mergeLists(from copy: TopologyExcerpt) {
        allForwarders = allForwarders ?? copy.allForwarders
        capabilities = capabilities ?? copy.capabilities
        singleQueues.merge(copy.singleQueues) { $1 }
        queuesByVhost.merge(copy.queuesByVhost) { $1 }
        exchangesByVhost.merge(copy.exchangesByVhost) { $1 }
        policiesByVhost.merge(copy.policiesByVhost) { $1 }
        bindingsByScope.merge(copy.bindingsByScope) { $1 }
        vhostsWithAllBindings.formUnion(copy.vhostsWithAllBindings)
        failures.merge(copy.failures) { $1 }
    }

    /// Stores an empty value for a part that could not be read, and returns a description of it, such as "the queues of
    /// vhost a". Returns nil if no prediction is possible without the part. For statistics and bindings, the whole
    /// vhost is then treated as read, and anything that was not received is assumed not to exist.
    private mutating func assumeEmpty(_ part: Part) -> String? {
        switch part {
        case .settings(let id), .statistics(let id), .owner(let id):
            vhostsWithAllStatistics.insert(id.vhost)
            owners[id] = .some(nil)
            return assumeEmpty(.queues(id.vhost))
        case .exchange(let id): return assumeEmpty(.exchanges(id.vhost))
        case .queues(let vhost):
            queuesByVhost[vhost] = queuesByVhost[vhost] ?? [:]
            return "the queues of vhost \(vhost)"
        case .bindings(let scope):
            vhostsWithAllBindings.insert(scope.end.vhost)
            return "the bindings of vhost \(scope.end.vhost)"
        case .exchanges(let vhost):
            exchangesByVhost[vhost] = [:]
            return "the exchanges of vhost \(vhost)"
        case .consumers(let vhost):
            consumersByVhost[vhost] = .some(nil)
            return "the consumers of vhost \(vhost)"
        case .policies(let vhost):
            policiesByVhost[vhost] = []
            return "the policies of vhost \(vhost)"
        case .permissions(let vhost):
            permissionsByVhost[vhost] = []
            return "the permissions of vhost \(vhost)"
        case .broker, .vhosts, .connection, .connections, .forwarders, .conversions: return nil
        }
    }

    /// Fetches a part from the broker and stores it. The first connection, and the first few queues and lists of
    /// bindings, are requested individually. After that, or if no URL can address the object, the whole list is
    /// requested instead.
    private mutating func request(_ part: Part, at endpoint: any Inspecting) async throws(EndpointError) {
        let reader = endpoint.reader.noting(gaps)
        switch part {
        case .broker: capabilities = try await endpoint.capabilities()
        case .vhosts: allVhosts = try await reader.vhosts()
        case .forwarders:
            allForwarders = try await Forwarders.read(at: endpoint)
        case .connection(let name) where connectionsByName.isEmpty:
            connectionsByName[name] = [try await reader.connection(named: name)].compactMap { $0 }
        case .connection, .connections: allConnections = try await reader.connections(in: nil)
        case .permissions(let vhost):
            permissionsByVhost[vhost] = try await endpoint.configuring.settings(
                [.permission, .topicPermission], vhost: vhost, name: nil)
        case .conversions(let ids, let rebuilds):
            plans[part] = zip(ids, try await ConversionPlan.read(ids, rebuilds: rebuilds, at: endpoint)).map(
                Conversion.init)
        case .exchange(let id) where singleExchanges.count < BrokerReader.maxSingleReads:
            singleExchanges[id] = .some(try await reader.exchange(id))
        case .exchange(let id): try await read(.exchanges(id.vhost), at: endpoint)
        case .settings(let id) where singleQueues.count < BrokerReader.maxSingleReads:
            try await requestSettings(of: id, at: endpoint)
        case .statistics(let id) where id.isAddressable && measuredQueues.count < BrokerReader.maxSingleReads:
            try await requestStatistics(of: id, at: endpoint)
        case .owner(let id):
            // The same response has the statistics, so keep them too.
            try await requestStatistics(of: id, at: endpoint)
            owners[id] = .some(measuredQueues[id]??.owner?.name)
        case .settings(let id): try await read(.queues(id.vhost), at: endpoint)
        case .statistics(let id):
            try await requestAllStatistics(in: id.vhost, at: endpoint)
        case .bindings(.all(let vhost)): try await requestAllBindings(in: vhost ?? "", at: endpoint)
        case .bindings(let scope) where scope.end.isAddressable && bindingsByScope.count < BrokerReader.maxSingleReads:
            bindingsByScope[scope] = try await reader.bindings(scope)
        case .bindings(let scope):
            try await requestAllBindings(in: scope.end.vhost, at: endpoint)
        case .queues(let vhost):
            let queues = try await addingPolicies(
                to: try await reader.queues(in: vhost), in: vhost, at: endpoint)
            queuesByVhost[vhost] = Dictionary(queues.map { ($0.id, $0) }) { $1 }
        case .exchanges(let vhost):
            let exchanges = try await reader.exchanges(in: vhost)
            exchangesByVhost[vhost] = Dictionary(exchanges.map { ($0.id, $0) }) { $1 }
        case .consumers(let vhost):
            do throws(EndpointError) {
                let consumers = try await reader.consumers(in: vhost)
                // The consumers in the metrics have no connection, so they do not show what closing one would do.
                let areFromMetrics = consumers.contains { $0.channelDetails?.isUntraceable == true }
                consumersByVhost[vhost] = .some(areFromMetrics ? nil : consumers)
            } catch .refused {
                // RabbitMQ refuses to list consumers while its statistics are switched off.
                consumersByVhost[vhost] = .some(nil)
            }
        case .policies(let vhost): policiesByVhost[vhost] = try await reader.policies(in: vhost)
        }
    }

    /// Reads one queue without its statistics, or records that it does not exist.
    private mutating func requestSettings(of id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) {
        let found = [try await endpoint.reader.existingQueue(id, with: .settings)].compactMap { $0 }
        singleQueues[id] = .some(try await addingPolicies(to: found, in: id.vhost, at: endpoint).first)
    }

    /// Reads one queue with its statistics, and then corrects its message counts from a more recent list.
    private mutating func requestStatistics(of id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) {
        measuredQueues[id] = .some(try await (counts ?? PlanSource(endpoint)).queues([id]).first)
    }

    /// Reads every queue of a vhost with its statistics and its latest counts.
    private mutating func requestAllStatistics(in vhost: String, at endpoint: any Inspecting)
        async throws(EndpointError)
    {
        for queue in try await PlanSource(endpoint).queues(inVhost: vhost) { measuredQueues[queue.id] = queue }
        vhostsWithAllStatistics.insert(vhost)
    }

    /// Reads every binding of a vhost, and indexes the bindings by their source and by their destination.
    private mutating func requestAllBindings(in vhost: String, at endpoint: any Inspecting) async throws(EndpointError)
    {
        let all = try await endpoint.reader.bindings(.all(vhost: vhost))
        bindingsByScope.merge(Dictionary(grouping: all) { .fromExchange($0.sourceID) }) { $1 }
        bindingsByScope.merge(Dictionary(grouping: all, by: \.destinationScope)) { $1 }
        bindingsByScope[.all(vhost: vhost)] = all
        vhostsWithAllBindings.insert(vhost)
    }

    /// Returns the queues with `effectivePolicyDefinition` filled in from the vhost's policies, because RabbitMQ 3.10
    /// omits it from a list without statistics. They are unchanged if the user may not read policies.
    private mutating func addingPolicies(
        to queues: [QueueInfo], in vhost: String, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [QueueInfo] {
        guard queues.contains(where: { $0.effectivePolicyDefinition == nil }) else { return queues }
        if policiesByVhost[vhost] == nil {
            do throws(EndpointError) { try await request(.policies(vhost), at: endpoint) } catch .forbidden {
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
}

extension BindingScope {
    /// The queue or exchange whose bindings this scope covers. For the scope of a whole vhost, the name is empty.
    fileprivate var end: ObjectID {
        switch self {
        case .toQueue(let id), .fromExchange(let id), .toExchange(let id): id
        case .all(let vhost): ObjectID(vhost: vhost ?? "", name: "")
        }
    }
}

extension ObjectID {
    /// Whether a URL of the management API can address the object. If not, it can be found only in a list.
    fileprivate var isAddressable: Bool { name.urlProblem == nil }
}
