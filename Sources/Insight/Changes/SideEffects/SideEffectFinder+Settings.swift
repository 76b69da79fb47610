import WarrenManagementModel
import WarrenPattern

/// What changes of users, permissions and vhosts do to connected clients.
extension SideEffectFinder {
    /// Records the effects of creating or changing a setting, such as a permission or an operator policy.
    mutating func set(_ setting: Setting) throws(Part) {
        switch setting {
        case .operatorPolicy(var policy):
            policy.isOperator = true
            try apply(.setPolicy(policy))
        case .vhost(let vhost): if let type = vhost.defaultQueueType { try setDefaultQueueType(type, in: vhost.name) }
        case .permission(let permission) where try topology.broker().has(.permissionsCloseConnections):
            let old = try topology.permissions(in: permission.vhost).first { $0.user.exact == permission.user.exact }
            if let old, old != permission { try closeConnections(of: permission.user, to: permission.vhost) }
        // Unlike a permission, even a user's first topic permission narrows the access.
        case .topicPermission(let topic) where try topology.broker().has(.permissionsCloseConnections):
            let isUnchanged = try topology.topicPermissions(in: topic.vhost).contains(topic)
            if !isUnchanged { try closeConnections(of: topic.user, to: topic.vhost) }
        case .permission(let permission):
            try warnOfWriteRestriction(for: permission.user, in: permission.vhost, to: permission.write)
        case .topicPermission(let topic):
            let allowsEveryKey = topic.write == ".*"
            guard !allowsEveryKey, try isConnected(topic.user, to: topic.vhost) else { return }
            warn(
                .permissionWithdrawn(user: topic.user),
                of: "\(topic.exchange) with a key that does not match \(topic.write)")
        // Passwords and limits apply only to what clients open from now on.
        case .user, .userLimit, .vhostLimit, .globalParameter, .tracing: break
        }
    }

    /// Records the effects of removing a setting. Deleting a user closes that user's connections.
    mutating func clear(_ id: Setting.ID) throws(Part) {
        switch id.kind {
        case .operatorPolicy: try apply(.clearPolicy(ObjectID(vhost: id.vhost, name: id.name), isOperator: true))
        case .user: try closeConnections(of: id.name, to: nil)
        case .permission where try topology.broker().has(.permissionsCloseConnections),
            .topicPermission where try topology.broker().has(.permissionsCloseConnections):
            try closeConnections(of: id.name, to: id.vhost)
        // Removing a permission has the same effect as an empty expression, which allows nothing.
        case .permission: try warnOfWriteRestriction(for: id.name, in: id.vhost, to: "")
        case .vhost, .topicPermission, .userLimit, .vhostLimit, .globalParameter, .tracing: break
        }
    }

    /// Records that the broker closes a user's connections to one vhost, or to all if that is nil.
    private mutating func closeConnections(of user: String, to vhost: String?) throws(Part) {
        for connection in try topology.connections() where connection.user.exact == user.exact {
            guard vhost == nil || connection.vhost.exact == vhost.exact else { continue }
            closedConnections.append(connection)
            // Several connections may have the same client name.
            let isNameUnique = effects.warnings[.connectionsClosed(user: user)]?.contains(connection.title) != true
            warn(.connectionsClosed(user: user), of: isNameUnique ? connection.title : connection.name)
        }
    }

    private func isConnected(_ user: String, to vhost: String) throws(Part) -> Bool {
        try topology.connections().contains { $0.user.exact == user.exact && $0.vhost.exact == vhost.exact }
    }

    /// Warns about each exchange to which a connected user may publish now, but not once the write permission is
    /// changed to `expression`.
    private mutating func warnOfWriteRestriction(for user: String, in vhost: String, to expression: String) throws(Part)
    {
        guard expression != ".*", try isConnected(user, to: vhost),
            let oldPermission = try topology.permissions(in: vhost).first(where: { $0.user.exact == user.exact })
        else { return }
        // Clients cannot publish to internal exchanges. Permissions refer to the default exchange as "amq.default".
        let exchangeNames = try topology.exchanges(in: vhost).filter { $0.internal != true }.map {
            $0.name.isEmpty ? "amq.default" : $0.name
        }
        func permitted(by expression: String) throws -> Set<String> {
            expression.isEmpty ? [] : Set(try exchangeNames.filter(Pattern(expression).matches))
        }
        do {
            let withdrawnNames = try permitted(by: oldPermission.write).subtracting(permitted(by: expression))
            for name in withdrawnNames { warn(.permissionWithdrawn(user: user), of: name) }
        } catch {
            effects.notChecked.insert("the clients of \(user) (\(error))")
        }
    }

    /// Warns about the classic queues that clients could no longer redeclare. The broker adds the new default type to a
    /// declaration without a type, which then conflicts with the existing queue.
    private mutating func setDefaultQueueType(_ type: String, in vhost: String) throws(Part) {
        guard type != "classic", try topology.broker().has(.defaultTypeBreaksRedeclaring),
            try topology.vhosts().contains(where: { $0.name.exact == vhost.exact && $0.defaultQueueType != type })
        else { return }
        for queue in try topology.queues(in: vhost) where queue.type == .classic && queue.durable == true {
            // The default queue type does not apply to exclusive or auto-delete queues.
            if queue.exclusive != true, queue.autoDelete != true { warn(.defaultQueueType, of: queue.name) }
        }
    }
}
