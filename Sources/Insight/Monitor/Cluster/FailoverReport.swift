import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel

/// The newest incident as data for other programs: each watched queue with its outage, and what is still safe.
package struct FailoverReport: Hashable, Sendable, Codable {
    package struct Queue: Hashable, Sendable, Codable {
        package var vhost: String
        package var name: String
        /// "classic", "quorum" or "mirrored".
        package var type: QueueType
        /// The leader's node; nil while the queue has no leader and serves no clients.
        package var leader: String?
        /// The shortest time that the queue can have been without a leader. Nil if the queue did not lose its leader,
        /// or if its confirms are measured, because they give a more exact outage.
        package var leaderlessLeast: Milliseconds?
        /// The longest time that the queue can have been without a leader. Nil if ``leaderlessLeast`` is nil, and while
        /// the queue still has no leader.
        package var leaderlessMost: Milliseconds?
        /// How long the queue confirmed nothing; nil if no outage is known.
        package var outageMilliseconds: Milliseconds?
        /// "ended", "lasting", "none", "idle" or "not_measured".
        package var outage: String
        /// "paused", "moving", "waiting", "idle" or "unknown"; nil if its confirms are measured instead.
        package var delivery: String?
        /// For how long its messages were seen to wait without a delivery; nil unless it paused.
        package var pauseMilliseconds: Milliseconds?

        enum CodingKeys: String, CodingKey {
            case vhost, name, type, leader, outage, delivery
            case pauseMilliseconds = "no_delivery_ms"
            case outageMilliseconds = "outage_ms"
            case leaderlessLeast = "leaderless_ms_least"
            case leaderlessMost = "leaderless_ms_most"
        }
    }

    /// The nodes that do not serve clients now, including nodes that were down before the first poll.
    package var down: [String]
    /// The event that began the newest incident; nil if none was recorded. The first poll cannot show an incident, only
    /// the nodes that are ``down``.
    package var incident: ClusterTimeline.Event?
    /// The precision of the times.
    package var precisionMilliseconds: Milliseconds
    /// The watched queues.
    package var queues: [Queue]
    /// A sentence that says whether a majority of the nodes is up, and which queues one more failure would stop.
    package var stillSafe: String

    enum CodingKeys: String, CodingKey {
        case down, queues
        case incident = "loss"
        case precisionMilliseconds = "precision_ms"
        case stillSafe = "still_safe"
    }

    /// Creates a report of the newest incident that a monitor has seen.
    package init(_ state: MonitorState) {
        let recording = state.clusterLog
        let timeline = FailoverTimeline(recording, width: 1)
        incident = timeline.incident?.cause
        down = recording.nodes.filter(\.isAway).map(\.name)
        precisionMilliseconds = recording.precision
        queues = timeline.queues.map { line in
            let outageName =
                switch line.outage {
                case .ended: "ended"
                case .lasting: "lasting"
                case .none: "none"
                case .idle: "idle"
                case .notMeasured: "not_measured"
                }
            let deliveryName: String? =
                switch line.flow?.delivery {
                case .paused: "paused"
                case .moving: "moving"
                case .silent: "no_traffic"
                case .waiting: "waiting"
                case .idle: "idle"
                case .notMeasured: "not_measured"
                case .unknown: "unknown"
                case nil: nil
                }
            return Queue(
                vhost: line.id.vhost, name: line.id.name, type: line.type, leader: line.leader,
                leaderlessLeast: line.leaderlessTime?.least, leaderlessMost: line.leaderlessTime?.most,
                outageMilliseconds: line.outage.milliseconds, outage: outageName, delivery: deliveryName,
                pauseMilliseconds: line.flow?.pause?.length)
        }
        stillSafe = state.stillSafe.sentence
    }
}
