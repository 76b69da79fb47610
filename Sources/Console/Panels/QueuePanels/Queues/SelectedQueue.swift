import WarrenBasics
import WarrenConsoleKit
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit

extension PanelContext {
    /// The selected or open queue.
    var targetQueue: QueueID? { target(as: ObjectRef.queue) }

    /// The latest data on the open or selected queue. It comes from the list, or from the request for that single queue
    /// if that is newer or the queue is not listed.
    var knownQueue: QueueInfo? {
        guard let id = targetQueue, var queue = latestInfo(of: id) else { return nil }
        queue.updateMembers(from: replicas(of: id))
        return queue
    }

    /// ``knownQueue`` with its problems.
    var targetRow: QueueRow? { knownQueue.map { QueueRow($0, QueueContext(self)) } }

    /// The description of ``knownQueue``.
    var targetWords: RowDescription? { targetRow.map { RowDescription($0, replicas: replicas(of: $0.id)) } }

    /// The status that each member of a quorum queue reports. Empty unless the queue's detail view is open.
    private func replicas(of id: QueueID) -> [ReplicaStatus] {
        monitor.detail.value.flatMap { $0.target == .quorumQueue(id) ? $0.replicas : nil } ?? []
    }

    /// The selected queue or stream. It is requested individually, because the list of queues does not include
    /// consumers. The overview's first row keeps changing, so it is left out if the list has all that its actions check.
    var queueToRead: QueueID? {
        guard let id = targetQueue ?? targetStream else { return nil }
        guard panelType.hasDefaultTarget(self) else { return id }
        let isListedInFull = queues.loaded.contains { $0.ref.id == id } && !monitor.hasOnlyCounts(of: id)
        return isListedInFull ? nil : id
    }

    /// The queues that the Queues panel shows: the open queue, or else the visible rows.
    package var queuesOnScreen: [QueueID] {
        guard panel == .queues else { return [] }
        let height = listLayout.rowCount
        if let openQueue = list.opened { return [openQueue.id] }
        return list.rows.dropFirst(list.top(height: height)).prefix(height).map(\.ref.id)
    }

    /// The latest data on a queue, which comes either from its row in the list or from the request for that queue
    /// alone. The row is preferred only if it is newer and has full statistics.
    private func latestInfo(of id: QueueID) -> QueueInfo? {
        // The selected row needs no search.
        let row = queues.selection?.id == id ? queues.selectedRow : queues.rows.first { $0.ref.id == id }
        guard let detail = monitor.queue.value, detail.id == id else {
            if let row { return row.queue }
            // The overview also shows queues that the list has filtered out, or has on another page. A queue that is
            // opened by name may be folded into another row.
            guard panel == .overview || queues.opened?.id == id else { return nil }
            return queues.loaded.first { $0.ref.id == id }?.queue ?? monitor.counted?.offPage.first { $0.id == id }
        }
        if monitor.hasOnlyCounts(of: id) { return detail }
        if let row, let (listSampledAt, detailSampledAt) = both(monitor.queues.sampledAt, monitor.queue.sampledAt),
            listSampledAt > detailSampledAt
        {
            return row.queue
        }
        return detail
    }
}

extension QueueInfo {
    /// Updates the members from their own reports, because RabbitMQ (4.3.6) goes on naming a member as the
    /// leader after it has been removed.
    fileprivate mutating func updateMembers(from replicas: [ReplicaStatus]) {
        guard !replicas.isEmpty else { return }
        self.members = replicas.map(\.node)
        self.online = self.online?.filter { node in replicas.contains { $0.node == node && $0.isUp } }
        self.leader = replicas.first { $0.state == "leader" }?.node ?? self.leader
    }
}

extension PanelContext {
    /// The queues with problems, from all pages. Nil unless "only problems" is on and the broker has so many queues
    /// that the list is built from their message counts alone.
    var troubledQueues: Page<QueueInfo>? {
        guard queues.problemsOnly, let counted = monitor.counted, let page = monitor.queues.value else { return nil }
        let loadedByID = Dictionary((counted.offPage + page.items).map { ($0.id, $0) }) { $1 }
        let troubledEntries = counted.counts.entries.filter { !problems[.queue($0.id)].isEmpty }
        guard !counted.counts.entries.isEmpty else { return nil }
        // A queue that has not been read in full is built from its counts.
        return Page(whole: troubledEntries.map { loadedByID[$0.id] ?? QueueInfo($0) })
    }
}
