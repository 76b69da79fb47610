import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// A queue's settings as they are in force, and where each comes from. A ``QueueEdit`` begins with this.
package struct EditableQueue: Sendable {
    package let queue: QueueInfo
    /// The policies and operator policies of its vhost.
    let policies: [PolicyInfo]
    let broker: EndpointCapabilities
    let policy: PolicyInfo?
    let operatorPolicy: PolicyInfo?
    let rules: QueueRules

    /// Reads a queue; nil if its conversion or rebuild must be finished first.
    /// - Throws: `notFound` if there is no such queue, and `notBegun` if its policy is not known for certain.
    package static func read(_ id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> EditableQueue? {
        let temporary = ConversionNames(id).temporary
        let (queue, isInterrupted, policies) = try await concurrently { () throws(EndpointError) in
            try await endpoint.reader.existingQueue(id, with: .counts)
        } and: { () throws(EndpointError) in
            guard temporary.name.nameLengthProblem == nil else { return false }
            return try await endpoint.reader.existingQueue(temporary, with: .settings) != nil
        } and: { () throws(EndpointError) in
            try await endpoint.reader.policies(in: id.vhost)
        }
        if isInterrupted { return nil }
        guard let queue else { throw .notFound("queue '\(id.name)' in vhost '\(id.vhost)'") }
        return try EditableQueue(queue, among: policies, on: try await endpoint.capabilities())
    }

    /// - Throws: `notBegun` if the queue's policy is not known for certain, or is only temporary.
    package init(_ queue: QueueInfo, among policies: [PolicyInfo], on broker: EndpointCapabilities)
        throws(EndpointError)
    {
        func refusal(_ reason: String) -> EndpointError { .notBegun("the edit", reason: reason) }
        guard let subject = PolicySubject(queueType: queue.type) else {
            throw refusal("Warren does not know the settings of its type")
        }
        let index = PolicyIndex(policies, on: broker)
        self.queue = queue
        self.policies = policies
        self.broker = broker
        policy = index.matching(queue.id, subject)
        operatorPolicy = index.matching(queue.id, subject, isOperator: true)
        rules = QueueRules(
            type: queue.type, arguments: queue.arguments, policy: index.choice(for: queue).definition, on: broker.traits
        )

        if let ignored = index.ignoredPolicies.first {
            throw refusal("Warren cannot tell whether the policy \(ignored.policy.name) applies: \(ignored.cause)")
        }
        guard let policy else { return }
        if ReadingPolicy.isName(policy.name) {
            throw refusal("Warren has set the policy \(policy.name) to read this queue; wait for that, or clear it")
        }
        // RabbitMQ does not define which of two equal priorities wins.
        let reported = policies.first { !$0.isOperator && $0.applies(to: queue) }
        if let reported, reported != policy, reported.priority == policy.priority {
            throw refusal("the policies \(policy.name) and \(reported.name) have the same priority; raise one of them")
        }
    }

    /// The settings that this type of queue has.
    package var settings: [QueueSetting] {
        if rules.type == .stream { return [.maxBytes, .maxAge] }
        let hasDeliveryLimit = rules.type == .quorum || broker.has(.classicDeliveryLimit)
        let lacking: [QueueSetting] = hasDeliveryLimit ? [.maxAge] : [.maxAge, .deliveryLimit]
        return QueueSetting.allCases.filter { !lacking.contains($0) }
    }

    /// What the queue can do when it is full.
    package var overflowModes: [String] {
        let canDeadLetterRefused = rules.type != .quorum && broker.has(.rejectPublishDLX)
        return QueueSetting.overflowModes.filter { $0 != "reject-publish-dlx" || canDeadLetterRefused }
    }

    /// The name of the queue's policy, if it may apply to other queues too.
    package var sharedPolicy: String? { policy.flatMap { $0.isOnly(for: queue.id) ? nil : $0.name } }

    /// The value in force, as a user would type it; empty for none.
    package func text(of setting: QueueSetting) -> String { setting.text(of: setting.value(in: rules)) }

    /// Where the value in force comes from, such as "policy limits"; nil if nothing sets it.
    package func origin(of setting: QueueSetting) -> String? {
        let key = setting.rawValue
        switch rules.source(of: key) {
        case nil: return setting == .deliveryLimit && rules.deliveryLimit != nil ? "the broker's default" : nil
        case .argument: return "an argument"
        case .policy:
            if let policy, policy.definition[key] == rules[key] { return "policy \(policy.name)" }
            return operatorPolicy.map { "operator policy \($0.name)" }
        }
    }

    /// The overflow mode for an edit that names none. A queue that gets its first limit refuses new messages, because
    /// the default would drop messages that their publishers believe were delivered.
    package func defaultOverflow(given texts: [QueueSetting: String]) -> String {
        let setsLimit = [QueueSetting.maxLength, .maxBytes].contains { (try? $0.value(of: texts[$0] ?? "")) != nil }
        let getsFirstLimit = setsLimit && !rules.limitsLength && rules.overflow == nil
        return getsFirstLimit ? "reject-publish" : text(of: .overflow)
    }

    /// The queue's rules if it had these arguments, and its vhost these policies.
    func rules(arguments: [String: JSONValue], policies: [PolicyInfo]) -> QueueRules {
        let definition = PolicyIndex(policies, on: broker).choice(for: queue).definition
        return QueueRules(type: queue.type, arguments: arguments, policy: definition, on: broker.traits)
    }
}
