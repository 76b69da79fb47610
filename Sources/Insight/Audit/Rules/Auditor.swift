import WarrenManagementModel
import WarrenTopology

/// Applies all rules to a snapshot of a broker. Each group of rules is an extension in a file of its own.
///
/// A new rule is a case of ``Rule``, its check in one of the extensions of this type, and a `RuleFixture` in the tests.
/// ``AuditedQueue`` has the settings in force, `Route` follows bindings, and a ``FixStep`` is what the key `r` sends.
struct Auditor {
    let snapshot: BrokerSnapshot
    let policies: PolicyIndex
    /// The policies that set a dead-letter exchange, used to find one that was meant for a queue but is not in effect.
    /// Only their dead-letter keys are kept, because a key that the queue's type does not support would prevent a
    /// match.
    let deadLetterPolicies: PolicyIndex
    /// The policies that would apply if no queue had a copy of its own; nil if there is no such copy.
    let sharedPolicies: PolicyIndex?
    let routing: RoutingTable
    let queues: [AuditedQueue]
    let queuesByID: [QueueID: AuditedQueue]
    /// The queues that are not audited: exclusive queues, and queues of a type that a plugin provides.
    private let unaudited: Set<QueueID>
    let consumers: [QueueID: [ConsumerInfo]]
    let channelsByVhost: [String: [ChannelInfo]]
    /// The channels whose consumers share one prefetch.
    let channelsWithGlobalPrefetch: Set<String>
    /// The vhosts that have an exchange of the delayed-message plugin.
    let vhostsWithDelayedExchange: Set<String>
    /// The names of the nodes. If the user may not list them, these are the nodes that the queues mention.
    let nodes: [String]
    /// The byte limit of a new queue for the overflow of a full one.
    let overflowBudget: Int

    /// Builds the indexes that the rules share. The rules themselves run in ``findings``.
    init(_ snapshot: BrokerSnapshot) {
        self.snapshot = snapshot
        let policies = PolicyIndex(snapshot.policies, on: snapshot.broker)
        self.policies = policies
        deadLetterPolicies = PolicyIndex(
            snapshot.policies.compactMap(Self.reducedToDeadLetterKeys), on: snapshot.broker)
        let originals = snapshot.policies.filter { $0.ownKeys == nil && !ReadingPolicy.isName($0.name) }
        let hasCopies = snapshot.policies.contains { $0.ownKeys != nil }
        sharedPolicies = hasCopies ? PolicyIndex(originals, on: snapshot.broker) : nil
        if snapshot.isLive { Self.findCostlyPatterns(in: policies, byMatching: snapshot) }

        routing = RoutingTable(
            queues: snapshot.queues.map(\.id), exchanges: snapshot.exchanges, bindings: snapshot.bindings,
            policies: policies)
        queues = snapshot.queues.compactMap { AuditedQueue($0, policies, on: snapshot.broker, nodes: snapshot.nodes) }
        overflowBudget = Self.overflowBudget(on: snapshot.nodes, beside: queues)
        queuesByID = Dictionary(queues.map { ($0.id, $0) }) { _, last in last }
        unaudited = Set(snapshot.queues.map(\.id)).subtracting(queuesByID.keys)
        consumers = Dictionary(grouping: snapshot.consumers ?? []) { $0.queue ?? QueueID(vhost: "", name: "") }
        vhostsWithDelayedExchange = Set(snapshot.exchanges.filter { $0.type == "x-delayed-message" }.map(\.vhost))
        channelsByVhost = Dictionary(grouping: snapshot.channels) { $0.vhost ?? "" }
        channelsWithGlobalPrefetch = Set(snapshot.channels.filter { ($0.globalPrefetchCount ?? 0) > 0 }.map(\.name))
        let mentionedNodes = snapshot.queues.lazy.flatMap {
            ($0.members ?? []) + ($0.mirrors ?? []) + [$0.node].compactMap { $0 }
        }
        nodes = snapshot.nodes.isEmpty ? Set(mentionedNodes).sorted() : snapshot.nodes.map(\.name)
    }

    /// The policy with only its dead-letter keys; nil if it sets no dead-letter exchange.
    private static func reducedToDeadLetterKeys(_ policy: PolicyInfo) -> PolicyInfo? {
        guard policy.definition["dead-letter-exchange"] != nil else { return nil }
        var reduced = policy
        reduced.definition = policy.definition.filter {
            ["dead-letter-exchange", "dead-letter-routing-key"].contains($0.key)
        }
        return reduced
    }

    /// Matches every object against the policies, so that the index records any pattern that exceeds the matching limit
    /// in `ignoredPolicies`. The broker itself does not report such patterns.
    private static func findCostlyPatterns(in policies: PolicyIndex, byMatching snapshot: BrokerSnapshot) {
        for queue in snapshot.queues { _ = policies.choice(for: queue) }
        for exchange in snapshot.exchanges { _ = policies.matching(exchange.id, .exchange) }
    }

