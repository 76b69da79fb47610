import WarrenBasics
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// Publisher confirms: their rate, how many are awaited, and the clients that publish without them.
struct ConfirmsBox: BoxView {
    private let state: any PanelContext
    private let summary: ConfirmSummary?
    let wantedRows = 3

    init(_ state: any PanelContext) {
        self.state = state
        summary = ConfirmSummary(state.monitor)
    }

    var isStale: Bool { state.monitor.channels.isStale }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let page = state.monitor.channels.value
        let scope = page.flatMap { $0.isWhole ? nil : "\(Figures.count($0.itemCount)) channels" }
        return TitledBox("Confirms", count: scope, note: size.rows < 3 ? noConfirmsText(width: size.columns - 2) : nil)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        let monitor = state.monitor
        let size = canvas.size
        if let alarm = monitor.blockingAlarm {
            let lines = TextWidth.wrap(
                "A \(alarm.rawValue) alarm blocks all publishers", size.columns, limit: size.rows)
            for (row, line) in lines.enumerated() { canvas.put(line, .warning, column: 0, row: row) }
            return drawCharts(rows: lines.count..<max(lines.count, size.rows), &canvas)
        }
        if let gap = monitor.noRatesReason { return canvas.putEmpty("Unknown: \(gap)") }

        var lines = [counts(width: size.columns)]
        if size.rows >= 3, let summary { lines.append([(usageText(summary, width: size.columns), .dim)]) }
        let chartRows = max(1, size.rows - lines.count)
        drawCharts(rows: 0..<chartRows, &canvas)
        for (line, phrases) in lines.enumerated() { canvas.put(phrases, row: chartRows + line) }
    }

    /// Says whether the publishers use confirms.
    private func usageText(_ summary: ConfirmSummary, width: Int) -> String {
        if summary.channelsWithoutConfirms.isEmpty, summary.confirming == 0 { return "no channel uses confirms" }
        return noConfirmsText(width: width) ?? "all publishers use confirms"
    }

    private func drawCharts(rows: Range<Int>, _ canvas: inout Canvas) {
        let stats = state.monitor.overview.value?.messageStats
        let rate = stats?.confirm?.rate ?? summary?.rate ?? state.monitor.rate(\.confirm)
        let countsFrames = state.monitor.capabilities?.product == .lavinMQ
        let confirmsName = canvas.size.columns < 30 ? "rate" : "confirmed"
        let name = countsFrames ? "ack frames" : confirmsName
        let channels: [Phrase] = summary.map { [($0.confirming.counting("channel"), .dim)] } ?? []
        let plot = Plot([state.traffic(name, rate, .confirm, \.confirm)], .perSecond, remarks: channels)
        let area = Rect(column: 0, row: rows.lowerBound, columns: canvas.size.columns, rows: rows.count)
        if rows.count == 1 {
            Plot.list([plot], in: area, &canvas)
        } else {
            plot.draw(in: area, axis: state.trafficAxis, &canvas)
        }
    }

    /// The counts of publishes that await a confirm, channels whose confirms are late, and refused publishes. If they
    /// do not all fit, the warnings come first.
    private func counts(width: Int) -> [Phrase] {
        guard let summary else { return [(state.monitor.channels.placeholderText ?? "Loading …", .dim)] }
        guard let count = summary.waiting else {
            return [(width < 40 ? "waiting: not reported" : "LavinMQ does not report waiting or nacks", .dim)]
        }
        let waitingPhrase: Phrase = ("\(Figures.count(count)) waiting", .text)
        let troubles: [Phrase] = [
            summary.overdueChannelCount > 0
                ? (summary.overdueChannelCount.counting("channel") + " late", .warning) : ("0 late", .dim),
            summary.refused > 0 ? ("~\(Figures.perSecond(summary.refused)) refused", .warning) : ("0 refused", .dim),
        ]

        let warnings = troubles.filter { $0.role == .warning }
        let allPhrases = [waitingPhrase] + troubles
        let gapsWidth = 4
        let fits = TextWidth.of(allPhrases.map(\.text).joined()) + gapsWidth <= width
        return fits || warnings.isEmpty ? allPhrases : warnings + [waitingPhrase]
    }

    /// The clients that publish without confirms; nil if there are none.
    private func noConfirmsText(width: Int) -> String? {
        guard let channels = summary?.channelsWithoutConfirms, let busiestChannel = channels.first else { return nil }
        let name = busiestChannel.connectionDetails?.clientTitle ?? busiestChannel.title
        let moreSuffix = channels.count > 1 ? " +\(channels.count - 1)" : ""
        let rate = Figures.perSecond(channels.reduce(0) { $0 + $1.publishRate })
        var textsLongestFirst = ["no confirms: \(name)\(moreSuffix), \(rate)", "no confirms: \(name)\(moreSuffix)"]
        if channels.count > 1 {
            textsLongestFirst += ["\(channels.count) without confirms", "no confirms: \(channels.count)"]
        }

        return textsLongestFirst.first { TextWidth.of($0) <= width }
            ?? "no confirms: " + TextWidth.cutMiddle(name, max(1, width - 13 - moreSuffix.count)) + moreSuffix
    }
}
