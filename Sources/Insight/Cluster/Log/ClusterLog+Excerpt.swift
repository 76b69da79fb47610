package import WarrenManagementModel

extension ClusterLog {
    /// An excerpt repeats this many of the confirm buckets that the previous excerpt ended with, because their counts
    /// may have been incomplete then.
    private static let repeatedBuckets = 10.0

    /// What the log has gained since an earlier state. Merging all excerpts reproduces the log.
    package func excerpt(since earlier: ClusterLog) -> ClusterTimeline {
        let earlierEvents = Set(earlier.events)
        var excerpt = ClusterTimeline(
            now: now, wallClock: wallClock, nodes: nodes.map { .init(name: $0.name, state: $0.state) },
            events: events.filter { !earlierEvents.contains($0) },
            clients: clients)
        excerpt.queues = queues.map { Self.excerpt(of: $0, since: earlier) }
        return excerpt
    }

    /// The state of a queue, with the confirms that the earlier log lacks.
    private static func excerpt(of queue: Queue, since earlier: ClusterLog) -> ClusterTimeline.Queue {
        var queueExcerpt = ClusterTimeline.Queue(
            vhost: queue.id.vhost, name: queue.id.name, type: queue.type, leader: queue.leader,
            members: queue.members, online: queue.online)
        queueExcerpt.leaderlessAt = queue.leaderlessAt
        guard let track = queue.track else { return queueExcerpt }
        let earlierEnd = earlier.queues.first { $0.id == queue.id }?.track?.end
        let repeatFrom = earlierEnd.map { $0 - ConfirmTrack.width * Self.repeatedBuckets }
        // An excerpt's confirms must be consecutive. So start after the last bucket that was not recorded, or that is
        // from before `repeatFrom`.
        let lastSkipped = track.buckets.indices.last { index in
            track.buckets[index] == nil || track.time(of: index) < (repeatFrom ?? -.infinity)
        }
        let firstBucket = lastSkipped.map { $0 + 1 } ?? 0
        queueExcerpt.start = track.time(of: firstBucket)
        queueExcerpt.confirms = track.buckets[firstBucket...].compactMap { $0 }
        return queueExcerpt
    }
}
