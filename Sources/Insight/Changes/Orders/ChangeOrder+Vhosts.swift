import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

extension ChangeOrder {
    /// Adds or changes a vhost. If `metadata` is nil, only the vhost's limits change.
    package static func setVhost(_ name: String, _ metadata: VhostMetadata?, _ limits: LimitChanges, isNew: Bool)
        -> ChangeOrder
    {
        var logged = limits.logged
        logged["description"] = metadata.map { .string($0.description) }
        logged["tags"] = metadata.map { .array($0.tags.map(JSONValue.string)) }
        logged["default_queue_type"] = metadata?.defaultQueueType.map(JSONValue.string)
        let metadataOperations: [BrokerOperation] = metadata.map { [.set(.vhost($0))] } ?? []
        return ChangeOrder(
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
            perform: { clients throws(EndpointError) in
                let endpoint = try clients.endpoint.configuring
                // The same request both creates and updates a vhost, and the list on the screen may be out of date. So
                // check first whether the vhost exists.
                let exists = try await endpoint.reader.vhosts().contains { $0.name.exact == name.exact }
                if isNew, exists { throw .notBegun("the change", reason: "vhost '\(name)' already exists") }
                if !isNew, !exists { throw .notFound("vhost '\(name)'") }
                if let metadata { try await endpoint.set([.vhost(metadata)]) }
                try await limits.send(to: endpoint, as: Setting.vhostLimit)
                return .accepted
            }, evidence: isNew ? .vhost(name) : nil)
    }

    /// Deletes a vhost. The user must confirm by typing its name.
    package static func deleteVhost(_ name: String) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "delete", inProgress: "Deleting", noun: "vhost", title: name),
            target: ObjectID(vhost: "", name: name), operations: [.deleteVhost(name)],
            readBlastRadius: { source, _ throws(EndpointError) in try await .deleting(vhost: name, source) },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.deleteVhost(name: name)
                return .accepted
            },
            evidence: .targetIsGone)
    }
}

extension BlastRadius {
    /// What deleting a vhost would remove. The objects are counted from the definitions, because those can be read even
    /// for a vhost in which the user has no permission.
    fileprivate static func deleting(vhost name: String, _ source: PlanSource) async throws(EndpointError)
        -> BlastRadius
    {
        let endpoint = source.endpoint
        guard let vhost = try await ListedVhost.read(endpoint).first(where: { $0.info.name.exact == name.exact }) else {
            throw .notFound("vhost '\(name)'")
        }
        if let reason = vhost.info.deletionRefusal { throw .notBegun("the deletion", reason: reason) }
        let definitions = try await endpoint.configuring.definitions(vhost: name)
        let connectionCount = try await endpoint.reader.connections(in: name).count
        // Definitions leave out exclusive queues, so list the queues instead if the user has permission to.
        let queues =
            vhost.info.isClosed ? nil : try await source.queues(inVhost: name)
        let queueCount = queues?.count ?? definitions.queues?.count ?? 0
        let exchangeCount = (definitions.exchanges ?? []).count { !$0.isReserved }
        let users = (vhost.permissions ?? []).map(\.user)
        // The vhost's own total is the older figure.
        let counts = queues?.compactMap(\.messages) ?? []
        let messages = counts.count == queueCount ? counts.saturatedSum : vhost.info.messages
        let messagesText = messages.map { $0.counting("message") } ?? "an unknown number of messages"
        let otherLosses = [
            exchangeCount == 0 ? nil : exchangeCount.counting("exchange"),
            "any policies, limits and parameters",
            users.isEmpty ? nil : "the permissions of \(Figures.some(users))",
        ].compactMap { $0 }
        var radius = BlastRadius(lostMessages: messages, needsTypedName: true) { age in
            [
                "\(queueCount.counting("queue")) with \(messagesText) "
                    + "will be deleted (\(age)).",
                "Also deleted: \(otherLosses.joined(separator: "; ")).",
                "This cannot be undone.",
            ]
        }
        if connectionCount > 0 {
            let sentence = "\(connectionCount.counting("connection")) will be closed."
            radius.ownHarms = [Harm(.closedConnections, to: [name], sentence)]
        }
        radius.ownConsequences[.deletedQueues] = .init(objects: Set(queues?.map(\.name) ?? []))
        return radius
    }
}

extension VhostInfo {
    /// Why the broker would refuse to delete it; nil if it would not.
    package var deletionRefusal: String? {
        isProtected == true
            ? "the vhost is protected from deletion; rabbitmqctl disable_vhost_deletion_protection lifts that" : nil
    }
}
