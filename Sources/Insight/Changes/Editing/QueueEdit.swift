import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

/// How a queue gets other settings: by a policy where a policy can set them, and otherwise by a ``Rebuild``.
///
/// ```swift
/// let edit = try QueueEdit(queue, QueueEdit.Request([.maxLength: "100,000"]))
/// let order = ChangeOrder.editQueue(edit, safetyCopies: nil)
/// ```
package struct QueueEdit: Hashable, Sendable {
    package typealias Problem = QueueSetting.Problem

    /// What the user has asked for, in the console's form or on the command line.
    package struct Request: Hashable, Sendable {
        /// The new values as they were typed. A setting that is missing stays as it is.
        package var texts: [QueueSetting: String]
        /// Whether a shared policy is changed for all its queues. Otherwise this queue gets a copy of it.
        package var editsSharedPolicy = false

        package init(_ texts: [QueueSetting: String] = [:]) { self.texts = texts }

        /// Sends dead letters through the default exchange, which reaches every queue by its name.
        package mutating func sendDeadLetters(toQueue name: String) {
            texts[.deadLetterExchange] = QueueSetting.defaultExchange
            texts[.deadLetterKey] = name
        }
    }

    /// One setting that changes. Nil stands for no limit or no route.
    package struct Change: Hashable, Sendable {
        package let setting: QueueSetting
        let old: JSONValue?
        let new: JSONValue?
        package fileprivate(set) var needsRebuild = false
    }

    let id: QueueID
    let request: Request
    package private(set) var changes: [Change]
    private(set) var policyChange: PolicyChange?
    private(set) var rebuild: Rebuild?
    /// The name of the shared policy that the queue leaves, if it does.
    private(set) var detachedFrom: String?
    private(set) var changesSharedPolicy = false
    /// The types of queue to which the shared policy no longer applies, because they lack one of its new keys.
    private(set) var abandonedTypes: [QueueType] = []

    package var needsRebuild: Bool { rebuild != nil }

    /// - Throws: If a value is invalid, or cannot be put into force.
    package init(_ queue: EditableQueue, _ request: Request) throws(Problem) {
        id = queue.queue.id
        self.request = request
        changes = try Self.changes(of: queue, request.texts)
        var definition = queue.policy?.definition ?? [:]
        var arguments = queue.queue.arguments
        place(in: &definition, or: &arguments, of: queue)
        if definition != queue.policy?.definition ?? [:] { try planPolicy(definition, of: queue) }
        if let change = changes.first(where: \.needsRebuild) {
            if let obstacle = queue.queue.obstacleToRebuild {
                throw Problem(change.setting, obstacle: "\(change.setting.argument) is an argument, and \(obstacle)")
            }
            rebuild = Rebuild(of: queue.queue, newArguments: arguments, policyChange: policyChange)
        }
        try verify(
            queue.rules(arguments: arguments, policies: policyChange?.applied(to: queue.policies) ?? queue.policies),
            of: queue)
    }

    private static func changes(of queue: EditableQueue, _ givenTexts: [QueueSetting: String]) throws(Problem)
        -> [Change]
    {
        var texts = givenTexts
        if queue.settings.contains(.overflow) {
            texts[.overflow] = texts[.overflow] ?? queue.defaultOverflow(given: texts)
        }
        var changes: [Change] = []
        for setting in QueueSetting.allCases {
            guard let text = texts[setting] else { continue }
            guard queue.settings.contains(setting) else {
                let type = queue.rules.type == .stream ? "stream" : "\(queue.rules.type) queue"
                throw Problem(setting, "a \(type) has no \(setting.rawValue)")
            }
            if text.exact == queue.text(of: setting).exact { continue }
            let change = Change(setting: setting, old: setting.value(in: queue.rules), new: try setting.value(of: text))
            if setting == .overflow, let mode = change.new?.stringValue, !queue.overflowModes.contains(mode) {
                throw Problem(setting, "this queue does not support \(mode)")
            }
            // Names that only look alike are different, although their values compare as equal.
            if change.new != change.old || setting.isOfDeadLetters { changes.append(change) }
        }
        func hasValue(_ setting: QueueSetting) -> Bool { !(texts[setting] ?? queue.text(of: setting)).isEmpty }
        if changes.contains(where: \.setting.isOfDeadLetters), hasValue(.deadLetterKey), !hasValue(.deadLetterExchange)
        {
            throw Problem(.deadLetterKey, "a routing key for dead letters requires an exchange")
        }
        return changes
    }

    /// Puts each new value into the definition of the policy or, if an argument would win over that, into the arguments.
    private mutating func place(
        in definition: inout [String: JSONValue], or arguments: inout [String: JSONValue], of queue: EditableQueue
    ) {
        for (index, change) in changes.enumerated() {
            let setting = change.setting
            let key = setting.rawValue
            // Without the key, RabbitMQ 4 would use its default delivery limit.
            let hasDefault = setting == .deliveryLimit && queue.broker.has(.defaultDeliveryLimitNowOrLater)
            let value = change.new ?? (hasDefault ? .integer(QueueRules.unreachableDeliveryLimit) : nil)
            func isInForce(policyValue: JSONValue?) -> Bool {
                let policy = policyValue.map { [key: $0] } ?? [:]
                let rules = QueueRules(
                    type: queue.queue.type, arguments: arguments, policy: policy, on: queue.broker.traits)
                return setting.value(in: rules) == change.new
            }
            if arguments[setting.argument] != nil, !isInForce(policyValue: value) {
                arguments[setting.argument] = value
                changes[index].needsRebuild = true
                if isInForce(policyValue: definition[key]) { continue }
            }
            definition[key] = value
        }
    }

    /// Chooses the policy that gets the new definition: the queue's own, the shared one, or a new one.
    private mutating func planPolicy(_ definition: [String: JSONValue], of queue: EditableQueue) throws(Problem) {
        let oldDefinition = queue.policy?.definition ?? [:]
        let changedSettings = changes.map(\.setting).filter { definition[$0.rawValue] != oldDefinition[$0.rawValue] }
        guard let firstSetting = changedSettings.first else { return }
        guard queue.broker.hasPolicies, queue.broker.user?.has(.policymaker) != false else {
            throw Problem(
                firstSetting, "this is set by a policy, which requires the policymaker tag", kind: .missingRight)
        }
        changesSharedPolicy = queue.sharedPolicy != nil && request.editsSharedPolicy
        detachedFrom = changesSharedPolicy ? nil : queue.sharedPolicy
        let replaced = detachedFrom == nil ? queue.policy : nil
        var policy = if let replaced { replaced } else { try newPolicy(of: queue, for: firstSetting) }
        for setting in changedSettings { policy.definition[setting.rawValue] = definition[setting.rawValue] }
        var ownKeys = (policy.ownKeys ?? []).union(changedSettings.map(\.rawValue))

        if policy.definition.isEmpty {
            // A policy cannot be empty. It is cleared, unless the queue needs it to keep another one away.
            if let replaced, changesSharedPolicy || !hasPolicy(queue, without: replaced) {
                policyChange = PolicyChange(clearing: replaced)
                return
            }
            policy.definition = Self.neutralDefinition(for: queue)
            ownKeys.formUnion(policy.definition.keys)
        }
        let staysCopy = policy.ownKeys != nil && !changesSharedPolicy
        let isCopy = detachedFrom != nil || staysCopy
        if isCopy { policy.markAsCopy(except: ownKeys) }
        policyChange = PolicyChange(setting: policy, replacing: replaced)
        if changesSharedPolicy, let replaced {
            let table = PolicyTable(queue.broker)
            abandonedTypes = queue.broker.queueTypes.filter { type in
                let applied = replaced.targets(type) && replaced.settings(lackedBy: type, in: table).isEmpty
                return applied && !policy.settings(lackedBy: type, in: table).isEmpty
            }
        }
    }

    private func hasPolicy(_ queue: EditableQueue, without policy: PolicyInfo) -> Bool {
        let others = PolicyChange(clearing: policy).applied(to: queue.policies)
        return PolicyIndex(others, on: queue.broker).choice(for: queue.queue).policy != nil
    }

    /// A policy for this queue alone, with the keys of its present policy. An operator policy applies on top of any
    /// policy, so its keys are not copied.
    private func newPolicy(of queue: EditableQueue, for setting: QueueSetting) throws(Problem) -> PolicyInfo {
        let takenNames = queue.policies.filter { !$0.isOperator }.map(\.name)
        // A shared policy often has the name of its first queue.
        guard let name = [id.name, "queue." + id.name].first(where: { !takenNames.contains(name: $0) }) else {
            throw Problem(
                setting, obstacle: "the queue needs a policy of its own, but one named queue.\(id.name) exists")
        }
        guard queue.policy?.priority != .max else {
            throw Problem(
                setting, obstacle: "no policy can outrank \(queue.policy?.name ?? ""); change that one instead")
        }
        return PolicyInfo(named: name, onlyFor: queue.queue, outranking: PolicyIndex(queue.policies, on: queue.broker))
    }

    /// A key that changes nothing for this queue.
    private static func neutralDefinition(for queue: EditableQueue) -> [String: JSONValue] {
        if queue.rules.type == .stream { return ["queue-leader-locator": "client-local"] }
        return ["overflow": queue.queue.arguments[QueueSetting.overflow.argument] ?? "drop-head"]
    }

    /// Checks that each changed setting takes effect, and that no other setting changes. Another policy can prevent both.
    private func verify(_ newRules: QueueRules, of queue: EditableQueue) throws(Problem) {
        for setting in queue.settings {
            let change = changes.first { $0.setting == setting }
            let wanted = change.map(\.new) ?? setting.value(in: queue.rules)
            let actual = setting.value(in: newRules)
            guard actual != wanted else { continue }
            let outcome =
                "\(setting.rawValue) \(actual == nil ? "would be removed" : "would be \(setting.text(of: actual))")"
            if let policy = queue.operatorPolicy, policy.definition[setting.rawValue] != nil {
                throw Problem(
                    setting,
                    obstacle:
                        "\(outcome), because of the operator policy \(policy.name); only an administrator can change that"
                )
            }
            throw Problem(setting, obstacle: "\(outcome), because another policy would apply to the queue")
        }
    }
}
