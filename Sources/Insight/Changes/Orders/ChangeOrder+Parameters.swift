import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    /// Sets a parameter. `shown` is the value that the form began with; nil for a new parameter.
    package static func setParameter(_ editedParameter: ListedParameter, shown: JSONValue?) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "set", inProgress: "Setting", noun: "parameter", title: editedParameter.name),
            target: editedParameter.id,
            operations: [
                .setParameter(editedParameter.id, component: editedParameter.component, value: editedParameter.value)
            ],
            logged: ["component": .string(editedParameter.component), "value": editedParameter.hidingPasswords.value],
            request: editedParameter,
            readBlastRadius: { _, _ in BlastRadius { _ in ["The new value applies at once."] } },
            perform: { clients throws(EndpointError) in
                try await save(editedParameter, shown: shown, at: clients)
                return .accepted
            })
    }

    /// Writes the parameter, with the stored passwords in place of the hidden ones. `shown` is the value that the form
    /// began with.
    ///
    /// - Throws: `EndpointError.notBegun` if the broker's value no longer matches `shown`, or the error of a request.
    private static func save(_ editedParameter: ListedParameter, shown: JSONValue?, at clients: any BrokerClients)
        async throws(EndpointError)
    {
        let endpoint = try clients.endpoint.configuring
        let storedParameter = try await editedParameter.readCurrent(endpoint)
        guard storedParameter?.hidingPasswords.value == shown,
            let value = editedParameter.value.restoringPasswords(shown: shown, stored: storedParameter?.value)
        else { throw .notBegun("the change", reason: "the parameter has changed on the broker; open it again") }
        if let vhost = editedParameter.vhost {
            let parameter = ParameterInfo(
                vhost: vhost, component: editedParameter.component, name: editedParameter.name, value: value)
            try await endpoint.setRuntimeParameter(parameter, vhost: vhost)
        } else {
            try await endpoint.set([.globalParameter(GlobalParameter(name: editedParameter.name, value: value))]
            )
        }
    }

    package static func clearParameter(_ parameter: ListedParameter) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "clear", inProgress: "Clearing", noun: "parameter", title: parameter.name),
            target: parameter.id,
            operations: [.clearParameter(parameter.id, component: parameter.component)],
            logged: ["component": .string(parameter.component)],
            readBlastRadius: { source, _ throws(EndpointError) in
                try await blastRadius(ofClearing: parameter, at: source.endpoint)
            },
            perform: { clients throws(EndpointError) in
                let endpoint = try clients.endpoint.configuring
                if parameter.vhost == nil {
                    try await endpoint.clear([Setting.ID(.globalParameter, name: parameter.name)])
                } else {
                    try await endpoint.clearRuntimeParameter(component: parameter.component, parameter.id)
                }
                return .accepted
            },
            evidence: .targetIsGone)
    }

    private static func blastRadius(ofClearing parameter: ListedParameter, at endpoint: any Inspecting)
        async throws(EndpointError) -> BlastRadius
    {
        guard let storedParameter = try await parameter.readCurrent(endpoint) else {
            throw .notFound("parameter '\(parameter.name)'")
        }
        if parameter.component == ParameterInfo.operatorPolicyComponent {
            return try await .clearing(policy: parameter.id, isOperator: true, at: endpoint)
        }
        let sentences = [
            effect(ofClearing: parameter.component), "Its value: \(storedParameter.hidingPasswords.value)",
        ]
        return BlastRadius { _ in sentences }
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
