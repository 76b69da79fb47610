import WarrenManagementModel

/// A cache that maps connection names to the names of their clients.
///
/// The management API reports only the connection of a channel or consumer, not its client. Listing connections is
/// expensive on a broker with thousands of them, so the list is reloaded only if a connection is missing or the list is
/// old.
actor ClientDirectory {
    typealias Load = @Sendable () async throws(EndpointError) -> [ConnectionInfo]

    /// How long the list stays valid. A connection's name can be reused by another client at the same address and port.
    private static let lifetime: Duration = .seconds(60)
    /// The minimum pause between two requests.
    private static let shortestPause: Duration = .seconds(1)
    /// The pause between requests is also at least the duration of the last request multiplied by this factor.
    private static let pausePerReplyTime = 20
    /// How long `names(for:load:)` waits for a reload. If the reload takes longer, a later call returns its names.
    private static let patience: Duration = .seconds(1)

    private var names: [String: ClientName] = [:]
    private var loadedAt: ContinuousClock.Instant?
    /// The earliest time for the next request.
    private var notBefore = ContinuousClock.now
    private var isLoading = false

    /// Returns the cached names. Reloads them first if one of these connections is missing or the list is old.
    func names(for connections: [String], load: @escaping Load) async -> [String: ClientName] {
        let isOld = loadedAt.map { $0 + Self.lifetime < .now } ?? true
        let needsReload = connections.contains { isOld || names[$0] == nil }
        guard needsReload, !isLoading, notBefore <= .now else { return names }
        isLoading = true
        let (timerStream, timerContinuation) = AsyncStream<Void>.makeStream()
        let timer = Task {
            try? await Task.sleep(for: Self.patience)
            timerContinuation.finish()
        }
        Task {
            await refresh(load)
            timer.cancel()
        }
        // Wait until the timer expires, or until the finished reload cancels the timer.
        for await _ in timerStream {}
        return names
    }

    private func refresh(_ load: Load) async {
        let start = ContinuousClock.now
        // A failure must not hide the channels and consumers: the screen then shows addresses instead of names.
        let connections = try? await load()
        if let connections {
            names = Dictionary(connections.map { ($0.name, $0.client) }) { first, _ in first }
            loadedAt = start
        }
        let pause =
            connections == nil ? Self.lifetime : max(Self.shortestPause, (.now - start) * Self.pausePerReplyTime)
        notBefore = .now + pause
        isLoading = false
    }
}

extension RemoteEndpoint {
    func addingClientNames(to consumers: [ConsumerInfo]) async -> [ConsumerInfo] {
        await addingClientNames(to: consumers, at: \.channelDetails)
    }

    func addingClientNames(to channels: [ChannelInfo]) async -> [ChannelInfo] {
        await addingClientNames(to: channels, at: \.connectionDetails)
    }

    func addingClientNames<Item>(to items: [Item], at details: WritableKeyPath<Item, ChannelDetails?>) async -> [Item] {
        // The `connection_details` of a channel or of a stream's client have the connection's name in `name`.
        func connection(_ item: Item) -> String? { item[keyPath: details].flatMap { $0.connectionName ?? $0.name } }
        let names = await names(for: items.compactMap(connection))
        return items.map { item in
            var item = item
            if let name = connection(item).flatMap({ names[$0] }) { item[keyPath: details]?.client = name }
            return item
        }
    }

    private func names(for connections: [String]) async -> [String: ClientName] {
        await clients.names(for: connections) { [self] () throws(EndpointError) in
            try await get(
                "/api/connections?columns=name,client_properties", "the list of connections", tag: "monitoring")
        }
    }
}
