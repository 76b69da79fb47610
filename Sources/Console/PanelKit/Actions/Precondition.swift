package import WarrenManagementModel
import WarrenMonitor
import WarrenRecording

/// A condition for an action. If it is not met, the footer, the menu and the help leave the action out. Its key, its
/// command and a search of the help give the reason.
package struct Precondition: Sendable {
    /// Why the condition is not met; nil if it is.
    package let refusal: @Sendable (any PanelContext) -> String?
    /// Whether the condition requires a feature of the broker. A panel whose feature is missing is hidden instead of
    /// greyed out.
    package var isFeature = false

    package init(refusal: @escaping @Sendable (any PanelContext) -> String?) { self.refusal = refusal }
}

extension Precondition {
    /// A condition on the endpoint's capabilities. `refusal` returns why it is not met, or nil if it is. The condition
    /// counts as met until the endpoint has answered.
    package static func endpoint(_ refusal: @escaping @Sendable (EndpointCapabilities, any PanelContext) -> String?)
        -> Precondition
    {
        Precondition { state in
            guard let capabilities = state.monitor.capabilities else { return nil }
            return refusal(capabilities, state)
        }
    }

    /// A condition that the broker has a feature. `refusal` returns why the feature is missing, or nil if it is there.
    package static func feature(_ refusal: @escaping @Sendable (EndpointCapabilities) -> String?) -> Precondition {
        var condition = endpoint { endpoint, _ in refusal(endpoint) }
        condition.isFeature = true
        return condition
    }

    /// A condition that the logged-in user has a tag. It counts as met if the endpoint reports no user.
    package static func tag(_ tag: EndpointUser.Tag) -> Precondition {
        endpoint { endpoint, _ in
            guard let user = endpoint.user, !user.has(tag) else { return nil }
            return "the user \(user.name) requires the \(tag.rawValue) tag"
        }
    }
}
