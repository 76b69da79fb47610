import WarrenManagementModel
import WarrenTopology

/// The rules about a queue's own settings.
extension Auditor {
    /// Findings about messages that are lost in a restart, or when the queue is deleted.
    func lifetimeFindings(for queue: AuditedQueue) -> [Finding] {
        guard queue.isDurable else { return [transientQueueFinding(for: queue)] }
        return [
            transientMessagesFinding(for: queue), autoDeleteFinding(for: queue), queueExpiryFinding(for: queue),
            readingPolicyFinding(for: queue),
        ]
        .compactMap { $0 }
    }

    private func transientQueueFinding(for queue: AuditedQueue) -> Finding {
        finding(
            .transientQueue, queue.isTemporary ? .note : .critical, queue,
            loss: queue.isTemporary
                ? "The queue is temporary: its messages are lost when its consumers leave or its node restarts."
                : "The queue is not durable: all its messages are lost when its node restarts.",
            remedy: "Recreate it as durable\(queue.isTemporary ? " or exclusive" : ""). RabbitMQ 4.3 "
                + "refuses transient queues that are not exclusive, unless it is configured to permit them.")
    }

    /// A finding if a durable classic queue holds bytes that are not persistent.
    private func transientMessagesFinding(for queue: AuditedQueue) -> Finding? {
        guard queue.kind == .classic, !collectsLog(queue) else { return nil }
        // Compare byte counts rather than `messages` and `messages_persistent`. RabbitMQ keeps those two in different
        // tables that may be updated at different times, whereas both byte counts are in the same table.
        guard let totalBytes = queue.info.messageBytes, let persistentBytes = queue.info.messageBytesPersistent else {
            return nil
        }
        // A negative count is invalid, and subtracting it could overflow.
        guard persistentBytes >= 0, totalBytes > persistentBytes else { return nil }
        // A few messages in a queue that nothing consumes are left over, often from a test in the management UI.
        let isLeftOver = (queue.info.messages ?? .max) <= Balance.tolerance && (consumers[queue.id] ?? []).isEmpty
        return finding(
            .transientMessages, isLeftOver ? .note : .critical, queue,
            loss:
                "\((totalBytes - persistentBytes).grouped) of its \(totalBytes.counting("byte")) are transient messages: they are lost "
                + "when its node restarts.",
            remedy: "Publish with delivery_mode 2, or use a quorum queue, which stores every message.")
    }

    private func autoDeleteFinding(for queue: AuditedQueue) -> Finding? {
        guard queue.info.autoDelete == true else { return nil }
        return finding(
            .autoDeleteQueue, .warning, queue,
            loss: "The queue is durable, but deleted with all its messages when its last consumer leaves.",
            remedy: "Recreate it without auto-delete.")
    }

    private func queueExpiryFinding(for queue: AuditedQueue) -> Finding? {
        // Skip MQTT queues, because the plugin sets their expiry to end the client's session.
        guard let expires = queue.expires, queue.info.mqttClient == nil else { return nil }
        return finding(
            .queueExpiry, .note, queue,
            loss: "After \(expires.asDuration) without a consumer the queue is deleted; its messages are not "
                + "dead-lettered.",
            remedy: "Remove \(queue.hasArgument("expires") ? "x-expires" : "expires from its policy"), unless the "
                + "queue is meant to be temporary.")
    }

    private func readingPolicyFinding(for queue: AuditedQueue) -> Finding? {
        let policy = policies.matching(queue.id, PolicySubject(queueType: queue.info.type))
        guard let name = policy?.name, ReadingPolicy.isName(name) else { return nil }
        return finding(
            .readingPolicy, .warning, queue,
            loss:
                "Warren set the policy \(name) to read this queue. It lifts the delivery limit, and hides changes of other policies.",
            remedy: "Clear that policy once the queue has no unacknowledged messages.")
    }

    /// Whether the queue receives only the broker's log. Transient messages and limits are not reported for such a
    /// queue, because the broker publishes its log as transient messages without confirms, and the log never ends.
    private func collectsLog(_ queue: AuditedQueue) -> Bool {
        guard let bindings = routing.bindingsToQueue[queue.id] else { return false }
        return bindings.allSatisfy { $0.source == ExchangeInfo.logName }
    }

