import WarrenCluster
import WarrenManagementModel
package import WarrenMonitor

/// Turns successive states of a monitor into moments. Each has only the part of the cluster's log that is new.
struct MomentMaker: Sendable {
    /// The cluster log at the last moment.
    private(set) var lastClusterLog = ClusterLog()
    /// The queues at the last moment.
    private var lastQueues: (items: [QueueInfo], compact: [CompactQueue])?

    mutating func moment(of state: MonitorState) -> Moment {
        let timeline = state.clusterLog.excerpt(since: lastClusterLog)
        let flows = state.clusterLog.flows.excerpt(since: lastClusterLog.flows)
        let items = state.queues.value?.items ?? []
        let earlierQueues = lastQueues?.compact ?? []
        let queues = items == lastQueues?.items ? earlierQueues : CompactQueue.compacting(items, reusing: earlierQueues)
        lastQueues = (items, queues)
        lastClusterLog = state.clusterLog
        return Moment(state: Self.reduced(state), queues: queues, timeline: timeline, flows: flows)
    }

    /// Removes what a moment stores in compact form, or what can be rebuilt from earlier moments. Of the cluster log,
    /// only the precision and the current state of the cluster are kept.
    private static func reduced(_ original: MonitorState) -> MonitorState {
        var state = original
        state.clusterLog = ClusterLog()
        state.clusterLog.precision = original.clusterLog.precision
        state.clusterLog.cluster = original.clusterLog.cluster
        state.history = History()
        state.knowledge = nil
        state.timeline.value = nil
        state.queues.value?.items = []
        // A moment shows only the page of queues that is in `Moment.queues`, so it needs no counts of the others.
        state.counted?.counts.entries = []
        return state
    }
}

extension MonitorState {
    /// Whether the broker has answered anything.
    package var hasData: Bool { overview.value != nil || !cluster.nodes.isEmpty }

    /// Whether a node or the contact with the broker has changed since an earlier state.
    func hasOtherCluster(than earlier: MonitorState) -> Bool {
        earlier.cluster.nodes != cluster.nodes || earlier.status != status
    }
}
