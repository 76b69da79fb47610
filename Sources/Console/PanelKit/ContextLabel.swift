package import WarrenConfig
package import WarrenConsoleKit
package import WarrenManagementModel
import WarrenPattern

/// How the console names a broker that it can switch to.
package struct ContextLabel: Hashable, Sendable {
    /// The name for `:context`.
    package var name: String
    /// The address of its first endpoint.
    package var address: String
    /// The colour that marks the name.
    package var color: ContextColor?
    /// Whether this context comes from the configuration file. If not, it is the embedded broker or the one that was
    /// given on the command line.
    package var isConfigured = false
    package var isReadOnly = false
    /// The user that the configuration names.
    package var user: String?
    /// Whether the context logs in with a token. If so, a refused login does not lead to a password prompt.
    var hasToken = false
    /// Name patterns for the queues that are expected to drop messages, so their losses are not reported as problems.
    package var lossyQueues: [String] = []

    package init(_ context: Context) {
        name = context.name
        address = context.urls.first ?? ""
        color = context.color
        isConfigured = true
        isReadOnly = context.isReadOnly
        user = context.user
        hasToken = context.token != nil
        lossyQueues = context.lossyQueues
    }

    /// Creates the label for a broker that is not in the configuration. If one of `others` already has the name, "+" is
    /// appended until the name is unique.
    package init(_ name: String, address: String, beside others: [ContextLabel]) {
        self.name = name
        self.address = address
        while others.contains(where: { $0.name == self.name }) { self.name += "+" }
    }

    /// Whether asking the user for a password may fix a failure: either no password is saved, or the broker has refused
    /// a login that does not use a token.
    package func asksForLogin(after failure: EndpointError) -> Bool {
        if case .unauthorized = failure { !hasToken } else { failure == .passwordMissing }
    }
}

extension ContextColor {
    package var role: ThemeRole {
        switch self {
        case .red: .critical
        case .yellow: .warning
        case .green: .good
        case .blue: .title
        }
    }
}

extension PanelContext {
    /// The badge that shows which context a dialog would change; nil if there is only one broker and it is not a
    /// configured context.
    package var contextBadge: DialogBadge? {
        guard let context = broker.context else { return nil }
        guard broker.contexts.count > 1 || context.isConfigured else { return nil }
        return DialogBadge(context.name, role: context.color?.role)
    }
}

extension EndpointError {
    /// Whether the console could not log in: the password or token could not be read, the tunnel could not be opened,
    /// or the broker refused the credentials.
    package var isAboutLogin: Bool {
        switch self {
        case .notBegun, .passwordMissing, .tunnelFailed, .unauthorized: true
        default: false
        }
    }
}
