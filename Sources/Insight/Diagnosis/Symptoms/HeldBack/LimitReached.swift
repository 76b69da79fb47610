import WarrenBasics
import WarrenManagementModel

/// A virtual host, a user or a connection has as many connections, queues or channels as it may have, so the broker
/// refuses more.
struct LimitReached: ProblemRule {
    static let kind = Problem.Kind.limitReached
    static let layer = Layer.symptom(.heldBack)
    static let needs: [Source] = [.limits, .connections]
    static let explains: Set<Problem.Kind> = [.clientRefused, .connectionChurn]

    /// A `channel_max` below this is ignored. A client that negotiates such a low limit has asked for exactly the
    /// channels it needs, so reaching the limit is no problem.
    private static let minReportedChannelMax = 10

    /// The name of the limit: "max-connections", "max-queues", "max-channels" or "channel_max".
    let name: String
    let limit: Int

    static func find(in facts: Facts) -> [Detection] {
        let observed = facts.observed
        let connections = observed.clients.connections.values.map(\.info)
        // How many queues, channels or connections count against a limit. `owner` gives a connection's vhost or user.
        func usage(_ limit: LimitInfo, of owner: (ConnectionInfo) -> String?) -> Int {
            if limit.name == LimitInfo.queues {
                return observed.queues.ids.count { $0.vhost.exact == limit.owner.exact }
            }
            let ownedConnections = connections.filter { owner($0).exact == limit.owner.exact }
            return limit.name == LimitInfo.channels
                ? ownedConnections.reduce(0) { $0 + $1.channels.asCount } : ownedConnections.count
        }
        // Ignore limits of 0, which an operator sets on purpose to block a vhost or a user.
        let reachedVhostLimits = observed.limits.vhosts.filter { $0.value > 0 && usage($0, of: \.vhost) >= $0.value }
        let reachedUserLimits = observed.limits.users.filter { $0.value > 0 && usage($0, of: \.user) >= $0.value }
        let vhostLimits = reachedVhostLimits.map { limit in (limit, BrokerObject(.vhost, limit.owner)) }
        let userLimits = reachedUserLimits.map { limit in (limit, BrokerObject(.user, limit.owner)) }
        let fullConnections = connections.filter { connection in
            let channelMax = connection.channelMax ?? 0
            let openChannels = connection.channels ?? 0
            return channelMax >= minReportedChannelMax && openChannels >= channelMax
        }
        let connectionLimits = fullConnections.map {
            (LimitInfo(owner: $0.name, name: "channel_max", value: $0.channelMax ?? 0), Client($0).object)
        }
        return (vhostLimits + userLimits + connectionLimits).map { limit, subject in
            Self(name: limit.name, limit: limit.value).detection(.warning, subject, lasted: 0)
        }
    }

    private var noun: String {
        switch name {
        case LimitInfo.queues: "queue"
        case LimitInfo.connections: "connection"
        default: "channel"
        }
    }

    var summary: String { "has reached its limit of \(limit.counting(noun)), so new ones are refused" }

    var figure: String { "at most \(limit.brief(noun))" }
    var evidence: [String] { ["\(name) is \(limit.grouped), and that many are open."] }
    var remedies: [Remedy] { [Remedy("Raise \(name), or remove the \(noun)s that are not needed.")] }
}
