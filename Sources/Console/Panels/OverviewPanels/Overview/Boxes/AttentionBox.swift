import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports
import WarrenTerminal

/// The overview's list of problems. Each root cause gets a line with its description, its age and the key that fixes
/// it. Its effects are listed below it if there is room.
struct AttentionBox: BoxView {
    /// Identifies the line after the problems, which sums up notes, muted problems and what was not checked.
    static let remarksLine = ObjectRef(.diagnosis, ObjectID(vhost: "", name: ""))
    /// Identifies the last line, which counts the audit's critical findings.
    static let audit = ObjectRef(.audit, ObjectID(vhost: "", name: ""))
    /// An audit that is older than this is shown with its age.
    private static let oldAudit = Duration.seconds(90)
    /// The minimum width for a problem's summary beside its name. With less room, each problem gets two lines.
    private static let minSummaryWidth = 54
    /// The minimum width at which a summary on a line of its own is indented.
    private static let widthForIndent = 100

    private let state: any PanelContext
    /// The root causes, each with its effects.
    private let lines: [Verdict.Line]
    /// The lines above the problems that explain why the figures are old.
    private let endpointErrorLines: [String]
    /// The number of lines for each problem, 1 or 2, not counting the line of its effects.
    private let problemHeight: Int

    /// Collects the problems, and decides whether each gets one line or two.
    init(_ state: any PanelContext) {
        let width = state.panelSize.columns - 4
        self.state = state
        lines = state.problems.causes
        endpointErrorLines = state.problem.map { TextWidth.wrap($0, width - 2, limit: 3) } ?? []
        // A name is never cut to make room for the summary. Beside a long name, the summary moves to a second line.
        let nameWidth = lines.prefix(4).widest(\.problem.title)
        let hasSpareRows = 2 * lines.count < state.panelSize.rows / 4
        let lacksRoom = width - nameWidth < Self.minSummaryWidth
        let prefersTwoLines = hasSpareRows && nameWidth > width / 4
        problemHeight = lacksRoom || prefersTwoLines ? 2 : 1
    }

    /// The selectable rows: the root causes, and then the dimmed lines below them.
    static func targets(_ state: any PanelContext) -> [ObjectRef] {
        state.problems.causeRefs + dimmedLines(state)
    }

    /// Those of ``remarksLine`` and ``audit`` that are shown. They follow the problems.
    private static func dimmedLines(_ state: any PanelContext) -> [ObjectRef] {
        var refs: [ObjectRef] = []
        if hasRemarksLine(state) { refs.append(remarksLine) }
        if auditText(state) != nil { refs.append(audit) }
        return refs
    }

    /// The text of the ``audit`` line; nil unless the audit has found a critical risk.
    private static func auditText(_ state: any PanelContext) -> String? {
        guard let (count, sampledAt) = state.monitor.criticalRisks, count > 0 else { return nil }
        let age = state.viewedAt - sampledAt
        let time = age > oldAudit ? " \(Figures.wholeAge(age)) ago" : ""
        return "audit\(time): \(count.counting("critical risk")) of losing messages"
    }

    /// Whether to show the line with the ``remarks``. If there are no problems, the same line says so.
    private static func hasRemarksLine(_ state: any PanelContext) -> Bool {
        let problems = state.problems
        if problems.causes.isEmpty {
            // Do not say that there are no problems if the data is out of date.
            let isDataCurrent = state.problem == nil
            return isDataCurrent
        }
        let verdict = problems.verdict
        // `.notRead` only means that the first answers are still to come, which gets no remark.
        return !verdict.muted.isEmpty || !verdict.notes.isEmpty || verdict.notChecked.contains { $0 != .notRead }
    }

    var wantedRows: Int {
        let problemRows = lines.count * problemHeight
        let effectRows = lines.count { !$0.effects.isEmpty }
        return endpointErrorLines.count + problemRows + effectRows + Self.dimmedLines(state).count
    }
    var targets: [ObjectRef] { Self.targets(state) }

