import WarrenBasics
import WarrenClusterPanels
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// Publisher confirms: their rate, how many are awaited, and the clients that publish without them.
struct ConfirmsBox: BoxView {
    /// A client's name that is cut to fewer columns than this cannot be recognised.
    private static let minNameWidth = 12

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
        // If only some of the channels are loaded, say how many the figures cover.
        let scope = page.flatMap { $0.isWhole ? nil : "\(Figures.count($0.itemCount)) channels" }
        // A short box has no line for the publishers without confirms, so the border names them.
        let notePadding = 2
        let note = size.rows < wantedRows ? noConfirmsText(width: size.columns - notePadding) : nil
        return TitledBox("Confirms", count: scope, note: note)
    }

    /// Draws the chart of confirms, with the numbers of waiting and refused publishes below it. A resource alarm does
    /// not show in those numbers, so during an alarm a warning replaces them.
    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        let monitor = state.monitor
        let size = canvas.size
        if let alarm = monitor.blockingAlarm {
            let lines = TextWidth.wrap(
                "A \(alarm.rawValue) alarm blocks all publishers", size.columns, limit: size.rows)
            for (row, line) in lines.enumerated() { canvas.put(line, .warning, column: 0, row: row) }
            let rowsBelowWarning = lines.count..<max(lines.count, size.rows)
            return drawRateChart(rows: rowsBelowWarning, &canvas)
        }
        if let reason = monitor.noRatesReason { return canvas.putEmpty("Unknown: \(reason)") }

        var lines = [counts(width: size.columns)]
        if size.rows >= wantedRows, let summary { lines.append([(usageText(summary, width: size.columns), .dim)]) }
        let chartRows = max(1, size.rows - lines.count)
        drawRateChart(rows: 0..<chartRows, &canvas)
        for (offset, phrases) in lines.enumerated() { canvas.put(phrases, row: chartRows + offset) }
    }

    private func usageText(_ summary: ConfirmSummary, width: Int) -> String {
        if let text = noConfirmsText(width: width) { return text }
        let protocols = state.monitor.problems.uncountedProtocols
        if !protocols.isEmpty { return "\(protocols.listed) not counted" }
        return summary.confirmingChannelCount == 0 ? "no channel uses confirms" : "all publishers use confirms"
    }

    /// Draws the rate of confirms in the given rows: as a chart, or as a line of text if there is only one row.
    private func drawRateChart(rows: Range<Int>, _ canvas: inout Canvas) {
        let stats = state.monitor.overview.value?.messageStats
        // Prefer the broker's total to the sum over the loaded channels. If both are missing, `monitor.rate` gives 0
        // for a counter that RabbitMQ has left out.
        let rate = stats?.confirm?.rate ?? summary?.rate ?? state.monitor.rate(\.confirm)
        // LavinMQ counts confirm frames, and one frame may confirm many publishes.
        let countsFrames = state.monitor.capabilities?.has(.countsConfirmFrames) == true
        let isNarrow = canvas.size.columns < 30
        let confirmsName = isNarrow ? "rate" : "confirmed"
        let name = countsFrames ? "ack frames" : confirmsName
        let channels: [Phrase] = summary.map { [($0.confirmingChannelCount.counting("channel"), .dim)] } ?? []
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
        if state.monitor.ownerOfTotals != nil {
            let explanation = "waiting: needs the monitoring tag"
            return [(explanation.count <= width ? explanation : "waiting: unknown", .dim)]
        }
        guard let summary else { return [(state.monitor.channels.placeholderText ?? "Loading …", .dim)] }
        guard let count = summary.waiting else {
            // Only on LavinMQ is the count missing.
            let explanation = "LavinMQ does not report waiting or nacks"
            return [(explanation.count <= width ? explanation : "waiting: not reported", .dim)]
        }
        let waitingPhrase: Phrase = ("\(Figures.count(count)) waiting", .text)
        let troubles: [Phrase] = [
            summary.overdueChannelCount > 0
                ? (summary.overdueChannelCount.counting("channel") + " late", .warning) : ("0 late", .dim),
            summary.refused > 0 ? ("~\(Figures.perSecond(summary.refused)) nacked", .warning) : ("0 nacked", .dim),
        ]

        let warnings = troubles.filter { $0.role == .warning }
        let allPhrases = [waitingPhrase] + troubles
        let gapBetweenPhrases = 2
        let gapsWidth = gapBetweenPhrases * (allPhrases.count - 1)
        let fits = TextWidth.of(allPhrases.map(\.text).joined()) + gapsWidth <= width
        return fits || warnings.isEmpty ? allPhrases : warnings + [waitingPhrase]
    }

    /// Names the busiest client that publishes without confirms, and counts the other channels, in the longest wording
    /// that fits in `width`. If too little of the name would be left, it only counts. Nil if there is no such client.
    private func noConfirmsText(width: Int) -> String? {
        guard let channels = summary?.channelsWithoutConfirms, let busiestChannel = channels.first else { return nil }
        let label = "no confirms: "
        let name = busiestChannel.connectionDetails?.clientTitle ?? busiestChannel.title
        let moreSuffix = channels.count > 1 ? " +\(channels.count - 1)" : ""
        let rate = Figures.perSecond(channels.reduce(0) { $0 + $1.publishRate })
        let shortName = TextWidth.cutMiddle(name, max(Self.minNameWidth, width - label.count - moreSuffix.count))
        let textsLongestFirst = [
            "\(label)\(name)\(moreSuffix), \(rate)", label + shortName + moreSuffix,
            label + channels.count.counting("channel"),
        ]
        return textsLongestFirst.first { TextWidth.of($0) <= width } ?? "\(label)\(channels.count)"
    }
}