    /// All findings, in no special order.
    var findings: [Finding] {
        let (routes, sources) = deadLetterGraph
        // Check every queue's own settings first, because the dead-letter rules need the findings of the target queues.
        var findingsByQueue: [QueueID: [Finding]] = [:]
        for queue in queues {
            findingsByQueue[queue.id] =
                lifetimeFindings(for: queue) + limitFindings(for: queue, deadLettersFrom: sources[queue.id] ?? [])
                + retryFindings(for: queue) + refusalFindings(for: queue, deadLettersFrom: sources[queue.id] ?? [])
                + discardFindings(for: queue) + replicaFindings(for: queue) + driftFindings(for: queue)
        }
        var allFindings = publisherFindings + exchangeFindings + leaderFindings + forwarderFindings
        allFindings += brokenBindingFindings + clusterSizeFindings
        for queue in queues {
            allFindings += findingsByQueue[queue.id] ?? []
            allFindings +=
                deadLetterFindings(for: queue, routes: routes, findings: findingsByQueue) + consumerFindings(for: queue)
        }
        return mergingLeftOvers(in: allFindings)
    }

    /// Makes one finding for each vhost of those about a few left-over transient messages.
    private func mergingLeftOvers(in findings: [Finding]) -> [Finding] {
        func isLeftOver(_ finding: Finding) -> Bool { finding.rule == .transientMessages && finding.severity == .note }
        let merged = Dictionary(grouping: findings.filter(isLeftOver), by: \.subject.id.vhost).values.map { group in
            guard group.count > 1, let first = group.min(by: { $0.subject.id < $1.subject.id }) else { return group[0] }
            let queues = group.map(\.subject.id).sorted()
            return Finding(
                rule: first.rule, severity: .note, path: first.path, subject: first.subject,
                loss:
                    "\(queues.count.grouped) queues without consumers (\(queues.map(\.name).listed)) hold a few transient messages: they are lost in a restart.",
                remedy: first.remedy, queues: queues)
        }
        return findings.filter { !isLeftOver($0) } + merged
    }

    /// A finding about a queue. Its path is the exchange of the queue's first binding, the queue, and then the steps in
    /// `behind`. If `behind` is nil, the queue is shown as the weak step, and the path ends at its consumers.
    func finding(
        _ rule: Rule, _ severity: Severity, _ queue: AuditedQueue, behind: [Path.Step]? = nil, loss: String,
        remedy: String, changes: @autoclosure () -> [FixStep] = []
    ) -> Finding {
        let consumerCount = consumers[queue.id]?.count ?? 0
        let consumerStep = Path.Step(.end, consumerCount == 0 ? "no consumer" : consumerCount.counting("consumer"))
        let areConsumersKnown = snapshot.consumers != nil
        let defaultEnd = areConsumersKnown ? [consumerStep] : []
        let bindings = routing.bindingsToQueue[queue.id] ?? []
        var via = bindings.first?.routingKey ?? ""
        if bindings.count > 1 {
            if !via.isEmpty { via += ", " }
            via += (bindings.count - 1).counting("more binding")
        }
        let steps = [
            Path.Step(.exchange, bindings.first?.source ?? ""),
            Path.Step(.queue, queue.name, via: via, isWeak: behind == nil),
        ]
        return Finding(
            rule: rule, severity: severity, path: Path(steps + (behind ?? defaultEnd)),
            subject: Finding.Subject(kind: .queue, id: queue.id), loss: loss, remedy: remedy,
            changes: fixIfOfferable(changes()), queues: [queue.id])
    }

    /// Returns the steps of a fix if it can be offered. The result is empty when a file is audited, and when the broker
    /// would refuse one of the steps, which would leave the fix incomplete.
    func fixIfOfferable(_ changes: @autoclosure () -> [FixStep]) -> [FixStep] {
        guard snapshot.isLive else { return [] }
        let changes = changes()
        return changes.allSatisfy(wouldBrokerAccept) ? changes : []
    }

    /// Whether all names can be sent to the broker, both over AMQP and in the URL of a request.
    private func areValidNames(_ names: String...) -> Bool {
        let maxNameBytes = 255
        return names.allSatisfy { name in
            let fitsAMQP = name.utf8.count <= maxNameBytes && name.amqpProblem == nil
            let fitsURL = snapshot.broker.isEmbedded || name.urlProblem == nil
            return fitsAMQP && fitsURL
        }
    }

    /// Whether the exchange is missing, or already is the durable fanout that a fix would declare.
    private func canDeclareFanout(_ id: ObjectID) -> Bool {
        guard let existing = routing.exchanges[id]?.info else { return true }
        return existing.type == "fanout" && existing.durable == true && existing.autoDelete != true
    }