    /// Findings about messages that are dropped at a limit because the queue has no dead-letter exchange. `sources` are
    /// the queues that dead-letter into it.
    func limitFindings(for queue: AuditedQueue, deadLettersFrom sources: [AuditedQueue]) -> [Finding] {
        // Dropping is expected of a temporary queue, and of one that collects the broker's endless log.
        guard queue.deadLetterExchange == nil, !queue.isTemporary, !collectsLog(queue) else { return [] }
        return [
            dropHeadFinding(for: queue, holdsDeadLetters: !sources.isEmpty), messageExpiryFinding(for: queue),
            deliveryLimitFinding(for: queue, deadLettersFrom: sources),
        ].compactMap { $0 }
    }

    /// A finding if the balance of the queue and its dead-letter queues shows a loss. It is only a note if the queue's own
    /// settings ask for one.
    func discardFindings(for queue: AuditedQueue) -> [Finding] {
        guard let (count, sources) = snapshot.balances.losses[queue.id], !queue.isTemporary, !collectsLog(queue),
            !snapshot.balances.fullQueues.contains(queue.id)
        else { return [] }
        let opening = "In the last ten minutes, at least \(count.counting("message")) left it without an ack"
        guard queue.deadLetterExchange == nil else {
            var finding = finding(
                .messagesDiscarded, .warning, queue, loss: "\(opening), and are in no dead-letter queue.",
                remedy: "Check that its dead-letter exchange routes every key, to a queue without a TTL or a limit.")
            finding.queues = sources
            return [finding]
        }
        let isIntended = queue.messageTTL != nil || queue.dropsHead
        return [
            finding(
                .messagesDiscarded, isIntended ? .note : .warning, queue,
                loss: "\(opening): rejected, expired or dropped.",
                remedy: deadLetterPolicyAdvice(of: queue) ?? "Add a dead-letter exchange, unless they are not needed.",
                changes: isIntended ? [] : addingDeadLetters(to: queue))
        ]
    }

    /// A finding if the queue drops its oldest messages when it is full. `holdsDeadLetters` is whether other queues
    /// dead-letter into it.
    private func dropHeadFinding(for queue: AuditedQueue, holdsDeadLetters: Bool) -> Finding? {
        guard queue.dropsHead else { return nil }
        var loss =
            "Beyond \(queue.limitWords) the oldest messages are dropped, although they "
            + "were confirmed."
        if hasPriorities(queue) { loss += " If messages have priorities, the most urgent one is dropped first." }
        // Dropping by default surprises people, but an explicit `drop-head` is intended, so it is only a note.
        let severity: Severity = queue.overflow == "drop-head" ? .note : .warning

        if holdsDeadLetters {
            // For a dead-letter queue, reject-publish does not help, because most source queues ignore the nack.
            return finding(
                .dropHead, severity, queue, loss: loss,
                remedy: "Remove the limit: a full queue also loses the dead letters that it refuses.")
        }
        // A policy may have been meant to give this queue a dead-letter exchange. The fix then applies that exchange.
        let remedy =
            deadLetterPolicyAdvice(of: queue)
            ?? "Add a dead-letter queue with a byte limit. That works with any publisher, but messages beyond that limit are still lost. "
            + "Or set overflow to reject-publish. Each publisher must then handle nacks, and its retries create duplicates in other queues."
        var finding = finding(
            .dropHead, severity, queue, loss: loss, remedy: remedy, changes: addingDeadLetters(to: queue))
        // In a classic queue, `x-overflow` overrides any policy.
        let hasFixedOverflow = queue.kind == .classic && queue.hasArgument("overflow")
        let refusing =
            hasFixedOverflow ? [] : fixIfOfferable(addingPolicySettings(["overflow": "reject-publish"], to: queue))
        if finding.changes.isEmpty {
            finding.changes = refusing
        } else if !refusing.isEmpty {
            finding.alternative = Finding.Alternative(label: "refuse new messages instead", changes: refusing)
        }
        return finding
    }

    static let megabyte = 1_000_000
    /// What even an empty message is assumed to take on the disk. A byte limit counts only bodies.
    static let minBytesPerMessage = 1_000
    /// The range of the ``overflowBudget``, and its value if the free disk space is unknown.
    private static let overflowMegabytes = (min: 1, max: 1_000, unknown: 100)

