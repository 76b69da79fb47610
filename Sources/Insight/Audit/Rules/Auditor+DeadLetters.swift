import WarrenManagementModel
import WarrenTopology

/// The rules about dead-letter exchanges (RabbitMQ, "Dead Letter Exchanges").
extension Auditor {
    /// For each queue, the routes of its dead letters, and the queues that dead-letter into it.
    var deadLetterGraph: (routes: [QueueID: [DeadLetterRoute]], sources: [QueueID: [AuditedQueue]]) {
        var routes = [QueueID: [DeadLetterRoute]]()
        var sources = [QueueID: [AuditedQueue]]()
        for queue in queues {
            guard queue.deadLetterExchange != nil else { continue }
            let queueRoutes = routing.deadLetterRoutes(of: queue.id, queue.rules)
            routes[queue.id] = queueRoutes
            for target in queueRoutes.flatMap({ $0.queueIDs(in: queue.id.vhost) }) {
                sources[target, default: []].append(queue)
            }
        }
        return (routes, sources)
    }

    /// A finding if the queue has a dead-letter exchange, and some of its dead letters reach no queue.
    func deadEnd(of queue: AuditedQueue, routes: [DeadLetterRoute]) -> Finding? {
        guard let name = queue.deadLetterExchange else { return nil }
        let exchange = ObjectID(vhost: queue.id.vhost, name: name)
        guard routing.hasExchange(exchange) else { return missingExchangeFinding(exchange, of: queue) }
        // A route whose queues are unknown (nil) may work, so only an empty list counts.
        guard let deadEndRoute = routes.first(where: { $0.queues == [] }) else { return nil }
        return unroutableFinding(deadEndRoute, exchange, of: queue)
    }

    /// The findings about a queue's dead letters. `findings` has the findings about each queue's own settings.
    func deadLetterFindings(
        for queue: AuditedQueue, routes: [QueueID: [DeadLetterRoute]], findings: [QueueID: [Finding]]
    ) -> [Finding] {
        guard let queueRoutes = routes[queue.id] else { return [] }
        // If dead letters are lost at a dead end or in a cycle, the lesser risks are not reported as well.
        if let finding = deadEnd(of: queue, routes: queueRoutes) ?? cycleFinding(from: queue, routes: routes) {
            return [finding]
        }
        let unsafeTargets = queueRoutes.lazy.compactMap { self.unsafeTargetFinding($0, of: queue, findings: findings) }
        return [unsafeTargets.first, atMostOnceFinding(queue)].compactMap { $0 }
    }

    /// The messages that a queue dead-letters, as the subject of a sentence.
    private func deadLetterDescription(of queue: AuditedQueue) -> String {
        let expires = queue.messageTTL != nil
        return switch (expires, queue.dropsHead) {
        case (true, true): "Rejected, expired and overflowing messages"
        case (true, false): "Rejected and expired messages"
        case (false, true): "Rejected and surplus messages"
        case (false, false): "Rejected messages"
        }
    }

    /// What happens to dead letters that reach no queue, and how severe that is. The severity is lower when a file is
    /// audited, because clients may declare the missing objects at run time.
    private func fate(in queue: AuditedQueue) -> (severity: Severity, description: String) {
        if queue.keepsDeadLetters {
            return (.warning, "\(deadLetterDescription(of: queue)) pile up in the queue, where no consumer gets them")
        }
        return (snapshot.isLive ? .critical : .warning, "\(deadLetterDescription(of: queue)) are dropped")
    }

    private func step(to exchange: String, isWeak: Bool = false) -> Path.Step {
        Path.Step(.exchange, exchange, via: "dead letters", isWeak: isWeak)
    }

    private func missingExchangeFinding(_ exchange: ObjectID, of queue: AuditedQueue) -> Finding {
        let (severity, outcome) = fate(in: queue)
        let reason = snapshot.isLive ? "does not exist" : "is not in the file"
        return finding(
            .deadLetterMissing, severity, queue, behind: [step(to: exchange.name, isWeak: true)],
            loss: "\(outcome): the exchange \(exchange.name) \(reason).",
            remedy: "Declare the exchange and bind a queue to it.",
            changes: [.declareFanout(exchange)]
                + addingSafeQueue(named: exchange.name + ".dead-letters", behind: exchange))
    }

