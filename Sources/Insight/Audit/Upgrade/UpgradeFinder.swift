import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Finds the objects that each upgrade rule is about.
struct UpgradeFinder {
    typealias Item = UpgradeChecklist.Item

    /// The smallest `frame_max` that RabbitMQ 4.1 accepts, in bytes (release notes of 4.1.0).
    private static let minFrameMax = 8192
    /// RabbitMQ 3.12 can be reached only from this patch release of 3.11 or a later one.
    private static let minPatchOf311 = 18
    /// The maximum number of `#` wildcards that RabbitMQ 4.3.5 accepts in the key of a topic binding.
    private static let maxTopicWildcards = 2

    private let snapshot: UpgradeSnapshot
    private let auditor: Auditor
    /// The rules that come into force with any step of the upgrade.
    private let rules: Set<UpgradeRule>
    private let requiredFlags: Set<String>

    private var brokerSnapshot: BrokerSnapshot { snapshot.brokerSnapshot }

    private var deniesGlobalQoS: Bool { rules.contains(.globalQoS) }

    /// `flags` are those that the next step requires.
    init(_ snapshot: UpgradeSnapshot, rules: Set<UpgradeRule>, flags: Set<String>) {
        self.snapshot = snapshot
        auditor = Auditor(snapshot.brokerSnapshot)
        self.rules = rules
        requiredFlags = flags
    }

    /// Instructions for manual checks of what the broker's current release does not report.
    var manualChecks: [String] {
        // If there are channels but none has a global prefetch count, the broker does not report that field.
        guard deniesGlobalQoS, !brokerSnapshot.channels.isEmpty,
            brokerSnapshot.channels.allSatisfy({ $0.globalPrefetchCount == nil })
        else { return [] }
        return [
            "Search the broker's log for global_qos: \(brokerSnapshot.broker.productTitle) does not report which clients use global QoS."
        ]
    }

    /// Whether an item matters before its rule comes into force: a selector if Khepri is to be enabled now, and global QoS
    /// if mirrored queues are to be converted.
    func concernsNextStep(_ item: Item) -> Bool {
        switch item.rule {
        case .jmsSelector: flagItems.contains { $0.id.name == "khepri_db" }
        case .globalQoS: rules.contains(.mirroredQueue) && !mirroredQueues.isEmpty
        default: false
        }
    }

    /// The objects that violate a rule, in no special order.
    func items(of rule: UpgradeRule) -> [Item] {
        switch rule {
        case .requiredFlag, .stableFlag: return flagItems.filter { $0.rule == rule }
        case .globalQoS: return globalQoSItems
        case .mirroringPolicy, .mirroringKeys:
            // Both rules report policies with `ha-mode`, and only one of them applies. Such a policy stops a RabbitMQ 4
            // node from joining its cluster, but a single node still starts, so it gets the milder rule.
            let isSingleNode = auditor.nodes.count == 1 && brokerSnapshot.broker.has(.independentNodes)
            let applicableRule: UpgradeRule = isSingleNode ? .mirroringKeys : .mirroringPolicy
            // The table of releases lists only `.mirroringPolicy`, which stands for both rules.
            guard rules.contains(.mirroringPolicy), rule == applicableRule else { return [] }
            return mirroringPolicyItems(as: rule)
        case .unfinishedConversion: return unfinishedConversions
        case .deprecatedFeature: return deprecatedFeatureItems
        case .jmsSelector: return selectorItems
        // The remaining rules apply only if they come into force with the upgrade.
        case _ where !rules.contains(rule): return []
        case .experimentalKhepri:
            return snapshot.flags.filter { $0.name == "khepri_db" && $0.state == "enabled" }.map {
                item(rule, .flag, $0.name)
            }
        case .oldPatch: return oldPatchItems
        case .smallFrameMax: return smallFrameMaxItems
        case .masterLocator:
            return queueItems(rule) { $0.arguments["x-queue-master-locator"] != nil }
                + brokerSnapshot.policies.filter { $0.definition["queue-master-locator"] != nil }.map { item(rule, $0) }
        case .queueVersion: return queueItems(rule) { $0.arguments["x-queue-version"] == 1 }
        case .topicWildcards: return topicWildcardItems
        case .transientQueue: return queueItems(rule) { $0.durable == false && $0.exclusive != true }
        case .mirroredQueue: return mirroredQueueItems
        case .deliveryLimit: return deliveryLimitItems
        case .ramNode: return nodes.filter { $0.type == "ram" }.map { item(rule, .node, $0.name) }
        }
    }

