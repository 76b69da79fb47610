import WarrenBasics
import WarrenManagementModel

/// One user opens more and more connections from one host, and leaves them idle. A single reading is enough to detect
/// this, because the broker reports when each connection was opened.
struct ConnectionLeak: ProblemRule {
    static let kind = Problem.Kind.connectionLeak
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.connections]
    static let explains: Set<Problem.Kind> = [.limitReached, .queueLeak]

    /// The fewest connections that can count as a leak. Pools of connections are usually smaller.
    private static let minConnections = 20
    /// The most messages that a channel may publish within the patience and still count as idle.
    private static let maxIdlePublishes = 1

    let user: String?
    let host: String?
    let connections: Int
    let perSecond: Double

    static func find(in facts: Facts) -> [Detection] {
        // Without the list of channels, every connection would look idle.
        guard facts.has(.channels) else { return [] }
        let busyChannels = facts.observed.clients.channels.values.filter { channel in
            let hasConsumers = (channel.info.consumerCount ?? 0) > 0
            return hasConsumers || channel.history.map(\.published).change(over: facts.patience) > maxIdlePublishes
        }
        let busyConnections = Set(busyChannels.compactMap(\.info.connectionName))
        let idleConnections = facts.observed.clients.connections.compactMap { name, connection -> ConnectionInfo? in
            // MQTT and stream clients have no channels, so there is no way to tell whether they are idle.
            let mayHaveChannels = connection.info.protocol?.hasSuffix("0-9-1") ?? true
            return mayHaveChannels && !busyConnections.contains(name) ? connection.info : nil
        }
        guard idleConnections.count >= minConnections else { return [] }
        // Connections that agree in all of these are taken to come from one application.
        let groups = Dictionary(grouping: idleConnections) {
            [$0.vhost, $0.user, $0.peerHost, $0.client.given.map { NamePattern($0)?.text ?? $0 }]
        }
        let largeGroups = groups.values.filter { $0.count >= minConnections }
        return largeGroups.compactMap { detection(of: $0, facts) }
    }

    /// Reports a group of idle connections from one application as a leak, if they were opened one after the other or
    /// the leak is already an open problem; otherwise nil.
    private static func detection(of group: [ConnectionInfo], _ facts: Facts) -> Detection? {
        let wallClockAtTimeZero = facts.wallClock
        let listedAt = wallClockAtTimeZero + (facts.observed.readAt[.connections] ?? 0)
        let ages = group.compactMap(\.connectedAt).map { listedAt - Seconds(milliseconds: $0) }.sorted()
        guard let newestConnection = group.max(by: { ($0.connectedAt ?? 0) < ($1.connectedAt ?? 0) }),
            let oldestAge = ages.last
        else { return nil }
        let subject = subject(of: group, newest: newestConnection)
        let window = leakWindow(ages: ages, oldestAge: oldestAge, facts)
        guard window != nil || facts.isOpen(kind, subject) else { return nil }
        let span = window ?? facts.periods.trend
        let owners = newestConnection.user.map { [BrokerObject(.user, $0)] } ?? []
        let vhost = BrokerObject(.vhost, newestConnection.vhost ?? "")
        let limitedVhosts = facts.isOpen(.limitReached, vhost) ? [vhost] : []
        return Self(
            user: newestConnection.user, host: newestConnection.peerHost, connections: group.count,
            perSecond: Double(ages.count { $0 <= span }) / span
        )
        .detection(
            .warning, subject, with: [Client(newestConnection).object] + owners + limitedVhosts, lasted: oldestAge)
    }

    /// Names a group after the name that the application gave to its connections, or after the pattern of those names
    /// if they differ, or else after their user and host.
    private static func subject(of group: [ConnectionInfo], newest newestConnection: ConnectionInfo) -> BrokerObject {
        let haveSameName = Set(group.map(\.client.given)).count == 1
        let newestName = newestConnection.client.given
        let sharedName = haveSameName ? newestName : newestName.flatMap { NamePattern($0)?.text }
        let userAndHost = "\(newestConnection.user ?? "")@\(newestConnection.peerHost ?? "")"
        return BrokerObject(.connection, sharedName ?? userAndHost, in: newestConnection.vhost ?? "")
    }

    /// The shortest trend period throughout which new connections were opened; nil if there is none. `ages` holds the
    /// connections' ages in ascending order.
    private static func leakWindow(ages: [Seconds], oldestAge: Seconds, _ facts: Facts) -> Seconds? {
        // A leak opens connections in each third of a window, whereas a pool opens them all at once.
        facts.periods.forTrends.first { window in
            let newestAge = ages[0]
            // The thirds are numbered from 0, going back in time from the newest connection.
            func third(of age: Seconds) -> Int { Int(max(0, age - newestAge) * 3 / window) }
            let hasOneInEachThird = (0..<3).allSatisfy { number in ages.contains { third(of: $0) == number } }
            // Allow for the lag, because the broker's statistics may not show the latest connection yet.
            let isStillOpening = newestAge < window / 3 + facts.lag
            return hasOneInEachThird && isStillOpening && oldestAge >= window
        }
    }

    var size: Double { perSecond }
    var summary: String {
        "opens connections and never closes them: \(connections.grouped) idle"
            + (perSecond > 0 ? ", +\(perSecond.perSecond)" : "")
    }

    var figure: String { "\(connections.brief) idle" + perSecond.asRise }
    var evidence: [String] {
        [
            "They belong to the user \(user ?? "–") on \(host ?? "an unknown host"), were opened one after the other, and neither consume nor publish."
        ]
    }
    var outlook: String? { "Each takes memory and a file descriptor, until the broker accepts no more connections." }
    var remedies: [Remedy] {
        [
            Remedy(
                "Make the application reuse one connection. Until then, restart it, or set max-connections for its user."
            )
        ]
    }
}
