import Foundation
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

extension Action {
    static let addParameter = Action(
        name: "add-parameter", defaultKeys: ["c"], label: "add",
        description: "add a parameter, such as a shovel or a federation upstream",
        group: .change, isDangerous: true, needs: [.tag(.policymaker)], footerRank: 2,
        run: { state in [.form(.parameter(nil, state))] })

    static let editParameter = Action(
        name: "edit-parameter", defaultKeys: ["e"], label: "edit", description: "change the parameter's value",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.policymaker)], footerRank: 2,
        run: { state in
            state.act(on: state.targetParameter) { [.form(.parameter($0, state), editing: [$0.value.json])] }
        }
    )

    static let clearParameter = Action(
        name: "clear-parameter", defaultKeys: [.control("d")], label: "clear", description: "clear the parameter",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.policymaker)], footerRank: 4,
        run: { state in state.act(on: state.targetParameter) { [.confirm(.clearParameter($0))] } })
}

extension PanelContext {
    fileprivate var targetParameter: ListedParameter? { list.target.flatMap(monitor.parameter) }
}

extension Mutation {
    /// Sets a parameter. `shown` is the value that the form began with; nil for a new parameter.
    static func setParameter(_ typed: ListedParameter, shown: JSONValue?) -> Mutation {
        Mutation(
            words: Words(verb: "set", inProgress: "Setting", noun: "parameter", title: typed.name), target: typed.id,
            changes: [.setParameter(typed.id, component: typed.component, value: typed.value)],
            logged: ["component": .string(typed.component), "value": typed.hidingPasswords.value], request: typed,
            readBlastRadius: { _, _ in BlastRadius { _ in ["The new value applies at once."] } },
            perform: { context throws(EndpointError) in
                let endpoint = try context.endpoint.configuring
                let stored = try await typed.stored(endpoint)
                guard stored?.hidingPasswords.value == shown,
                    let value = typed.value.restoringPasswords(shown: shown, stored: stored?.value)
                else { throw .notBegun("the change", reason: "the parameter has changed on the broker; open it again") }
                if let vhost = typed.vhost {
                    let parameter = ParameterInfo(
                        vhost: vhost, component: typed.component, name: typed.name, value: value)
                    try await endpoint.setRuntimeParameter(parameter, vhost: vhost)
                } else {
                    try await endpoint.set([.globalParameter(GlobalParameter(name: typed.name, value: value))])
                }
                return .accepted
            })
    }

    static func clearParameter(_ known: ListedParameter) -> Mutation {
        Mutation(
            words: Words(verb: "clear", inProgress: "Clearing", noun: "parameter", title: known.name), target: known.id,
            changes: [.clearParameter(known.id, component: known.component)],
            logged: ["component": .string(known.component)],
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                guard let stored = try await known.stored(endpoint) else {
                    throw .notFound("parameter '\(known.name)'")
                }
                if known.component == ParameterInfo.operatorPolicyComponent {
                    return try await .clearing(policy: known.id, isOperator: true, at: endpoint)
                }
                let sentences = [effect(ofClearing: known.component), "Its value: \(stored.hidingPasswords.value)"]
                return BlastRadius { _ in sentences }
            },
            perform: { context throws(EndpointError) in
                let endpoint = try context.endpoint.configuring
                if known.vhost == nil {
                    try await endpoint.clear([Setting.ID(.globalParameter, name: known.name)])
                } else {
                    try await endpoint.clearRuntimeParameter(component: known.component, known.id)
                }
                return .accepted
            },
            evidence: .targetIsGone, removes: known.ref)
    }

    private static func effect(ofClearing component: String) -> String {
        switch component {
        case "shovel": "The shovel stops and is deleted."
        case "federation-upstream", "federation-upstream-set": "The federation links that use it stop."
        case ParameterInfo.limitsComponent: "All limits of the vhost are removed."
        default: "The \(component) parameter is deleted."
        }
    }
}

extension Form {
    /// Adds a parameter, or changes the value of a known one.
    static func parameter(_ known: ListedParameter?, _ state: any PanelContext) -> Form {
        let listed = state.monitor[.parameters].value ?? []
        let plugins = ["shovel", "federation-upstream", "federation-upstream-set"]
        let components =
            [ListedParameter.global, ParameterInfo.limitsComponent, ParameterInfo.operatorPolicyComponent]
            + (state.monitor.capabilities?.product == .warren ? [] : plugins)
        let identity: [Field] = [
            .text(.name),
            .suggestion(.component, ListedParameter.global).completing(.fixed(components))
                .hint("use 'global' for a broker-wide parameter (no vhost)"),
            .vhost(state.pageRequest.vhost ?? "/"),
        ]
        return Form(
            known.map { "Edit \($0.ref.noun) \($0.name)" } ?? "Add a parameter", verb: "Set",
            fields: (known == nil ? identity : []) + [
                .text(.value, known?.value.json ?? "").hint("JSON, such as {\"uri\":\"amqp://user:***@host\"}"),
                .secret(.password).hint("replaces every ***; empty keeps the stored passwords"),
            ], at: state.now
        ) { fields throws(Problem) in
            var typed = if let known { known } else { try newParameter(fields, listed) }
            let password = fields[.password].text
            guard let value = try? JSONDecoder().decode(JSONValue.self, from: Data(fields[.value].text.utf8)) else {
                throw Problem(.value, "this is not JSON; a string requires quotation marks")
            }
            typed.value = password.isEmpty ? value : value.filling(password: password)
            if !password.isEmpty, typed.value == value { throw Problem(.value, "write *** where the password belongs") }
            guard typed.value.restoringPasswords(shown: known?.value, stored: known?.value) != nil else {
                throw Problem(.password, "a new or changed address has ***: type its password here")
            }
            return .setParameter(typed, shown: known?.value)
        }
    }

    private static func newParameter(_ fields: [Field], _ listed: [ListedParameter]) throws(Problem) -> ListedParameter
    {
        let component = fields[.component].text
        let vhost = component == ListedParameter.global ? nil : fields[.vhost].text
        let taken = listed.filter { $0.component == component && $0.vhost.exact == vhost.exact }.map(\.name)
        try check(newName: fields[.name].text, field: .name, of: "parameter", taken: taken)
        try check(newName: component, field: .component, of: "component", taken: [])
        if vhost == "" { throw Problem(.vhost, "a vhost is required; the default one is \"/\"") }
        return ListedParameter(vhost: vhost, component: component, name: fields[.name].text, value: .null)
    }
}
