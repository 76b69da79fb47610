import Synchronization
import WarrenManagementModel

/// A cache that maps connection names to the names of their clients.
///
/// The management API reports only the connection of a channel or consumer, not its client. Listing connections is
/// expensive on a broker with thousands of them, so the cache learns from every list that is read anyway, and asks only
/// for what is still missing.
actor ClientDirectory {
    /// Reads some connections. It may read all of them instead, and then says so.
    typealias Load = @Sendable ([String]) async throws(EndpointError) -> (connections: [ConnectionInfo], areAll: Bool)

    /// How long a name is trusted. Another client can reuse a connection's name, at the same address and port.
    private static let lifetime: Duration = .seconds(120)
    /// The pause between two requests is at least a second, and this many times as long as the last one took.
    private static let shortestPause: Duration = .seconds(1)
    private static let pausePerReplyTime = 100
    private static let pauseAfterFailure: Duration = .seconds(60)
    /// How long `names(for:load:)` waits for a request. If it takes longer, a later call returns its names.
    private static let patience: Duration = .seconds(1)

    private(set) var names: [String: (client: ClientName, at: ContinuousClock.Instant)] = [:]
    /// The earliest time for the next request.
    private var notBefore = ContinuousClock.now
    private var isLoading = false

    /// Remembers the clients of some connections. If these are all connections, any others are forgotten.
    func learn(_ connections: [ConnectionInfo], areAll: Bool) {
        let now = ContinuousClock.now
        names = areAll ? [:] : names.filter { now - $0.value.at < Self.lifetime * 2 }
        for connection in connections { names[connection.name] = (connection.client, now) }
    }

    /// Requests those of the connections that are missing or old, and waits for them for up to ``patience``. No
    /// request starts while another is running, or during the pause after one.
    func complete(_ connections: [String], load: @escaping Load) async {
        let now = ContinuousClock.now
        let missing = connections.filter { name in names[name].map { now - $0.at > Self.lifetime } ?? true }
        guard !missing.isEmpty, !isLoading, notBefore <= now else { return }
        isLoading = true
        await Task { await refresh(missing.distinctNames, load) }.wait(atMost: Self.patience)
    }

    private func refresh(_ missing: [String], _ load: Load) async {
        defer { isLoading = false }
        let start = ContinuousClock.now
        // A failure must not hide the channels and consumers: the screen then shows addresses instead of names.
        guard let answer = try? await load(missing) else {
            notBefore = .now + Self.pauseAfterFailure
            return
        }
        learn(answer.connections, areAll: answer.areAll)
        notBefore = .now + min(max(Self.shortestPause, (.now - start) * Self.pausePerReplyTime), Self.lifetime)
    }
}

extension RemoteEndpoint {
    /// Reading one connection costs RabbitMQ about as much as this many in a list.
    private static let listedPerSingleConnection = 100

    func addingClientNames(to consumers: [ConsumerInfo]) async -> [ConsumerInfo] {
        await addingClientNames(to: consumers, at: \.channelDetails)
    }

    func addingClientNames(to channels: [ChannelInfo]) async -> [ChannelInfo] {
        await addingClientNames(to: channels, at: \.connectionDetails)
    }

    /// Returns the items with the `client` of their `details` filled in, if the client of that connection is known.
    /// Unless `mayAsk` is false, unknown connections are requested.
    func addingClientNames<Item>(
        to items: [Item], at details: WritableKeyPath<Item, ChannelDetails?>, mayAsk: Bool = true
    ) async -> [Item] {
        // A consumer's details have the connection's name in `connectionName`. The details of a channel or of a
        // stream's client have it in `name`.
        func connectionName(of item: Item) -> String? {
            item[keyPath: details].flatMap { $0.connectionName ?? $0.name }
        }
        if mayAsk { await clients.complete(items.compactMap(connectionName), load: connections(named:)) }
        let clientsByConnection = await clients.names
        return items.map { item in
            var item = item
            if let connection = connectionName(of: item), let client = clientsByConnection[connection]?.client {
                item[keyPath: details]?.client = client
            }
            return item
        }
    }

    /// Reads the connections one by one if that costs the broker less than its whole list.
    private func connections(named names: [String]) async throws(EndpointError) -> (
        connections: [ConnectionInfo], areAll: Bool
    ) {
        let total = recent.withLock { $0.overview?.objectTotals.connections } ?? 0
        guard names.count * Self.listedPerSingleConnection < total else {
            let path = "/api/connections?columns=name,client_properties"
            return (try await get(path, "the list of connections", tag: "monitoring"), true)
        }
        var connections: [ConnectionInfo] = []
        for name in names {
            do throws(EndpointError) {
                connections.append(
                    try await get("/api/connections/\(name.percentEncoded)", "connection '\(name)'", tag: "monitoring"))
            } catch .notFound {
                // It has just closed.
            }
        }
        return (connections, false)
    }
}
