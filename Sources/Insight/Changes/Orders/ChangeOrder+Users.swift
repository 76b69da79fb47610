import WarrenBasics
package import WarrenManagementModel

extension ChangeOrder {
    /// Adds or changes a user.
    package static func setUser(_ change: UserChange) -> ChangeOrder {
        var logged = change.limits.logged
        logged["tags"] = .array(change.tags.map(JSONValue.string))
        logged["password"] = change.password.logged
        let user = UserInfo(name: change.name, tags: change.tags)
        let limitOperations = change.limits.operations(as: Setting.userLimit)
        return ChangeOrder(
            words: Words(
                verb: change.isNew ? "add" : "change", inProgress: change.isNew ? "Adding" : "Changing", noun: "user",
                title: change.name),
            target: ObjectID(vhost: "", name: change.name),
            operations: [.set(.user(user))] + limitOperations, logged: logged, request: change,
            readBlastRadius: { source, _ throws(EndpointError) in
                let isLogin = try await source.endpoint.capabilities().user?.name.exact == change.name.exact
                let sentences =
                    isLogin
                    ? ["This console is logged in as this user."] + change.lockOutWarnings
                    : ["The change applies at once."]
                return BlastRadius { _ in sentences }
            },
            perform: { clients throws(EndpointError) in
                try await change.send(to: clients.endpoint.configuring)
                return .accepted
            },
            evidence: change.isNew ? .user(change.name) : nil)
    }

    /// Deletes a user. `isLogin` says whether this console is logged in as that user, in which case the name must be
    /// typed to confirm.
    package static func deleteUser(_ name: String, isLogin: Bool) -> ChangeOrder {
        clear("user", Setting.ID(.user, name: name)) { endpoint throws(EndpointError) in
            let vhosts = try await ListedUser.read(endpoint, user: name).permissions.map(\.vhost)
            let connections = try await endpoint.reader.connections(in: nil).filter { $0.user.exact == name.exact }
            let connectionsText = connections.count.counting("open connection")
            return BlastRadius(needsTypedName: isLogin) { age in
                let loginWarning: [String] =
                    isLogin ? ["This console is logged in as this user, and stops working at once."] : []
                return loginWarning + [
                    "It has \(connectionsText) (\(age)).",
                    vhosts.isEmpty
                        ? "It has no permissions." : "Its permissions in \(Figures.some(vhosts)) are deleted.",
                    "This cannot be undone.",
                ]
            }
        }
    }

    /// Adds the user, and gives it a permission that matches nothing in every vhost. RabbitMQ requires some permission
    /// in a vhost before it lists that vhost's queues to a user.
    package static func addWatcher(_ change: UserChange) -> ChangeOrder {
        let addUser = setUser(change)
        return ChangeOrder(
            words: addUser.words, target: addUser.target, operations: addUser.operations,
            logged: addUser.logged.merging(["permissions": "^$ in every vhost"]) { _, new in new }, request: change,
            perform: { clients throws(EndpointError) in
                let vhosts = try await clients.endpoint.reader.vhosts()
                _ = try await addUser.perform(clients)
                try await clients.endpoint.configuring.set(
                    vhosts.map {
                        .permission(
                            PermissionInfo(user: change.name, vhost: $0.name, configure: "^$", write: "^$", read: "^$"))
                    })
                return .accepted
            })
    }

    package static func setPermission(_ permission: PermissionInfo) -> ChangeOrder {
        set(
            .permission(permission), "permission",
            logged: [
                "configure": .string(permission.configure), "write": .string(permission.write),
                "read": .string(permission.read),
            ])
    }

    package static func setTopicPermission(_ permission: TopicPermissionInfo) -> ChangeOrder {
        set(
            .topicPermission(permission), "topic permission",
            logged: [
                "exchange": .string(permission.exchange), "write": .string(permission.write),
                "read": .string(permission.read),
            ])
    }