    /// Lays out the rows. If they do not all fit, the list scrolls and effects get no row of their own.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        guard wantedRows <= size.rows else {
            return rows(size, from: endpointErrorLines.count, height: problemHeight, selected: selected)
        }
        // A problem with effects gets one more row for them. The two dimmed lines get one row each.
        let slotHeights = lines.map { $0.effects.isEmpty ? problemHeight : problemHeight + 1 } + [1, 1]
        var row = endpointErrorLines.count
        return zip(targets, slotHeights).map { ref, rows in
            defer { row += rows }
            return Slot(ref: ref, area: Rect(column: 0, row: row, columns: size.columns, rows: rows))
        }
    }

    /// The border's note counts the problems that do not fit. It also shows the remarks and the audit's result if their
    /// lines are out of view.
    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let visibleRefs = slots.map(\.ref)
        let hiddenCount = lines.count - visibleRefs.count { $0 != Self.remarksLine && $0 != Self.audit }
        var notes = hiddenCount > 0 ? ["\(hiddenCount.grouped) more"] : []
        if !visibleRefs.contains(Self.remarksLine) { notes += remarks }
        if !visibleRefs.contains(Self.audit), let auditText = Self.auditText(state) { notes.append(auditText) }
        return TitledBox(
            "Needs attention", count: lines.isEmpty ? nil : lines.count.grouped,
            key: lines.isEmpty ? nil : "\(state.keyName(of: .open)) why?", note: notes.joined(separator: " · "))
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        for (row, line) in endpointErrorLines.enumerated() {
            canvas.put((row == 0 ? "✖ " : "  ") + line, .critical, column: 0, row: row)
        }
        if let slot = slots.first(where: { $0.ref == Self.remarksLine }) {
            canvas.put(noProblemsText + remarks.map { ("· " + $0, .dim) }, row: slot.area.row)
        }
        if let slot = slots.first(where: { $0.ref == Self.audit }), let auditText = Self.auditText(state) {
            canvas.put([("· " + auditText, .dim), (state.keyName(opening: .audit), .key)], row: slot.area.row)
        }
        drawProblems(slots, &canvas)
    }

    /// Draws each problem in aligned columns: severity sign, name, summary, age and key hint.
    private func drawProblems(_ slots: [Slot], _ canvas: inout Canvas) {
        let width = canvas.size.columns
        let visibleLines = slots.compactMap { state.problem(at: $0.ref) }
        let maxNodeNameWidth = 16
        let names = visibleLines.map { line in
            let isNode = line.problem.subject.type == .node
            return isNode ? state.nodeNames.fit(line.problem.title, maxNodeNameWidth) : state.name(of: line.problem)
        }
        let ages = visibleLines.map { $0.problem.age(at: state.viewedAt) ?? "" }
        let hints = visibleLines.map { state.isSnapshot ? nil : hint($0) }

        // The hints and the ages take the right end. The names and the summaries share the rest.
        let hintColumn = width - hints.compactMap { $0 }.widest { hint in "  \(hint.key) \(hint.label)" }
        let minAgeWidth = 3
        let ageColumn = hintColumn - max(minAgeWidth, ages.widest { $0 })
        let endBeforeAges = ageColumn - 1
        let nameColumn = 2
        let columnGap = 2
        let isSummaryOnOwnLine = problemHeight == 2
        let nameWidth = min(names.widest { $0 }, isSummaryOnOwnLine ? endBeforeAges - nameColumn : ageColumn / 2)
        let fittedNames = TextWidth.cutDistinct(names, nameWidth, among: state[OverviewPanel.self].dashboard.queueNames)
        let indent = width < Self.widthForIndent ? 0 : 4
        let summaryStart = isSummaryOnOwnLine ? indent : nameColumn + nameWidth + columnGap
        let summaryEnd = isSummaryOnOwnLine ? width : endBeforeAges

        for (index, line) in visibleLines.enumerated() {
            let isOld = state.showsOldFigures || line.problem.freshness != .current
            let area = slots[index].area
            let role = isOld ? .stale : line.severity.role
            canvas.put(line.severity.sign, role, column: 0, row: area.row)
            canvas.put(fittedNames[index], role, column: nameColumn, row: area.row, cell: nameWidth, alignsRight: false)
            drawSummary(of: line, isOld: isOld, in: area, from: summaryStart, to: summaryEnd, &canvas)
            canvas.put(ages[index], .dim, endingAt: hintColumn, row: area.row)
            if let hint = hints[index] {
                let phrases: [Phrase] = [(hint.key, .key), (hint.label, .dim)]
                canvas.put(phrases, column: hintColumn + columnGap, row: area.row, gap: 1)
            }
        }
    }

    /// Draws a problem's summary between two columns. Its effects go below it if `area` has a row for them, and
    /// otherwise on the same line.
    private func drawSummary(
        of line: Verdict.Line, isOld: Bool, in area: Rect, from start: Int, to end: Int, _ canvas: inout Canvas
    ) {
        let summary = state.nodeNames.fit(line.problem.summary, end - start)
        let effects = Self.effects(of: line)
        let role: ThemeRole = isOld ? .stale : .text
        let summaryRow = area.row + problemHeight - 1
        let hasRowForEffects = area.rows > problemHeight
        if hasRowForEffects {
            canvas.put([(summary, role)], column: start, row: summaryRow, end: end)
            canvas.put([("└ " + effects.joined(separator: "; "), .dim)], column: start, row: summaryRow + 1)
            return
        }
        // The end of the line may be cut off, so an effect that is more severe than its cause goes first.
        let isEffectWorse = line.severity > line.problem.severity
        let parts = isEffectWorse ? effects.prefix(1) + [summary] + effects.dropFirst() : [summary] + effects
        canvas.put([(parts.joined(separator: "; "), role)], column: start, row: summaryRow, end: end)
    }

    /// A description of the problem's worst effect, followed by a text such as "2 more" if it has others.
    private static func effects(of line: Verdict.Line) -> [String] {
        guard let worst = line.effects.first(where: { $0.severity == line.severity }) ?? line.effects.first else {
            return []
        }
        let isOnSameObject = worst.subject == line.problem.subject
        let worstText = isOnSameObject ? worst.summary : "\(worst.title): \(worst.summary)"
        let otherCount = line.effects.count - 1
        return otherCount > 0 ? [worstText, "\(otherCount.grouped) more"] : [worstText]
    }

    /// The key hint for the first remedy that would be available if this problem were selected.
    private func hint(_ line: Verdict.Line) -> KeyHint? {
        var overview = state[OverviewPanel.self]
        overview.select(line.problem.ref, in: .attention)
        let stateWithSelection = state.with(overview)
        let remedies = line.remedies.compactMap(\.action)
        guard let remedy = remedies.first(where: { stateWithSelection.refusal(of: $0.action) == nil }) else {
            return nil
        }
        let consoleAction = remedy.action
        // Sending back uses the console's action for moving, so it needs a label of its own.
        return (state.keyName(of: consoleAction), remedy == .sendBack ? "send back" : consoleAction.label)
    }

    /// The text for a broker without problems. It is green only if everything was checked.
    private var noProblemsText: [Phrase] {
        guard lines.isEmpty else { return [] }
        let verdict = state.verdict
        if verdict.notChecked.contains(.notRead) {
            return [(state.monitor.isRecorded ? "This recording has no diagnosis." : "Checking …", .dim)]
        }
        if verdict.health == .unknown {
            // The remarks are left out if they do not fit, so this names the first gap itself.
            let reason = verdict.blindSpots.first.map { ": could not check " + $0.subject } ?? ""
            return [verdict.isChecking ? ("Checking …", .dim) : ("Health unknown\(reason).", .text)]
        }
        let isAllClear = verdict.notChecked.isEmpty && verdict.muted.isEmpty && state.monitor.status == .live
        return isAllClear ? [("✓ Nothing.", .good)] : [("No problem seen.", .text)]
    }

    /// Short texts about what was not checked, how many problems are muted, and the informational notes.
    private var remarks: [String] {
        let verdict = state.verdict
        let gaps = (verdict.blindSpots + verdict.notChecked).uniqued().filter { $0 != .notRead }
        var texts: [String] = []
        if !gaps.isEmpty {
            // The reason is long, so it is added only if little else shares the line.
            let showsReason = gaps.count == 1 && verdict.muted.isEmpty
            let subjects = gaps.map { gap in showsReason ? "\(gap.subject) (\(gap.reason))" : gap.subject }
            texts.append("not checked: " + subjects.joined(separator: "; "))
        }
        if !verdict.muted.isEmpty { texts.append("\(verdict.muted.count.grouped) muted") }
        if verdict.notes.count > 1 {
            texts.append(verdict.notes.count.counting("note"))
        } else if let note = verdict.notes.first {
            texts.append("\(note.problem.title): \(note.problem.summary)")
        }
        return texts
    }
}
