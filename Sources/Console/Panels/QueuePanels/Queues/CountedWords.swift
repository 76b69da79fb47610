import WarrenBasics
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenPattern
import WarrenTerminal

/// The notes of the queue list on a broker with very many queues. There the list is built from message counts alone,
/// and full statistics are fetched only for the rows on the screen.
extension CountedQueues {
    /// The minimum panel width, in columns, at which the list's border has room for a long node name.
    private static let wideColumns = 140
    /// The width up to which the note about missing metrics keeps a long node name, in a wide panel.
    private static let maxMissingNoteWidth = 60
    /// The minimum panel width, in columns, at which the border also says "no Prometheus".
    private static let minColumnsForSourceNote = 100
    /// Figures that are older than this many polling intervals are shown as a warning.
    private static let intervalsUntilOld = 3

    /// The notes for the queue list's border: which nodes report no metrics, and how old the visible rows' statistics
    /// are.
    package func summary(_ state: any PanelContext) -> [(String, ThemeRole)] {
        var parts: [(String, ThemeRole)] = []
        if let firstMissing = counts.missing.first {
            let moreSuffix = counts.missing.count > 1 ? " +\(counts.missing.count - 1)" : ""
            // A width of 0 always shortens the node's name.
            let maxWidth = state.panelSize.columns >= Self.wideColumns ? Self.maxMissingNoteWidth : 0
            parts.append((state.nodeNames.fit("no metrics: \(firstMissing.node)\(moreSuffix)", maxWidth), .warning))
        }
        let readTimes = state.queuesOnScreen.compactMap { readAt[$0] }
        guard let oldestReadTime = readTimes.min() else { return parts }
        let age = max(.zero, state.viewedAt - oldestReadTime)
        let pollingInterval = max(state.monitor.interval, PollingLimits.minRemoteListInterval)
        let isOld = age > pollingInterval * Self.intervalsUntilOld
        let role: ThemeRole = isOld ? .warning : .dim
        switch counts.source {
        case .prometheus: parts.append(("rates \(Figures.age(age)) old", role))
        case .management:
            parts.append(("rows \(Figures.age(age)) old", role))
            if state.panelSize.columns >= Self.minColumnsForSourceNote { parts.append(("no Prometheus", .dim)) }
        }
        return parts
    }

    /// Tells the user why some message counts do not come from Prometheus, and that they are refreshed less often. Nil
    /// if Prometheus provides them all.
    var missingCountsNote: String? {
        if case .management(let reason) = counts.source {
            return "The sort order is refreshed less often without Prometheus (\(reason))."
        }
        return counts.missing.first?.sentence
    }

    /// The totals of all queues that pass the filter.
    package var totals: String { "ready \(Figures.count(ready))  unacked \(Figures.count(unacknowledged))" }
}

extension QueueCounts.Missing {
    /// Tells the user which node is missing, and how its queues are counted instead.
    var sentence: String {
        "\(node) does not report metrics (\(reason)). Its queues are counted every "
            + "\(Figures.age(QueueCounts.missingNodesInterval))."
    }
}

extension MonitorState {
    /// Whether only the message counts of a listed queue are known, because its full statistics were not fetched yet.
    package func hasOnlyCounts(of id: QueueID) -> Bool {
        guard let counted else { return false }
        return counted.readAt[id] == nil
    }

    /// Whether the list has all queues with all their figures.
    var hasAllQueues: Bool {
        guard let page = queues.value, counted == nil else { return false }
        return page.itemCount >= page.totalCount
    }

    /// Whether the lists, and everything else that the queues' rows are built from, are the same as in `old`.
    package func hasSameLists(as old: MonitorState) -> Bool {
        history.queueUpdates == old.history.queueUpdates && queues.sampledAt == old.queues.sampledAt
            && pendingPurges == old.pendingPurges && listedQueues == old.listedQueues
            && queues.value == old.queues.value
            && queue.value?.id == old.queue.value?.id
            && queue.value?.consumerDetails == old.queue.value?.consumerDetails
            && exchanges == old.exchanges && channels == old.channels && queueUses == old.queueUses
            && problems.revision == old.problems.revision && self.wiring.value == old.wiring.value
    }

    /// When the oldest counts in the list of queues were read.
    var queuesCountedAt: Duration? {
        // The queues of a node that reports no metrics are counted less often, so their counts may be that much older.
        let hasNodesWithoutMetrics = counted?.counts.missing.isEmpty == false
        return queues.sampledAt.map { hasNodesWithoutMetrics ? $0 - QueueCounts.missingNodesInterval : $0 }
    }
}