    /// The bytes that a new dead-letter queue may hold: a tenth of what any node can write before its disk alarm, once
    /// the queues of earlier fixes are full.
    static func overflowBudget(on nodes: [NodeInfo], beside queues: [AuditedQueue]) -> Int {
        let spare = nodes.compactMap { node in
            node.diskFree.map { $0 / megabyte - (node.diskFreeLimit ?? 0) / megabyte }
        }
        let promised = queues.filter { $0.name.hasSuffix(".dead-letters") }.reduce(0) {
            $0 + ($1.maxBytes ?? 0) / megabyte
        }
        let share = spare.min().map { ($0 - promised) / 10 } ?? overflowMegabytes.unknown
        return min(max(share, overflowMegabytes.min), overflowMegabytes.max) * megabyte
    }

    private func messageExpiryFinding(for queue: AuditedQueue) -> Finding? {
        guard let ttl = queue.messageTTL else { return nil }
        return finding(
            .messageExpiry, .note, queue,
            loss: ttl == 0
                ? "A message is dropped unless a consumer takes it at once."
                : "A message that waits longer than \(ttl.asDuration) is dropped.",
            remedy: deadLetterPolicyAdvice(of: queue)
                ?? "Add a dead-letter exchange, unless old messages are worthless.",
            changes: addingDeadLetters(to: queue))
    }

    /// Whether a queue has priorities. Since RabbitMQ 4.3, every quorum queue does.
    private func hasPriorities(_ queue: AuditedQueue) -> Bool {
        guard queue.kind == .quorum else { return queue.hasArgument("max-priority") }
        return snapshot.broker.has(.strictQuorumPriorities)
    }

    /// A finding if messages expire before their delayed retry is due.
    func retryFindings(for queue: AuditedQueue) -> [Finding] {
        guard let delay = queue.minRetryDelay, let ttl = queue.messageTTL, ttl <= delay else { return [] }
        return [
            finding(
                .retryOutlivesMessage, .warning, queue,
                loss:
                    "No retry can happen: a message expires after \(ttl.asDuration), and its retry waits at least \(delay.asDuration).",
                remedy: "Raise message-ttl above the delay, or shorten the delay.")
        ]
    }

    /// A finding if the queue drops messages at a delivery limit. The remedy is a dead-letter exchange, unless
    /// `sources` dead-letter into this queue: then it is to lift the limit.
    private func deliveryLimitFinding(for queue: AuditedQueue, deadLettersFrom sources: [AuditedQueue]) -> Finding? {
        guard let limit = queue.deliveryLimit else { return nil }
        if limit == 0, queue.hasNegativeDeliveryLimit {
            return finding(
                .deliveryLimit, .critical, queue,
                loss:
                    "Before RabbitMQ 4.0, a negative delivery limit acts like 0, so a message is dropped the first time that it is put back.",
                remedy: "Remove its delivery limit, or set it to \(QueueRules.unreachableDeliveryLimit).")
        }
        let isDefault = !queue.hasSetting("delivery-limit")
        let fate =
            "is dropped when its delivery has failed more than \(limit.counting("time"))"
            + (isDefault ? ", RabbitMQ 4's default." : ".")
        if sources.isEmpty {
            return finding(
                .deliveryLimit, .warning, queue, loss: "A message \(fate)",
                remedy: deadLetterPolicyAdvice(of: queue) ?? "Add a dead-letter exchange.",
                changes: addingDeadLetters(to: queue))
        }
        let overLimitLoss = lossOnArrival(from: sources, overLimit: limit)
        let loss = overLimitLoss ?? "A dead letter \(fate)"
        // The default limit is only a note, unless dead letters already exceed it when they arrive.
        let severity: Severity = isDefault && overLimitLoss == nil ? .note : .warning
        // This is itself a dead-letter queue, so suggest lifting its limit rather than adding yet another such queue.
        guard snapshot.broker.has(.negativeLimitIsUnlimited) else {
            return finding(.deliveryLimit, severity, queue, loss: loss, remedy: "Remove its delivery limit.")
        }
        // A policy cannot lift a limit that is an argument of the queue.
        let changes =
            queue.hasArgument("delivery-limit")
            ? [] : addingPolicySettings(["delivery-limit": .integer(liftedDeliveryLimit)], to: queue)
        return finding(
            .deliveryLimit, severity, queue, loss: loss,
            remedy: "Set its delivery limit to \(liftedDeliveryLimit) (unlimited).", changes: changes)
    }

