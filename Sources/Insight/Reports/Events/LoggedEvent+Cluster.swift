import WarrenCluster
package import WarrenManagementModel
import WarrenMonitor
package import WarrenRecording

extension LoggedEvent {
    init(_ event: ClusterTimeline.Event, in monitor: MonitorState) {
        let log = monitor.clusterLog
        self.init(
            time: log.wallClock(at: event.at), kind: event.loggedKind, level: event.level, subject: event.subject,
            text: event.words, vhost: event.vhost.flatMap(monitor.vhostToName), topic: event.topic(in: log))
    }
}

extension LoggedEvent.Topic {
    static let partitionKey = "partition"

    static func key(ofNode name: String) -> String { "node \(name)" }
    static func key(ofOutage queue: QueueID) -> String { "outage \(queue.vhost.debugDescription) \(queue.name)" }
}

extension ClusterTimeline.Event {
    /// The outage that the event begins or ends; nil if it does neither.
    fileprivate func topic(in log: ClusterLog) -> LoggedEvent.Topic? {
        typealias Topic = LoggedEvent.Topic
        let time = log.wallClock(at: at)
        if let queue {
            let id = QueueID(vhost: vhost ?? "", name: queue)
            let ends = [.leaderElected, .promoted, .available].contains(kind)
            guard !id.isOfProbe,
                ends || [.leaderLost, .unavailable].contains(kind) || (kind == .observed && level == .critical)
            else { return nil }
            return Topic(.queueOutage, key: Topic.key(ofOutage: id), since: time, until: ends ? time : nil)
        }
        guard !node.isEmpty else { return nil }
        var topic = Topic(.nodeOutage, key: Topic.key(ofNode: node), since: time)
        switch kind {
        case .nodeDown, .observed:
            guard state != .unknown else { return nil }
            if state == .running { topic.until = time } else { topic.headline = (state ?? .down).pastHeadline }
        case .minority: topic.headline = NodeState.minority.pastHeadline
        case .drained: topic.headline = NodeState.draining.pastHeadline
        case .cut: topic.headline = "A link was cut"
        case .nodeServing, .healed, .removed: topic.until = time
        case .restarted:
            topic = Topic(
                .nodeOutage, key: topic.key, headline: "Node restarted", since: log.wallClock(at: earliest), until: time
            )
        default: return nil
        }
        return topic
    }
}

extension NodeState {
    fileprivate var pastHeadline: String {
        switch self {
        case .minority: "Node had no majority"
        case .draining: "Node was in maintenance"
        case .crashed: "Node crashed"
        default: "Node was \(rawValue)"
        }
    }
    /// How serious the state is. A planned stop is a warning, because the cluster tolerates one failure fewer
    /// meanwhile.
    package var level: LoggedEvent.Level {
        switch self {
        case .running: .plain
        case .draining, .stopped, .starting, .degraded, .unknown: .warning
        case .minority, .paused, .crashed, .down, .silent, .cutOff, .stray: .critical
        }
    }
}

extension ClusterTimeline.Event {
    /// The kind under which the event is logged: `leader` if it is about a queue, `node` if it is about a node, and
    /// otherwise `console`.
    fileprivate var loggedKind: LoggedEvent.Kind {
        if queue != nil { return .leader }
        return node.isEmpty ? .console : .node
    }

    /// Whether it is a failure, a recovery or neither.
    package var level: LoggedEvent.Level {
        switch kind {
        case .nodeDown: state?.level ?? .critical
        case .minority, .cut, .unavailable, .dataLost, .split: .critical
        case .leaderLost, .mirrorLost, .confined, .drained, .restarted: .warning
        case .nodeServing, .healed, .leaderElected, .promoted, .available, .caughtUp: .good
        case .nodeUp, .joined, .removed: .plain
        case .observed: state?.level ?? .critical
        }
    }
}
