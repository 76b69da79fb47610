import WarrenBasics
import WarrenManagementModel

/// The changes to a user that were entered in the form.
package struct UserChange: Hashable, Sendable {
    package enum Password: Hashable, Sendable {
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

    package let name: String
    package let isNew: Bool
    let password: Password
    package let tags: [String]
    /// Whether the tags were left unchanged in the form. The stored tags are then kept, because someone may have
    /// revoked one meanwhile.
    package let keepsTags: Bool
    let limits: LimitChanges

    package init(
        name: String, isNew: Bool, password: Password, tags: [String], keepsTags: Bool = false,
        limits: LimitChanges = LimitChanges()
    ) {
        self.name = name
        self.isNew = isNew
        self.password = password
        self.tags = tags
        self.keepsTags = keepsTags
        self.limits = limits
    }

    /// What the change does to a console that is logged in as this user; empty if that console keeps working.
    package var lockOutWarnings: [String] {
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
        case .kept: user.keepPassword(of: storedUser ?? user)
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
