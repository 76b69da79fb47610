#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A user name and password, or a token. Printing or dumping them shows neither password nor token.
package struct Credentials: Hashable, Sendable {
    package static let userVariable = "WARREN_USER"
    package static let passwordVariable = "WARREN_PASSWORD"

    package var user: String
    package var password: String
    /// The token that is sent instead of user and password.
    package private(set) var token: BearerToken?

    /// The user and the password in the form in which HTTP sends them, if the password can be read again.
    private(set) var renewableLogin: BearerToken?

    /// Lets the management API's requests use the newest password. `read` is called once the broker has refused the last.
    package mutating func renewPassword(by read: @escaping BearerToken.Fetch) {
        let user = user
        renewableLogin = BearerToken(first: Self.encoded(user, password)) { Self.encoded(user, try await read()) }
    }

    /// A login with a token. The broker takes the user from the token.
    package init(token: BearerToken) {
        self.init(user: "", password: "")
        self.token = token
    }

    package init(user: String, password: String) {
        self.user = user
        self.password = password
    }

    /// The credentials for an address: those in its userinfo, else from the environment, else `guest`/`guest`, the user
    /// every fresh broker accepts on loopback.
    /// - Throws: ``ConfigurationError/passwordMissing(user:)`` where a user is named and no password is found.
    package init(for url: EndpointURL, environment: [String: String]) throws(ConfigurationError) {
        let user = url.user ?? environment[Self.userVariable]
        let password = url.password ?? environment[Self.passwordVariable]
        switch (user, password) {
        case (let user?, let password?): self.init(user: user, password: password)
        case (nil, let password): self.init(user: "guest", password: password ?? "guest")
        case ("guest"?, nil): self.init(user: "guest", password: "guest")
        case (let user?, nil): throw .passwordMissing(user: user)
        }
    }

    /// The value of the `Authorization` header (HTTP basic authentication, RFC 7617).
    var authorization: String { "Basic " + Self.encoded(user, password) }

    private static func encoded(_ user: String, _ password: String) -> String {
        Data("\(user):\(password)".utf8).base64EncodedString()
    }
}

extension Credentials: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// Shows only the user name, never the password.
    package var description: String { "\(user):***" }
    /// Shows only the user name, never the password.
    package var debugDescription: String { description }
    /// Exposes only the user name, so that `dump` does not show the password.
    package var customMirror: Mirror { Mirror(self, children: ["user": user]) }
}
