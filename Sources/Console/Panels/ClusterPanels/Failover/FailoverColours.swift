import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenReports

extension FailoverWords {
    /// The word and colour for a node's state, shown at the right end of its lane (its row in the timeline). A running
    /// node shows its role in the selected queue. `hasFocus` says whether there is such a queue.
    static func lane(_ lane: NodeLane, hasFocus: Bool) -> (String, ThemeRole) {
        switch lane.state {
        case .crashed, .down: return ("down", .critical)
        case .stopped: return ("stopped", .warning)
        case .draining: return ("draining", .warning)
        case .paused: return ("paused", .critical)
        case .starting, .degraded, .unknown: return (lane.state.rawValue, .warning)
        case .minority, .silent, .cutOff, .stray: return (lane.state.rawValue, .critical)
        case .running: break
        }
        switch lane.phase {
        case .leader: return ("LEADER", .good)
        case .follower: return ("follower", .text)
        case .cutOff: return ("cut off", .critical)
        case .down: return ("down", .critical)
        case .starting: return ("starting", .warning)
        case .minority: return ("minority", .critical)
        case .unknown: return ("unknown", .warning)
        case .other: return (hasFocus ? "up" : "running", .dim)
        }
    }
}

extension NodeLane.Phase {
    /// The character and colour of a lane's cell in this phase.
    var look: (sign: Character, role: ThemeRole) {
        switch self {
        case .leader: ("█", .good)
        case .follower: ("▒", .dim)
        case .other: ("─", .dim)
        case .down: ("×", .critical)
        case .starting: ("+", .warning)
        case .minority: ("!", .critical)
        case .cutOff: ("/", .critical)
        case .unknown: ("?", .dim)
        }
    }
}

extension FailoverTimeline.QueueLine {
    /// A queue that still has no leader after this time is shown as critical.
    private static let criticalLeaderlessTime: Milliseconds = 100

    var outageRole: ThemeRole {
        switch outage {
        case .ended: .warning
        case .lasting: .critical
        case .none: .good
        case .idle, .notMeasured: .dim
        }
    }

    /// The colour of the queue's leadership status. It is good if the queue never lost its leader, and critical if the
    /// queue has no leader now. It is a warning if the leader is unknown, was lost only just now, or is back.
    var leadershipRole: ThemeRole {
        let hasNoLeader = leader == nil && !isLeaderUnknown
        guard let leaderlessTime else {
            if leader != nil { return .good }
            return hasNoLeader ? .critical : .warning
        }
        return hasNoLeader && leaderlessTime.least >= Self.criticalLeaderlessTime ? .critical : .warning
    }
}
