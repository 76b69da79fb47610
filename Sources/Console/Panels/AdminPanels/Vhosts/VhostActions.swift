import WarrenBasics
package import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let addVhost = Action(
        name: "add-vhost", defaultKeys: ["c"], label: "add", description: "add a virtual host",
        group: .change, isDangerous: true, needs: [.tag(.administrator)], footerRank: 2,
        run: { state in [.form(.vhost(nil, state))] })

    static let editVhost = Action(
        name: "edit-vhost", defaultKeys: ["e"], label: "edit",
        description: "change the description, the tags, the default queue type or the limits",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator)], footerRank: 2,
        naming: .target,
        run: { state in
            state.act(on: state.targetVhost) { [.form(.vhost($0, state), editing: [$0.info.description ?? ""])] }
        })

    static let deleteVhost = Action(
        name: "delete-vhost", defaultKeys: [.control("d")], label: "delete",
        description: "delete the virtual host with its queues and messages",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator), .notProtected],
        footerRank: 4,
        naming: .target,
        run: { state in state.act(on: state.targetVhost) { [.confirm(.deleteVhost($0.info.name))] } })
}

extension Precondition {
    fileprivate static let notProtected = Precondition { $0.targetVhost?.info.deletionRefusal }
}

extension VhostInfo {

    /// The current values of the settings that the vhost form can change.
    fileprivate var editableMetadata: VhostMetadata {
        VhostMetadata(name: name, description: description ?? "", tags: tags ?? [], defaultQueueType: defaultQueueType)
    }
}

extension PanelContext {
    fileprivate var targetVhost: ListedVhost? { list.target.flatMap { monitor.vhost(named: $0.id.name) } }
}

extension ConsoleOrder {
    static func setVhost(_ name: String, _ metadata: VhostMetadata?, _ limits: LimitChanges, isNew: Bool)
        -> ConsoleOrder
    {
        ConsoleOrder(.setVhost(name, metadata, limits, isNew: isNew), creates: .vhost(name))
    }

    static func deleteVhost(_ name: String) -> ConsoleOrder {
        ConsoleOrder(.deleteVhost(name), removes: .vhost(name))
    }
}

extension Form {
    /// The form to add a vhost, or to edit an existing one. It has only the fields that this broker can change.
    package static func vhost(_ existingVhost: ListedVhost?, _ state: any PanelContext) -> Form {
        let broker = state.monitor.capabilities
        let takenNames = state.monitor[.listedVhosts].value?.map(\.info.name) ?? []
        let isNew = existingVhost == nil
        let canEditMetadata = isNew || broker?.has(.editableVhosts) != false
        var fields: [Field] = isNew ? [.text(.name)] : []
        if canEditMetadata {
            fields.append(.text(.description, existingVhost?.info.description ?? ""))
            fields.append(
                .text(.tags, existingVhost?.info.tags?.joined(separator: " ") ?? "").hint("separated by spaces"))
        }
        let currentType = existingVhost?.info.defaultQueueType.flatMap { $0.isEmpty ? nil : $0 }
        // The choices of the queue type field that name a type. Any other, such as "broker's default", sets no type.
        let typeNames = (broker?.queueTypes.map(\.rawValue) ?? []) + [currentType].compactMap { $0 }
        if let broker, broker.has(.defaultQueueType) {
            fields.append(queueTypeField(current: existingVhost?.info.defaultQueueType, broker))
        }
        return Form(
            existingVhost.map { "Edit vhost \($0.info.name)" } ?? "Add a vhost",
            verb: isNew ? "Add" : "Save",
            warning: canEditMetadata ? nil : "\(broker?.productTitle ?? "") cannot change a description or tags.",
            fields: fields + LimitChanges.fields(ListedVhost.limitNames, existingVhost?.limits ?? [:]), at: state.now
        ) { fields throws(Problem) in
            let name = existingVhost?.info.name ?? fields[.name].text
            if isNew { try check(newName: name, field: .name, of: "vhost", taken: takenNames) }
            let metadata = VhostMetadata(
                name: name, description: fields[.description].text, tags: tags(fields[.tags].text),
                defaultQueueType: typeNames.first { $0 == fields[.queueType].text })
            let limits = try LimitChanges(fields, ListedVhost.limitNames, of: name, known: existingVhost?.limits ?? [:])
            // What the user has not changed is not written: another administrator may have changed it meanwhile.
            let changesMetadata = canEditMetadata && metadata != existingVhost?.info.editableMetadata
            let order = ConsoleOrder.setVhost(name, changesMetadata ? metadata : nil, limits, isNew: isNew)
            guard changesMetadata, let original = existingVhost?.info.editableMetadata else { return order }
            return order.replacing(Baseline(.vhost(metadata), replacing: .vhost(original)))
        }
    }

    private static func queueTypeField(current type: String?, _ broker: EndpointCapabilities) -> Field {
        // A default type cannot be unset over HTTP, so "broker's default" is offered only while no type is set.
        let types = broker.queueTypes.map(\.rawValue)
        let isCurrentTypeListed = types.contains(type ?? "")
        let extraChoices = isCurrentTypeListed ? [] : [type ?? "broker's default"]
        return .choice(.queueType, extraChoices + types, type)
            .hint("for queues that are declared without a type from now on")
    }
}
