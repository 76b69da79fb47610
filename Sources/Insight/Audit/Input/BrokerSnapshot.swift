import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// Everything that the audit knows of a broker: what its management API lists, or what a file of definitions declares.
package struct BrokerSnapshot: Sendable {
    /// The broker's address, or the file's path.
    package var source: String
    /// The product and its version, which determine defaults such as the delivery limit.
    var broker: EndpointCapabilities
    /// Whether the snapshot was read from a running broker. False for a definitions file, which has no clients,
    /// messages or nodes.
    var isLive = true
    var queues: [QueueInfo] = []
    var exchanges: [ExchangeInfo] = []
    var bindings: [BindingInfo] = []
    /// The policies and the operator policies.
    var policies: [PolicyInfo] = []
    /// The consumers; nil if the user may not list them.
    var consumers: [ConsumerInfo]?
    var channels: [ChannelInfo] = []
    /// The messages taken with `basic.get` and automatic acks, for each queue that is known to have some.
    var autoAckGets: [QueueID: Measured] = [:]
    /// The connections, which are read only if there is a loss to give advice about.
    var connections: [ConnectionInfo] = []
    var answers = PublisherAnswers()
    var balances = QueueBalances()
    var nodes: [NodeInfo] = []
    var forwarders = Forwarders()
    /// Sentences that describe the parts of the broker that could not be read. If there are any, the broker gets no
    /// grade.
    var gaps: [String] = []
    /// The policies of a definitions file whose patterns could not be evaluated, each with the reason.
    var ignoredPolicies: [(policy: PolicyInfo, cause: String)] = []
    /// The bindings of a definitions file, without those that its shovels will add.
    var declaredBindings: [BindingInfo] = []
    /// Whether the snapshot is from a file that names no RabbitMQ version, so that the version was guessed.
    var isVersionAssumed = false

    /// Whether there is no queue, exchange or binding to audit.
    package var isEmpty: Bool { queues.isEmpty && exchanges.isEmpty && declaredBindings.isEmpty }

    init(source: String, broker: EndpointCapabilities) {
        self.source = source
        self.broker = broker
        if case .other(let product) = broker.product, !broker.hasPolicies {
            gaps.append("Policies were not checked: \(product) is an unknown product.")
        }
    }

    /// Reads one vhost of a broker, or all that the user may see. It changes nothing, and sends one request at a time.
    /// If the user may not list clients or nodes, that is recorded as a gap.
    /// - Throws: `forbidden` if the user has access to none of the vhosts, or the error of any other failed request.
    package static func read(_ endpoint: any Inspecting, vhost: String? = nil) async throws(EndpointError)
        -> BrokerSnapshot
    {
        try await SharedReads.use(SharedReads()) { () throws(EndpointError) in
            try await readOnce(endpoint, vhost: vhost)
        }
    }

    private static func readOnce(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError)
        -> BrokerSnapshot
    {
        let listGaps = ListGaps()
        let reader = endpoint.reader.noting(listGaps)
        var snapshot = BrokerSnapshot(source: endpoint.address, broker: try await endpoint.capabilities())
        // Read the queues first. A client declares a dead-letter exchange before its queue, so the exchange of a queue
        // that was just declared is sure to be in the later lists.
        snapshot.queues = try await reader.queues(in: vhost)
        snapshot.exchanges = try await reader.exchanges(in: vhost)
        snapshot.bindings = try await reader.bindings(.all(vhost: vhost))
        snapshot.policies = try await reader.policies(in: vhost)
        snapshot.nodes =
            try await snapshot.readUnlessRefused("Nodes") { () throws(EndpointError) in try await endpoint.nodes() }
            ?? []
        // The nodes have shown how often the statistics change.
        snapshot.broker = try await endpoint.capabilities()
        snapshot.forwarders = try await .read(at: endpoint)
        if let gap = snapshot.forwarders.gap {
            snapshot.gaps.append("Shovels and federation links were not checked: \(gap).")
        }
        let overview = try await endpoint.overview()
        if overview.statisticsDisabled == true {
            snapshot.gaps.append("Clients and messages were not checked: the broker keeps no statistics.")
        } else {
            try await snapshot.readTraffic(
                reader, vhost: vhost, holdsMessages: overview.queueTotals.messages?.value != 0)
            try await snapshot.readAutoAckGets(reader, overview)
        }
        try await snapshot.checkVhostAccess(endpoint, vhost: vhost)
        snapshot.gaps += listGaps.clauses.map { "Not everything was checked: \($0)." }
        return snapshot
    }

    /// Records a gap for the vhosts in which the user has no permission.
    /// - Throws: `forbidden` if that is true of all of them.
    private mutating func checkVhostAccess(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError) {
        let vhosts = try await endpoint.reader.vhosts().filter { vhost == nil || vhost.exact == $0.name.exact }
        let closedVhosts = vhosts.filter(\.isClosed)
        // An audit that has seen nothing must not say that all is well.
        guard closedVhosts.count < vhosts.count else {
            let deniedName = vhost ?? closedVhosts.first?.name
            throw .forbidden(deniedName.map { "vhost '\($0)'" } ?? "the vhost to audit", tagNeeded: nil)
        }
        if let firstClosed = closedVhosts.first {
            let others = Figures.andMore(closedVhosts.count - 1)
            gaps.append(
                "Vhost \(firstClosed.name)\(others) was not checked: the user has no permission there.")
        }
    }

    /// Reads the consumers and the channels. If necessary, it also reads how many of each queue's bytes are persistent.
    /// `holdsMessages` is false if the broker reports that all its queues are empty.
    private mutating func readTraffic(
        _ reader: BrokerReader, vhost: String?, holdsMessages: Bool
    ) async throws(EndpointError) {
        consumers = try await readUnlessRefused("Consumers") { () throws(EndpointError) in
            try await reader.consumers(in: vhost)
        }
        channels =
            try await readUnlessRefused("Publishers") { () throws(EndpointError) in
                try await reader.channels(in: vhost)
            } ?? []
        try await readLosses(reader, vhost: vhost)
        if let user = broker.user, !user.has(.monitoring) {
            gaps.append(
                "Only the clients and vhosts of \(user.name) were checked. The rest require the monitoring tag.")
        }
        // The list with the queues' byte counts is the most expensive request, so skip it unless there are durable
        // classic queues, which are the only ones that need it.
        let hasDurableClassicQueue = queues.contains { $0.durable == true && ($0.type ?? .classic) == .classic }
        guard holdsMessages, hasDurableClassicQueue else { return }
        let areByteCountsMissing = queues.allSatisfy { $0.messageBytes == nil }
        if areByteCountsMissing { try await reader.addByteCounts(to: &queues, in: vhost) }
    }

    private mutating func readLosses(_ reader: BrokerReader, vhost: String?) async throws(EndpointError) {
        var measured = self
        let wasRead: Void? = try await readUnlessRefused("Refused and returned messages") { () throws(EndpointError) in
            measured.answers = try await .read(for: measured, vhost: vhost, at: reader.endpoint)
            measured.balances = try await .read(for: measured, vhost: vhost, with: reader)
            let needsAdvice = !measured.balances.fullQueues.isEmpty || !measured.answers.unlistedUnroutable.isEmpty
            if needsAdvice { measured.connections = try await reader.connections(in: vhost) }
        }
        if wasRead != nil { self = measured } else { balances.uncountedQueues = Set(queues.map(\.id)) }
    }

    /// Reads a list that the audit can do without. If the broker refuses it, returns nil and records that in ``gaps``
    /// under `listName`, such as "Nodes".
    mutating func readUnlessRefused<Value>(
        _ listName: String, _ read: () async throws(EndpointError) -> Value
    ) async throws(EndpointError) -> Value? {
        do throws(EndpointError) {
            return try await read()
        } catch let error where error.isRefusal {
            gaps.append("\(listName) were not checked: \(error.message).")
            return nil
        }
    }
}
