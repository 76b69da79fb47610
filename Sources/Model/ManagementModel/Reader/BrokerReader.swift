import WarrenBasics

/// Reads a broker's lists, single objects and samples. Only this type knows which requests that takes.
///
/// ```swift
/// let queues = try await endpoint.reader.queues(in: "shop", with: .statistics)
/// let orders = try await endpoint.reader.queue(id, with: .counts)
/// ```
///
/// - A list is whole, or the call throws. A caller that can do without an object that cannot be decoded asks for
///   ``noting(_:)``.
/// - A few objects are requested singly, so they cost the same on any broker. A name filter would not help, because
///   RabbitMQ goes through the whole vhost for it.
/// - Within `SharedReads.use`, the broker gets each request once. ``fresh`` asks again.
/// - A nil vhost means all vhosts that the user may see.
package struct BrokerReader: Sendable {
    /// Up to this many objects of a kind are requested singly. Beyond that, a list is cheaper.
    package static let maxSingleReads = 12

    package let endpoint: any Inspecting
    private var gaps: ListGaps?
    private var isFresh = false

    fileprivate init(_ endpoint: any Inspecting) { self.endpoint = endpoint }

    /// A reader whose lists leave out the objects that cannot be decoded, and say so in `gaps`.
    package func noting(_ gaps: ListGaps) -> BrokerReader {
        var reader = self
        reader.gaps = gaps
        return reader
    }

    /// A reader that reuses no earlier reply, for a last check and for work that waits for a change.
    package var fresh: BrokerReader {
        var reader = self
        reader.isFresh = true
        return reader
    }

    /// Whether all queues of the broker fit on one page, so that listing them costs about as much as a few single ones.
    package func isBrokerSmall() async throws(EndpointError) -> Bool {
        try await endpoint.capabilities().initialTotals.queues ?? 0 <= EndpointCapabilities.largestPage
    }

    // MARK: Exchanges and bindings

    package func exchanges(in vhost: String?) async throws(EndpointError) -> [ExchangeInfo] {
        try await list("exchanges", id: \.id) { () throws(EndpointError) in
            try await endpoint.allExchanges(in: vhost)
        } orPages: { page, size throws(EndpointError) in
            try await endpoint.exchanges(ListRequest(page: page, pageSize: size, vhost: vhost))
        }
    }

    /// One exchange, without its rates; nil if it does not exist.
    package func exchange(_ id: ObjectID) async throws(EndpointError) -> ExchangeInfo? {
        do throws(EndpointError) {
            let single = try await asking { () throws(EndpointError) in try await endpoint.singleExchange(id) }
            if let single { return single }
        } catch .notFound {
            return nil
        }
        return try await exchanges(in: id.vhost).first { $0.id == id }
    }

    /// The bindings in a scope, including those of the default exchange.
    /// - Throws: ``EndpointError/notFound(_:)`` if the queue or exchange does not exist.
    package func bindings(_ scope: BindingScope) async throws(EndpointError) -> [BindingInfo] {
        try await asking { () throws(EndpointError) in try await endpoint.bindings(scope) }
    }

    // MARK: Settings

    /// The policies, followed by the operator policies.
    package func policies(in vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        guard try await endpoint.capabilities().hasPolicies else { return [] }
        let (own, ofOperator) = try await asking { () throws(EndpointError) in
            try await concurrently { () throws(EndpointError) in
                try await endpoint.policies(vhost: vhost)
            } and: { () throws(EndpointError) in
                try await endpoint.operatorPolicies(vhost: vhost)
            }
        }
        return own + ofOperator
    }

    /// The vhosts, sorted by name.
    package func vhosts() async throws(EndpointError) -> [VhostInfo] {
        try await asking { () throws(EndpointError) in try await endpoint.vhosts() }
    }

    // MARK: Clients

    package func connections(in vhost: String?) async throws(EndpointError) -> [ConnectionInfo] {
        try await list("connections", id: \.name) { () throws(EndpointError) in
            try await endpoint.allConnections(in: vhost)
        } orPages: { page, size throws(EndpointError) in
            try await endpoint.connections(ListRequest(page: page, pageSize: size, vhost: vhost))
        }
    }

    /// Nil if the connection has closed.
    package func connection(named name: String) async throws(EndpointError) -> ConnectionInfo? {
        try await list("connections", id: \.name) {
            nil
        } orPages: { page, size throws(EndpointError) in
            try await endpoint.connections(ListRequest(page: page, pageSize: size, nameFilter: name))
        }.first { $0.name == name }
    }

    package func channels(in vhost: String?) async throws(EndpointError) -> [ChannelInfo] {
        try await list("channels", id: \.name) { () throws(EndpointError) in
            try await endpoint.allChannels(in: vhost)
        } orPages: { page, size throws(EndpointError) in
            try await endpoint.channels(ListRequest(page: page, pageSize: size, vhost: vhost))
        }
    }

    package func consumers(in vhost: String?) async throws(EndpointError) -> [ConsumerInfo] {
        try await asking { () throws(EndpointError) in try await endpoint.consumers(vhost: vhost) }
    }

    // MARK: Requests

    /// Reads a list in one reply, or by pages if `whole` returns nil. `noun` names its objects, such as "queues".
    func list<Item, ID: Hashable>(
        _ noun: String, id: (Item) -> ID, whole: () async throws(EndpointError) -> Page<Item>?,
        orPages page: (_ number: Int, _ size: Int) async throws(EndpointError) -> Page<Item>
    ) async throws(EndpointError) -> [Item] {
        let list = try await asking { () throws(EndpointError) in
            if let list = try await whole() { return list }
            return try await Pager.readAll(noun, id: id, page)
        }
        if list.unreadableCount > 0 {
            let gap = "\(list.unreadableCount.grouped) of the \(noun) cannot be read"
            guard let gaps else { throw .malformed(gap) }
            gaps.add(gap)
        }
        return list.items
    }

    func asking<Value>(_ request: () async throws(EndpointError) -> Value) async throws(EndpointError) -> Value {
        guard isFresh else { return try await request() }
        return try await SharedReads.use(nil, for: request)
    }
}

extension Inspecting {
    package var reader: BrokerReader { BrokerReader(self) }
}
