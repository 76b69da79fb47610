import WarrenBasics
package import WarrenManagementModel

/// The changes that the user has made in a form to the limits of a user or a vhost.
package struct LimitChanges: Hashable, Sendable {
    /// The limits that get a new value, and those that are removed.
    package var changed: [LimitInfo] = []
    package var removed: [LimitInfo] = []

    package init() {}

    /// The changes to make on the broker. `setting` turns a limit into a user limit or a vhost limit.
    func operations(as setting: (LimitInfo) -> Setting) -> [BrokerOperation] {
        changed.map { .set(setting($0)) } + removed.map { .clear(setting($0).id) }
    }

    /// The new values for the action log, with null for a limit that is removed.
    var logged: [String: JSONValue] {
        var values: [String: JSONValue] = [:]
        for limit in changed { values[limit.name] = .integer(limit.value) }
        for limit in removed { values[limit.name] = JSONValue.null }
        return values
    }

    /// Sets the changed limits and clears the removed ones. `setting` turns a limit into a user limit or a vhost limit.
    func send(to endpoint: any Configuring, as setting: (LimitInfo) -> Setting) async throws(EndpointError) {
        try await endpoint.set(changed.map(setting))
        try await endpoint.clear(removed.map { setting($0).id })
    }
}