    /// The deprecated features that the broker lists, except those whose uses another rule names.
    private var deprecatedFeatureItems: [Item] {
        let explained = UpgradeRule.allCases.filter { $0.deprecatedFeature != nil && !items(of: $0).isEmpty }
        return snapshot.deprecatedFeatures.filter { !explained.map(\.deprecatedFeature).contains($0.name) }.map {
            item(.deprecatedFeature, .feature, $0.name, $0.summary ?? "")
        }
    }

    /// The JMS topic exchanges with durable selectors, if the upgrade or this checklist asks for Khepri.
    private var selectorItems: [Item] {
        guard rules.contains(.jmsSelector) || flagItems.contains(where: { $0.id.name == "khepri_db" }) else {
            return []
        }
        return auditor.routing.exchanges.values.compactMap { exchange in
            let queues = auditor.durableSelectorBindings(of: exchange).map(\.destination).distinctNames
            guard !queues.isEmpty else { return nil }
            return Item(
                rule: .jmsSelector, kind: .exchange, id: exchange.info.id, detail: "for " + Figures.some(queues))
        }
    }

    private var oldPatchItems: [Item] {
        let outdatedNodes = nodes.filter { node in
            guard let version = node.version.flatMap(Version.init) else { return false }
            return (Version(3, 11)..<Version(3, 11, Self.minPatchOf311)).contains(version)
        }
        return outdatedNodes.map { item(.oldPatch, .node, $0.name, $0.version ?? "") }
    }

    /// The items for AMQP 0-9-1 connections whose `frame_max` is too small. A value of 0 means that there is no limit.
    private var smallFrameMaxItems: [Item] {
        snapshot.connections.compactMap { connection in
            guard let protocolName = connection.protocol, protocolName.contains("0-9"), let size = connection.frameMax,
                (1..<Self.minFrameMax).contains(size)
            else { return nil }
            return item(.smallFrameMax, ClientIdentity(connection), "frame_max=\(size)")
        }
    }

    private var topicWildcardItems: [Item] {
        auditor.routing.exchanges.values.filter { $0.type == "topic" }.compactMap { exchange in
            let keys = exchange.bindings.map(\.routingKey).filter { key in
                let wildcardCount = key.split(separator: ".").count { $0 == "#" }
                return wildcardCount > Self.maxTopicWildcards
            }
            guard !keys.isEmpty else { return nil }
            return Item(
                rule: .topicWildcards, kind: .exchange, id: exchange.info.id,
                detail: "bound with " + Figures.some(keys.distinctNames))
        }
    }

    /// The items for mirrored queues, except those with an unfinished conversion, which have a rule of their own.
    private var mirroredQueueItems: [Item] {
        let unfinishedIDs = Set(unfinishedConversions.map(\.id))
        return mirroredQueues.filter { !unfinishedIDs.contains($0.id) }.map { queue in
            var item = item(.mirroredQueue, queue.info)
            if let obstacle = auditor.conversionObstacle(of: queue) {
                item.detail = "it cannot be converted: \(obstacle)"
                item.ownRemedy =
                    "If its messages must survive the loss of a node, move its clients to a new quorum queue."
            } else if brokerSnapshot.isLive {
                item.fix = .convert
            }
            return item
        }
    }

    /// The nodes, if the broker is RabbitMQ. Warren's nodes are left out, because they also report the type "ram" when
    /// they have no data directory.
    private var nodes: [NodeInfo] { brokerSnapshot.broker.has(.independentNodes) ? brokerSnapshot.nodes : [] }

    /// The items for feature flags that are not enabled. Experimental flags are left out, because a later release may
    /// be unable to upgrade from them. While the nodes run different releases, no fix is offered, because the broker
    /// does not mark every flag that is unsafe to enable then.
    private var flagItems: [Item] {
        let runsMixedVersions = snapshot.versions.count > 1
        return snapshot.flags.compactMap { flag in
            let isRequired = requiredFlags.contains(flag.name)
            guard flag.state != "enabled", !flag.isExperimental else { return nil }
            // In the middle of an upgrade, only the required flags are listed.
            if runsMixedVersions, !isRequired { return nil }
            var item = item(isRequired ? .requiredFlag : .stableFlag, .flag, flag.name, flag.summary ?? "")
            if !runsMixedVersions, flag.state == "disabled" { item.fix = .enableFlag }
            return item
        }
    }

