import WarrenManagementModel
import WarrenTopology

/// The rules about exchanges.
extension Auditor {
    var exchangeFindings: [Finding] {
        // Collect the exchanges that serve as dead-letter or alternate exchanges. If one of them is unbound, that is
        // reported for the queue or exchange that uses it.
        let deadLetterExchanges = queues.compactMap { queue in
            queue.deadLetterExchange.map { ObjectID(vhost: queue.id.vhost, name: $0) }
        }
        let alternateExchanges = routing.exchanges.compactMap { id, exchange -> ObjectID? in
            guard let name = exchange.alternate, name.exact != id.name.exact else { return nil }
            return ObjectID(vhost: id.vhost, name: name)
        }
        let fallbackExchanges = Set(deadLetterExchanges + alternateExchanges)
        let namedExchanges = routing.exchanges.values.filter { !$0.info.name.isEmpty }
        return namedExchanges.flatMap { exchange in
            [
                brokenAlternateFinding(for: exchange),
                fallbackExchanges.contains(exchange.info.id) ? nil : unboundFinding(exchange),
                transientFinding(exchange), selectorFinding(exchange),
            ]
            .compactMap { $0 }
        }
    }

    /// A finding for each queue and exchange that a definitions file binds, but does not declare.
    var brokenBindingFindings: [Finding] {
        guard !snapshot.declaredBindings.isEmpty else { return [] }
        let declaredQueues = Set(snapshot.queues.map(\.id))
        var reportedSubjects: Set<Finding.Subject> = []
        // An import skips the bindings of the default exchange.
        return snapshot.declaredBindings.filter { !$0.source.isEmpty }.flatMap { binding -> [Finding] in
            let source = Finding.Subject(kind: .exchange, id: ObjectID(vhost: binding.vhost, name: binding.source))
            let destination = Finding.Subject(
                kind: binding.destinationType == .queue ? .queue : .exchange, id: binding.destinationID)
            let missingEnds = [source, destination].filter { end in
                let isDeclared = end.kind == .queue ? declaredQueues.contains(end.id) : routing.exchanges[end.id] != nil
                // The broker creates the objects with reserved names, so a file cannot declare them.
                return !isDeclared && !end.id.name.hasPrefix("amq.")
            }
            let path = Path([
                Path.Step(.exchange, binding.source, isWeak: missingEnds.contains(source)),
                Path.Step(
                    destination.kind, binding.destination, via: binding.routingKey,
                    isWeak: missingEnds.contains(destination)),
            ])
            return missingEnds.filter { reportedSubjects.insert($0).inserted }.map { end in
                Finding(
                    rule: .brokenBinding, severity: .critical, path: path, subject: end,
                    loss: "The file does not declare \(end.title): unless the broker already has it, an import fails, "
                        + "and a node that loads the file at startup does not boot.",
                    remedy: "Declare the \(end.kind.rawValue) in the file, or remove its bindings.")
            }
        }
    }

    /// The queues that the unroutable messages of these vhosts may have been meant for: those behind each exchange that
    /// has routed fewer messages than it received, or else all that clients publish to.
    func queuesBehindUnroutable(in vhosts: Set<String>) -> [QueueID] {
        let active = routing.exchanges.values.filter {
            vhosts.contains($0.info.vhost) && $0.info.publishIn?.value ?? 0 > 0
        }
        return Dictionary(grouping: active, by: \.info.vhost).flatMap { vhost, exchanges -> [QueueID] in
            let leaking = exchanges.filter { $0.info.publishIn?.value ?? 0 > $0.info.publishOut?.value ?? 0 }
            return (leaking.isEmpty ? exchanges : leaking).flatMap { exchange -> [QueueID] in
                guard !exchange.info.name.isEmpty else { return queues.map(\.id).filter { $0.vhost == vhost } }
                return exchange.bindings.filter { $0.destinationType == .queue }.map(\.destinationID)
            }
        }
    }

