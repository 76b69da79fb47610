import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The answer to "why?": the evidence for a problem, what will happen, what can be done, and a chart.
struct WhyView {
    private static let chartRows = 5...14
    private static let maxListedEffects = 100
    private static let maxListedApplications = 5
    /// A box has an upper and a lower border.
    private static let borderRows = 2
    /// The columns that the text cannot use: a border and a blank column on each side, and the indent of a row.
    private static let marginColumns = 6
    private static let minWrapWidth = 10
    private static let maxParagraphLines = 20

    private(set) var detail = ObjectDetail()
    private let state: any PanelContext
    private var box: TitledBox
    private var chart: Chart?

    /// Builds the view for a row of the Diagnosis panel: a problem, or something that was not checked. Returns nil if
    /// the problem has ended.
    init?(_ ref: ObjectRef, _ state: any PanelContext) {
        self.state = state
        detail.needsWholeWidth = true
        guard let line = state.problem(at: ref) else {
            guard let gap = state.verdict.notChecked.first(where: { $0.ref == ref }) else { return nil }
            box = TitledBox("Not checked: \(gap.subject)", isFocused: true)
            add("\(gap.reason.capitalizedFirst). A problem there would go unnoticed.")
            if let advice = gap.advice { add(advice.capitalizedFirst + ".") }
            return
        }
        let problem = line.problem
        let since =
            "since \(state.clock.time(state.monitor.wallClock + problem.begin))"
            + (problem.isBeginKnown ? "" : " or earlier")
        box = TitledBox(
            "\(line.severity.sign) \(problem.title)",
            count: problem.subject.vhost.isEmpty ? nil : "in " + problem.subject.vhost, note: since,
            isFocused: true, titleRole: line.severity.role)
        chart = problem.chart
        addExplanation(of: line)
        addRemedies(of: line)
    }

    /// Adds the problem's summary, its cause, the evidence, its effects and what will happen next.
    private mutating func addExplanation(of line: Verdict.Line) {
        let problem = line.problem
        let cause = problem.cause
        add(
            problem.summary.capitalizedFirst(unless: cause.clients.map(\.name)) + ".", line.severity.role,
            opens: problem.target)
        if let parent = state.monitor.problems.open.first(where: { $0.key == problem.parent }) {
            add("Caused by " + parent.sentence, opens: parent.ref)
        }
        addApplications(of: line)
        detail.head("EVIDENCE")
        for sentence in cause.evidence { add(sentence) }
        let changes = line.problems.flatMap(\.precedingChanges).uniqued(on: \.number).sorted { $0.seenAt < $1.seenAt }
        if !changes.isEmpty { detail.head("CHANGES JUST BEFORE") }
        for change in changes {
            add("\(state.clock.time(state.monitor.wallClock + change.seenAt)) \(change.name): \(change.text).")
        }
        if !line.effects.isEmpty { detail.head("EFFECTS") }
        for effect in line.effects.prefix(Self.maxListedEffects) {
            add(effect.sentence, effect.severity.role, opens: effect.ref)
        }
        if let outlook = cause.outlook {
            detail.head("WHAT WILL HAPPEN")
            add(outlook)
        }
    }

    private mutating func addApplications(of line: Verdict.Line) {
        let applications = line.problem.applications
        guard !applications.isEmpty else { return }
        detail.head(applications.count == 1 ? "APPLICATION" : "APPLICATIONS")
        for application in applications.prefix(Self.maxListedApplications) { add(application) }
        let hiddenCount = applications.count - Self.maxListedApplications
        if hiddenCount > 0 { add("and \(hiddenCount.grouped) more", .dim) }
    }

    /// Adds what the user can do. The last entry offers to mute or unmute the problem.
    private mutating func addRemedies(of line: Verdict.Line) {
        detail.head("WHAT YOU CAN DO")
        for remedy in line.remedies { add(remedy.text, key: remedy.action?.action) }
        if !state.isSnapshot { add("Copy this problem as text, to send it to a colleague.", key: .copy) }
        if let muteEnd = state.muting.mutedUntil(line.problem) {
            let duration = muteEnd.isFinite ? "until \(state.clock.dayAndTime(muteEnd))" : "permanently"
            add("Unmute this problem; it is muted \(duration).", key: .mute)
        } else {
            add("Mute this problem, unless it gets worse.", key: .mute)
        }
    }

