import Management
import Monitor
import Terminal

extension Action {
    static let setPolicy = Action(
        name: "set-policy", defaultKeys: ["c"], label: "set",
        description: "create a policy, or edit the open one",
        group: .change, isDangerous: true, needs: [.policies, .tag(.policymaker), .editablePolicy], footerRank: 2,
        run: { state in
            state.list.keepSelection()
            // If a policy is open, change it; in the list, create a new one.
            let known = state.openPolicy
            let vhost = state.pageRequest.vhost ?? known?.vhost ?? "/"
            return state.open(.setPolicy(known, vhost: vhost, endpoint: state.monitor.capabilities, at: state.now))
        })

    static let clearPolicy = Action(
        name: "clear-policy", defaultKeys: [.control("d")], label: "clear",
        description: "clear the policy; its settings end at once",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.policies, .tag(.policymaker), .noOperatorPolicy], footerRank: 4, naming: .target,
        run: { state in state.act(on: state.target(as: ObjectRef.policy)) { $0.confirm(.clearPolicy($1)) } })
}

extension Need {
    static let policies = Need.endpoint { endpoint, _ in
        endpoint.hasPolicies ? nil : "\(endpoint.productTitle) has no policies"
    }

    fileprivate static let noOperatorPolicy = Need { state in
        state.target(as: ObjectRef.operatorPolicy) == nil ? nil : "change operator policies with rabbitmqctl"
    }

    fileprivate static let editablePolicy = Need { state in
        guard let policy = state.openPolicy, !policy.canBeTyped else { return nil }
        return "\(policy.name) contains control characters or values that the form cannot edit"
    }
}

extension ConsoleState {
    /// The open policy as it was listed; nil for an operator policy.
    fileprivate var openPolicy: PolicyInfo? {
        monitor.policies.value?.first { !$0.isOperator && $0.ref == list.opened }
    }
}

extension Mutation {
    /// Sets a policy.
    static func setPolicy(_ policy: PolicyInfo) -> Mutation {
        Mutation(
            words: Words(verb: "set", inProgress: "Setting", noun: "policy", title: policy.name),
            target: policy.id,
            logged: [
                "pattern": .string(policy.pattern), "apply_to": .string(policy.appliesTo),
                "priority": .integer(policy.priority), "definition": .object(policy.definition),
            ],
            perform: { context throws(EndpointError) in
                try await context.endpoint.setPolicy(policy)
                return .accepted
            })
    }

    /// Clears a policy.
    static func clearPolicy(_ id: ObjectID) -> Mutation {
        Mutation(
            words: Words(verb: "clear", inProgress: "Clearing", noun: "policy", title: id.name),
            target: id,
            readBlastRadius: { endpoint throws(EndpointError) in
                let reading = try await PolicyReading.read(endpoint, id)
                return BlastRadius { reading.sentences(age: $0) }
            },
            perform: { context throws(EndpointError) in
                try await context.endpoint.clearPolicy(vhost: id.vhost, name: id.name)
                return .accepted
            },
            removes: .policy(id))
    }
}

extension Form {
    /// Sets a new policy, or changes a known one.
    static func setPolicy(
        _ known: PolicyInfo?, vhost: String, endpoint: EndpointCapabilities?, at now: Duration
    ) -> Form {
        let targets = endpoint?.policyTargets ?? ["queues", "exchanges", "all"]
        let others = [known?.appliesTo].compactMap { $0 }.filter { !targets.contains($0) }
        return Form(
            known.map { "Set policy \($0.name)" } ?? "Set a policy", verb: "Set",
            warning: "It applies at once to all matching names, unless a policy of higher priority matches too.",
            fields: [
                .text("name", known?.name ?? ""), .vhost(vhost),
                .text("pattern", known?.pattern ?? "^"),
                .choice("applies to", targets + others, known?.appliesTo),
                .text("priority", "\(known?.priority ?? 0)"),
                .arguments("definition", known?.definition ?? [:], known: .policyKeys),
            ], at: now
        ) { fields throws(Problem) in
            if fields[0].text.isEmpty { throw Problem(0, "a policy needs a name") }
            if fields[0].text.utf8.count > 255 { throw Problem(0, "a name has at most 255 bytes") }
            if fields[1].text.isEmpty { throw Problem(1, "a vhost is needed; the default one is \"/\"") }
            do throws(PolicyPattern.Problem) {
                _ = try PolicyPattern(fields[2].text)
            } catch {
                // If only Warren does not support the pattern, let the broker decide.
                if !error.isOnlyHere { throw Problem(2, "invalid pattern: \(error.problem) at \(error.offset)") }
            }
            guard let priority = Int(fields[4].text) else {
                throw Problem(4, "enter a whole number; the highest priority applies")
            }
            let definition = try arguments(fields[5].text, field: 5, known: .policyKeys)
            if definition.isEmpty { throw Problem(5, "a setting is needed, such as max-length=1000") }
            if let endpoint, !endpoint.mirrorsQueues, definition.keys.contains(where: { $0.hasPrefix("ha-") }) {
                throw Problem(5, "\(endpoint.productTitle) mirrors no queues: declare quorum queues instead")
            }
            return .setPolicy(
                PolicyInfo(
                    vhost: fields[1].text, name: fields[0].text, pattern: fields[2].text,
                    appliesTo: fields[3].text, priority: priority, definition: definition))
        }
    }
}