    /// A finding whose path begins at the exchange and continues with the steps `behind` it. The exchange is shown as
    /// the weak step, unless one of those steps is.
    private func finding(
        _ rule: Rule, _ severity: Severity, _ exchange: ExchangeInfo, behind: [Path.Step], loss: String, remedy: String,
        changes: [FixStep] = [], queues: [QueueID] = []
    ) -> Finding {
        let first = Path.Step(.exchange, exchange.name, isWeak: !behind.contains(where: \.isWeak))
        return Finding(
            rule: rule, severity: severity, path: Path([first] + behind),
            subject: Finding.Subject(kind: .exchange, id: exchange.id), loss: loss, remedy: remedy,
            changes: fixIfOfferable(changes), queues: queues)
    }

    /// A finding if an exchange has no alternate exchange, and leads to no queue with any routing key.
    private func unboundFinding(_ exchange: RoutingExchange) -> Finding? {
        let info = exchange.info
        guard exchange.alternate == nil, reachableQueues(from: info.id, key: nil) == [] else { return nil }
        let isLosingMessages = trafficShowsLoss(at: info)
        // The standard `amq.*` exchanges and internal exchanges are often left unbound, so they are reported only if
        // messages are being lost there.
        let isExempt = info.name.hasPrefix("amq.") || info.internal == true
        guard isLosingMessages || !isExempt else { return nil }
        let opening = isLosingMessages ? "Clients publish here, and" : "Until a queue is bound,"
        return finding(
            .unboundExchange, isLosingMessages ? .warning : .note, info,
            behind: [Path.Step(.end, "no queue", isWeak: true)],
            loss: "\(opening) every message without mandatory is confirmed and dropped.",
            remedy: "Bind a queue, or add an alternate exchange.",
            changes: addingAlternate(to: info))
    }

    /// Whether the counters of an unbound exchange show that messages are being dropped. Bindings may come and go with
    /// subscribers, so past publishes prove a loss only if the exchange has never routed a message.
    private func trafficShowsLoss(at info: ExchangeInfo) -> Bool {
        let hasReceived = (info.publishIn?.value ?? 0) > 0
        let isReceiving = (info.publishIn?.rate ?? 0) > 0
        let hasNeverRouted = (info.publishOut?.value ?? 0) == 0
        guard hasReceived else { return false }
        return isReceiving || hasNeverRouted
    }

    /// The steps that give an exchange an alternate exchange with a queue; empty if no policy can do that.
    private func addingAlternate(to info: ExchangeInfo) -> [FixStep] {
        guard snapshot.broker.hasPolicies, !info.name.hasPrefix("amq.") else { return [] }
        let newAlternate = ObjectID(vhost: info.vhost, name: info.name + ".unrouted")
        let policyStep = policies.adding(
            ["alternate-exchange": .string(newAlternate.name)], to: info.id, among: "exchanges",
            whosePolicyIs: info.policy)
        let queueAndBinding = addingSafeQueue(named: newAlternate.name, behind: newAlternate)
        return [.declareFanout(newAlternate)] + queueAndBinding + [policyStep]
    }

    /// A finding if the exchange names an alternate exchange that is missing or leads to no queue.
    private func brokenAlternateFinding(for exchange: RoutingExchange) -> Finding? {
        let info = exchange.info
        // A catch-all policy makes the alternate exchange its own alternate, which is not worth reporting.
        guard let name = exchange.alternate, name.exact != info.name.exact else { return nil }
        // Such a policy also reaches the unused `amq.*` exchanges. A fanout with bindings never needs its alternate.
        let isUnusedStandardExchange = info.name.hasPrefix("amq.") && exchange.bindings.isEmpty
        let routesEveryMessage = exchange.type == "fanout" && !exchange.bindings.isEmpty
        if isUnusedStandardExchange || routesEveryMessage { return nil }
        let id = ObjectID(vhost: info.vhost, name: name)
        let exists = routing.hasExchange(id)
        // `reachableQueues` is nil if the route cannot be determined, and the alternate may then work.
        let isBroken = !exists || reachableQueues(from: id, key: nil) == []
        guard isBroken else { return nil }
        var steps = [Path.Step(.exchange, name, via: "unroutable", isWeak: !exists)]
        let reason: String
        let remedy: String
        if exists {
            steps.append(Path.Step(.end, "no queue", isWeak: true))
            reason = "leads to no queue"
            remedy = "Bind a queue to \(name)."
        } else {
            reason = snapshot.isLive ? "does not exist" : "is not in the file"
            remedy = "Declare \(name) and bind a queue to it."
        }
        return finding(
            .brokenAlternate, .warning, info, behind: steps,
            loss: "A message that matches no binding is dropped: the alternate exchange \(name) \(reason).",
            remedy: remedy, changes: repairingAlternate(id, exists: exists))
    }

