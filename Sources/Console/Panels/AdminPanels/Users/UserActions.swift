import WarrenBasics
package import WarrenChanges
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

extension ConsoleOrder {
    static func setUser(_ change: UserChange) -> ConsoleOrder {
        ConsoleOrder(
            .setUser(change),
            didEnd: { state, result in
                guard change.isNew, case .success = result else { return [] }
                let key = state.keyName(of: .userPermissions)
                return [.appendToStatus("; it has no access yet: press \(key)")]
            }, creates: .user(change.name))
    }

    /// Like ``setUser(_:)``, for a form that began with the tags of `original`.
    fileprivate static func setUser(_ change: UserChange, replacing original: ListedUser?) -> ConsoleOrder {
        guard let original, !change.keepsTags else { return setUser(change) }
        func user(_ tags: [String]) -> Setting { .user(UserInfo(name: change.name, tags: tags)) }
        return setUser(change).replacing(Baseline(user(change.tags), replacing: user(original.tags)))
    }

    static func deleteUser(_ name: String, isLogin: Bool) -> ConsoleOrder {
        ConsoleOrder(.deleteUser(name, isLogin: isLogin), removes: .user(name))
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
                .setUser(try userChange(fields, existingUser, taken: takenNames), replacing: existingUser)
            }
        }
        let warning = "This console is logged in as \(existingUser.name)."
        return .withNextStep(title, verb: verb, warning: warning, fields: fields, at: state.now) {
            fields throws(Problem) in
            let change = try userChange(fields, existingUser, taken: takenNames)
            let locksConsoleOut = !change.lockOutWarnings.isEmpty
            let order = ConsoleOrder.setUser(change, replacing: existingUser)
            return { _ in [locksConsoleOut ? .confirm(order) : .send(order.confirmed(after: BlastRadius { _ in [] }))] }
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
