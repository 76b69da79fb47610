internal import Synchronization
import WarrenAMQPServer
package import WarrenEngine
package import WarrenJournal
package import WarrenManagementModel
import WarrenManagementServer

/// A running broker, of one node or several, with its management API.
package struct RunningServices: Sendable {
    private enum Brokers: Sendable {
        case alone(RunningBroker, [ManagementListener])
        case cluster(RunningCluster, ClusterManagement?)
    }

    private let brokers: Brokers
    /// The listener on each node's metrics port; empty unless `withMetrics` has opened them.
    var metrics: [ManagementListener] = []

    init(_ broker: RunningBroker, _ management: [ManagementListener]) {
        brokers = .alone(broker, management)
    }

    init(_ cluster: RunningCluster, _ management: ClusterManagement? = nil) {
        brokers = .cluster(cluster, management)
    }

    /// The endpoint for the console. A cluster's endpoint uses any node that is up.
    package var endpoint: EmbeddedEndpoint {
        switch brokers {
        case .alone(let broker, _): broker.endpoint
        case .cluster(let cluster, _): cluster.endpoint
        }
    }

    var nodeEndpoints: [EmbeddedEndpoint] {
        guard case .cluster(let cluster, _) = brokers else { return [endpoint] }
        return cluster.names.indices.map { cluster.endpoint(of: $0 + 1) }
    }

    /// "HOST:PORT" of each node for AMQP clients.
    package var amqpAddresses: [String] {
        switch brokers {
        case .alone(let broker, _): [broker.amqpAddress].compactMap { $0?.bracketingHost }
        case .cluster(let cluster, _): cluster.amqpAddresses
        }
    }

    /// "HOST:PORT" of each node for AMQP clients with TLS.
    package var amqpsAddresses: [String] {
        switch brokers {
        case .alone(let broker, _): [broker.amqpsAddress].compactMap { $0?.bracketingHost }
        case .cluster(let cluster, _): cluster.amqpsAddresses
        }
    }

    package var nodes: [(name: String, loop: any NodeLoop)] {
        switch brokers {
        case .alone(let broker, _): [(broker.endpoint.address, broker.loop)]
        case .cluster(let cluster, _): cluster.members.map { ($0.name, $0.loop) }
        }
    }

    /// "HOST:PORT" of each node's management API.
    package var httpAddresses: [String] {
        switch brokers {
        case .alone(_, let management): management.filter { !$0.isEncrypted }.map(\.address)
        case .cluster(_, let management): management?.addresses ?? []
        }
    }

    /// The line that says where the broker listens: `ready amqp=HOST:PORT[,…] http=…`, with TLS also `amqp/ssl=…` and
    /// `https=…`. The names are those of RabbitMQ's listeners.
    package var readyLine: String {
        let https: [String] =
            switch brokers {
            case .alone(_, let management): management.filter(\.isEncrypted).map(\.address)
            case .cluster(_, let management): management?.encryptedAddresses ?? []
            }
        let listeners: [(name: String, addresses: [String])] = [
            ("amqp", amqpAddresses), ("http", httpAddresses), ("amqp/ssl", amqpsAddresses), ("https", https),
            ("prometheus", metrics.map(\.address)),
        ]
        let openListeners = listeners.filter { !$0.addresses.isEmpty }
        var line = "ready"
        for (name, addresses) in openListeners {
            line += " \(name)=" + addresses.map(\.bracketingHost).joined(separator: ",")
        }
        return line
    }

    /// What the nodes recovered from their journals when they started.
    private var recovered: [RecoverySummary] {
        switch brokers {
        case .alone(let broker, _): [broker.recovered].compactMap { $0 }
        case .cluster(let cluster, _): cluster.recovered
        }
    }

    /// A message about what was recovered from the data directories; nil if there is nothing to report.
    package var recoveryReport: String? {
        let summary = RecoverySummary.sum(recovered)
        var parts: [String] = []
        if summary.messages > 0 || summary.queues > 0 {
            func count(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }
            parts.append("\(count(summary.queues, "queue")) and \(count(summary.messages, "message")) are back")
        }
        if summary.unreadable > 0 { parts.append("\(summary.unreadable) records make no sense and were left out") }
        for damage in summary.damage {
            let isJournalMissing = damage == .gone
            parts.append(isJournalMissing ? "\(damage)" : "left out, because it is damaged: \(damage)")
        }
        if summary.lostMetadata > 0 {
            let nodesGet = summary.lostMetadata == 1 ? "node gets" : "nodes get"
            parts.append("\(summary.lostMetadata) \(nodesGet) what the cluster has agreed upon anew from the others")
        }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    /// Waits until the disk of a single-node broker fails, which makes the broker unusable. Returns nil if the broker
    /// stops without a failure. For a cluster it returns nil at once, because a failed disk ends only one node.
    package func storageFailure() async -> StorageError? {
        guard case .alone(let broker, _) = brokers else { return nil }
        return await broker.storageFailure()
    }

    /// Adds the totals of Warren's own publishers and consumers to the timeline of a cluster. A single node has no
    /// timeline.
    package func countClients(_ counts: @escaping @Sendable () -> ClusterTimeline.Clients) {
        guard case .cluster(let cluster, _) = brokers else { return }
        cluster.countClients(counts)
    }

    /// Makes a cluster wait for `prepare` before it injects a fault. A single node has no faults.
    package func beforeEachFault(_ prepare: @escaping @Sendable () async -> Void) {
        guard case .cluster(let cluster, _) = brokers else { return }
        cluster.prepareForFault.withLock { $0 = prepare }
    }

    /// Stops everything: the metrics listeners, then the management API, and the brokers last.
    package func stop() async throws {
        for listener in metrics { await listener.stop() }
        switch brokers {
        case .alone(let broker, let management):
            for listener in management { await listener.stop() }
            try await broker.stop()
        case .cluster(let cluster, let management):
            await management?.stop()
            try await cluster.stop()
        }
    }
}
