import WarrenAMQP
import WarrenManagementModel

@testable import WarrenChanges
@testable import WarrenConsoleApp

/// All objects of a vhost with their counts: as a broker lists them, or as they must be after a change.
struct VhostContents: Equatable, Sendable {
    struct Queue: Equatable, Sendable {
        var ready: Int? = 0
        var unacked: Int? = 0
        var consumers: Int? = 0
        var isExclusive = false
    }

    var queues: [String: Queue] = [:]
    var exchanges: Set<String> = []
    var bindings: Set<BindingInfo> = []
    var policies: Set<PolicyInfo> = []
    /// The users that have a connection, and the queues that each consumes.
    var clients: [String: Set<String>] = [:]

    init(_ topology: RandomTopology) {
        for queue in topology.queues {
            queues[queue.name] = Queue(
                ready: queue.ready, unacked: queue.consumers.values.reduce(0, +), consumers: queue.consumers.count,
                isExclusive: queue.owner != nil)
        }
        exchanges = Set(topology.exchanges.map(\.exchange))
        bindings = Set(topology.bindings)
        for client in topology.clients {
            clients[client] = Set(topology.queues.filter { $0.consumers[client] != nil }.map(\.name))
        }
    }

    /// Reads the queues. The other lists are read only if the queues are as expected, which saves most requests.
    init(_ vhost: String, at endpoint: any Inspecting, expecting expected: VhostContents) async throws {
        self = expected
        queues = Dictionary(
            try await endpoint.reader.queues(in: vhost, with: .statistics).map {
                let queue = Queue(
                    ready: $0.messagesReady, unacked: $0.messagesUnacknowledged, consumers: $0.consumers,
                    isExclusive: $0.exclusive == true)
                return ($0.name, queue)
            }
        ) { $1 }
        guard queues == expected.queues else { return }
        exchanges = Set(
            try await endpoint.reader.exchanges(in: vhost).map(\.name).filter { !$0.isEmpty && !$0.hasPrefix("amq.") })
        bindings = Set(try await endpoint.bindings(.all(vhost: vhost)).filter { !$0.source.isEmpty }.map(\.withoutKey))
        policies = Set(try await endpoint.reader.policies(in: vhost))
        // RabbitMQ may go on listing the consumers of a deleted queue.
        let consumed = Set(queues.filter { $0.value.consumers != 0 }.keys)
        let consumers = try await endpoint.consumers(vhost: vhost).filter { consumed.contains($0.queue?.name ?? "") }
        clients = [:]
        for connection in try await endpoint.reader.connections(in: vhost) {
            let own = consumers.filter { $0.channelDetails?.connectionName == connection.name }
            clients[connection.user ?? ""] = Set(own.compactMap(\.queue?.name))
        }
    }

    mutating func add(_ count: Int, to queue: String) {
        let ready = queues[queue]?.ready ?? 0
        queues[queue]?.ready = ready + count
    }

    /// Removes only the queue and its consumers: its bindings are side effects.
    mutating func remove(queue: String) {
        queues[queue] = nil
        clients = clients.mapValues { $0.subtracting([queue]) }
    }

    /// Does what a dialog has listed.
    mutating func apply(_ effects: SideEffects) {
        for queue in effects.exclusiveQueues + effects.autoDeleteQueues { remove(queue: queue.name) }
        exchanges.subtract(effects.exchanges.map(\.name))
        bindings.subtract(effects.bindings.map(\.withoutKey))
        for (queue, overflow) in effects.overflows { add(-overflow.count, to: queue.name) }
        for (queue, count) in effects.deadLetters { add(count, to: queue.name) }
    }

    /// A line for each object that is not as in other contents.
    func lines(differingFrom other: VhostContents) -> [String] { lines.subtracting(other.lines).sorted() }

    private var lines: Set<String> {
        let parts: [[String]] = [
            queues.map { "queue \($0): \($1)" }, exchanges.map { "exchange \($0)" }, bindings.map { "\($0)" },
            policies.map { "\($0)" }, clients.map { "client \($0) of \($1.sorted())" },
        ]
        return Set(parts.joined())
    }
}

extension BindingInfo {
    /// The binding without the broker's own name for it.
    var withoutKey: BindingInfo {
        var binding = self
        binding.propertiesKey = nil
        return binding
    }
}
