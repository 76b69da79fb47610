import WarrenBasics
package import WarrenManagementModel

/// Finds out whether a worker comes back after its connection was closed. Many exit, or stay alive without consuming.
///
/// Only the acks of a new consumer count, because the queue's other consumers acknowledge anyway.
package struct AckWatch: Hashable, Sendable {
    /// What has become of the consumer on one queue, the worst first.
    package enum Status: Comparable, Sendable { case missing, silent, idle, acking }

    /// How long a worker may take to reconnect and finish a job.
    package static let patience: Duration = .seconds(60)
    private static let interval: Duration = .seconds(3)
    /// The most queues, and the most new channels of each, that are read at each look.
    private static let maxObjects = 3

    private let queues: [QueueID]
    /// The channels that consumed from these queues before the close.
    private let oldChannels: Set<String>
    private let oldConsumerCounts: [QueueID?: Int]

    /// Reads the consumers of a connection that is about to be closed. Nil if it has none with manual acks.
    package init?(beforeClosing name: String, at endpoint: any Inspecting) async throws(EndpointError) {
        let connections = try await endpoint.connections(ListRequest(nameFilter: name)).items
        guard let vhost = connections.first(where: { $0.name == name })?.vhost else { return nil }
        let consumers = try await endpoint.consumers(vhost: vhost)
        let own = consumers.filter { $0.channelDetails?.connectionName == name && $0.ackRequired == true && !$0.isLink }
        guard !own.isEmpty else { return nil }
        queues = Array(Set(own.compactMap(\.queue)).sorted().prefix(Self.maxObjects))
        oldConsumerCounts = Dictionary(grouping: consumers, by: \.queue).mapValues(\.count)
        oldChannels = Set(consumers.compactMap(\.channelDetails?.name))
    }

    /// Waits until the worker is back on all its queues, or ``patience`` has passed. Returns the queue that fares worst;
    /// nil if none of them exists any more.
    package func wait(at endpoint: any Inspecting) async throws(EndpointError) -> (
        queue: QueueID, status: Status
    )? {
        let deadline = ContinuousClock.now + Self.patience
        while true {
            do { try await Task.sleep(for: Self.interval) } catch { throw .cancelled }
            var statuses: [(queue: QueueID, status: Status)] = []
            for id in queues {
                if let queue = try await endpoint.existingQueue(id) {
                    statuses.append((id, try await status(of: queue, at: endpoint)))
                }
            }
            guard let worst = statuses.min(by: { $0.status < $1.status }) else { return nil }
            if worst.status >= .idle, let acking = statuses.first(where: { $0.status == .acking }) { return acking }
            if .now >= deadline { return worst }
        }
    }

    private func status(of queue: QueueInfo, at endpoint: any Inspecting) async throws(EndpointError) -> Status {
        guard let consumers = queue.consumerDetails else { throw .malformed("the queue lists no consumers") }
        // If several workers were closed, one that comes back does not stand for the others.
        guard consumers.count >= oldConsumerCounts[queue.id, default: 0] else { return .missing }
        var statuses: Set<Status> = []
        for name in Set(consumers.compactMap(\.channelDetails?.name)).subtracting(oldChannels).prefix(Self.maxObjects) {
            do throws(EndpointError) {
                let channel = try await endpoint.channel(name: name)
                let withoutAcks: Status = channel.messagesUnacknowledged == 0 ? .idle : .silent
                statuses.insert((channel.messageStats?.ack?.value ?? 0) > 0 ? .acking : withoutAcks)
            } catch .notFound {
                // The channel is not listed yet, or has closed again.
                statuses.insert(.silent)
            }
        }
        return statuses.contains(.silent) ? .silent : statuses.max() ?? .missing
    }
}

extension AckWatch.Status {
    /// The end of the status message about the close.
    package func words(for queue: String) -> String {
        let wait = Figures.age(AckWatch.patience)
        return switch self {
        case .missing: "\(queue) still lacks a consumer after \(wait); restart the worker"
        case .silent: "a new consumer of \(queue) has acked nothing after \(wait); restart the worker"
        case .idle: "\(queue) has a new consumer, which has had nothing to ack yet"
        case .acking: "acks have resumed on \(queue), from a new consumer"
        }
    }
}
