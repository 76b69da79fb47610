/// An endpoint that shows a broker's state: the embedded broker, a remote management API, or a test double.
///
/// Every call may take as long as the endpoint's own time limits allow, and throws an ``EndpointError``. A call reads
/// one page, one reply or one object; whole lists come from ``reader``.
package protocol Inspecting: Sendable {
    /// The address for display, without credentials, such as `http://mq.example:15672` or `demo@local`.
    var address: String { get }

    /// The broker's product, version and features. The endpoint requests them once and caches them.
    func capabilities() async throws(EndpointError) -> EndpointCapabilities

    /// The broker's name, version, listeners and totals, as in `/api/overview`.
    func overview() async throws(EndpointError) -> Overview

    /// The nodes of the cluster, including those that are down, sorted by name.
    func nodes() async throws(EndpointError) -> [NodeInfo]

    /// One page of the queues. A page past the end is empty.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if the broker rejects a page past the end instead of returning an
    ///   empty one.
    func queues(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo>

    /// One queue with its consumers.
    /// - Throws: ``EndpointError/notFound(_:)`` if it does not exist.
    func queue(vhost: String, name: String) async throws(EndpointError) -> QueueInfo

    func exchanges(_ request: ListRequest) async throws(EndpointError) -> Page<ExchangeInfo>

    /// The bindings in a scope, including those of the default exchange, in the broker's order.
    /// - Throws: ``EndpointError/notFound(_:)`` if the queue or exchange does not exist.
    func bindings(_ scope: BindingScope) async throws(EndpointError) -> [BindingInfo]

    func connections(_ request: ListRequest) async throws(EndpointError) -> Page<ConnectionInfo>

    func channels(_ request: ListRequest) async throws(EndpointError) -> Page<ChannelInfo>

    /// One channel with its consumers.
    /// - Throws: ``EndpointError/notFound(_:)`` if it does not exist.
    func channel(name: String) async throws(EndpointError) -> ChannelInfo

    /// The consumers of a vhost. If `vhost` is nil, the list covers all vhosts that the user may see.
    func consumers(vhost: String?) async throws(EndpointError) -> [ConsumerInfo]

    /// The vhosts that the user may see, sorted by name.
    func vhosts() async throws(EndpointError) -> [VhostInfo]

    /// The policies of a vhost, sorted by vhost and name. If `vhost` is nil, the list covers all vhosts that the user
    /// may see.
    /// - Throws: ``EndpointError/notFound(_:)`` if the vhost does not exist.
    func policies(vhost: String?) async throws(EndpointError) -> [PolicyInfo]

    /// The operator policies of a vhost, or of all visible vhosts if `vhost` is nil. Empty if the endpoint has none.
    func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo]

    // MARK: Short cuts for the reader
    //
    // Each returns nil if the endpoint has no such way, and ``BrokerReader`` then reads pages.

    /// All objects of a vhost in one reply, or those of all visible vhosts if `vhost` is nil.
    func allQueues(in vhost: String?, with figures: QueueFigures) async throws(EndpointError) -> Page<QueueInfo>?
    func allExchanges(in vhost: String?) async throws(EndpointError) -> Page<ExchangeInfo>?
    func allConnections(in vhost: String?) async throws(EndpointError) -> Page<ConnectionInfo>?
    func allChannels(in vhost: String?) async throws(EndpointError) -> Page<ChannelInfo>?

    /// All queues in one reply that has only the fields of the result.
    func allQueueOutlines() async throws(EndpointError) -> Page<QueueOutline>?
    func allQueueCounts() async throws(EndpointError) -> Page<QueueCounts.Entry>?

    /// One object, at a cost that does not depend on the number of the others.
    /// - Throws: ``EndpointError/notFound(_:)`` if it does not exist.
    func singleQueue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo?
    func singleExchange(_ id: ObjectID) async throws(EndpointError) -> ExchangeInfo?
}

extension Inspecting {
    /// Returns an empty list. This is the default for endpoints without operator policies.
    package func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] { [] }

    package func allQueues(in vhost: String?, with figures: QueueFigures) async throws(EndpointError) -> Page<
        QueueInfo
    >? { nil }
    package func allExchanges(in vhost: String?) async throws(EndpointError) -> Page<ExchangeInfo>? { nil }
    package func allConnections(in vhost: String?) async throws(EndpointError) -> Page<ConnectionInfo>? { nil }
    package func allChannels(in vhost: String?) async throws(EndpointError) -> Page<ChannelInfo>? { nil }
    package func allQueueOutlines() async throws(EndpointError) -> Page<QueueOutline>? { nil }
    package func allQueueCounts() async throws(EndpointError) -> Page<QueueCounts.Entry>? { nil }
    package func singleQueue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo? {
        nil
    }
    package func singleExchange(_ id: ObjectID) async throws(EndpointError) -> ExchangeInfo? { nil }
}
