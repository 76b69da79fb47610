import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// Works out the side effects of a change, by the rules that RabbitMQ and Warren share. It makes no requests. If it
/// needs a part of the topology that has not been read, it throws that `Part` as an error, so that the caller can read
/// it and try again.
struct SideEffectFinder {
    typealias Part = TopologyExcerpt.Part

    /// Messages on their way to an exchange.
    private struct Batch: Hashable {
        let exchange: ObjectID
        /// The routing key; nil if the messages keep their original keys, which are not known here.
        let key: String?
        let count: Int
        var isExact = true
        /// The queues that have already dead-lettered these messages. The messages are not delivered to these queues
        /// again, which ends a dead-letter cycle.
        var origins: Set<QueueID> = []
    }

    /// The maximum number of batches that are followed. A dense topology has too many paths to follow all dead letters.
    private static let maxBatches = 1_000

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
    /// The shovels that begin to empty a queue. They are followed once all declarations are known.
    var startedShovels: [Forwarder] = []
    /// The queues that get back the messages that the closed connections have not acknowledged.
    private(set) var requeuingQueues: [QueueID] = []
    /// The new ready counts and the new rules of the queues that the changes affect.
    private var readyCounts: [QueueID: Int] = [:]
    private var newRules: [QueueID: QueueRules] = [:]
    private var findsExclusiveQueues = true
    private var batches: [Batch] = []
    /// The routes that were followed already, because thousands of queues may share one dead-letter exchange.
    private var knownTargets: [Batch: [QueueID]] = [:]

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
        try followStartedShovels()
        try deliverBatches()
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
        try deliverBatches()
    }

    /// Records one change in ``edits``, with its immediate effects. Effects that depend on the other changes, such as
    /// those of policies and closed connections, are computed afterwards by the initialiser.
    mutating func apply(_ change: BrokerOperation) throws(Part) {
        switch change {
        case .declareQueue(let id, let settings): try declare(id, settings)
        case .deleteQueue(let id): try delete(queues: [id])
        case .convertQueue(let id): convertedQueues.append(id)
        case .declareExchange(let id, let settings): declare(id, settings)
        case .deleteExchange(let id):
            let bindingsOfExchange = try delete(exchange: id)
            try remove(bindingsOfExchange)
        case .bind(let binding): edits.newBindings.append(binding)
        case .unbind(let binding): try unbind(binding)
        case .publish(let exchange, let key): publish(1, to: exchange, key: key)
        case .move(let order, let target): moves.append((order, target))
        case .tail(let order): if order.takesUnroutable { warn(.unroutableTaken, of: order.exchange.name) }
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
        effects.warnings[warning, default: []].insert(name)
    }

    /// Records that a warning harms the messages that a queue has now, if it has any.
    private mutating func expose(_ id: QueueID, to warning: SideEffects.Warning) throws(Part) {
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

    /// Gets the plans for converting these queues to quorum queues. For each conversion that has yet to begin, records
    /// the new queue and its policy.
    private mutating func convert(_ ids: [QueueID]) throws(Part) {
        conversions = try topology.conversions(of: ids)
        for case .success(let plan) in conversions.map(\.plan) where plan.stage == .notBegun {
            let id = plan.names.queue
            edits.newQueues[id] = QueueInfo(id, plan.outcome.settings)
            if let policy = plan.outcome.policy { try apply(.setPolicy(policy)) }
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

    private mutating func delete(queues ids: [QueueID]) throws(Part) {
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

    // MARK: Connections

    /// Records the effects of closing connections: their consumers are cancelled, their exclusive and auto-delete
    /// queues are deleted, and their unacknowledged messages are requeued.
    private mutating func close(_ connections: [ConnectionInfo]) throws(Part) {
        var cancelledByQueue: [(QueueID, [ConsumerInfo])] = []
        for vhost in Set(connections.compactMap(\.vhost)).sorted() {
            cancelledByQueue += try cancelConsumers(of: connections, in: vhost)
        }
        // `cancelConsumers` has added the queues that go with the connections to these two lists.
        try delete(queues: (effects.exclusiveQueues + effects.autoDeleteQueues).map(\.id))
        for (id, consumers) in cancelledByQueue {
            let acknowledgingConsumers = consumers.filter { $0.ackRequired != false }
            if !edits.deletedQueues.contains(id) {
                try warnOfDeliveries(to: consumers, from: id)
                if acknowledgingConsumers.contains(where: { $0.active != false }) { requeuingQueues.append(id) }
            }
            try requeue(heldBy: acknowledgingConsumers, in: id)
        }
    }

    /// Records which queues of a vhost are deleted or expire when the connections close. Returns the cancelled
    /// consumers of each queue.
    private mutating func cancelConsumers(of connections: [ConnectionInfo], in vhost: String) throws(Part)
        -> [(QueueID, [ConsumerInfo])]
    {
        let closedNames = Set(connections.map(\.name))
        var cancelledByQueue: [(QueueID, [ConsumerInfo])] = []
        let vhostConsumers = try topology.consumers(in: vhost)
        if vhostConsumers == nil { effects.notChecked.insert("consumers (the broker does not list them)") }
        let consumersByQueue = Dictionary(grouping: vhostConsumers ?? [], by: \.queue)
        for queue in try topology.queues(in: vhost) where findsExclusiveQueues || queue.exclusive != true {
            let queueConsumers = consumersByQueue[queue.id] ?? []
            let cancelledConsumers = queueConsumers.filter { consumer in
                guard let connectionName = consumer.channelDetails?.connectionName else { return false }
                return closedNames.contains(connectionName)
            }
            if !cancelledConsumers.isEmpty { cancelledByQueue.append((queue.id, cancelledConsumers)) }
            let hasUnknownConsumers = vhostConsumers == nil || queueConsumers.contains(where: \.hasUnknownConnection)
            if queue.exclusive == true {
                try delete(exclusive: queue, consumedBy: queueConsumers, ifOwnerIsAmong: connections)
            } else if queue.autoDelete == true, hasUnknownConsumers {
                warn(.unknownConsumers, of: queue.name)
            } else if !cancelledConsumers.isEmpty {
                try cancel(cancelledConsumers, of: queueConsumers.count, on: queue)
            }
        }
        return cancelledByQueue
    }

    /// Warns if cancelling these consumers may lose the messages that they hold, either because they use automatic
    /// acks, or because one more requeue may exceed the queue's delivery limit.
    private mutating func warnOfDeliveries(to consumers: [ConsumerInfo], from id: QueueID) throws(Part) {
        guard let queue = try topology.settings(of: id), queue.type != .stream else { return }
        if consumers.contains(where: { $0.ackRequired == false }) { warn(.automaticAcks, of: id.name) }
        let behaviour = QueueBehaviour(queue, on: try topology.broker())
        // At the default limit, one more requeue rarely drops a message. With a dead-letter exchange, a message that
        // exceeds the limit goes there instead of being dropped.
        guard let limit = behaviour.deliveryLimit?.limit, limit < QueueRules.defaultDeliveryLimit,
            !behaviour.hasDeadLetterExchange
        else { return }
        if consumers.contains(where: { $0.ackRequired != false }) { warn(.returnAtDeliveryLimit, of: id.name) }
    }

    /// Records an exclusive queue as deleted if its owner is one of the closed connections.
    private mutating func delete(
        exclusive queue: QueueInfo, consumedBy consumers: [ConsumerInfo], ifOwnerIsAmong connections: [ConnectionInfo]
    ) throws(Part) {
        // An exclusive queue is always on the same node as its owner.
        let possibleOwners = connections.filter { $0.node == nil || queue.node == nil || $0.node == queue.node }
        guard !possibleOwners.isEmpty else { return }
        // Only the owner can consume from the queue, so any consumer identifies the owner.
        var owner = consumers.compactMap(\.channelDetails?.connectionName).first
        if owner == nil { owner = try topology.owner(of: queue) }
        if owner == nil { warn(.unknownOwner, of: queue.name) }
        let isOwnerClosed = possibleOwners.contains { $0.name == owner }
        if isOwnerClosed, let measuredQueue = try topology.queueWithStatistics(queue.id) {
            effects.exclusiveQueues.append(measuredQueue)
        }
    }

    /// Records what happens to an auto-delete or expiring queue if the cancelled `consumers` are its last ones.
    /// `listedCount` is the number of consumers that the broker lists for it.
    private mutating func cancel(_ consumers: [ConsumerInfo], of listedCount: Int, on queue: QueueInfo) throws(Part) {
        let expires = QueueRules(queue, on: .unknown).expires
        let isDeletedWhenUnused = queue.autoDelete == true || expires != nil
        guard isDeletedWhenUnused, let measuredQueue = try topology.queueWithStatistics(queue.id) else { return }
        // Use the lower count, because RabbitMQ keeps listing a consumer for a while after it is gone.
        let currentConsumerCount = min(listedCount, measuredQueue.consumers ?? .max)
        guard consumers.count >= currentConsumerCount else { return }
        if queue.autoDelete == true {
            effects.autoDeleteQueues.append(measuredQueue)
        } else if let expires {
            warn(.newLoss(LossCondition(kind: .deletedAfterMilliseconds, threshold: expires)), of: queue.name)
        }
    }

    /// Records the overflow that requeueing these consumers' messages causes. Unacknowledged messages count toward a
    /// length limit only once they are requeued.
    private mutating func requeue(heldBy consumers: [ConsumerInfo], in id: QueueID) throws(Part) {
        guard let rules = try rules(of: id), rules.limitsLength, !rules.refusesWhenFull,
            let queue = try topology.queueWithStatistics(id)
        else { return }
        // A queue gets its messages back before it is deleted, and dead-letters the excess. The exception is an
        // auto-delete queue on RabbitMQ, which is deleted first.
        let isDeletedFirst = try topology.broker().has(.autoDeletesBeforeRequeue) && queue.autoDelete == true
        let deadLettersExcess = rules.deadLetterExchange != nil && !isDeletedFirst
        if edits.deletedQueues.contains(id), !deadLettersExcess { return }
        let prefetchLimits = consumers.map { consumer -> Int in
            // A prefetch count of 0 means no limit.
            guard let prefetch = consumer.prefetchCount, prefetch > 0 else { return .max }
            return prefetch
        }
        // The consumers hold at most their prefetch limits, and no more than the queue has unacknowledged.
        let requeuedCount = min(prefetchLimits.saturatedSum, queue.messagesUnacknowledged ?? 0)
        if requeuedCount > 0 { try add(requeuedCount, to: queue, rules, isExact: false) }
    }

    // MARK: Policies

    /// Records the effects of the policies that the changes set or clear.
    private mutating func applyPolicies() throws(Part) {
        // A list that has not been read yet makes the whole prediction start over once it has been fetched. So require
        // all lists first, to avoid matching the policies' patterns again and again.
        for vhost in edits.vhostsWithNewPolicies { try topology.requireLists(of: vhost) }
        for vhost in edits.vhostsWithNewPolicies { try applyPolicies(in: vhost) }
    }

    /// Compares the policy that each exchange and queue of a vhost has now with the one that it will get, and records
    /// the effects of the differences.
    private mutating func applyPolicies(in vhost: String) throws(Part) {
        let broker = try topology.broker()
        let policies = try topology.policies(in: vhost)
        let before = PolicyIndex(policies, on: broker)
        let after = PolicyIndex(edits.applied(to: policies, in: vhost), on: broker)
        let replacedMirrorPolicies = policies.filter { edits.replaces($0) && $0.definition["ha-mode"] != nil }
        try findLinksWithNewPolicy(in: vhost, before: before, after: after)
        try warnOfReplacedExchangePolicies(in: vhost, before: before, after: after)
        try warnOfShards(in: vhost, before: before, after: after)
        try countQueuesUnderSetPolicies(in: vhost, after: after)
        var newlyLimitedQueues: [(QueueID, QueueRules)] = []
        var newDeadLetterSources: [QueueID] = []
        // Skip queues that are being converted, because their conversion plans describe the effects.
        for queue in try topology.queues(in: vhost) where edits.newQueues[queue.id] == nil {
            if queue.type == .stream { warnOfOverdueSegments(of: queue, before: before, after: after, on: broker) }
            let old = before.choice(for: queue)
            let new = after.choice(for: queue)
            guard old.definition != new.definition else { continue }
            warnIfReplaced(old.policy, by: new.policy, on: queue.id, noun: "queue")
            let losesMirrors = old.definition["ha-mode"] != nil && new.definition["ha-mode"] == nil
            if losesMirrors { warn(.mirrorsEnd, of: queue.name) }
            warnIfNewlyApplied(new.policy, to: queue, replacing: replacedMirrorPolicies)
            let oldRules = QueueRules(
                type: queue.type, arguments: queue.arguments, policy: old.definition, on: broker.traits)
            let rules = QueueRules(
                type: queue.type, arguments: queue.arguments, policy: new.definition, on: broker.traits)
            try compareLosses(of: queue, from: oldRules, to: rules)
            let expiresSooner = rules.messageTTL ?? .max < oldRules.messageTTL ?? .max
            if expiresSooner, broker.has(.expiryIsSetOnArrival),
                try topology.queueWithStatistics(queue.id)?.messages ?? 0 > 0
            {
                warn(.backlogKeepsExpiry, of: queue.name)
            }
            if oldRules.keepsDeadLetters { try followWaitingDeadLetters(of: queue.id, from: oldRules, to: rules) }
            if rules.deadLettersMore(than: oldRules) { newDeadLetterSources.append(queue.id) }
            newRules[queue.id] = rules
            let isStaged = after.policies(of: queue).contains { edits.replaces($0) && $0.limitsAndRefuses }
            if mayPushOutMessages(of: queue, from: oldRules, to: rules, isStaged: isStaged, on: broker) {
                newlyLimitedQueues.append((queue.id, rules))
            }
        }
        // The indexes ignore policies whose patterns they cannot evaluate, so the effects of those are unknown.
        for (policy, _) in before.ignoredPolicies + after.ignoredPolicies { warn(.unknownPattern, of: policy.name) }
        try warnOfLosses(behind: newDeadLetterSources)
        for (id, rules) in newlyLimitedQueues {
            // Add zero messages, to record only how many of the existing ones the new limit pushes out.
            if let queue = try topology.queueWithStatistics(id) { try add(0, to: queue, rules, isExact: true) }
        }
    }

    /// Counts the queues that a policy which is set will apply to, unless a pattern cannot be evaluated.
    private mutating func countQueuesUnderSetPolicies(in vhost: String, after: PolicyIndex) throws(Part) {
        guard after.ignoredPolicies.isEmpty else { return }
        let count = try topology.queues(in: vhost).count { after.policies(of: $0).contains(where: edits.replaces) }
        effects.queuesUnderSetPolicies = (effects.queuesUnderSetPolicies ?? 0) + count
    }

    /// Warns if a stream's policies change, and its size or age limit stays. An idle stream can exceed such a limit, and
    /// any change of its policies can make RabbitMQ apply it.
    private mutating func warnOfOverdueSegments(
        of stream: QueueInfo, before: PolicyIndex, after: PolicyIndex, on broker: EndpointCapabilities
    ) {
        func limits(under policies: PolicyIndex) -> Set<LossCondition> {
            let settings = policies.choice(for: stream).definition
            let rules = QueueRules(type: .stream, arguments: stream.arguments, policy: settings, on: broker.traits)
            return Set(LossCondition.all(of: rules, keepsDeadLetters: false).filter(\.isRetention))
        }
        guard before.policies(of: stream) != after.policies(of: stream) else { return }
        let keepsLimit = !limits(under: before).isDisjoint(with: limits(under: after))
        if keepsLimit { warn(.retentionAppliedAgain, of: stream.name) }
    }

    /// Warns about the exchanges whose policy sets an alternate exchange or federation, and would no longer apply.
    private mutating func warnOfReplacedExchangePolicies(in vhost: String, before: PolicyIndex, after: PolicyIndex)
        throws(Part)
    {
        for exchange in try topology.exchanges(in: vhost) where exchange.policy != nil {
            // A policy for "all" also matches exchanges, on which most of its keys have no effect.
            let keys = before.definition(exchange.policy, in: vhost).keys
            let setsFederation = keys.contains { $0.hasPrefix(Forwarders.upstreamComponent) }
            guard keys.contains("alternate-exchange") || setsFederation else { continue }
            warnIfReplaced(
                exchange.policy, by: after.matching(exchange.id, .exchange)?.name, on: exchange.id, noun: "exchange")
        }
    }

    /// Warns if a policy starts to apply to a quorum queue because `ha-mode` is removed from that policy. The broker
    /// never applies a policy with that key to a quorum queue.
    private mutating func warnIfNewlyApplied(
        _ policy: String?, to queue: QueueInfo, replacing mirrorPolicies: [PolicyInfo]
    ) {
        guard queue.type == .quorum else { return }
        // `policy` names only the ordinary policy, so any operator policy is assumed to match the queue.
        let getsFormerMirrorPolicy = mirrorPolicies.contains { $0.isOperator || policy.exact == $0.name.exact }
        if getsFormerMirrorPolicy { warn(.appliesToQuorumQueues, of: queue.name) }
    }

    /// Whether new rules change a queue's length limit or overflow mode, and make it drop the messages above the limit.
    private func mayPushOutMessages(
        of queue: QueueInfo, from oldRules: QueueRules, to rules: QueueRules, isStaged: Bool,
        on broker: EndpointCapabilities
    ) -> Bool {
        // RabbitMQ applies a classic queue's new limit before its new overflow mode. So a queue that is switched to
        // rejecting publishes still drops its excess once (findings/policy-drops-before-it-refuses.sh), unless
        // Warren can set the mode in a step before (`isStaged`).
        let dropsFirst =
            broker.has(.dropsBeforeRefusing) && queue.type != .quorum && !oldRules.refusesWhenFull && !isStaged
        let changesLimit = rules.maxLength != oldRules.maxLength || rules.maxBytes != oldRules.maxBytes
        let changesLimitOrMode = changesLimit || rules.dropsHead != oldRules.dropsHead
        let dropsExcess = !rules.refusesWhenFull || dropsFirst
        return rules.limitsLength && changesLimitOrMode && dropsExcess
    }

    /// Warns that a different policy now applies to an object, unless the old policy is one that the user is changing.
    private mutating func warnIfReplaced(_ old: String?, by new: String?, on object: ObjectID, noun: String) {
        guard let old, old != new else { return }
        let oldPolicyKey = TopologyEdits.PolicyKey(id: ObjectID(vhost: object.vhost, name: old), isOperator: false)
        let isOldPolicyEdited = edits.policies[oldPolicyKey] != nil
        if !isOldPolicyEdited { warn(.policyReplaced(old, noun: noun), of: object.name) }
    }

    /// Warns of each condition under which a queue will give up messages that it keeps now.
    private mutating func compareLosses(of queue: QueueInfo, from old: QueueRules, to new: QueueRules) throws(Part) {
        let before = LossCondition.all(of: old, keepsDeadLetters: try keepsDeadLetters(of: queue.id, old))
        let after = LossCondition.all(of: new, keepsDeadLetters: try keepsDeadLetters(of: queue.id, new))
        // A queue that has passed its messages on after a TTL may only now reach its length limit.
        let fillsSooner = before.contains {
            $0.kind == .deadLettersAfterMilliseconds && $0.threshold < new.messageTTL ?? .max
        }
        for condition in after where fillsSooner || !before.contains(where: { $0.covers(condition) }) {
            if fillsSooner, condition.kind == .deadLettersAfterMilliseconds { continue }
            // The broker does not report a stream's size or age, so only the upper bound of its loss is known.
            let count = queue.type == .stream ? try topology.queueWithStatistics(queue.id)?.messages : nil
            if condition.concernsBacklog(on: try topology.broker().traits) {
                try expose(queue.id, to: .newLoss(condition))
            }
            warn(.newLoss(condition), of: queue.name + (count.map { " (up to \($0.counting("message")))" } ?? ""))
        }
    }

    /// Warns of the limits of all queues that the dead letters of these queues may pass through.
    private mutating func warnOfLosses(behind sources: [QueueID]) throws(Part) {
        var visited: Set<QueueID> = []
        var remaining = sources
        while let source = remaining.popLast() {
            guard let sourceRules = try rules(of: source) else { continue }
            for id in try deadLetterTargets(of: source, sourceRules) where visited.insert(id).inserted {
                guard let rules = try rules(of: id) else { continue }
                let conditions = LossCondition.all(of: rules, keepsDeadLetters: try keepsDeadLetters(of: id, rules))
                for condition in conditions where condition.losesUnreadMessages {
                    warn(.newLoss(condition), of: "the dead-letter queue \(id.name)")
                }
                remaining.append(id)
            }
        }
    }

    /// Whether the dead letters of a queue with these rules can reach another queue, or wait until they do.
    private mutating func keepsDeadLetters(of id: QueueID, _ rules: QueueRules) throws(Part) -> Bool {
        if rules.keepsDeadLetters { return true }
        return try !deadLetterTargets(of: id, rules).isEmpty
    }

    private mutating func deadLetterTargets(of id: QueueID, _ rules: QueueRules) throws(Part) -> [QueueID] {
        guard let exchange = rules.deadLetterExchange else { return [] }
        let letter = Batch(exchange: ObjectID(vhost: id.vhost, name: exchange), key: rules.deadLetterKey, count: 1)
        if knownTargets[letter] == nil { knownTargets[letter] = Array(try targets(of: letter).keys) }
        return knownTargets[letter, default: []].filter { $0 != id }
    }

    /// Records what becomes of the dead letters that a queue keeps until their target confirms them. They take the new
    /// route, or are deleted if at-least-once dead-lettering ends. Warren's broker tries the new route even then.
    private mutating func followWaitingDeadLetters(of id: QueueID, from old: QueueRules, to new: QueueRules)
        throws(Part)
    {
        if new.keepsDeadLetters, new.hasSameDeadLetterRoute(as: old) { return }
        if !new.keepsDeadLetters { warn(.atLeastOnceEnds, of: id.name) }
        guard let queue = try topology.queueWithStatistics(id) else { return }
        // The total is more recent than its parts.
        let waiting = queue.heldBack - min(queue.heldBack, max(0, queue.messagesDelayed ?? 0))
        let areDeleted = try topology.broker().has(.dropsWaitingDeadLetters) && !new.keepsDeadLetters
        if !areDeleted, try keepsDeadLetters(of: id, new), let exchange = new.deadLetterExchange {
            let target = ObjectID(vhost: id.vhost, name: exchange)
            if waiting > 0 {
                batches.append(Batch(exchange: target, key: new.deadLetterKey, count: waiting, origins: [id]))
            }
        } else {
            if queue.messages == nil { try expose(id, to: .atLeastOnceEnds) }
            if waiting > 0 { effects.deletedDeadLetters[id] = waiting }
        }
    }

    // MARK: Messages

    /// Adds messages for ``deliverBatches()`` to route. A nil `key` stands for any routing key.
    mutating func publish(_ count: Int, to exchange: ObjectID, key: String?) {
        batches.append(Batch(exchange: exchange, key: key, count: count))
    }

    /// Whether an exchange exists after the changes, and routes to no queue.
    func dropsAllMessages(_ exchange: ObjectID, key: String?) throws(Part) -> Bool {
        guard try routingExchange(exchange) != nil else { return false }
        return try targets(of: Batch(exchange: exchange, key: key, count: 1)).isEmpty
    }

    /// A queue that the changes declare, as yet empty, with the policies that it will have.
    private func newQueue(_ id: QueueID) throws(Part) -> QueueInfo? {
        guard var queue = edits.newQueues[id] else { return nil }
        queue.messagesReady = 0
        let policies = edits.applied(to: try topology.policies(in: id.vhost), in: id.vhost)
        return PolicyIndex(policies, on: try topology.broker()).applied(to: queue)
    }

    private func countedQueue(_ id: QueueID) throws(Part) -> QueueInfo? {
        if let queue = try topology.queueWithStatistics(id) { return queue }
        return try newQueue(id)
    }

    /// The rules that a queue has after the changes; nil if it does not exist then.
    private func rules(of id: QueueID) throws(Part) -> QueueRules? {
        if let rules = newRules[id] { return rules }
        let broker = try topology.broker().traits
        var queue = try topology.settings(of: id)
        if queue == nil { queue = try newQueue(id) }
        return queue.map { QueueRules($0, on: broker) }
    }

    /// Adds `count` ready messages to a queue that drops its oldest messages when full. Records the overflow, and
    /// follows it as a batch of dead letters if the queue has a dead-letter exchange.
    ///
    /// - Parameters:
    ///   - isExact: False if `count` is only an estimate.
    ///   - origins: The queues that have already dead-lettered these messages.
    private mutating func add(
        _ count: Int, to queue: QueueInfo, _ rules: QueueRules, isExact: Bool, after origins: Set<QueueID> = []
    ) throws(Part) {
        guard let readyBefore = readyCounts[queue.id] ?? queue.messagesReady else {
            return warn(.unknownCount, of: queue.name)
        }
        let total = [readyBefore, count].saturatedSum
        let delayed = try topology.broker().has(.limitCountsDelayed) ? queue.messagesDelayed ?? 0 : 0
        let countedTotal = [total, delayed].saturatedSum
        let droppable = try topology.broker().has(.limitDropsDelayed) ? countedTotal : total
        let excess = min(droppable, rules.excess(of: countedTotal, in: queue))
        readyCounts[queue.id] = max(0, total - excess)
        guard excess > 0 else { return }
        var overflow = effects.overflows[queue.id] ?? SideEffects.Overflow()
        overflow.count = [overflow.count, excess].saturatedSum
        let hasConsumers = (queue.consumers ?? 0) != 0
        // The count is only an estimate if it depends on message sizes, or if consumers may take messages meanwhile.
        overflow.isExact = overflow.isExact && isExact && rules.maxBytes == nil && !hasConsumers
        if let exchange = rules.deadLetterExchange {
            let batch = Batch(
                exchange: ObjectID(vhost: queue.vhost, name: exchange), key: rules.deadLetterKey, count: excess,
                isExact: overflow.isExact, origins: origins.union([queue.id]))
            try deadLetter(batch, from: queue, updating: &overflow)
        }
        effects.overflows[queue.id] = overflow
    }

    /// Adds a batch of dead letters to those that ``deliverBatches()`` will route, and records in `overflow` whether
    /// they reach another queue.
    private mutating func deadLetter(
        _ batch: Batch, from queue: QueueInfo, updating overflow: inout SideEffects.Overflow
    ) throws(Part) {
        let otherTargets = try targets(of: batch).filter { id, _ in id != queue.id }
        overflow.isDeadLettered = !otherTargets.isEmpty
        let hasUncertainTarget = otherTargets.values.contains { isCertain in !isCertain }
        let hasCertainTarget = otherTargets.values.contains { isCertain in isCertain }
        if hasUncertainTarget { overflow.isExact = false }
        if overflow.isDeadLettered, !hasCertainTarget { warn(.unknownRoute, of: queue.name) }
        batches.append(batch)
    }

    /// Routes each batch to its queues, and records the overflows and dead letters that result.
    private mutating func deliverBatches() throws(Part) {
        var batchIndex = 0
        // Delivering a batch may append more batches, if a target queue overflows in turn.
        while batchIndex < min(batches.count, Self.maxBatches) {
            let batch = batches[batchIndex]
            batchIndex += 1
            let sortedTargets = try targets(of: batch).sorted { $0.key < $1.key }
            for (id, isCertain) in sortedTargets where !batch.origins.contains(id) {
                try deliver(batch, to: id, isExact: batch.isExact && isCertain)
            }
        }
        if batchIndex < batches.count {
            effects.notChecked.insert("the dead letters of some queues (too many overflow)")
        }
    }

    /// Adds a batch to one queue. A full queue either refuses the excess or pushes out older messages. If the batch
    /// consists of dead letters, records how many of them the queue accepts and refuses.
    private mutating func deliver(_ batch: Batch, to id: QueueID, isExact: Bool) throws(Part) {
        var refusedCount = 0
        if let rules = try rules(of: id), rules.limitsLength, let queue = try countedQueue(id) {
            if rules.refusesWhenFull {
                let total = [readyCounts[id] ?? queue.messagesReady ?? 0, batch.count].saturatedSum
                refusedCount = min(batch.count, rules.excess(of: total, in: queue))
                readyCounts[id] = total - refusedCount
            } else {
                try add(batch.count, to: queue, rules, isExact: isExact, after: batch.origins)
            }
        }
        // A batch without origins is the user's own publish. That is not a side effect, and the status message reports
        // its outcome.
        guard !batch.origins.isEmpty else { return }
        if refusedCount > 0 {
            effects.refusedDeadLetters[id] = [effects.refusedDeadLetters[id] ?? 0, refusedCount].saturatedSum
        }
        if refusedCount < batch.count {
            effects.deadLetters[id] = [effects.deadLetters[id] ?? 0, batch.count - refusedCount].saturatedSum
        }
    }

    /// Whether messages published to an exchange reach a queue now, but would reach none after the changes. A nil `key`
    /// stands for any routing key.
    func losesLastQueue(_ exchange: ObjectID, key: String?) throws(Part) -> Bool {
        let batch = Batch(exchange: exchange, key: key, count: 1)
        guard try targets(of: batch).isEmpty else { return false }
        let finderWithoutChanges = try SideEffectFinder([], in: topology)
        return try !finderWithoutChanges.targets(of: batch).isEmpty
    }

    /// The queues that a batch may reach. The value is true if the batch is certain to reach that queue.
    private func targets(of batch: Batch) throws(Part) -> [QueueID: Bool] {
        func id(_ name: String) -> ObjectID { ObjectID(vhost: batch.exchange.vhost, name: name) }
        let routingKeys = batch.key.map { [Array($0.utf8)] }
        let route = try Route(from: batch.exchange.name, keys: routingKeys) { name throws(Part) in
            try routingExchange(id(name))
        } hasQueue: { name throws(Part) in
            try topology.settings(of: id(name)) != nil || edits.newQueues[id(name)] != nil
        }
        let reachedQueues = route.queues.map { name -> (QueueID, Bool) in
            let isCertain = route.certainQueues.contains(name)
            return (id(name.wrappedValue), isCertain)
        }
        return Dictionary(uniqueKeysWithValues: reachedQueues).filter { !edits.deletedQueues.contains($0.key) }
    }

    /// An exchange with the bindings that it has after the changes; nil if it does not exist then.
    private func routingExchange(_ id: ObjectID) throws(Part) -> RoutingExchange? {
        let newBindings = edits.newBindings.filter { $0.sourceID == id }
        // A declaration takes effect only if no exchange has that name yet.
        if let info = edits.newExchanges[id], try topology.exchange(info.id) == nil {
            return RoutingExchange(info, alternate: info.alternateExchange, bindings: newBindings)
        }
        guard !edits.deletedExchanges.contains(id), let info = try topology.exchange(id) else {
            return nil
        }
        let remainingBindings = try topology.bindings(.fromExchange(info.id)).filter {
            !edits.removedBindings.contains($0)
        }
        return RoutingExchange(
            info, alternate: try topology.alternate(of: info), bindings: remainingBindings + newBindings)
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

extension ConsumerInfo {
    /// RabbitMQ can list a new consumer before it knows the consumer's channel and connection.
    fileprivate var hasUnknownConnection: Bool { channelDetails?.connectionName == nil }
}

extension QueueRules {
    fileprivate func hasSameDeadLetterRoute(as other: QueueRules) -> Bool {
        deadLetterExchange.exact == other.deadLetterExchange.exact && deadLetterKey.exact == other.deadLetterKey.exact
    }

    /// Whether messages are dead-lettered sooner or to another place than under the `old` rules.
    fileprivate func deadLettersMore(than old: QueueRules) -> Bool {
        guard hasSameDeadLetterRoute(as: old) else { return true }
        let before = LossCondition.all(of: old, keepsDeadLetters: false)
        return LossCondition.all(of: self, keepsDeadLetters: false).contains { condition in
            !before.contains { $0.covers(condition) }
        }
    }

    /// How many of `ready` messages exceed the length limits. For the byte limit this is an estimate, based on the mean
    /// size of the messages in `queue`.
    fileprivate func excess(of ready: Int, in queue: QueueInfo) -> Int {
        var capacity = maxLength ?? .max
        if let maxBytes, let bytes = queue.messageBytesReady, let ready = queue.messagesReady, ready > 0, bytes > 0 {
            // The broker counts the bytes of delayed messages as ready.
            let count = [ready, queue.messagesDelayed ?? 0].saturatedSum
            let meanSize = max(1, bytes / count)
            capacity = min(capacity, maxBytes / meanSize)
        }
        // The count comes from the broker, and a negative one could make the subtraction overflow.
        let validReady = max(0, ready)
        return max(0, validReady - capacity)
    }
}
