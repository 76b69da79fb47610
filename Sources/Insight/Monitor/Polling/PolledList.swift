package import WarrenDiagnosis
package import WarrenManagementModel

/// A ``Resource`` that a panel declares, such as the exchanges. The monitor polls the list while it is shown.
///
/// ```swift
/// let exchanges = PolledList("exchanges") { endpoint, vhost throws(EndpointError) in
///     try await endpoint.exchanges(ListRequest(vhost: vhost))
/// }
/// client.send(.show([.list(exchanges)]))
/// let page = state[exchanges].value
/// ```
package struct PolledList<Value: Sendable>: Sendable {
    fileprivate let key: ListKey
    fileprivate let resource: Resource

    /// Keep a list in a constant: two declarations are two lists, even with the same name.
    ///
    /// - Parameters:
    ///   - name: Lists that are due together are requested in the order of their names.
    ///   - isSupported: Whether an endpoint has this list. Otherwise the list is never requested.
    ///   - minInterval: For a list that costs the broker much and changes seldom. A manual refresh does not wait.
    ///   - isPolledWhileHidden: Whether polling goes on, less often, once the list has been shown.
    ///   - isCachedByBroker: Whether RabbitMQ repeats an answer that a silent node has delayed. A repeated one counts as
    ///     refused, so that it keeps its true age.
    ///   - rowCount: The size of an answer, for ``MonitorState/rowCount``.
    ///   - readings: What an answer for all vhosts tells the diagnosis, which then need not read the same.
    ///   - fetch: Requests the list of a vhost, or of all vhosts.
    ///   - receive: Changes each answer before it is stored, such as by comparing it with the previous one, or adds to
    ///     the history.
    package init(
        _ name: String, isSupported: @escaping @Sendable (EndpointCapabilities) -> Bool = { _ in true },
        minInterval: Duration = .zero, isPolledWhileHidden: Bool = false, isCachedByBroker: Bool = false,
        rowCount: @escaping @Sendable (Value) -> Int = { _ in 0 },
        readings: @escaping @Sendable (Value) -> [Reading] = { _ in [] },
        fetch: @escaping @Sendable (any Inspecting, _ vhost: String?) async throws(EndpointError) -> Value,
        receive: @escaping @Sendable (inout Value, _ previous: Value?, inout History, _ now: Duration) -> Void = {
            _, _, _, _ in
        }
    ) {
        let key = ListKey { ($0 as? Value).map(rowCount) ?? 0 }
        self.key = key
        resource = Resource(
            name, sample: \.[list: key].outline, demand: isPolledWhileHidden ? .always : .whileVisible,
            isPerVhost: true,
            isCachedByBroker: isCachedByBroker, isSupported: isSupported,
            pace: { .list($0, minInterval: minInterval) },
            query: { poller in
                let vhost = poller.page.vhost
                return Query(vhost) { call throws(EndpointError) in
                    try await fetch(call.endpoint, vhost)
                } keep: { core, answer, now in
                    var value: Value = answer
                    if vhost == nil { for reading in readings(value) { core.tell(reading, at: now) } }
                    receive(&value, core.state[list: key].value as? Value, &core.state.history, now)
                    core.state[list: key].value = value
                }
            })
    }
}

/// Where ``MonitorState`` keeps the answer for a ``PolledList``.
final class ListKey: Hashable, Sendable {
    let rowCount: @Sendable (any Sendable) -> Int

    init(rowCount: @escaping @Sendable (any Sendable) -> Int) { self.rowCount = rowCount }

    static func == (left: ListKey, right: ListKey) -> Bool { left === right }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

extension Resource {
    /// The resource of a list that a panel declares.
    package static func list<Value>(_ list: PolledList<Value>) -> Resource { list.resource }
}

extension MonitorState {
    /// The last answer for a list that a panel declares.
    package subscript<Value>(list: PolledList<Value>) -> Sample<Value> {
        get { self[list: list.key].map { $0 as? Value } }
        set { self[list: list.key] = newValue.map { $0 } }
    }

    fileprivate subscript(list key: ListKey) -> Sample<any Sendable> {
        get { lists[key] ?? Sample(error: isRecorded ? .notRecorded : nil) }
        set { lists[key] = newValue }
    }
}
