package import WarrenManagementModel
package import WarrenPattern

/// The parts of the screen's content that determine what the monitor requests.
package struct Focus: Hashable, Sendable {
    /// The queues on the screen. On a broker with many queues, only these are read in full at each refresh.
    package var rows: [QueueID]
    /// The filter that the monitor applies to all queues on a broker with many queues; nil for none.
    package var filter: QueueFilter?
    /// The object whose charts are open. The samples that the broker keeps of the object are requested once.
    package var chart: ChartSubject?
    /// Whether the screen needs ``MonitorState/queueUses``.
    package var showsQueueUses = false

    package init(rows: [QueueID] = [], filter: QueueFilter? = nil, chart: ChartSubject? = nil) {
        self.rows = rows
        self.filter = filter
        self.chart = chart
    }
}

/// A filter that the monitor applies to the counts of all queues. Filters are compared by their texts.
package struct QueueFilter: Hashable, Sendable {
    /// The filter as the user typed it.
    package let text: String
    /// Whether a queue has all figures that the filter compares.
    let canJudge: @Sendable (QueueInfo) -> Bool
    let passes: @Sendable (QueueInfo, inout Pattern.Budget) throws -> Bool

    /// Creates a filter. `canJudge` returns whether a queue has all the figures that `passes` compares. `passes` throws
    /// if a pattern exceeds its matching budget.
    package init(
        _ text: String, canJudge: @escaping @Sendable (QueueInfo) -> Bool,
        passes: @escaping @Sendable (QueueInfo, inout Pattern.Budget) throws -> Bool
    ) {
        self.text = text
        self.canJudge = canJudge
        self.passes = passes
    }

    /// Compares only the texts, because the closures cannot be compared.
    package static func == (left: QueueFilter, right: QueueFilter) -> Bool { left.text == right.text }

    package func hash(into hasher: inout Hasher) { hasher.combine(text) }
}
