import WarrenManagementModel
import WarrenTopology

/// Applies all rules to a survey. Each group of rules is an extension in a file of its own.
struct Auditor {
    let survey: BrokerSnapshot
    let policies: PolicyIndex
    /// Only the policies that set a dead-letter exchange, each without the keys that could keep it from a queue.
    let deadLetterPolicies: PolicyIndex
    let routing: RoutingTable
    /// The queues that are audited.
    let queues: [QueueFacts]
    let queuesByID: [QueueID: QueueFacts]
    /// The other queues: exclusive ones, and those of plugins.
    private let unaudited: Set<QueueID>
    let consumers: [QueueID: [ConsumerInfo]]
    /// The channels whose consumers share one prefetch.
    let limitedChannels: Set<String>
    /// The vhosts that have an exchange of the delayed-message plugin.
    let delayingVhosts: Set<String>
    /// The names of the nodes. If the user may not list them: those that queues name.
    let nodes: [String]

    init(_ survey: BrokerSnapshot) {
        self.survey = survey
        let policies = PolicyIndex(survey.policies, on: survey.broker)
        self.policies = policies
        deadLetterPolicies = PolicyIndex(
            survey.policies.filter { $0.definition["dead-letter-exchange"] != nil }.map { policy in
                var reduced = policy
                reduced.definition = policy.definition.filter {
                    ["dead-letter-exchange", "dead-letter-routing-key"].contains($0.key)
                }
                return reduced
            }, on: survey.broker)
        // A broker does not report that a pattern has reached the limit of matching. So every pattern is tried here.
        if survey.isLive {
            for queue in survey.queues { _ = policies.choice(for: queue) }
            for exchange in survey.exchanges { _ = policies.matching(exchange.id, .exchange) }
        }

        routing = RoutingTable(
            queues: survey.queues.map(\.id), exchanges: survey.exchanges, bindings: survey.bindings, policies: policies)
        queues = survey.queues.compactMap { QueueFacts($0, policies, on: survey.broker) }
        queuesByID = Dictionary(queues.map { ($0.id, $0) }) { $1 }
        unaudited = Set(survey.queues.map(\.id)).subtracting(queuesByID.keys)
        consumers = Dictionary(grouping: survey.consumers ?? []) { $0.queue ?? QueueID(vhost: "", name: "") }
        delayingVhosts = Set(survey.exchanges.filter { $0.type == "x-delayed-message" }.map(\.vhost))
        limitedChannels = Set(survey.channels.filter { $0.globalPrefetchCount ?? 0 > 0 }.map(\.name))
        let named = survey.queues.lazy.flatMap { ($0.members ?? []) + ($0.mirrors ?? []) + [$0.node].compactMap { $0 } }
        nodes = survey.nodes.isEmpty ? Set(named).sorted() : survey.nodes.map(\.name)
    }

    /// All findings, in no special order.
    var findings: [Finding] {
        let (routes, sources) = deadLetterGraph
        var own: [QueueID: [Finding]] = [:]
        for queue in queues {
            own[queue.id] =
                lifetime(of: queue) + limits(of: queue, deadLettersFrom: sources[queue.id] ?? []) + retries(of: queue)
                + replicas(of: queue)
        }
        var all = publishers + exchanges + leaders + forwarding
        for queue in queues {
            all += own[queue.id] ?? []
            all += deadLetters(of: queue, routes: routes, findings: own) + consuming(of: queue)
        }
        return all
    }

    /// A finding about a queue. The queue itself is the weak step, unless steps `behind` it are given.
    func finding(
        _ rule: Rule, _ severity: Severity, _ queue: QueueFacts, behind: [Path.Step]? = nil, loss: String,
        remedy: String, changes: @autoclosure () -> [FixStep] = []
    ) -> Finding {
        let count = consumers[queue.id]?.count ?? 0
        let end =
            survey.consumers == nil ? [] : [Path.Step(.end, count == 0 ? "no consumer" : count.counting("consumer"))]
        let sources = routing.bindingsToQueue[queue.id] ?? []
        var via = sources.first?.routingKey ?? ""
        if sources.count > 1 { via += "\(via.isEmpty ? "" : ", ")\((sources.count - 1).counting("more binding"))" }
        let steps = [
            Path.Step(.exchange, sources.first?.source ?? ""),
            Path.Step(.queue, queue.name, via: via, isWeak: behind == nil),
        ]
        return Finding(
            rule: rule, severity: severity, path: Path(steps + (behind ?? end)),
            subject: Finding.Subject(kind: .queue, id: queue.id), loss: loss, remedy: remedy,
            changes: offered(changes()), queues: [queue.id])
    }