    /// Writes a permission or a topic permission. `noun` says which it is, for the screen and the action log.
    private static func set(_ setting: Setting, _ noun: String, logged: [String: JSONValue]) -> ChangeOrder {
        let id = setting.id
        return ChangeOrder(
            words: Words(verb: "set", inProgress: "Setting", noun: noun, title: "\(noun) of \(id.name) in \(id.vhost)"),
            target: ObjectID(vhost: id.vhost, name: id.name), operations: [.set(setting)], logged: logged,
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.configuring.set([setting])
                return .accepted
            }, evidence: .setting(setting))
    }

    /// Revokes a user's access to a vhost. `isLogin` says whether this console is logged in as that user.
    package static func clearPermission(of name: String, in vhost: String, isLogin: Bool) -> ChangeOrder {
        let id = Setting.ID(.permission, vhost: vhost, name: name)
        return clear("permission", id, title: "permission of \(name) in \(vhost)") { endpoint throws(EndpointError) in
            let user = try await ListedUser.read(endpoint, user: name)
            guard let permission = user.permission(in: vhost) else { throw .notFound(id.description) }
            let keepsConnections = try await !endpoint.capabilities().has(.permissionsCloseConnections)
            var sentences = [
                "The broker will refuse connections of \(name) to this vhost."
                    + (keepsConnections ? " Open connections stay." : "")
            ]
            if isLogin { sentences.append("This console is logged in as \(name), and will no longer see its queues.") }
            sentences.append("Now: \(permission.expressions)")
            if !user.topicPermissions(in: vhost).isEmpty { sentences.append("Its topic permissions stay.") }
            return BlastRadius { [sentences] _ in sentences }
        }
    }

    /// Clears a topic permission. This widens the user's access, because all routing keys are then allowed.
    package static func clearTopicPermission(_ permission: TopicPermissionInfo) -> ChangeOrder {
        let id = Setting.topicPermission(permission).id
        let title = "topic permission of \(permission.user) on \(permission.exchange)"
        return clear("topic permission", id, title: title) { endpoint throws(EndpointError) in
            let topics = try await ListedUser.read(endpoint, user: permission.user).topicPermissions(
                in: permission.vhost)
            guard let topic = topics.first(where: { $0.exchange.exact == permission.exchange.exact }) else {
                throw .notFound(id.description)
            }
            return BlastRadius { _ in
                [
                    "This widens access: \(topic.user) may then use every routing key on \(topic.exchange).",
                    "Now: write \(topic.write)  read \(topic.read)",
                ]
            }
        }
    }

    /// Removes one setting. Its confirmation dialog shows the result of `read`. `noun` is the
    /// kind of setting, such as "user", and `title` is its display name if that differs from its name.
    static func clear(
        _ noun: String, _ id: Setting.ID, title: String? = nil,
        read: @escaping @Sendable (any Inspecting) async throws(EndpointError) -> BlastRadius
    ) -> ChangeOrder {
        let (verb, inProgress) = id.kind == .user ? ("delete", "Deleting") : ("clear", "Clearing")
        // The ID of a topic permission has the name of its exchange as its detail.
        let logged: [String: JSONValue] = id.detail.map { ["exchange": .string($0)] } ?? [:]
        return ChangeOrder(
            words: Words(verb: verb, inProgress: inProgress, noun: noun, title: title ?? id.name),
            target: ObjectID(vhost: id.vhost, name: id.name), operations: [.clear(id)],
            logged: logged,
            readBlastRadius: { source, _ throws(EndpointError) in try await read(source.endpoint) },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.configuring.clear([id])
                return .accepted
            }, evidence: .targetIsGone)
    }
}

extension PermissionInfo {
    /// The configure, write and read expressions on one line, each after its label.
    package var expressions: String {
        [("configure", configure), ("write", write), ("read", read)].map { label, expression -> String in
            let shownExpression = expression.isEmpty ? "\"\"" : expression
            return "\(label) \(shownExpression)"
        }.joined(separator: "  ")
    }
}
