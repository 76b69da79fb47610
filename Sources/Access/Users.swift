/// Who may log in: names, passwords, and from where. Every user may do everything.
public struct Users: Sendable {
    /// The default user, whose password is publicly known. It may log in only from this machine (RabbitMQ, "Access
    /// Control": `loopback_users`).
    public static let guest = "guest"

    private var passwords: [String: String]

    /// Users with these passwords by name; by default only guest.
    public init(_ passwords: [String: String] = [guest: guest]) { self.passwords = passwords }

    /// Adds a user, or changes its password.
    public mutating func add(_ name: String, password: String) { passwords[name] = password }

    /// Whether a user exists and may log in from there. For a client that has proved its name by a certificate.
    public func knows(_ name: String, isFromThisMachine: Bool) -> Bool {
        passwords[name] != nil && (isFromThisMachine || name != Self.guest)
    }

    /// Whether a user may log in. Every byte of the password is compared, even after the first difference, so that the
    /// time taken does not reveal names or passwords.
    public func accept(_ name: String, password: some Collection<UInt8>, isFromThisMachine: Bool) -> Bool {
        let expected = Array((passwords[name] ?? "").utf8)
        var difference = password.count ^ expected.count
        for (place, byte) in password.enumerated() {
            difference |= Int(byte ^ (expected.isEmpty ? 255 : expected[place % expected.count]))
        }
        return difference == 0 && passwords[name] != nil && (isFromThisMachine || name != Self.guest)
    }
}
