import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// Lists the queues that have problems or backlogs, followed by the busiest ones.
struct QueuesBox: BoxView {
    /// The number of values that the sparkline in the TREND column shows at its minimum width.
    private static let trendPoints = 16

    /// From this panel width on, the rate out and the consumers are always shown, like the rate in.
    private static let minColumnsForRates = 110

    private let state: any PanelContext
    private let queues: [QueueRow]

    init(_ state: any PanelContext) {
        self.state = state
        queues = state[OverviewPanel.self].dashboard.queues
    }

    /// The width that the box needs for its border, the longest queue name and the most important numeric columns.
    /// It includes the trend if the Exchanges box can spare the room.
    var wantedColumns: Int {
        let borderWidth = 4
        let maxNameWidth = 48
        let nameWidth = min(state[OverviewPanel.self].dashboard.longestName, maxNameWidth)
        let numbersWidth = alwaysShowsRates ? 43 : 21
        let width = borderWidth + nameWidth + numbersWidth
        let trendWidth = 10
        let maxWidth = state.panelSize.columns - DashboardLayout.minExchangesWidth
        return alwaysShowsRates && width + trendWidth <= maxWidth ? width + trendWidth : width
    }
    private var alwaysShowsRates: Bool { state.panelSize.columns >= Self.minColumnsForRates }
    var wantedRows: Int { 1 + queues.count }
    var targets: [ObjectRef] { state[OverviewPanel.self].dashboard.queueTargets }
    var isStale: Bool { state.monitor.queues.isStale }

    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { rows(size, from: 1, selected: selected) }

    /// If the broker has too many queues to load them all, the border's note says how the listed ones were chosen.
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let monitor = state.monitor
        let foldedCount = state[OverviewPanel.self].dashboard.foldedCount
        let count = monitor.queues.value.map { Figures.part(slots.count, of: $0.totalCount - foldedCount) }
        let foldNote = foldedCount == 0 ? nil : "and \(foldedCount.grouped) for retries and dead letters"
        var note = monitor.hidden(from: .queues) ?? foldNote
        let hasOnlyCountsOfAllQueues = monitor.counted != nil
        if hasOnlyCountsOfAllQueues {
            let rankingAge = state[OverviewPanel.self].ranking.rankedAt.map { Figures.wholeAge(state.viewedAt - $0) }
            note = rankingAge.map { "the worst, and the busiest \($0) ago" } ?? "the worst; not ranked by rate"
        } else if let page = monitor.queues.value, !page.isWhole {
            note = "the worst and busiest of \(page.itemCount.grouped) loaded"
        }
        return TitledBox("Queues", count: count, note: note)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        guard !queues.isEmpty else {
            let hint =
                state.refusal(of: .declareQueue) == nil ? " \(state.keyName(of: .declareQueue)) declares one." : ""
            return canvas.putEmpty(state.monitor.queues.placeholderText ?? state.monitor.emptyText(.queues) + hint)
        }
        let visibleQueues = slots.compactMap { slot in queues.first { $0.id == slot.ref.id } }
        let columns = columns(for: visibleQueues)
        let vhosts = state.monitor.showsVhost ? visibleQueues.map(\.id.vhost) : []
        BoxColumn.drawTable(
            visibleQueues, columns, vhosts: vhosts, among: state[OverviewPanel.self].dashboard.queueNames, &canvas
        ) { row in
            if row.severityWithFamily > .info { return (row.id.name, row.severityWithFamily.role) }
            let isIdle = (row.queue.messages ?? 0) == 0 && (row.inRate ?? 0) == 0
            return (row.id.name, isIdle ? .dim : .text)
        }
    }

    /// The table's columns. The trend is left out if no visible queue has changed enough to be worth a sparkline.
    private func columns(for visibleQueues: [QueueRow]) -> [BoxColumn<QueueRow>] {
        /// The total of folded queues. The column is left out if they are all empty.
        func folded(_ head: String, priority: Int, _ members: @escaping (QueueFamily) -> [QueueRow]) -> [BoxColumn<
            QueueRow
        >] {
            func queues(in row: QueueRow) -> [QueueRow] { row.family.map(members) ?? [] }
            let holdsAny = visibleQueues.flatMap(queues).contains { $0.queue.messagesReady != 0 }
            let column = BoxColumn<QueueRow>.number(head, priority: priority) {
                (queues(in: $0).totalReadyText, queues(in: $0).problemRole ?? .text)
            }
            return holdsAny ? [column] : []
        }
        let needsConsumers = alwaysShowsRates || visibleQueues.contains(where: \.lacksConsumer)
        var columns: [BoxColumn<QueueRow>] = [
            .number("READY", priority: 0) { ($0.readyText, $0.isPurgePending ? .stale : $0.severity.role) },
            BoxColumn("TREND", width: 8, priority: 3) { row, area, canvas in
                canvas.putTrend(
                    row.trend(endingAt: state.viewedAt), row.isProblem ? row.severity.role : .depth, in: area)
            },
            .number("AGE", priority: 1) { ($0.ageText, $0.waitsTooLong ? .warning : .text) },
            .text("FORECAST", priority: 4) { ($0.outlook.text, $0.outlookRole) },
            .number("IN/s", priority: 0) { (Figures.rate($0.inRate), .text) },
            .number("OUT/s", priority: alwaysShowsRates ? 0 : 2) { (Figures.rate($0.outRate), .text) },
            .number("UNACKED", priority: 8) {
                (Figures.count($0.queue.messagesUnacknowledged), $0.isStalled ? .warning : .text)
            },
            .number("CONS", priority: needsConsumers ? 0 : 1) {
                (Figures.count($0.queue.consumers), $0.lacksConsumer ? .warning : .text)
            },
        ]
        columns += folded("RETRY", priority: 7, \.retries) + folded("DEAD", priority: 0, \.deadLetters)
        columns.append(.text("TYPE", priority: 9) { ($0.queue.shownType?.rawValue ?? "", .dim) })
        let trendIndex = 1
        columns[trendIndex].grows = true
        let hasTrend = visibleQueues.contains { row in
            let sampleTrend = row.trend(endingAt: state.viewedAt)
            let samples = sampleTrend(Self.trendPoints)
            return ChartUnit.count.isWorthTrend(samples)
        }
        if !hasTrend { columns.remove(at: trendIndex) }
        return columns
    }
}
