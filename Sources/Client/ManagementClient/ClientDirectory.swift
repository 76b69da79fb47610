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
    /// The minimum pause between two requests for the list of connections.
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

    /// Returns the cached client names by connection name. If one of these connections is missing or the list is old,
    /// this first starts a reload and waits for it for up to ``patience``. No reload starts while another is running,
    /// or during the pause after one.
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

    /// Reloads the names and sets the earliest time for the next reload, which is later after a slow or failed request.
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

    /// Returns the items with the `client` of their `details` filled in, if the client of that connection is known.
    func addingClientNames<Item>(to items: [Item], at details: WritableKeyPath<Item, ChannelDetails?>) async -> [Item] {
        // A consumer's details have the connection's name in `connectionName`. The details of a channel or of a
        // stream's client have it in `name`.
        func connectionName(of item: Item) -> String? {
            item[keyPath: details].flatMap { $0.connectionName ?? $0.name }
        }
        let clientsByConnection = await clientNames(for: items.compactMap(connectionName))
        return items.map { item in
            var item = item
            if let connection = connectionName(of: item), let client = clientsByConnection[connection] {
                item[keyPath: details]?.client = client
            }
            return item
        }
    }

    private func clientNames(for connections: [String]) async -> [String: ClientName] {
        await clients.names(for: connections) { [self] () throws(EndpointError) in
            try await get(
                "/api/connections?columns=name,client_properties", "the list of connections", tag: "monitoring")
        }
    }
}
