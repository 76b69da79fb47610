/// The users that a broker is started with. Each is an administrator who may do everything in every virtual host.
///
/// They are not stored, and the management API cannot change or delete them. The exception is guest with the password
/// guest: a new broker stores that user, and it can be changed and deleted like any other.
package struct Users: Sendable {
    /// The default user, whose password is publicly known.
    package static let guest = "guest"

    /// Whether a new broker creates the user "guest" with the password "guest".
    package private(set) var hasGuest = false
    /// The users that the management API cannot change, in the order in which they were added. These are all users
    /// except guest with the password guest.
    package private(set) var fixed: [(name: String, hash: PasswordHash)] = []

    /// Creates the users from a dictionary of passwords by user name. By default there is only guest.
    package init(_ passwords: [String: String] = [guest: guest]) {
        for (name, password) in passwords.sorted(by: { $0.key < $1.key }) { add(name, password: password) }
    }

    /// Adds a user, or changes its password. The user guest with the password guest only sets `hasGuest`, because the
    /// broker stores that user itself.
    package mutating func add(_ name: String, password: String) {
        fixed.removeAll { $0.name.utf8.elementsEqual(name.utf8) }
        let isDefaultGuest = name == Self.guest && password == Self.guest
        if name == Self.guest { hasGuest = isDefaultGuest }
        if !isDefaultGuest { fixed.append((name, PasswordHash(password: password))) }
    }

    /// Whether a user may log in from a client's address. The user guest may only log in from this machine (RabbitMQ,
    /// "Access Control": `loopback_users`).
    package static func mayLogIn(_ name: String, isFromThisMachine: Bool) -> Bool { isFromThisMachine || name != guest }
}
