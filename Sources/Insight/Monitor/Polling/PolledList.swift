package import WarrenManagementModel

/// A list that only one panel needs, such as the users. The monitor polls it while it is shown.
///
/// ```swift
/// let policies = PolledList("policies") { endpoint, vhost throws(EndpointError) in
///     try await endpoint.reader.policies(in: vhost)
/// }
/// client.send(.show([.list(policies)]))
/// let listed = state[policies].value
/// ```
package struct PolledList<Value: Sendable>: Sendable {
    let key: ListKey

    /// Declares a list. Store it in a constant, because each instance is a separate list, even with the same name.
    ///
    /// - Parameters:
    ///   - name: Lists that are due together are requested in the order of their names.
    ///   - isSupported: Whether an endpoint has this list. Otherwise the list is never requested.
    ///   - minInterval: For a list that is expensive for the broker and rarely changes. A manual refresh does not wait.
    ///   - settledInterval: Replaces `minInterval` while the broker's definitions do not change.
    ///   - needsSmallBroker: For a list that reads the whole broker although the user has not asked for it. It is
    ///     requested only once the broker is known to be small.
    ///   - rowCount: The size of an answer, for ``MonitorState/rowCount``.
    ///   - fetch: Requests the list of a vhost, or of all vhosts.
    ///   - receive: Changes each answer before it is stored, such as by comparing it with the previous one, or adds to
    ///     the history.
    package init(
        _ name: String, isSupported: @escaping @Sendable (EndpointCapabilities) -> Bool = { _ in true },
        minInterval: Duration = .zero, settledInterval: Duration? = nil, needsSmallBroker: Bool = false,
        rowCount: @escaping @Sendable (Value) -> Int = { _ in 0 },
        fetch: @escaping @Sendable (any Inspecting, _ vhost: String?) async throws(EndpointError) -> Value,
        receive: @escaping @Sendable (inout Value, _ previous: Value?, inout History, _ now: Duration) -> Void = {
            _, _, _, _ in
        }
    ) {
        // The key hides the type of the answer from the monitor. So a fetch does not return the answer itself, but a
        // closure that stores it in the state.
        key = ListKey(
            name: name, isSupported: isSupported, minInterval: minInterval,
            settledInterval: settledInterval ?? minInterval, needsSmallBroker: needsSmallBroker
        ) {
            key, endpoint, vhost throws(EndpointError) in
            let answer = try await fetch(endpoint, vhost)
            return { state, now in
                var value = answer
                let previousValue = state[PolledList(key)].value
                receive(&value, previousValue, &state.history, now)
                state[list: key].store(ListValue(value: value, rowCount: rowCount(value)), at: now)
            }
        }
    }

    private init(_ key: ListKey) { self.key = key }
}

/// The type-erased identity of a ``PolledList``. Only the panel that declares the list knows its value type.
package final class ListKey: Hashable, Sendable {
    /// Puts an answer into the state.
    typealias Delivery = @Sendable (inout MonitorState, _ now: Duration) -> Void
    typealias Fetch = @Sendable (ListKey, any Inspecting, _ vhost: String?) async throws(EndpointError) -> Delivery

    let name: String
    let isSupported: @Sendable (EndpointCapabilities) -> Bool
    let minInterval: Duration
    let settledInterval: Duration
    let needsSmallBroker: Bool
    let fetch: Fetch

    fileprivate init(
        name: String, isSupported: @escaping @Sendable (EndpointCapabilities) -> Bool, minInterval: Duration,
        settledInterval: Duration, needsSmallBroker: Bool, fetch: @escaping Fetch
    ) {
        self.name = name
        self.isSupported = isSupported
        self.minInterval = minInterval
        self.settledInterval = settledInterval
        self.needsSmallBroker = needsSmallBroker
        self.fetch = fetch
    }

    package static func == (left: ListKey, right: ListKey) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// The type-erased answer of a ``PolledList``. Only that list can write or read it, so the cast back always succeeds.
struct ListValue: Sendable {
    fileprivate let value: any Sendable
    let rowCount: Int
}

extension MonitorState {
    /// The last answer for a ``PolledList``.
    package subscript<Value>(list: PolledList<Value>) -> Sample<Value> {
        get { self[list: list.key].map { $0.value as? Value } }
        set { self[list: list.key] = newValue.map { ListValue(value: $0, rowCount: 0) } }
    }

    /// The type-erased sample of a list. Recordings do not contain these lists, so in a replay a missing sample has the
    /// error `notRecorded`.
    subscript(list key: ListKey) -> Sample<ListValue> {
        get { lists[key] ?? Sample(error: isRecorded ? .notRecorded : nil) }
        set { lists[key] = newValue }
    }
}
