import WarrenDiagnosis
import WarrenManagementModel

extension MonitorState {
    /// Whether the timeline covers every watched queue, or was refused.
    private var hasWholeTimeline: Bool {
        if timeline.error != nil { return true }
        return timeline.value != nil && watched.allSatisfy { id in clusterLog.queues.contains { $0.id == id } }
    }

    /// Whether the leaders of all watched queues are known, or were refused.
    private var hasLeadership: Bool {
        if watched.isEmpty || leadership.error != nil { return true }
        return leadership.value != nil && leadershipRequestedFor == watched
    }

    /// Whether everything a panel shows has been answered, or refused.
    package func isComplete(for resources: Set<Resource>) -> Bool {
        resources.union([.overview, .nodes, .queues, .vhosts]).allSatisfy { resource in
            if resource == .timeline { return recordsTimeline ? hasWholeTimeline : hasLeadership }
            guard resource != .leadership else { return true }
            let sample = self[outlineOf: resource]
            let isUnsupported = capabilities.map(resource.isSupported) == false
            return isUnsupported || sample.value != nil || sample.error != nil
        }
    }
}
