import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let addUser = Action(
        name: "add-user", defaultKeys: ["c"], label: "add", description: "add a user",
        group: .change, isDangerous: true, needs: [.tag(.administrator)], footerRank: 2,
        run: { state in [.form(.user(nil, state))] })

    static let editUser = Action(
        name: "edit-user", defaultKeys: ["e"], label: "edit",
        description: "change the password, the tags or the limits",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator)], footerRank: 2,
        naming: .target,
        run: { state in
            state.act(on: state.targetUser) { [.form(.user($0, state), editing: $0.tags)] }
        })

    static let userPermissions = Action(
        name: "user-permissions", defaultKeys: ["@"], label: "permissions",
        description: "show the user's row in the permissions matrix",
        group: .view, needsSelection: true, needs: [.tag(.administrator)], footerRank: 3,
        run: { state in state.act(on: state.targetUser) { [.reveal(.permission(user: $0.name, vhost: ""))] } })

    static let deleteUser = Action(
        name: "delete-user", defaultKeys: [.control("d")], label: "delete",
        description: "delete the user with its permissions",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator)], footerRank: 4,
        naming: .target,
        run: { state in
            state.act(on: state.targetUser) {
                [.confirm(.deleteUser($0.name, isLogin: $0.name.exact == state.login.exact))]
            }
        })
}

extension PanelContext {
    fileprivate var targetUser: ListedUser? { list.target.flatMap { monitor.user(named: $0.id.name) } }
}

/// The changes to a user that were entered in the form.
struct UserChange: Hashable, Sendable {
    enum Password: Hashable, Sendable {
        case kept, removed, new(String)

        /// How the action log records it. The password itself is never logged.
        var logged: JSONValue {
            switch self {
            case .kept: "kept"
            case .removed: "none"
            case .new: "new"
            }
        }
    }

    let name: String
    let isNew: Bool
    let password: Password
    let tags: [String]
    /// Whether the tags were left unchanged in the form. The stored tags are then kept, because someone may have
    /// revoked one meanwhile.
    var keepsTags = false
    let limits: LimitChanges

    /// What the change does to a console that is logged in as this user; empty if that console keeps working.
    var lockOutWarnings: [String] {
        var sentences: [String] = []
        if !tags.contains(EndpointUser.Tag.administrator.rawValue) {
            sentences.append("It loses the administrator tag: only another administrator can give it back.")
        }
        if password == .removed { sentences.append("It loses its password: this console cannot log in any more.") }
        if case .new = password {
            sentences.append("This console still uses the old password: restart it with the new one.")
        }
        return sentences
    }

    /// Applies the change. To keep the password, this reads the stored hash and writes it back, because the broker
    /// removes the password of a user that is saved without one.
    func send(to endpoint: any Configuring) async throws(EndpointError) {
        let storedUser = try await endpoint.settings([.user], vhost: nil, name: name).users.first
        if isNew, storedUser != nil { throw .notBegun("the change", reason: "user '\(name)' already exists") }
        if !isNew, storedUser == nil { throw .notFound("user '\(name)'") }
        let tags = keepsTags ? (storedUser?.tags ?? self.tags) : self.tags
        var user = UserInfo(name: name, tags: tags)
        switch password {
        case .kept:
            user.passwordHash = storedUser?.passwordHash ?? ""
            user.hashingAlgorithm = storedUser?.hashingAlgorithm
        case .new(let text): user.password = text
        case .removed: break
        }
        // Write an existing user after its limits: if it is the console's own login, the broker may refuse every
        // request afterwards. A new user must exist before its limits can be set.
        if !isNew { try await limits.send(to: endpoint, as: Setting.userLimit) }
        let changesUser = isNew || password != .kept || tags != storedUser?.tags
        if changesUser { try await endpoint.set([.user(user)]) }
        if isNew { try await limits.send(to: endpoint, as: Setting.userLimit) }
    }
}

extension ConsoleOrder {
    /// Adds or changes a user. The form asks for confirmation only if the change would lock this console out, so the
    /// confirmation's text (the blast radius) assumes that case.
    static func setUser(_ change: UserChange) -> ConsoleOrder {
        var logged = change.limits.logged
        logged["tags"] = .array(change.tags.map(JSONValue.string))
        logged["password"] = change.password.logged
        let user = UserInfo(name: change.name, tags: change.tags)
        let limitOperations = change.limits.operations(as: Setting.userLimit)
        return ConsoleOrder(
            words: Words(
                verb: change.isNew ? "add" : "change", inProgress: change.isNew ? "Adding" : "Changing", noun: "user",
                title: change.name),
            target: ObjectID(vhost: "", name: change.name),
            operations: [.set(.user(user))] + limitOperations, logged: logged, request: change,
            readBlastRadius: { _, _ in
                BlastRadius { _ in ["This console is logged in as this user."] + change.lockOutWarnings }
            },
            perform: { context throws(EndpointError) in
                try await change.send(to: context.endpoint.configuring)
                return .accepted
            },
            evidence: change.isNew ? .user(change.name) : nil,
            didEnd: { state, result in
                guard change.isNew, case .success = result else { return [] }
                let key = state.keyName(of: .userPermissions)
                return [.appendToStatus("; it has no access yet: press \(key)")]
            }, creates: .user(change.name))
    }

