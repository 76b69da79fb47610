import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

extension MonitorState {
    /// Whether the timeline covers every watched queue, or the request for it has failed.
    private var hasWholeTimeline: Bool {
        if timeline.error != nil { return true }
        return timeline.value != nil && watched.allSatisfy { id in clusterLog.queues.contains { $0.id == id } }
    }

    /// Whether the leaders of all watched queues are known, or the request for them has failed.
    private var hasLeadership: Bool {
        if watched.isEmpty || leadership.error != nil { return true }
        return leadership.value != nil && leadershipRequestedFor == watched
    }

    /// Whether there is nothing left to wait for: each of `resources`, and of those that every panel needs, has an
    /// answer or an error, or is not requested from this broker.
    package func isComplete(for resources: Set<Resource>) -> Bool {
        resources.union([.overview, .nodes, .vhosts]).allSatisfy { resource in
            // A broker that records no timeline gets one that is built from the polled leaders, so wait for those
            // instead.
            if resource == .timeline { return recordsTimeline ? hasWholeTimeline : hasLeadership }
            // The leaders are awaited only as part of the timeline.
            if resource == .leadership { return true }
            let sample = self[outlineOf: resource]
            let isRequested = capabilities.map { resource.isRequested(from: $0, isSmall: isSmallBroker) } ?? true
            return !isRequested || sample.value != nil || sample.error != nil
        }
    }
}
