/// An endpoint that shows a broker's state: the embedded broker, a remote management API, or a test double.
///
/// Every call may take as long as the endpoint's own time limits allow, and throws an ``EndpointError``.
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

    /// Every queue of a vhost, or of all visible vhosts if `vhost` is nil. Each has its policy but no statistics.
    func everyQueue(vhost: String?) async throws(EndpointError) -> [QueueInfo]

    /// Every exchange, connection or channel of a vhost, or of all visible vhosts if `vhost` is nil.
    func everyExchange(vhost: String?) async throws(EndpointError) -> [ExchangeInfo]
    func everyConnection(vhost: String?) async throws(EndpointError) -> [ConnectionInfo]
    func everyChannel(vhost: String?) async throws(EndpointError) -> [ChannelInfo]

    /// The settings of every queue that the user may see.
    func queueOutlines() async throws(EndpointError) -> [QueueOutline]

    /// The message and consumer counts of every queue that the user may see, from the management API. Prefer
    /// ``QueueCounting`` if the endpoint supports it, because that is cheaper.
    func queueCounts() async throws(EndpointError) -> [QueueCounts.Entry]

    /// The queues that hold messages, each with only its name, its message count and the size of its messages.
    /// Requesting only these fields makes the reply a tenth of the size of one with full statistics.
    func queueContents(vhost: String?) async throws(EndpointError) -> [QueueInfo]
}

extension Inspecting {
    /// Returns an empty list. This is the default for endpoints without operator policies.
    package func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] { [] }

    /// Reads every queue page by page, without statistics. This is the default for endpoints without a cheaper way.
    package func everyQueue(vhost: String?) async throws(EndpointError) -> [QueueInfo] {
        try await everyQueue(vhost: vhost, withStatistics: false)
    }

    /// Reads every queue, page by page. With statistics, RabbitMQ needs about 10 s for 10,000 queues.
    package func everyQueue(vhost: String?, withStatistics: Bool) async throws(EndpointError) -> [QueueInfo] {
        try await everyPage(in: vhost) { request throws(EndpointError) in
            try await queues(
                QueuePageRequest(
                    page: request.page, pageSize: EndpointCapabilities.largestPage, vhost: vhost,
                    withStatistics: withStatistics))
        }
    }

    /// Lists every queue and keeps only its settings. This is the default for endpoints that cannot request selected
    /// fields.
    package func queueOutlines() async throws(EndpointError) -> [QueueOutline] {
        try await everyQueue(vhost: nil).map(QueueOutline.init)
    }

    /// Lists every queue and keeps only its counts. This is the default for endpoints that cannot request selected
    /// fields.
    package func queueCounts() async throws(EndpointError) -> [QueueCounts.Entry] { try await queueCountsByPage() }

    /// Reads the counts of all queues page by page, keeping only one page of full queues in memory at a time.
    package func queueCountsByPage() async throws(EndpointError) -> [QueueCounts.Entry] {
        try await everyPage(in: nil) { request throws(EndpointError) in
            let page = try await queues(
                QueuePageRequest(page: request.page, pageSize: EndpointCapabilities.largestPage))
            return page.replacingItems(by: page.items.map { QueueCounts.Entry($0) })
        }
    }

    /// Lists every queue and keeps those that hold messages. This is the default for endpoints whose
    /// ``everyQueue(vhost:)`` includes the statistics.
    package func queueContents(vhost: String?) async throws(EndpointError) -> [QueueInfo] {
        try await everyQueue(vhost: vhost).filter { ($0.messages ?? 0) > 0 }
    }

    /// The policies of a vhost, or of all vhosts, followed by the operator policies.
    package func allPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        guard try await capabilities().hasPolicies else { return [] }
        let (own, ofOperator) = try await concurrently { () throws(EndpointError) in
            try await policies(vhost: vhost)
        } and: { () throws(EndpointError) in
            try await self.operatorPolicies(vhost: vhost)
        }
        return own + ofOperator
    }

    /// Reads all pages of exchanges. If `vhost` is nil, they cover all vhosts that the user may see.
    package func everyExchange(vhost: String?) async throws(EndpointError) -> [ExchangeInfo] {
        try await everyPage(in: vhost, exchanges)
    }

    /// Finds one queue in the list of queues. Unlike ``queue(vhost:name:)``, this works for a name that cannot be part
    /// of a URL, and it can skip the statistics, which lag by seconds.
    /// - Throws: ``EndpointError/notFound(_:)`` if it does not exist.
    package func listedQueue(_ id: QueueID, withStatistics: Bool) async throws(EndpointError) -> QueueInfo {
        var request = QueuePageRequest(
            pageSize: EndpointCapabilities.largestPage, nameFilter: id.name, vhost: id.vhost,
            withStatistics: withStatistics)
        while true {
            let page = try await queues(request)
            if let queue = page.items.first(where: { $0.id == id }) { return queue }
            // If the list has shrunk so that this page no longer exists, the endpoint returns a different page.
            let isRequestedPage = page.page == request.page
            let queuesListedSoFar = request.page * request.pageSize
            let hasNextPage = isRequestedPage && !page.items.isEmpty && queuesListedSoFar < page.filteredCount
            guard hasNextPage else { throw .notFound("queue '\(id.name)' in vhost '\(id.vhost)'") }
            request.page += 1
        }
    }

    /// Checks that a classic queue is empty before it is deleted, because the broker's own `if-empty` ignores
    /// unacknowledged messages. This lists the queue without statistics, because only then is its message count exact.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the queue has ready or unacknowledged messages, or if the
    ///   broker does not report its message count.
    package func requireNoMessages(in id: QueueID) async throws(EndpointError) {
        let queue = try await listedQueue(id, withStatistics: false)
        if queue.messages == 0 { return }
        guard let ready = queue.messagesReady, let unacked = queue.messagesUnacknowledged else {
            throw .notBegun("the deletion", reason: "the broker does not report whether the queue is empty")
        }
        let held = (queue.messages ?? 0) &- ready &- unacked
        let counts = "\(ready.grouped) ready and \(unacked.grouped) unacknowledged"
        let rest = held > 0 ? ", and \(held.grouped) scheduled or kept as dead letters" : ""
        throw .notBegun("the deletion", reason: "the queue is not empty: " + counts + rest)
    }

    /// Reads all pages of connections. If `vhost` is nil, they cover all vhosts that the user may see.
    package func everyConnection(vhost: String?) async throws(EndpointError) -> [ConnectionInfo] {
        try await everyPage(in: vhost, connections)
    }

    /// Reads all pages of channels. If `vhost` is nil, they cover all vhosts that the user may see.
    package func everyChannel(vhost: String?) async throws(EndpointError) -> [ChannelInfo] {
        try await everyPage(in: vhost, channels)
    }

    /// Calls `list` for one page after another, and returns the items of all pages. A nil `vhost` means all vhosts.
    package func everyPage<Item>(
        in vhost: String?, _ list: (ListRequest) async throws(EndpointError) -> Page<Item>
    ) async throws(EndpointError) -> [Item] {
        var items: [Item] = []
        var request = ListRequest(vhost: vhost)
        while true {
            let page = try await list(request)
            // If the list has shrunk so that this page no longer exists, the endpoint returns a different page.
            guard page.page == request.page else { return items }
            items += page.items
            if page.items.isEmpty || items.count >= page.filteredCount { return items }
            request.page += 1
        }
    }
}
