/// A user and a password that were typed. Printing or dumping shows no password.
package struct Login: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    package let user: String
    package let password: String

    package init(user: String, password: String) {
        self.user = user
        self.password = password
    }

    /// Shows only the user name, never the password.
    package var description: String { "\(user):***" }
    /// Shows only the user name, never the password.
    package var customMirror: Mirror { Mirror(self, children: ["user": user]) }
}

/// The error for a user name that was given without any password.
package struct PasswordMissing: Error, CustomStringConvertible {
    package let user: String

    package init(user: String) { self.user = user }

    package var description: String {
        "no password for user '\(user)', and no terminal to prompt on; set WARREN_PASSWORD, or use --password-file"
    }
}
