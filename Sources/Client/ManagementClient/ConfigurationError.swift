package import WarrenFiles
package import WarrenProxy

/// Why the user's settings for a remote broker cannot be used. No case carries a password.
package enum ConfigurationError: Error, Hashable, Sendable {
    /// The address is not an http or https URL with a host. The error does not quote it, as it may contain a password.
    case notAnAddress
    /// The address of a Prometheus endpoint is not an http or https URL, or it contains a login.
    case notAMetricsAddress
    /// A user is named, but no password was found.
    case passwordMissing(user: String)
    /// A password would go over plain HTTP to another machine.
    case insecure(address: String)
    /// A file with certificates or a key is missing, or holds something else.
    case unreadable(FileError)
    /// The proxy for the address cannot be used.
    case proxy(ProxyError)
}

extension ConfigurationError: CustomStringConvertible {
    /// One sentence that tells the user what is wrong and what to do.
    package var description: String {
        switch self {
        case .notAnAddress:
            "this is not a management address; give one such as http://localhost:15672 or https://mq.example"
        case .notAMetricsAddress:
            "this is not a metrics address; give one such as http://mq.example:15692, without a user, or use 'off'"
        case .passwordMissing(let user):
            "no password for user '\(user)'; set \(Credentials.passwordVariable)"
        case .insecure(let address):
            "\(address) is plain http to another machine, which would send the password unencrypted; "
                + "use https, or allow it with --insecure"
        case .unreadable(let error):
            error.description
        case .proxy(let error):
            error.description
        }
    }
}
