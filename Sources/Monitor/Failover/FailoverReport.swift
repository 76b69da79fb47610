public import Diagnosis
public import ManagementModel

/// The newest loss as data for other programs: each watched queue with its outage, and what is still safe.
public struct FailoverReport: Hashable, Sendable, Codable {
    /// A watched queue.
    public struct Queue: Hashable, Sendable, Codable {
        /// The queue's vhost.
        public var vhost: String
        /// The queue's name.
        public var name: String
        /// "classic", "quorum" or "mirrored".
        public var type: String
        /// The leader's node; nil while the queue has no leader and serves no clients.
        public var leader: String?
        /// The shortest time that the queue can have been without a leader, milliseconds. Nil if its confirms are
        /// measured, which are more exact, or if the queue did not lose its leader.
        public var leaderlessLeast: Double?
        /// The longest time that the queue can have been without a leader, milliseconds. Nil also while the queue has no
        /// leader.
        public var leaderlessMost: Double?
        /// How long the queue confirmed nothing, milliseconds; nil if no outage is known.
        public var outageMilliseconds: Double?
        /// "ended", "lasting", "none", "idle" or "not_measured".
        public var outage: String

        enum CodingKeys: String, CodingKey {
            case vhost, name, type, leader, outage
            case outageMilliseconds = "outage_ms"
            case leaderlessLeast = "leaderless_ms_least"
            case leaderlessMost = "leaderless_ms_most"
        }
    }

    /// The nodes that do not serve clients now, including nodes that were down before the first poll.
    public var down: [String]
    /// The event that began the newest loss; nil if none was recorded. The first poll cannot show a loss, only the
    /// nodes that are ``down``.
    public var loss: ClusterTimeline.Event?
    /// The precision of the times, milliseconds.
    public var precisionMilliseconds: Double
    /// The watched queues.
    public var queues: [Queue]
    /// What is still safe, in words.
    public var stillSafe: String

    enum CodingKeys: String, CodingKey {
        case down, loss, queues
        case precisionMilliseconds = "precision_ms"
        case stillSafe = "still_safe"
    }

    /// Creates a report of the newest loss in a recording.
    public init(_ recording: ClusterLog) {
        let timeline = FailoverTimeline(recording, width: 1)
        loss = timeline.loss?.cause
        down = recording.nodes.filter(\.isAway).map(\.name)
        precisionMilliseconds = recording.precision
        queues = timeline.queues.map { line in
            let word =
                switch line.outage {
                case .ended: "ended"
                case .lasting: "lasting"
                case .none: "none"
                case .idle: "idle"
                case .notMeasured: "not_measured"
                }
            return Queue(
                vhost: line.id.vhost, name: line.id.name, type: line.type, leader: line.leader,
                leaderlessLeast: line.leaderlessTime?.least, leaderlessMost: line.leaderlessTime?.most,
                outageMilliseconds: line.outage.milliseconds, outage: word)
        }
        stillSafe = StillSafe(recording).sentence
    }
}
