import NIOHTTP1
import Synchronization
package import WarrenManagementModel

/// Workarounds for RabbitMQ with `management.disable_stats` or `management_agent.disable_metrics_collector`. With these
/// settings, its usual replies lack the message counts of queues and the alarms of nodes. Without the collector, it
/// also lists no connections.
extension RemoteEndpoint {
    /// How long the settings of the listed queues, such as their policies, are cached.
    private static let settingsLifetime: Duration = .seconds(30)
    /// The maximum number of users for which connections are listed, because each user takes one request.
    private static let maxUsers = 50

    /// How long to wait before failed statistics are requested again. The wait is needed because the broker logs a
    /// crash report for each failure.
    private static let statisticsRetry: Duration = .seconds(20)

    /// How long a failed request for statistics is remembered. This exceeds the longest polling interval, so that the
    /// failure is not forgotten between two refreshes.
    private static let failureLifetime: Duration = .seconds(90)

    /// The kinds of request that can be repeated without statistics if RabbitMQ's statistics database fails.
    enum Statistics { case overview, nodes, queues }

    /// Whether the last request for these statistics failed, and did so within ``failureLifetime``.
    func didStatisticsFail(for statistics: Statistics) -> Bool {
        guard let failedAt = failedStatistics.withLock({ $0[statistics] }) else { return false }
        return .now - failedAt < Self.failureLifetime
    }

    /// Whether queues must be read without statistics, although those are switched on.
    var areStatisticsFailing: Bool { didStatisticsFail(for: .overview) || didStatisticsFail(for: .queues) }

    static func query(withStatistics: Bool) -> String { withStatistics ? "" : "?disable_stats=true" }

    /// Calls `read` with statistics, and again without them if the broker answers with status 500. After such a
    /// failure, this kind of statistics is not requested for ``statisticsRetry``.
    func readWithFallback<Value>(
        _ statistics: Statistics, _ read: (_ withStatistics: Bool) async throws(EndpointError) -> Value
    ) async throws(EndpointError) -> Value {
        if let failedAt = failedStatistics.withLock({ $0[statistics] }), .now - failedAt < Self.statisticsRetry {
            return try await read(false)
        }
        do throws(EndpointError) {
            let value = try await read(true)
            failedStatistics.withLock { $0[statistics] = nil }
            return value
        } catch .server(status: 500, _) {
            let value = try await read(false)
            failedStatistics.withLock { $0[statistics] = .now }
            return value
        }
    }

    /// Whether the last overview reported that statistics are disabled.
    var areStatisticsOff: Bool { recent.withLock { $0.overview?.statisticsDisabled == true } }

    /// Adds the message counts to a single queue that was read without statistics.
    func addCounts(to queue: inout QueueInfo, title: String) async throws(EndpointError) {
        let counted: QueueInfo? =
            mayBeLedElsewhere(queue)
            ? try await countsOfLeader(of: queue.id)
            : try await getObject(Self.path("queues", queue.id) + Self.countsQuery, title) as QueueInfo
        queue.setCounts(from: counted)
    }

    /// Completes a page of queues that was read with message counts but without statistics. In RabbitMQ 4.3.6, such a
    /// page lacks the policies of classic queues, the members of streams, and the queues whose node is down.
    func addSettings(to page: inout Page<QueueInfo>, of request: QueuePageRequest) async throws(EndpointError) {
        var queues = page.items
        let vhost = request.vhost
        let pageIDs = Set(queues.map(\.id))
        let isCompleteList = page.isWhole && request.nameFilter.isEmpty
        let settings = try await queueSettings(in: vhost, allQueueIDs: isCompleteList ? pageIDs : nil)
        for index in queues.indices where queues[index].effectivePolicyDefinition == nil {
            guard let queueSettings = settings[queues[index].id] else { continue }
            queues[index].effectivePolicyDefinition = queueSettings.effectivePolicyDefinition
            queues[index].operatorPolicy = queueSettings.operatorPolicy
            queues[index].members = queues[index].members ?? queueSettings.members
        }
        // A queue that has settings but is missing from the complete list is on a node that is down.
        if isCompleteList { queues += settings.values.filter { !pageIDs.contains($0.id) }.sorted { $0.id < $1.id } }
        // `replacingItems` does not carry this flag over.
        let isUnsorted = page.isUnsorted
        page = page.replacingItems(by: queues)
        page.isUnsorted = isUnsorted
    }

