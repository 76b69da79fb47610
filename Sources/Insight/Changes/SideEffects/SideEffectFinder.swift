import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// Works out the side effects of a change, by the rules that RabbitMQ and Warren share. It makes no requests. If it
/// needs a part of the topology that has not been read, it throws that `Part` as an error, so that the caller can read
/// it and try again.
struct SideEffectFinder {
    typealias Part = TopologyExcerpt.Part

    let topology: TopologyExcerpt
    var effects = SideEffects()
    var edits = TopologyEdits()
    /// The moves and conversions among the changes. ``SideEffectReader`` adds their effects from their plans.
    private(set) var moves: [(order: MoveOrder, target: OtherVhost?)] = []
    private(set) var conversions: [TopologyExcerpt.Conversion] = []
    /// The connections that the changes close, and the queues that they convert. Their effects are computed only once
    /// all changes are known.
    var closedConnections: [ConnectionInfo] = []
    private var convertedQueues: [QueueID] = []
    private(set) var rebuilds: [QueueID: Rebuild] = [:]
    /// The shovels that begin to empty a queue. They are followed once all declarations are known.
    var startedShovels: [Forwarder] = []
    /// The queues that get back the messages that the closed connections have not acknowledged.
    var requeuingQueues: [QueueID] = []
    /// The new rules of the queues whose policies change.
    var newRules: [QueueID: QueueRules] = [:]
    /// Whether the changes of policies only raise or remove limits of a single queue.
    var raisesLimitsOfOneQueue = false
    private(set) var findsExclusiveQueues = true
    var flow = MessageFlow()
    /// The routes that were followed already, because thousands of queues may share one dead-letter exchange.
    var knownTargets: [MessageFlow.Batch: [QueueID]] = [:]

    /// The broker after the changes that are recorded so far.
    var changed: ChangedTopology { ChangedTopology(topology: topology, edits: edits, newRules: newRules) }

    /// Computes the ``effects`` and ``edits`` of making all these changes together.
    /// - Throws: The first part of the topology that is needed but has not been read.
    init(_ changes: [BrokerOperation], in topology: TopologyExcerpt) throws(Part) {
        self.topology = topology
        for change in changes { try apply(change) }
        // Each step can make work for the later ones. A conversion may set a policy, closing a connection may delete or
        // overfill a queue, and a new length limit may produce dead letters.
        if !convertedQueues.isEmpty { try convert(convertedQueues) }
        try close(closedConnections)
        try applyPolicies()
        for id in rebuilds.keys.sorted() { try compareRules(ofRebuilt: id) }
        try followStartedShovels()
        try flow.deliver(in: changed, &effects)
        // All deletions are known now, so look for whatever still depends on the deleted objects.
        try findSendersToDeletedExchanges()
        try findForwardersOfDeletedObjects()
        try findForwardersWithoutRoute()
        try findEffectsOfPluginBindings()
    }

    /// Computes the ``effects`` of closing all connections to a node. Its exclusive queues are left out, because they
    /// end with the node anyway.
    /// - Throws: The first part of the topology that is needed but has not been read.
    init(stopping node: String, in topology: TopologyExcerpt) throws(Part) {
        self.topology = topology
        findsExclusiveQueues = false
        try close(topology.connections().filter { $0.node == node })
        try flow.deliver(in: changed, &effects)
    }

    /// Records one change in ``edits``, with its immediate effects. Effects that depend on the other changes, such as
    /// those of policies and closed connections, are computed afterwards by the initialiser.
    mutating func apply(_ change: BrokerOperation) throws(Part) {
        switch change {
        case .declareQueue(let id, let settings): try declare(id, settings)
        case .deleteQueue(let id): try delete(queues: [id])
        case .convertQueue(let id, let rebuild):
            convertedQueues.append(id)
            rebuilds[id] = rebuild
        case .declareExchange(let id, let settings): declare(id, settings)
        case .deleteExchange(let id):
            let bindingsOfExchange = try delete(exchange: id)
            try remove(bindingsOfExchange)
        case .bind(let binding): edits.newBindings.append(binding)
        case .unbind(let binding): try unbind(binding)
        case .publish(let exchange, let key, let count): publish(count, to: exchange, key: key)
        case .move(let order, let target): moves.append((order, target))
        case .tail(let order): if order.takesUnroutable { warn(.unroutableTaken, of: order.target.name) }
        case .setPolicy(let policy): edits.policies[.init(id: policy.id, isOperator: policy.isOperator)] = policy
        // A stored nil marks the policy as cleared. Assigning a plain nil would remove the entry.
        case .clearPolicy(let id, let isOperator): edits.policies[.init(id: id, isOperator: isOperator)] = .some(nil)
        case .setParameter(let id, let component, let value): try setParameter(id, of: component, to: value)
        case .clearParameter(let id, let component): try setParameter(id, of: component, to: .null)
        case .restartShovel(let id): try stop(try topology.forwarders().shovels.filter { $0.id == id })
        case .restartLink(let id): try stop(try topology.forwarders().all.filter { $0.linkIdentity == id })
        case .closeConnection(let name):
            if let connection = try topology.connection(named: name) { closedConnections.append(connection) }
        case .set(let setting): try set(setting)
        case .clear(let id): try clear(id)
        case .deleteVhost(let name): try findForwarders(ofDeletedVhost: name)
        // Purged messages are not dead-lettered.
        case .purgeQueue: break
        // These changes alter no declaration that others use. `FaultImpact` predicts the effects of a fault.
        case .rearrangeReplicas, .moveLeaders, .enableFeatureFlag, .injectFault, .testTraffic, .endTestTraffic: break
        }
    }