    /// Deletes a user. `isLogin` says whether this console is logged in as that user, in which case the name must be
    /// typed to confirm.
    static func deleteUser(_ name: String, isLogin: Bool) -> ConsoleOrder {
        var consoleOrder = clear("user", Setting.ID(.user, name: name)) { endpoint throws(EndpointError) in
            let vhosts = try await ListedUser.read(endpoint, user: name).permissions.map(\.vhost)
            let connections = try await endpoint.everyConnection(vhost: nil).filter { $0.user.exact == name.exact }
            let connectionsText = connections.count.counting("open connection")
            return BlastRadius(needsTypedName: isLogin) { age in
                let loginWarning: [String] =
                    isLogin ? ["This console is logged in as this user, and stops working at once."] : []
                let closingNote = connections.isEmpty ? "" : ", which the broker closes"
                return loginWarning + [
                    "It has \(connectionsText)\(closingNote) (\(age)).",
                    vhosts.isEmpty
                        ? "It has no permissions." : "Its permissions in \(Figures.some(vhosts)) are deleted.",
                    "This cannot be undone.",
                ]
            }
        }
        consoleOrder.removes = .user(name)
        return consoleOrder
    }
}

extension Form {
    /// The form to add a user, or to edit an existing one. It asks for confirmation if the change would lock this
    /// console out.
    package static func user(_ existingUser: ListedUser?, _ state: any PanelContext) -> Form {
        let fields = userFields(existingUser, hasLimits: state.monitor.capabilities?.has(.userLimits) != false)
        let takenNames = state.monitor[.users].value?.map(\.name) ?? []
        let (title, verb) = existingUser.map { ("Edit user \($0.name)", "Save") } ?? ("Add a user", "Add")
        guard let existingUser, existingUser.name.exact == state.login.exact else {
            // This is not the console's own login, so the change is sent without a confirmation.
            return Form(title, verb: verb, fields: fields, at: state.now) { fields throws(Problem) in
                .setUser(try userChange(fields, existingUser, taken: takenNames))
            }
        }
        let warning = "This console is logged in as \(existingUser.name)."
        return .withNextStep(title, verb: verb, warning: warning, fields: fields, at: state.now) {
            fields throws(Problem) in
            let change = try userChange(fields, existingUser, taken: takenNames)
            let locksConsoleOut = !change.lockOutWarnings.isEmpty
            return { _ in [locksConsoleOut ? .confirm(.setUser(change)) : .send(.setUser(change))] }
        }
    }

    private static func userFields(_ existingUser: ListedUser?, hasLimits: Bool) -> [Field] {
        let tags = EndpointUser.Tag.allCases.map(\.rawValue) + ["impersonator"]
        let password = Field.secret(.password)
        let nameFields: [Field] = existingUser == nil ? [.text(.name)] : []
        let limitFields: [Field] =
            hasLimits ? LimitChanges.fields(ListedUser.limitNames, existingUser?.limits ?? [:]) : []
        return nameFields + [
            existingUser?.hasPassword == true ? password.hint("empty keeps the password") : password,
            .secret(.passwordAgain),
            .flag(.noPassword, existingUser?.hasPassword == false).hint("for a user that logs in with a certificate"),
            .text(.tags, existingUser?.tags.joined(separator: " ") ?? "").completing(.fixed(tags, areWords: true))
                .hint("for the management API; an application needs none"),
        ] + limitFields
    }

    private static func userChange(_ fields: [Field], _ existingUser: ListedUser?, taken takenNames: [String])
        throws(Problem)
        -> UserChange
    {
        let name = existingUser?.name ?? fields[.name].text
        if existingUser == nil { try check(newName: name, field: .name, of: "user", taken: takenNames) }
        let password = try passwordChange(fields, existingUser)
        let tags = tags(fields[.tags].text)
        return UserChange(
            name: name, isNew: existingUser == nil, password: password, tags: tags,
            keepsTags: tags == existingUser?.tags,
            limits: try LimitChanges(fields, ListedUser.limitNames, of: name, known: existingUser?.limits ?? [:]))
    }

    /// What the password fields ask for: a new password, no password, or no change.
    ///
    /// - Throws: A problem if the fields contradict each other, or a password is required and none was typed.
    private static func passwordChange(_ fields: [Field], _ existingUser: ListedUser?) throws(Problem)
        -> UserChange.Password
    {
        let typedPassword = fields[.password].text
        let wantsNoPassword = fields[.noPassword].isOn
        if !typedPassword.isEmpty {
            guard typedPassword == fields[.passwordAgain].text else {
                throw Problem(.passwordAgain, "type the same password again")
            }
            guard !wantsNoPassword else {
                throw Problem(.noPassword, "switch this off, or clear the password field")
            }
            return .new(typedPassword)
        }
        if let existingUser {
            let hadNoPassword = !existingUser.hasPassword
            let isSwitchUnchanged = wantsNoPassword == hadNoPassword
            if isSwitchUnchanged { return .kept }
        }
        guard wantsNoPassword else { throw Problem(.password, "type a password, or switch on \"no password\"") }
        return .removed
    }
}
