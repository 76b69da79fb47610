import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The effects of setting and clearing policies.
extension SideEffectFinder {

    /// Records the effects of the policies that the changes set or clear.
    mutating func applyPolicies() throws(Part) {
        // A list that has not been read yet makes the whole prediction start over once it has been fetched. So require
        // all lists first, to avoid matching the policies' patterns again and again.
        let onlyQueue = try onlyQueueWithNewPolicy()
        for vhost in edits.vhostsWithNewPolicies where onlyQueue == nil { try topology.requireLists(of: vhost) }
        for vhost in edits.vhostsWithNewPolicies { try applyPolicies(in: vhost, onlyTo: onlyQueue) }
    }

    /// The queue that the changes of policies concern, if they can concern nothing else. No list is needed then.
    private func onlyQueueWithNewPolicy() throws(Part) -> QueueID? {
        guard edits.policies.count == 1, let (key, newPolicy) = edits.policies.first else { return nil }
        let versions = try topology.policies(in: key.id.vhost).filter(edits.replaces) + [newPolicy].compactMap { $0 }
        let queues = Set(versions.map(\.onlyQueue))
        return queues.count == 1 ? versions[0].onlyQueue : nil
    }

    /// Compares the policy that each exchange and queue of a vhost has now with the one that it will get, and records
    /// the effects of the differences.
    private mutating func applyPolicies(in vhost: String, onlyTo onlyQueue: QueueID?) throws(Part) {
        let broker = try topology.broker()
        let policies = try topology.policies(in: vhost)
        let before = PolicyIndex(policies, on: broker)
        let after = PolicyIndex(edits.applied(to: policies, in: vhost), on: broker)
        let replacedMirrorPolicies = policies.filter { edits.replaces($0) && $0.definition["ha-mode"] != nil }
        let queues: [QueueInfo]
        if let onlyQueue {
            queues = [try topology.settings(of: onlyQueue)].compactMap { $0 }
        } else {
            queues = try topology.queues(in: vhost)
            try findLinksWithNewPolicy(in: vhost, before: before, after: after)
            try warnOfReplacedExchangePolicies(in: vhost, before: before, after: after)
            try warnOfShards(in: vhost, before: before, after: after)
        }
        countUnderSetPolicies(queues, after: after)
        var newlyLimitedQueues: [(QueueID, QueueRules)] = []
        var newDeadLetterSources: [QueueID] = []
        // Skip queues that are being converted, because their conversion plans describe the effects.
        for queue in queues where edits.newQueues[queue.id] == nil {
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
            if onlyQueue != nil, queue.type != .stream, !rules.deadLettersMore(than: oldRules) {
                let limitKeys = SideEffectReader.limitKeys
                raisesLimitsOfOneQueue =
                    old.definition.filter { !limitKeys.contains($0.key) }
                    == new.definition.filter { !limitKeys.contains($0.key) }
            }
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
            if let queue = try topology.queueWithStatistics(id) {
                try flow.add(0, to: queue, rules, isExact: true, in: changed, &effects)
            }
        }
    }

    /// Warns of the messages that a rebuilt queue gives up under its new settings. Its plan has checked that they fit.
    mutating func compareRules(ofRebuilt id: QueueID) throws(Part) {
        guard var newQueue = edits.newQueues[id], let queue = try topology.settings(of: id) else { return }
        let broker = try topology.broker()
        let policies = edits.applied(to: try topology.policies(in: id.vhost), in: id.vhost)
        newQueue.effectivePolicyDefinition = PolicyIndex(policies, on: broker).choice(for: newQueue).definition
        let oldRules = QueueRules(
            type: queue.type, arguments: queue.arguments, policy: queue.effectivePolicyDefinition ?? [:],
            on: broker.traits)
        let rules = QueueRules(newQueue, on: broker.traits)
        newRules[id] = rules
        try compareLosses(of: queue, from: oldRules, to: rules)
        if oldRules.keepsDeadLetters, !rules.keepsDeadLetters { warn(.atLeastOnceEnds, of: id.name) }
        if rules.deadLettersMore(than: oldRules) { try warnOfLosses(behind: [id]) }
    }

    /// Counts the queues that a policy which is set will apply to, unless a pattern cannot be evaluated.
    private mutating func countUnderSetPolicies(_ queues: [QueueInfo], after: PolicyIndex) {
        guard after.ignoredPolicies.isEmpty else { return }
        let count = queues.count { after.policies(of: $0).contains(where: edits.replaces) }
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
        // rejecting publishes still drops its excess once (docs/findings/policy-drops-before-it-refuses.sh), unless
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
            // The messages of a rebuilt queue arrive again, and so get its new TTL.
            let expiresBacklog = rebuilds[queue.id] != nil && condition.kind == .dropsAfterMilliseconds
            if condition.concernsBacklog(on: try topology.broker().traits) || expiresBacklog {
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
            guard let sourceRules = try changed.rules(of: source) else { continue }
            for id in try deadLetterTargets(of: source, sourceRules) where visited.insert(id).inserted {
                guard let rules = try changed.rules(of: id) else { continue }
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
        let letter = MessageFlow.Batch(
            exchange: ObjectID(vhost: id.vhost, name: exchange), key: rules.deadLetterKey, count: 1)
        if knownTargets[letter] == nil {
            knownTargets[letter] = Array(try changed.targets(of: letter.exchange, key: letter.key).keys)
        }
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
                flow.send(MessageFlow.Batch(exchange: target, key: new.deadLetterKey, count: waiting, origins: [id]))
            }
        } else {
            if queue.messages == nil { try expose(id, to: .atLeastOnceEnds) }
            if waiting > 0 { effects.deletedDeadLetters[id] = waiting }
        }
    }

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

}