    /// The finding for a dead-letter exchange that exists, but sends the dead letters of `route` to no queue.
    private func unroutableFinding(_ route: DeadLetterRoute, _ exchange: ObjectID, of queue: AuditedQueue) -> Finding {
        let (severity, outcome) = fate(in: queue)
        let type = routing.exchanges[exchange]?.type
        // A fanout exchange ignores the routing key, so the finding does not mention it. Nil means an unknown key.
        let key = type == "fanout" ? "" : route.key
        let shownKey = key ?? ""
        let steps = [step(to: exchange.name), Path.Step(.end, "no queue", via: shownKey, isWeak: true)]
        let isDefaultExchange = exchange.name.isEmpty
        if isDefaultExchange {
            // Do not offer to declare the missing queue: a client that declares it with other arguments would be
            // refused.
            return finding(
                .deadLetterUnroutable, severity, queue, behind: steps,
                loss: "\(outcome): there is no queue \(shownKey).",
                remedy: "Declare that queue, or set dead-letter-routing-key to the name of another one.")
        }
        func changes() -> [FixStep] {
            // If the routing key is unknown, only a topic exchange has a binding key that is sure to match it.
            let catchAllKey = type == "topic" ? "#" : nil
            guard let bindingKey = key ?? catchAllKey else { return [] }
            return addingSafeQueue(named: queue.name + ".dead-letters", behind: exchange, key: bindingKey)
        }
        let keyClause = shownKey.isEmpty ? "" : " for the key \(shownKey)"
        return finding(
            .deadLetterUnroutable, severity, queue, behind: steps,
            loss: "\(outcome): \(exchange.name) has no binding to a queue\(keyClause).",
            remedy: "Bind a queue to \(exchange.name)\(shownKey.isEmpty ? "" : " with that key").",
            changes: changes())
    }

    /// Follows dead letters from queue to queue, and returns a finding if they come back to `start` without being
    /// rejected. They are then lost, because the broker does not dead-letter a message into a queue that has
    /// dead-lettered it before, unless a consumer has rejected it since.
    private func cycleFinding(from start: AuditedQueue, routes: [QueueID: [DeadLetterRoute]]) -> Finding? {
        var queue = start
        var steps = [Path.Step]()
        for _ in 0..<DeadLetterRoute.maxSteps {
            // If a cycle depends on a delivery limit, report it only for the queue that has the limit.
            let isStartWithLimit = queue === start && queue.deliveryLimit != nil
            let deadLettersWithoutRejection = queue.messageTTL != nil || queue.dropsHead || isStartWithLimit
            guard deadLettersWithoutRejection, let exchange = queue.deadLetterExchange,
                let queueRoutes = routes[queue.id]
            else { return nil }
            // Follow the dead letters only if all of them go to one and the same queue.
            guard let route = queueRoutes.first, let name = route.queues?.first else { return nil }
            let hasSingleTarget = queueRoutes.allSatisfy { $0.queues == [name] }
            guard hasSingleTarget, let nextQueue = queuesByID[QueueID(vhost: start.id.vhost, name: name)] else {
                return nil
            }
            steps += [step(to: exchange), Path.Step(.queue, name, via: route.key ?? "", isWeak: nextQueue === start)]
            if nextQueue === start { return cycleFinding(from: start, through: steps, lastQueue: queue) }
            queue = nextQueue
        }
        return nil
    }

    /// The finding for a cycle along `steps`, in which `lastQueue` dead-letters back into `start`.
    private func cycleFinding(from start: AuditedQueue, through steps: [Path.Step], lastQueue: AuditedQueue) -> Finding
    {
        let isCausedByDeliveryLimit = start.messageTTL == nil && !start.dropsHead
        let cause =
            if let ttl = start.messageTTL {
                "waits longer than \(ttl.asDuration)"
            } else if isCausedByDeliveryLimit {
                "fails more than \((start.deliveryLimit ?? 0).counting("time"))"
            } else {
                "is pushed out of the full queue"
            }
        // With at-least-once dead-lettering, RabbitMQ keeps such a message in the last queue instead of dropping it.
        let staysInLastQueue = lastQueue.keepsDeadLetters && snapshot.broker.has(.keepsCyclingDeadLetters)
        let isCausedByDefaultLimit = isCausedByDeliveryLimit && !start.hasSetting("delivery-limit")
        return finding(
            .deadLetterCycle, isCausedByDefaultLimit ? .note : .warning, start, behind: steps,
            loss: "A message that \(cause) would come back to this queue without a rejection, so the broker "
                + (staysInLastQueue ? "never delivers it again." : "drops it."),
            remedy: "Route such messages to a queue without a dead-letter exchange.")
    }