    /// One item for each client whose global QoS will stop working, either because a release up to the goal denies it,
    /// or because the client consumes from a mirrored queue.
    private var globalQoSItems: [Item] {
        // Mirrored queues will become quorum queues, from which a channel with global QoS cannot consume.
        let consumersOfMirroredQueues =
            rules.contains(.mirroredQueue) ? mirroredQueues.flatMap { auditor.consumers[$0.id] ?? [] } : []
        let channelsOfMirroredQueues = Set(consumersOfMirroredQueues.compactMap(\.channelDetails?.name))
        let channels = brokerSnapshot.channels.filter { channel in
            guard (channel.globalPrefetchCount ?? 0) > 0 else { return false }
            return deniesGlobalQoS || channelsOfMirroredQueues.contains(channel.name)
        }
        let clients = channels.map { channel in
            var details = channel.connectionDetails ?? ChannelDetails(name: channel.name)
            details.user = channel.user
            return ClientIdentity(details, among: snapshot.connections)
        }
        return Set(clients.compactMap { $0 }).map { item(.globalQoS, $0) }
    }

    /// The mirrored queues that should be converted. Temporary queues are left out because they are not meant to last,
    /// and so are all queues on a single node, where there is no mirror to lose.
    private var mirroredQueues: [AuditedQueue] {
        auditor.nodes.count == 1
            ? []
            : auditor.queues.filter { $0.kind == .classic && $0.policy["ha-mode"] != nil && !$0.isTemporary }
    }

    /// The items for unfinished conversions to quorum queues, which are recognised by their temporary queue. A
    /// conversion that is still running needs no fix.
    private var unfinishedConversions: [Item] {
        brokerSnapshot.queues.filter { ConversionNames.isTemporary($0.id) }.map { temporary in
            let names = ConversionNames(temporary.id)
            var item = Item(rule: .unfinishedConversion, kind: .queue, id: names.queue)
            // The lock is an exclusive queue, which exists only while the converting process is connected.
            let isRunning = brokerSnapshot.queues.contains { $0.id == names.lock }
            if isRunning {
                item.detail = "it is being converted now"
                item.ownRemedy = "Wait until its conversion has finished."
            } else if brokerSnapshot.isLive {
                item.fix = .convert
            }
            return item
        }
    }

    /// The items for policies with `ha-mode`. The fix removes the mirroring keys. It is offered only on a running
    /// broker, when the policy is known to mirror no queue that could still be converted, and no conversion in its
    /// vhost is unfinished.
    private func mirroringPolicyItems(as rule: UpgradeRule) -> [Item] {
        let unconvertedCounts = convertibleQueueCountsByPolicy
        let unfinishedQueueByVhost = Dictionary(
            unfinishedConversions.map { ($0.id.vhost.exact, $0.id.name) }, uniquingKeysWith: { first, _ in first })
        let unmatchablePolicies = brokerSnapshot.ignoredPolicies + auditor.policies.ignoredPolicies
        let causesByUnmatchablePolicy = Dictionary(
            unmatchablePolicies.map { ($0.policy, $0.cause) }, uniquingKeysWith: { first, _ in first })
        return brokerSnapshot.policies.filter { $0.definition["ha-mode"] != nil }.map { policy in
            var item = item(rule, policy)
            var policyWithoutMirroring = policy
            policyWithoutMirroring.definition = policy.definition.withoutMirroring
            if let count = unconvertedCounts[policy] {
                item.detail = "it still mirrors \(count.counting("queue"))"
                item.ownRemedy = "First convert its \(count.counting("mirrored queue"))."
            } else if let queue = unfinishedQueueByVhost[policy.vhost.exact] {
                item.detail = "a conversion in its vhost is unfinished"
                item.ownRemedy = "First finish the conversion of \(queue)."
            } else if let cause = causesByUnmatchablePolicy[policy] {
                item.detail = "Warren cannot tell which queues it mirrors: \(cause)"
                item.ownRemedy = "Find and convert its queues before you remove the mirroring keys."
            } else {
                item.detail = reasonNotToApplyToQuorumQueues(of: policyWithoutMirroring) ?? ""
                item.fix = brokerSnapshot.isLive ? .replacePolicy(policyWithoutMirroring) : nil
            }
            return item
        }
    }

