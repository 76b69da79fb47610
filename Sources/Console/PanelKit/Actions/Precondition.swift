package import WarrenManagementModel
import WarrenMonitor
import WarrenRecording

/// A condition for an action. If it is not met, the user sees the same reason in the footer, the menu and the help, and
/// when they try the command or the key.
package struct Precondition: Sendable {
    /// Why the condition is not met; nil if it is.
    package let refusal: @Sendable (any PanelContext) -> String?
    /// Whether the condition requires a feature of the broker. A panel whose feature is missing is hidden instead of
    /// greyed out.
    package var isFeature = false

    package init(refusal: @escaping @Sendable (any PanelContext) -> String?) { self.refusal = refusal }
}

extension Precondition {
    /// A condition on the endpoint. It counts as met until the endpoint has answered.
    package static func endpoint(_ refusal: @escaping @Sendable (EndpointCapabilities, any PanelContext) -> String?)
        -> Precondition
    {
        Precondition { state in state.monitor.capabilities.flatMap { refusal($0, state) } }
    }

    /// The broker must have a feature.
    package static func feature(_ refusal: @escaping @Sendable (EndpointCapabilities) -> String?) -> Precondition {
        var condition = endpoint { endpoint, _ in refusal(endpoint) }
        condition.isFeature = true
        return condition
    }

    /// The user must have a tag.
    package static func tag(_ tag: EndpointUser.Tag) -> Precondition {
        endpoint { endpoint, _ in
            guard let user = endpoint.user, !user.has(tag) else { return nil }
            return "the user \(user.name) requires the \(tag.rawValue) tag"
        }
    }
}