    /// The settings of a vhost's queues, from the cache if it is recent. `allQueueIDs` lists all queues that were just
    /// reported, or is nil if that list was partial. If a cached queue is not among them, the settings are reloaded to
    /// find out whether it was deleted or its node is down.
    private func queueSettings(in vhost: String?, allQueueIDs: Set<QueueID>?) async throws(EndpointError)
        -> [QueueID: QueueInfo]
    {
        if let cache = recent.withLock({ $0.settings }), cache.vhost.exact == vhost.exact,
            .now - cache.at < Self.settingsLifetime
        {
            guard let allQueueIDs else { return cache.queues }
            if cache.queues.keys.allSatisfy(allQueueIDs.contains) { return cache.queues }
        }
        let queues = try await reader.noting(ListGaps()).queues(in: vhost)
        let freshSettings = Dictionary(queues.map { ($0.id, $0) }, uniquingKeysWith: { _, last in last })
        recent.withLock { $0.settings = (freshSettings, vhost, .now) }
        return freshSettings
    }

    /// Fills in the alarms of the running nodes from the health check. If the broker has no such check, the alarms stay
    /// unknown.
    func addAlarms(to nodes: inout [NodeInfo]) async throws(EndpointError) {
        guard let alarms = try await alarms() else { return }
        for index in nodes.indices where nodes[index].running != false { nodes[index].setAlarms(from: alarms) }
    }

    /// Lists the nodes that have an alarm (`GET /api/health/checks/alarms`).
    /// - Throws: `notFound` if the broker has no such check.
    package func alarmedNodes() async throws(EndpointError) -> [NodeInfo] {
        guard let alarms = try await alarms() else { throw .notFound("the health check for alarms") }
        return Set(alarms.map(\.node)).sorted().map { name in
            var node = NodeInfo(name: name)
            node.setAlarms(from: alarms)
            return node
        }
    }

    /// The alarms that the health check reports; nil if the broker has no such check, or if the check fails without
    /// naming an alarm.
    private func alarms() async throws(EndpointError) -> [AlarmCheck.Alarm]? {
        var request = HTTPTransport.Request(
            method: .GET, path: "/api/health/checks/alarms", resource: "the alarms", tagNeeded: "management")
        // The health check answers 503 if there is an alarm, and lists the alarms in the body.
        request.answeringStatus = 503
        do throws(EndpointError) {
            let check: AlarmCheck = try HTTPTransport.decode(try await perform(request), what: request.resource)
            return check.status == "ok" ? [] : check.alarms
        } catch .notFound {
            return nil
        }
    }

    /// The connections that the broker tracks to enforce user limits, with only their names, vhosts, users and nodes.
    /// They are requested per user. Only an administrator may list the users, so anyone else sees only their own
    /// connections.
    func trackedConnections() async throws(EndpointError) -> [ConnectionInfo] {
        guard let user = try await capabilities().user else { return [] }
        var users = [Named(name: user.name)]
        if user.has(.administrator) { users = try await get("/api/users", "the list of users", tag: "administrator") }
        guard users.count <= Self.maxUsers else {
            throw .refused(
                "the list of connections",
                reason: "its statistics are off, and its \(users.count) users are too many to query one by one")
        }
        var connections: [ConnectionInfo] = []
        for user in users { connections += try await self.connections(ofUser: user.name) }
        return connections
    }
}

private struct Named: Decodable {
    let name: String
}

/// The answer of `/api/health/checks/alarms`.
private struct AlarmCheck: Decodable {
    struct Alarm: Decodable {
        let node: String
        let resource: String
    }

    let status: String
    let alarms: [Alarm]?
}

extension NodeInfo {
    fileprivate mutating func setAlarms(from alarms: [AlarmCheck.Alarm]) {
        let resources = alarms.filter { $0.node == name }.map(\.resource)
        // RabbitMQ 3.10 calls the disk resource "disk", and 4.3 calls it "disk space".
        memAlarm = resources.contains("memory")
        diskFreeAlarm = resources.contains { $0.hasPrefix("disk") }
    }
}