    /// A finding if `queue` dead-letters only into queues that are less safe than it is.
    private func unsafeTargetFinding(_ route: DeadLetterRoute, of queue: AuditedQueue, findings: [QueueID: [Finding]])
        -> Finding?
    {
        let targets = route.queueIDs(in: queue.id.vhost)
        guard let exchange = queue.deadLetterExchange else { return nil }
        var reasons: [String] = []
        for id in targets {
            guard let target = queuesByID[id],
                let reason = weakness(of: target, comparedWith: queue, findings: findings)
            else {
                // One target that is unknown or just as safe may keep the dead letters.
                return nil
            }
            reasons.append(reason)
        }
        guard let target = targets.first, let reason = reasons.first else { return nil }
        let steps = [step(to: exchange), Path.Step(.queue, target.name, via: route.key ?? "", isWeak: true)]
        if reason == Self.whenFull, let limited = queuesByID[target], onlyProtectsDisk(limited) {
            return finding(
                .deadLetterUnsafe, .note, queue, behind: steps,
                loss:
                    "\(deadLetterDescription(of: queue)) go to \(target.name), and are lost beyond its limit of \(limited.limitWords).",
                remedy: "Move or save the messages of \(target.name) before it is full.")
        }
        return finding(
            .deadLetterUnsafe, .warning, queue,
            behind: steps,
            loss: "\(deadLetterDescription(of: queue)) go to \(target.name), and are lost when that queue \(reason).",
            remedy: "Make \(target.name) as safe as this queue, with no length limit.")
    }

    /// Describes the event in which `target` loses dead letters that were safe in `source`, such as "is full". Returns
    /// nil if `target` is as safe as `source`.
    private func weakness(of target: AuditedQueue, comparedWith source: AuditedQueue, findings: [QueueID: [Finding]])
        -> String?
    {
        let rulesOfSource = (findings[source.id] ?? []).map(\.rule)
        for finding in findings[target.id] ?? [] where !rulesOfSource.contains(finding.rule) {
            if let weakness = Self.weaknesses[finding.rule] { return weakness }
        }
        // A full target nacks a dead letter, which is then lost unless the source dead-letters at least once. A queue
        // that dead-letters into itself does not count as less safe than itself.
        let losesWhenFull =
            target.limitsLength && target.refusesWhenFull && !source.keepsDeadLetters && target !== source
        return losesWhenFull ? Self.whenFull : nil
    }

    /// Whether a queue's limits are only there to keep it from filling the disk, and it has not reached them.
    private func onlyProtectsDisk(_ queue: AuditedQueue) -> Bool {
        guard queue.refusesWhenFull, let bytes = queue.maxBytes, bytes >= Self.megabyte,
            queue.maxLength ?? .max >= bytes / Self.minBytesPerMessage
        else { return false }
        return snapshot.balances.isMeasured
            ? !snapshot.balances.fullQueues.contains(queue.id) : queue.info.messages ?? 0 == 0
    }

    private static let whenFull = "is full"

    /// When a queue that breaks a rule loses its messages, worded to complete "… are lost when that queue".
    private static let weaknesses: [Rule: String] = [
        .transientQueue: "is lost in a restart", .autoDeleteQueue: "loses its last consumer", .dropHead: whenFull,
        .singleCopy: "loses its only node", .oneMember: "loses its only node", .queueExpiry: "expires unused",
    ]

    /// A finding if a quorum queue dead-letters without waiting for a confirm. It is a warning if the queue asks for
    /// at-least-once but does not get it, and otherwise a note.
    private func atMostOnceFinding(_ queue: AuditedQueue) -> Finding? {
        guard queue.kind == .quorum, !queue.keepsDeadLetters, let exchange = queue.deadLetterExchange else {
            return nil
        }
        return finding(
            .deadLetterAtMostOnce, queue.wantsAtLeastOnce ? .warning : .note, queue,
            behind: [step(to: exchange, isWeak: true)],
            loss: "A dead letter is lost if its target queue is down or full at that moment"
                + (queue.wantsAtLeastOnce ? ": at-least-once has no effect without reject-publish." : "."),
            remedy: "Set dead-letter-strategy to at-least-once and overflow to reject-publish."
                + (queue.dropsHead ? " The full queue then refuses messages instead of dead-lettering them." : ""),
            changes: atLeastOnceSettings(for: queue).map { addingPolicySettings($0, to: queue) } ?? [])
    }
}
