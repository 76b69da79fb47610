internal import WarrenAMQP
internal import WarrenAuth
internal import WarrenManagementModel

/// Applies changes of settings, and lists the changes that recreate the current ones.
extension Node {
    /// The name set by the `cluster_name` global parameter. It defaults to "warren" in a cluster, and to the node's own
    /// name on a single node.
    var clusterName: String {
        if case .globalParameter(let parameter)? = topology.settings[.globalParameter, GlobalParameter.clusterName],
            let name = parameter.value.stringValue
        {
            return name
        }
        return cluster == nil ? configuration.name : "warren"
    }

    /// Adds or replaces a setting. A setting of kind `vhost` creates its vhost if necessary.
    ///
    /// - Throws: If the setting belongs to a vhost that does not exist.
    func set(_ setting: Setting) throws(ProtocolException) -> NodeAnswer {
        let id = setting.id
        if id.kind == .vhost { topology.addVirtualHost(named: id.vhost, permittingGuest: false) }
        // A new user must not inherit the permissions of a deleted user with the same name. One can be left over if it
        // was stored just after that user's deletion.
        let isNewUser = id.kind == .user && !topology.settings.has(.user, id.name)
        if isNewUser { topology.clearLimitsAndPermissions(of: id.name) }
        try change(id) { $0.set(setting) }
        return .done
    }

    /// Removes a setting. Removing a user also removes its limits and permissions, and closes its connections.
    ///
    /// - Throws: If the setting belongs to a vhost that does not exist.
    func clear(_ id: Setting.ID) throws(ProtocolException) -> NodeAnswer {
        try change(id) { $0.clear(id) }
        guard id.kind == .user else { return .done }
        topology.clearLimitsAndPermissions(of: id.name)
        // The node's configuration may have a user of the same name, who stays connected.
        guard user(named: id.name) == nil else { return .done }
        closeConnections(ofDeletedUser: id.name)
        return .done
    }

    private func closeConnections(ofDeletedUser name: String) {
        // Compare the bytes, because `==` would also match a different name that is equivalent in Unicode.
        // order-free: the connections are sorted below.
        let userConnections = connections.values.filter { !$0.isRelay && $0.user.utf8.elementsEqual(name.utf8) }
        for connection in userConnections.sorted(by: { $0.id < $1.id }) where connection.phase != .closing {
            connection.fail(ProtocolException(.connectionForced, "user '\(name)' is deleted"))
            noteDirty(connection)
        }
    }

    /// Changes the table that holds a setting, and updates what depends on it.
    private func change(_ id: Setting.ID, _ change: (inout SettingTable) -> Void) throws(ProtocolException) {
        let host = id.kind.isOfVhost ? try virtualHost(id.vhost) : nil
        topology.changeSettings(of: host, change)
        if id.kind == .operatorPolicy, let host { operatorPolicyChanged(id.name, in: host) }
        clientCounts.limitChanged(id)
    }

    /// Copies an operator policy from the vhost's settings to its policies, or removes it there if it was cleared. If
    /// that changes anything, the policies are applied to the queues again.
    private func operatorPolicyChanged(_ name: String, in host: VirtualHost) {
        var policy: Policy?
        // The policy was checked when it was set.
        if case .operatorPolicy(let info)? = host.settings[.operatorPolicy, name] { policy = try? Policy(info) }
        if host.policies.setOperator(policy, named: name) { policyRollout.restart(in: self) }
    }

    // MARK: Journal and snapshots

    /// The changes that recreate the settings of a vhost, or of the whole broker if `host` is nil. If the user guest or
    /// its permission was deleted, they include that deletion, because both exist by default when a replay starts.
    func settingChanges(of host: VirtualHost?) -> [IndexedChange] {
        let table = host?.settings ?? topology.settings
        let guestKind: Setting.Kind = host == nil ? .user : .permission
        let guest = Setting.ID(guestKind, vhost: host?.name ?? "", name: Users.guest)
        let guestRemoval: [TopologyChange] = table.has(guest.kind, guest.name) ? [] : [.clearSetting(guest)]
        let changes = guestRemoval + table.all.map(TopologyChange.setSetting)
        return changes.map { (topology.index, $0) }
    }

    /// Clears the settings that a snapshot does not have. Guest and its permissions stay, unless the snapshot clears
    /// them, because snapshots written before permissions were introduced do not list them.
    func clearSettings(missingIn snapshot: MetadataSnapshot) {
        var snapshotSettings = NameTable<SettingTable>()
        for case (_, .setSetting(let setting)) in snapshot.changes {
            snapshotSettings[setting.id.vhost, default: SettingTable()].set(setting)
        }
        let currentSettings = topology.settings.all + topology.sortedVirtualHosts.flatMap(\.settings.all)
        for id in currentSettings.map(\.id) {
            let isInSnapshot = snapshotSettings[id.vhost]?[id.kind, id.name, detail: id.detail ?? ""] != nil
            let isUserOrPermission = id.kind == .user || id.kind == .permission
            let isGuestDefault = isUserOrPermission && id.name == Users.guest
            if isInSnapshot || isGuestDefault { continue }
            _ = apply(.clearSetting(id), index: snapshot.index)
        }
    }

    // MARK: Queues

    /// Turns the definition into that of a quorum queue if that is the vhost's default type and `takesDefaultType`
    /// holds (RabbitMQ, "Virtual Hosts": default queue type). If a classic queue of this name exists, the definition is
    /// returned unchanged, so that the queue can still be redeclared without a type.
    func withDefaultType(
        _ definition: QueueDefinition, of name: String, in host: VirtualHost
    ) -> QueueDefinition {
        guard host.metadata.defaultQueueType == QuorumSettings.type, definition.takesDefaultType else {
            return definition
        }
        if let existingQueue = host.queuesByName[name], !existingQueue.settings.isQuorum { return definition }
        var definition = definition
        definition.makeQuorum()
        return definition
    }

    /// Throws if a queue is new and its vhost has no room for it.
    func checkQueueLimit(for name: String, in host: VirtualHost) throws(ProtocolException) {
        guard let limit = host.settings.limit(LimitInfo.queues), host.queuesByName.count >= limit,
            host.queuesByName[name] == nil
        else { return }
        throw .queueLimit(limit, name, host.name)
    }
}

extension ProtocolException {
    static func queueLimit(_ limit: Int, _ name: String, _ virtualHost: String) -> ProtocolException {
        ProtocolException(
            .preconditionFailed,
            "cannot declare queue '\(name)': queue limit in vhost '\(virtualHost)' (\(limit)) is reached")
    }
}

extension QueueDefinition {
    /// Whether a vhost's default queue type applies: the queue declares no type, and outlives its clients.
    var takesDefaultType: Bool {
        arguments[QueueArguments.type] == nil && isDurable && !isAutoDelete && exclusiveOwner == nil
    }

    mutating func makeQuorum() {
        let type = FieldTable.Pair(name: QueueArguments.type, value: .string(QuorumSettings.type))
        arguments = FieldTable(arguments.pairs + [type])
    }
}

extension VirtualHost {
    /// The vhost's description, tags and default queue type.
    var metadata: VhostMetadata {
        if case .vhost(let metadata)? = settings[.vhost] { metadata } else { VhostMetadata(name: name) }
    }
}
