import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let setPolicy = Action(
        name: "set-policy", defaultKeys: ["c"], label: "add",
        description: "add a policy or an operator policy",
        group: .change, isDangerous: true, needs: [.policies, .tag(.policymaker)], footerRank: 2,
        run: { $0.openPolicyForm(nil) })

    static let editPolicy = Action(
        name: "edit-policy", defaultKeys: ["e"], label: "edit",
        description: "change the pattern, the priority or the settings",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.policies, .tag(.policymaker), .editablePolicy], footerRank: 2, naming: .target,
        run: { state in state.act(on: state.targetPolicy) { state.openPolicyForm($0) } })

    static let clearPolicy = Action(
        name: "clear-policy", defaultKeys: [.control("d")], label: "clear",
        description: "clear the policy; its settings stop applying immediately",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.policies, .tag(.policymaker), .administratorForOperatorPolicy], footerRank: 4, naming: .target,
        run: { state in
            if let id = state.target(as: ObjectRef.operatorPolicy) {
                return [.confirm(.clearOperatorPolicy(id))]
            }
            return state.act(on: state.target(as: ObjectRef.policy)) { [.confirm(.clearPolicy($0))] }
        })
}

extension Precondition {
    package static let policies = Precondition.feature { endpoint in
        endpoint.hasPolicies ? nil : "\(endpoint.productTitle) has no policies"
    }

    /// Only an administrator may change an operator policy. Any other selection passes.
    fileprivate static let administratorForOperatorPolicy = Precondition { state in
        state.target(as: ObjectRef.operatorPolicy) == nil ? nil : Precondition.tag(.administrator).refusal(state)
    }

    fileprivate static let editablePolicy = Precondition { state in
        guard let policy = state.targetPolicy else { return nil }
        if policy.isEditableInForm { return administratorForOperatorPolicy.refusal(state) }
        return "\(policy.name) contains control characters or values that the form cannot edit"
    }
}

extension PanelContext {
    /// The selected or open policy as it was listed.
    fileprivate var targetPolicy: PolicyInfo? { monitor.policies.value?.first { $0.ref == list.target } }

    /// Opens the form that edits `existingPolicy`, or adds a policy if that is nil. For a new policy it suggests the
    /// vhost that the lists are limited to, or else that of the selected policy.
    fileprivate func openPolicyForm(_ existingPolicy: PolicyInfo?) -> [PanelEffect] {
        let vhost = existingPolicy?.vhost ?? pageRequest.vhost ?? targetPolicy?.vhost ?? "/"
        let policies = monitor.policies.value ?? []
        return [
            .form(.setPolicy(existingPolicy, vhost: vhost, among: policies, endpoint: monitor.capabilities, at: now))
        ]
    }
}

extension ConsoleOrder {
    package static func setPolicy(_ policy: PolicyInfo) -> ConsoleOrder {
        ConsoleOrder(.setPolicy(policy), creates: policy.ref)
    }

    package static func clearPolicy(_ id: ObjectID) -> ConsoleOrder {
        ConsoleOrder(.clearPolicy(id), removes: .policy(id))
    }

    package static func clearOperatorPolicy(_ id: ObjectID) -> ConsoleOrder {
        ConsoleOrder(.clearOperatorPolicy(id), removes: .operatorPolicy(id))
    }
}

extension Form {
    /// The form that changes `existingPolicy`, or sets a new policy if that is nil. It refuses to overwrite another
    /// of `allPolicies`.
    static func setPolicy(
        _ existingPolicy: PolicyInfo?, vhost: String, among allPolicies: [PolicyInfo] = [],
        endpoint: EndpointCapabilities?,
        at now: Duration
    ) -> Form {
        let targets = endpoint?.policyTargets ?? ["queues", "exchanges", "all"]
        // The existing policy's target remains a choice even if it is not among the usual ones.
        let extraTargets = [existingPolicy?.appliesTo].compactMap { $0 }.filter { !targets.contains($0) }
        // Only an administrator can add an operator policy. A user whose tags are unknown may try.
        let offersOperatorPolicy = existingPolicy == nil && endpoint?.user?.has(.administrator) != false
        let operatorField = Field.flag(.isOperator, false).hint(
            "limits that apply on top of a queue's policy; the lower value wins")
        return Form(
            existingPolicy.map { "Set \($0.ref.noun) \($0.name)" } ?? "Set a policy", verb: "Set",
            warning: "It applies at once to all matching names, unless a policy of higher priority matches too.",
            fields: [
                .text(.name, existingPolicy?.name ?? ""), .vhost(vhost),
                .text(.pattern, existingPolicy?.pattern ?? "^"),
                .choice(.appliesTo, targets + extraTargets, existingPolicy?.appliesTo),
                .text(.priority, "\(existingPolicy?.priority ?? 0)"),
                .arguments(.definition, existingPolicy?.definition ?? [:], known: .policyKeys),
            ] + (offersOperatorPolicy ? [operatorField] : []), at: now
        ) { fields throws(Problem) in
            var policy = try checkedPolicy(from: fields, endpoint: endpoint)
            policy.isOperator = existingPolicy?.isOperator ?? fields[.isOperator].isOn
            if policy.isOperator, policy.appliesTo == "exchanges" {
                throw Problem(.appliesTo, "an operator policy applies only to queues")
            }
            if policy.ref != existingPolicy?.ref, allPolicies.contains(where: { $0.ref == policy.ref }) {
                throw Problem(.name, "this \(policy.ref.noun) already exists; select it to edit it")
            }
            let original = policy.ref == existingPolicy?.ref ? existingPolicy : nil
            return ConsoleOrder.setPolicy(policy).replacing(Baseline(policy, replacing: original))
        }
    }

    private static func checkedPolicy(from fields: [Field], endpoint: EndpointCapabilities?) throws(Problem)
        -> PolicyInfo
    {
        try check(newName: fields[.name].text, field: .name, of: "policy", taken: [])
        if fields[.vhost].text.isEmpty { throw Problem(.vhost, "a vhost is required; the default one is \"/\"") }
        try check(expression: fields[.pattern].text, field: .pattern)
        guard let priority = Int(fields[.priority].text) else {
            throw Problem(.priority, "enter a whole number; the highest priority applies")
        }
        let definition = try arguments(fields[.definition].text, field: .definition, known: .policyKeys)
        if definition.isEmpty { throw Problem(.definition, "a setting is required, such as max-length=1000") }
        if let endpoint, !endpoint.has(.mirroredQueues), definition.keys.contains(where: { $0.hasPrefix("ha-") }) {
            throw Problem(.definition, "\(endpoint.productTitle) does not mirror queues: use quorum queues instead")
        }
        return PolicyInfo(
            vhost: fields[.vhost].text, name: fields[.name].text, pattern: fields[.pattern].text,
            appliesTo: fields[.appliesTo].text, priority: priority, definition: definition)
    }
}