    /// The changes of a fix; none for a file, and none if the broker would refuse one and leave the fix half made.
    func offered(_ changes: @autoclosure () -> [FixStep]) -> [FixStep] {
        guard survey.isLive else { return [] }
        let changes = changes()
        return changes.allSatisfy(isAccepted) ? changes : []
    }

    private func isAccepted(_ change: FixStep) -> Bool {
        func canName(_ names: String...) -> Bool {
            names.allSatisfy {
                $0.utf8.count <= 255 && $0.amqpProblem == nil && (survey.broker.isEmbedded || $0.urlProblem == nil)
            }
        }
        switch change {
        case .declareQueue(let id, _):
            return canName(id.vhost, id.name) && !id.name.hasPrefix("amq.") && !unaudited.contains(id)
        case .declareFanout(let id):
            let existing = routing.exchanges[id]?.info
            let isEqual = existing.map { $0.type == "fanout" && $0.durable == true && $0.autoDelete != true }
            return canName(id.vhost, id.name) && !id.name.hasPrefix("amq.") && isEqual != false
        case .bind(let binding):
            // The exchanges of plugins have rules of their own for a binding's key.
            let type = routing.exchanges[ObjectID(vhost: binding.vhost, name: binding.source)]?.type ?? "fanout"
            return canName(binding.vhost, binding.source, binding.destination)
                && ["direct", "fanout", "topic", "headers"].contains(type)
        case .setPolicy(let policy, _):
            // Mirrors may come from an operator policy, but the broker checks each policy by itself.
            return canName(policy.vhost, policy.name)
                && (policy.definition["ha-sync-mode"] == nil || policy.definition["ha-mode"] != nil)
        case .addMember(let id, _), .synchronise(let id): return canName(id.vhost, id.name)
        case .spreadLeaders: return true
        }
    }

    /// The change that gives one queue more settings; none if the broker has no policies.
    func setting(_ settings: [String: JSONValue], of queue: QueueFacts) -> [FixStep] {
        guard survey.broker.hasPolicies else { return [] }
        return [policies.adding(settings, to: queue.id, among: "queues", whosePolicyIs: queue.info.policy)]
    }

    /// The delivery limit that stands for none: -1 if every node is known to understand that.
    var liftedDeliveryLimit: Int {
        let runsOnlyVersion4 = !survey.nodes.isEmpty && survey.nodes.allSatisfy { $0.version?.hasPrefix("4.") == true }
        return survey.broker.product == .warren || runsOnlyVersion4 ? -1 : QueueBehaviour.unreachableDeliveryLimit
    }

    /// The declaration of a queue that keeps what would be lost, as safely as this broker can; none if it exists.
    func keeper(_ id: QueueID) -> [FixStep] {
        guard queuesByID[id] == nil else { return [] }
        let isQuorum = survey.broker.queueTypes.contains(.quorum)
        var arguments: [String: JSONValue] = isQuorum ? ["x-queue-type": "quorum"] : [:]
        if survey.broker.product == .rabbitMQ, isQuorum {
            arguments["x-delivery-limit"] = .integer(liftedDeliveryLimit)
        }
        let declaration = FixStep.declareQueue(id, arguments: arguments)
        // Its name may match the very policy that causes the loss. A policy of its own, which does nothing, comes first.
        guard policies.matching(id, isQuorum ? .quorumQueue : .classicQueue) != nil else {
            return [declaration]
        }
        return [
            policies.adding(["overflow": "reject-publish"], to: id, among: "queues", whosePolicyIs: nil), declaration,
        ]
    }

    /// The changes that bind a new queue to an exchange.
    func keeper(named name: String, behind exchange: ObjectID, key: String = "") -> [FixStep] {
        keeper(QueueID(vhost: exchange.vhost, name: name))
            + [.bind(BindingInfo(vhost: exchange.vhost, source: exchange.name, destination: name, routingKey: key))]
    }

    /// One exchange may lead to thousands of queues. The search ends at this many.
    static let maxRouteQueues = 16

    /// The first queues that a message with a key may reach; without a key, any message. Nil if that cannot be known:
    /// the audit must not call a path broken that may work.
    func queues(from exchange: ObjectID, key: String?) -> [String]? {
        let route = routing.route(from: exchange, keys: key.map { [Array($0.utf8)] }, limit: Self.maxRouteQueues)
        return route.isComplete ? route.queues.map(\.wrappedValue) : nil
    }
}
