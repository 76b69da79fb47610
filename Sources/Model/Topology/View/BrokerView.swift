import Synchronization
package import WarrenManagementModel

/// A broker's queues and routes at one moment. It says which rules are in force for a queue, what the queue is for, where
/// its dead letters go, and whether it can be counted. It makes no requests.
///
/// ```swift
/// let view = try await endpoint.reader.view(of: "shop")
/// view[id]?.rules.maxLength
/// view[id]?.deadLetterTargets.contains { $0.evidentRole == .delay }
/// ```
package final class BrokerView: Sendable {
    package let broker: EndpointCapabilities
    package let routing: RoutingTable
    /// The queues with the definitions of their policies.
    let queues: [QueueID: QueueInfo]
    /// Nil if the consumers were not read.
    let consumers: [QueueID?: [ConsumerInfo]]?
    private let sourcesByTarget = Mutex<[QueueID: [QueueID]]?>(nil)

    /// Applies `policies` to the queues and exchanges by the rules of the broker's release.
    package init(
        on broker: EndpointCapabilities, queues: [QueueInfo], exchanges: [ExchangeInfo], bindings: [BindingInfo],
        policies: [PolicyInfo], consumers: [ConsumerInfo]? = nil
    ) {
        let index = PolicyIndex(policies, on: broker)
        self.broker = broker
        routing = RoutingTable(queues: queues.map(\.id), exchanges: exchanges, bindings: bindings, policies: index)
        self.queues = Dictionary(queues.map { ($0.id, index.applied(to: $0)) }) { _, last in last }
        self.consumers = consumers.map { Dictionary(grouping: $0, by: \.queue) }
    }

    /// Nil if there is no such queue.
    package subscript(id: QueueID) -> ViewedQueue? { queues[id].map { ViewedQueue($0, in: self) } }

    /// The queues whose dead letters are known to reach a queue directly, sorted.
    package func deadLetterSources(of id: QueueID) -> [ViewedQueue] {
        let sources = sourcesByTarget.withLock { known in
            if known == nil { known = findSources() }
            return known?[id] ?? []
        }
        return sources.compactMap { self[$0] }
    }

    private func findSources() -> [QueueID: [QueueID]] {
        var sources: [QueueID: [QueueID]] = [:]
        for id in queues.keys.sorted() {
            for target in self[id]?.deadLetterTargets ?? [] { sources[target.id, default: []].append(id) }
        }
        return sources
    }
}

extension BrokerReader {
    /// Reads the lists of a vhost, or of all vhosts, at the same time.
    package func view(of vhost: String?, with figures: QueueFigures = .settings) async throws(EndpointError)
        -> BrokerView
    {
        let (queues, exchanges, bindings) = try await concurrently { () throws(EndpointError) in
            try await self.queues(in: vhost, with: figures)
        } and: { () throws(EndpointError) in
            try await self.exchanges(in: vhost)
        } and: { () throws(EndpointError) in
            try await self.bindings(.all(vhost: vhost))
        }
        // The policies are needed only to work out a queue's effective policy, or an exchange's alternate exchange.
        let needsPolicies =
            queues.contains { $0.effectivePolicyDefinition == nil } || exchanges.contains { $0.policy != nil }
        return BrokerView(
            on: try await endpoint.capabilities(), queues: queues, exchanges: exchanges, bindings: bindings,
            policies: needsPolicies ? try await policies(in: vhost) : [])
    }

    /// The view of one vhost without counts, in which the objects go by their names.
    package func topology(of vhost: String) async throws(EndpointError) -> VhostTopology {
        VhostTopology(vhost, in: try await view(of: vhost))
    }
}

extension PolicyIndex {
    /// The queue with its effective policy definition. If the broker did not report the definition, as in a list
    /// without statistics, it is worked out from these policies.
    package func applied(to queue: QueueInfo) -> QueueInfo {
        guard queue.effectivePolicyDefinition == nil else { return queue }
        var queue = queue
        queue.effectivePolicyDefinition = strictestDefinition(of: queue)
        return queue
    }
}