    /// Adds a paragraph, wrapped to the panel's width. If `opens` is given, the first line links to that object.
    private mutating func add(_ text: String, _ role: ThemeRole = .text, opens: ObjectRef? = nil) {
        let lines = wrap(text, indent: 0)
        let link = opens.map { ObjectDetail.Link(opens: $0) }
        detail.lines += lines.enumerated().map { index, line in .row(line, role, index == 0 ? link : nil) }
    }

    /// Adds a remedy. It is preceded by the shortcut key of `action` if that is available, and otherwise by a bullet.
    private mutating func add(_ text: String, key action: Action?) {
        var key = "·"
        if let action, !state.isSnapshot, state.refusal(of: action) == nil { key = state.keyName(of: action) }
        let minKeyWidth = 2
        let indent = max(minKeyWidth, TextWidth.of(key)) + 1
        let lines = wrap(text, indent: indent)
        detail.lines += lines.enumerated().map { index, line in
            .row(TextWidth.padRight(index == 0 ? key : "", indent) + line, .text, nil)
        }
    }

    /// Breaks a paragraph into lines that fit in the box after `indent` columns.
    private func wrap(_ text: String, indent: Int) -> [String] {
        let width = state.panelSize.columns - Self.marginColumns - indent
        return TextWidth.wrap(text, max(Self.minWrapWidth, width), limit: Self.maxParagraphLines)
    }

    /// The height of the chart, in rows. It is 0 if the text, which takes priority, leaves too little room.
    private var chartHeight: Int {
        let room = state.panelSize.rows - detail.lines.count - Self.borderRows
        guard chart != nil, room >= Self.chartRows.lowerBound else { return 0 }
        return min(room, Self.chartRows.upperBound)
    }

    /// How many lines of the text are on the screen.
    var textRows: Int { max(1, min(state.panelSize.rows - Self.borderRows, detail.lines.count)) }

    /// Draws the scrollable text in a box, and the chart below it if there is room.
    func draw(_ canvas: inout Canvas) {
        var box = box
        let area = Rect(canvas.size).top(chartHeight == 0 ? canvas.size.rows : textRows + Self.borderRows)
        let firstLine = state.list.detail.top(height: textRows, count: detail.lines.count)
        let linesBelow = detail.lines.count - firstLine - textRows
        if linesBelow > 0 {
            box.note = "\(linesBelow) more"
            box.noteRole = .key
        }
        box.drawBorder(in: area, &canvas)
        let selectedLine = state.isSnapshot ? nil : state.list.detail.line
        ObjectDetailView.draw(
            detail, [firstLine..<detail.lines.count], selected: selectedLine, state, in: TitledBox.inside(area), &canvas
        )
        drawChart(below: area, &canvas)
    }

    private func drawChart(below area: Rect, _ canvas: inout Canvas) {
        guard let chart, chartHeight > 0 else { return }
        let line = Plot.Line(chart.figure.rawValue, chart.values.last ?? nil, chart.figure.role) { count in
            // Stretch or thin out the values to the number of points that the plot requests.
            (0..<count).map { chart.values.isEmpty ? nil : chart.values[$0 * chart.values.count / count] }
        }
        // `TimeAxis` asks for labels as if the chart were one minute long. Scale each age to the chart's real length.
        let axis = TimeAxis(span: .minute, marks: []) { age in
            let shareOfSpan = age / ChartSpan.minute.length
            let realAge = (chart.end - chart.start) * shareOfSpan
            return state.clock.time(state.monitor.wallClock + chart.end - realAge)
        }
        let plot = Plot([line], chart.figure.unit)
        // A flat line needs only one row inside the box.
        let height = plot.isConstant ? 1 + Self.borderRows : chartHeight
        let chartArea = Rect(column: 0, row: area.rows, columns: area.columns, rows: height)
        canvas.draw(TitledBox("History"), in: chartArea) { plot.draw(in: Rect($0.size), axis: axis, &$0) }
    }
}

extension Chart.Figure {
    fileprivate var unit: ChartUnit {
        if isRate { return .perSecond }
        return isBytes ? .bytes : .count
    }

    fileprivate var role: ThemeRole {
        switch self {
        case .memory, .freeDisk, .descriptors: .meter
        case .ready, .lag, .queues, .channels: .depth
        case .unacked, .uncommitted: .unacked
        case .acks: .ack
        case .publishes, .unroutable, .losses, .refusals: .publish
        case .redeliveries: .deliver
        }
    }
}

extension String {
    /// The string with its first letter capitalised, unless it begins with one of `names`, whose case must be kept.
    fileprivate func capitalizedFirst(unless names: [String]) -> String {
        names.contains(where: hasPrefix) ? self : capitalizedFirst
    }
}