    /// Describes the loss if dead letters from one of the `sources` arrive already over the delivery limit.
    private func lossOnArrival(from sources: [AuditedQueue], overLimit limit: Int) -> String? {
        guard snapshot.broker.has(.deadLettersKeepDeliveryCount) else { return nil }
        let sourceOverLimit = sources.first { source in
            guard let sourceLimit = source.deliveryLimit else { return false }
            return sourceLimit >= limit
        }
        return sourceOverLimit.map {
            "A message that has exceeded the delivery limit of \($0.name) is already over this queue's limit of \(limit). "
                + "It is dropped as soon as a client puts it back, even one that only browses."
        }
    }

    /// The policy that matches the queue and sets a dead-letter exchange, whether or not it is in effect.
    private func deadLetterPolicy(of queue: AuditedQueue) -> PolicyInfo? {
        deadLetterPolicies.matching(queue.id, PolicySubject(queueType: QueueType(rawValue: queue.kind.rawValue)))
    }

    /// Explains why a queue has no dead-letter exchange although a policy that sets one matches it, and how to fix
    /// that. Returns nil if there is no such policy.
    func deadLetterPolicyAdvice(of queue: AuditedQueue) -> String? {
        // `ignoredPolicy` has only the dead-letter keys, so look up the original for its other settings.
        guard let ignoredPolicy = deadLetterPolicy(of: queue),
            let completePolicy = snapshot.policies.first(where: { $0.id == ignoredPolicy.id && !$0.isOperator })
        else { return nil }
        let opening = "The policy \(ignoredPolicy.name) sets a dead-letter exchange, but"
        let unsupportedSettings = completePolicy.settings(
            lackedBy: QueueType(rawValue: queue.kind.rawValue), in: PolicyTable(snapshot.broker))
        if !unsupportedSettings.isEmpty {
            return
                "\(opening) a policy with \(unsupportedSettings.joined(separator: ", ")) does not apply to a \(queue.kind.rawValue) queue. Give the queue a policy without that."
        }
        guard let winner = queue.info.policy else { return nil }
        return "\(opening) only one policy applies to a queue, and \(winner) wins. "
            + "Put the settings of both into one policy."
    }

    /// The changes that give a queue a dead-letter exchange. If a policy that matches the queue but is not in effect
    /// names one, that exchange is used. Otherwise the queue gets its own dead-letter queue, through the default
    /// exchange. If that gets the overflow of a full queue, it is limited too, so that it cannot fill the disk.
    func addingDeadLetters(to queue: AuditedQueue) -> [FixStep] {
        if let ignoredPolicy = deadLetterPolicy(of: queue) {
            return addingPolicySettings(ignoredPolicy.definition, to: queue)
        }
        // The fix needs the new queue's name as the dead-letter routing key, but a policy cannot override an argument.
        guard !queue.hasArgument("dead-letter-routing-key") else { return [] }
        let target = QueueID(vhost: queue.id.vhost, name: queue.name + ".dead-letters")
        var settings: [String: JSONValue] = [
            "dead-letter-exchange": "", "dead-letter-routing-key": .string(target.name),
        ]
        settings.merge(atLeastOnceSettings(for: queue) ?? [:]) { _, new in new }
        let policySteps = addingPolicySettings(settings, to: queue)
        guard !policySteps.isEmpty else { return [] }
        return addingSafeQueue(target, maxBytes: queue.dropsHead ? overflowBudget : nil) + policySteps
    }

    /// The policy settings for at-least-once dead-lettering. Nil if a policy cannot enable it for this queue, or if the
    /// queue now dead-letters its overflow, which the required `reject-publish` would stop.
    func atLeastOnceSettings(for queue: AuditedQueue) -> [String: JSONValue]? {
        guard queue.kind == .quorum, !queue.dropsHead else { return nil }
        let declaresOtherStrategy = !queue.wantsAtLeastOnce && queue.hasArgument("dead-letter-strategy")
        if declaresOtherStrategy { return nil }
        return ["dead-letter-strategy": "at-least-once", "overflow": "reject-publish"]
    }
}
