import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenReports
import WarrenTerminal

/// Shows each queue's unacked deliveries as a share of its consumers' prefetch, and the time since its last ack.
struct UnackedBox: BoxView {
    /// The minimum width, in columns, of the bar that shows how much of the prefetch is in use.
    private static let minMeter = 3
    /// The time since the last ack is shown once it is at least this long.
    private static let minSilence = Duration.seconds(3)

    private let state: any PanelContext
    private let queues: [QueueRow]

    init(_ state: any PanelContext) {
        self.state = state
        queues = state[OverviewPanel.self].dashboard.unacked
    }

    var wantedRows: Int { max(1, queues.count) }
    var targets: [ObjectRef] { queues.map { .queue($0.id) } }
    var isStale: Bool { state.monitor.queues.isStale }
    private var brokerTotal: Int? { state.monitor.total(\.messagesUnacknowledged) { $0.messagesUnacknowledged }?.value }

    /// The total for the title: the broker's total if all vhosts are shown, and otherwise the sum over the chosen
    /// vhost's queues, which is known only if all of them are loaded.
    private var total: String {
        let sum = state.monitor.sumOfRows { $0.messagesUnacknowledged }
        return Figures.count(state.pageRequest.vhost == nil ? brokerTotal : sum)
    }

    /// The height of the chart above the queues: the rows that the queues do not need, or 0 if those are too few.
    private func chartRows(_ size: Size) -> Int {
        let minChartRows = 3
        let spareRows = size.rows - wantedRows
        return spareRows < minChartRows ? 0 : spareRows
    }

    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] { rows(size, from: chartRows(size), selected: selected) }

    /// If the prefetch limits are unknown, the border's note says why. Otherwise it explains a figure such as "10/10",
    /// and counts the queues that do not fit.
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let whyConsumersAreUnknown = state.monitor.wiring.value?.consumersGap
        let more = queues.count > slots.count ? "\((queues.count - slots.count).grouped) more" : nil
        let minColumnsForLongNote = 34
        let reason = whyConsumersAreUnknown.map { size.columns < minColumnsForLongNote ? $0 : "no prefetch: \($0)" }
        let shownIDs = slots.map(\.ref.id)
        let showsPrefetch = queues.contains { $0.prefetch != nil && shownIDs.contains($0.id) }
        let notes = [showsPrefetch ? "held/prefetch" : nil, more].compactMap { $0 }
        return TitledBox(
            "Unacked", count: total, note: reason ?? (notes.isEmpty ? nil : notes.joined(separator: " · ")))
    }

    /// Draws the chart of the broker's unacked messages if there is room, and the queues below it.
    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        let chartHeight = chartRows(canvas.size)
        // The chart always covers the whole broker. Its label says so if the queues are those of one vhost.
        let label = state.pageRequest.vhost == nil ? "unacked" : "all vhosts"
        Plot([state.traffic(label, brokerTotal.map(Double.init), .unacked, \.unacknowledged)], .count).draw(
            in: Rect(canvas.size).top(chartHeight), axis: state.trafficAxis, &canvas)
        guard !slots.isEmpty else {
            return canvas.putEmpty(state.monitor.queues.placeholderText ?? "No unacked messages.", from: chartHeight)
        }
        drawQueues(slots, &canvas)
    }

    /// Draws a line for each queue: its name, a meter of how much of the prefetch is in use, its unacked messages and
    /// the time since the last ack.
    private func drawQueues(_ slots: [Slot], _ canvas: inout Canvas) {
        let width = canvas.size.columns
        let visibleQueues = slots.compactMap { slot in queues.first { $0.id == slot.ref.id } }
        let minWidthForLongWaits = 48
        let waits = visibleQueues.map { silence($0, isWide: width >= minWidthForLongWaits) }
        let countWidth = visibleQueues.widest(\.unackedText)
        let waitWidth = waits.widest { $0 }
        // One blank column follows the name, and another follows the meter.
        let gapsWidth = 2
        let waitWidthWithGap = waitWidth > 0 ? waitWidth + 1 : 0
        let nameAndMeterWidth = width - countWidth - gapsWidth - waitWidthWithGap
        let minMeterWidth = visibleQueues.contains { $0.prefetch != nil } ? Self.minMeter : 0
        let nameWidth = max(1, min(visibleQueues.widest(\.id.name), nameAndMeterWidth - minMeterWidth))
        let meterWidth = nameAndMeterWidth - nameWidth
        let names = TextWidth.cutDistinct(
            visibleQueues.map(\.id.name), nameWidth, among: state[OverviewPanel.self].dashboard.queueNames)
        for (index, row) in visibleQueues.enumerated() {
            let line = slots[index].area.row
            let role: ThemeRole = row.isStalled ? .warning : .text
            canvas.put(names[index], role, column: 0, row: line, cell: nameWidth, alignsRight: false)
            if let prefetch = row.prefetch, meterWidth >= Self.minMeter {
                let share = Double(row.queue.messagesUnacknowledged ?? 0) / Double(prefetch)
                canvas.putMeter(
                    share, row.isStalled ? .warning : .meter, column: nameWidth + 1, row: line,
                    width: meterWidth)
            } else if meterWidth >= "no prefetch".count {
                canvas.put(row.unackedLimit == .unlimited ? "no prefetch" : "", .dim, column: nameWidth + 1, row: line)
            }
            canvas.put(row.unackedText, role, endingAt: nameAndMeterWidth + gapsWidth + countWidth, row: line)
            canvas.put(waits[index], row.isStalled ? .warning : .dim, endingAt: width, row: line)
        }
    }

    /// The time since the last ack, as text. Empty while acks are arriving, or if the broker reports no rates.
    private func silence(_ row: QueueRow, isWide: Bool) -> String {
        guard row.queue.rate(\.ack) != nil else { return "" }
        guard let now = row.points.last?.time, let lastAckTime = row.points.lastAckTime else { return "" }
        guard now - lastAckTime >= Self.minSilence else { return "" }
        // If no ack was seen, `lastAckTime` may just be when the queue was first polled. Prefer the age of the
        // diagnosed stall then, which can predate the start of the console.
        let stall = row.problems.first { [.stuckConsumer, .consumerTimeout].contains($0.kind) }
        let hasAcked = row.points.contains { ($0.ack ?? 0) > 0 }
        let age = hasAcked ? nil : stall?.age(at: state.viewedAt)
        return (isWide ? "no ack " : "") + (age ?? Figures.wholeAge(now - lastAckTime))
    }
}
