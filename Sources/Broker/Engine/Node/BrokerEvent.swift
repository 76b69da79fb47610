/// A broker event that becomes one line of the log. The log counts equal events instead of repeating them. An event
/// contains neither a port nor a time, because these would make repeats differ. Names chosen by clients are included
/// unchanged. Passwords are never included.
package enum BrokerEvent: Hashable, Sendable {
    package enum Level: Sendable {
        /// Normal operation.
        case info
        /// A problem of one client or one part of the broker.
        case warning
        /// Service is lost until an operator restores it.
        case error
    }

    /// A login was refused, over AMQP or HTTP.
    case loginRefused(user: String, address: String)
    case connectionClosed(user: String, address: String, reason: String)
    /// The broker closed a channel because of its client.
    case channelClosed(user: String, address: String, reason: String)
    /// A user or a permission was set or removed. The first value describes it. `by` is the user of the management API
    /// who made the change, or nil if this process made it.
    case accessChanged(String, isRemoved: Bool, by: String?)
    /// Publishers are blocked (with a reason) or may continue (nil).
    case publishersBlocked(reason: String?)
    /// A quorum queue with the `at-least-once` dead-letter strategy is keeping a dead letter, because no target queue
    /// accepts it.
    case keepsDeadLetters(queue: String, vhost: String)
    /// A policy's pattern could not be evaluated for a queue or an exchange, so the safest settings apply to it.
    case policyInDoubt(String, cause: String)
    /// This node leads the cluster's metadata from now on.
    case leadsMetadata
    /// This node leads a quorum queue from now on.
    case leadsQueue(name: String, vhost: String)
    /// Another node went down, or came back up.
    case node(name: String, isUp: Bool)
    /// This node has started serving clients again (true), or has lost the majority and closed its clients' connections
    /// (false).
    case serves(Bool)

    package var level: Level {
        switch self {
        case .loginRefused, .connectionClosed, .channelClosed, .keepsDeadLetters, .publishersBlocked(.some),
            .node(_, false):
            .warning
        case .accessChanged, .publishersBlocked(nil), .leadsMetadata, .leadsQueue, .node(_, true), .serves(true): .info
        case .policyInDoubt, .serves(false): .error
        }
    }

    package var text: String {
        switch self {
        case .loginRefused(let user, let address): "refused to log in '\(user)' from \(address)"
        case .connectionClosed(let user, let address, let reason) where user.isEmpty:
            "closed a connection from \(address): \(reason)"
        case .connectionClosed(let user, let address, let reason):
            "closed a connection of '\(user)' from \(address): \(reason)"
        case .channelClosed(let user, let address, let reason):
            "closed a channel of '\(user)' from \(address): \(reason)"
        case .accessChanged(let what, let isRemoved, let user):
            "\(what) was \(isRemoved ? "removed" : "set")\(Self.attribution(to: user))"
        case .publishersBlocked(let reason?): "publishers are blocked: \(reason)"
        case .publishersBlocked(nil): "publishers go on"
        case .keepsDeadLetters(let name, let vhost):
            "queue '\(name)' in vhost '\(vhost)' keeps its dead letters: no queue is bound for the first, or that queue is full"
        case .policyInDoubt(let object, let cause):
            "\(object) has the safest settings, because it cannot decide on \(cause)"
        case .leadsMetadata: "leads the cluster's metadata"
        case .leadsQueue(let name, let vhost): "leads the quorum queue '\(name)' in vhost '\(vhost)'"
        case .node(let name, let isUp): isUp ? "\(name) is up" : "\(name) is down"
        case .serves(let isServing):
            isServing ? "serves clients" : "serves nobody: it does not reach more than half of all nodes"
        }
    }

    /// The end of a log line that names the user who made a change; empty if this process made it.
    private static func attribution(to user: String?) -> String {
        guard let user else { return "" }
        return " by '\(user)'"
    }
}

extension Node {
    /// Hands an event to the log.
    func report(_ event: BrokerEvent) { configuration.report(event, configuration.name) }
}

extension Connection {
    /// The client's address without the port.
    var address: String { peer.lastIndex(of: ":").map { String(peer[..<$0]) } ?? peer }

    /// Logs why the broker closes the connection. A relay is not logged here, because the node that its client is
    /// connected to does that. A shutdown of the broker is not logged, because it is not a client's error.
    func reportClose(_ reason: String) {
        guard !isRelay, !node.isShuttingDown, phase != .closing, phase != .closed else { return }
        node.report(.connectionClosed(user: user, address: address, reason: reason))
    }
}