    mutating func warn(_ warning: SideEffects.Warning, of name: String) {
        effects.warn(warning, of: name)
    }

    /// Records that a warning harms the messages that a queue has now, if it has any.
    mutating func expose(_ id: QueueID, to warning: SideEffects.Warning) throws(Part) {
        guard let queue = try topology.queueWithStatistics(id), queue.messages != 0 else { return }
        // A queue expires only while it is unused.
        if case .newLoss(let loss) = warning, loss.kind == .deletedAfterMilliseconds, queue.consumers ?? 0 > 0 {
            return
        }
        effects.exposedQueues[warning, default: []].insert(id.name)
    }

    // MARK: Declarations

    private mutating func declare(_ id: QueueID, _ settings: QueueSettings) throws(Part) {
        let alreadyExists = try topology.settings(of: id) != nil
        if alreadyExists {
            effects.planDetails.append("\(id.name) already exists, and keeps the arguments that it has now.")
        } else {
            edits.newQueues[id] = QueueInfo(id, settings)
        }
    }

    private mutating func declare(_ id: ObjectID, _ settings: ExchangeSettings) {
        var exchange = ExchangeInfo(vhost: id.vhost, name: id.name)
        exchange.type = settings.type
        exchange.durable = settings.durable
        exchange.arguments = settings.arguments
        edits.newExchanges[id] = exchange
    }

    /// Gets the plans for converting these queues. For each conversion that has yet to begin, records
    /// the new queue and its policy.
    private mutating func convert(_ ids: [QueueID]) throws(Part) {
        conversions = try topology.conversions(of: ids, rebuilds: rebuilds)
        for case .success(let plan) in conversions.map(\.plan) where plan.stage == .notBegun {
            let id = plan.names.queue
            edits.newQueues[id] = QueueInfo(id, plan.record.target)
            if let change = plan.record.policyChange { try apply(change.operation) }
            try warnOfShovels(publishingToConverted: id)
        }
    }

    private mutating func warnOfShovels(publishingToConverted id: QueueID) throws(Part) {
        for shovel in try visibleForwarders().shovels {
            guard let target = shovel.destination, target.isQueue, target.id == id else { continue }
            warn(
                target.isLocal ? .shovelFeedsConversion(queue: id.name) : .shovelMayLoseTarget(target.title),
                of: shovel.id.name)
        }
    }

    // MARK: Deletions

    mutating func delete(queues ids: [QueueID]) throws(Part) {
        edits.deletedQueues.formUnion(ids)
        for id in ids { try remove(try topology.bindings(.toQueue(id))) }
    }

    /// Deletes an exchange, and returns the bindings that are deleted with it.
    private mutating func delete(exchange id: ObjectID) throws(Part) -> [BindingInfo] {
        edits.deletedExchanges.insert(id)
        return try topology.bindings(.fromExchange(id)) + topology.bindings(.toExchange(id))
    }