    /// Predicts whether the broker would accept a step: its names must be valid and not reserved, and what it declares
    /// must not clash with an existing object.
    private func wouldBrokerAccept(_ change: FixStep) -> Bool {
        switch change {
        case .declareQueue(let id, _):
            let clashesWithUnauditedQueue = unaudited.contains(id)
            return areValidNames(id.vhost, id.name) && !id.name.hasPrefix("amq.") && !clashesWithUnauditedQueue
        case .declareFanout(let id):
            return areValidNames(id.vhost, id.name) && !id.name.hasPrefix("amq.") && canDeclareFanout(id)
        case .bind(let binding):
            // Bind only to the standard exchange types, because plugin types have their own rules for binding keys.
            // An exchange that does not exist yet is one that the same fix declares as a fanout.
            let type = routing.exchanges[ObjectID(vhost: binding.vhost, name: binding.source)]?.type ?? "fanout"
            return areValidNames(binding.vhost, binding.source, binding.destination)
                && ["direct", "fanout", "topic", "headers"].contains(type)
        case .setPolicy(let policy, _):
            // The broker refuses `ha-sync-mode` in a policy without `ha-mode`, even if an operator policy sets
            // `ha-mode`.
            let hasSyncModeAlone = policy.definition["ha-sync-mode"] != nil && policy.definition["ha-mode"] == nil
            return areValidNames(policy.vhost, policy.name) && !hasSyncModeAlone
        case .addMember(let id, _), .synchronise(let id): return areValidNames(id.vhost, id.name)
        case .spreadLeaders: return true
        }
    }

    /// The step that adds policy settings to one queue; empty if the broker does not support policies.
    func addingPolicySettings(_ settings: [String: JSONValue], to queue: AuditedQueue) -> [FixStep] {
        guard snapshot.broker.hasPolicies else { return [] }
        return [policies.adding(settings, to: queue.id, among: "queues", whosePolicyIs: queue.info.policy)]
    }

    /// The delivery limit that means "no limit": -1 if every node is known to understand that, or else a very high one.
    var liftedDeliveryLimit: Int {
        let broker = snapshot.broker
        let releases: [BrokerTraits?] =
            broker.has(.independentNodes) ? snapshot.nodes.map(broker.traits(of:)) : [broker.traits]
        let understandsUnlimited =
            !releases.isEmpty && releases.allSatisfy { $0?.has(.negativeLimitIsUnlimited) == true }
        return understandsUnlimited ? -1 : QueueRules.unreachableDeliveryLimit
    }

    /// The steps that declare a queue for messages that would otherwise be lost, as safely as this broker allows. Empty
    /// if the queue exists. With `maxBytes`, the queue refuses messages beyond that size.
    func addingSafeQueue(_ id: QueueID, maxBytes: Int? = nil) -> [FixStep] {
        guard queuesByID[id] == nil else { return [] }
        let isQuorum = snapshot.broker.queueTypes.contains(.quorum)
        var arguments: [String: JSONValue] = isQuorum ? ["x-queue-type": "quorum"] : [:]
        if snapshot.broker.has(.defaultDeliveryLimitNowOrLater), isQuorum {
            // Otherwise RabbitMQ 4's default delivery limit could drop the messages that this queue is meant to keep.
            arguments["x-delivery-limit"] = .integer(liftedDeliveryLimit)
        }
        if let maxBytes {
            arguments["x-max-length-bytes"] = .integer(maxBytes)
            arguments["x-max-length"] = .integer(maxBytes / Self.minBytesPerMessage)
            arguments["x-overflow"] = "reject-publish"
        }
        let declaration = FixStep.declareQueue(id, arguments: arguments)
        // The new queue's name may match the very policy that causes the loss. So if any policy matches, first override
        // it with a harmless policy for this queue alone, without copying the matching policy's settings.
        guard policies.matching(id, isQuorum ? .quorumQueue : .classicQueue) != nil else {
            return [declaration]
        }
        return [
            policies.adding(["overflow": "reject-publish"], to: id, among: "queues", whosePolicyIs: nil), declaration,
        ]
    }

    /// The steps that declare a queue as ``addingSafeQueue(_:)`` does, and bind it to `exchange` with `key`.
    func addingSafeQueue(named name: String, behind exchange: ObjectID, key: String = "") -> [FixStep] {
        addingSafeQueue(QueueID(vhost: exchange.vhost, name: name))
            + [.bind(BindingInfo(vhost: exchange.vhost, source: exchange.name, destination: name, routingKey: key))]
    }

    /// A route search stops after finding this many queues, because one exchange may lead to thousands.
    static let maxRouteQueues = 16

    /// Up to `maxRouteQueues` queues that a message with this key (or with any key, if nil) may reach. Returns nil if
    /// the route cannot be determined, so that the audit does not report a path as broken when it may work.
    func reachableQueues(from exchange: ObjectID, key: String?) -> [String]? {
        let route = routing.route(from: exchange, keys: key.map { [Array($0.utf8)] }, limit: Self.maxRouteQueues)
        return route.isComplete ? route.queues.map(\.wrappedValue) : nil
    }
}
