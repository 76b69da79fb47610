import Foundation
import WarrenBasics
package import WarrenManagementModel
package import WarrenTopology

/// What the conversion of a classic queue to a quorum queue, or a ``Rebuild``, will do, based on the broker's current
/// state.
package struct ConversionPlan: Sendable {
    package enum Stage: Sendable { case notBegun, interrupted, done }

    package let names: ConversionNames
    package private(set) var stage = Stage.notBegun
    /// Sentences that tell the user what the conversion will do. The first one is the summary.
    package internal(set) var details: [String] = []
    /// What the user must do first, and what changes for clients.
    package internal(set) var cautions: [Caution] = []
    package var warnings: [String] { cautions.sentences }
    package internal(set) var record = Record(durable: true, arguments: [:])
    package private(set) var temporary = QueueSettings()
    /// The length and size limits of the new queue, which its messages must fit; nil if there are none to check.
    var capacity: QueueBehaviour.Capacity?
    /// Whether the new queue has a message TTL of 0, so that it keeps no message.
    var expiresOnArrival = false

    /// The exchanges through which the queue's messages cannot be republished, because other queues would get copies.
    package private(set) var sharedExchanges: [String] = []
    /// The permissions needed to republish the messages through their original exchanges.
    package private(set) var permissions: Set<WritePermission> = []
    /// What the conversion does to the messages that are in the queue now, if the user accepts it.
    package internal(set) var harms: [Harm] = []
    /// Whether the user allowed readdressing in the run that was interrupted.
    package private(set) var hasAllowedReaddressing = false
    /// The argument of the temporary queue that records ``hasAllowedReaddressing``.
    package static let readdressingArgument = "warren-readdressing"

    /// The option of a command with which the user allows readdressing.
    package var readdressingOption: String {
        record.rebuild == nil ? "--allow-readdressing" : AcceptedRisk.Kind.lostRoutes.option(for: [])
    }

    /// The text to show the user: the summary, then the warnings, then the remaining details.
    package var lines: [String] { details.prefix(1) + warnings + details.dropFirst() }

    /// Reads the broker's state and plans the conversion of each queue. The ID of a conversion's temporary queue may be
    /// given in place of the queue that is being converted. A queue with an entry in `rebuilds` keeps its type.
    ///
    /// - Returns: For each queue its plan, or ``EndpointError/notBegun(_:reason:)`` if it cannot be converted.
    /// - Throws: If the broker cannot be read.
    package static func read(
        _ ids: [QueueID], rebuilds: [QueueID: Rebuild] = [:], at endpoint: any Inspecting
    ) async throws(EndpointError) -> [Result<ConversionPlan, EndpointError>] {
        let broker = try await endpoint.capabilities()
        var vhosts: [ExactName: (topology: VhostTopology, policies: [PolicyInfo])] = [:]
        var plans: [Result<ConversionPlan, EndpointError>] = []
        for id in ids {
            let vhost: (topology: VhostTopology, policies: [PolicyInfo])
            if let cachedVhost = vhosts[id.vhost.exact] {
                vhost = cachedVhost
            } else {
                vhost = (
                    try await endpoint.reader.topology(of: id.vhost), try await endpoint.reader.policies(in: id.vhost)
                )
                vhosts[id.vhost.exact] = vhost
            }
            var plan: ConversionPlan
            var counted: QueueInfo?
            do throws(EndpointError) {
                plan = try ConversionPlan(
                    ConversionNames(id), rebuild: rebuilds[id], in: vhost.topology, policies: vhost.policies, on: broker
                )
                if plan.stage == .notBegun { counted = try await endpoint.reader.queue(id, with: .counts) }
                if let counted { try await plan.requireRoom(for: counted.messagesReady ?? 0, at: endpoint) }
                if let counted, plan.record.rebuild != nil {
                    try await plan.requireRebuildIsPossible(
                        of: counted, rules: vhost.topology.rules(of: id.name), at: endpoint)
                }
            } catch {
                plans.append(.failure(error))
                continue
            }
            if let counted { plan.details[0] = plan.summary(of: counted) }
            if let counted, counted.messages != 0 { try await plan.findHarms(in: vhost.topology, at: endpoint) }
            try await plan.warnOfClients(at: endpoint)
            plans.append(.success(plan))
        }
        return plans
    }

    /// The assumed size of one message's properties. Brokers report only the size of bodies, so this is an estimate.
    private static let propertyBytes = 64

    /// Throws if the `ready` messages would exceed the length limits of the new queue.
    package func requireRoom(for ready: Int, at endpoint: any Inspecting) async throws(EndpointError) {
        if expiresOnArrival, ready > 0 {
            throw .conversion("its \(ready.counting("message")) would expire on arrival in the new queue")
        }
        guard let capacity else { return }
        let exceedsLength = ready > (capacity.maxLength ?? .max)
        var exceedsBytes = false
        if let maxBytes = capacity.maxBytes,
            let bodyBytes = try await endpoint.reader.queue(names.queue, with: .statistics).messageBytesReady
        {
            // Some queues count a message's properties towards the limit, as well as its body.
            let overheadBytes = Double(ready) * Double(capacity.size(body: 0, properties: Self.propertyBytes))
            exceedsBytes = Double(bodyBytes) + overheadBytes > Double(maxBytes)
        }
        if exceedsLength || exceedsBytes {
            throw .conversion(
                "its \(ready.counting("message")) would not fit into the new queue; consume some, or raise its length limit"
            )
        }
    }

    /// Finds what the messages would lose: the route of their retries, or the fields of another protocol.
    private mutating func findHarms(in topology: VhostTopology, at endpoint: any Inspecting) async throws(EndpointError)
    {
        let id = names.queue
        if !sharedExchanges.isEmpty {
            let headline = "Retries through the exchange of a message would be lost."
            var harm = Harm(
                .lostRoutes, to: [id.name],
                "\(headline) Messages from \(Figures.some(sharedExchanges)) will come back through the default exchange, "
                    + "because the original one may reach other queues too. Letting the consumers empty the queue avoids that.",
                headline: headline)
            if record.rebuild == nil { harm.flag = readdressingOption }
            harms.append(harm)
        }
        let protocols = try await OtherProtocol.use(ofQueue: id, at: endpoint, known: topology).evident
        harms += OtherProtocol.allCases.filter(protocols.contains).map { $0.harm(to: id.name, else: .refusal) }
    }

    /// If the conversion has not begun and clients still use the queue, inserts a warning about them before all others.
    private mutating func warnOfClients(at endpoint: any Inspecting) async throws(EndpointError) {
        guard stage == .notBegun, let clients = try await QueueClients.read(names.queue, at: endpoint).summary else {
            return
        }
        let sentence = "Stop its clients first; Warren closes none of them. \(clients.capitalizedFirst)."
        cautions.insert(Caution(.clientsConnected, sentence), at: 0)
    }

    /// Plans the conversion of one queue, from the topology and the policies of its vhost.
    /// - Throws: `notFound` if the queue does not exist, and `notBegun` with the reason if it cannot be converted.
    package init(
        _ names: ConversionNames, rebuild: Rebuild? = nil, in topology: VhostTopology, policies: [PolicyInfo],
        on broker: EndpointCapabilities
    ) throws(EndpointError) {
        self.names = names
        let name = names.queue.name
        // If the temporary queue exists, an earlier conversion was interrupted.
        if let temporary = topology.behaviour(of: names.temporary.name.exact)?.queue {
            guard rebuild == nil else { throw .conversion("an earlier conversion or rebuild of it is not finished") }
            try planResumption(from: temporary, in: topology, policies: policies, on: broker)
            return
        }
        guard let queue = topology.behaviour(of: name.exact)?.queue else {
            throw .notFound("queue '\(name)' in vhost '\(names.queue.vhost)'")
        }
        if let rebuild {
            try plan(rebuild, of: queue, in: topology, policies: policies, on: broker)
            return
        }
        guard broker.queueTypes.contains(.quorum) else {
            throw .conversion("\(broker.productTitle) has no quorum queues")
        }
        guard queue.type != .quorum else {
            stage = .done
            details = ["\(name) is already a quorum queue."]
            return
        }
        try planNewConversion(of: queue, in: topology, policies: policies, on: broker)
    }

    /// Plans the rest of an interrupted conversion from the record in the arguments of its temporary queue.
    private mutating func planResumption(
        from temporary: QueueInfo, in topology: VhostTopology, policies: [PolicyInfo], on broker: EndpointCapabilities
    ) throws(EndpointError) {
        let name = names.queue.name
        let recorded = temporary.arguments[Record.conversionArgument] ?? temporary.arguments[Record.rebuildArgument]
        let text = recorded?.stringValue ?? ""
        guard let record = try? JSONDecoder().decode(Record.self, from: Data(text.utf8)) else {
            throw .conversion("the queue \(temporary.name) exists, and does not belong to a conversion")
        }
        self.record = record
        self.temporary.type = temporary.type ?? .classic
        stage = .interrupted
        hasAllowedReaddressing = temporary.arguments[Self.readdressingArgument] == true
        let noun = record.rebuild == nil ? "conversion" : "rebuild"
        details = ["Finishes the interrupted \(noun) of \(name), or rolls it back if it cannot be finished."]
        cautions.add(.duplicates, ConversionResult.duplicates.capitalizedFirst + ".")
        cautions.add(.declarationsDiffer, declarationAdvice)
        // The rest of this function applies only if the new queue needs a change of a policy that has not been made yet.
        guard let change = record.policyChange, change.current(in: policies) == change.old else { return }
        if let policy = change.new {
            details.append(
                "It gets the policy \(policy.name), unless you have cleared that: \(settingsText(policy.definition)).")
        }
        // If the new queue exists, it may hold messages, which must fit the limits that the policy will give it.
        let existingQueue = topology.behaviour(of: name.exact)?.queue
        if var queue = existingQueue, record.isTarget(queue) {
            queue.effectivePolicyDefinition =
                PolicyIndex(change.applied(to: policies), on: broker).choice(for: queue).definition
            capacity = QueueBehaviour(queue, on: broker).capacity
        }
    }

    /// Plans a conversion that has not begun: the new queue's policy, the route by which the messages return, the
    /// temporary queue, and the text for the user.
    /// - Throws: `notBegun` with the reason if the queue cannot be converted.
    private mutating func planNewConversion(
        of queue: QueueInfo, in topology: VhostTopology, policies: [PolicyInfo], on broker: EndpointCapabilities
    ) throws(EndpointError) {
        let name = names.queue.name
        let index = PolicyIndex(policies, on: broker)
        let obstacle =
            queue.obstacleToConversion ?? obstacleToMove(in: topology, on: broker)
            ?? obstacleToTemporaryQueue(of: .quorum, index)
        if let obstacle { throw .conversion(obstacle) }
        record = Record(durable: queue.durable != false, arguments: queue.arguments)
        // RabbitMQ 4's default delivery limit would drop messages that the classic queue keeps. It is lifted unless the
        // queue dead-letters them, or the user's own policy asks for a limit. A dead letter keeps its count of failed
        // deliveries, so a dead-letter queue never gets one. Without the right to set a policy it takes an argument,
        // which has to be added to every client's declaration.
        let keepsFailedMessages = topology.behaviour(of: name.exact)?.keepsDeadLetter(of: .init()) == true
        let asksForLimit = index.matching(queue.id, .quorumQueue)?.definition["delivery-limit"] != nil
        let needsNoLimit = topology.isDeadLetterQueue(name) || !(keepsFailedMessages || asksForLimit)
        let liftsDeliveryLimit = broker.has(.defaultDeliveryLimitNowOrLater) && needsNoLimit
        let maySetPolicy = broker.user?.has(.policymaker) != false
        if liftsDeliveryLimit, !maySetPolicy { record.deliveryLimit = QueueRules.unreachableDeliveryLimit }
        let policySentence = try planPolicy(
            of: queue, policies, index, liftsDeliveryLimit: liftsDeliveryLimit && maySetPolicy, on: broker)
        let policiesAfterConversion = policies + [record.policy].compactMap { $0 }
        planWayBack(of: queue, in: topology)
        try planQueuesAndNotice(
            for: queue, policySentence, in: topology, PolicyIndex(policiesAfterConversion, on: broker), on: broker)
    }

    /// Sets ``sharedExchanges`` and ``permissions``, which determine whether the messages can be republished into the
    /// new queue through their original exchanges.
    mutating func planWayBack(of queue: QueueInfo, in topology: VhostTopology) {
        sharedExchanges = topology.sharedExchanges(feeding: queue.name)
        for binding in topology.paths(to: queue.name).values.joined() {
            // Clients cannot publish to an internal exchange, so no message returns through one.
            guard let exchange = topology.exchange(binding.source), exchange.internal != true else { continue }
            // A message whose routing key is the queue's name can use the default exchange instead. A fanout exchange
            // ignores the binding's key, so its messages may have any key.
            let canUseDefaultExchange = exchange.type != "fanout" && binding.routingKey.exact == queue.name.exact
            guard !canUseDefaultExchange else { continue }
            permissions.insert(WritePermission(exchange: exchange.name))
        }
    }

    // MARK: Obstacles

    /// Why the queue's name or one of its bindings prevents the conversion; nil if none does.
    func obstacleToMove(in topology: VhostTopology, on broker: EndpointCapabilities) -> String? {
        let name = names.queue.name
        let maxNameBytes = 255
        let longestDerivedName = names.lock.name
        if longestDerivedName.utf8.count > maxNameBytes {
            return "its name is too long to derive the name of a temporary queue from it"
        }
        // The embedded broker is not reached over HTTP, so its names need not fit into a URL.
        let urlProblem = broker.isEmbedded ? nil : (names.queue.vhost.urlProblem ?? name.urlProblem)
        if let problem = name.amqpProblem ?? urlProblem { return problem }
        for binding in topology.bindings(to: name, isQueue: true) {
            if let obstacle = binding.obstacleToConversion(exchangeType: topology.exchange(binding.source)?.type) {
                return obstacle
            }
        }
        return nil
    }

    /// Returns an error text if a policy would make the temporary queue drop or federate messages, or if Warren cannot
    /// rule that out. Otherwise returns nil.
    func obstacleToTemporaryQueue(of type: QueueType, _ policies: PolicyIndex) -> String? {
        var temporary = QueueInfo(vhost: names.temporary.vhost, name: names.temporary.name)
        temporary.type = type
        let (policyName, definition) = policies.choice(for: temporary)
        let limitKeys = ["message-ttl", "expires", "max-length", "max-length-bytes", "delivery-limit"]
        let unsafeSettings = definition.filter { key, value in
            if key.hasPrefix("federation-") { return true }
            let isUnlimited = value == -1
            return limitKeys.contains(key) && !isUnlimited
        }
        if let unmatchable = policies.ignoredPolicies.first {
            return "Warren cannot tell whether the policy \(unmatchable.policy.name) would apply: \(unmatchable.cause)"
        }
        guard !unsafeSettings.isEmpty else { return nil }
        // Name the operator policy if it has one of the unsafe settings, and the regular policy otherwise.
        var policyTitle = "policy \(policyName ?? "")"
        if let operatorPolicy = policies.matching(temporary.id, PolicySubject(queueType: type), isOperator: true),
            operatorPolicy.definition.keys.contains(where: { unsafeSettings[$0] != nil })
        {
            policyTitle = "operator policy \(operatorPolicy.name)"
        }
        return "the \(policyTitle) would give the temporary queue \(temporary.name) \(settingsText(unsafeSettings)), "
            + "which could drop or federate messages; exclude that queue from the policy's pattern"
    }

    // MARK: Settings

    /// Sets ``Record/policy`` to a new policy if the existing ones would not give the quorum queue the settings of the
    /// classic queue, or if its delivery limit must be lifted.
    /// - Returns: A sentence that tells the user which policy will apply; nil if no different policy will.
    private mutating func planPolicy(
        of queue: QueueInfo, _ policies: [PolicyInfo], _ index: PolicyIndex, liftsDeliveryLimit: Bool,
        on broker: EndpointCapabilities
    ) throws(EndpointError) -> String? {
        let classicPolicy = index.matching(queue.id, .classicQueue)
        let quorumPolicy = index.matching(queue.id, .quorumQueue)
        // If the queue's operator policy will no longer apply, the new policy must carry its settings too.
        let oldOperatorPolicy = index.matching(queue.id, .classicQueue, isOperator: true)
        let keepsOperatorPolicy =
            oldOperatorPolicy == nil || oldOperatorPolicy == index.matching(queue.id, .quorumQueue, isOperator: true)
        let lostOperatorPolicy = keepsOperatorPolicy ? nil : oldOperatorPolicy
        let oldSettings: [String: JSONValue] =
            keepsOperatorPolicy ? Self.queueSettings(classicPolicy) : (queue.effectivePolicyDefinition ?? [:])
        var wantedSettings = settingsToKeep(oldSettings, of: queue, quorumPolicy: quorumPolicy, on: broker)
        let matchesApartFromDeliveryLimit = wantedSettings == Self.queueSettings(quorumPolicy)
        let isAlreadyUnlimited = wantedSettings["delivery-limit"] == -1
        if liftsDeliveryLimit, !isAlreadyUnlimited {
            wantedSettings["delivery-limit"] = .integer(QueueRules.unreachableDeliveryLimit)
        }
        let needsNewPolicy = wantedSettings != Self.queueSettings(quorumPolicy)
        guard needsNewPolicy else {
            guard let quorumPolicy, quorumPolicy != classicPolicy else { return nil }
            return "The policy \(quorumPolicy.name) will apply to it."
        }
        let policy = try newPolicy(
            for: queue, settings: wantedSettings,
            abovePriority: max(classicPolicy?.priority ?? 0, quorumPolicy?.priority ?? 0), among: policies, on: broker)
        record.policy = policy
        let reason =
            if matchesApartFromDeliveryLimit {
                "A delivery limit would drop its messages"
            } else if let lostOperatorPolicy {
                "The operator policy \(lostOperatorPolicy.name) does not apply to quorum queues"
            } else if let classicPolicy, classicPolicy != quorumPolicy {
                "The policy \(classicPolicy.name) does not apply to quorum queues"
            } else {
                "The policy \(quorumPolicy?.name ?? "") would change its settings"
            }
        return "\(reason), so it gets a policy of its own, \(policy.name): \(settingsText(policy.definition))."
    }

    /// Creates a policy that applies only to this queue, and takes precedence over policies of `abovePriority`.
    /// - Throws: `notBegun` if its name is taken, or the user may not set policies.
    private func newPolicy(
        for queue: QueueInfo, settings: [String: JSONValue], abovePriority: Int, among policies: [PolicyInfo],
        on broker: EndpointCapabilities
    ) throws(EndpointError) -> PolicyInfo {
        let name = "quorum.\(queue.name)"
        try Self.requirePolicyCanBeAdded(named: name, to: policies, on: broker)
        var definition = settings
        // A policy cannot be empty, so add a setting that changes nothing.
        if definition.isEmpty { definition["overflow"] = record.target.arguments["x-overflow"] ?? "drop-head" }
        let priority = abovePriority == Int.max ? Int.max : abovePriority + 1
        // Before RabbitMQ 3.13, a policy cannot be restricted to one type of queue.
        let target = broker.policyTargets.contains("quorum_queues") ? "quorum_queues" : "queues"
        return PolicyInfo(
            vhost: queue.vhost, name: name, pattern: PolicyInfo.pattern(only: queue.name), appliesTo: target,
            priority: priority, definition: definition)
    }

    /// The settings of a policy that concern queues.
    private static func queueSettings(_ policy: PolicyInfo?) -> [String: JSONValue] {
        (policy?.definition ?? [:]).filter { $0.key != "alternate-exchange" }
    }

    /// The policy settings with which the quorum queue behaves as the classic queue did with `oldSettings`.
    private func settingsToKeep(
        _ oldSettings: [String: JSONValue], of queue: QueueInfo, quorumPolicy: PolicyInfo?,
        on broker: EndpointCapabilities
    ) -> [String: JSONValue] {
        var wantedSettings = forQuorumQueue(oldSettings, prefix: "")
        func canApplyToClassicQueues(_ policy: PolicyInfo) -> Bool {
            policy.targets(.classic) && policy.settings(lackedBy: .classic, in: PolicyTable(broker)).isEmpty
        }
        // A policy that cannot apply to classic queues was written for quorum queues, so add its settings. Where the
        // two conflict, the old setting wins.
        if let quorumPolicy, !canApplyToClassicQueues(quorumPolicy) {
            wantedSettings.merge(Self.queueSettings(quorumPolicy)) { oldValue, _ in oldValue }
        }
        // `x-overflow` overrides the policy in a classic queue, but the policy would win in a quorum queue. Leave the
        // setting out of the policy, so that the argument still applies.
        if queue.arguments["x-overflow"] != nil { wantedSettings["overflow"] = nil }
        return wantedSettings
    }

    private static func requirePolicyCanBeAdded(
        named name: String, to policies: [PolicyInfo], on broker: EndpointCapabilities
    ) throws(EndpointError) {
        if policies.contains(where: { !$0.isOperator && $0.name.exact == name.exact }) {
            throw .conversion("it needs a new policy, but a policy named \(name) exists")
        }
        if broker.user?.has(.policymaker) == false {
            throw .conversion("it needs a new policy, which requires the policymaker tag")
        }
    }

    /// Works out how the quorum queue will behave under `policies`, which include its new policy. From that it sets
    /// ``capacity``, the settings of the temporary queue, and the ``details`` and ``warnings`` for the user.
    private mutating func planQueuesAndNotice(
        for queue: QueueInfo, _ policySentence: String?, in topology: VhostTopology, _ policies: PolicyIndex,
        on broker: EndpointCapabilities
    ) throws(EndpointError) {
        var quorumQueue = queue
        quorumQueue.type = .quorum
        quorumQueue.arguments = record.target.arguments
        let definition = policies.choice(for: quorumQueue).definition
        let oldRules = QueueRules(queue, on: broker.traits)
        let newRules = QueueRules(
            type: .quorum, arguments: quorumQueue.arguments, policy: definition, on: broker.traits)
        quorumQueue.effectivePolicyDefinition = definition
        capacity = QueueBehaviour(quorumQueue, on: broker).capacity
        try planTemporaryQueue(of: .quorum, keepingDeadLetterSettingsOf: oldRules)
        cautions.add(.declarationsDiffer, declarationAdvice)
        warnOfChangedBehaviour(from: oldRules, to: newRules, on: broker)
        warnOfMomentWithoutQueue(queue, in: topology)
        details = detailSentences(for: queue, becoming: quorumQueue, policySentence: policySentence, on: broker)
    }

    /// Chooses the settings of the temporary queue. A quorum one gets a delivery limit, because only then do requeued messages
    /// keep their position. It also gets the old dead-letter settings, so that a message whose own TTL ends there is
    /// dead-lettered as before. Another argument stores the ``Record``, from which a later run can resume.
    mutating func planTemporaryQueue(of type: QueueType, keepingDeadLetterSettingsOf oldRules: QueueRules)
        throws(EndpointError)
    {
        temporary = QueueSettings(type: type)
        if type == .quorum { temporary.arguments["x-delivery-limit"] = .integer(QueueRules.unreachableDeliveryLimit) }
        if let exchange = oldRules.deadLetterExchange {
            temporary.arguments["x-dead-letter-exchange"] = .string(exchange)
            temporary.arguments["x-dead-letter-routing-key"] = oldRules.deadLetterKey.map(JSONValue.string)
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        guard let text = try? encoder.encode(record) else {
            throw .conversion("its arguments cannot be written as JSON")
        }
        temporary.arguments[record.argument] = .string(String(decoding: text, as: UTF8.self))
    }

    private mutating func warnOfChangedBehaviour(
        from oldRules: QueueRules, to newRules: QueueRules, on broker: EndpointCapabilities
    ) {
        if broker.has(.quorumPriorities) {
            cautions.add(
                .priorities,
                "If publishers set priorities, the order changes. A quorum queue always has priorities, of its own kind."
            )
        } else if oldRules["max-priority"] != nil {
            cautions.add(.priorities, "A quorum queue has no priorities on \(broker.productTitle).")
        }
        // If a message without a body still has a size, the queue counts properties towards its byte limit.
        let sizeWithoutBody = capacity?.size(body: 0, properties: 1) ?? 0
        let countsPropertyBytes = sizeWithoutBody > 0
        if capacity?.maxBytes != nil, countsPropertyBytes {
            cautions.add(
                .headersCounted,
                "Its limit in bytes will count headers too. Messages that do not fit wait in the temporary queue.")
        }
        if oldRules.overflow == "reject-publish-dlx" {
            cautions.add(
                .overflowNotDeadLettered, "When it is full, it still refuses messages, but no longer dead-letters them."
            )
        }
        if let limit = newRules.deliveryLimit {
            let fate = newRules.deadLetterExchange == nil ? "dropped" : "dead-lettered"
            cautions.add(
                .deliveryLimit(limit, isDeadLettered: newRules.deadLetterExchange != nil),
                "A message is \(fate) when its delivery has failed more than \(limit.counting("time")).")
        }
        if let time = newRules.expires {
            cautions.add(
                .expiry(time),
                "The queue is deleted after \(time.asDuration) without a consumer, so start them in time.")
        }
    }

    /// Warns that messages sent through the default exchange have no route between the deletion of the old queue
    /// and the declaration of the new one. It names the queues that dead-letter to it through that exchange.
    mutating func warnOfMomentWithoutQueue(_ queue: QueueInfo, in topology: VhostTopology) {
        let deadLetterSources = topology.deadLetterSources(of: queue.name).filter {
            topology.rules(of: $0)?.deadLetterExchange == ""
        }
        var warning =
            "The queue does not exist for a moment. A message that is sent to it by its name then has no route"
        if !deadLetterSources.isEmpty {
            warning += "; that includes dead letters from \(Figures.some(deadLetterSources))"
        }
        cautions.add(.momentWithoutQueue(deadLetterSources: deadLetterSources), warning + ".")
    }

    func summary(of queue: QueueInfo) -> String {
        let countClause = queue.messages.map { " (\($0.grouped) now)" } ?? ""
        let change =
            record.rebuild == nil
            ? "Converts \(queue.name) to a quorum queue" : "Rebuilds \(queue.name) with new arguments"
        return
            "\(change). It keeps its name, its bindings and its messages\(countClause), in order and with their routing keys."
    }

    /// The sentences of ``details`` for a new conversion: the summary, the new settings, and how the messages move.
    private func detailSentences(
        for queue: QueueInfo, becoming quorumQueue: QueueInfo, policySentence: String?, on broker: EndpointCapabilities
    ) -> [String] {
        let definition = quorumQueue.effectivePolicyDefinition ?? [:]
        let newRules = QueueRules(
            type: .quorum, arguments: quorumQueue.arguments, policy: definition, on: broker.traits)
        // The effective value of each setting that an argument (without its `x-`) or the policy mentions.
        let argumentKeys = quorumQueue.arguments.keys.filter { $0.hasPrefix("x-") }.map {
            String($0.dropFirst("x-".count))
        }
        let keys = argumentKeys + definition.keys
        var settings: [String: JSONValue] = [:]
        for key in keys where key != "queue-type" { settings[key] = newRules[key] }
        let lostPolicyKeys = (queue.effectivePolicyDefinition ?? [:]).keys.filter { newRules[$0] == nil }.sorted()
        var sentences: [String] = [
            summary(of: queue),
            settings.isEmpty
                ? "It will have the broker's default settings." : "Its settings will be: \(settingsText(settings)).",
        ]
        if let policySentence { sentences.append(policySentence) }
        if !lostPolicyKeys.isEmpty {
            sentences.append(
                "These policy keys do not exist for quorum queues: \(lostPolicyKeys.joined(separator: ", ")).")
        }
        return sentences + sentencesAboutMessages
    }

    var sentencesAboutMessages: [String] {
        [
            "The messages pass through a temporary queue, \(names.temporary.name).",
            "Each message comes back through its own exchange, "
                + "if that leads to this queue alone, so bind no other queue to it meanwhile. A CC header becomes CC-moved, and its keys still route dead letters.",
            "TTLs start again. Messages that the queue's TTL or expiry could drop are also saved to a safety copy, unless "
                + "copies are turned off.",
        ]
    }

    /// The warning that tells the user how clients must change their declaration of the queue.
    var declarationAdvice: String {
        let newArguments = record.target.arguments
        let removedKeys = record.arguments.keys.filter { newArguments[$0] == nil }.sorted()
        let changedArguments = newArguments.filter { record.arguments[$0.key] != $0.value }
        let clauses = [
            changedArguments.isEmpty ? nil : "with \(settingsText(changedArguments))",
            removedKeys.isEmpty ? nil : "without \(removedKeys.joined(separator: ", "))",
        ]
        let arguments = clauses.compactMap { $0 }.joined(separator: " and ")
        guard record.rebuild == nil else { return "Clients must declare it \(arguments)." }
        let durableClause = record.durable ? "" : "as durable, "
        return "Clients must declare it \(durableClause)\(arguments). Consumers must not use global QoS."
    }
}

/// Converts the arguments or policy keys of a classic queue to those that a quorum queue supports (RabbitMQ, "Migrating
/// from Mirrored Classic Queues to Quorum Queues"). RabbitMQ 3.13 and 4.3 refuse a declaration with an unsupported one.
/// `prefix` is "x-" for arguments, and empty for policy keys.
func forQuorumQueue(_ settings: [String: JSONValue], prefix: String) -> [String: JSONValue] {
    let unsupportedPrefixes = ["ha-", "max-priority", "queue-mode", "queue-version", "queue-master-locator"].map {
        prefix + $0
    }
    var supportedSettings = settings.filter { setting in !unsupportedPrefixes.contains(where: setting.key.hasPrefix) }
    if supportedSettings[prefix + "overflow"] == "reject-publish-dlx" {
        supportedSettings[prefix + "overflow"] = "reject-publish"
    }
    return supportedSettings
}

/// Formats settings as "key=value, key=value", sorted by key. An empty string is shown as `""`.
private func settingsText(_ settings: [String: JSONValue]) -> String {
    let pairs = settings.sorted { $0.key < $1.key }.map { key, value in
        value == "" ? "\(key)=\"\"" : "\(key)=\(value)"
    }
    return pairs.joined(separator: ", ")
}

extension EndpointError {
    package static func conversion(_ reason: String) -> EndpointError { .notBegun("the conversion", reason: reason) }
}

extension String {
    /// Whether this names the temporary exchange of a conversion.
    package var isOfConversion: Bool { ConversionNames.isTemporary(ObjectID(vhost: "", name: self)) }
}