    /// Removes bindings. An auto-delete exchange is deleted with the last binding that leads from it, which may in turn
    /// remove the last binding of another exchange.
    private mutating func remove(_ bindings: [BindingInfo]) throws(Part) {
        var pendingBindings = bindings
        while !pendingBindings.isEmpty {
            var newlyRemoved: [BindingInfo] = []
            for binding in pendingBindings where !edits.removedBindings.contains(binding) {
                edits.removedBindings.insert(binding)
                newlyRemoved.append(binding)
            }
            effects.bindings += newlyRemoved
            // This argument marks the binding from a super stream to one of its partitions.
            for binding in newlyRemoved where binding.arguments["x-stream-partition-order"] != nil {
                warn(.partition(superStream: binding.source), of: binding.destination)
            }
            pendingBindings = try deleteAutoDeleteExchanges(leftUnboundBy: newlyRemoved)
        }
    }

    /// Deletes the auto-delete exchanges that have lost their last binding. Returns the bindings deleted with them.
    private mutating func deleteAutoDeleteExchanges(leftUnboundBy newlyRemoved: [BindingInfo]) throws(Part)
        -> [BindingInfo]
    {
        var deletedBindings: [BindingInfo] = []
        for id in Set(newlyRemoved.map(\.sourceID)).sorted() where !edits.deletedExchanges.contains(id) {
            guard let exchange = try topology.exchange(id), exchange.autoDelete == true,
                edits.removedBindings.isSuperset(of: try topology.bindings(.fromExchange(id)))
            else { continue }
            effects.exchanges.append(exchange)
            deletedBindings += try delete(exchange: id)
        }
        return deletedBindings
    }

    /// Removes a binding that the user has asked to remove, and warns if that breaks a consistent-hash exchange.
    private mutating func unbind(_ binding: BindingInfo) throws(Part) {
        try remove([binding])
        // This binding is the change itself, so it is not listed as a side effect.
        effects.bindings.removeAll { $0 == binding }
        // A consistent-hash exchange has one entry in its ring per destination, and the first unbind removes it even if
        // other bindings to that destination remain.
        guard try topology.exchange(binding.sourceID)?.type == "x-consistent-hash" else { return }
        let otherBindings = try topology.bindings(.fromExchange(binding.sourceID)).filter { $0 != binding }
        let isDestinationStillBound = otherBindings.contains { $0.destinationScope == binding.destinationScope }
        if isDestinationStillBound { warn(.starved(exchange: binding.source), of: binding.destination) }
    }

    /// Warns about the queues whose dead-letter exchange is deleted, and the exchanges whose alternate exchange is.
    private mutating func findSendersToDeletedExchanges() throws(Part) {
        for vhost in Set(edits.deletedExchanges.map(\.vhost)).sorted() {
            let deletedExchanges = edits.deletedExchanges
            func isDeleted(_ name: String?) -> Bool {
                guard let name else { return false }
                return deletedExchanges.contains(ObjectID(vhost: vhost, name: name))
            }
            for queue in try topology.queues(in: vhost) where !edits.deletedQueues.contains(queue.id) {
                let target = try topology.settings(of: queue.id).flatMap({
                    QueueRules($0, on: .unknown).deadLetterExchange
                })
                guard isDeleted(target) else { continue }
                warn(.deadLettersLost, of: queue.name)
                try expose(queue.id, to: .deadLettersLost)
            }
            for exchange in try topology.exchanges(in: vhost) where !isDeleted(exchange.name) {
                if isDeleted(try topology.alternate(of: exchange)) { warn(.alternateLost, of: exchange.name) }
            }
        }
    }

    // MARK: Messages

    /// Adds messages for the ``flow`` to route. A nil `key` stands for any routing key.
    mutating func publish(_ count: Int, to exchange: ObjectID, key: String?) {
        flow.send(MessageFlow.Batch(exchange: exchange, key: key, count: count))
    }

    /// Whether an exchange exists after the changes, and routes to no queue.
    func dropsAllMessages(_ exchange: ObjectID, key: String?) throws(Part) -> Bool {
        guard try changed.routingExchange(exchange) != nil else { return false }
        return try changed.targets(of: exchange, key: key).isEmpty
    }

    /// Whether messages published to an exchange reach a queue now, but would reach none after the changes. A nil `key`
    /// stands for any routing key.
    func losesLastQueue(_ exchange: ObjectID, key: String?) throws(Part) -> Bool {
        guard try changed.targets(of: exchange, key: key).isEmpty else { return false }
        return try !ChangedTopology(topology: topology).targets(of: exchange, key: key).isEmpty
    }

}

extension QueueInfo {
    fileprivate init(_ id: QueueID, _ settings: QueueSettings) {
        self.init(vhost: id.vhost, name: id.name)
        self.type = settings.type ?? .classic
        self.durable = settings.durable
        self.autoDelete = settings.autoDelete
        self.arguments = settings.arguments
    }
}