    /// The steps that make an alternate exchange lead to a queue; empty if no binding would match every message.
    private func repairingAlternate(_ id: ObjectID, exists: Bool) -> [FixStep] {
        let type = routing.exchanges[id]?.type
        let queueAndBinding = addingSafeQueue(named: id.name, behind: id, key: type == "topic" ? "#" : "")
        guard exists else { return [.declareFanout(id)] + queueAndBinding }
        return type == "fanout" || type == "topic" ? queueAndBinding : []
    }

    /// A finding if a transient exchange is bound to durable queues, which would lose those bindings in a restart.
    private func transientFinding(_ exchange: RoutingExchange) -> Finding? {
        guard exchange.info.durable == false else { return nil }
        let durableBindings = exchange.bindings.filter {
            $0.destinationType == .queue
                && queuesByID[QueueID(vhost: $0.vhost, name: $0.destination)]?.isDurable == true
        }
        guard let firstBinding = durableBindings.first else { return nil }
        let survivesRestart = keepsTransientExchanges
        return finding(
            .transientExchange, survivesRestart ? .note : .warning, exchange.info,
            behind: [Path.Step(.queue, firstBinding.destination, via: firstBinding.routingKey)],
            loss: survivesRestart
                ? "This broker keeps the transient exchange, but on RabbitMQ 3 a restart removes it with its bindings."
                : "A restart of the broker removes the exchange with its bindings: messages are dropped until the "
                    + "queues are bound again.",
            remedy: "Recreate the exchange as durable.",
            queues: Set(durableBindings.map { QueueID(vhost: $0.vhost, name: $0.destination) }).sorted())
    }

    /// A finding if durable queues are bound to a JMS topic exchange, and the broker may use Khepri.
    private func selectorFinding(_ exchange: RoutingExchange) -> Finding? {
        let bindings = durableSelectorBindings(of: exchange)
        guard snapshot.broker.has(.mayLoseSelectors), let first = bindings.first else { return nil }
        let isCertain = snapshot.broker.has(.raftMetadata)
        return finding(
            .selectorLost, isCertain ? .critical : .warning, exchange.info,
            behind: [Path.Step(.queue, first.destination, via: "a selector")],
            loss: (isCertain ? "After" : "With khepri_db enabled, after")
                + " a restart of the broker its selectors match nothing, although the bindings are still listed.",
            remedy: "After each restart, remove the bindings and let the subscribers create them again.",
            queues: Set(bindings.map(\.destinationID)).sorted())
    }

    /// The bindings of a JMS topic exchange that have a selector, and whose queues survive a restart.
    func durableSelectorBindings(of exchange: RoutingExchange) -> [BindingInfo] {
        guard exchange.type == "x-jms-topic" else { return [] }
        return exchange.bindings.filter {
            $0.arguments["rjms_erlang_selector"] != nil && queuesByID[$0.destinationID]?.isDurable == true
        }
    }

    /// A Warren cluster and RabbitMQ 4.3 keep all declarations in a Raft log, so transient exchanges survive a restart.
    /// The `durability` drill shows this.
    private var keepsTransientExchanges: Bool {
        snapshot.broker.has(nodes.count > 1 ? .raftMetadata : .raftMetadataOnSingleNode)
    }
}