    /// For each policy and operator policy, the number of its mirrored queues that can still be converted.
    private var convertibleQueueCountsByPolicy: [PolicyInfo: Int] {
        var unconvertedCounts: [PolicyInfo: Int] = [:]
        for queue in mirroredQueues where auditor.conversionObstacle(of: queue) == nil {
            for isOperator in [false, true] {
                guard let policy = auditor.policies.matching(queue.id, .classicQueue, isOperator: isOperator) else {
                    continue
                }
                unconvertedCounts[policy, default: 0] += 1
            }
        }
        return unconvertedCounts
    }

    /// Why a policy will still not apply to quorum queues once its mirroring keys are removed; nil if it will.
    private func reasonNotToApplyToQuorumQueues(of policy: PolicyInfo) -> String? {
        let wrongTarget: [String] = policy.targets(.quorum) ? [] : ["apply-to \(policy.appliesTo)"]
        let unsupportedSettings = policy.settings(lackedBy: .quorum, in: PolicyTable(brokerSnapshot.broker))
        let reasons = wrongTarget + unsupportedSettings
        // The fix deletes a policy that has no other keys.
        guard !policy.definition.isEmpty, !reasons.isEmpty else { return nil }
        return "it will still not apply to quorum queues, because of \(reasons.joined(separator: ", "))"
    }

    /// The items for quorum queues that set no delivery limit, and so will get RabbitMQ 4's default. Each says what
    /// will happen to the messages that exceed it, and offers a fix if they would be lost.
    private var deliveryLimitItems: [Item] {
        let (routes, sources) = auditor.deadLetterGraph
        return auditor.queues.filter { $0.kind == .quorum && !$0.hasSetting("delivery-limit") }.map { queue in
            var item = Item(rule: .deliveryLimit, kind: .queue, id: queue.id)
            let changes: [FixStep]
            if let exchange = queue.deadLetterExchange {
                let deadEnd = auditor.deadEnd(of: queue, routes: routes[queue.id] ?? [])
                item.detail =
                    "dead-letters to \(exchange.isEmpty ? "the default exchange" : exchange)"
                    + (deadEnd == nil ? "" : ", but such messages reach no queue")
                item.ownRemedy = deadEnd.map { "\($0.loss) \($0.remedy)" }
                changes = deadEnd?.changes ?? []
            } else {
                item.detail = "has no dead-letter exchange, so such messages will be dropped"
                item.ownRemedy = auditor.deadLetterPolicyAdvice(of: queue)
                // Do not give a queue that is itself a dead-letter queue yet another dead-letter queue.
                changes = sources[queue.id] == nil ? auditor.fixIfOfferable(auditor.addingDeadLetters(to: queue)) : []
            }
            item.fix = changes.isEmpty ? nil : .changes(changes)
            return item
        }
    }

    // MARK: Items

    private func queueItems(_ rule: UpgradeRule, where matches: (QueueInfo) -> Bool) -> [Item] {
        brokerSnapshot.queues.filter(matches).map { item(rule, $0) }
    }

    /// The item for a queue. Its clients are the queue's consumers, because brokers do not record who declared a queue.
    private func item(_ rule: UpgradeRule, _ queue: QueueInfo) -> Item {
        let clients = (auditor.consumers[queue.id] ?? []).compactMap {
            ClientIdentity($0.channelDetails, among: snapshot.connections)
        }
        return Item(
            rule: rule, kind: .queue, id: queue.id, clients: Set(clients).sorted { $0.connection < $1.connection })
    }

    private func item(_ rule: UpgradeRule, _ policy: PolicyInfo) -> Item {
        Item(rule: rule, kind: policy.isOperator ? .operatorPolicy : .policy, id: policy.id)
    }

    private func item(_ rule: UpgradeRule, _ client: ClientIdentity, _ detail: String = "") -> Item {
        Item(
            rule: rule, kind: .connection, id: ObjectID(vhost: "", name: client.connection), detail: detail,
            clients: [client])
    }

    private func item(_ rule: UpgradeRule, _ kind: Item.Kind, _ name: String, _ detail: String = "") -> Item {
        Item(rule: rule, kind: kind, id: ObjectID(vhost: "", name: name), detail: detail)
    }
}
