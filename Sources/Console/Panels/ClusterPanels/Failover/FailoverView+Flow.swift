import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// Drawing what went into and out of the queues of a remote broker, and explaining their outages.
extension FailoverView {
    static let unobservedSign: Character = "·"
    /// Bars are scaled so that a queue's median rate reaches this share of a row. A burst after a pause would
    /// otherwise flatten all other bars.
    private static let medianHeight = 0.6

    /// The names and types, which leave room for "in" and "out" on their right.
    static func flowLabels(of rows: [FailoverPanel.Row], _ layout: FailoverLayout) -> [(name: String, type: String)] {
        let names = TextWidth.cutDistinct(rows.map(\.id.name), layout.label.count - " in".count)
        return zip(names, rows).map { ($0, TextWidth.cutEnd($1.type, layout.label.count - " out".count)) }
    }

    /// Draws a queue's publishes in `row`, and its finished messages and the time without a delivery in the next row.
    static func drawFlow(
        _ flow: FlowLine, of queue: FailoverTimeline.QueueLine, _ timeline: FailoverTimeline, _ layout: FailoverLayout,
        _ state: any PanelContext, row: Int, _ canvas: inout Canvas
    ) {
        let rates = (flow.published + flow.finished).compactMap { $0 }.filter { $0 > 0 }.sorted()
        let top = (rates.dropFirst(rates.count / 2).first ?? 1) / medianHeight
        let pastCells = flow.published.indices.filter { timeline.window.time(of: $0) < timeline.now }
        let leaderlessCells = pastCells.filter { queue.leaderless[$0] == true }
        let charts: [(label: String, rates: [Double?], role: ThemeRole, pausedCells: [Int])] = [
            ("in", flow.published, .publish, []), ("out", flow.finished, .deliver, flow.pausedCells),
        ]
        let (text, role) = deliveryStatus(of: queue)
        for (line, chart) in zip(row..., charts) {
            let area = Rect(column: layout.cells.lowerBound, row: line, columns: layout.cells.count, rows: 1)
            canvas.put(chart.label, .dim, endingAt: layout.label.upperBound, row: line)
            FilledChart(chart.rates, chart.role, top: top).draw(in: area, &canvas)
            fillCells(pastCells.filter { chart.rates[$0] == nil }, unobservedSign, .dim, in: area, &canvas)
            fillCells(chart.pausedCells, gapSign(state.glyphs), .warning, in: area, &canvas)
            fillCells(
                leaderlessCells, "×", queue.wasDown || queue.isInMinority ? .critical : .warning, in: area, &canvas)
        }
        canvas.put(text, role, endingAt: layout.words.upperBound, row: row + 1)
    }

    private static func deliveryStatus(of queue: FailoverTimeline.QueueLine) -> Phrase {
        switch queue.flow?.delivery {
        case .paused(let pause): (FailoverWords.length(of: pause), pause.isOver ? .warning : .critical)
        case _ where queue.wasDown || queue.isInMinority: (queue.leader == nil ? "down" : "was down", .critical)
        case .moving: ("under \(FailoverWords.shortestPause)", .good)
        case .silent(let length): ("no traffic \(Figures.wholeAge(.milliseconds(length.count)))", .warning)
        case .waiting: ("waited", .text)
        case .idle: ("idle", .dim)
        case .notMeasured: ("not measured", .dim)
        case .unknown, nil: ("unknown", .warning)
        }
    }

    /// Sentences about the side on which queues are available, and about why they paused; nil if there are none. Of
    /// the causes of several pauses, that of the selected queue is preferred, and then that of the worst.
    static func explanation(_ timeline: FailoverTimeline, _ state: any PanelContext) -> String? {
        let log = state.failover.recording(state.monitor)
        var sentences = sideSentences(timeline, log.cluster)
        let causes = (timeline.queues.filter { $0.id == timeline.focus } + timeline.queues).compactMap { queue in
            queue.flow?.pause.flatMap { FailoverWords.cause(of: $0, in: log, on: state.clock) }.map {
                "\(queue.id.name): \($0)"
            }
        }
        sentences += causes.prefix(1)
        let reconnected = timeline.queues.filter(\.waitedForClient).map(\.id.name)
        if !timeline.isLive, !reconnected.isEmpty {
            sentences.append("\(reconnected.listed) stayed up, and waited for a client that was reconnecting.")
        }
        return sentences.isEmpty ? nil : state.nodeNames.shortened(sentences.joined(separator: " "))
    }

    private static func sideSentences(_ timeline: FailoverTimeline, _ cluster: Cluster) -> [String] {
        var sentences = timeline.queues.compactMap(\.smallSide).uniqued().map { side in
            let names = timeline.queues.filter { $0.smallSide == side }.map(\.id.name).listed
            guard cluster.nodes.contains(where: \.isApart) else {
                return "\(names): only \(side) could serve clients during the partition."
            }
            return "\(names): available only through \(side); no other node has the new messages."
        }
        if let largeSide = cluster.sides.last {
            let names = timeline.queues.filter { $0.smallSide == nil && largeSide.contains($0.leader ?? "") }.map(
                \.id.name)
            if !names.isEmpty { sentences.append("\(names.listed): available through \(largeSide.listed).") }
        }
        return sentences
    }
}
