import WarrenBasics
import WarrenChanges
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
    /// Why the broker would refuse to delete it; nil if it would not.
    fileprivate var deletionRefusal: String? {
        isProtected == true
            ? "the vhost is protected from deletion; rabbitmqctl disable_vhost_deletion_protection lifts that" : nil
    }

    /// The current values of the settings that the vhost form can change.
    fileprivate var editableMetadata: VhostMetadata {
        VhostMetadata(name: name, description: description ?? "", tags: tags ?? [], defaultQueueType: defaultQueueType)
    }
}

extension PanelContext {
    fileprivate var targetVhost: ListedVhost? { list.target.flatMap { monitor.vhost(named: $0.id.name) } }
}

extension ConsoleOrder {
    /// Adds or changes a vhost. If `metadata` is nil, only the vhost's limits change.
    static func setVhost(_ name: String, _ metadata: VhostMetadata?, _ limits: LimitChanges, isNew: Bool)
        -> ConsoleOrder
    {
        var logged = limits.logged
        logged["description"] = metadata.map { .string($0.description) }
        logged["tags"] = metadata.map { .array($0.tags.map(JSONValue.string)) }
        logged["default_queue_type"] = metadata?.defaultQueueType.map(JSONValue.string)
        let metadataOperations: [BrokerOperation] = metadata.map { [.set(.vhost($0))] } ?? []
        return ConsoleOrder(
            words: Words(
                verb: isNew ? "add" : "change", inProgress: isNew ? "Adding" : "Changing", noun: "vhost", title: name),
            target: ObjectID(vhost: "", name: name),
            operations: metadataOperations + limits.operations(as: Setting.vhostLimit),
            logged: logged,
            readBlastRadius: { _, _ in
                BlastRadius { _ in
                    guard let type = metadata?.defaultQueueType else { return [] }
                    return ["Queues that are declared without a type become \(type) queues."]
                }
            },
            perform: { context throws(EndpointError) in
                let endpoint = try context.endpoint.configuring
                // The same request both creates and updates a vhost, and the list on the screen may be out of date. So
                // check first whether the vhost exists.
                let exists = try await endpoint.vhosts().contains { $0.name.exact == name.exact }
                if isNew, exists { throw .notBegun("the change", reason: "vhost '\(name)' already exists") }
                if !isNew, !exists { throw .notFound("vhost '\(name)'") }
                if let metadata { try await endpoint.set([.vhost(metadata)]) }
                try await limits.send(to: endpoint, as: Setting.vhostLimit)
                return .accepted
            }, evidence: isNew ? .vhost(name) : nil, creates: .vhost(name))
    }

    /// Deletes a vhost. The user must confirm by typing its name.
    static func deleteVhost(_ name: String) -> ConsoleOrder {
        ConsoleOrder(
            words: Words(verb: "delete", inProgress: "Deleting", noun: "vhost", title: name),
            target: ObjectID(vhost: "", name: name), operations: [.deleteVhost(name)],
            readBlastRadius: { endpoint, _ throws(EndpointError) in try await .deleting(vhost: name, endpoint) },
            perform: { context throws(EndpointError) in
                try await context.endpoint.deleteVhost(name: name)
                return .accepted
            },
            evidence: .targetIsGone, removes: .vhost(name))
    }
}

extension BlastRadius {
    /// What deleting a vhost would remove. The objects are counted from the definitions, because those can be read even
    /// for a vhost in which the user has no permission.
    fileprivate static func deleting(vhost name: String, _ endpoint: any Inspecting) async throws(EndpointError)
        -> BlastRadius
    {
        guard let vhost = try await ListedVhost.read(endpoint).first(where: { $0.info.name.exact == name.exact }) else {
            throw .notFound("vhost '\(name)'")
        }
        if let reason = vhost.info.deletionRefusal { throw .notBegun("the deletion", reason: reason) }
        let definitions = try await endpoint.configuring.definitions(vhost: name)
        let connectionCount = try await endpoint.connections(ListRequest(vhost: name)).filteredCount
        // Definitions leave out exclusive queues, so list the queues instead if the user has permission to.
        let lacksPermission = vhost.info.isClosed
        let queueCount =
            lacksPermission ? definitions.queues?.count ?? 0 : try await endpoint.everyQueue(vhost: name).count
        let exchangeCount = (definitions.exchanges ?? []).count { !$0.isReserved }
        let settingCount = (definitions.policies?.count ?? 0) + (definitions.parameters?.count ?? 0)
        let users = (vhost.permissions ?? []).map(\.user)
        // If the broker reports no message count, the count is known only for a vhost without queues.
        let messages = vhost.info.messages ?? (queueCount == 0 ? 0 : nil)
        let messagesText = messages.map(Figures.messages) ?? "an unknown number of messages"
        let exchangesText = exchangeCount.counting("exchange")
        return BlastRadius(lostMessages: messages, needsTypedName: true) { age in
            [
                "\(queueCount.counting("queue")) with \(messagesText) "
                    + "will be deleted (\(age)).",
                "\(connectionCount.counting("connection")) will be closed.",
                "Also deleted: \(exchangesText), its policies, limits and parameters (\(settingCount))"
                    + (users.isEmpty ? "." : ", and the permissions of \(Figures.some(users))."),
                "This cannot be undone.",
            ]
        }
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
            return .setVhost(name, changesMetadata ? metadata : nil, limits, isNew: isNew)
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
