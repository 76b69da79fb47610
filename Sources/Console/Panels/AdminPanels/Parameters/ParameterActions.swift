import Foundation
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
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

extension ConsoleOrder {
    static func setParameter(_ editedParameter: ListedParameter, shown: JSONValue?) -> ConsoleOrder {
        ConsoleOrder(.setParameter(editedParameter, shown: shown))
    }

    static func clearParameter(_ parameter: ListedParameter) -> ConsoleOrder {
        ConsoleOrder(.clearParameter(parameter), removes: parameter.ref)
    }

}

extension Form {
    /// The form to add a parameter, or to change the value of an existing one.
    static func parameter(_ existingParameter: ListedParameter?, _ state: any PanelContext) -> Form {
        let listedParameters = state.monitor[.parameters].value ?? []
        return Form(
            existingParameter.map { "Edit \($0.ref.noun) \($0.name)" } ?? "Add a parameter", verb: "Set",
            fields: (existingParameter == nil ? identityFields(state) : []) + [
                .text(.value, existingParameter?.value.json ?? "").hint(
                    "JSON, such as {\"uri\":\"amqp://user:***@host\"}"),
                .secret(.password).hint("replaces every ***; empty keeps the stored passwords"),
            ], at: state.now
        ) { fields throws(Problem) in
            var parameter =
                if let existingParameter { existingParameter } else { try newParameter(fields, listedParameters) }
            parameter.value = try checkedValue(from: fields, shown: existingParameter?.value)
            return .setParameter(parameter, shown: existingParameter?.value)
        }
    }

    /// The fields that name a new parameter.
    private static func identityFields(_ state: any PanelContext) -> [Field] {
        let pluginComponents = ["shovel", "federation-upstream", "federation-upstream-set"]
        let lacksPlugins = state.monitor.capabilities?.has(.fixedFeatures) == true
        let components =
            [ListedParameter.global, ParameterInfo.limitsComponent, ParameterInfo.operatorPolicyComponent]
            + (lacksPlugins ? [] : pluginComponents)
        return [
            .text(.name),
            .text(.component, ListedParameter.global).completing(.fixed(components))
                .hint("use 'global' for a broker-wide parameter (no vhost)"),
            .vhost(state.pageRequest.vhost ?? "/"),
        ]
    }

    /// Parses the JSON in the value field. If the user has entered a password, it replaces every `***`. `shown` is the
    /// value before editing.
    ///
    /// - Throws: A problem if the text is not JSON, the password has no `***` to replace, or an edited part still has a
    /// `***`.
    private static func checkedValue(from fields: [Field], shown: JSONValue?) throws(Problem) -> JSONValue {
        let password = fields[.password].text
        guard let value = try? JSONDecoder().decode(JSONValue.self, from: Data(fields[.value].text.utf8)) else {
            throw Problem(.value, "this is not JSON; a string requires quotation marks")
        }
        let filledValue = password.isEmpty ? value : value.filling(password: password)
        if !password.isEmpty, filledValue == value {
            throw Problem(.value, "write *** where the password belongs")
        }
        // This trial run only looks for a *** in an edited part. It does not need the broker's value, so `shown` is
        // passed in its place.
        let canRestorePasswords = filledValue.restoringPasswords(shown: shown, stored: shown) != nil
        guard canRestorePasswords else {
            throw Problem(.password, "a new or changed address has ***: type its password here")
        }
        return filledValue
    }

    /// Creates a parameter from the name, component and vhost fields. Its value is null until the caller sets it.
    ///
    /// - Throws: A problem if the name, component or vhost is invalid, or the parameter is already listed.
    private static func newParameter(_ fields: [Field], _ listedParameters: [ListedParameter]) throws(Problem)
        -> ListedParameter
    {
        let component = fields[.component].text
        let vhost = component == ListedParameter.global ? nil : fields[.vhost].text
        let takenNames = listedParameters.filter { $0.component == component && $0.vhost.exact == vhost.exact }.map(
            \.name)
        try check(newName: fields[.name].text, field: .name, of: "parameter", taken: takenNames)
        try check(newName: component, field: .component, of: "component", taken: [])
        if vhost == "" { throw Problem(.vhost, "a vhost is required; the default one is \"/\"") }
        return ListedParameter(vhost: vhost, component: component, name: fields[.name].text, value: .null)
    }
}

extension ListedParameter {
    /// The reference includes the component, because a shovel and an upstream may have the same name.
    package var ref: ObjectRef { ObjectRef(.parameters, id, noun: "\(component) parameter") }
}
